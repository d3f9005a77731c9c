"""What a later process must know about the tenants, and cannot read from their histories. It is a table beside the fence."""

import enum
from typing import Any, Iterable, List, Set

from ..database.backends import Postgres
from .schemas import having_table

TABLE = "tenant_notes"
_OF_KIND = "FROM {table} WHERE application = %s AND note = %s"


class Note(enum.Enum):
    REVERTING = "reverting"  # a migration that the lead still has, and that no tenant may apply again
    KEEPING = "keeping"  # a migration from which on tenants keep keys, defaults and columns for old code
    ONLY_SHARED = "only shared"  # an app that a release can lack, and still create tenants
    SIGNAL_DUE = "signal due"  # a schema that has been migrated since its last post_migrate


class Notes:
    """`db` is the lead's."""

    def __init__(self, db: Postgres) -> None:
        self._db, self._exists = db, False

    def exists(self) -> bool:
        db = self._db
        self._exists = self._exists or (db.has_ledger() and bool(having_table(db.connection, TABLE, [db.schema])))
        return self._exists

    def create(self) -> None:
        """REQUIRES: the lead's fence."""
        columns = "application text, note text, subject text, PRIMARY KEY (application, note, subject)"
        self._db.execute(f"CREATE TABLE IF NOT EXISTS {self._table()} ({columns})")

    def read(self, note: Note) -> Set[str]:
        return {subject for (subject,) in self._run(f"SELECT subject {_OF_KIND}", note)}

    def has(self, note: Note, subject: str) -> bool:
        return bool(self._run(f"SELECT 1 {_OF_KIND} AND subject = %s", note, subject))

    def add(self, note: Note, subjects: Iterable[str]) -> None:
        """REQUIRES: :meth:`create`."""
        self._run("INSERT INTO {table} SELECT %s, %s, unnest(%s::text[]) ON CONFLICT DO NOTHING", note, list(subjects))

    def remove(self, note: Note, subjects: Iterable[str]) -> None:
        self._run(f"DELETE {_OF_KIND} AND subject = ANY (%s::text[])", note, list(subjects))

    def _run(self, sql: str, note: Note, *params: object) -> List[Any]:
        return self._db.execute(sql.format(table=self._table()), [self._db.application, note.value, *params]) if self.exists() else []

    def _table(self) -> str:
        return self._db.names()["schema"] + TABLE
