"""Finds the columns that the steps of a migration copy to their replacements and back."""

import re
from typing import Any, Set, Tuple

from .steps_file import StepsError, load

_NAME = r'(\w+|"[^"]+")'
_TRIGGER_FUNCTION = re.compile(
    rf'ALTER TABLE (?:\S+\.)?{_NAME} ADD COLUMN [^\n]*_syzygy_state"? "char";.*?\$syzygy_function\$(.*?)\$syzygy_function\$', re.DOTALL
)
_COPY_BACK = re.compile(rf"NEW\.{_NAME} := syzygy_reverse\.")


def copies_back(sql: str) -> bool:
    return bool(_COPY_BACK.search(sql))


def copied_back(migration: Any) -> Set[Tuple[str, str]]:
    """As (table, column), in lower case. Empty if the migration has no usable steps."""
    try:
        steps = load(migration).steps if getattr(migration, "steps", "") else []
    except StepsError:
        return set()
    return {
        (table.strip('"').lower(), column.strip('"').lower())
        for step in steps
        for table, body in _TRIGGER_FUNCTION.findall(step.sql)
        for column in _COPY_BACK.findall(body)
    }
