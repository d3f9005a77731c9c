"""The progress of a migration's steps in one PostgreSQL schema.

A migration has a row from its first step until Django has recorded it, or has recorded the migration that finishes it. An applied migration
without a row is therefore complete, whether it ran as steps or as written. The table exists only while it has rows.
"""

from typing import Any, Dict, NamedTuple, Optional, Tuple

from ..database.own_tables import COLUMNS, STEPS, require_unpublished
from ..database.table_access import may_read, require_read
from ..errors import SyzygyError

TABLE = STEPS
ALL_DONE = 2**31 - 1  # the migration ran as written


class Reached(NamedTuple):
    checksum: str  # of the steps file
    done: int
    begun: bool  # the next step may have committed a part of its work


def positions(connection: Any) -> Dict[Tuple[str, str], Reached]:
    """By app and name."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT schemaname FROM pg_catalog.pg_tables WHERE schemaname = current_schema() AND tablename = %s", [TABLE])
        found = cursor.fetchone()
        if found is None:
            return {}
        require_read(connection, TABLE)
        cursor.execute(f"SELECT app, name, checksum, done, begun FROM {_table_in(found[0])} ORDER BY 1, 2", [])
        return {(app, name): Reached(*reached) for app, name, *reached in cursor.fetchall()}


def may_read_positions(connection: Any) -> bool:
    """A role that only runs the application may lack the privilege, because a newer release has created the table."""
    return may_read(connection, TABLE)


def _table_in(schema: str) -> str:
    """For a query with parameters. A tenant's search path also has the shared schema."""
    escaped = schema.replace('"', '""').replace("%", "%%")
    return f'"{escaped}".{TABLE}'


class Position:
    def __init__(self, connection: Any, app: str, name: str) -> None:
        self._connection, self._key = connection, (app, name)
        with connection.cursor() as cursor:
            cursor.execute("SELECT current_schema()")
            self._table = _table_in(str(cursor.fetchone()[0]))

    def read(self) -> Optional[Reached]:
        return positions(self._connection).get(self._key)

    def move(self, before: Optional[Reached], after: Optional[Reached]) -> None:
        """Requires a transaction, and locks the row until its end. Raises if another process has moved it."""
        row = "WHERE (app, name, checksum, done, begun) = (%s, %s, %s, %s, %s)"
        with self._connection.cursor() as cursor:
            if before is None:
                if after is None:
                    return
                require_unpublished(self._connection, TABLE)
                cursor.execute(f"CREATE TABLE IF NOT EXISTS {self._table} ({COLUMNS[TABLE]})", [])
                cursor.execute(f"INSERT INTO {self._table} VALUES (%s, %s, %s, %s, %s) ON CONFLICT DO NOTHING", [*self._key, *after])
            elif after is None:
                cursor.execute(f"DELETE FROM {self._table} {row}", [*self._key, *before])
            else:
                cursor.execute(f"UPDATE {self._table} SET checksum = %s, done = %s, begun = %s {row}", [*after, *self._key, *before])
            if cursor.rowcount != 1:
                raise SyzygyError(f"another process has run steps of {'.'.join(self._key)}; rerun this command when it has ended")
            if after is None:
                cursor.execute(f"SELECT 1 FROM {self._table} LIMIT 1", [])
                if cursor.fetchone() is None:
                    cursor.execute(f"DROP TABLE {self._table}", [])
