"""Waiting for PostgreSQL's table locks outside the lock queue, so that the application's queries do not wait behind a migration.

A statement that needs a strong lock runs in a savepoint (outside a transaction: in a transaction of its own) with a short lock timeout, and only
that statement is repeated. The caller never sees the attempts that failed. A lock that was refused is taken first in the next attempt, because
the application evidently uses the tables in another order.
"""

import random
import re
import time
from functools import partial
from typing import Any, Callable, Iterable, List, NamedTuple, Optional, Sequence, Set, Tuple, TypeVar, cast

from django.db.utils import DatabaseError, OperationalError

from ..analysis.sql.statements import controls_transaction, handles_errors, is_block, with_blocks_opened
from ..analysis.sql.table_locks import ACCESS_EXCLUSIVE, Approach, LockRequest, TableLock, strongest_first, upgrades
from ..daemon.coded_message import coded
from ..daemon.http_client import Message, printable
from ..daemon.progress import LOCK_WAIT, Progress
from .backends import ABORTED, IDLE, IDLE_TIMEOUT, Postgres, is_lock_timeout, tightened
from .lock_holders import Holder, Holders, wanted_tables
from .shared_statements import do, statement

BRIEF_PAUSES = (0.01, 0.25)  # seconds between attempts, growing: after a short wait in the queue,
LONG_PAUSES = (0.1, 5.0)  # and after a whole lock timeout
TELL_EVERY_SECONDS = (10.0, 60.0)  # growing; the daemon escalates a wait that is reported as 10 s or longer
INTERRUPTION_SECONDS = 1.0  # the default deadlock_timeout; with less patience left, autovacuum is not asked to yield

_OPAQUE = r"(?i)(?:ALTER|DROP|REINDEX|CLUSTER|DO)\b"  # may take strong locks that table_locks() does not see
_CONCURRENT = r"(?i)^(?:\w+ ){1,3}CONCURRENTLY\b| CONCURRENTLY$"
# The previous timeout is kept in the server, which saves a round trip.
_LIMIT = (
    "select pg_catalog.set_config('syzygy.lock_timeout', pg_catalog.current_setting('lock_timeout'), true); "
    "select pg_catalog.set_config('syzygy.lock_limit', {}, true)"
)
_RESTORE = (  # unless the statement has set its own
    "select pg_catalog.set_config('lock_timeout', pg_catalog.current_setting('syzygy.lock_timeout'), true) "
    "where pg_catalog.current_setting('lock_timeout') = pg_catalog.current_setting('syzygy.lock_limit', true)"
)
T = TypeVar("T")


class LockNotGranted(OperationalError):
    """Waiting any longer would not help, or is not allowed."""

    def __init__(self, message: str, coded_message: Message) -> None:
        self.coded_message = coded_message
        super().__init__(message)


class StartOver(Exception):
    """A repeatable migration releases its locks: roll back, call :meth:`LockWait.before_attempt`, and run it again."""


class Call(NamedTuple):
    """What an execute wrapper receives, and the text of its SQL."""

    execute: Callable[..., Any]
    sql: Any = ""
    params: Any = None
    context: Any = None
    text: str = ""

    def send(self) -> Any:
        return self.execute(self.sql, self.params, False, self.context)

    def with_sql(self, sql: str) -> "Call":
        return self._replace(sql=sql, text=sql)

    def send_leading(self, end: int) -> "Call":
        """Sends the statements before that offset, unless parameters tie them to the others. Returns the rest."""
        if not end or self.params:
            return self
        self.with_sql(self.text[:end]).send()
        return self.with_sql(self.text[end:])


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
        self._holders = Holders(db)
        self.repeatable = repeatable
        self.idle_limit = 0.0  # if not 0, the seconds after which a frozen process loses a strong lock; the caller sends the heartbeats
        self._expected = list(expected)
        self._search_path = ""
        self._sql = ""  # the latest
        self._locking_since = 0.0  # when the latest attempt began to ask for its locks
        self._wait_reported = False
        self._begin_transaction()
        self._begin_wait()

    def _begin_transaction(self) -> None:
        self._held: Set[TableLock] = set()  # for certain
        self._taken: Set[TableLock] = set()  # with any search path, and in any branch of a DO block
        self._blocking = False  # it may hold a strong lock
        self._has_locked_in_block = False
        self._worked = 0.0  # seconds of statements
        self._worked_unlocked = 0.0  # before the first strong lock

    def _begin_wait(self) -> None:
        self._approach = Approach(self._timeout)
        self._wait = min(Approach.FIRST_WAIT, self._timeout)
        self._first: List[TableLock] = []  # taken before any other; the one that was refused last is at the front
        self._endured = 0.0
        self._refusals = 0
        self._pause = 0.0  # due before the next attempt
        self._suspects_vacuum: Optional[bool] = None  # after a whole timeout: whether the statement's locks were unknown
        self._told: Tuple[str, float] = ("", 0.0)

    def before_attempt(self) -> None:
        """Waits for the expected locks while no transaction is open."""
        self._begin_transaction()
        self._rest()
        if self._expected and self._holders.are_visible:
            self._until_free(self._expected, in_attempt=False)
        self._report_running()

    def timed_out(self, error: BaseException) -> None:
        """After a repeatable migration was rolled back for the lock timeout of a statement that :meth:`run` did not limit."""
        self._refused(LockRequest(), self._timeout, error)

    def run(self, call: Call, statements: Sequence[str]) -> Any:
        """Every statement of the migration passes through here. `statements`: those of the call; none for plain queries."""
        state, sql = self._db.transaction_state(), call.text
        self._sql = sql
        if state == IDLE:
            self._begin_transaction()
        if any(one[:8].upper() == "ROLLBACK" for one in statements):
            self._held = set()
        if any("search_path" in one for one in statements) and sql != self._search_path:
            self._held, self._search_path = set(), sql
        if not statements or state == ABORTED:
            return self._timed(call.send)
        if "$syzygy$" in sql:
            statements = with_blocks_opened(sql)
        request = LockRequest.of(sql, statements)
        if not self._blocking:
            self._worked_unlocked = self._worked
        if controls_transaction(statements) or any(re.search(r"(?i)\bNOWAIT$", one) for one in statements):
            return self._timed(call.send)
        if any(re.search(_CONCURRENT, one) for one in statements):
            return self._run_concurrent(request, call)
        if handles_errors(sql, statements):
            return self._run_unlimited_block(request, call)
        return self._run_limited(request, call) if self._needs_limit(statements, request) else self._timed(call.send)

    def run_locking(self, locks: Sequence[TableLock], execute: Callable[[], T]) -> T:
        """Runs a statement that takes these locks."""
        return cast(T, self._run_limited(LockRequest.exactly(locks), Call(lambda *_: execute())))

    def _run_concurrent(self, request: LockRequest, call: Call) -> Any:
        """No query waits behind such a statement, and it cannot be undone, so it gets no timeout."""
        if request.weak and self._holders.are_visible:
            self._until_free(request.weak, in_attempt=True)
            self._report_running()
            self._end_wait()
        return self._timed(call.send)

    def _run_unlimited_block(self, request: LockRequest, call: Call) -> Any:
        """The block could swallow a lock timeout, so only the locks that it would upgrade are awaited."""
        ahead = self._locks_ahead(request, 0)
        if ahead and self._db.in_transaction():
            call = call.send_leading(request.start)
            self._first = ahead
            self._run_limited(LockRequest.exactly(ahead), Call(lambda *_: None))
        return self._timed(call.send)

    def _timed(self, execute: Callable[[], T]) -> T:
        began = time.monotonic()
        result = execute()
        self._worked += time.monotonic() - began
        return result

    def _needs_limit(self, statements: Sequence[str], request: LockRequest) -> bool:
        locks = (*request.possible, *request.weak)
        if not locks:  # many such statements cannot run in a transaction block
            outside = self._db.connection.get_autocommit() and self._db.transaction_state() == IDLE
            return any(is_block(one) if outside else re.match(_OPAQUE, one) for one in statements)
        if any(one[:5].upper() == "LOCK " for one in statements) and self._db.keeps_snapshot():
            return False  # our queries would take the transaction's snapshot before the table is locked
        return request.has_block or not all(self._holds(lock) for lock in locks)

    def _holds(self, lock: TableLock) -> bool:
        return lock in self._held or (not lock.partners and TableLock(lock.table, ACCESS_EXCLUSIVE) in self._held)

    # ---- attempts

    def _run_limited(self, request: LockRequest, call: Call) -> Any:
        # A DO block may not need its locks, so they are awaited only after a refusal.
        awaited: Sequence[TableLock] = (*request.certain, *request.weak)
        while True:
            wait = self._await(request, awaited)
            ahead = self._locks_ahead(request, wait)
            try:
                result = self._attempt(wait, request, partial(self._send, request, ahead, call))
                break
            except DatabaseError as error:
                if not is_lock_timeout(error):
                    raise
                awaited = tuple(dict.fromkeys((*request.possible, *request.weak)))
                self._expect(awaited)
                self._reorder(request, _refused_among(ahead, error), time.monotonic() - self._locking_since - wait / 1000)
                self._refused(request, wait, error)
                if self.repeatable and (self._blocking or wait >= self._timeout):
                    raise StartOver from error
                if wait >= self._timeout and not self.repeatable and self._may_be_deadlocked(awaited):
                    self._report_running()
                    result, ahead = self._timed(call.send), []
                    break
                self._rest()
        self._note_locks(request, ahead)
        self._end_wait()
        return result

    def _send(self, request: LockRequest, ahead: Sequence[TableLock], call: Call) -> Any:
        began = self._locking_since = time.monotonic()
        if ahead or self._refusals:  # no table is to be locked during the statements that need no lock
            call = call.send_leading(request.start)
            self._locking_since = time.monotonic()
        self._acquire(ahead)
        waited = time.monotonic() - self._locking_since
        result = call.send()
        self._worked += time.monotonic() - began - waited
        return result

    def _await(self, request: LockRequest, locks: Sequence[TableLock]) -> int:
        """Returns the milliseconds for which the next attempt may queue."""
        is_visible = bool(request.possible or request.weak) and self._holders.are_visible
        if is_visible:
            self._expect(locks)
        # A look would prolong the locks already held, and starting over costs little.
        if is_visible and not (self._blocking and self.repeatable and self._worked * 1000 < self._timeout):
            self._until_free(self._expected if self.repeatable else locks, in_attempt=True)
        self._report_running()
        return self._wait if is_visible and request.possible else max(self._wait, self._timeout)

    def _expect(self, locks: Sequence[TableLock]) -> None:
        if self.repeatable:
            self._expected += [lock for lock in locks if lock not in self._expected]

    def _note_locks(self, request: LockRequest, ahead: Sequence[TableLock]) -> None:
        self._held.update(request.certain)
        self._taken.update(ahead, request.certain, (lock for lock in request.possible if lock.mode != ACCESS_EXCLUSIVE))
        self._blocking = self._blocking or bool(request.possible)
        self._has_locked_in_block |= request.has_block and bool(request.possible)

    def _end_wait(self) -> None:
        if not self.repeatable:
            self._begin_wait()

    def _may_be_deadlocked(self, locks: Sequence[TableLock]) -> bool:
        """Sessions wait for us, and we cannot see who is in our way. Only the server can tell, and only if we stay in the queue."""
        if not self._holders.are_visible:
            return self._db.transaction_state() != IDLE
        return self._holders.are_blocked_by_us() and not self._holders.of(locks)

    def _attempt(self, wait: int, request: LockRequest, execute: Callable[[], T]) -> T:
        # Only a vacuum that the statement must displace itself gets more than the lock timeout.
        timeout = tightened("lock_timeout", wait) if wait <= self._timeout else f"pg_catalog.set_config('lock_timeout', '{wait}', true)"
        limit = ", ".join((_LIMIT.format(timeout), *(self._settings_under_lock() if request.possible or not request.weak else ())))
        if self._db.in_transaction():
            begin, keep = f"savepoint syzygy_lock; {limit}", f"{_RESTORE}; release syzygy_lock"
            undo = "rollback to syzygy_lock; release syzygy_lock"
        else:
            begin, keep, undo = f"begin; {limit}, {self._db.idle_limit()}", "commit", "rollback"
        if self._blocking:
            self._db.raw_later(begin)
        else:  # no table is locked yet, so the statement can have a message of its own, which pg_stat_activity shows
            self._db.raw(begin)
        try:
            result = execute()
        except BaseException as error:
            # Any other error leaves the migration's transaction aborted, as it would be without the savepoint.
            if (is_lock_timeout(error) or undo == "rollback") and not self._db.is_closed():
                self._db.raw(undo)
            raise
        self._db.raw_later(keep)
        return result

    def _settings_under_lock(self) -> Iterable[str]:
        """They last until the transaction ends, and keep it from holding a table while it waits for this process or for a standby."""
        if self.idle_limit and self._db.beats_in_transaction:
            yield tightened(IDLE_TIMEOUT, round(self.idle_limit * 1000))
        if self._db.awaits_standby:
            yield "pg_catalog.set_config('synchronous_commit', 'local', true)"

    # ---- the order of the locks

    def _locks_ahead(self, request: LockRequest, wait: int) -> List[TableLock]:
        """The locks to take before the statement.

        Waiting to upgrade a lock that blocks writes would make the server abort a request that has read the table and then writes it. So the
        stronger lock is taken first if the same SQL takes both, or if a migration that cannot start over will need it after a DO block."""
        if not request.possible:
            return []
        first = [lock for lock in self._first if lock not in self._taken]
        if wait > Approach.SHORT_WAIT:  # otherwise each partition could take that long
            first += request.leading
        is_final = request.has_block and not self.repeatable
        later = [lock for lock in self._expected if is_final and lock.mode == ACCESS_EXCLUSIVE]
        return list(dict.fromkeys((*strongest_first(first, (*request.possible, *later)), *self._tried_upgrades(request.possible))))

    def _tried_upgrades(self, locks: Sequence[TableLock]) -> List[TableLock]:
        """The upgrades that are requested without waiting. After a refusal, the next attempt takes the stronger lock first."""
        may_reorder = self.repeatable and (self._is_brief(0) or self._has_locked_in_block)
        return upgrades(self._taken, locks) if may_reorder else []

    def _is_brief(self, seconds: float) -> bool:
        """Whether a lock can be taken earlier. Its table would then be blocked during the work in between, such as an index build."""
        earlier = self._worked - self._worked_unlocked if self.repeatable else 0
        return (earlier + seconds) * 1000 < self._timeout

    def _acquire(self, locks: Sequence[TableLock]) -> None:
        if locks:
            nowait = {lock.name for lock in self._tried_upgrades(locks)}
            self._db.raw(do(statement("acquire locks", wanted_tables(locks, nowait))))

    def _reorder(self, request: LockRequest, refused: Optional[TableLock], seconds: float) -> None:
        """`refused` is None if the statement itself has timed out, after `seconds` of work."""
        if refused and (self._is_brief(0) or self._tried_upgrades([refused])):
            self._take_first([refused])
        elif not refused and self._is_brief(seconds):
            self._take_first([lock for lock in request.possible if lock not in self._first])

    def _take_first(self, locks: Sequence[TableLock]) -> None:
        self._first = list(dict.fromkeys((*locks, *self._first)))

    # ---- waiting outside the queue

    def _until_free(self, locks: Sequence[TableLock], in_attempt: bool) -> None:
        while True:
            began = time.monotonic()
            everyone = self._holders.of(locks)
            may_interrupt = not self._patience or self._patience - self._endured >= INTERRUPTION_SECONDS
            vacuums = [holder for holder in everyone if may_interrupt and self._holders.can_interrupt(holder)]
            holders = [holder for holder in everyone if holder not in vacuums and not self._holders.wait_to_displace(holder)]
            stuck = next((holder for holder in holders if holder.waits_for_us), None)
            wait = None if stuck else self._wait_for(holders, began)
            if wait is not None and not vacuums:
                self._wait = max([wait, *map(self._holders.wait_to_displace, everyone)])
                return
            if in_attempt and self.repeatable and (stuck or self._approach.in_vain or self._blocking):
                self._take_first([locks[stuck.wanted]] if stuck and locks[stuck.wanted].is_strong else [])
                raise StartOver
            if stuck:
                raise LockNotGranted(
                    f"deadlock: the migration needs a lock on {printable(stuck.table)}, but {stuck} holds one and is waiting for the migration. "
                    "Move the RunPython operation into a migration of its own, then rerun this command",
                    coded("DEADLOCK_WITH_HOLDER", table=printable(stuck.table), session=str(stuck)),
                )
            if wait is not None:  # autovacuum is the last obstacle
                self._holders.interrupt(vacuums, locks)
            else:
                self._check_patience(holders, None)
                if self._approach.in_vain:
                    self._report(holders)
                time.sleep(self._approach.pause() / 1000)
            self._endured += time.monotonic() - began

    def _wait_for(self, holders: Sequence[Holder], now: float) -> Optional[int]:
        """For how long to queue behind these sessions, or None to look again."""
        wait = self._approach.look(int(now * 1000), [holder.transaction for holder in holders])
        stays = self._approach.in_vain or any((holder.seconds or 0) * 1000 > self._timeout for holder in holders)
        # Other tables are locked meanwhile, and the queue is the quickest way.
        return self._timeout if self._blocking and not stays else wait

    def _refused(self, request: LockRequest, wait: int, error: BaseException) -> None:
        self._approach.refused()
        self._refusals += 1
        self._endured += wait / 1000
        if self._out_of_patience():
            locks = (*request.possible, *request.weak)
            self._check_patience(self._holders.of(locks) if self._holders.are_visible else (), error)
        is_whole = wait >= self._timeout
        shortest, longest = LONG_PAUSES if is_whole else BRIEF_PAUSES
        self._pause = min(shortest * 2 ** min(self._refusals - 1, 10), longest) * random.uniform(0.5, 1.0)
        if is_whole:
            self._suspects_vacuum = request.has_block or not (request.possible or request.weak)
            attempt, delay = self._refusals + 1, round(self._pause * 1000)
            note = f"timed out after {wait} ms waiting for a lock; attempt {attempt} in {delay} ms"
            self._report_wait(note, coded("RETRY_AFTER_LOCK_TIMEOUT", timeout=wait, attempt=attempt, delay=delay), None, self._pause)
        self._endured += self._pause

    def _rest(self) -> None:
        time.sleep(self._pause)
        is_opaque, self._suspects_vacuum, self._pause = self._suspects_vacuum, None, 0.0
        if is_opaque is not None and self._holders.are_visible:
            began = time.monotonic()
            staying = self._holders.interrupt_unforeseen(self._sql, is_opaque and self._refusals > 1)
            self._endured += time.monotonic() - began
            if staying:
                self._check_patience(staying, None)
                self._report(staying)

    def _out_of_patience(self) -> bool:
        return 0 < self._patience <= self._endured

    def _check_patience(self, holders: Sequence[Holder], error: Optional[BaseException]) -> None:
        if self._out_of_patience():
            table, session = (printable(holders[0].table), str(holders[0])) if holders else ("", "")
            which = f" on {table}, held by {session}" if holders else ""
            remedy = "Let that vacuum finish" if holders and holders[0].prevents_wraparound else "End the blocking transaction"
            raise LockNotGranted(
                f"timed out after {self._patience:g} s waiting for a lock{which}. {remedy} or raise SYZYGY_LOCK_PATIENCE, then rerun this command",
                coded("DJANGO_LOCK_WAIT_EXPIRED", waited=round(self._patience * 1000), table=table, session=session),
            ) from error

    # ---- reports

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

    def _report_wait(self, note: str, coded_note: Message, holder: Optional[Holder], retry_in: float = 0.0) -> None:
        pid, blocker = (holder.pid, str(holder)) if holder else (0, "")
        self._wait_reported = True
        self._tell(Progress(note, LOCK_WAIT, pid, blocker, self._refusals, retry_in, self._endured, coded_note))

    def _report_running(self) -> None:
        """Otherwise the daemon would keep naming a blocker while the statement runs."""
        if self._wait_reported:
            self._wait_reported = False
            self._tell(Progress())


def _refused_among(locks: Sequence[TableLock], error: DatabaseError) -> Optional[TableLock]:
    """The lock that the statement "acquire locks" names, if the error is from there."""
    detail = getattr(getattr(error.__cause__, "diag", None), "message_detail", None) or ""
    return locks[int(detail)] if detail.isdigit() and int(detail) < len(locks) else None
