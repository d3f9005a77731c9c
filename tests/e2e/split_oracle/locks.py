"""Detects a scan or rewrite of the table under a lock that blocks writes. It counts rows, so the result does not depend on timing."""

from collections.abc import Iterator
from contextlib import contextmanager

import psycopg

from .snapshot import Row, query
from .tables import literal

_FULL_SCAN = 3  # rows; the smallest table that is not empty. A guard may read one.
_BLOCKING_MODES = "('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')"


class LockMeter:
    def __init__(self, connection: psycopg.Connection, tables: list[str]) -> None:
        """`connection` is the one that migrates."""
        self._connection = connection
        names = ", ".join(f"{literal(table)}::regclass" for table in tables)
        relations = query(
            connection, f"SELECT unnest(ARRAY[{names}])::oid AS oid UNION SELECT inhrelid FROM pg_inherits WHERE inhparent IN ({names})"
        )
        oids = [str(relation["oid"]) for relation in relations]
        self._sample = (
            f"SELECT {' + '.join(f'pg_stat_get_xact_tuples_returned({oid})' for oid in oids)} AS rows_read,"
            f" concat_ws(' ', {', '.join(f'pg_relation_filenode({oid})' for oid in oids)}) AS files,"
            " EXISTS (SELECT FROM pg_locks"
            f" WHERE pid = pg_backend_pid() AND relation IN ({', '.join(oids)}) AND mode IN {_BLOCKING_MODES}) AS locked"
        )
        self.blocking = ""  # the first finding

    @contextmanager
    def watching(self, statement: str) -> Iterator[None]:
        """Locks and counters last until the commit, so the statement must run inside a transaction."""
        before = self._read()
        yield
        after = self._read()
        scanned = int(after["rows_read"] or 0) - int(before["rows_read"] or 0) >= _FULL_SCAN
        if not self.blocking and after["files"] != before["files"]:
            self.blocking = f"rewrites the table: {statement}"
        if not self.blocking and scanned and after["locked"] == "t":
            self.blocking = f"scans the table while writes are blocked: {statement}"

    def _read(self) -> Row:
        return query(self._connection, self._sample)[0]
