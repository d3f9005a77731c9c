"""One attempt at one migration, behind the fence, in the transaction mode that it has in plain Django.

An atomic migration shares its transaction with the fence and the history. A migration that has no transaction, or that leaves it, is guarded by
the step lock and by a mark in the database. The mark is committed no later than the migration's first change, so nothing is run again to switch.
"""

import time
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from functools import partial
from typing import Any, Callable, Iterator, List, Optional, Sequence, Tuple, TypeVar

from django.db import DatabaseError, InterfaceError, transaction
from django.db.migrations import Migration

from ..analysis.sql.statements import ending, is_plain_query, sets_isolation, statements
from ..base.interrupts import unmasked
from ..base.patching import replaced
from ..daemon.plan import Step
from ..daemon.round_state import Claim
from .applier_wait import Patience, WaitExpired
from .backends import ABORTED, IDLE
from .batch import batching, can_batch
from .fence import Busy, Changed, Prerequisite, Target
from .heartbeat import beating
from .lock_wait import Call, LockWait
from .mysql import Commits

STEP_LOCK_SECONDS = 5.0  # the timeout for taking the step lock inside a transaction, for which a break-glass run may be waiting
T = TypeVar("T")


class StepGuard:
    def __init__(
        self,
        target: Target,
        step: Step,
        claim: Optional[Claim],
        prerequisite: Prerequisite,
        who: str,
        locks: Optional[LockWait],
        warn: Callable[[str], None],
        resumable: bool = False,
        restartable: bool = False,
    ) -> None:
        self._target, self._step, self._claim, self._prerequisite, self._who = target, step, claim, prerequisite, who
        self._locks, self._warn = locks, warn
        self._db = target.database
        self._connection = self._db.connection
        self._commits = None if self._db.transactional_ddl else Commits()
        self._held = Claim()
        self._locked = False  # this session has the step lock
        self._own = False  # the current statement is ours
        self._prelude: Optional[List[Tuple[str, Any]]] = None  # the operations' statements, as long as all of them are SET
        self._began = 0.0
        self.resumable = resumable  # it keeps its own position in the database, and so needs no mark
        self.restartable = restartable  # it has a mark, but may run again from its start
        self.started = False  # the migration's code has been called
        self.marked = False  # part of the migration may be committed
        self.recorded: Optional[Prerequisite] = None  # its history row; committed if the guard ends without an error

    @contextmanager
    def atomic(self, migration: Migration, fake: bool, lock_timeout: float, is_repeatable: bool) -> Iterator[None]:
        """`is_repeatable`: none of the project's code runs, so the statements can be batched."""
        is_batched = is_repeatable and can_batch(self._connection)
        if not is_batched:
            self._db.read_settings()
        with self._ending(), batching(self._connection) if is_batched else nullcontext(), self._db.step(lock_timeout):
            self._held = self._target.enter(self._step, self._claim, self._prerequisite, self._who, fake)
            with self._running(), self._sharing_transaction(migration):
                yield
            self._record()

    @contextmanager
    def outside(self) -> Iterator[None]:
        self._db.read_settings()
        with self._ending():
            if not self._db.why_no_step_lock():
                self._target.take_step_lock()
                self._locked = True
            with self._db.writing():
                if self.resumable and not self._db.step_lock_free(exclusive=True):  # without a mark, only the lock excludes others
                    raise Busy
                self._held = self._target.enter(self._step, self._claim, self._prerequisite, self._who)
                self._target.mark(self._step, self._claim, self._held, self._locked, self.resumable)
            self.marked = True
            with self._running():
                yield
            with self._db.writing():
                self._record()

    @contextmanager
    def before(self) -> Iterator[None]:
        """A transaction behind the fence in which the step is still due, and no other process is running one."""
        with self._db.writing():
            if not self._db.step_lock_free(exclusive=True):
                raise Busy
            self._target.enter(self._step, self._claim, self._prerequisite, self._who)
            yield

    @contextmanager
    def after(self) -> Iterator[None]:
        """The same once the step is committed. Through a pooler, only a mark shows that another process is running the next one."""
        with self._target.holding(self._claim, 0):
            if not self._db.step_lock_free(exclusive=True) or self._target.open_marks():
                raise Busy
            yield

    def _record(self) -> None:
        self.recorded = self._target.record(self._step, self._held, self._who, time.monotonic() - self._began, self.marked)

    @contextmanager
    def _ending(self) -> Iterator[None]:
        try:
            with unmasked():
                yield
        except KeyboardInterrupt:
            # Otherwise the mark stays open: a restarted pod must not run the migration from its beginning.
            if self.marked and self.restartable:
                with suppress(DatabaseError, InterfaceError):
                    self._target.forget_mark(self._step)
            raise
        except BaseException as error:
            is_known = not (self._commits and self._commits.has_changed)
            if self.marked and is_known and not self._db.is_lost(error):
                self._target.mark_failed(self._step, error)
            raise
        finally:
            if self._locked:
                self._target.release_step_lock()

    @contextmanager
    def _running(self) -> Iterator[None]:
        connection = self._connection
        idle_limit = self._locks.idle_limit if self._locks else 0

        def end(how: str, call: Callable[[], None]) -> None:
            with self._db.quiet:  # a beat just after the end would begin another transaction
                if self._commits:
                    self._commits.ended(how)
                if self.marked or self._own or connection.in_atomic_block or not how:
                    call()
                else:
                    self._end_transaction(how, call)

        self.started, self._began = True, time.monotonic()
        with ExitStack() as stack:
            stack.enter_context(beating(self._db, idle_limit or self._db.lease))
            for name, how in (("commit", "COMMIT"), ("rollback", "ROLLBACK"), ("close", "")):
                stack.enter_context(replaced(connection, name, partial(end, how, getattr(connection, name))))
            stack.enter_context(connection.execute_wrapper(self._statement))
            yield

    @contextmanager
    def _sharing_transaction(self, migration: Migration) -> Iterator[None]:
        """The schema editor's atomic block would be a savepoint in our transaction. The operations run outside that savepoint, so that they
        see exactly one atomic block, as in plain Django.
        """
        connection = self._connection

        def unnested(run: Callable[..., T]) -> Callable[..., T]:
            def call(state: Any, editor: Any, *more: Any, **named: Any) -> T:
                depth = len(connection.atomic_blocks)
                editor.atomic.__exit__(None, None, None)
                self._prelude = [] if depth == 2 else None  # deeper: the transaction is the caller's
                try:
                    return run(state, editor, *more, **named)
                finally:
                    for _ in range(depth - len(connection.atomic_blocks)):
                        transaction.atomic(using=connection.alias, savepoint=False).__enter__()

            return call

        with replaced(migration, "apply", unnested(migration.apply)), replaced(migration, "unapply", unnested(migration.unapply)):
            yield

    def _statement(self, execute: Callable[..., T], sql: Any, params: Any, many: bool, context: Any) -> T:
        def run() -> T:
            return execute(sql, params, many, context)

        if self._own:
            return run()
        if (
            not self.marked and self._db.transaction_state() == IDLE
        ):  # the migration ended the transaction through the driver, bypassing Django
            self._mark_afterwards()
        if self._commits:
            with self._commits.running(self._db.text_of(sql), self._db.transaction_state() != IDLE, many):
                return run()
        if self._db.vendor != "postgresql":
            return run()
        text = self._db.text_of(sql)
        parts = () if is_plain_query(text) else statements(text)
        if not self.marked:
            self._keep_first_statement_first(text, params, parts)
        if not self.marked and ending(parts):
            return self._end_transaction(ending(parts), run)
        return run() if self._locks is None or many else self._locks.run(Call(execute, sql, params, context, text), parts)

    def _keep_first_statement_first(self, sql: str, params: Any, parts: Sequence[str]) -> None:
        """SET TRANSACTION, and LOCK above READ COMMITTED, must precede the transaction's first query, and the fence was one. The migration
        has changed nothing yet, so it continues in a new transaction."""
        prelude = self._prelude
        if prelude is None:
            return
        first = next((one for one in parts if sets_isolation(one) or one[:4].upper() != "SET "), None)
        if parts and first is None:
            prelude.append((sql, params))
            return
        self._prelude = None
        if first and (sets_isolation(first) or (first[:5].upper() == "LOCK " and self._db.keeps_snapshot())):
            self._end_transaction("COMMIT", self._commit)
            with self._ours(), self._connection.cursor() as cursor:
                for earlier in prelude:
                    cursor.execute(*earlier)

    def _commit(self) -> None:
        self._connection._commit()  # commit() refuses inside an atomic block

    def _end_transaction(self, how: str, end: Callable[[], T]) -> T:
        if how == "COMMIT" and self._db.transaction_state() != ABORTED:
            self._mark()
            return end()
        result = end()
        self._mark_afterwards()
        return result

    def _mark_afterwards(self) -> None:
        """The fence was released with the transaction."""
        idle = self._db.transaction_state() == IDLE
        with self._ours():
            try:
                self._held = self._target.enter(self._step, self._claim, self._prerequisite, self._who)
            except Busy:
                raise Changed(f"another process took the fence when {self._step.id} ended its transaction") from None
        self._mark()
        if idle:
            self._commit()

    def _mark(self) -> None:
        with self._ours():
            why_not = self._db.why_no_step_lock()
            if why_not:
                self._warn(f"{self._step.id} ends its transaction, and continues unfenced: {why_not}; use a direct connection")
            else:
                try:
                    self._target.take_step_lock(Patience(STEP_LOCK_SECONDS))
                except WaitExpired:
                    raise Changed("a break-glass run has taken over") from None
                self._locked = True
            self._target.mark(self._step, self._claim, self._held, self._locked)
        self.marked = True
        if self._locks is not None:
            self._locks.repeatable = False

    @contextmanager
    def _ours(self) -> Iterator[None]:
        self._own = True
        try:
            yield
        finally:
            self._own = False


def _guards(connection: Any) -> List[StepGuard]:
    owners = (getattr(wrapper, "__self__", None) for wrapper in connection.execute_wrappers)
    return [owner for owner in owners if isinstance(owner, StepGuard)]


def is_guarded(connection: Any) -> bool:
    """Is a migration running on this connection? What it calls is part of it."""
    return bool(_guards(connection))


def limits_lock_waits(connection: Any) -> bool:
    """Whether the statements on this connection get Syzygy's lock timeout."""
    return any(guard._locks is not None for guard in _guards(connection))
