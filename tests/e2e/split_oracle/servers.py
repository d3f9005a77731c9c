"""The servers and connections that stay up for all cases of one process."""

import os
import re
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from unittest import mock

import psycopg

from ..support.postgres import SUPERUSER, Postgres
from ..support.processes import BOUND
from . import schemas, snapshot
from .application import Statement
from .cases import Case, Migrator
from .snapshot import FIRST_USER_OID, Row, Rows, list_tables, query, read_rows
from .tables import APPLICATION, OTHER_SCHEMA, OWNER, READER, literal, quote
from .workspace import SETUP_FILE, Workspace

_SERVER_SETTINGS = {
    "jit": "off",
    "synchronous_commit": "off",
    "max_wal_size": "64MB",
    "TimeZone": "UTC",
    "statement_timeout": f"{BOUND:g}s",
    "log_line_prefix": "%e ",
    "log_min_error_statement": "panic",
}
_CASES_BETWEEN_VACUUMS = 100  # the catalog grows faster than autovacuum shrinks it


def start_postgres(installation: str) -> Postgres:
    """`installation` is a bin directory, or empty for the default."""
    with mock.patch.dict(os.environ, {"SYZYGY_TEST_POSTGRES": installation} if installation else {}):
        postgres = Postgres()
    with postgres.connect("postgres", SUPERUSER) as connection:
        for name, value in _SERVER_SETTINGS.items():
            connection.execute(f"ALTER SYSTEM SET {name} = '{value}'")
        connection.execute("SELECT pg_reload_conf()")
        connection.execute(f"CREATE ROLE {OWNER} LOGIN; CREATE ROLE {APPLICATION}; CREATE ROLE {READER}")
    return postgres


class Database:
    """`client` serves the application and the snapshots; `migrator` has session state of its own.

    Both log in as the superuser, so that they can act as each role of a case.
    """

    def __init__(self, postgres: Postgres, name: str, template: str = "template1") -> None:
        self.name = name
        self._postgres = postgres
        with postgres.connect("postgres", SUPERUSER) as connection:
            connection.execute(f"CREATE DATABASE {name} OWNER {OWNER} TEMPLATE {template} STRATEGY FILE_COPY")
        self._loads = 0
        self.connect()

    def connect(self) -> None:
        self.client, self.migrator = self._postgres.connect(self.name, SUPERUSER), self._postgres.connect(self.name, SUPERUSER)
        self.client.prepare_threshold = self.migrator.prepare_threshold = None
        snapshot.prepare(self.client)
        schemas.prepare(self.client)

    def url(self, role: str) -> str:
        return f"postgresql://{role}@127.0.0.1:{self._postgres.port}/{self.name}"

    def clear(self) -> None:
        self._loads += 1
        if self._loads % _CASES_BETWEEN_VACUUMS == 0:
            self.client.execute("VACUUM")
        self.client.execute(
            f"DROP SCHEMA IF EXISTS public, {OTHER_SCHEMA} CASCADE;"
            f"CREATE SCHEMA public AUTHORIZATION {OWNER}; GRANT USAGE ON SCHEMA public TO PUBLIC"
        )

    def load(self, case: Case) -> None:
        self.clear()
        self.new_session(case.migrator)
        self.migrator.execute(case.setup)

    def new_session(self, migrator: Migrator) -> None:
        self.migrator.execute(
            f"RESET SESSION AUTHORIZATION; RESET ALL; DISCARD TEMP; SET SESSION AUTHORIZATION {migrator.role};"
            f"SET TimeZone = '{migrator.time_zone}'; SET DateStyle = '{migrator.date_style}'"
        )

    def begin(self, statement: Statement, sql: str, numbered: bool) -> list[Row] | psycopg.Error:
        """Runs an application's statement, and leaves the transaction open. `numbered`: the table has a sequence."""
        if numbered:  # a rollback does not undo nextval()
            query(self.client, f"SELECT setval(oid, {statement.serial}) FROM pg_class WHERE relkind = 'S' AND oid >= {FIRST_USER_OID}")
        try:
            result = query(self.client, f"BEGIN; SET CONSTRAINTS ALL IMMEDIATE; {statement.session}{sql}")
        except psycopg.Error as error:
            return server_error(error)
        query(self.client, "RESET ROLE; RESET ALL")
        return result

    def end_transaction(self, commit: bool) -> None:
        if not is_idle(self.client):
            query(self.client, "COMMIT" if commit else "ROLLBACK")

    def apply(self, migrator: Migrator, migration: str) -> bool:
        """Runs a migration in one transaction. False if it fails."""
        return self._succeeds(_as_migrator(migrator, migration))

    def would_succeed(self, migrator: Migrator, migration: str) -> bool:
        with self._undone():
            return self.apply(migrator, migration)

    def try_migration(self, migrator: Migrator, migration: str) -> Rows | None:
        """The rows after a migration that is then rolled back, or None if it fails."""
        with self._undone():
            return read_rows(self.client) if self.apply(migrator, migration) else None

    @contextmanager
    def _undone(self) -> Iterator[None]:
        """An open transaction stays open."""
        begin, undo = ("BEGIN", "ROLLBACK") if is_idle(self.client) else ("SAVEPOINT attempt", "ROLLBACK TO attempt")
        query(self.client, begin)
        try:
            yield
        finally:
            query(self.client, undo)

    def replace_rows(self, rows: Rows) -> bool:
        """Without firing triggers. Ignores tables and columns that this database lacks. False if it rejects a row."""
        statements = ["SET LOCAL session_replication_role = replica"]
        for table, sql in list_tables(self.client).items():
            statements.append(f"DELETE FROM ONLY {sql}")
            if rows.get(table):
                stored = f"SELECT attname FROM pg_attribute WHERE attrelid = {literal(sql)}::regclass AND attnum > 0 AND attgenerated = ''"
                names = [name for column in query(self.client, stored) if (name := str(column["attname"])) in rows[table][0]]
                values = ", ".join(f"({', '.join(literal(row.get(name)) for name in names)})" for row in rows[table])
                statements.append(f"INSERT INTO {sql} ({', '.join(map(quote, names))}) OVERRIDING SYSTEM VALUE VALUES {values}")
        return self._succeeds("; ".join(statements))

    def _succeeds(self, sql: str) -> bool:
        try:
            query(self.client, sql)
        except psycopg.Error as error:
            server_error(error)
            return False
        return True

    def close(self) -> None:
        self.client.close()
        self.migrator.close()


def _as_migrator(migrator: Migrator, migration: str) -> str:
    settings = (f"ROLE {migrator.role}", f"TimeZone = '{migrator.time_zone}'", f"DateStyle = '{migrator.date_style}'")
    return "".join(f"SET LOCAL {setting}; " for setting in settings) + f"{migration} RESET ROLE"


def is_idle(connection: psycopg.Connection) -> bool:
    return connection.pgconn.transaction_status == psycopg.pq.TransactionStatus.IDLE


def server_error(error: psycopg.Error) -> psycopg.Error:
    """A lost connection is a failure of the test, not a result of the case."""
    if error.sqlstate is None:
        raise error
    return error


class Servers:
    """Belongs to one process. `old` and `new` are the references. The subject is `subject` if the files run statement by statement,
    and `migrated` if they run through `syzygy migrate`."""

    def __init__(self, workspace: Workspace, installation: str) -> None:
        self.workspace = workspace
        with ExitStack() as stack:
            self._postgres = start_postgres(installation)
            stack.callback(self._postgres.close)
            databases = [Database(self._postgres, name) for name in ("old_reference", "new_reference", "subject", "migrated")]
            self.old, self.new, self.subject, self.migrated = databases
            for database in databases:
                stack.callback(database.close)
            self.version = self.old.client.info.server_version // 10000
            # `split --database` replays migrations that the history lacks. It looks only at ids, so one entry serves every case.
            self._migrate_setup("SELECT 1;\n", self.subject.url(OWNER))
            self._stack = stack.pop_all()

    def _migrate_setup(self, setup: str, url: str) -> None:
        ended = self.workspace.migrate({SETUP_FILE: setup}, url)
        assert ended.code == 0, ended.err

    def prepare_subject(self, case: Case) -> Database:
        """Applies migration 0001. Connections that `syzygy` opens afterwards get the migrator's settings."""
        database = self.migrated if case.through_migrate else self.subject
        alter = f"ALTER ROLE {case.migrator.role} IN DATABASE {database.name} SET"
        database.client.execute(f"{alter} TimeZone = '{case.migrator.time_zone}'; {alter} DateStyle = '{case.migrator.date_style}'")
        privilege = f"SET ON PARAMETER session_replication_role {'TO' if case.migrator.skips_triggers else 'FROM'} {OWNER}"
        database.client.execute(f"{'GRANT' if case.migrator.skips_triggers else 'REVOKE'} {privilege}")
        if case.through_migrate:
            database.clear()
            database.client.execute("DROP SCHEMA IF EXISTS syzygy, syzygy_dropped CASCADE")
            self._migrate_setup(case.setup, database.url(case.migrator.role))
        else:
            database.load(case)
        return database

    def log_position(self) -> int:
        return os.path.getsize(self._postgres.log)

    def errors_since(self, position: int) -> list[tuple[str, str]]:
        """SQLSTATE and message of each error that PostgreSQL has logged."""
        with open(self._postgres.log, "rb") as file:
            file.seek(position)
            return re.findall(r"^(\w{5}) ERROR:  (.*)$", file.read().decode(errors="replace"), re.MULTILINE)

    def close(self) -> None:
        self._stack.close()
