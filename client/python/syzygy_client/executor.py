"""Django's MigrationExecutor, asked what it would do, and guarded while it does it.

Both are subclasses of whichever executor the command uses (django-syzygy's for ``--pre-deploy``), and change nothing of what it does.
"""

import random
import sys
import time
from typing import Any, Callable, Dict, List, Optional, Tuple, Type

from django.db.migrations import Migration
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState
from django.db.utils import DatabaseError, InterfaceError

from .compare import Claim
from .databases import is_lock_timeout
from .fence import Busy, Changed, Commits, Name, Target, Unfinished, words_of
from .plan import ALL, DOWN, POST_DEPLOY, PRE_DEPLOY, UNKNOWN, UP, Plan, Step, content_of

try:
    from syzygy.exceptions import AmbiguousStage
    from syzygy.plan import must_post_deploy_migration
except ImportError:  # without django-syzygy nobody says a stage
    must_post_deploy_migration = None

LOCK_ATTEMPTS = 60
LOSSES_MAX = 5  # connections that one migration may cost: it may be what ends them
PAUSE_SECONDS = (0.1, 5.0)
SETTLE_SECONDS = 600.0  # for a server that is away to come back
WAITING = "waiting for another process that migrates"

DjangoPlan = List[Tuple[Migration, bool]]


class Planned(Exception):
    """Not an error: what the command would apply, and the migrations that there are."""

    def __init__(self, plan: DjangoPlan, disk: Dict[Name, Migration]) -> None:
        self.plan, self.disk = plan, disk
        super().__init__()


def planning(base: Type[MigrationExecutor]) -> Type[MigrationExecutor]:
    """An executor that raises :class:`Planned` as soon as its plan stands, before anything is done."""

    class Planning(base):
        def migration_plan(self, targets: Any, clean_start: bool = False) -> DjangoPlan:
            plan: DjangoPlan = super().migration_plan(targets, clean_start=clean_start)
            if clean_start:
                return plan
            raise Planned(plan, self.loader.disk_migrations)

    return Planning


def step_of(migration: Migration, backward: bool, staged: bool, fake: bool, unknown: str) -> Step:
    """What the daemon and the other parties are told of it. What is only marked as applied must not meet what is applied."""
    stage = unknown
    if staged and must_post_deploy_migration is not None:
        try:
            stage = POST_DEPLOY if must_post_deploy_migration(migration, backward) else PRE_DEPLOY
        except AmbiguousStage:
            pass
    content = content_of((b"--fake\n" if fake else b"") + _source(migration))
    return Step(str(migration), content, DOWN if backward else UP, stage, bool(migration.atomic))


def plan_of(plan: DjangoPlan, pre_deploy: bool, staged: bool, fake: bool, unknown: str = UNKNOWN) -> Optional[Plan]:
    """`unknown`: the stage of what nobody has said one for."""
    steps = tuple(step_of(migration, backward, staged, fake, unknown) for migration, backward in plan)
    return Plan(steps, PRE_DEPLOY if pre_deploy else ALL) if steps else None


def _source(migration: Migration) -> bytes:
    module = sys.modules[type(migration).__module__]
    path = getattr(module, "__file__", None) or ""
    try:
        with open(path, "rb") as file:
            text = file.read()
    except OSError:
        text = path.encode()
    return text[16:] if path.endswith(".pyc") else text  # behind a header that names a time


class Lost(Exception):
    """The connection was lost during a migration outside a transaction: nobody knows how far it came."""


class Run:
    """The migrations of one invocation, each under the fence. `claim`: of the round; None: there is none, and the fence only sees to it that
    two processes do not apply the same."""

    def __init__(
        self,
        target: Target,
        plan: Plan,
        first: int,
        claim: Optional[Claim],
        who: str,
        lock_timeout: float,
        tell: Callable[[int, str, str], None],
        warn: Callable[[str], None],
    ) -> None:
        self._target, self._claim, self._who, self._lock_timeout = target, claim, who, lock_timeout
        self._tell, self._warn = tell, warn
        self._steps = {step.id: (index, step) for index, step in enumerate(plan.steps)}
        self._count = len(plan.steps)
        self.done = first
        self.at = ""  # the step that is being run

    def guarding(self, base: Type[MigrationExecutor]) -> Type[MigrationExecutor]:
        run = self

        class Guarding(base):
            def migrate(self, *args: Any, **named: Any) -> ProjectState:
                if run._count:
                    run._target.make_recorder(run._claim)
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

                return run.step(migration, state, fake, apply, skip)

            def unapply_migration(self, state: ProjectState, migration: Migration, fake: bool = False) -> ProjectState:
                def unapply(state: ProjectState) -> ProjectState:
                    return super(Guarding, self).unapply_migration(state, migration, fake=fake)

                return run.step(migration, state, fake, unapply, lambda state: state)

        return Guarding

    def step(
        self,
        migration: Migration,
        state: ProjectState,
        fake: bool,
        apply: Callable[[ProjectState], ProjectState],
        skip: Callable[[ProjectState], ProjectState],
    ) -> ProjectState:
        """Runs one, again and again where a lock was not given or a connection was lost: what its transaction did is then gone. `skip` goes on
        from one that turned out to be applied."""
        known = self._steps.get(str(migration))
        if known is None:
            raise Changed(f"{migration} is not what was planned: the database has changed meanwhile")
        index, step = known
        last = index + 1 == self._count
        self.at = step.id
        self._tell(index, step.id, "")
        if not (step.atomic or fake):
            return self._outside(index, step, last, apply, state)
        before = _without_apps(state)  # applying changes the state, also where it fails
        attempt, losses, pause = 1, 0, PAUSE_SECONDS[0]
        while True:
            try:
                with self._target.atomic_step(step, self._claim, self._who, last, self._lock_timeout, fake):
                    state = apply(state)
                break
            except (Busy, Unfinished) as error:
                self._wait(index, step, error)
                continue
            except Commits:
                why_not = self._target.fences_outside()
                how = f"unfenced: {why_not}" if why_not else "guarded like one with atomic = False"
                self._warn(f"{step.id} ends its transaction by itself; it is rolled back, and runs again {how}")
                return self._outside(index, step, last, apply, before)
            except (DatabaseError, InterfaceError) as error:
                if self._target.is_lost(error) and losses < LOSSES_MAX:
                    losses += 1
                    self._warn(f"the connection to the database was lost during {step.id}; finding out what became of it")
                    if self._settled(step):
                        state = skip(_without_apps(before))
                        break
                elif is_lock_timeout(error) and attempt < LOCK_ATTEMPTS and self._lock_timeout:
                    attempt += 1
                    note = f"a lock was not given within {self._lock_timeout * 1000:.0f} ms; attempt {attempt} of {LOCK_ATTEMPTS}"
                    self._tell(index, step.id, note)
                    self._warn(f"{step.id}: {note}")
                    time.sleep(pause * random.uniform(0.5, 1.0))
                    pause = min(pause * 2, PAUSE_SECONDS[1])
                else:
                    raise
            state = _without_apps(before)
        self.done = index + 1
        return state

    def _outside(
        self, index: int, step: Step, last: bool, apply: Callable[[ProjectState], ProjectState], state: ProjectState
    ) -> ProjectState:
        while True:
            try:
                with self._target.outside_step(step, self._claim, self._who, last):
                    state = apply(state)
                self.done = index + 1
                return state
            except (Busy, Unfinished) as error:
                self._wait(index, step, error)
            except (DatabaseError, InterfaceError) as error:
                if self._target.is_lost(error):
                    raise Lost(
                        f"{step.id} runs outside a transaction, and its connection was lost: nobody knows how far it came"
                    ) from error
                raise

    def _wait(self, index: int, step: Step, why: Exception) -> None:
        if isinstance(why, Unfinished) and self._target.abandoned(step):
            raise why
        self._tell(index, step.id, WAITING)
        time.sleep(0.25)

    def _settled(self, step: Step) -> bool:
        """Was it committed before the connection was lost?"""
        snapshot = self._target.await_end(self._claim, SETTLE_SECONDS)
        if snapshot is None:
            raise Changed("the database did not come back, or another process has claimed it")
        return snapshot.stands(step.id) == (step.direction == UP)

    def why(self, error: BaseException) -> str:
        """For the other parties: what failed and how, and nothing of the data."""
        place = _place_in_migration(error)
        return f"{self.at or 'migrate'} failed with {type(error).__name__}{place}" + (
            f": {words_of(error)}" if isinstance(error, DatabaseError) else ""
        )


def _without_apps(state: ProjectState) -> ProjectState:
    """A copy whose models are rendered only if somebody asks for them: rendering is what takes long."""
    return ProjectState({key: model.clone() for key, model in state.models.items()}, state.real_apps)


def _place_in_migration(error: BaseException) -> str:
    """ " at shop/migrations/0002_fill.py:14", the innermost line of a migration that it went through."""
    place, trace = "", error.__traceback__
    while trace is not None:
        name = trace.tb_frame.f_code.co_filename
        parts = name.replace("\\", "/").split("/")
        if "migrations" in parts[:-1] and "django" not in parts:
            place = f" at {'/'.join(parts[-3:])}:{trace.tb_lineno}"
        trace = trace.tb_next
    return place
