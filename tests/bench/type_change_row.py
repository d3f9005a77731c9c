"""An integer column becomes bigint under load: the steps of `syzygy split`, beside no migration, the plain ALTER and pgroll.

Each tool runs the whole change, including the swap, in a fresh copy of one database. pgroll completes its change after the load has
stopped, because the table lacks the column for a moment then.
"""

import os
import time
from dataclasses import asdict, replace
from pathlib import Path

import pgroll_peer
from backfill_row import Figures, measure, psql, url_of
from backfill_shapes import NOTHING, PGROLL, PLAIN, SYZYGY
from figures import MS, Bench, Failed, ms
from servers import Postgres, run

ROWS = 300_000  # SYZYGY_BENCH_ROWS overrides it
SHARE_OF_PGROLL, LONGEST_WAIT = 0.33, 20 * MS  # the goals
IDLE_SECONDS = 5

TABLE = "CREATE TABLE orders (id bigint PRIMARY KEY, customer_id bigint, amount integer);\n"
CHANGE = "ALTER TABLE orders ALTER COLUMN amount TYPE bigint;\n"


def type_change(bench: Bench) -> None:
    rows = int(os.environ.get("SYZYGY_BENCH_ROWS", ROWS // 10 if bench.quick else ROWS))
    tools = [NOTHING, PLAIN, SYZYGY, *([PGROLL] if pgroll_peer.install(bench, "type change") else [])]
    results: dict[str, Figures] = {}
    with Postgres(bench) as postgres:
        for number, tool in enumerate(tools):
            database = f"change{number}"
            psql(postgres, "postgres", f"CREATE DATABASE {database}")
            command = _prepare(bench, postgres, database, tool)
            psql(postgres, database, f"INSERT INTO orders SELECT n, n % 10000, n FROM generate_series(1, {rows}) n", "VACUUM ANALYZE")
            results[tool] = measure(bench, postgres, database, command, rows)
            if tool == PGROLL:
                began = time.monotonic_ns()
                run(pgroll_peer.program(), "--postgres-url", url_of(postgres, database), "complete")
                results[tool] = replace(results[tool], took=results[tool].took + time.monotonic_ns() - began)
            # The application only increments the amounts.
            converted = psql(postgres, database, "SELECT count(*) FROM orders WHERE pg_typeof(amount) = 'int8'::regtype AND amount >= id")
            if tool != NOTHING and int(converted) != rows:
                raise Failed(f"{tool} converted {int(converted)} of {rows} rows")
            psql(postgres, "postgres", f"DROP DATABASE {database} WITH (FORCE)")
    bench.raw["type change"] = {tool: asdict(figures) for tool, figures in results.items()}
    _report(bench, f"integer to bigint, {rows:,} rows", results)


def _prepare(bench: Bench, postgres: Postgres, database: str, tool: str) -> list[object]:
    """Creates the table, and returns the command to measure."""
    url, root = url_of(postgres, database), bench.directory / database
    root.mkdir()
    if tool == SYZYGY:
        return _split(bench.build / "client/cli/syzygy", url, root)
    psql(postgres, database, TABLE)
    if tool == PGROLL:
        for command in pgroll_peer.preparation(pgroll_peer.program(), url, root):
            run(*command)
        return [*pgroll_peer.migration(pgroll_peer.program(), url, root, "a wider integer")]
    return ["sleep", IDLE_SECONDS] if tool == NOTHING else [postgres.bin / "psql", "-X", "-c", CHANGE, url]


def _split(syzygy: Path, url: str, root: Path) -> list[object]:
    migrate: list[object] = [syzygy, "migrate", "--local", "--database", url, "--dir", root]
    (root / "0001_orders.sql").write_text(TABLE)
    run(*migrate)
    (root / "0002_bigint.sql").write_text(CHANGE)
    run(syzygy, "split", root / "0002_bigint.sql")
    return migrate


def _report(bench: Bench, name: str, results: dict[str, Figures]) -> None:
    for tool, figures in results.items():
        longest = max(figures.waits)
        cells = (f"{name}: {tool}", f"longest wait {ms(longest)}", f"took {figures.took / 1e9:.1f} s")
        if tool == SYZYGY:
            bench.line(*cells, f"≤ {ms(LONGEST_WAIT)}", longest <= LONGEST_WAIT)
        else:
            bench.line(*cells)
    if PGROLL in results:
        share = results[SYZYGY].took / results[PGROLL].took
        bench.line(
            f"{name}: {SYZYGY}, time against {PGROLL}", f"{share:.2f} times", "", f"≤ {SHARE_OF_PGROLL} times", share <= SHARE_OF_PGROLL
        )
