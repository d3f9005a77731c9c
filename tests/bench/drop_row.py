"""A column is dropped under load, with and without `keep_dropped`, and then restored."""

import os
import signal
import subprocess
import time
from collections.abc import Callable
from dataclasses import asdict, dataclass

from figures import MS, Bench, Failed, ms
from key_row import read_waits
from servers import Postgres, Process, run, until

ROWS = 1_000_000  # SYZYGY_BENCH_ROWS overrides it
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
    waits: list[int]


class Users:
    """A fresh copy of the table, with one migration pending."""

    def __init__(self, bench: Bench, postgres: Postgres, name: str, rows: int, pending: str = "ALTER TABLE users DROP COLUMN fax;") -> None:
        self.postgres, self.rows, self.program = postgres, rows, bench.build / "client/cli/syzygy"
        self.url = f"{postgres.url.rsplit('/', 1)[0]}/{name}?sslmode=disable"
        self.root = bench.directory / name
        self.migrations = self.root / "migrations"
        self.migrations.mkdir(parents=True)
        (self.migrations / "0001_users.sql").write_text(SCHEMA)
        run(postgres.bin / "psql", "-Xq", "-c", f"CREATE DATABASE {name}", postgres.url)
        self.migrate()
        self.psql(
            f"INSERT INTO users (id, name, fax) SELECT id, 'user ' || id, {FAX} FROM generate_series(1, {rows}) id",
            f"SELECT setval('users_id_seq', {rows})",
            "VACUUM ANALYZE",
            "CHECKPOINT",
        )
        (self.migrations / "0002_fax.sql").write_text(pending)

    def psql(self, *statements: str) -> str:
        commands = [word for statement in statements for word in ("-c", statement)]
        return run(self.postgres.bin / "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", *commands, self.url).strip()

    def migrate_command(self, *flags: str) -> list[object]:
        return [self.program, "migrate", "--local", "--database", self.url, "--dir", self.migrations, *flags]

    def migrate(self, *flags: str) -> None:
        run(*self.migrate_command(*flags))

    def restore(self) -> None:
        run(self.program, "dropped", "restore", "users.fax", "--database", self.url)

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
        return DropFigures(took, waits)


def drop(bench: Bench) -> None:
    rows = int(os.environ.get("SYZYGY_BENCH_ROWS", ROWS // 10 if bench.quick else ROWS))
    with Postgres(bench) as postgres:
        without = Users(bench, postgres, "without_copy", rows)
        plain = without.measure(without.migrate)
        users = Users(bench, postgres, "with_copy", rows)
        kept = users.measure(lambda: users.migrate("--keep-dropped", "7d"))
        restored = users.measure(users.restore)
        if (found := int(users.psql(f"SELECT count(*) FROM users WHERE fax = {FAX}"))) != rows:
            raise Failed(f"{rows - found} values were not restored")
        users.psql("VACUUM", "CHECKPOINT")
        # The longest wait grows with the time observed.
        idle_as_drop, idle_as_restore = (users.measure(lambda one=one: time.sleep(one.took / 1e9)) for one in (kept, restored))

    def line(name: str, figures: DropFigures, idle: DropFigures | None = None) -> None:
        bench.raw.setdefault("drop", {})[name] = asdict(figures)
        cells = f"drop a column, {rows:,} rows: {name}", f"longest wait {ms(max(figures.waits))}", f"took {figures.took / 1e9:.2f} s"
        if idle is None:
            return bench.line(*cells)
        limit = max(idle.waits) + EXTRA_WAIT
        return bench.line(*cells, f"≤ {ms(limit)}", max(figures.waits) <= limit)

    line("no migration, for as long as the drop", idle_as_drop)
    line("without a copy", plain)
    line("**with keep_dropped**", kept, idle_as_drop)
    line("no migration, for as long as the restore", idle_as_restore)
    line("**dropped restore**", restored, idle_as_restore)
