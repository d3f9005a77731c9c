"""A PostgreSQL server of a test's own: on the loopback, without fsync, gone with the test.

As on a managed service, autovacuum runs, and the role `postgres` owns every database but is no superuser. A test that needs one asks
with administer(), superuser_url(), scratch_url or the role SUPERUSER.
"""

import contextlib
import glob
import hashlib
import itertools
import os
import shutil
import signal
import subprocess
import tempfile
from typing import Any, List, Optional, Tuple

import psycopg

from .processes import Process, ScratchDirectory, free_port, wait_until
from .small_disk import SmallDisk

OWNER = "postgres"
SUPERUSER = "cluster_admin"

_CREATE_OWNER = f"CREATE ROLE {OWNER} LOGIN CREATEDB; ALTER DATABASE postgres OWNER TO {OWNER}"
_TEMPLATES = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", "..", "build", "initdb"))
_TEMPLATES_MAX = 8  # of 40 MB each; further servers run initdb
_servers_created = itertools.count()


def superuser_url(url: str) -> str:
    """The same database, as the superuser."""
    return f"postgresql://{SUPERUSER}@{url.split('@', 1)[1]}"


def administer(url: str, statement: str) -> List[Tuple[Any, ...]]:
    """Runs SQL as the superuser in the database of `url`, and returns its rows. What the SQL creates belongs to the superuser."""
    with psycopg.connect(superuser_url(url), autocommit=True) as connection:
        cursor = connection.execute(statement.encode())
        return cursor.fetchall() if cursor.description else []


class Postgres:
    """Starts at construction; no role needs a password. `env` is added to the server's. close() ends it.
    With a `disk` it runs where that is seen, and `all_there` says whether its data lies there, too."""

    def __init__(self, connections: int = 100, disk: Optional[SmallDisk] = None, all_there: bool = False, **env: str) -> None:
        self._disk = disk
        self._vacuums_often = False
        self._env = [f"{name}={value}" for name, value in env.items()]
        self._directory = ScratchDirectory("postgres")
        self.data = os.path.join(disk.path if disk and all_there else self._directory.path, "data")
        self.log = os.path.join(self._directory.path, "log")
        self._connections = connections
        try:
            self._start()
        except BaseException:
            self._directory.close()
            raise

    def _start(self) -> None:
        user = "postgres" if os.getuid() == 0 else None  # it refuses to run as root
        if user:
            shutil.chown(self._directory.path, user, user)
        binaries = _binaries()
        initdb = [
            os.path.join(binaries, "initdb"),
            "-D",
            self.data,
            "-U",
            SUPERUSER,
            "-A",
            "trust",
            "-E",
            "UTF8",
            "--locale=C",
            "--no-sync",
        ]
        if self._disk:
            initdb.append("--wal-segsize=1")
        # In this order: only root enters a namespace, and whoever becomes another user is not ended with us any more.
        as_user = ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups", "--pdeathsig", "KILL", "--"] if user else []
        self._how = [*(self._disk.enter if self._disk else []), *as_user]
        self._create_data(initdb)
        self.port = free_port()
        self._process = self._serve(binaries)
        wait_until("PostgreSQL takes connections or ends", lambda: self._answers() or not self._process.running())
        assert self._process.running(), f"PostgreSQL does not start:\n{self._process.output()}"

    def _create_data(self, initdb: List[str]) -> None:
        """Copies an earlier run's initdb, in a tenth of the time. Each server of a process has its own template, because copies share
        their system identifier, by which Syzygy tells databases apart."""
        number = _TEMPLATES_MAX if self._disk else next(_servers_created)
        template = f"{_template(initdb[0])}-{number}" if number < _TEMPLATES_MAX else None
        if template and os.path.exists(template):
            subprocess.run(["cp", "-a", template, self.data], check=True)
            return
        subprocess.run(self._how + initdb, check=True, stdout=subprocess.DEVNULL, cwd="/")
        single_user = [
            *self._how,
            self.program("postgres"),
            "--single",
            "-F",
            "-D",
            self.data,
            "--exit_on_error=on",
            "--log_checkpoints=off",
            "postgres",
        ]
        subprocess.run(single_user, input=_CREATE_OWNER, text=True, check=True, stdout=subprocess.DEVNULL, cwd="/")
        if template:
            _save(self.data, template)

    def _serve(self, binaries: str) -> Process:
        settings: List[str] = []
        for setting in ("fsync=off", "full_page_writes=off", "listen_addresses=127.0.0.1",
                        "unix_socket_directories=", f"port={self.port}", f"max_connections={self._connections}", "shared_buffers=16MB",
                        "dynamic_shared_memory_type=mmap"):  # fmt: skip
            settings += ["-c", setting]
        return Process([*self._how, "env", *self._env, os.path.join(binaries, "postgres"), "-D", self.data, *settings], self.log)

    def _answers(self) -> bool:
        try:
            self.connect("postgres").close()
            return True
        except psycopg.OperationalError:
            return False

    def connect(self, database: str, role: str = OWNER) -> "psycopg.Connection[tuple[object, ...]]":
        """A connection that commits each statement by itself."""
        return psycopg.connect(host="127.0.0.1", port=self.port, user=role, dbname=database, autocommit=True)

    def administer(self, statement: str, database: str = "postgres") -> List[Tuple[Any, ...]]:
        """Runs SQL as the superuser, and returns its rows."""
        return administer(self.url_of(database), statement)

    @staticmethod
    def program(name: str) -> str:
        """The path of another program of its version."""
        return os.path.join(_binaries(), name)

    def create_database(self, name: str) -> None:
        with self.connect("postgres") as connection:  # without fsync, copying the files takes a third of the default strategy's time
            connection.execute(psycopg.sql.SQL("CREATE DATABASE {} STRATEGY FILE_COPY").format(psycopg.sql.Identifier(name)))

    def drop_database(self, name: str) -> None:
        """Ends its sessions, if it exists. The owner could not end an autovacuum worker."""
        self.administer(f'DROP DATABASE IF EXISTS "{name}" WITH (FORCE)')
        # A launcher that was starting a worker there can keep the database in its schedule, and then starts no more workers.
        # The server replaces an ended launcher. That delays the next visit, so it is done only where visits are frequent.
        if self._vacuums_often:
            self.administer("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'autovacuum launcher'")

    def vacuum_often(self) -> None:
        """Starts an autovacuum worker for each database every second, so drop the databases that the test no longer needs."""
        self.administer("ALTER SYSTEM SET autovacuum_naptime = '1s'")
        self.administer("SELECT pg_reload_conf()")
        self._vacuums_often = True

    @property
    def url(self) -> str:
        return self.url_of("postgres")

    @property
    def scratch_url(self) -> str:
        """For --scratch, which requires a superuser."""
        return self.url_of("postgres", SUPERUSER)

    def url_of(self, database: str, role: str = OWNER) -> str:
        return f"postgresql://{role}@127.0.0.1:{self.port}/{database}"

    def restart(self, how: int) -> None:
        """Ends it by that signal, and starts it again on its port with its data."""
        self._process.stop(how)
        self.start()

    @property
    def pid(self) -> int:
        return self._process.popen.pid

    def running(self) -> bool:
        return self._process.running()

    def kill(self) -> None:
        self._process.stop(signal.SIGKILL)

    def stop(self) -> None:
        """A fast shutdown."""
        self._process.stop(signal.SIGINT)

    def start(self) -> None:
        """Again, after it was stopped or killed: on its port, with its data."""

        def serves() -> bool:
            self._process = self._serve(_binaries())
            wait_until("PostgreSQL takes connections or ends", lambda: self._answers() or not self._process.running())
            return self._process.running()  # else a process of the killed server still holds its memory

        wait_until("PostgreSQL is back", serves)

    def close(self) -> None:
        self._process.stop(signal.SIGINT)  # PostgreSQL's word for: now, but orderly
        self._directory.close()


def _template(initdb: str) -> str:
    """Where the output of this initdb is kept. An upgrade of PostgreSQL or an edit to this file changes the name."""
    inputs = (initdb, os.stat(initdb).st_mtime_ns, os.stat(__file__).st_mtime_ns, os.getuid(), os.environ.get("TZ"))
    return os.path.join(_TEMPLATES, hashlib.sha256(repr(inputs).encode()).hexdigest()[:16])


def _save(data: str, template: str) -> None:
    os.makedirs(_TEMPLATES, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=_TEMPLATES) as staging:
        subprocess.run(["cp", "-a", data, staging], check=True)
        with contextlib.suppress(OSError):  # another test has saved it meanwhile
            os.rename(os.path.join(staging, os.path.basename(data)), template)


def _binaries() -> str:
    if chosen := os.environ.get("SYZYGY_TEST_POSTGRES"):  # the bin directory of another version
        return chosen
    found = glob.glob("/usr/lib/postgresql/*/bin/initdb")
    if found:  # Debian keeps the servers out of PATH, one directory a version
        return os.path.dirname(max(found, key=lambda path: int(path.split("/")[4])))
    initdb = shutil.which("initdb")
    if initdb is None:
        raise AssertionError("there is no PostgreSQL server here: install Debian's package postgresql")
    return os.path.dirname(os.path.realpath(initdb))
