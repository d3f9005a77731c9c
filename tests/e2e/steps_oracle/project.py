"""The team's Git repository and its production database."""

import itertools
import os
import signal
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ..support.manual import GIT_SETTINGS
from ..support.postgres import SUPERUSER, Postgres
from ..support.processes import BOUND, wait_until
from ..support.site import Ended

SETTINGS = 'dir = "migrations"\nsteps_files = true\nsteps_format = {}\n[lint.severity]\nprepared-result-type = "off"\n'
_databases = itertools.count(1)

# Holds the session that completes the nth DDL statement.
_TRAP = """
CREATE SCHEMA trap;
CREATE SEQUENCE trap.statements;
CREATE FUNCTION trap.hold() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER SET lock_timeout = 0 AS $$
BEGIN
  IF nextval('trap.statements') = {} THEN PERFORM pg_advisory_xact_lock(1); END IF;
END $$;
CREATE EVENT TRIGGER trap ON ddl_command_end EXECUTE FUNCTION trap.hold();
"""
_OTHERS = "SELECT FROM pg_stat_activity WHERE datname = current_database() AND backend_type = 'client backend' AND pid <> pg_backend_pid()"


class Project:
    def __init__(self, root: Path, postgres: Postgres, steps_format: int, log: Callable[[str], None]) -> None:
        self.root, self.dir, self.log, self._postgres = root / "repository", root / "repository/migrations", log, postgres
        self.dir.mkdir(parents=True)
        (root / "bin").mkdir()
        (root / "bin/syzygy").symlink_to(os.environ["SYZYGY"])
        self._env = {**GIT_SETTINGS, "PATH": f"{root / 'bin'}:{os.environ['PATH']}"}
        self._env |= {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
        (self.root / "syzygy.toml").write_text(SETTINGS.format(steps_format))
        self.database = self.new_database()
        self.must("git init -qb main")

    @property
    def url(self) -> str:
        return self.url_of(self.database)

    def url_of(self, database: str) -> str:
        return f"postgresql://postgres@127.0.0.1:{self._postgres.port}/{database}"

    def new_database(self) -> str:
        name = f"items_{next(_databases)}"
        self._postgres.create_database(name)
        return name

    def drop_database(self, name: str) -> None:
        with self._postgres.connect("postgres") as connection:
            connection.execute(f"DROP DATABASE {name}")

    def sql(self, statement: str, database: str = "") -> list[Any]:
        with self._postgres.connect(database or self.database) as connection:
            cursor = connection.execute(statement)
            return cursor.fetchall() if cursor.description else []

    def run(self, command: str) -> Ended:
        env = {**self._env, "DATABASE_URL": self.url}
        done = subprocess.run(["sh", "-ec", command], cwd=self.root, env=env, capture_output=True, text=True, timeout=BOUND)
        self.log("\n    ".join([f"  $ {command}  [{done.returncode}]", *(done.stdout + done.stderr).splitlines()]))
        return Ended(done.returncode, done.stdout, done.stderr)

    def must(self, command: str) -> str:
        done = self.run(command)
        assert done.code == 0, f"{command} exits {done.code}"
        return done.out

    def last_migration(self) -> str:
        return max(path.name for path in self.dir.glob("*.sql"))[:4]

    def commit(self) -> None:
        self.must("git add -A && git commit -q --allow-empty -m change")

    def dump(self, *flags: str, database: str = "") -> str:
        command = [self._postgres.program("pg_dump"), "--no-owner", *flags, self.url_of(database or self.database)]
        return subprocess.run(command, capture_output=True, text=True, check=True, timeout=BOUND).stdout

    def restore(self, dump: str) -> str:
        """Into a new database, which becomes production. Returns the previous one."""
        previous, self.database = self.database, self.new_database()
        command = [self._postgres.program("psql"), "--no-psqlrc", "--set", "ON_ERROR_STOP=1", self.url]
        subprocess.run(command, input=dump, capture_output=True, text=True, check=True, timeout=BOUND)
        return previous

    def kill(self, arguments: list[str], statement: int) -> bool:
        """Runs syzygy, and kills it during that DDL statement. False if it ends before."""
        with self._postgres.connect(self.database, SUPERUSER) as connection:
            connection.execute(_TRAP.format(statement))
            connection.execute("SELECT pg_advisory_lock(1)")
            env, quiet = {**self._env, "DATABASE_URL": self.url}, subprocess.DEVNULL
            with subprocess.Popen([os.environ["SYZYGY"], *arguments], cwd=self.root, env=env, stdout=quiet, stderr=quiet) as job:
                try:
                    held = f"{_OTHERS} AND wait_event = 'advisory'"
                    wait_until("the job is held, or ends", lambda: job.poll() is not None or connection.execute(held).rowcount)
                finally:
                    job.kill()
            connection.execute("SELECT pg_advisory_unlock(1)")
            wait_until("its sessions end", lambda: not connection.execute(_OTHERS).rowcount)
            connection.execute("DROP EVENT TRIGGER trap; DROP SCHEMA trap CASCADE")
        self.log(f"  $ syzygy {' '.join(arguments)}  [{job.returncode}, held at statement {statement}]")
        return job.returncode == -signal.SIGKILL
