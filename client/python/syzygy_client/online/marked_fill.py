"""The step for a RunSQL that its author has marked with ``-- syzygy:backfill``.

A resumed backfill starts again at the first row, so only an UPDATE that fills the NULLs of one column is safe to batch.
"""

import re
from typing import Any, Optional

from django.db.migrations import RunSQL

from ..analysis.sql.statements import statements
from ..analysis.steps.grammar import Backfill
from ..analysis.steps.step import Step, typed_step
from .migration import is_written_atomic

FORM = "UPDATE table SET column = value WHERE column IS NULL"
_NAME = r'(?:"[^"]+"|\w+)'
_FILL = re.compile(
    rf"(?is)\s*UPDATE\s+(?P<table>(?:{_NAME}\.)?(?P<name>{_NAME}))\s+SET\s+(?P<column>{_NAME})\s*=\s*(?P<value>.*?)"
    r"\s+WHERE\s+(?-i:(?P=column))\s+IS\s+NULL[\s;]*"
)


def fill_step(migration: Any) -> Optional[Step]:
    """None unless such an UPDATE is all that the migration does."""
    if [type(one) for one in migration.operations] != [RunSQL] or not is_written_atomic(migration):
        return None
    (operation,) = migration.operations
    texts = operation.sql if isinstance(operation.sql, (list, tuple)) else [operation.sql]
    if not all(isinstance(text, str) for text in texts):  # it has parameters
        return None
    sql = re.sub(r"(?m)^[ \t]*--\s*syzygy:backfill\b.*$", "", "\n".join(texts))
    found = _FILL.fullmatch(sql)
    if not found or re.search(r"--|/\*|\r", sql) or not _is_value_of_own_row(found["value"], found["name"]):
        return None
    table, column, value = found["table"], found["column"], found["value"]
    # A row whose value is NULL would otherwise be left for the last batch, which has no limit.
    update = Backfill(table, f"{column} = {value}", f"{column} IS NULL AND ({value}) IS DISTINCT FROM NULL")
    return typed_step(" ".join(f"Fill {column} of {table}".split()), update)


def _is_value_of_own_row(value: str, table: str) -> bool:
    """Whether it is one expression, which reads no other row of the table."""
    codes = statements(f"({value})")
    name = re.escape(table.strip('"'))
    if len(codes) != 1 or re.search(rf'(?i)\b{name}\b(?!"?\.)', codes[0]):
        return False
    outside, removed = codes[0][1:-1], 1
    while removed:
        outside, removed = re.subn(r"\([^()]*\)|\[[^][]*\]", " ", outside)
    return not re.search(r"(?i)[,()]|\b(?:FROM|WHERE|DEFAULT)\b", outside)
