"""A column moves to another table: the pre-deploy steps of `syzygy split`, beside the migration's own INSERT ... SELECT.

The server's processor time and the growth of the old table are measured without load, and the longest wait in a further run under load.
"""

import os
from dataclasses import asdict, dataclass
from pathlib import Path

from backfill_row import measure, psql, url_of
from backfill_shapes import PLAIN, SYZYGY
from figures import MS, Bench, Failed, ms
from servers import Postgres, run, until
from type_change_row import TABLE

ROWS = 300_000  # SYZYGY_BENCH_ROWS overrides it
GOAL_TIMES, GOAL_WAIT = 3, 25 * MS

COPY = """CREATE TABLE amounts (order_id bigint PRIMARY KEY REFERENCES orders ON DELETE CASCADE, value integer);
INSERT INTO amounts SELECT id, amount FROM orders WHERE amount IS NOT NULL;
"""
DROP = "ALTER TABLE orders DROP COLUMN amount;\n"


@dataclass(frozen=True)
class Cost:
    seconds: float
    growth: float


def table_move(bench: Bench) -> None:
    rows = int(os.environ.get("SYZYGY_BENCH_ROWS", ROWS // 10 if bench.quick else ROWS))
    with Postgres(bench) as postgres:
        plain = _cost(postgres, "plain", _prepare(bench, postgres, "plain", PLAIN, rows))
        ours = _cost(postgres, "idle", _prepare(bench, postgres, "idle", SYZYGY, rows))
        loaded = measure(bench, postgres, "loaded", _prepare(bench, postgres, "loaded", SYZYGY, rows), rows)
        _require_copies(postgres, "loaded")
    bench.raw["table move"] = {PLAIN: asdict(plain), SYZYGY: asdict(ours), "under load": asdict(loaded)}
    name, ratio, longest = f"a move to another table, {rows:,} rows", ours.seconds / plain.seconds, max(loaded.waits)
    times = (f"{ours.seconds:.1f} s ({ratio:.1f} times)", f"{PLAIN}: {plain.seconds:.1f} s")
    bench.line(f"{name}: the server's processor time", *times, f"≤ {GOAL_TIMES} times", ratio <= GOAL_TIMES)
    bench.line(f"{name}: growth of the old table", f"{ours.growth:.0%}", "", "0%", ours.growth == 0)
    bench.line(f"{name}: longest wait", ms(longest), f"took {loaded.took / 1e9:.1f} s", f"≤ {ms(GOAL_WAIT)}", longest <= GOAL_WAIT)


def _prepare(bench: Bench, postgres: Postgres, database: str, tool: str, rows: int) -> list[object]:
    """Creates and fills the old table, and returns the command to measure."""
    syzygy, url, root = bench.build / "client/cli/syzygy", url_of(postgres, database), bench.directory / f"table-move-{database}"
    migrate: list[object] = [syzygy, "migrate", "--local", "--database", url, "--dir", root]
    root.mkdir()
    (root / "0001_orders.sql").write_text(TABLE)
    psql(postgres, "postgres", f"CREATE DATABASE {database}")
    run(*migrate)
    psql(postgres, database, f"INSERT INTO orders SELECT n, n % 10000, n FROM generate_series(1, {rows}) n", "VACUUM ANALYZE")
    if tool == PLAIN:
        return [postgres.bin / "psql", "-X", "-c", COPY, url]
    (root / "0002_amounts.sql").write_text(COPY + DROP)
    run(syzygy, "split", root / "0002_amounts.sql")
    return [*migrate, "--pre-deploy"]


def _cost(postgres: Postgres, database: str, command: list[object]) -> Cost:
    size = "SELECT pg_relation_size('orders')"
    before = int(psql(postgres, database, "CHECKPOINT", size))
    began = _sessions_seconds(postgres)
    run(*command)
    seconds = _sessions_seconds(postgres) - began
    _require_copies(postgres, database)
    return Cost(seconds, int(psql(postgres, database, size)) / before - 1)


def _sessions_seconds(postgres: Postgres) -> float:
    """The processor time of all sessions so far. Linux adds each to the postmaster's account when it has ended."""
    until(lambda: postgres.figure("SELECT count(*) FROM pg_stat_activity WHERE datid IS NOT NULL") == 1, "the other sessions end")
    postmaster = (postgres.root / "postmaster.pid").read_text().split()[0]
    fields = Path(f"/proc/{postmaster}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


def _require_copies(postgres: Postgres, database: str) -> None:
    different = "SELECT count(*) FROM orders LEFT JOIN amounts ON order_id = id WHERE value IS DISTINCT FROM amount"
    if count := int(psql(postgres, database, different)):
        raise Failed(f"{count} rows differ from their copies")
