"""A column is dropped under load, with and without `keep_dropped`, and then restored."""

import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial

from figures import MS, Bench, Failed
from key_row import read_waits
from servers import Postgres, Process, run, until

ROWS = 1_000_000  # SYZYGY_BENCH_ROWS overrides it
PAGE_ROWS = 300_000
TRANSACTIONS_PER_SECOND = 200
EXTRA_WAIT = 20 * MS  # the goal
FAX = "'+44 20 ' || lpad(id::text, 8, '0')"

SCHEMA = "CREATE TABLE users (id serial PRIMARY KEY, name text NOT NULL, visits int NOT NULL DEFAULT 0, fax text);"
# For pgbench, with their weights.
SCRIPTS = {
    "SELECT name, visits FROM users WHERE id = :id": 2,
    "UPDATE users SET visits = visits + 1 WHERE id = :id": 1,
    "INSERT INTO users (name) VALUES ('new')": 1,
}


@dataclass(frozen=True)
class DropFigures:
    took: int
    longest_wait: int


class Users:
    """A database with the table, and its migrations."""

    def __init__(self, bench: Bench, postgres: Postgres, name: str, rows: int) -> None:
        self.bench, self.name = bench, name
        self.postgres, self.rows, self.program = postgres, rows, bench.syzygy
        self.url = f"{postgres.url.rsplit('/', 1)[0]}/{name}?sslmode=disable"
        self.root = bench.directory / name
        self.migrations = self.root / "migrations"
        self.migrations.mkdir(parents=True)
        (self.migrations / "0001_users.sql").write_text(SCHEMA)

    def create(self) -> "Users":
        run(self.postgres.bin / "psql", "-Xq", "-c", f"CREATE DATABASE {self.name}", self.postgres.url)
        self.migrate()
        self.psql(
            f"INSERT INTO users (id, name, fax) SELECT id, 'user ' || id, {FAX} FROM generate_series(1, {self.rows}) id",
            f"SELECT setval('users_id_seq', {self.rows})",
            "VACUUM ANALYZE",
        )
        return self

    @contextmanager
    def copy(self, pending: str = "ALTER TABLE users DROP COLUMN fax;") -> Iterator["Users"]:
        """A fresh copy, with one migration pending."""
        with self.postgres.copy_of(self.name) as database:
            users = Users(self.bench, self.postgres, database, self.rows)
            (users.migrations / "0002_fax.sql").write_text(pending)
            yield users

    def psql(self, *statements: str) -> str:
        commands = [word for statement in statements for word in ("-c", statement)]
        return run(self.postgres.bin / "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", *commands, self.url).strip()

    def migrate_command(self, *flags: str) -> list[object]:
        return [self.program, "migrate", "--local", "--database", self.url, "--dir", self.migrations, *flags]

    def migrate(self, *flags: str) -> None:
        run(*self.migrate_command(*flags))

    def restore(self) -> None:
        run(self.program, "dropped", "restore", "users.fax", "--database", self.url)

    def require_restored(self) -> None:
        if (found := int(self.psql(f"SELECT count(*) FROM users WHERE fax = {FAX}"))) != self.rows:
            raise Failed(f"{self.rows - found} values were not restored")

    def measure_idle(self, name: str, took: int) -> int:
        """Prints and returns the longest wait without a migration, which grows with the time observed."""
        with self.copy() as users:
            idle = users.measure(partial(time.sleep, took / 1e9))
        self.bench.wait(f"{name}: no migration, for as long", idle.longest_wait, idle.took)
        return idle.longest_wait

    def measure(self, work: Callable[[], None]) -> DropFigures:
        scripts = []
        for number, (sql, weight) in enumerate(SCRIPTS.items()):
            (self.root / f"{number}.sql").write_text(f"\\set id random(1, {self.rows})\n{sql};\n")
            scripts.append(f"--file={self.root}/{number}.sql@{weight}")
        options = ("--no-vacuum", "--client=8", f"--rate={TRANSACTIONS_PER_SECOND}", "--time=86400", "--log")
        url = f"{self.url}&options=-csynchronous_commit%3Doff"  # locks are measured here, not the disk
        last = self.psql("SELECT max(id) FROM users")
        command = (self.postgres.bin / "pgbench", *options, f"--log-prefix={self.root}/waits", *scripts, url)
        with Process(*command, stdout=subprocess.DEVNULL) as load:
            until(lambda: self.psql(f"SELECT max(id) > {last} + 20 FROM users") == "t", "every connection of the application is in use")
            began, since = time.monotonic_ns(), time.time()
            work()
            took = time.monotonic_ns() - began
            load.child.send_signal(signal.SIGALRM)  # as if its time were over
            if load.child.wait() != 0:
                raise Failed("a query of the application failed")
        log = next(self.root.glob("waits.*"))
        # The first query of each connection is slow, and has ended by then.
        ends = (int(seconds) + int(micros) / 1e6 for *_, seconds, micros, _lag in map(str.split, log.read_text().splitlines()))
        waits = [wait for wait, end in zip(read_waits(log), ends, strict=True) if end >= since]
        log.unlink()
        if not waits:
            raise Failed("no query of the application ran meanwhile")
        return DropFigures(took, max(waits))


def _drop_without_copy(template: Users) -> dict[str, DropFigures]:
    with template.copy() as users:
        return {"without a copy": users.measure(lambda: users.migrate("--keep-dropped", "0"))}


def _drop_and_restore(template: Users) -> dict[str, DropFigures]:
    with template.copy() as users:
        kept = users.measure(lambda: users.migrate("--keep-dropped", "7d"))
        restored = users.measure(users.restore)
        users.require_restored()
    return {"**with keep_dropped**": kept, "**dropped restore**": restored}


def drop(bench: Bench) -> None:
    with Postgres(bench) as postgres:
        template = Users(bench, postgres, "users", bench.rows(PAGE_ROWS if bench.page else ROWS)).create()
        tools = {"kept": partial(_drop_and_restore, template)}
        if not bench.page:
            tools["plain"] = partial(_drop_without_copy, template)
        for tool, steps in bench.medians("drop", tools, ours=tools).items():
            for step, figures in steps.items():
                name = f"drop a column, {template.rows:,} rows, {step}"
                limit = template.measure_idle(name, figures.took) + EXTRA_WAIT if tool == "kept" and not bench.page else None
                bench.wait(name, figures.longest_wait, figures.took, limit)
