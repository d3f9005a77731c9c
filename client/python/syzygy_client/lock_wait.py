"""Waiting for PostgreSQL's table locks outside the lock queue, so that the application's queries do not wait behind a migration.

A statement that needs a strong lock runs in a savepoint (outside a transaction: in a transaction of its own) with a short lock timeout, and only
that statement is repeated. The caller never sees the attempts that failed.
"""

import json
import random
import re
import time
from dataclasses import dataclass
from functools import cached_property
from typing import Callable, List, Optional, Sequence, Set, Tuple, TypeVar

from django.db.utils import DatabaseError, OperationalError

from .coded import coded
from .daemon import Message, printable
from .databases import ABORTED, IDLE, Postgres, is_lock_timeout, tightened
from .progress import LOCK_WAIT, Progress
from .shared_statements import do, literal
from .sql_files import read_statements
from .statements import controls_transaction, handles_errors, with_blocks_opened
from .table_locks import ACCESS_EXCLUSIVE, CONFLICTS, Approach, TableLock, table_locks, upgraded_tables

BRIEF_PAUSES = (0.01, 0.25)  # seconds between attempts, growing: after a short wait in the queue,
LONG_PAUSES = (0.1, 5.0)  # and after a whole lock timeout
BRIEF_SHARE = 0.1  # of the lock timeout: the most work that is repeated under a stronger lock
TELL_EVERY_SECONDS = (10.0, 60.0)  # growing; the daemon escalates a wait that is reported as 10 s or longer

_SQL = read_statements("shared_sql/locks.sql")
_HOLDERS = _SQL["holders"].format_map(_SQL).replace("$1", "%s")
_OPAQUE = r"(?i)(?:ALTER|DROP|REINDEX|CLUSTER|DO)\b"  # may take strong locks that table_locks() does not see
# The previous timeout is kept in the server, which saves a round trip.
_LIMIT = (
    "select pg_catalog.set_config('syzygy.lock_timeout', pg_catalog.current_setting('lock_timeout'), true); "
    "select pg_catalog.set_config('syzygy.lock_limit', {}, true)"
)
_RESTORE = (  # unless the statement has set its own
    "select pg_catalog.set_config('lock_timeout', pg_catalog.current_setting('syzygy.lock_timeout'), true) "
    "where pg_catalog.current_setting('lock_timeout') = pg_catalog.current_setting('syzygy.lock_limit', true)"
)
# A name may be that of an index, or of a table that the migration has not created yet.
_LOCK_EXCLUSIVELY = """
declare name regclass := (select oid from pg_catalog.pg_class where oid = pg_catalog.to_regclass({table}) and relkind in ('r', 'p'));
begin
  if name is not null then execute pg_catalog.format('lock table only %s in access exclusive mode {nowait}', name); end if;
end
"""
T = TypeVar("T")


class LockNotGranted(OperationalError):
    """Waiting any longer would not help, or is not allowed."""

    def __init__(self, message: str, coded_message: Message) -> None:
        self.coded_message = coded_message
        super().__init__(message)


class StartOver(Exception):
    """A repeatable migration releases its locks: roll back, call :meth:`LockWait.before_attempt`, and run it again."""


@dataclass(frozen=True)
class Holder:
    """A row of the statement "holders"."""

    transaction: str
    table: str
    pid: int
    application: str
    state: str
    seconds: Optional[int]  # of its transaction; None if this role may not see that
    prepared: str
    autovacuum: bool
    waits_for_us: bool

    def __str__(self) -> str:
        age = "" if self.seconds is None else f"for {self.seconds} s"
        if not self.pid:
            return printable(f"the prepared transaction {self.prepared} ({age})")
        name = "autovacuum" if self.autovacuum else self.application or "no application_name"
        return printable(f"session {self.pid} ({', '.join(part for part in (name, self.state, age) if part)})")


class LockWait:
    """For one migration, across its attempts. `expected`: locks that it is known to need. `repeatable`: it may be rolled back and run again,
    which is better than waiting while it holds other locks. `timeout` and `patience` are seconds; a patience of 0 has no end."""

    def __init__(
        self,
        db: Postgres,
        timeout: float,
        patience: float,
        expected: Sequence[TableLock],
        repeatable: bool,
        tell: Callable[[Progress], None],
    ) -> None:
        self._db, self._patience, self._tell = db, patience, tell
        self._timeout = max(round(timeout * 1000), 1)
        self.repeatable = repeatable
        self._expected = list(expected)
        self._held: Set[TableLock] = set()  # in this transaction, for certain
        self._taken: Set[TableLock] = set()  # in this attempt, with any search path
        self._contested: Set[str] = set()  # tables whose lock an earlier attempt could not upgrade
        self._blocking = False  # this transaction may hold a strong lock
        self._worked = 0.0  # seconds of statements in this attempt
        self._search_path = ""
        self._wait_reported = False
        self._begin_wait()

    @cached_property
    def _may_look(self) -> bool:
        return bool(self._db.raw(_SQL["may look"], fetch=True)[0][0])

    def _begin_wait(self) -> None:
        self._approach = Approach(self._timeout)
        self._wait = min(Approach.FIRST_WAIT, self._timeout)
        self._endured = 0.0
        self._refusals = 0
        self._pause = 0.0  # due before the next attempt
        self._told: Tuple[str, float] = ("", 0.0)

    def before_attempt(self) -> None:
        """Waits for the expected locks while no transaction is open."""
        self._held, self._blocking, self._worked = set(), False, 0.0
        self._taken = set()
        self._rest()
        if self._expected and self._may_look:
            self._until_free(self._expected, in_attempt=False)
        self._report_running()

    def timed_out(self, error: BaseException) -> None:
        """After a repeatable migration was rolled back for the lock timeout of a statement that :meth:`run` did not limit."""
        self._refused((), self._timeout, error)

    def run(self, sql: str, statements: Sequence[str], execute: Callable[[], T]) -> T:
        """Every statement of the migration passes through here. `statements`: those in `sql`; none for plain queries."""
        state = self._db.transaction_state()
        if state == IDLE:
            self._held, self._blocking = set(), False
        if any(one[:8].upper() == "ROLLBACK" for one in statements):
            self._held = set()
        if any("search_path" in one for one in statements) and sql != self._search_path:
            self._held, self._search_path = set(), sql
        if not statements or state == ABORTED:
            return self._timed(execute)
        if "$syzygy$" in sql:
            statements = with_blocks_opened(sql)
        locks = table_locks(statements)
        if not self._needs_limit(sql, statements, locks):
            return self._timed(execute)
        result = self.run_locking(locks, lambda: self._upgrading(locks, execute))
        self._taken.update(locks)
        self._held.update(locks)
        self._blocking = self._blocking or bool(locks)
        if not self.repeatable:
            self._begin_wait()
        return result

    def _upgrading(self, locks: Sequence[TableLock], execute: Callable[[], T]) -> T:
        """Avoids waiting to upgrade a lock that blocks writes: the server would at once abort a request that has read the table and then
        writes it. The next attempt takes the stronger lock first. A migration that cannot start over has to wait."""
        for table in dict.fromkeys(lock.name for lock in locks if lock.name in self._contested):
            self._db.raw(do(_LOCK_EXCLUSIVELY.format(table=literal(table), nowait="")))
        is_brief = self._worked * 1000 < self._timeout * BRIEF_SHARE  # reads would wait for that work, such as an index build
        for table in upgraded_tables(self._taken, locks) if self.repeatable and is_brief else ():
            try:
                self._db.raw(do(_LOCK_EXCLUSIVELY.format(table=literal(table), nowait="nowait")))
            except DatabaseError as error:
                if not is_lock_timeout(error) or table in self._contested:
                    raise
                self._contested.add(table)
                raise StartOver from error
        return self._timed(execute)

    def _timed(self, execute: Callable[[], T]) -> T:
        began = time.monotonic()
        result = execute()
        self._worked += time.monotonic() - began
        return result

    def _needs_limit(self, sql: str, statements: Sequence[str], locks: Sequence[TableLock]) -> bool:
        if controls_transaction(statements) or handles_errors(sql, statements):
            return False
        if any(re.search(r"(?i)\bNOWAIT$|^(?:\w+ ){1,3}CONCURRENTLY\b| CONCURRENTLY$", one) for one in statements):
            return False
        if not locks:  # many such statements cannot run in a transaction block
            outside = self._db.connection.get_autocommit() and self._db.transaction_state() == IDLE
            return any(re.match(r"(?i)DO\b" if outside else _OPAQUE, one) for one in statements)
        if any(one[:5].upper() == "LOCK " for one in statements) and self._db.keeps_snapshot():
            return False  # our queries would take the transaction's snapshot before the table is locked
        return not all(self._holds(lock) for lock in locks)

    def _holds(self, lock: TableLock) -> bool:
        return lock in self._held or (not lock.partners and TableLock(lock.table, ACCESS_EXCLUSIVE) in self._held)

    def run_locking(self, locks: Sequence[TableLock], execute: Callable[[], T]) -> T:
        """Runs a statement that takes these locks."""
        visible = bool(locks) and self._may_look
        if visible and self.repeatable:
            self._expected += [lock for lock in locks if lock not in self._expected]
        while True:
            # A look would prolong the locks already held, and starting over costs little.
            if visible and not (self._blocking and self.repeatable and self._worked * 1000 < self._timeout):
                self._until_free(self._expected if self.repeatable else locks, in_attempt=True)
            self._report_running()
            wait = self._wait if visible else self._timeout
            try:
                return self._attempt(wait, execute)
            except DatabaseError as error:
                if not is_lock_timeout(error):
                    raise
                self._refused(locks, wait, error)
                if self.repeatable and (self._blocking or wait == self._timeout):
                    raise StartOver from error
                if wait == self._timeout and not self.repeatable and self._may_be_deadlocked(locks):
                    break
                self._rest()
        self._report_running()
        return execute()

    def _may_be_deadlocked(self, locks: Sequence[TableLock]) -> bool:
        """Sessions wait for us, and we cannot see who is in our way. Only the server can tell, and only if we stay in the queue."""
        if not self._may_look:
            return self._db.transaction_state() != IDLE
        return bool(self._db.raw(_SQL["blocks others"], fetch=True)[0][0]) and not (locks and self._holders(locks))

    def _attempt(self, wait: int, execute: Callable[[], T]) -> T:
        limit = _LIMIT.format(tightened("lock_timeout", wait))
        if self._db.in_transaction():
            begin, keep = f"savepoint syzygy_lock; {limit}", f"{_RESTORE}; release syzygy_lock"
            undo = "rollback to syzygy_lock; release syzygy_lock"
        else:
            begin, keep, undo = f"begin; {limit}, {self._db.idle_limit()}", "commit", "rollback"
        self._db.raw(begin)
        try:
            result = execute()
        except BaseException as error:
            # Any other error leaves the migration's transaction aborted, as it would be without the savepoint.
            if (is_lock_timeout(error) or undo == "rollback") and not self._db.is_closed():
                self._db.raw(undo)
            raise
        self._db.raw(keep)
        return result

    def _until_free(self, locks: Sequence[TableLock], in_attempt: bool) -> None:
        while True:
            began = time.monotonic()
            holders = self._holders(locks)
            wait = self._approach.look(int(began * 1000), [holder.transaction for holder in holders])
            stuck = next((holder for holder in holders if holder.waits_for_us), None)
            stays = self._approach.in_vain or any((holder.seconds or 0) * 1000 > self._timeout for holder in holders)
            if self._blocking and not (stuck or stays):
                wait = self._timeout  # other tables are locked meanwhile, and the queue is the quickest way
            if wait is not None and not stuck:
                self._wait = wait
                return
            if in_attempt and self.repeatable and (stuck or self._approach.in_vain or self._blocking):
                raise StartOver
            if stuck:
                raise LockNotGranted(
                    f"deadlock: the migration needs a lock on {printable(stuck.table)}, but {stuck} holds one and is waiting for the migration. "
                    "Move the RunPython operation into a migration of its own, then rerun this command",
                    coded("DEADLOCK_WITH_HOLDER", table=printable(stuck.table), session=str(stuck)),
                )
            self._check_patience(holders, None)
            if self._approach.in_vain:
                self._report(holders)
            time.sleep(self._approach.pause() / 1000)
            self._endured += time.monotonic() - began

    def _holders(self, locks: Sequence[TableLock]) -> List[Holder]:
        wanted = [{"table": one.table, "conflicts": CONFLICTS[one.mode], "partners": one.partners, "part": one.part} for one in locks]
        if self._db.transaction_state() != IDLE:  # a transaction sees pg_stat_activity as it first read it
            self._db.raw("select pg_catalog.pg_stat_clear_snapshot()")
        rows = self._db.raw(_HOLDERS, [json.dumps(wanted)], fetch=True)
        return list({row[0]: Holder(*row) for row in rows}.values())

    def _report(self, holders: Sequence[Holder]) -> None:
        first = holders[0]
        shortest, longest = TELL_EVERY_SECONDS
        if self._told[0] == first.transaction and self._endured < self._told[1] + min(max(self._told[1], shortest), longest):
            return
        self._told = (first.transaction, self._endured)
        others = f" and {len(holders) - 1} more" if len(holders) > 1 else ""
        table = printable(first.table)
        coded_note = coded("LOCK_AWAITED", table=table, session=str(first), count=len(holders) - 1 or "")
        self._report_wait(f"waiting for a lock on {table}, held by {first}{others}", coded_note, first)
        if first.autovacuum:
            self._displace_autovacuum(first.table)

    def _report_wait(self, note: str, coded_note: Message, holder: Optional[Holder], retry_in: float = 0.0) -> None:
        pid, blocker = (holder.pid, str(holder)) if holder else (0, "")
        self._wait_reported = True
        self._tell(Progress(note, LOCK_WAIT, pid, blocker, self._refusals, retry_in, self._endured, coded_note))

    def _report_running(self) -> None:
        """Otherwise the daemon would keep naming a blocker while the statement runs."""
        if self._wait_reported:
            self._wait_reported = False
            self._tell(Progress())

    def _displace_autovacuum(self, table: str) -> None:
        """Autovacuum yields to a session that has waited for deadlock_timeout. No query waits behind a request for this mode."""
        inside = self._db.in_transaction()
        try:
            self._db.raw(
                f"{'savepoint syzygy_lock' if inside else 'begin'}; select pg_catalog.set_config('lock_timeout', "
                "(setting::bigint + 1000)::text, true) from pg_catalog.pg_settings where name = 'deadlock_timeout'; "
                f"lock table only {table} in share update exclusive mode"
            )
        except DatabaseError:
            if self._db.is_closed():
                raise
        self._db.raw("rollback to syzygy_lock; release syzygy_lock" if inside else "rollback")

    def _refused(self, locks: Sequence[TableLock], wait: int, error: BaseException) -> None:
        self._approach.refused()
        self._refusals += 1
        self._endured += wait / 1000
        if self._out_of_patience():
            self._check_patience(self._holders(locks) if locks and self._may_look else (), error)
        shortest, longest = LONG_PAUSES if wait == self._timeout else BRIEF_PAUSES
        self._pause = min(shortest * 2 ** min(self._refusals - 1, 10), longest) * random.uniform(0.5, 1.0)
        if wait == self._timeout:
            attempt, delay = self._refusals + 1, round(self._pause * 1000)
            note = f"timed out after {wait} ms waiting for a lock; attempt {attempt} in {delay} ms"
            self._report_wait(note, coded("RETRY_AFTER_LOCK_TIMEOUT", timeout=wait, attempt=attempt, delay=delay), None, self._pause)
        self._endured += self._pause

    def _rest(self) -> None:
        time.sleep(self._pause)
        self._pause = 0.0

    def _out_of_patience(self) -> bool:
        return 0 < self._patience <= self._endured

    def _check_patience(self, holders: Sequence[Holder], error: Optional[BaseException]) -> None:
        if self._out_of_patience():
            table, session = (printable(holders[0].table), str(holders[0])) if holders else ("", "")
            which = f" on {table}, held by {session}" if holders else ""
            raise LockNotGranted(
                f"timed out after {self._patience:g} s waiting for a lock{which}. "
                "End the blocking transaction or raise SYZYGY_LOCK_PATIENCE, then rerun this command",
                coded("DJANGO_LOCK_WAIT_EXPIRED", waited=round(self._patience * 1000), table=table, session=session),
            ) from error
