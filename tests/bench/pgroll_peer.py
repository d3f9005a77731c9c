"""pgroll's migrations for the rows "stall", "backfill", "type change" and "move": the operations that its documentation has for these changes.

It keeps the old and the new form of a table side by side: what changes a column copies it, and keeps both equal by triggers, until
`complete` drops the old one, once nobody reads it any more. This application does, so only what it survives is completed here.

It runs as a superuser, because it installs event triggers.

SYZYGY_BENCH_PGROLL names a pgroll program to measure instead of the pinned version.
"""

import functools
import json
import os
import sys
from pathlib import Path

from figures import Bench
from servers import as_superuser

sys.path.append(str(Path(__file__).resolve().parents[2]))  # for the pinned tools of the end-to-end tests

OPERATIONS = {
    "a column": {"add_column": {"table": "orders", "column": {"name": "note", "type": "text", "nullable": True}}},
    "a filled column": {
        "add_column": {"table": "orders", "up": "amount * 100", "column": {"name": "cents", "type": "bigint", "nullable": True}}
    },
    "a foreign key": {
        "create_constraint": {
            "name": "of_customer",
            "table": "orders",
            "type": "foreign_key",
            "columns": ["customer_id"],
            "references": {"table": "customers", "columns": ["id"]},
            "up": {"customer_id": "customer_id"},
            "down": {"customer_id": "customer_id"},
        }
    },
    "a NOT NULL": {
        "alter_column": {"table": "orders", "column": "customer_id", "nullable": False, "up": "customer_id", "down": "customer_id"}
    },
    "an index": {"create_index": {"name": "by_customer", "table": "orders", "columns": [{"column": "customer_id"}]}},
    "a type change": {
        "alter_column": {
            "table": "orders",
            "column": "amount",
            "type": "double precision",
            "up": "amount::double precision",
            "down": "amount::numeric",
        }
    },
    "a wider integer": {"alter_column": {"table": "orders", "column": "amount", "type": "bigint", "up": "amount", "down": "amount"}},
    "cents": {"alter_column": {"table": "orders", "column": "amount", "type": "bigint", "up": "amount * 100", "down": "amount / 100"}},
}
COMPLETED = ("a column", "an index")


def program() -> str:
    from tests.e2e.support.tools import pgroll

    return os.environ.get("SYZYGY_BENCH_PGROLL") or pgroll()


@functools.cache
def _try_install() -> str | None:
    """Once for all rows, because even a failed attempt takes minutes."""
    from tests.e2e.support.tools import InstallError

    try:
        return program()
    except InstallError as error:
        print(error, file=sys.stderr)
        return None


def install(bench: Bench, row: str) -> str | None:
    """The program's path. The row's other lines do not need it."""
    path = _try_install()
    if path is None:
        bench.line(f"{row}: pgroll", "not measured", "could not be installed; build it, and set SYZYGY_BENCH_PGROLL")
    return path


def preparation(program: str, url: str, directory: Path) -> "list[list[str]]":
    """What a database needs once, before the first migration."""
    begin = [program, "--postgres-url", as_superuser(url)]
    return [[*begin, "init"], [*begin, "baseline", "--yes", "0_base", str(directory)]]


def migration(program: str, url: str, directory: Path, what: str) -> "list[str]":
    file = directory / "1_change.json"
    file.write_text(json.dumps({"operations": [OPERATIONS[what]]}))
    return [program, "--postgres-url", as_superuser(url), "start", str(file), *(["--complete"] if what in COMPLETED else [])]


def completion(url: str) -> list[object]:
    return [program(), "--postgres-url", as_superuser(url), "complete"]
