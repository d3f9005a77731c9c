"""A new column gets a constant under load: the steps of `syzygy split`, beside the plain statements.

The row "backfill" measures a handwritten backfill, which follows the primary key. These steps follow the table's pages. They have no
trigger, so a last pass finds the rows that the application has moved meanwhile, and fills them by key.
"""

from functools import partial

import orders
from backfill_row import Figures, compare, measure, psql, url_of
from backfill_shapes import PLAIN, SYZYGY
from figures import Bench, Failed
from servers import Postgres

ROWS = 500_000  # SYZYGY_BENCH_ROWS overrides it
CHANGE = "ALTER TABLE orders ADD COLUMN state text;\nUPDATE orders SET state = 'open' WHERE state IS NULL;\n"


def constant_fill(bench: Bench) -> None:
    rows = bench.rows(ROWS)
    with Postgres(bench) as postgres:
        orders.load(bench, postgres, rows)
        results = bench.medians(
            "constant fill", {tool: partial(_run, bench, postgres, tool, rows) for tool in (PLAIN, SYZYGY)}, ours=[SYZYGY]
        )
    compare(bench, f"a constant fill, {rows:,} rows", results, time_goals={})


def _run(bench: Bench, postgres: Postgres, tool: str, rows: int) -> Figures:
    with postgres.copy_of(orders.TEMPLATE) as database:
        plain: list[object] = [postgres.bin / "psql", "-X", "-c", CHANGE, url_of(postgres, database)]
        command = plain if tool == PLAIN else orders.split(bench, postgres, database, CHANGE)
        figures = measure(bench, postgres, database, command, rows)
        if int(psql(postgres, database, "SELECT count(*) FROM orders WHERE state IS NULL")) != 0:
            raise Failed(f"{tool} left out rows")
    return figures
