"""Databases that psql or sqlite3 migrates without Syzygy, and snapshots that compare them with those that Syzygy has migrated."""

import difflib
import json
import re
import shutil
import sqlite3
import subprocess
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from fnmatch import fnmatch
from functools import cached_property
from pathlib import Path
from urllib.parse import quote

from tests.e2e.support.postgres import SUPERUSER, Postgres
from tests.e2e.support.processes import BOUND

from .formats import Migration
from .sessions import PostgresSession, SqliteSession

# Syzygy keeps its own history, that of the directory's tool, and copies of dropped data. A replay has none of them.
HISTORY_SCHEMAS = ("syzygy", "syzygy_dropped", "drizzle", "atlas_schema_revisions", "supabase_migrations")
HISTORY_TABLES = (
    *("__diesel_schema_migrations", "_prisma_migrations", "_sqlx_migrations", "flyway_schema_history", "goose_db_version*"),
    *("gorp_migrations", "pgmigrations*", "refinery_schema_history", "schema_migrations", "schema_version", "syzygy_*"),
)
UUID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
TIMESTAMP = re.compile(r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(\.\d+)?")
QUOTED_OR_COMMENT = re.compile(r"""('[^']*'|"[^"]*")|--[^\n]*|/\*.*?\*/""", re.DOTALL)
SHOWN_DIFFERENCES = 20

Row = dict[str, object]


class ReplayError(Exception):
    pass


@dataclass
class Snapshot:
    schema: list[str]
    rows: list[tuple[str, Row]]  # with the table's name


@dataclass
class Comparison:
    """Leaves out what differs between any two runs: generated UUIDs, times of day that the SQL does not contain, and `random` columns."""

    sql: str
    random: Sequence[str] = ()  # patterns of TABLE.COLUMN

    def differences(self, expected: Snapshot, found: Snapshot, column_order: bool = True) -> str:
        lines = difflib.unified_diff(
            self._lines(expected, column_order), self._lines(found, column_order), "replay", "syzygy", n=1, lineterm=""
        )
        return "\n".join(line[:300] for line in list(lines)[:SHOWN_DIFFERENCES])

    def is_random(self, table: str, column: str) -> bool:
        return any(fnmatch(f"{table}.{column}", pattern) for pattern in self.random)

    def stable_text(self, text: str) -> str:
        return TIMESTAMP.sub(self._stable_time, UUID.sub(lambda found: found[0] if found[0] in self._written else "UUID", text))

    @cached_property
    def _written(self) -> set[str]:
        return set(UUID.findall(self.sql.lower()))

    def _lines(self, snapshot: Snapshot, column_order: bool) -> list[str]:
        rows = []
        for table, row in snapshot.rows:
            kept = {column: value for column, value in row.items() if not self.is_random(table, column)}
            rows.append(f"{table}: {self.stable_text(json.dumps(kept, sort_keys=True, default=repr))}")
        return (snapshot.schema if column_order else sorted(snapshot.schema)) + sorted(rows)

    def _stable_time(self, found: re.Match[str]) -> str:
        recent = found[0][:10] >= time.strftime("%Y-%m-%d", time.gmtime(time.time() - 86400))
        return "NOW" if recent and found[0][:10] not in self.sql else found[0]


def _run(*command: str, given: str = "") -> str:
    done = subprocess.run(command, input=given.encode(), capture_output=True, timeout=10 * BOUND)
    if done.returncode != 0:
        raise ReplayError(f"{Path(command[0]).name} failed: {done.stderr.decode(errors='replace')[-1500:]}")
    return done.stdout.decode()


def is_history(table: str) -> bool:
    return any(fnmatch(table, pattern) for pattern in HISTORY_TABLES)


class PostgresDatabase:
    """Belongs to the superuser, because the public histories create roles and untrusted extensions.

    Roles belong to the whole server, so `drop` also removes those that were created after this database.
    """

    def __init__(self, server: Postgres, name: str, search_path: str = "", template: str = "template1") -> None:
        self.server, self.name, self.search_path = server, name, search_path
        self.url = server.url_of(name, SUPERUSER) + (f"?options={quote(f'-csearch_path={search_path}')}" if search_path else "")
        with server.connect("postgres", SUPERUSER) as connection:
            connection.execute(f"CREATE DATABASE {name} TEMPLATE {template} STRATEGY FILE_COPY")
            self._roles = connection.execute("SELECT rolname FROM pg_roles").fetchall()

    def copy(self, name: str) -> "PostgresDatabase":
        return PostgresDatabase(self.server, name, self.search_path, self.name)

    def drop(self) -> None:
        with self.server.connect("postgres", SUPERUSER) as connection:
            connection.execute(f"DROP DATABASE {self.name} WITH (FORCE)")
            for (role,) in set(connection.execute("SELECT rolname FROM pg_roles")) - set(self._roles):
                connection.execute(f'DROP ROLE "{role}"')

    def connect(self) -> PostgresSession:
        return PostgresSession(self.url)

    def execute(self, script: str) -> None:
        _run(Postgres.program("psql"), "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", "--output=/dev/null", self.url, given=script)

    def replay(self, migrations: Iterable[Migration]) -> None:
        """Each file starts with the default settings, as when it was released on its own."""
        script = []
        for one in migrations:
            parts = one.sql.split(one.tool.breakpoint) if one.tool.breakpoint else [one.sql]
            sql = "\n".join(f"SELECT $one_query${part}$one_query$ \\gexec" if one.tool.one_query else f"{part}\n;" for part in parts)
            script += [f"\\warn {one.path}", "RESET ALL; SET client_min_messages = error;", one.tool.before]
            script += [f"BEGIN;\n{sql}\nCOMMIT;" if one.in_transaction else sql]
        self.execute("\n".join(script))

    def snapshot(self) -> Snapshot:
        return Snapshot(self.schema(), list(self._rows()))

    def schema(self) -> list[str]:
        left_out = [f"--exclude-table=*.{name}" for name in HISTORY_TABLES] + [f"--exclude-schema={name}" for name in HISTORY_SCHEMAS]
        schema, owner = [], ""
        for line in _run(Postgres.program("pg_dump"), "--schema-only", *left_out, self.url).split("\n"):
            if line.startswith("-- Name: "):
                owner = line.removeprefix("-- Name: ").split(";")[0]
            elif line and line != "--" and not line.startswith(("\\restrict", "\\unrestrict", "-- PostgreSQL database dump")):
                schema.append(f"{owner}: {line.rstrip(',')}")
        return schema

    def _rows(self) -> Iterator[tuple[str, Row]]:
        with self.server.connect(self.name, SUPERUSER) as connection:
            tables = connection.execute(
                "SELECT c.oid::regclass::text, relname, relkind FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
                "WHERE relkind IN ('r', 'S') AND nspname <> ALL (%s) AND nspname !~ '^pg_' AND pg_relation_size(c.oid) > 0",
                [["information_schema", *HISTORY_SCHEMAS]],
            )
            for qualified, name, kind in tables.fetchall():
                source = f"(SELECT last_value FROM {qualified} WHERE is_called)" if kind == "S" else f"ONLY {qualified}"
                if not is_history(name):
                    yield from ((name, row) for (row,) in connection.execute(f"SELECT to_jsonb(whole_row) FROM {source} whole_row"))

    def value_for(self, column: str, sql: str) -> str:
        """An expression of the type that this column has in a table that `sql` names."""
        with self.server.connect(self.name, SUPERUSER) as connection:
            found = connection.execute(
                "SELECT CASE WHEN typname = 'uuid' THEN 'gen_random_uuid()' WHEN typcategory = 'D' THEN $$'2000-01-01 00:00'$$ "
                "  WHEN typcategory = 'A' THEN $$'{}'$$ ELSE (SELECT quote_literal(min(enumlabel)) FROM pg_enum WHERE enumtypid = t.oid) END "
                "FROM pg_attribute JOIN pg_type t ON t.oid = atttypid JOIN pg_class c ON c.oid = attrelid "
                "WHERE attname = %s AND relkind IN ('r', 'p') AND strpos(lower(%s), lower(relname)) > 0 ORDER BY length(relname) DESC",
                [column, sql],
            ).fetchone()
        return str(found and found[0] or "'0'")


class SqliteDatabase:
    def __init__(self, path: Path) -> None:
        self.path, self.url = path, f"sqlite:{path}"
        path.touch()

    def copy(self, name: str) -> "SqliteDatabase":
        return SqliteDatabase(Path(shutil.copy(self.path, self.path.with_name(name))))

    def drop(self) -> None:
        self.path.unlink()

    def connect(self) -> SqliteSession:
        return SqliteSession(self.path)

    def execute(self, script: str) -> None:
        _run("sqlite3", "-init", "/dev/null", "-bail", str(self.path), given=script)

    def replay(self, migrations: Iterable[Migration]) -> None:
        """Each file gets a new connection, as when it was released on its own."""
        files = (f"BEGIN;\n{one.sql}\n;COMMIT;" if one.in_transaction else f"{one.sql}\n;" for one in migrations)
        self.execute(f"\n.open '{self.path}'\n".join(files))

    def snapshot(self) -> Snapshot:
        snapshot = Snapshot([], [])
        with closing(sqlite3.connect(self.path)) as connection:
            connection.row_factory = sqlite3.Row
            for kind, name, table, sql in connection.execute(
                "SELECT type, name, tbl_name, sql FROM sqlite_schema ORDER BY name"
            ).fetchall():
                if is_history(table) or table.startswith("sqlite_"):
                    continue
                words = QUOTED_OR_COMMENT.sub(r"\1", sql or "").split()
                snapshot.schema += [f"{name}: {part.strip()}" for part in " ".join(words).split(",")]
                if kind == "table":
                    snapshot.rows += [(name, dict(row)) for row in connection.execute(f'SELECT * FROM "{name}"')]
        return snapshot

    def schema(self) -> list[str]:
        return self.snapshot().schema

    def value_for(self, column: str, sql: str) -> str:
        return "'0'"


Database = PostgresDatabase | SqliteDatabase


@contextmanager
def temporary(database: Database) -> Iterator[Database]:
    try:
        yield database
    finally:
        database.drop()
