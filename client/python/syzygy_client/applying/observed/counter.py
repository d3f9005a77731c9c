"""Counts the rows that one migration changes, from the counters of its session.

They are read only between its transactions, so a reading neither prolongs a lock nor fails the migration. After COMMIT AND CHAIN, the session
has not yet flushed its counters, and a pooler has not given it away. Outside a transaction, only the statistics of all sessions can be read.
"""

import json
import re
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from typing import Any, Callable, Dict, Iterator, NamedTuple, Optional, TypeVar

from django.db import DatabaseError, InterfaceError

from ...analysis.sql.statements import ends_transaction, is_plain_query, statements
from ...analysis.sql.writes import may_write
from ...base.patching import around_commit_hooks, replaced
from ...database.backends import IDLE, OPEN, Postgres
from ...database.shared_statements import statement
from .report import Caveat, StepReport

LARGE_READINGS_MAX = 200  # in a database with thousands of tables; later transactions are counted by the shared statistics

_ROLLS_BACK = re.compile(r"(?i)\b(?:ROLLBACK|EXCEPTION\s+WHEN)\b")
T = TypeVar("T")


class _Counts(NamedTuple):
    table: str = ""
    inserted: int = 0
    updated: int = 0
    deleted: int = 0


_Reading = Dict[int, _Counts]  # by OID


class RowCounter:
    """Adds to `report`. Whatever it cannot read becomes a caveat there."""

    def __init__(self, db: Postgres, report: StepReport) -> None:
        self._db, self._report = db, report
        self._can_flush = False  # the session is its own, and can reset its counters
        self._first_xid = self._last_xid = 0
        self._large_readings = 0
        self._baseline: Optional[_Reading] = None  # of the current transaction
        self._has_begun = False  # the server has seen that transaction
        self._shared_baseline: Optional[_Reading] = None  # once the shared statistics have taken over
        self._rolls_back = False
        self._is_running = False

    @contextmanager
    def counting(self) -> Iterator[None]:
        """Encloses every transaction of the migration."""
        connection = self._db.connection
        if self._db.is_between_transactions():  # otherwise the transaction is the caller's
            self._probe()
        with ExitStack() as stack:
            stack.callback(self._finish)
            stack.enter_context(replaced(connection, "set_autocommit", partial(self._set_autocommit, connection.set_autocommit)))
            stack.enter_context(replaced(connection, "_commit", partial(self._commit, connection._commit)))
            stack.enter_context(replaced(connection, "_rollback", partial(self._rollback, connection._rollback)))
            stack.enter_context(around_commit_hooks(connection, self.running))
            stack.enter_context(connection.execute_wrapper(self._statement))
            yield

    @contextmanager
    def running(self) -> Iterator[None]:
        """Encloses the migration's own statements, without those of the fence."""
        with replaced(self, "_is_running", True):
            yield

    def _probe(self) -> None:
        with suppress(DatabaseError, InterfaceError):
            self._read(statement("row counters") + " and false")
            if not self._db.why_no_step_lock():
                self._db.raw(statement("flush counters"))
                self._can_flush = True

    def _set_autocommit(self, original: Callable[..., None], autocommit: bool, *more: Any, **named: Any) -> None:
        begins = not autocommit and self._db.is_between_transactions()
        if begins and self._large_readings > LARGE_READINGS_MAX:
            self._use_shared_statistics()
        if not begins or self._shared_baseline is not None:
            return original(autocommit, *more, **named)
        self._baseline, self._has_begun = None, False
        if self._can_flush:
            with self._trying():
                self._db.raw(statement("flush counters"))
                self._baseline = {}
        original(autocommit, *more, **named)
        is_atomic_block = "force_begin_transaction_with_broken_autocommit" in named  # other callers may not end the transaction
        if is_atomic_block and not self._can_flush:
            with self._trying():
                baseline = self._read(statement("row counters"))
                self._db.raw("commit and chain")  # SET TRANSACTION must precede the first query
                self._baseline = baseline
            if self._baseline is None and not self._db.is_closed():
                self._db.connection._rollback()

    def _commit(self, original: Callable[[], None]) -> None:
        self._notice_unseen_end()
        baseline, self._baseline, self._has_begun = self._baseline, None, False
        if baseline is not None and self._db.transaction_state() == OPEN:
            try:
                self._db.raw("commit and chain")
            finally:
                if self._db.is_closed():  # it may have been committed
                    self._report.caveats.add(Caveat.INCOMPLETE)
            with self._trying():
                flush = f"{statement('flush counters')}; " if self._can_flush else ""
                self._add(baseline, self._read(flush + statement("row counters")))
                if flush and self._db.connection.in_atomic_block:  # the next transaction follows at once
                    self._baseline = {}
        original()

    def _rollback(self, original: Callable[[], None]) -> None:
        self._notice_unseen_end()
        self._baseline = None
        original()

    def _statement(self, execute: Callable[..., T], sql: Any, *more: Any) -> T:
        text = self._db.text_of(sql)
        self._notice_unseen_end()
        if self._is_running:
            self._expect(text)
        result = execute(sql, *more)
        self._has_begun = True
        return result

    def _expect(self, sql: str) -> None:
        if not is_plain_query(sql):
            self._rolls_back |= bool(_ROLLS_BACK.search(sql))
            if any(part[:9].upper() == "TRUNCATE " for part in statements(sql)):
                self._report.caveats.add(Caveat.TRUNCATED)
        if self._baseline is not None and ends_transaction(sql):
            self._lose_transaction()
        if self._baseline is None and self._shared_baseline is None and may_write(sql):
            self._use_shared_statistics()
            if self._shared_baseline is None:
                self._report.caveats.add(Caveat.INCOMPLETE)

    def _notice_unseen_end(self) -> None:
        """The migration may end its transaction through the driver."""
        if self._baseline is not None and self._has_begun and self._db.transaction_state() == IDLE:
            self._lose_transaction()

    def _lose_transaction(self) -> None:
        self._baseline = None
        self._report.caveats.add(Caveat.INCOMPLETE)

    def _use_shared_statistics(self) -> None:
        if self._shared_baseline is None and self._can_flush and self._db.is_between_transactions():
            with self._trying():
                self._shared_baseline = self._read_shared()

    def _finish(self) -> None:
        caveats, shared = self._report.caveats, self._shared_baseline
        if not self._db.is_between_transactions():
            if shared is not None:
                caveats.add(Caveat.INCOMPLETE)
            return
        with self._trying():
            if shared is not None:
                self._add(shared, self._read_shared())
            if not self._report.tables:
                return
            if shared is not None:
                caveats.add(Caveat.OTHER_SESSIONS)
            if self._db.value(statement("has aborted transactions", self._first_xid, self._last_xid)) and (
                self._rolls_back or shared is not None or self._db.value(statement("a routine can roll back"))
            ):
                caveats.add(Caveat.ROLLED_BACK)

    def _read_shared(self) -> _Reading:
        self._db.raw(statement("flush counters"))
        return self._read(statement("row counters").replace("pg_stat_get_xact_", "pg_stat_get_"))

    def _read(self, sql: str) -> _Reading:
        reading = json.loads(self._db.value(sql))
        self._last_xid = int(reading["xid"])
        self._first_xid = self._first_xid or self._last_xid
        self._large_readings += reading["large"]
        if not reading["tracked"]:
            self._report.caveats.add(Caveat.INCOMPLETE)
        return {oid: _Counts(*counts) for oid, *counts in reading["tables"]}

    def _add(self, before: _Reading, after: _Reading) -> None:
        for oid, counts in after.items():
            inserted, updated, deleted = (now - then for now, then in zip(counts[1:], before.get(oid, _Counts())[1:]))
            if min(inserted, updated, deleted) < 0:  # the statistics were reset
                self._report.caveats.add(Caveat.INCOMPLETE)
            elif inserted or updated or deleted:
                table = self._report.table(counts.table)
                table.inserted += inserted
                table.updated += updated
                table.deleted += deleted

    @contextmanager
    def _trying(self) -> Iterator[None]:
        try:
            yield
        except (DatabaseError, InterfaceError):
            self._report.caveats.add(Caveat.INCOMPLETE)
