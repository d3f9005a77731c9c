"""The servers and connections that stay up for all cases of one process."""

import os
import re
from contextlib import ExitStack

import psycopg

from ..support.daemon import Daemon
from ..support.postgres import Postgres
from ..support.processes import BOUND, ScratchDirectory
from ..support.site import Ended, syzygy
from .cases import Case, Migrator
from .snapshot import prepare
from .tables import APPLICATION, OTHER_SCHEMA, OWNER, READER
from .writes import Write

_SERVER_SETTINGS = {
    "jit": "off",
    "autovacuum": "off",  # Database.clear() vacuums between cases
    "synchronous_commit": "off",
    "max_wal_size": "64MB",
    "TimeZone": "UTC",
    "statement_timeout": f"{BOUND:g}s",
    "log_line_prefix": "%e ",
    "log_min_error_statement": "panic",
}
_CASES_BETWEEN_VACUUMS = 100


class Database:
    """`client` serves the application and the snapshots; `migrator` has session state of its own."""

    def __init__(self, postgres: Postgres, name: str) -> None:
        self.name = name
        self._port = postgres.port
        with postgres.connect("postgres") as connection:
            connection.execute(f"CREATE DATABASE {name} OWNER {OWNER}")
        self.client, self.migrator = postgres.connect(name), postgres.connect(name)
        self.client.prepare_threshold = self.migrator.prepare_threshold = None
        prepare(self.client)
        self._loads = 0

    def url(self, role: str) -> str:
        return f"postgresql://{role}@127.0.0.1:{self._port}/{self.name}"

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

    def begin_write(self, write: Write, statement: str) -> psycopg.Error | None:
        """Leaves the transaction open for the caller to end."""
        try:
            self.client.execute(f"BEGIN; {write.session}{statement}; SET CONSTRAINTS ALL IMMEDIATE")
        except psycopg.Error as error:
            return server_error(error)
        return None

    def close(self) -> None:
        self.client.close()
        self.migrator.close()


def server_error(error: psycopg.Error) -> psycopg.Error:
    """A lost connection is a failure of the test, not a result of the case."""
    if error.sqlstate is None:
        raise error
    return error


class Servers:
    """Belongs to one process. `subject` runs files statement by statement, and `migrated` runs them through `syzygy migrate`."""

    def __init__(self) -> None:
        with ExitStack() as stack:
            self._postgres = Postgres()
            stack.callback(self._postgres.close)
            self._daemon = Daemon()
            stack.callback(self._daemon.close)
            scratch = ScratchDirectory("oracle")
            stack.callback(scratch.close)
            self.directory = scratch.path
            with self._postgres.connect("postgres") as connection:
                for name, value in _SERVER_SETTINGS.items():
                    connection.execute(f"ALTER SYSTEM SET {name} = '{value}'")
                connection.execute("SELECT pg_reload_conf()")
                connection.execute(f"CREATE ROLE {OWNER} LOGIN; CREATE ROLE {APPLICATION}; CREATE ROLE {READER}")
            self.reference, self.subject, self.migrated = (Database(self._postgres, name) for name in ("reference", "subject", "migrated"))
            for database in (self.reference, self.subject, self.migrated):
                stack.callback(database.close)
            self._targets = 0
            self._record_first_migration()
            self._stack = stack.pop_all()

    def _record_first_migration(self) -> None:
        """`split --database` replays migrations that the history lacks. It looks only at ids, so one entry serves every case."""
        self.write_migrations({"0001_setup.sql": "SELECT 1;\n"})
        ended = self.migrate(self.subject, OWNER, "0001")
        assert ended.code == 0, ended.err

    def write_migrations(self, files: dict[str, str]) -> None:
        for name in os.listdir(self.directory):
            os.remove(os.path.join(self.directory, name))
        for name, text in files.items():
            with open(os.path.join(self.directory, name), "w", encoding="utf-8") as file:
                file.write(text)

    def read_migrations(self) -> dict[str, str]:
        files = {}
        for name in sorted(os.listdir(self.directory)):
            with open(os.path.join(self.directory, name), encoding="utf-8") as file:
                files[name] = file.read()
        return files

    def prepare_subject(self, case: Case) -> Database:
        """Applies migration 0001. Connections that `syzygy` opens afterwards get the migrator's settings."""
        database = self.migrated if case.through_migrate else self.subject
        alter = f"ALTER ROLE {case.migrator.role} IN DATABASE {database.name} SET"
        database.client.execute(f"{alter} TimeZone = '{case.migrator.time_zone}'; {alter} DateStyle = '{case.migrator.date_style}'")
        if case.through_migrate:
            database.clear()
            database.client.execute("DROP SCHEMA IF EXISTS syzygy CASCADE")
            self._targets += 1
            ended = self.migrate(database, case.migrator.role, "0001")
            assert ended.code == 0, ended.err
        else:
            database.load(case)
        return database

    def migrate(self, database: Database, role: str, to: str) -> Ended:
        party = ["--target", f"oracle-{self._targets}", "--party", "eu", "--quorum", "1", "--daemon", self._daemon.grpc]
        return syzygy("migrate", *party, "--database", database.url(role), "--dir", self.directory, "--to", to)

    def log_position(self) -> int:
        return os.path.getsize(self._postgres.log)

    def errors_since(self, position: int) -> list[tuple[str, str]]:
        """SQLSTATE and message of each error that PostgreSQL has logged."""
        with open(self._postgres.log, "rb") as file:
            file.seek(position)
            return re.findall(r"^(\w{5}) ERROR:  (.*)$", file.read().decode(errors="replace"), re.MULTILINE)

    def close(self) -> None:
        self._stack.close()
