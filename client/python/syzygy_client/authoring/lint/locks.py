"""Finds the table that a migration has locked against all queries while its Python code runs."""

import re
from typing import Iterable, Optional, Set, Tuple

from ...analysis.migration_sql import Part
from ...analysis.sql.statements import ends_transaction, statements
from ...analysis.sql.table_locks import ACCESS_EXCLUSIVE, table_locks

_TABLE = r'(?:IF (?:NOT )?EXISTS |ONLY )*(?:"?\w+"?\.)?"?([^\s"(,]+)"?'


def locked_by(parts: Iterable[Part]) -> Optional[Tuple[int, str]]:
    """The first operation that locks a table exclusively until the transaction ends, and that table. Newly created tables do not count."""
    created: Set[str] = set()
    found: Optional[Tuple[int, str]] = None
    for part in parts:
        for statement in statements(part.sql):
            if ends_transaction(statement):
                return None
            if match := re.match(rf"(?i)CREATE (?:\w+ )?TABLE {_TABLE}", statement):
                created.add(match[1].lower())
            elif re.match(r"(?i)ALTER TABLE|LOCK|TRUNCATE", statement):
                for lock in table_locks([statement]):
                    table = re.findall(_TABLE, lock.table)[0]
                    if table.lower() in created:
                        created.update(name.lower() for name in re.findall(rf"(?i) RENAME TO {_TABLE}", statement))
                    elif lock.mode == ACCESS_EXCLUSIVE:
                        found = found or (part.operation, table)
    return found
