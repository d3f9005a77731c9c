"""Counts a migration's rows by comparing the tables, to check the counts that the server has reported."""

from typing import Any, Dict, List, Tuple

import psycopg

Versions = Dict[str, Dict[int, str]]
Counts = Dict[str, Tuple[int, int, int]]  # inserted, updated, deleted

TABLES = """SELECT c.oid::regclass::text FROM pg_class c JOIN pg_attribute ON attrelid = c.oid AND attname = 'id'
WHERE relkind IN ('r', 'p') AND NOT relispartition AND relnamespace::regnamespace::text !~ '^(pg_|syzygy)'"""


def row_versions(url: str) -> Versions:
    """The transaction that last wrote each row, of the tables that have a column id."""
    with psycopg.connect(url, autocommit=True) as session:
        tables = [name for (name,) in session.execute(TABLES)]
        return {name: dict(session.execute(f"SELECT id, xmin::text FROM {name}".encode()).fetchall()) for name in tables}


def compared(before: Versions, after: Versions) -> Counts:
    counts = {}
    for table, new in after.items():
        old = before.get(table, {})
        updated = sum(old[key] != new[key] for key in old.keys() & new.keys())
        counts[table] = (len(new.keys() - old.keys()), updated, len(old.keys() - new.keys()))
    return {table: rows for table, rows in counts.items() if any(rows)}


def reported(steps: List[Any]) -> Counts:
    """The sums over the "steps" of migrate's result."""
    counts: Counts = {}
    for table in (table for step in steps for table in step["tables"]):
        inserted, updated, deleted = counts.get(table["name"], (0, 0, 0))
        counts[table["name"]] = (inserted + table["inserted"], updated + table["updated"], deleted + table["deleted"])
    return {table: rows for table, rows in counts.items() if any(rows)}
