"""Advice after a failed validation whose constraint an earlier step has added NOT VALID."""

from contextlib import suppress
from typing import Any, Iterator

from django.db import DatabaseError, InterfaceError

from ..database.backends import state_of
from ..database.sql_files import read_statements

_VIOLATIONS = ("23503", "23514")  # of a foreign key, of a CHECK
_UNVALIDATED = (
    read_statements("shared_sql/constraints.sql")["unvalidated constraint"].replace("%", "%%").replace("$1", "%s").replace("$2", "%s")
)


def unvalidated_hints(connection: Any, error: DatabaseError) -> Iterator[str]:
    """Nothing unless the constraint that the server names is still there, and NOT VALID."""
    violated = getattr(error.__cause__, "diag", None)
    if violated is None or state_of(error) not in _VIOLATIONS or not (violated.table_name and connection.get_autocommit()):
        return
    table = ".".join('"' + name.replace('"', '""') + '"' for name in (violated.schema_name, violated.table_name))
    with suppress(DatabaseError, InterfaceError), connection.cursor() as cursor:
        cursor.execute(_UNVALIDATED, [table, violated.constraint_name])
        for drop, add in cursor.fetchall():
            yield (
                "The constraint remains NOT VALID and rejects the writes that violate it, so the application's writes can be failing now. "
                f"To stop that, run: {drop}"
            )
            yield f"If you do, correct the rows and add it again before you rerun migrate: {add}"
