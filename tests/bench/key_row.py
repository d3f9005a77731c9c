"""An integer key becomes bigint under writes: what `syzygy split` writes, beside no migration and the plain ALTER.

The application repeats each write in a control table that no migration touches, so that every row can be compared afterwards.
"""

import signal
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from figures import MS, Bench, Failed
from servers import Postgres, Process, run, until

ROWS = 5_000_000  # of orders; each referencing table has a fifth as many. SYZYGY_BENCH_ROWS overrides it.
PAGE_ROWS = 300_000
TRANSACTIONS_PER_SECOND = 100
EXTRA_WAIT = 20 * MS  # the goal

TABLES = {"orders": "id, amount", "items": "order_id, amount", "payments": "order_id, amount"}
SCHEMA = """
CREATE TABLE orders (id serial PRIMARY KEY, amount int NOT NULL);
CREATE TABLE items (order_id int NOT NULL REFERENCES orders ON DELETE CASCADE, amount int NOT NULL);
CREATE TABLE payments (order_id int NOT NULL REFERENCES orders, amount int NOT NULL);
CREATE INDEX ON items (order_id);
CREATE INDEX ON payments (order_id);
"""
CHANGE = """
ALTER TABLE orders ALTER COLUMN id TYPE bigint;
ALTER TABLE items ALTER COLUMN order_id TYPE bigint;
ALTER TABLE payments ALTER COLUMN order_id TYPE bigint;
"""
# For pgbench, with their weights.
SCRIPTS = {
    "SELECT o.amount, i.amount FROM orders o LEFT JOIN items i ON order_id = id WHERE id = :id": 2,
    """WITH changed AS (UPDATE orders SET amount = amount + 1 WHERE id = :id RETURNING id)
       UPDATE orders_control SET amount = amount + 1 WHERE id = (TABLE changed)""": 1,
    """WITH o AS (INSERT INTO orders (amount) VALUES (:id) RETURNING id, amount),
         i AS (INSERT INTO items (order_id, amount) TABLE o), p AS (INSERT INTO payments (order_id, amount) TABLE o),
         ic AS (INSERT INTO items_control TABLE o), pc AS (INSERT INTO payments_control TABLE o)
       INSERT INTO orders_control TABLE o""": 1,
}


@dataclass(frozen=True)
class KeyFigures:
    took: int
    longest_wait: int


class Shop:
    """A database with the tables, and its migrations."""

    def __init__(self, bench: Bench, postgres: Postgres, name: str, rows: int) -> None:
        self.postgres, self.rows, self.program = postgres, rows, bench.syzygy
        self.url = f"{postgres.url.rsplit('/', 1)[0]}/{name}?sslmode=disable"
        self.root = bench.directory / name
        self.migrations = self.root / "migrations"
        self.migrations.mkdir(parents=True)
        (self.migrations / "0001_shop.sql").write_text(SCHEMA)
        self.migrate: list[object] = [self.program, "migrate", "--local", "--database", self.url, "--dir", self.migrations]

    def create(self) -> None:
        run(self.postgres.bin / "psql", "-Xq", "-c", f"CREATE DATABASE {self.root.name}", self.postgres.url)
        run(*self.migrate)
        self.psql(
            f"INSERT INTO orders (amount) SELECT n % 1000 FROM generate_series(1, {self.rows}) n",
            *(f"INSERT INTO {table} SELECT id, amount FROM orders WHERE id % 5 = 0" for table in ("items", "payments")),
            *(f"CREATE TABLE {table}_control AS TABLE {table}" for table in TABLES),
            "CREATE INDEX ON orders_control (id)",
            "VACUUM ANALYZE",
        )

    def psql(self, *statements: str) -> str:
        commands = [word for statement in statements for word in ("-c", statement)]
        return run(self.postgres.bin / "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", *commands, self.url).strip()

    def alter(self) -> None:
        self.psql(CHANGE)

    def split_and_migrate(self) -> None:
        """The applier is killed in the middle of the key's backfill."""
        change = self.migrations / "0002_bigint.sql"
        change.write_text(CHANGE)
        run(self.program, "split", change)
        copied = f"SELECT count(*) = 20 FROM orders o WHERE id BETWEEN {self.rows // 2} AND {self.rows // 2 + 19} AND to_jsonb(o) ->> 'id_syzygy_new' <> ''"
        with Process(*self.migrate, "--pre-deploy", stderr=subprocess.DEVNULL) as applier:
            while applier.child.poll() is None and self.psql(copied) != "t":
                time.sleep(0.5)
            if applier.child.poll() is not None:
                raise Failed("the applier ended before it could be killed")
            applier.child.kill()
        run(*self.migrate, "--pre-deploy")
        if self.psql("SELECT DISTINCT data_type FROM pg_sequences WHERE sequencename = 'orders_id_seq'") != "bigint":
            raise Failed("the sequence was not widened")

    def measure(self, work: Callable[[], None]) -> KeyFigures:
        scripts = []
        for number, (sql, weight) in enumerate(SCRIPTS.items()):
            (self.root / f"{number}.sql").write_text(f"\\set id random(1, {self.rows})\n{sql};\n")
            scripts.append(f"--file={self.root}/{number}.sql@{weight}")
        options = (
            "--no-vacuum",
            "--client=8",
            f"--rate={TRANSACTIONS_PER_SECOND}",
            "--time=86400",
            "--log",
            f"--log-prefix={self.root}/waits",
        )
        url = f"{self.url}&options=-csynchronous_commit%3Doff"  # locks are measured here, not the disk
        with Process(self.postgres.bin / "pgbench", *options, *scripts, url, stdout=subprocess.DEVNULL) as load:
            until(lambda: self.psql(f"SELECT max(id) > {self.rows} FROM orders") == "t", "the application writes")
            began = time.monotonic_ns()
            work()
            took = time.monotonic_ns() - began
            load.child.send_signal(signal.SIGALRM)  # as if its time were over
            if load.child.wait() != 0:
                raise Failed("a query of the application failed")
        return KeyFigures(took, max(read_waits(next(self.root.glob("waits.*")))))

    def differing_rows(self) -> int:
        pairs = [pair for table in TABLES for pair in ((table, table, f"{table}_control"), (table, f"{table}_control", table))]
        queries = (f"SELECT count(*) FROM (SELECT {TABLES[t]} FROM {a} EXCEPT ALL SELECT {TABLES[t]} FROM {b}) d" for t, a, b in pairs)
        return sum(map(int, self.psql(*queries).split()))


def read_waits(log: Path) -> list[int]:
    """Each is counted from when the transaction was due."""
    times = [line.split()[2] for line in log.read_text().splitlines()]
    if failed := sum(not value.isdigit() for value in times):
        raise Failed(f"{failed} transactions of the application failed")
    return [int(value) * 1000 for value in times]


def key(bench: Bench) -> None:
    rows = bench.rows(PAGE_ROWS if bench.page else ROWS)
    name, limit = f"key to bigint, {rows:,} rows", None
    with Postgres(bench) as postgres:

        def measure(work: Callable[[Shop], None]) -> KeyFigures:
            with postgres.copy_of("shop") as database:
                shop = Shop(bench, postgres, database, rows)
                figures = shop.measure(partial(work, shop))
                if differing := shop.differing_rows():
                    raise Failed(f"{work.__name__}: {differing} rows differ")
            return figures

        Shop(bench, postgres, "shop", rows).create()
        tools = {"online": partial(measure, Shop.split_and_migrate), "plain": partial(measure, Shop.alter)}
        online, plain = bench.medians("key", tools, ours=["online"]).values()
        if not bench.page:
            idle = measure(lambda _: time.sleep(online.took / 1e9))  # the longest wait grows with the time observed
            bench.wait(f"{name}: no migration", idle.longest_wait, idle.took)
            limit = idle.longest_wait + EXTRA_WAIT
    bench.wait(f"{name}: plain ALTER", plain.longest_wait, plain.took)
    bench.wait(f"{name}: **Syzygy**, killed once", online.longest_wait, online.took, limit)
    bench.ratio(f"{name}: time against the plain ALTER", online.took, plain.took)
