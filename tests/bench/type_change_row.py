"""An integer column becomes bigint under load: the steps of `syzygy split`, beside no migration, the plain ALTER and pgroll.

Each tool runs the whole change, including the swap, in a fresh copy of one database. pgroll completes its change after the load has
stopped, because the table lacks the column for a moment then.
"""

from functools import partial

import orders
from backfill_row import Figures, available, compare, complete_pgroll, measure, psql, url_of
from backfill_shapes import NOTHING, PGROLL, PLAIN, SYZYGY
from figures import MS, Bench, Failed
from servers import Postgres

ROWS = 300_000  # SYZYGY_BENCH_ROWS overrides it
SHARE_OF_PGROLL, LONGEST_WAIT = 0.33, 20 * MS  # the goals
IDLE_SECONDS = 5

CHANGE = "ALTER TABLE orders ALTER COLUMN amount TYPE bigint;\n"


def type_change(bench: Bench) -> None:
    rows, tools = bench.rows(ROWS), available(bench, "type change", (NOTHING, PLAIN, SYZYGY, PGROLL))
    with Postgres(bench) as postgres:
        orders.load(bench, postgres, rows)
        results = bench.medians("type change", {tool: partial(_run, bench, postgres, tool, rows) for tool in tools}, ours=[SYZYGY])
    compare(bench, f"integer to bigint, {rows:,} rows", results, {PGROLL: SHARE_OF_PGROLL}, LONGEST_WAIT)


def _run(bench: Bench, postgres: Postgres, tool: str, rows: int) -> Figures:
    with postgres.copy_of(orders.TEMPLATE) as database:
        figures = measure(bench, postgres, database, _prepare(bench, postgres, database, tool), rows)
        if tool == PGROLL:
            figures = complete_pgroll(postgres, database, figures)
        # The application only increments the amounts.
        converted = psql(postgres, database, "SELECT count(*) FROM orders WHERE pg_typeof(amount) = 'int8'::regtype AND amount >= id")
    if tool != NOTHING and int(converted) != rows:
        raise Failed(f"{tool} converted {int(converted)} of {rows} rows")
    return figures


def _prepare(bench: Bench, postgres: Postgres, database: str, tool: str) -> list[object]:
    """Returns the command to measure."""
    if tool == NOTHING:
        return ["sleep", IDLE_SECONDS]
    if tool == PLAIN:
        return [postgres.bin / "psql", "-X", "-c", CHANGE, url_of(postgres, database)]
    if tool == PGROLL:
        return orders.with_pgroll(bench, postgres, database, "a wider integer")
    return orders.split(bench, postgres, database, CHANGE)
