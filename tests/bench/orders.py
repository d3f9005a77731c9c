"""The table on which the rows "constant fill", "type change", "move" and "table move" run the steps of `syzygy split`."""

from pathlib import Path

import pgroll_peer
from backfill_row import psql, url_of
from figures import Bench
from servers import Postgres, run

TEMPLATE = "orders"
TABLE = "CREATE TABLE orders (id bigint PRIMARY KEY, customer_id bigint, amount integer);\n"


def load(bench: Bench, postgres: Postgres, rows: int) -> None:
    """Creates the database TEMPLATE, of which each measurement takes a copy."""
    psql(postgres, "postgres", f"CREATE DATABASE {TEMPLATE}")
    run(bench.syzygy, "migrate", "--local", "--database", url_of(postgres, TEMPLATE), "--dir", _project(bench, TEMPLATE))
    psql(postgres, TEMPLATE, f"INSERT INTO orders SELECT n, n % 10000, n FROM generate_series(1, {rows}) n", "VACUUM ANALYZE")


def split(bench: Bench, postgres: Postgres, database: str, change: str, *flags: str) -> list[object]:
    """Returns the command that applies the steps."""
    file = _project(bench, database) / "0002_change.sql"
    file.write_text(change)
    run(bench.syzygy, "split", file, *flags)
    return [bench.syzygy, "migrate", "--local", "--database", url_of(postgres, database), "--dir", file.parent]


def with_pgroll(bench: Bench, postgres: Postgres, database: str, operation: str) -> list[object]:
    """Returns the command that starts the operation."""
    pgroll, url, root = pgroll_peer.program(), url_of(postgres, database), bench.directory / database
    root.mkdir()
    for command in pgroll_peer.preparation(pgroll, url, root):
        run(*command)
    return [*pgroll_peer.migration(pgroll, url, root, operation)]


def _project(bench: Bench, database: str) -> Path:
    root = bench.directory / database
    root.mkdir()
    (root / "0001_orders.sql").write_text(TABLE)
    return root
