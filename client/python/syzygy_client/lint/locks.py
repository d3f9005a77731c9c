"""Which table a migration keeps everybody out of while its Python code runs."""

import re
from typing import Iterable, Optional, Set, Tuple

from ..statements import ends_transaction, statements
from .sql import Part

_TABLE = r'(?:IF (?:NOT )?EXISTS |ONLY )*(?:"?\w+"?\.)?"?([^\s"(,]+)"? ?(.*)'
_WEAKER = r"VALIDATE|ADD (CONSTRAINT \S+ )?FOREIGN KEY|ALTER (COLUMN )?\S+ SET STATISTICS|(EN|DIS)ABLE TRIGGER|(RE)?SET ?\(|.*\bIN (?!ACCESS EXCLUSIVE)[A-Z ]+ MODE"


def locked_by(parts: Iterable[Part]) -> Optional[Tuple[int, str]]:
    """The first operation, and its table, that nobody gets into until the transaction ends. Nobody misses one that was just created."""
    created: Set[str] = set()
    found: Optional[Tuple[int, str]] = None
    for part in parts:
        for statement in statements(part.sql):
            if ends_transaction(statement):
                return None
            if match := re.match(rf"(?i)CREATE (?:\w+ )?TABLE {_TABLE}", statement):
                created.add(match.group(1).lower())
            elif match := re.match(rf"(?i)(?:ALTER TABLE|(?:LOCK|TRUNCATE)(?: TABLE)?) {_TABLE}", statement):
                table, rest = match.groups()
                if table.lower() in created:
                    created.update(name.lower() for name, _ in re.findall(rf"(?i)^RENAME TO {_TABLE}", rest))
                elif not re.match(_WEAKER, rest, re.IGNORECASE):
                    found = found or (part.operation, table)
    return found
