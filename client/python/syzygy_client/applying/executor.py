"""Subclasses of Django's MigrationExecutor that return its plan, or apply that plan under the fence.

They derive from whichever executor the command uses, such as django-syzygy's for ``--pre-deploy``, and leave its operations unchanged.
"""

import getpass
import os
import socket
import sys
import time
from contextlib import nullcontext
from functools import partial
from typing import TYPE_CHECKING, Any, Callable, Iterable, List, Mapping, NamedTuple, Optional, Sequence, Tuple, Type

import django
from django.db import connections
from django.db.migrations import Migration
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.state import ProjectState
from django.db.utils import DatabaseError, InterfaceError

from ..analysis.forecast import expected_locks, is_repeatable, only_changes_indexes, uses_transaction
from ..analysis.loop_form import loops_in
from ..analysis.python.functions import place_in_migration
from ..base.patching import replaced
from ..daemon.coded_message import coded
from ..daemon.http_client import Message
from ..daemon.manifest import MigrationFile
from ..daemon.plan import ALL, DOWN, POST_DEPLOY, PRE_DEPLOY, UNKNOWN, UP, Plan, Step, content_of
from ..daemon.progress import RECONNECTING, Progress, listening
from ..daemon.round_state import Claim
from ..database.activity import TablesMissed
from ..database.applier_wait import POLL_SECONDS, Wait
from ..database.backends import IDLE_SECONDS_MIN, SERIALIZATION_FAILURE, TRANSACTION_TIMEOUT, Database, Postgres, state_of
from ..database.dropped.problems import NotKept
from ..database.dropped.step import CopyAgain
from ..database.fence import Busy, Changed, Name, Prerequisite, Target, Unfinished, words_of
from ..database.lock_wait import LockNotGranted, LockWait, StartOver
from ..database.step_guard import StepGuard
from ..online.runner import steps_applied_before
from ..settings import RoundSettings
from .tenant_failures import TenantsFailed

if TYPE_CHECKING:
    from .dropped_keeper import Keeper
    from .observed.observer import Observation, Observer

try:
    from syzygy.exceptions import AmbiguousStage
    from syzygy.plan import must_post_deploy_migration
except ImportError:  # without django-syzygy, no migration has one of its stages
    must_post_deploy_migration = None

LOSSES_MAX = 5  # lost connections per migration; limited because the migration itself may cause them
CONFLICTS_MAX = 10  # serialization failures per migration
SETTLE_SECONDS = 600.0  # how long to wait for an unreachable database
WAITING = Progress("waiting for another process to finish migrating", coded_note=coded("MIGRATION_AWAITED"))

DjangoPlan = List[Tuple[Migration, bool]]


class Planned(Exception):
    """Stops Django's command after planning, and carries the plan and the loader. It is not an error."""

    def __init__(self, plan: DjangoPlan, loader: MigrationLoader) -> None:
        self.plan, self.loader = plan, loader
        super().__init__()


def planning(base: Type[MigrationExecutor]) -> Type[MigrationExecutor]:
    """An executor that raises :class:`Planned` as soon as it has a plan, before it applies anything."""

    class Planning(base):
        def migration_plan(self, targets: Any, clean_start: bool = False) -> DjangoPlan:
            plan: DjangoPlan = super().migration_plan(targets, clean_start=clean_start)
            if clean_start:
                return plan
            raise Planned(plan, self.loader)

    return Planning


def announcing_plan(base: Type[MigrationExecutor], announce: Callable[[], None]) -> Type[MigrationExecutor]:
    """An executor that calls `announce` before it plans."""

    class Announcing(base):
        def migration_plan(self, targets: Any, clean_start: bool = False) -> DjangoPlan:
            announce()
            plan: DjangoPlan = super().migration_plan(targets, clean_start=clean_start)
            return plan

    return Announcing


def idle(base: Type[MigrationExecutor]) -> Type[MigrationExecutor]:
    """An executor that applies nothing, so that the command only sends its signals."""

    class Idle(base):
        def migration_plan(self, targets: Any, clean_start: bool = False) -> DjangoPlan:
            plan: DjangoPlan = super().migration_plan(targets, clean_start=True) if clean_start else []
            return plan

    return Idle


def limited(base: Type[MigrationExecutor], steps: Iterable[str]) -> Type[MigrationExecutor]:
    """An executor that plans only the steps with these IDs. The signals get that plan too, and post_migrate gets the models as it leaves them."""
    ids = set(steps)

    class Limited(base):
        def migration_plan(self, targets: Any, clean_start: bool = False) -> DjangoPlan:
            plan: DjangoPlan = super().migration_plan(targets, clean_start=clean_start)
            return plan if clean_start else [(migration, backward) for migration, backward in plan if str(migration) in ids]

    return Limited


def step_of(migration: Migration, backward: bool, staged: bool, fake: bool, unknown: str) -> Step:
    """Describes a migration to the daemon. With `fake` the checksum differs, so that a faked run never forms a quorum with a real one."""
    stage = unknown
    if staged and must_post_deploy_migration is not None:
        try:
            stage = POST_DEPLOY if must_post_deploy_migration(migration, backward) else PRE_DEPLOY
        except AmbiguousStage:
            pass
    content = content_of((b"--fake\n" if fake else b"") + _source(migration))
    return Step(str(migration), content, DOWN if backward else UP, stage, bool(migration.atomic))


def plan_of(plan: DjangoPlan, pre_deploy: bool, staged: bool, fake: bool, unknown: str = UNKNOWN) -> Optional[Plan]:
    """`unknown`: the stage of a migration that has none."""
    steps = tuple(step_of(migration, backward, staged, fake, unknown) for migration, backward in plan)
    return Plan(steps, PRE_DEPLOY if pre_deploy else ALL) if steps else None


def files_of(disk: Mapping[Name, Migration]) -> List[MigrationFile]:
    return [
        MigrationFile(str(migration), content_of(_source(migration)), tuple(f"{app}.{name}" for app, name in migration.replaces or ()))
        for migration in disk.values()
    ]


def names_of(disk: Mapping[Name, Migration], step: str) -> Tuple[Name, Tuple[Name, ...]]:
    """What Django records for a step: its own name, and those that it replaces."""
    app, _, name = step.partition(".")
    return (app, name), _replaced(disk, (app, name))


def _replaced(disk: Mapping[Name, Migration], name: Name) -> Tuple[Name, ...]:
    """Since Django 6.0 a squashed migration can be squashed again, and the innermost migrations count."""
    parts = tuple((str(a), str(n)) for a, n in getattr(disk.get(name), "replaces", None) or ())
    return parts if django.VERSION < (6, 0) else tuple(one for part in parts for one in _replaced(disk, part) or (part,))


def user_and_host() -> str:
    try:
        user = getpass.getuser()
    except (KeyError, OSError):  # a container's user without a name
        user = str(os.getuid()) if hasattr(os, "getuid") else "?"
    return f"{user}@{socket.gethostname()}"


def _source(migration: Migration) -> bytes:
    module = sys.modules[type(migration).__module__]
    path = getattr(module, "__file__", None) or ""
    try:
        with open(path, "rb") as file:
            text = file.read()
    except OSError:
        text = path.encode()
    return text[16:] if path.endswith(".pyc") else text  # skips the header, which contains a timestamp


def is_restartable(migration: Migration, backward: bool, db: Database) -> bool:
    """Whether a migration without a transaction may run again from its start. Only the step lock shows that the earlier run has ended."""
    return only_changes_indexes(migration, backward) and not db.why_no_step_lock()


class Lost(Exception):
    """The connection was lost during a migration outside a transaction: its progress is unknown."""


class LeadStep(NamedTuple):
    """A migration that a run is about to apply or revert in the public schema of django-tenants."""

    executor: MigrationExecutor
    migration: Migration
    step: Step
    state: ProjectState
    run: Callable[[ProjectState], ProjectState]  # in the public schema
    ask_gate: Callable[[], None]
    tell: Callable[[Progress], None]
    claim: Optional[Claim]
    lease: float
    guards_old_code: bool
    ungated: Sequence[str]  # the steps that the run will apply without asking the gate again


class Run:
    """Runs the migrations of one command, each under the fence.

    `claim` is that of the round. Without a round it is None, and the fence only keeps two processes from applying the same migration.
    `begin` asks the release gate about the step with that index, and raises if the step may not start.
    `guards_old_code`: a pre-deploy step may run while old code is running.
    `with_tenants` runs each step in the tenants too.
    """

    def __init__(
        self,
        target: Target,
        plan: Plan,
        first: int,
        claim: Optional[Claim],
        who: str,
        settings: RoundSettings,
        tell: Callable[[int, str, Progress], None],
        warn: Callable[[str], None],
        keeper: "Keeper",
        observer: "Observer",
        guards_old_code: bool,
        begin: Optional[Callable[[int], None]] = None,
        with_tenants: Optional[Callable[[LeadStep], ProjectState]] = None,
    ) -> None:
        self._target, self._claim, self._who, self._settings = target, claim, who, settings
        self._tell, self._warn, self._begin, self._with_tenants = tell, warn, begin, with_tenants
        self._keeper, self._observer, self._guards_old_code = keeper, observer, guards_old_code
        # Asking before the first step tells the daemon that it need not hold back instances for steps that have not begun.
        self._asks_at = {index for index, step in enumerate(plan.steps) if index >= first and step.stage != PRE_DEPLOY}
        if self._asks_at:
            self._asks_at.add(first)
        self._steps = {step.id: (index, step) for index, step in enumerate(plan.steps)}
        self._count = len(plan.steps)
        self._prerequisite = Prerequisite()
        self.done = first
        self.at = ""  # the step that is being run

    def guarding(self, base: Type[MigrationExecutor]) -> Type[MigrationExecutor]:
        run = self

        class Guarding(base):
            def migrate(self, *args: Any, **named: Any) -> ProjectState:
                run._prerequisite = Prerequisite(set(self.loader.applied_migrations) - set(self.loader.replacements))
                if run._count and not self.loader.applied_migrations:
                    run._target.make_recorder(run._claim)
                with replaced(self.recorder, "record_applied", partial(run._target.record_applied, self.recorder.record_applied)):
                    return super().migrate(*args, **named)

            def apply_migration(
                self, state: ProjectState, migration: Migration, fake: bool = False, fake_initial: bool = False
            ) -> ProjectState:
                def apply(state: ProjectState) -> ProjectState:
                    return super(Guarding, self).apply_migration(state, migration, fake=fake, fake_initial=fake_initial)

                def skip(state: ProjectState) -> ProjectState:
                    if self.progress_callback:
                        self.progress_callback("apply_success", migration, fake)
                    return migration.mutate_state(state, preserve=False)

                return run.step(self, migration, state, fake, apply, skip)

            def unapply_migration(self, state: ProjectState, migration: Migration, fake: bool = False) -> ProjectState:
                def unapply(state: ProjectState) -> ProjectState:
                    return super(Guarding, self).unapply_migration(state, migration, fake=fake)

                state = run.step(self, migration, state, fake, unapply, lambda state: state)
                run._keeper.mention_restores(migration)
                return state

        return Guarding

    def step(
        self,
        executor: MigrationExecutor,
        migration: Migration,
        state: ProjectState,
        fake: bool,
        apply: Callable[[ProjectState], ProjectState],
        skip: Callable[[ProjectState], ProjectState],
    ) -> ProjectState:
        """Runs one migration. `skip` advances the state instead if the migration was committed just before its connection was lost."""
        known = self._steps.get(str(migration))
        if known is None:
            raise Changed(f"{migration} is not in the plan, because the database changed after planning")
        index, step = known
        self.at = step.id
        self._tell(index, step.id, Progress())

        def run(state: ProjectState) -> ProjectState:
            with self._observer.observing(executor, migration, step.direction == DOWN, step.stage, state) as observation:
                return self._until_committed(executor, migration, state, fake, apply, skip, observation)

        if self._with_tenants is None:
            return run(state)
        next_gate = min((at for at in self._asks_at if at > index and self._begin), default=self._count)
        return self._with_tenants(
            LeadStep(
                executor=executor,
                migration=migration,
                step=step,
                state=state,
                run=run,
                ask_gate=partial(self._ask_gate, index),
                tell=partial(self._tell, index, step.id),
                claim=self._claim,
                lease=self._target.database.lease,
                guards_old_code=self._guards_old_code,
                ungated=list(self._steps)[index:next_gate] if step.direction == UP else [],
            )
        )

    def _until_committed(
        self,
        executor: MigrationExecutor,
        migration: Migration,
        state: ProjectState,
        fake: bool,
        apply: Callable[[ProjectState], ProjectState],
        skip: Callable[[ProjectState], ProjectState],
        observation: "Observation",
    ) -> ProjectState:
        index, step = self._steps[str(migration)]
        db, backward = self._target.database, step.direction == DOWN
        atomic = fake or uses_transaction(db.connection, step.atomic)
        repeatable = fake or (atomic and is_repeatable(migration))
        resumable = not atomic and getattr(migration, "resumable", False)  # online steps, or ForEachRow
        restartable = not atomic and is_restartable(migration, backward, db)
        locks = None if fake else self._lock_wait(index, step, migration, state, atomic, repeatable)
        if locks and not db.connection.in_atomic_block and (repeatable or (resumable and not loops_in(migration.operations))):
            locks.idle_limit = IDLE_SECONDS_MIN  # none of the project's code runs, so a lost session costs only another attempt
        before = without_apps(state)  # applying a migration changes the state, even if it fails
        is_early = self._guards_old_code and step.stage == PRE_DEPLOY
        copies = self._keeper.copies_of(executor, migration, backward, state, is_early, lambda: self._ask_gate(index))
        losses, conflicts, began, wait = 0, 0, time.monotonic(), self._target.wait(f"the process that runs {step.id}")
        while True:
            self._ask_gate(index)
            guard = StepGuard(self._target, step, self._claim, self._prerequisite, self._who, locks, self._warn, resumable, restartable)
            try:
                observation.before_attempt()
                if locks is not None:
                    locks.before_attempt()
                if copies is not None and copies.take(guard.before):
                    continue  # the gate may have closed meanwhile
                lock_timeout = self._settings.lock_timeout if repeatable else 0
                with guard.atomic(migration, fake, lock_timeout, repeatable) if atomic else guard.outside():
                    with copies.around(migration) if copies else nullcontext(), listening(migration, partial(self._tell, index, step.id)):
                        with observation.attempt():
                            state = apply(state)
                break
            except (Busy, Unfinished) as error:
                self._wait(index, step, error, guard, wait)
            except (StartOver, CopyAgain, TablesMissed):
                pass
            except LockNotGranted:
                raise
            except (DatabaseError, InterfaceError) as error:
                if self._target.is_lost(error):
                    losses += 1
                    if locks is not None:
                        locks.idle_limit = 0  # this process may only be slow
                    self._tell(index, step.id, Progress(kind=RECONNECTING))
                    committed = self._recover(step, guard, error, repeatable or resumable or restartable, losses)
                    self._tell(index, step.id, Progress())
                    if committed:
                        state = skip(without_apps(before))
                        break
                elif db.is_lock_timeout(error) and (not guard.started or (repeatable and not guard.marked)):
                    self._timed_out(locks, error, began)
                elif state_of(error) == SERIALIZATION_FAILURE and repeatable and not guard.marked and conflicts < CONFLICTS_MAX:
                    conflicts += 1
                    self._warn(f"{step.id} conflicted with a concurrent transaction, and was rolled back; running it again")
                    time.sleep(POLL_SECONDS)
                else:
                    raise
            if guard.started:
                state = without_apps(before)
        assert guard.recorded is not None
        self._prerequisite, self.done = guard.recorded, index + 1
        if atomic and db.awaits_standby:  # it has committed without that wait, during which its tables would have stayed locked
            self._target.finish(None, self._prerequisite, SETTLE_SECONDS)
        if copies is not None:
            copies.finish(guard.after)
        return state

    def finish(self) -> None:
        """After post_migrate: makes the run durable, and records the round's success."""
        if self._prerequisite.seq:
            self._target.finish(self._claim, self._prerequisite, SETTLE_SECONDS)

    def _ask_gate(self, index: int) -> None:
        if self._begin is not None and index in self._asks_at:
            self._begin(index)

    def _lock_wait(
        self, index: int, step: Step, migration: Migration, state: ProjectState, atomic: bool, repeatable: bool
    ) -> Optional[LockWait]:
        db, settings = self._target.database, self._settings
        if not isinstance(db, Postgres) or not settings.lock_timeout:
            return None

        def tell(progress: Progress) -> None:
            self._tell(index, step.id, progress)
            if progress.note:
                self._warn(f"{step.id}: {progress.note}")

        expected = expected_locks(migration, step.direction == DOWN, state, db.connection) if atomic else []
        return LockWait(db, settings.lock_timeout, settings.lock_patience, expected, repeatable, tell)

    def _wait(self, index: int, step: Step, why: Exception, guard: StepGuard, wait: Wait) -> None:
        if guard.started:
            raise why
        if isinstance(why, Unfinished) and self._target.abandoned(step):
            if not guard.restartable:
                raise why
            self._target.forget_mark(step)
        self._tell(index, step.id, WAITING)
        wait.pause()

    def _timed_out(self, locks: Optional[LockWait], error: Exception, began: float) -> None:
        if locks is not None:
            locks.timed_out(error)
        elif not self._settings.lock_timeout or 0 < self._settings.lock_patience < time.monotonic() - began:
            raise error
        else:
            time.sleep(POLL_SECONDS)

    def _recover(self, step: Step, guard: StepGuard, error: Exception, repeatable: bool, losses: int) -> bool:
        """After a lost connection. True: the migration was committed. False: it was rolled back, and may run again."""
        if guard.marked and not (guard.resumable or guard.restartable):
            raise Lost(f"{step.id} runs outside a transaction, and its connection was lost: it may be partly applied") from error
        if state_of(error) == TRANSACTION_TIMEOUT:  # every attempt would end in the same way
            error.args = (
                f"{error}\nhint: To let {step.id} run for longer, make this its first operation: "
                'migrations.RunSQL("SET LOCAL transaction_timeout = 0", migrations.RunSQL.noop)',
            )
            raise error
        if losses > LOSSES_MAX:
            raise error
        self._warn(f"the connection to the database was lost during {step.id}; checking whether it was committed")
        if self._settled(step):
            if guard.recorded is None:
                raise Changed(f"another process has already run {step.id}")
            return True
        own = self._target.database.connection
        others = [one.alias for one in connections.all(initialized_only=True) if one is not own and one.connection is not None]
        if guard.started and not repeatable and others:
            self._warn(
                f"{step.id} is not run again: its writes through the connection {others[0]!r}, if any, were not rolled back. Check them, then rerun this command"
            )
            raise error
        return False

    def _settled(self, step: Step) -> bool:
        """Whether the step was committed before the connection was lost."""
        snapshot = self._target.await_end(self._claim, SETTLE_SECONDS)
        if snapshot is None:
            raise Changed("the database is still unreachable, or another process has taken over")
        return snapshot.stands(step.id) == (step.direction == UP)

    def why(self, error: BaseException) -> Tuple[str, Message]:
        """For the other parties: what failed and how, as text and as a coded message."""
        if isinstance(error, NotKept):
            return error.summary, coded_failure(self.at, error)
        if isinstance(error, TenantsFailed):
            return error.summary, coded_failure(self.at, error.first)
        place = place_in_migration(error)
        what = "post_migrate" if self.done == self._count else self.at or "migrate"
        text = f"{what} failed with {type(error).__name__}{place and ' at ' + place}"
        return text + (f": {words_of(error)}" if isinstance(error, DatabaseError) else ""), coded_failure(what, error)


def coded_failure(step: str, error: BaseException) -> Message:
    cause, applied = _coded_cause(step, error), steps_applied_before(error)
    return {**cause, "arguments": {**cause["arguments"], "applied_steps": str(applied)}} if applied else cause


def _coded_cause(step: str, error: BaseException) -> Message:
    if isinstance(error, (LockNotGranted, NotKept)):
        return error.coded_message
    cause, state = (words_of(error), state_of(error)) if isinstance(error, DatabaseError) else ("", "")
    return coded(
        "MIGRATION_RAISED", step=step, exception=type(error).__name__, source=place_in_migration(error), error=cause, sql_state=state
    )


def without_apps(state: ProjectState) -> ProjectState:
    """A copy whose models are rendered only on first use, because rendering is slow."""
    return ProjectState({key: model.clone() for key, model in state.models.items()}, state.real_apps)
