"""The work in one tenant's schema. It uses the executors, the fence and the copies that a project without tenants has."""

from contextlib import ExitStack, contextmanager, nullcontext
from dataclasses import replace
from functools import cached_property, partial
from itertools import takewhile
from typing import Any, Callable, Iterator, List, Optional, Set

from django.core.management.base import BaseCommand

from ..applying.dropped_keeper import Keeper
from ..applying.executor import DjangoPlan, Lost, Run, step_of, user_and_host, without_apps
from ..applying.migrating import CHANGES_MAX, watching
from ..applying.observed.observer import Observer
from ..applying.old_code.keeping import drop_kept, keeping
from ..applying.recovery import interruption_text
from ..applying.unfinished_steps import key_of
from ..base.patching import replaced
from ..daemon.plan import PRE_DEPLOY, UNKNOWN, Plan, Step
from ..daemon.progress import LOCK_WAIT, Progress
from ..daemon.round_rules import EXIT_DISAGREE, EXIT_INDETERMINATE
from ..database.fence import Changed, Name, Unfinished
from ..database.step_guard import is_guarded
from ..errors import RoundEnded
from ..online.runner import Runner
from ..operations import CreateIfMissing
from .errors import Paused
from .fence import TenantTarget
from .files import Goal, GoalExecutor, awaits_finish
from .isolation import may_change_session, own_session, renew_session, runs_code
from .lead import Lead
from .notes import Note
from .schemas import History, Tenant, history_of, inside, query
from .signals import Signals, announce_end
from .status import Status


class _Prefixed:
    """In place of a command's stream."""

    def __init__(self, stream: Any, tenant: Tenant) -> None:
        self._stream, self._tenant, self.flush = stream, tenant, stream.flush

    def write(self, text: str) -> None:
        self._stream.write(f"[{self._tenant}] {text}")


class Visit:
    """`is_new`: the tenant is being created, so it has no data that a pause would protect. `status` is that of a pass through all tenants."""

    def __init__(self, lead: Lead, signals: Signals, tenant: Tenant, is_new: bool = False, status: Optional[Status] = None) -> None:
        self._lead, self._signals, self.tenant, self._is_new, self._status = lead, signals, tenant, is_new, status
        self._connection, self._options = lead.connection, {**lead.options, "schema_name": tenant.schema}
        self._rounds = replace(lead.rounds, application=tenant.application(lead.rounds.application))
        self._command = BaseCommand()
        self._command.stdout, self._command.stderr = _Prefixed(lead.command.stdout, tenant), _Prefixed(lead.command.stderr, tenant)
        # No other process sees a schema that the caller's transaction has created, and the fence would change that transaction's timeouts.
        self._is_fenced = not (is_guarded(self._connection) or (is_new and not self._connection.get_autocommit()))
        self._keeper = Keeper(self._command, self._options, self._rounds, is_used=not (is_new or self._options.get("wait")))
        self._observer = Observer(self._command, self._options, self._rounds, lead.reports, is_used=not is_new, tenant=tenant.schema)

    @cached_property
    def _target(self) -> TenantTarget:
        target = TenantTarget(self._lead, self.tenant, self._warn)
        target.prepare()
        return target

    @contextmanager
    def keeper(self) -> Iterator[Keeper]:
        with inside(self._connection, self.tenant):
            yield self._keeper

    @contextmanager
    def at_rest(self) -> Iterator[None]:
        with inside(self._connection, self.tenant), self._target.at_rest():
            yield

    def reach(self, goal: Goal, current_goal: Callable[[], Goal]) -> None:
        """Another process may be doing the same. `current_goal` reads the lead again. Raises :class:`Paused`."""
        self._signals.start(self.tenant)
        options = {**self._options, "post_deploy": False}  # the goal decides, and a tenant that lags behind needs both stages
        executor = watching(GoalExecutor, self._command, options, self._lead.warn_once)
        seen: List[History] = []
        with inside(self._connection, self.tenant):
            while not goal.is_met_by(history := history_of(self._connection, self.tenant)):
                seen.append(history)
                if seen.count(history) > CHANGES_MAX:
                    raise RoundEnded(
                        "its history does not converge with that of the public schema. Stop any process that reverts migrations, and "
                        f"compare the two with: {self._lead.suggest('tenant_command', 'showmigrations', f'--schema={self.tenant.schema}')}",
                        EXIT_DISAGREE,
                    )
                try:
                    self._advance(executor, history, goal)
                except (Unfinished, Lost) as error:
                    self._target.wake()
                    mark = next(iter(self._target.open_marks()), None)
                    raise RoundEnded(interruption_text(mark, self._options) if mark else str(error), EXIT_INDETERMINATE) from None
                except Changed:
                    goal = current_goal()

    def _advance(self, base: Any, history: History, goal: Goal) -> None:
        """Applies the first part of the plan. What keeps things for old code runs alone, as it has in the other tenants."""
        arguments = (self._connection, self._progress, self._lead.files, history, goal)
        plan: DjangoPlan = base(*arguments).migration_plan([])
        for_old_code = self._for_old_code(goal)
        plain = list(takewhile(lambda step: step[1] or key_of(step[0]) not in for_old_code, plan))
        if plan and not plain:
            base = keeping(base, self._lead.warn_once)
        plan = plain or plan[:1]
        run = self._run(plan, goal, is_empty=not history) if self._is_fenced else None
        if run is None:
            query(self._connection, "SELECT pg_catalog.set_config('syzygy.reason', 'a new tenant', true)")  # for the DDL guard
        executor = (run.guarding(base) if run else base)(*arguments)
        state, after = executor._create_project_state(with_applied_migrations=True), history.union(goal.add)
        with ExitStack() as stack:
            for migration, _ in plan:  # the next tenant gets the same objects
                stack.enter_context(replaced(migration, "operations", list(migration.operations)))
                stack.enter_context(replaced(migration, "serves_both_releases", awaits_finish(migration, after)))
            self._signals.before(self.tenant, plan, state)
            stack.enter_context(own_session(self._connection, any(may_change_session(migration) for migration, _ in plan)))
            if any(runs_code(migration) for migration, _ in plan):
                state = without_apps(state)
            executor.migrate([], plan, state, fake=self._options["fake"], fake_initial=self._options["fake_initial"])

    def _for_old_code(self, goal: Goal) -> Set[Name]:
        noted = self._lead.notes.read(Note.KEEPING)
        first = next((index for index, key in enumerate(goal.add) if ".".join(key) in noted), len(goal.add))
        return set(goal.add[first:])

    def _run(self, plan: DjangoPlan, goal: Goal, is_empty: bool) -> Run:
        lead, fake = self._lead, self._options["fake"]

        def step(migration: Any, backward: bool) -> Step:
            stage = UNKNOWN if backward else PRE_DEPLOY if self._is_new or is_empty else lead.stage_of(migration)
            return step_of(migration, backward, False, fake, stage)

        def begin(index: int) -> None:
            if steps[index].stage != PRE_DEPLOY and not (plan[index][1] or fake) and lead.is_paused():
                raise Paused(steps[index].id)

        steps = tuple(step(*planned) for planned in plan)
        self._target.ahead = goal.ahead
        if not self._is_new:
            lead.notes.add(Note.SIGNAL_DUE, [self.tenant.schema])
        who = f"{self._rounds.link.party or 'migrate'} ({user_and_host()})"
        return Run(
            self._target, Plan(steps), 0, None, who, self._rounds, self._tell, self._warn,
            self._keeper, self._observer, lead.applier.guards_old_code, begin,
        )  # fmt: skip

    def undo_begun(self, migration: Any) -> None:
        """Before the lead reverts a migration that this tenant may have begun. It also waits for a process that is applying it."""
        with self.at_rest():
            if not getattr(migration, "finishes", "") or self._options["fake"]:
                return
            earlier = Runner(migration.finished(), self._connection)
            reached, first = earlier.reached, earlier.file.immediate
            if reached and first < reached.done + reached.begun <= len(earlier.file.steps):
                earlier.undo(first)

    def send_signals(self, only_if_due: bool = False) -> None:
        """One process at a time, because receivers insert the rows that they find missing."""
        notes = self._lead.notes
        self._signals.start(self.tenant)
        with inside(self._connection, self.tenant), self._target.alone() if self._is_fenced else nullcontext():
            if only_if_due and not notes.has(Note.SIGNAL_DUE, self.tenant.schema):
                return
            history = history_of(self._connection, self.tenant)
            executor = GoalExecutor(self._connection, None, self._lead.files, history, Goal(()))
            self._signals.after(self.tenant, executor._create_project_state(with_applied_migrations=True))
            # A newer release, or a migration that has committed meanwhile, may have more models.
            if history_of(self._connection, self.tenant) == history and history - self._lead.files.known <= self._lead.obsolete:
                notes.remove(Note.SIGNAL_DUE, [self.tenant.schema])
        if self._signals.have_work_without_migrations():
            renew_session(self._connection)
        announce_end(self.tenant)

    def warn_about_pending(self) -> None:
        with self.keeper() as keeper:
            history = history_of(self._connection, self.tenant)
            keeper.warn_about_pending(GoalExecutor(self._connection, None, self._lead.files, history, Goal(self._lead.requested.add)))

    def drop_kept(self) -> None:
        with self.keeper() as keeper:
            keeper.dropping_kept(partial(drop_kept, self._connection), partial(self._target.holding, None, self._rounds.lock_timeout))

    def _progress(self, action: str, migration: Any = None, fake: bool = False) -> None:
        if action == "apply_start" and not fake:
            self._keeper.note_take_back(migration)
        if action == "apply_success" and not (fake or self._is_new):
            self._keeper.mention_created([operation for operation in migration.operations if isinstance(operation, CreateIfMissing)])
        if action in ("apply_success", "unapply_success") and self._options["verbosity"] > 1:
            self._command.stdout.write(f"syzygy: {'applied' if action == 'apply_success' else 'reverted'} {migration}")

    def _tell(self, _index: int, _step: str, progress: Progress) -> None:
        if self._status and not self._lead.applier.claim:
            self._status.show(str(self.tenant), progress)
        if progress.kind == LOCK_WAIT:  # a round's progress has no field for the tenant
            progress = replace(progress, blocker=f"{progress.blocker or 'a session'} in tenant {self.tenant}")
        self._lead.applier.tell(progress)

    def _warn(self, text: str) -> None:
        self._command.stderr.write(f"syzygy: warning: {text}")
