"""Whole euros become cents in a new column, with copies in both directions: `syzygy split --reverse`, beside no migration and pgroll.

Each tool starts the change under load, on a server of its own. While its triggers are in place, each release's writes are timed inside
the server, so that no round trip hides their cost. The tool then completes the change without load, since that removes the column which
the load uses. Its time is that of both parts.
"""

import os
import time
from dataclasses import asdict, dataclass
from pathlib import Path

import pgroll_peer
from backfill_row import measure, psql, url_of
from backfill_shapes import NOTHING, PGROLL, SYZYGY
from figures import Bench, Failed, ms
from servers import Postgres, run
from type_change_row import IDLE_SECONDS, TABLE

ROWS = 1_000_000  # SYZYGY_BENCH_ROWS overrides it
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
    rows = int(os.environ.get("SYZYGY_BENCH_ROWS", ROWS // 10 if bench.quick else ROWS))
    names = [NOTHING, SYZYGY, *([PGROLL] if pgroll_peer.install(bench, "move") else [])]
    results = {}
    for number, name in enumerate(names):
        with Postgres(bench) as postgres:  # on a shared server, later tools would reuse the WAL files that the first had to create
            results[name] = _run(bench, postgres, f"move{number}", name, rows)
    bench.raw["move"] = {name: asdict(outcome) for name, outcome in results.items()}
    _report(bench, f"euros to cents, {rows:,} rows", results)


def _run(bench: Bench, postgres: Postgres, database: str, name: str, rows: int) -> Outcome:
    psql(postgres, "postgres", f"CREATE DATABASE {database}")
    tool = _prepare(bench, postgres, database, name)
    psql(postgres, database, f"INSERT INTO orders SELECT n, n % 10000, n FROM generate_series(1, {rows}) n", "VACUUM ANALYZE")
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
    return Outcome(took, max(started.waits), writes)


def _time_write(postgres: Postgres, database: str, statement: str, path: str, count: int) -> float:
    block = f"""DO $$ DECLARE began timestamptz := clock_timestamp(); BEGIN
      FOR n IN 1..{count} LOOP {statement}; END LOOP;
      PERFORM set_config('bench.took', extract(epoch FROM clock_timestamp() - began)::text, true); END $$"""
    repeat = ("VACUUM public.orders", "BEGIN", block, "SHOW bench.took", "ROLLBACK")
    return min(map(float, psql(postgres, database, f"SET search_path = {path}", *repeat * REPEATS).split())) * 1e6 / count


def _prepare(bench: Bench, postgres: Postgres, database: str, name: str) -> Tool:
    """Creates the table."""
    url, root = url_of(postgres, database), bench.directory / database
    root.mkdir()
    if name == SYZYGY:
        return _split(bench.build / "client/cli/syzygy", url, root)
    psql(postgres, database, TABLE)
    if name == NOTHING:
        return Tool(["sleep", IDLE_SECONDS], ["true"])
    pgroll = pgroll_peer.program()
    for command in pgroll_peer.preparation(pgroll, url, root):
        run(*command)
    start: list[object] = [*pgroll_peer.migration(pgroll, url, root, "cents")]
    return Tool(start, [pgroll, "--postgres-url", url, "complete"], "_pgroll_new_amount", "public_1_change")


def _split(syzygy: Path, url: str, root: Path) -> Tool:
    migrate: list[object] = [syzygy, "migrate", "--local", "--database", url, "--dir", root]
    (root / "0001_orders.sql").write_text(TABLE)
    run(*migrate)
    (root / "0002_cents.sql").write_text(CHANGE)
    run(syzygy, "split", root / "0002_cents.sql", "--reverse", REVERSE)
    return Tool([*migrate, "--pre-deploy"], migrate, "cents", final_column="cents")


def _report(bench: Bench, row: str, results: dict[str, Outcome]) -> None:
    for name, outcome in results.items():
        bench.line(f"{row}: {name}", f"longest wait {ms(outcome.longest_wait)}", f"took {outcome.took / 1e9:.1f} s")
    ours, theirs = results[SYZYGY], results.get(PGROLL)
    for write, plain in results[NOTHING].writes.items():
        added = ours.writes[write] - plain
        cells = (f"{row}: {SYZYGY}, added to one {write}", f"{added:.1f} µs", f"{plain:.1f} µs without triggers")
        if theirs:
            limit = theirs.writes[write] - plain
            bench.line(*cells, f"≤ {limit:.1f} µs ({PGROLL})", added <= limit)
        else:
            bench.line(*cells)
    if theirs:
        share = ours.took / theirs.took
        against = f"{row}: {SYZYGY}, %s against {PGROLL}"
        bench.line(against % "time", f"{share:.2f} times", "", f"≤ {SHARE_OF_PGROLL} times", share <= SHARE_OF_PGROLL)
        waits_less = ours.longest_wait <= theirs.longest_wait
        bench.line(against % "longest wait", ms(ours.longest_wait), "", f"≤ {ms(theirs.longest_wait)}", waits_less)
