"""A column moves to another table: the pre-deploy steps of `syzygy split`, beside the migration's own INSERT ... SELECT.

The server's processor time and the growth of the old table are measured without load, and the longest wait in a further run under load.
"""

import os
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import orders
from backfill_row import Figures, measure, psql, url_of
from backfill_shapes import PLAIN, SYZYGY
from figures import MS, Bench, Failed, ms
from servers import Postgres, run, until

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
    rows = bench.rows(ROWS)
    with Postgres(bench) as postgres:

        def without_load(tool: str) -> Cost:
            with postgres.copy_of(orders.TEMPLATE) as database:
                return _cost(postgres, database, _prepare(bench, postgres, database, tool))

        def under_load() -> Figures:
            with postgres.copy_of(orders.TEMPLATE) as database:
                figures = measure(bench, postgres, database, _prepare(bench, postgres, database, SYZYGY), rows)
                _require_copies(postgres, database)
            return figures

        orders.load(bench, postgres, rows)
        tools = {tool: partial(without_load, tool) for tool in (PLAIN, SYZYGY)}
        plain, ours = bench.medians("table move", tools, ours=[SYZYGY]).values()
        loaded = bench.medians("table move under load", {SYZYGY: under_load}, ours=[SYZYGY])[SYZYGY]
    name, ratio, longest = f"a move to another table, {rows:,} rows", ours.seconds / plain.seconds, loaded.longest_wait
    times = (f"{ours.seconds:.1f} s ({ratio:.1f} times)", f"{PLAIN}: {plain.seconds:.1f} s")
    bench.line(f"{name}: the server's processor time", *times, f"≤ {GOAL_TIMES} times", ratio <= GOAL_TIMES)
    bench.line(f"{name}: growth of the old table", f"{ours.growth:.0%}", "", "0%", ours.growth == 0)
    bench.line(f"{name}: longest wait", ms(longest), f"took {loaded.took / 1e9:.1f} s", f"≤ {ms(GOAL_WAIT)}", longest <= GOAL_WAIT)


def _prepare(bench: Bench, postgres: Postgres, database: str, tool: str) -> list[object]:
    """Returns the command to measure."""
    if tool == PLAIN:
        return [postgres.bin / "psql", "-X", "-c", COPY, url_of(postgres, database)]
    return [*orders.split(bench, postgres, database, COPY + DROP), "--pre-deploy"]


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
