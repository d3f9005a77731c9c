"""The database of one case, behind one interface for PostgreSQL and SQLite."""

import sqlite3
from collections import Counter
from typing import Protocol

import psycopg

from ..support.postgres import Postgres
from ..support.processes import BOUND

Rows = Counter[str]  # of all the application's tables


class Database(Protocol):
    def execute(self, script: str) -> None: ...

    def rows(self) -> Rows: ...

    def count(self, table: str) -> int: ...

    def rows_after(self, *migrations: str) -> Rows | None:
        """What the migrations would leave, or None if they fail. Changes nothing."""

    def set_defaults(self, settings: dict[str, str]) -> None:
        """Replaces the settings of sessions that start later."""

    def close(self) -> None: ...


class PostgresDatabase:
    """Drops the database at close()."""

    def __init__(self, server: Postgres, name: str) -> None:
        self._server, self._name = server, name
        self._connection = server.connect(name)

    def execute(self, script: str) -> None:
        self._connection.execute(script)

    def rows(self) -> Rows:
        tables = self._connection.execute("SELECT quote_ident(tablename) FROM pg_tables WHERE schemaname = 'public'").fetchall()
        query = " UNION ALL ".join(f"SELECT tableoid::regclass || ' ' || whole::text FROM ONLY {name} AS whole" for (name,) in tables)
        return Counter(str(row) for (row,) in self._connection.execute(query))

    def count(self, table: str) -> int:
        return len(self._connection.execute(f"SELECT FROM {table}").fetchall())

    def rows_after(self, *migrations: str) -> Rows | None:
        with self._connection.transaction(force_rollback=True):
            try:
                for migration in migrations:
                    self.execute(f"{migration}\n; SET CONSTRAINTS ALL IMMEDIATE")
            except (psycopg.DataError, psycopg.IntegrityError, psycopg.ProgrammingError):
                return None
            return self.rows()

    def set_defaults(self, settings: dict[str, str]) -> None:
        self.execute(f"ALTER DATABASE {self._name} RESET ALL")
        for name, value in settings.items():
            self.execute(f"ALTER DATABASE {self._name} SET {name} = '{value}'")

    def close(self) -> None:
        self._connection.close()
        self._server.drop_database(self._name)


class SqliteDatabase:
    def __init__(self, path: str) -> None:
        self._connection = self._connect(path)
        self.execute("PRAGMA journal_mode = WAL")

    @staticmethod
    def _connect(path: str) -> sqlite3.Connection:
        connection = sqlite3.connect(path, isolation_level=None, timeout=BOUND)
        connection.text_factory = lambda text: text.decode(errors="surrogateescape")
        return connection

    def execute(self, script: str) -> None:
        self._connection.executescript(script)

    def rows(self) -> Rows:
        return self._rows(self._connection)

    def count(self, table: str) -> int:
        return len(self._connection.execute(f"SELECT 1 FROM {table}").fetchall())

    def rows_after(self, *migrations: str) -> Rows | None:
        copy = self._connect(":memory:")
        try:
            self._connection.backup(copy)
            for migration in migrations:
                copy.executescript(migration)
            return self._rows(copy)
        except sqlite3.DatabaseError:
            return None
        finally:
            copy.close()

    @staticmethod
    def _rows(connection: sqlite3.Connection) -> Rows:
        tables = "SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite%' AND name NOT LIKE '%syzygy%'"
        names = [name.replace('"', '""') for (name,) in connection.execute(tables).fetchall()]
        return Counter(f"{name} {row!r}" for name in names for row in connection.execute(f'SELECT * FROM "{name}"'))

    def set_defaults(self, settings: dict[str, str]) -> None:
        assert not settings, "SQLite has no settings for later sessions"

    def close(self) -> None:
        self._connection.close()
