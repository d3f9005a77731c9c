"""One change, applied by one tool in a database of its own, and what the application and the release have noticed of it."""

import enum
import itertools
import re
import signal
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

import psycopg

from ..support.daemon import Daemon
from ..support.postgres import SUPERUSER, Postgres
from ..support.processes import SLOWNESS, Process, wait_until
from .changes import ROWS, Change
from .tools import Options, Place, Tool

STALL_SECONDS = 3 * SLOWNESS  # a request that waits for a lock for this long is blocked
_LOCK_TIMEOUT, _TERMINATED = "55P03", "57P01"
_numbers = itertools.count(1)

Connection = psycopg.Connection[Any]


class Outcome(enum.IntEnum):
    """From the best to the worst. A scene has the worst that applies."""

    HOLDS = enum.auto()  # the change is applied, and the application has noticed nothing
    GIVES_UP = enum.auto()  # the last run has failed, so the release is blocked
    BLOCKS = enum.auto()  # a request has waited for too long
    ABORTS = enum.auto()  # a request has failed
    MISLEADS = enum.auto()  # the tool has reported success without the change


def _has_crashed(code: int, output: str) -> bool:
    """Django ends a failed migration with the traceback of a database error. Any other traceback is a crash."""
    _, has_traceback, last = output.rpartition("Traceback")
    is_database_error = re.search(r"^(django\.db\.utils\.\w+|[\w.]+\.LockNotGranted): ", last, re.MULTILINE)
    return code < 0 or "Sanitizer" in output or bool(has_traceback and not is_database_error)


class Scene:
    """The tool connects as `owner`, which owns the database and is no superuser. The application has a role of its own."""

    def __init__(self, server: Postgres, daemon: Daemon, tool: type[Tool], change: Change, cleanup: ExitStack) -> None:
        number = next(_numbers)
        self.server, self.daemon, self.cleanup, self._change = server, daemon, cleanup, change
        self.database, self.owner, self._application = f"scene_{number}", f"owner_{number}", f"application_{number}"
        server.administer(f"CREATE ROLE {self.owner} LOGIN; CREATE ROLE {self._application} LOGIN IN ROLE {self.owner}")
        server.administer(f"CREATE DATABASE {self.database} OWNER {self.owner} STRATEGY FILE_COPY")
        cleanup.callback(server.drop_database, self.database)
        self._administrator = cleanup.enter_context(server.connect(self.database, SUPERUSER))
        self.tool = tool(Place(server, daemon, self.database, self.owner), cleanup)
        self.runs: list[Process] = []
        self._clients: list[Connection] = []
        self.harm = Outcome.HOLDS
        base = self.tool.start(Options())
        assert base.wait() == 0, base.output()
        self._populate()
        self.tool.write(change)

    def _populate(self) -> None:
        self.execute(ROWS)

    # ---- the database

    def administer(self, sql: str) -> list[Any]:
        """Runs SQL as the superuser, and returns the first column."""
        cursor = self._administrator.execute(sql.encode())
        return [row[0] for row in cursor] if cursor.description else []

    def set_for_owner(self, **settings: str) -> None:
        for name, value in settings.items():
            self.administer(f"ALTER ROLE {self.owner} SET {name} = '{value}'")

    def sessions(self, condition: str = "true") -> list[int]:
        """Those of the tool, by a condition on pg_stat_activity."""
        return self.administer(f"SELECT pid FROM pg_stat_activity WHERE usename = '{self.owner}' AND {condition}")

    # ---- the application

    def connect(self) -> Connection:
        connection = self.server.connect(self.database, self._application)
        self.cleanup.callback(connection.close)
        return connection

    def execute(self, sql: str) -> None:
        with self.connect() as connection:
            connection.execute(sql.encode())

    @contextmanager
    def transaction(self, sql: str) -> Iterator[None]:
        """Keeps its locks meanwhile."""
        with self.connect() as connection, connection.transaction():
            connection.execute(sql.encode())
            yield

    def request(self, sql: str, seconds: float = SLOWNESS) -> None:
        """One request, at a moment at which the tool is held up. Its failure counts against the tool."""
        try:
            self.execute(f"SET lock_timeout = '{seconds}s'; {sql}")
        except psycopg.Error as error:
            self._note_failure(error.sqlstate)

    def serve(self, *bodies: str) -> None:
        """Each client repeats its PL/pgSQL as one transaction, without a gap, until the scene ends or it fails. The body must sleep."""
        for body in bodies:
            client = self.connect()
            client.execute(f"SET lock_timeout = '{STALL_SECONDS}s'")
            client.pgconn.send_query(f"DO $$ BEGIN LOOP {body}; COMMIT; END LOOP; END $$".encode())
            self._clients.append(client)
        sleeping = f"SELECT pid FROM pg_stat_activity WHERE usename = '{self._application}' AND wait_event = 'PgSleep'"
        seen: set[int] = set()
        wait_until("the clients run", lambda: seen.update(self.administer(sleeping)) or len(seen) >= len(self._clients))

    def set_for_application(self, name: str, value: str) -> None:
        self.administer(f"ALTER ROLE {self._application} SET {name} = '{value}'")

    def _stop_clients(self) -> None:
        for client in self._clients:
            self.administer(f"SELECT pg_terminate_backend({client.info.backend_pid})")
            result = client.pgconn.get_result()
            assert result is not None
            state = (result.error_field(psycopg.pq.DiagnosticField.SQLSTATE) or b"").decode()
            if state not in (_TERMINATED, ""):
                self._note_failure(state)

    def _note_failure(self, state: str | None) -> None:
        self.harm = max(self.harm, Outcome.BLOCKS if state == _LOCK_TIMEOUT else Outcome.ABORTS)

    # ---- the tool

    def start(self, **options: Any) -> Process:
        self.runs.append(self.tool.start(Options(**options)))
        return self.runs[-1]

    def run(self, **options: Any) -> int:
        return self.start(**options).wait()

    def until(self, what: str, condition: str) -> None:
        """Waits until a session of the tool meets the condition, or the latest run has ended."""
        wait_until(f"the tool {what}, or ends", lambda: self.sessions(condition) or not self.runs[-1].running())

    def until_waiting(self) -> None:
        """Waits until the tool says that it waits for a lock, has been in a lock's queue for a second, or has ended."""
        run, queued = self.runs[-1], "pid IN (SELECT pid FROM pg_locks WHERE waitstart < clock_timestamp() - interval '1s')"
        wait_until("the tool waits, or ends", lambda: "waiting for a lock" in run.output() or self.sessions(queued) or not run.running())

    @contextmanager
    def at_gate(self, **options: Any) -> Iterator[Process]:
        """Starts a run, and holds it in its first call of gate() meanwhile."""
        self.administer("SELECT pg_advisory_lock(1)")
        run = self.start(**options)
        self.until("is at the gate", "wait_event = 'PgSleep'")
        assert run.running(), run.output()
        yield run
        self.administer("SELECT pg_advisory_unlock(1)")

    def interrupt(self) -> None:
        """Sends SIGTERM to the latest run, as Kubernetes does, and waits for its end."""
        run = self.runs[-1]
        run.popen.send_signal(signal.SIGTERM)
        assert run.wait() != 0 and "Traceback" not in run.output(), run.output()

    def rerun(self) -> None:
        wait_until("the sessions of the earlier run have ended", lambda: not self.sessions())
        self.run()

    # ---- the result

    def said(self) -> str:
        return "".join(f"\n--- run {number}, exit {run.popen.poll()}\n{run.output()}" for number, run in enumerate(self.runs, 1))

    def outcome(self) -> Outcome:
        """Waits for the latest run."""
        code = self.runs[-1].wait()
        self._stop_clients()
        if code:
            assert not (self.tool.is_syzygy and _has_crashed(code, self.runs[-1].output())), self.said()
            return max(self.harm, Outcome.GIVES_UP)
        return self.harm if self.administer(f"SELECT {self._change.proof}") == [True] else Outcome.MISLEADS
