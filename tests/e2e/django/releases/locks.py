"""Fails a migration that reads a whole table while it blocks writes to it. PostgreSQL's own counters decide, not the statements' text."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from django.db import connection, transaction

# The counters include transactions that the session has not reported yet, so only a difference means something.
SCANS = "SELECT oid, pg_stat_get_xact_numscans(oid) FROM pg_class WHERE oid = ANY (%s)"
BLOCKED = """
SELECT relation, relation::regclass::text, mode FROM pg_locks
WHERE pid = pg_backend_pid() AND mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock') AND relation = ANY (%s)
"""
IN_USE = "SELECT oid FROM pg_class WHERE relkind = 'r' AND relname ~ '^(depot|fleet)_' AND pg_relation_size(oid) > 0"


@contextmanager
def no_scan_under_lock() -> Iterator[None]:
    """Watches the tables that have rows now."""
    if connection.vendor != "postgresql":
        yield
        return
    from syzygy_client.analysis.sql.statements import statement_texts  # the test puts the client on the path

    tables = [table for (table,) in _query(IN_USE)]

    def watch(execute: Callable[..., Any], sql: str, *more: Any) -> Any:
        if "CONCURRENTLY" in sql or sql.lstrip().upper().startswith(("SELECT", "SAVEPOINT", "RELEASE", "ROLLBACK")):
            return execute(sql, *more)
        # A scan that ends before the lock is taken does no harm, so a message of several statements is watched one by one.
        with transaction.atomic(savepoint=False):  # outside a transaction, the locks would be gone
            for one in [sql] if more[0] else statement_texts(sql) or [sql]:
                before = dict(_query(SCANS, tables))
                result = execute(one, *more)
                scanned = [table for table, scans in _query(SCANS, tables) if scans > before[table]]
                blocked = [f"{name} ({mode})" for _, name, mode in _query(BLOCKED, tables)] if scanned else []
                assert not blocked, f"a table is scanned while writes to {', '.join(blocked)} are blocked, by: {one}"
        return result

    with connection.execute_wrapper(watch):
        yield


def _query(sql: str, *params: Any) -> list[Any]:
    return connection.connection.execute(sql, params or None).fetchall()
