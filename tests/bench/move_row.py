"""Whole euros become cents in a new column, with copies in both directions: `syzygy split --reverse`, beside no migration and pgroll.

Each tool starts the change under load, in a copy of one database. While its triggers are in place, each release's writes are timed inside
the server, so that no round trip hides their cost. The tool then completes the change without load, since that removes the column which
the load uses. Its time is that of both parts.
"""

import time
from dataclasses import dataclass
from functools import partial

import orders
import pgroll_peer
from backfill_row import available, measure, psql, url_of
from backfill_shapes import NOTHING, PGROLL, SYZYGY
from figures import Bench, Failed, ms, times_of
from servers import Postgres, run
from type_change_row import IDLE_SECONDS

ROWS = 1_000_000  # SYZYGY_BENCH_ROWS overrides it
PAGE_ROWS = 500_000
SHARE_OF_PGROLL = 0.5  # the goal for the time
WRITES, REPEATS = 5_000, 7  # of each kind; the fastest repeat counts

CHANGE = (
    "ALTER TABLE orders ADD COLUMN cents bigint;\nUPDATE orders SET cents = amount * 100::bigint;\nALTER TABLE orders DROP COLUMN amount;\n"
)
REVERSE = "amount = cents / 100"
STATEMENTS = {
    "UPDATE": "UPDATE public.orders SET {column} = {column} + 100 WHERE id = n",
    "INSERT": "INSERT INTO public.orders (id, customer_id, {column}) VALUES (-n, n, 100)",
}


@dataclass(frozen=True)
class Tool:
    start: list[object]
    complete: list[object]
    new_column: str = "amount"  # as the table has it, so that pgroll's views add nothing
    new_path: str = "public"  # pgroll's triggers tell the releases apart by their search_path
    final_column: str = "amount"


@dataclass(frozen=True)
class Outcome:
    took: int
    longest_wait: int
    writes: dict[str, float]  # microseconds for one


def move(bench: Bench) -> None:
    rows, names = bench.rows(PAGE_ROWS if bench.page else ROWS), [NOTHING, *available(bench, "move", (SYZYGY, PGROLL))]
    with Postgres(bench) as postgres:

        def once(name: str) -> Outcome:
            with postgres.copy_of(orders.TEMPLATE) as database:
                return _run(bench, postgres, database, name, rows)

        orders.load(bench, postgres, rows)
        results = bench.medians("move", {name: partial(once, name) for name in names}, ours=[SYZYGY])
    _report(bench, f"euros to cents, {rows:,} rows", results)


def _run(bench: Bench, postgres: Postgres, database: str, name: str, rows: int) -> Outcome:
    tool = _prepare(bench, postgres, database, name)
    started = measure(bench, postgres, database, tool.start, rows)
    writes = {
        f"{kind} of {release} code": _time_write(postgres, database, statement.format(column=column), path, min(rows, WRITES))
        for release, column, path in (("old", "amount", "public"), ("new", tool.new_column, tool.new_path))
        for kind, statement in STATEMENTS.items()
    }
    began = time.monotonic_ns()
    run(*tool.complete)
    took = started.took + time.monotonic_ns() - began
    # The application only increments the amounts.
    converted = int(psql(postgres, database, f"SELECT count(*) FROM orders WHERE {tool.final_column} >= id * 100"))
    if name != NOTHING and converted != rows:
        raise Failed(f"{name} converted {converted} of {rows} rows")
    return Outcome(took, started.longest_wait, writes)


def _time_write(postgres: Postgres, database: str, statement: str, path: str, count: int) -> float:
    block = f"""DO $$ DECLARE began timestamptz := clock_timestamp(); BEGIN
      FOR n IN 1..{count} LOOP {statement}; END LOOP;
      PERFORM set_config('bench.took', extract(epoch FROM clock_timestamp() - began)::text, true); END $$"""
    repeat = ("VACUUM public.orders", "BEGIN", block, "SHOW bench.took", "ROLLBACK")
    return min(map(float, psql(postgres, database, f"SET search_path = {path}", *repeat * REPEATS).split())) * 1e6 / count


def _prepare(bench: Bench, postgres: Postgres, database: str, name: str) -> Tool:
    if name == NOTHING:  # the page needs only the time of its writes
        return Tool(["sleep", 0.1 if bench.page else IDLE_SECONDS], ["true"])
    if name == PGROLL:
        start = orders.with_pgroll(bench, postgres, database, "cents")
        return Tool(start, pgroll_peer.completion(url_of(postgres, database)), "_pgroll_new_amount", "public_1_change")
    migrate = orders.split(bench, postgres, database, CHANGE, "--reverse", REVERSE)
    return Tool([*migrate, "--pre-deploy"], migrate, "cents", final_column="cents")


def _report(bench: Bench, row: str, results: dict[str, Outcome]) -> None:
    for name, outcome in results.items():
        if name != NOTHING or not bench.page:
            bench.wait(f"{row}: {name}", outcome.longest_wait, outcome.took)
    ours, theirs = results[SYZYGY], results.get(PGROLL)
    for write, plain in results[NOTHING].writes.items():
        added = ours.writes[write] - plain
        cells = (f"{row}: {SYZYGY}, added to one {write}", f"{added:.1f} µs", f"{plain:.1f} µs without triggers")
        if theirs:
            limit = theirs.writes[write] - plain
            bench.line(*cells, f"≤ {limit:.1f} µs ({PGROLL}; {times_of(added, limit)})", added <= limit)
        else:
            bench.line(*cells)
    if theirs:
        against = f"{row}: {SYZYGY}, %s against {PGROLL}"
        bench.ratio(against % "time", ours.took, theirs.took, SHARE_OF_PGROLL)
        waits_less = ours.longest_wait <= theirs.longest_wait
        bench.line(against % "longest wait", ms(ours.longest_wait), "", f"≤ {ms(theirs.longest_wait)}", waits_less)
