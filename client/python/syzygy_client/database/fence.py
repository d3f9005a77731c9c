"""The fence in the target, for migrations that Django runs on its own connection.

A process with a stale token changes nothing. An atomic migration first locks the fence row and checks the claim. Any other holds the step
lock, and leaves a mark until it is done. The tables, locks and rules are those of ``syzygy migrate`` (src/database/applier). A waiting process polls
with short transactions, and keeps none open.
"""

import time
from contextlib import ExitStack, contextmanager, nullcontext
from dataclasses import dataclass
from typing import AbstractSet, Callable, Iterator, List, Optional, Tuple, Union

from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.migrations.recorder import MigrationRecorder
from django.db.models.signals import post_save, pre_save
from django.db.utils import DatabaseError, InterfaceError
from django.utils import timezone

from ..base.interrupts import unmasked
from ..daemon.coded_message import coded
from ..daemon.http_client import Message, printable
from ..daemon.plan import UP, Step
from ..daemon.progress import LOCK_WAIT, LONG_WAIT_SECONDS, Progress
from ..daemon.round_rules import EXIT_DATABASE, EXIT_DISAGREE
from ..daemon.round_state import Begun, Claim, Snapshot
from ..errors import RoundEnded, SyzygyError
from .applier_wait import POLL_SECONDS, Patience, Wait
from .backends import (
    BREAK_GLASS_RUN,
    IDLE_SECONDS_MIN,
    SERIALIZATION_FAILURE,
    Blocker,
    Database,
    Postgres,
    Sqlite,
    is_made_already,
    state_of,
)
from .batch import batching
from .ledger import LAYOUT, Entry, Ledger, new_id
from .mysql import MySql

PREPARE_SECONDS = 30.0
LOSSES_MAX = 5  # lost connections during a claim, before another process is elected
STANDING_MAX = 256  # the applied migrations that are reported to the daemon
_FENCE_MISSING = "the fence row is missing, because Syzygy's tables were removed"

Name = Tuple[str, str]  # an app's label and a migration's name, as Django records them
Names = Callable[[str], Tuple[Name, Tuple[Name, ...]]]  # of a step: its own, and those that it replaces


class FencedOut(Exception):
    """Another process has claimed the target: this one can no longer change it."""

    def __init__(self, token: int) -> None:
        self.token = token
        super().__init__(f"fenced out by token {token}")


class Changed(Exception):
    """The database has changed since the plan was made; nothing was done."""


class Unfinished(Changed):
    """The step was begun outside a transaction, and its outcome is unknown."""


class Busy(Exception):
    """Another process is applying a migration; nothing was done."""


@dataclass(frozen=True)
class Prerequisite:
    """The earlier migrations that a step requires. A failover can lose the latest commits, and the step must not be applied without them."""

    recorded: AbstractSet[Name] = frozenset()  # for a run's first step: the migrations that were applied when it was planned
    seq: int = 0  # for the others: the history row of the step before
    step: str = ""


@dataclass(frozen=True)
class Claimed:
    """The token is committed, and no process with a lower one is still running."""

    snapshot: Snapshot
    previous: Claim


@dataclass(frozen=True)
class Refused:
    token: int  # the token in the fence row, which is at least as high as ours


class NameDiffers(RoundEnded):
    """The database belongs to a target with another name."""


class FenceDenied(RoundEnded):
    """The role lacks a privilege that Syzygy's tables need."""


def database_of(connection: BaseDatabaseWrapper, application: str) -> Optional[Database]:
    """None for another kind of database, and for one in memory, which is private to this process."""
    if connection.vendor == "postgresql":
        return Postgres(connection, application)
    if connection.vendor == "mysql":
        return MySql(connection, application)
    if connection.vendor == "sqlite" and not connection.is_in_memory_db():
        return Sqlite(connection, application)
    return None


class Target:
    """One database, behind one of Django's connections. `names` says what Django records for a step (several, if it is squashed)."""

    def __init__(self, database: Database, target: str, names: Names, say: Callable[[Progress], None], patience: Patience) -> None:
        self._db = database
        self._ledger = Ledger(database)
        self._target = target
        self._names = names
        self._say = say
        self._patience = patience
        self._told = ""
        self._told_at: Optional[float] = None  # None once the wait has been reported as long

    @classmethod
    def of(
        cls,
        connection: BaseDatabaseWrapper,
        application: str,
        target: str,
        names: Names,
        say: Callable[[Progress], None],
        patience: Patience,
    ) -> "Optional[Target]":
        """None if the database does not support the fence."""
        database = database_of(connection, application)
        return None if database is None else cls(database, target, names, say, patience)

    def describe(self) -> str:
        return self._db.describe()

    def fences_outside(self) -> str:
        """Why a step outside a transaction cannot be fenced, or "" if it can."""
        return self._db.why_no_step_lock()

    def prepare(self) -> None:
        """Creates or upgrades Syzygy's tables. Several processes may do so concurrently. Raises :class:`FenceDenied`."""
        until = time.monotonic() + PREPARE_SECONDS
        here = self._db.identity()
        while True:
            try:
                if self._ledger.version() == LAYOUT:
                    minted = self._ledger.id()
                    if minted and not here.copied(minted):
                        return
                with self._db.writing():
                    if self._db.lock_for_prepare():
                        self._ledger.prepare(here)
                        continue
            except DatabaseError as error:
                # An object that another process has just made, or a lock that it holds: retry.
                if time.monotonic() > until or not (self._db.is_lock_timeout(error) or is_made_already(error)):
                    grant = self._db.grant(error)
                    raise (FenceDenied if grant else RoundEnded)(
                        f"{self.describe()}: could not create or upgrade Syzygy's tables: {words_of(error)}"
                        + (grant or ". Fix the error, then rerun this command"),
                        EXIT_DATABASE,
                    ) from error
            if time.monotonic() > until:
                raise RoundEnded(
                    f"{self.describe()}: timed out waiting for another process to create Syzygy's tables; rerun this command", EXIT_DATABASE
                )
            time.sleep(0.02)

    def binding(self, snapshot: Snapshot) -> Message:
        here = self._db.identity()
        return {"mintedId": snapshot.id, "systemId": here.system, "database": here.database, "application": self._db.application}

    def bind(self) -> None:
        """Writes the target's name into a fence row that has none. Call it after the daemon has accepted the name."""
        fence = self._ledger.fence()
        if fence is None or fence.target:
            return self.refuse_other_name(fence.target if fence else "")
        try:
            with self._db.writing():
                fence = self._ledger.fence(self._db.row_lock(True))
                if fence is not None and not fence.target:
                    self._ledger.write_target(self._target)
        except DatabaseError as error:
            if not self._db.is_lock_timeout(error):  # the lock's holder is binding or claiming, and writes the name too
                raise

    def refuse_other_name(self, bears: str) -> None:
        if bears and bears != self._target:
            raise NameDiffers(
                f"{self.describe()} is the target {bears}, and not {self._target}: a second name would allow two appliers at once. If this "
                f'database is a copy, or the target was renamed, run: syzygy target rebind {self._target} --database URL --reason "..."\n'
                f'For another application\'s migrations, set a different "application". Set SYZYGY = {{"target": "{bears}"}} only if this is '
                f"the original: the daemon would take a copy's migrations for those of {bears}",
                EXIT_DISAGREE,
            )

    def snapshot(self, round_id: str = "") -> Snapshot:
        reads = self._ledger.reading_ahead("fence", "applied", "begun", "recent", "last outcome")
        with batching(self._db.connection), self._db.reading(), reads:
            fence = self._ledger.fence()
            assert fence is not None
            rows = MigrationRecorder(self._db.connection).applied_migrations()
            recorded = set(rows)
            standing = tuple(f"{app}.{name}" for app, name in sorted(rows, key=lambda name: rows[name].pk)[-STANDING_MAX:])
            return Snapshot(
                id=fence.id,
                target=fence.target,
                claim=fence.claim,
                stands=lambda step: _stands(self._names(step), recorded),
                applied=self._ledger.applied(),
                begun=self._ledger.begun(),
                recent=tuple(self._ledger.recent()),
                last_outcome=self._ledger.last_outcome(),
                outcome=self._ledger.outcome_of(round_id) if round_id else None,
                standing=standing,
                standing_all=len(recorded) <= STANDING_MAX,
                recorded=tuple(f"{app}.{name}" for app, name in recorded),
            )

    # ---- claims

    def claim(self, claim: Claim) -> Union[Claimed, Refused]:
        """Takes the fence. Waits, without holding a lock, for any process with a lower token. Raises :class:`~.applier_wait.WaitExpired`."""
        previous: Optional[Claim] = None
        losses, wait = 0, Wait("the previous applier", self._patience, lambda: self._look_at_blocker(claim))
        while True:
            blocked = True
            try:
                if previous is None:
                    taken = self._take(claim)
                    if isinstance(taken, Refused):
                        return taken
                    previous = taken
                if previous is not None:
                    with self._db.writing():
                        blocked = not self._db.step_lock_free(exclusive=True)
            except DatabaseError as error:
                losses += self._look_again(error)
                if losses > LOSSES_MAX:
                    raise
            if not blocked:
                snapshot = self.snapshot(claim.round)
                # Another process may have claimed with a higher token during the wait for the step lock.
                ours = (snapshot.claim.token, snapshot.claim.incarnation) == (claim.token, claim.incarnation)
                return Claimed(snapshot, previous or Claim()) if ours else Refused(snapshot.claim.token)
            wait.pause()

    def _take(self, claim: Claim) -> "Union[Claim, Refused, None]":
        """Returns the previous claim, or None if a break-glass run blocks this one."""
        with self._db.writing():
            fence = self._ledger.fence(self._db.row_lock(True))
            if fence is None:
                raise SyzygyError(f"{self.describe()}: the fence row is missing, because Syzygy's tables were removed; rerun this command")
            self.refuse_other_name(fence.target)
            if not self._db.step_lock_free(exclusive=False):
                return None
            if (fence.claim.token, fence.claim.incarnation) == (claim.token, claim.incarnation):
                return fence.previous
            if fence.claim.token >= claim.token:
                return Refused(fence.claim.token)
            self._ledger.write_claim(claim, fence.claim)
            if not fence.target:
                self._ledger.write_target(self._target)
            return fence.claim

    def wait(self, obstacle: str = "the migration that another process runs", patience: Optional[Patience] = None) -> Wait:
        """For a loop that needs the fence row or the step lock."""
        return Wait(obstacle, patience or self._patience, self._look_at_blocker)

    def _look_at_blocker(self, claim: Optional[Claim] = None) -> Optional[Blocker]:
        """Reports the session that is in the way. Returns None if there is none, or if it was lost and has been terminated."""
        blocker = self._db.blocker()
        if blocker is None:
            return None  # only another process's poll, which is not worth reporting
        text = f"blocked by {blocker.role}: {blocker.session}" if blocker.role else f"blocked by {blocker.session}"
        if text != self._told:
            self._told, self._told_at = text, time.monotonic()
            self._say(Progress(text, LOCK_WAIT, blocker.pid, blocker.session, coded_note=_coded_blocker(blocker)))
        elif self._told_at is not None and (waited := time.monotonic() - self._told_at) >= LONG_WAIT_SECONDS:
            self._told_at = None
            self._say(Progress(f"still {text}", LOCK_WAIT, blocker.pid, blocker.session, waited=waited, coded_note=_coded_blocker(blocker)))
        if self._patience.terminates and blocker.pid and self._is_lost_applier(blocker, claim) and self._db.terminate(blocker.pid):
            return None
        return blocker

    def _is_lost_applier(self, blocker: Blocker, claim: Optional[Claim]) -> bool:
        """The daemon has given up the applier of an earlier election, even if its statement still runs. Any other must be frozen."""
        if blocker.is_frozen:
            return True
        if claim is None or not blocker.is_elected:
            return False
        fence = self._ledger.fence()
        return fence is not None and fence.claim.token <= claim.token

    def _look_again(self, error: DatabaseError) -> int:
        """Returns 1 for a lost connection, which the next statement reopens, and 0 for a lock timeout. Raises any other error."""
        if self._db.is_lost(error):
            self._db.connection.close()
            return 1
        if not self._db.is_lock_timeout(error):
            raise error
        return 0

    def reset(self, session: int) -> None:
        """Terminates the database session of an interrupted run."""
        self._db.connection.close()
        if session:
            self._db.terminate(session)

    def wake(self) -> None:
        """Call after a wait. Discards a connection that was closed while idle, so that the next statement reconnects."""
        connection = self._db.connection
        if connection.connection is not None and not connection.in_atomic_block and not connection.is_usable():
            connection.close()

    def session(self) -> int:
        return self._db.session()

    def is_lost(self, error: BaseException) -> bool:
        return self._db.is_lost(error)

    def await_end(self, claim: Optional[Claim], seconds: float) -> Optional[Snapshot]:
        """The state after a run under this claim has ended. None after the timeout, or if another process has claimed."""
        until = time.monotonic() + seconds
        while True:
            try:
                with self._db.writing():
                    fence = self._ledger.fence(self._db.row_lock(True))
                    free = self._db.step_lock_free(exclusive=True)
                if fence is None or (claim and (fence.claim.token, fence.claim.incarnation) != (claim.token, claim.incarnation)):
                    return None
                if free:
                    return self.snapshot(claim.round if claim else "")
            except DatabaseError as error:
                self._look_again(error)
            if time.monotonic() > until:
                return None
            time.sleep(0.05)

    # ---- steps

    @property
    def database(self) -> Database:
        return self._db

    def limit_idle(self, lease: float) -> None:
        """From now on, this process loses its locks if it is frozen for that many seconds."""
        self._db.lease = max(lease, IDLE_SECONDS_MIN)

    def enter(self, step: Step, claim: Optional[Claim], prerequisite: Prerequisite, who: str, fake: bool = False) -> Claim:
        """Holds the fence until the current transaction ends, and checks that the step is due. Without a claim (no round), processes take
        turns. Returns the claim to record."""
        if self._db.batch:
            entry = self._lock_and_read(step, prerequisite)
            held = self._accept(claim, entry.claim)
            if self._is_plainly_due(step, prerequisite, entry):
                return held
        else:
            held = self._hold(claim)
        self._check(step, fake)
        if prerequisite.seq:
            intact = self._ledger.has_history(prerequisite.seq, prerequisite.step)
        else:
            intact = prerequisite.recorded <= set(MigrationRecorder(self._db.connection).applied_migrations())
        if not intact:
            raise Changed(f"a migration before {step.id} is no longer recorded: the database has failed over, or it was reverted")
        self._ledger.correct_history(step, who)  # now, while no table is locked
        return held

    def _lock_and_read(self, step: Step, prerequisite: Prerequisite) -> Entry:
        """In one round trip. A run's first step requires all of Django's history, and a later one only its own rows."""
        own, replaced = self._names(step.id)
        names = [name for _, name in (own, *replaced)] if prerequisite.seq else None
        with self._busy_if_locked():
            entry = self._ledger.enter(step.id, prerequisite.seq, prerequisite.step, self._django_history, names)
        if entry is None:
            raise Changed(_FENCE_MISSING)
        self._db.note_conditions(entry.conditions)
        return entry

    def _is_plainly_due(self, step: Step, prerequisite: Prerequisite, entry: Entry) -> bool:
        """If not, separate statements find out what is wrong, or correct it."""
        stands = _stands(self._names(step.id), entry.recorded)
        is_due = not (stands or entry.is_applied) if step.direction == UP else stands
        is_intact = entry.has_history if prerequisite.seq else prerequisite.recorded <= entry.recorded
        return is_due and is_intact and not entry.is_marked

    @property
    def _django_history(self) -> str:
        return str(self._db.connection.ops.quote_name(MigrationRecorder.Migration._meta.db_table))

    def take_step_lock(self, patience: Optional[Patience] = None) -> None:
        """The session lock that guards a step while no transaction holds the fence."""
        wait = self.wait(patience=patience)
        while not self._db.try_step_lock():
            wait.pause()

    @contextmanager
    def run_lock(self, wait: bool = True) -> Iterator[None]:
        """Where DDL is not transactional, a run keeps the step lock until its end. Without `wait`, raises :class:`Busy`."""
        with ExitStack() as stack:
            if not self._db.transactional_ddl and not self._db.why_no_step_lock():
                if wait:
                    self.take_step_lock()
                elif not self._db.try_step_lock():
                    raise Busy
                stack.callback(self.release_step_lock)
            yield

    def release_step_lock(self) -> None:
        if self._db.connection.connection is not None:
            try:
                self._db.release_step_lock()
            except (DatabaseError, InterfaceError):
                self._db.connection.close()  # the lock ends with the session

    def mark(self, step: Step, claim: Optional[Claim], held: Claim, locked: bool, resumable: bool = False) -> None:
        """Records that part of the step may be committed. REQUIRES: :meth:`enter`. `locked`: this session has the step lock."""
        if not resumable:
            self._ledger.write_begun(step, held)
        if not locked:  # a pooler would pass the session's settings on to other clients
            return
        self._db.limit_idle_session()
        if claim:
            self._db.present(str(claim.token), claim.incarnation, lasting=True)
            self._db.show_election(lasting=True)
        else:  # the row's token would go stale in the middle, when a round claims and waits for this step
            self._db.give_reason(f"manage.py migrate without a quorum: {step.id}")

    def mark_failed(self, step: Step, error: BaseException) -> None:
        with self._db.writing():
            self._ledger.write_begun_ended(step.id, words_of(error))

    def record(self, step: Step, held: Claim, who: str, seconds: float, marked: bool) -> Prerequisite:
        """Records the step in the current transaction. Returns the prerequisite of the next step, which holds after the commit."""
        if marked:
            self._ledger.forget_begun(step.id)
        return Prerequisite(seq=self._ledger.write_history(step, held, who, int(seconds * 1000)), step=step.id)

    def finish(self, claim: Optional[Claim], last: Prerequisite, seconds: float) -> None:
        """Returns once the run's steps and the round's outcome are durable. After a lost connection, it retries for `seconds`."""
        until, wait = time.monotonic() + seconds, self.wait()
        while True:
            try:
                with unmasked(), batching(self._db.connection), self._db.writing():
                    self._db.commit_synchronously()
                    if claim:
                        self._hold(claim)
                    if not self._ledger.flush(last.seq, last.step):
                        raise Changed(f"{last.step} is no longer recorded: the database has failed over")
                    if claim:
                        self._ledger.write_succeeded(claim)
                return
            except Busy:
                wait.pause()
            except DatabaseError as error:
                self._look_again(error)
                if time.monotonic() > until:
                    raise
                time.sleep(POLL_SECONDS)

    def abandoned(self, step: Step) -> bool:
        """Whether the step is marked as begun, and no process holds the step lock."""
        try:
            with self._db.writing():
                mark = self._ledger.begun_step(step.id) if self._db.step_lock_free(exclusive=True) else None
        except DatabaseError as error:
            self._look_again(error)
            return False
        return mark is not None and not mark.ended

    def forget_mark(self, step: Step) -> None:
        """Lets a step that is safe to repeat run again, unless another process is running it."""
        with self._db.writing():
            if self._db.step_lock_free(exclusive=True):
                self._ledger.forget_begun(step.id)

    def open_marks(self) -> List[Begun]:
        """The steps that were begun and have no known end."""
        marks = [mark for mark in self._ledger.begun().values() if not mark.ended]
        recorded = set(MigrationRecorder(self._db.connection).applied_migrations()) if marks else set()
        return [mark for mark in marks if _stands(self._names(mark.step), recorded) != (mark.direction == UP)]

    def interrupted(self) -> Optional[Begun]:
        """A step that was begun and has no known end, if no other process is running it."""
        before = self.open_marks()
        if not before or not self._db.step_lock_free(exclusive=True):
            return None
        return next((mark for mark in self.open_marks() if mark in before), None)  # it may have ended before the lock was seen free

    def settle(self, mark: Begun, completed: Optional[Step], who: str, reason: str) -> None:
        """Records an operator's decision. `completed`: the step, if it took full effect. Raises :class:`Busy` while it may be running."""
        with self._db.writing():
            held = self._hold(None)
            if not self._db.step_lock_free(exclusive=True) or self._ledger.begun_step(mark.step) != mark:
                raise Busy
            if completed is None:
                self._ledger.write_begun_ended(mark.step, printable(f"resolved as failed by {who}: {reason}"))
            else:
                self._record_in_django(completed)
                self._ledger.correct_history(completed, who)
                self._ledger.write_history(completed, Claim(held.token, held.incarnation, mark.round), who, 0)
            self._ledger.audit("resolve", mark.step, "succeeded" if completed else "failed", who, reason, held.token)

    def _record_in_django(self, step: Step) -> None:
        recorder = MigrationRecorder(self._db.connection)
        own, replaced = self._names(step.id)
        for app, name in (*replaced, own):
            if step.direction != UP:  # the ORM would begin a transaction, unaware of SQLite's
                self._db.execute("delete from django_migrations where app = %s and name = %s", [app, name])
            elif not recorder.migration_qs.filter(app=app, name=name).exists():
                recorder.record_applied(app, name)

    def rebind(self, tell_daemon: Callable[[Message], object], who: str, reason: str) -> None:
        """Makes this database a new one under the target's name. Raises :class:`Busy` during a run."""
        minted = new_id(self._db.identity())
        with self.run_lock(wait=False), self._db.writing():
            held = self._hold(None)
            if not self._db.step_lock_free(exclusive=True):
                raise Busy
            tell_daemon(self.binding(Snapshot(id=minted)))
            self._ledger.begin_anew(minted)
            self._ledger.write_target(self._target)
            self._ledger.audit("rebind", "", f"to the target {self._target}; new id {minted}", who, reason, held.token)

    def record_applied(self, record: Callable[[str, str], None], app: str, name: str) -> None:
        """In a batch, Django's row is sent with Syzygy's, because the migration's tables are locked meanwhile. `record` is the recorder's."""
        batch, model = self._db.batch, MigrationRecorder.Migration
        calls_project = record.__module__ != MigrationRecorder.__module__ or pre_save.has_listeners(model) or post_save.has_listeners(model)
        if batch and not calls_project:
            return batch.add(f"insert into {self._django_history} (app, name, applied) values (%s, %s, %s)", [app, name, timezone.now()])
        with batch.paused() if batch else nullcontext():
            record(app, name)

    def make_recorder(self, claim: Optional[Claim]) -> None:
        """Django would create its history table outside the fence: in several processes at once, and without a token."""
        recorder, wait = MigrationRecorder(self._db.connection), self.wait()
        while not recorder.has_table():
            try:
                with self.holding(claim, 0):
                    recorder.ensure_schema()
                return
            except Busy:
                wait.pause()

    @contextmanager
    def holding(self, claim: Optional[Claim], lock_timeout: float) -> Iterator[None]:
        """Holds the fence, for schema changes that are not migrations. Raises :class:`Busy`."""
        if not self._db.transactional_ddl:
            with self.run_lock(wait=False):
                with self._db.writing():
                    self._hold(claim)
                yield
            return
        features = self._db.connection.features
        # A backend may turn this off so that migrations commit each statement. Django would then refuse DDL in a transaction.
        declared, features.can_rollback_ddl = features.can_rollback_ddl, True
        try:
            with self._db.step(lock_timeout):
                self._hold(claim)
                yield
        finally:
            features.can_rollback_ddl = declared

    def _hold(self, claim: Optional[Claim]) -> Claim:
        """Locks the row until the end of the transaction."""
        with self._busy_if_locked():
            fence = self._ledger.fence(self._db.row_lock(True))
            self._ledger.touch()
        if fence is None:
            raise Changed(_FENCE_MISSING)
        return self._accept(claim, fence.claim)

    @contextmanager
    def _busy_if_locked(self) -> Iterator[None]:
        try:
            yield
        except DatabaseError as error:
            if self._db.is_lock_timeout(error) or state_of(error) == SERIALIZATION_FAILURE:
                raise Busy from error
            raise

    def _accept(self, claim: Optional[Claim], in_row: Claim) -> Claim:
        """Checks the claim against the locked row, and presents its token."""
        if claim is not None and (in_row.token, in_row.incarnation) != (claim.token, claim.incarnation):
            raise FencedOut(in_row.token)
        self._db.present(str(in_row.token), in_row.incarnation)
        if claim is not None:
            self._db.show_election()
        return claim or Claim(in_row.token, in_row.incarnation)

    def _check(self, step: Step, fake: bool) -> None:
        # The mark first: a step outside a transaction is recorded before its mark is removed, without locking the fence row.
        mark = self._ledger.begun_step(step.id)
        names = self._names(step.id)
        recorder = MigrationRecorder(self._db.connection)
        recorded = {name for name in (names[0], *names[1]) if recorder.migration_qs.filter(app=name[0], name=name[1]).exists()}
        if _stands(names, recorded) == (step.direction == UP):
            raise Changed(f"{step.id} has been {'applied' if step.direction == UP else 'reverted'} by another process")
        if mark is not None and not mark.ended and not fake:  # with --fake, the operator confirms that it is done
            raise Unfinished(left_unfinished(mark))


def _stands(names: Tuple[Name, Tuple[Name, ...]], recorded: AbstractSet[Name]) -> bool:
    """As in Django, a squashed migration is applied if all its parts are. Its own record remains when they are reverted one by one."""
    own, replaced = names
    return all(name in recorded for name in replaced or (own,))


def left_unfinished(mark: Begun) -> str:
    return (
        f"{mark.step} runs outside a transaction; {'round ' + mark.round if mark.round else 'another migrate'} began it, and its outcome is unknown. "
        f"Inspect the database. If the migration is complete, run: manage.py migrate --fake {' '.join(mark.step.split('.', 1))}; if it is safe to repeat, run: "
        f'syzygy history repair {mark.step} --database URL --reason "..."'
    )


def _coded_blocker(blocker: Blocker) -> Message:
    if blocker.role == BREAK_GLASS_RUN:
        return coded("BLOCKED_BY_BREAK_GLASS", session=blocker.session)
    if blocker.role:
        return coded("BLOCKED_BY_APPLIER", session=blocker.session)
    return coded("BLOCKED", session=blocker.session)


def words_of(error: BaseException) -> str:
    """The first line of a database error. Of any other error only its type, because its text may quote data."""
    if isinstance(error, DatabaseError):
        return printable((str(error).strip().splitlines() or [type(error).__name__])[0])
    return type(error).__name__
