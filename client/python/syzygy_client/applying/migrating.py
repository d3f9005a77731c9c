"""What every way of running ``migrate`` for a target shares: its options, its executor, and the calls of Django's command."""

import os
from contextlib import ExitStack, contextmanager, suppress
from functools import cached_property, partial
from typing import Any, Callable, Dict, Iterable, Iterator, List, Mapping, Optional, Sequence, Tuple, Type

import django
from django.apps import apps
from django.conf import settings
from django.core.management.base import BaseCommand
from django.core.management.commands import migrate as django_migrate
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.recorder import MigrationRecorder
from django.db.utils import DatabaseError, InterfaceError

from .. import __version__
from ..analysis.forecast import uses_transaction
from ..analysis.stage import config as stage_config
from ..base.patching import replaced
from ..daemon import round_rules
from ..daemon.deployment_end import Terms, why_unfinished
from ..daemon.http_client import Daemon, Message, Trouble
from ..daemon.manifest import manifest_of
from ..daemon.plan import POST_DEPLOY, PRE_DEPLOY, UNKNOWN, Plan, Step
from ..daemon.progress import Progress
from ..daemon.relay import InstanceRelay, Shown
from ..daemon.release_check import check_release, record_release
from ..daemon.round_state import Snapshot
from ..database import mysql
from ..database.applier_wait import Wait, patience_of
from ..database.backends import Postgres, state_of
from ..database.concurrent_indexes import with_concurrent_indexes
from ..database.dropped.problems import NotKept
from ..database.fence import Busy, Name, NameDiffers, Target, words_of
from ..database.first_deployment import lacked_by_running
from ..database.history_reading import reading_once
from ..database.postponed_operations import skipping_finished
from ..database.release_locks import shown_releases
from ..database.signal_lock import taking_turns
from ..errors import ConfigurationError, Refused, RoundEnded, SyzygyError
from ..judging.marked_backfills import refusing_backfills
from ..operations import CreateIfMissing
from ..settings import BARRIER, DURATION_MAX, ROUNDS, RoundSettings, allows_incompatible, duration_of, load_rounds
from . import recovery
from .data_loss_guard import protecting_rows
from .dropped_keeper import Keeper
from .executor import DjangoPlan, Planned, announcing_plan, files_of, names_of, plan_of, planning, step_of, user_and_host
from .large_tables import warning_about_large_tables
from .observed.observer import Observer
from .observed.rehearsal import refuse_copy
from .old_code.keeping import drop_kept, keeping, trying_to_keep
from .old_code.removed_columns import restoring_removals
from .online_steps import with_online_steps
from .post_deploy import post_deploy_executor
from .pre_deploy import AmbiguousPlan, DropsValues, pending_stages, pre_deploy_executor, step_stages
from .published_tables import sparing_subscribers
from .recovery import interruption_text
from .row_loops import with_row_loops
from .run_mode import RunMode
from .tenant_failures import TenantsFailed

STAGED = apps.is_installed("syzygy")
if STAGED:
    from syzygy.constants import Stage
    from syzygy.management.commands.migrate import PreDeployMigrationExecutor

CLIENT_VERSION = f"syzygy-client {__version__}, Django {django.get_version()}"
CHANGES_MAX = 10  # how often a migrate without a quorum plans again without making progress
INSUFFICIENT_PRIVILEGE = "42501"
VOTE_DEFAULT = "7d"
VOTE_MAX = 365 * 86400.0


def configured(environ: Mapping[str, str]) -> Optional[RoundSettings]:
    """None if rounds are not configured. Environment variables alone do not switch a project from the quorum backend to rounds."""
    options = getattr(settings, ROUNDS, None)
    if options is None and (hasattr(settings, BARRIER) or not environ.get("SYZYGY_TARGET")):
        return None
    if options is not None and not isinstance(options, dict):
        raise ConfigurationError(f'{ROUNDS} must be a dictionary, such as {{"target": "orders-prod", "party": "eu-west"}}')
    return load_rounds(options or {}, environ)


def voting(options: Mapping[str, Any]) -> Message:
    """The fields of the join request for --vote, --deployed and --hold."""
    out: Message = {}
    if options.get("vote"):
        out["voteFor"] = f"{duration_of('--vote-for', options.get('vote_for') or VOTE_DEFAULT, VOTE_MAX):.3f}s"
        out.update({field: True for field, option in (("deployed", "deployed"), ("fixedExpiry", "vote_for")) if options.get(option)})
    hold = hold_of(options)
    return {**out, "hold": f"{hold:.3f}s"} if hold else out


def hold_of(options: Mapping[str, Any]) -> float:
    return duration_of("--hold", options.get("hold") or 0, DURATION_MAX)


def is_pre_deploy(options: Mapping[str, Any]) -> bool:
    return options.get("stage") is Stage.PRE_DEPLOY if STAGED else bool(options.get("pre_deploy"))


def pre_deploy_options() -> Dict[str, Any]:
    return {"stage": Stage.PRE_DEPLOY} if STAGED else {"pre_deploy": True}


def watching(
    base: Type[MigrationExecutor], command: BaseCommand, options: Mapping[str, Any], warn_once: Optional[Callable[[str], None]] = None
) -> Type[MigrationExecutor]:
    """Adds online steps, loops over rows, and the checks for migrations that would lose data or block the application for long.

    Each feature derives an executor from the previous one. The lists below begin with the outermost class, which sees a migration first.

    - This function stacks Watching, Refusing, Protecting, Restoring, SparingSubscribers, WithRowLoops, WithConcurrentIndexes,
      PostDeployExecutor (with ``--post-deploy``), WithOnlineSteps and Skipping.
    - While old code may run, ``keeping()`` stacks KeepingRemovedColumns, KeepingDeleteActions and KeepingDefaults. With ``--pre-deploy``,
      PreDeployExecutor is directly outside them. With ``--ignore-gate``, :func:`trying` takes their place.

    The callers combine those two stacks in one of two orders:

    - With a target: Guarding, ``keeping()``, this function. If the role may not use the fence, Observing, Copying and WaitingForLocks
      take the place of Guarding.
    - Without a target: ``keeping()``, Observing, Copying, this function.

    The order matters, because the Keeping classes edit a migration's operations, and Guarding, Observing and Copying may run it again.
    With a target, each attempt starts from the operations in the file. Without one, the copies are planned from the edited operations.

    `warn_once` prints the warnings that every tenant would repeat.
    """

    def warn(text: str) -> None:
        command.stderr.write(f"syzygy: warning: {text}")

    mode = RunMode.of(options)
    verifies = not (mode.fakes or mode.waits)
    base = skipping_finished(base, mode.only_reads)
    base = with_online_steps(base, verifies, has_tenants=bool(options.get("fleet")), warn=warn_once or warn, only_reads=mode.only_reads)
    if options.get("post_deploy"):
        base = post_deploy_executor(base, partial(_say, command, options))
    if not verifies or mode.checks:
        return base
    base = with_row_loops(with_concurrent_indexes(base), partial(_say, command, options), mode.only_reads)
    if mode.runs_operations:
        base = sparing_subscribers(base)
    return warning_about_large_tables(refusing_backfills(protecting_rows(restoring_removals(base))), warn)


def trying(base: Type[MigrationExecutor], command: BaseCommand, options: Mapping[str, Any]) -> Type[MigrationExecutor]:
    """With ``--ignore-gate``, adds the operations that a deployment would add for old code. See :mod:`.old_code.trial`."""
    mode, can_roll_back = RunMode.of(options), connections[options["database"]].vendor == "postgresql"
    if STAGED or is_pre_deploy(options) or not (mode.ignores_gate and mode.runs_operations and can_roll_back):
        return base
    return trying_to_keep(base, lambda text: command.stderr.write(f"syzygy: warning: {text}"))


class Migrate:
    """Runs Django's command to get its plan, or to apply it under the fence."""

    is_round = False

    def __init__(self, command: BaseCommand, options: Dict[str, Any], rounds: RoundSettings) -> None:
        self.command, self.options, self.rounds = command, options, rounds
        self.connection = connections[options["database"]]
        self.pre_deploy = is_pre_deploy(options)
        self.executor: Type[MigrationExecutor] = django_migrate.MigrationExecutor  # another app's command may have replaced it
        self.executor = watching(PreDeployMigrationExecutor if STAGED and self.pre_deploy else self.executor, command, options)
        if self.pre_deploy and not STAGED:
            mode = RunMode.of(options)
            warn = None if mode.waits else self.warn  # the process that applies the release judges it
            self.executor = pre_deploy_executor(self.executor, warn, self.lacked, mode.only_reads)
        elif self.guards_old_code() and not STAGED:
            self.executor = keeping(self.executor, self.warn)
        else:
            self.executor = trying(self.executor, command, options)
        self.keeper = Keeper(command, options, rounds, is_used=True)
        self.observer: Observer = options["observer"]
        self.fleet: Any = options.get("fleet")  # with django-tenants, a tenants.fleet.Fleet
        self.target_name = rounds.target(options["database"], DEFAULT_DB_ALIAS)
        self.party = rounds.link.party or ""
        self.who = f"{self.party or 'migrate'} ({user_and_host()})"
        self.release = str(options.get("release") or rounds.release or "")
        self.loader: Any = None  # of the latest plan
        self.disk: Dict[Name, Any] = {}
        self.forward = not options.get("migration_name")  # a named migration with nothing pending may be a finished revert
        self.planned: DjangoPlan = []
        self.recorded: object = None
        self.stages: Dict[str, str] = {}  # as first planned: the remaining steps must keep their stages after a takeover
        self.passed_gate = False
        self.has_only_waited = False  # for another process, which cleans up after the round
        self.failure: Optional[BaseException] = None  # raised by a migration that this process ran
        self.target = Target.of(
            self.connection, rounds.application, self.target_name, self.names, self.blocked, patience_of(rounds, options)
        )
        self._sees_instances = self.connection.vendor == "postgresql"

    @cached_property
    def relay(self) -> InstanceRelay:
        return InstanceRelay(Daemon(self.rounds.link), self.target_name, self._shown_releases, self.say, self.warn)

    def relay_unreported(self) -> None:
        """Before the run. Best effort: a gated step looks again."""
        if self._sees_instances and (self.is_round or self.guards_old_code()):
            with suppress(SyzygyError, DatabaseError, InterfaceError):
                refuse_copy(self.connection, self.options)
                self.relay.begin(self.pre_deploy)

    def _shown_releases(self) -> Optional[List[Shown]]:
        if not self._sees_instances or self.target is None or self.connection.in_atomic_block:
            return None
        try:
            try:
                return shown_releases(self.connection, self.target_name)
            except (DatabaseError, InterfaceError):
                self.target.wake()  # the server may have closed the idle connection
                return shown_releases(self.connection, self.target_name)
        except (DatabaseError, InterfaceError) as error:
            if state_of(error) != INSUFFICIENT_PRIVILEGE:
                why = f"could not look for unreported instances, so the remaining migrations stay pending: {words_of(error)}"
                raise RoundEnded(why, round_rules.EXIT_DATABASE) from error
            self._sees_instances = False
            self.warn(f"the release gate does not see instances that cannot reach the daemon: {words_of(error)}")
            return None

    def guards_old_code(self) -> bool:
        """Whether the release gate or a quorum, and not the command's place in a pipeline, tells when old code has stopped."""
        options = self.options
        asked = self.rounds.presence or options.get("release") or (options.get("quorum") or 1) > 1 or voting(options)
        return bool(asked) and not options.get("ignore_gate", True)

    def drop_kept(self) -> None:
        """What stays does no harm, so an obstacle that will pass is only reported."""
        try:
            if self.plan() is not None:  # a vote leaves migrations pending
                return
            why = self._why_old_code_may_run()
            if why is None:
                fence = partial(self.target.holding, None, self.rounds.lock_timeout) if self.target else None
                self.keeper.dropping_kept(partial(drop_kept, self.connection), fence)
                if self.fleet:
                    self.fleet.leftovers.drop_kept()
                return
        except NotKept:  # a later migrate would fail in the same way
            raise
        except Busy:
            return self.say("another process is migrating, so this one does not drop what was kept for old code")
        except (Trouble, SyzygyError) as error:
            why = str(error)
        except DatabaseError as error:
            why = words_of(error)
        self.say(
            f"the defaults, columns, tables and ON DELETE actions that were kept for old code stay for now: {why}. A later migrate drops them; "
            "migrate --ignore-gate does so at once"
        )

    def _why_old_code_may_run(self) -> Optional[str]:
        if not self.guards_old_code():
            return None
        options = self.options
        votes = bool(options.get("vote") and self.release)  # without a name, a vote may be for any release
        terms = Terms(self.release, options.get("roster", ()), options.get("quorum") or 1, votes, hold_of(options))
        return why_unfinished(Daemon(self.rounds.link), self.target_name, terms, self.passed_gate)

    def names(self, step: str) -> Tuple[Name, Tuple[Name, ...]]:
        return names_of(self.disk, step)

    def lacked(self, migrations: Iterable[Any]) -> Iterable[Tuple[str, str]]:
        steps = (step_of(migration, False, False, False, POST_DEPLOY) for migration in migrations)
        return lacked_by_running(self.rounds.link, self.target_name, self.release, steps) if self.party and self.release else ()

    @property
    def commits_ddl(self) -> bool:
        return self.target is not None and not self.target.database.transactional_ddl

    @contextmanager
    def reporting_database_errors(self) -> Iterator[None]:
        try:
            yield
        except (DatabaseError, InterfaceError) as error:
            if error is self.failure or self.target is None:
                raise
            raise RoundEnded(f"{self.target.describe()}: {words_of(error)}", round_rules.EXIT_DATABASE) from error

    def refuse_interrupted(self) -> None:
        """Without transactional DDL, any migration can leave a schema that no plan expects. REQUIRES: Syzygy's tables exist."""
        if self.target and self.commits_ddl and (mark := self.target.interrupted()):
            raise RoundEnded(interruption_text(mark, self.options), round_rules.EXIT_INDETERMINATE)

    @contextmanager
    def advising(self) -> Iterator[None]:
        """Names the repair that an error calls for. The daemon's advice is for the ``syzygy`` command."""
        try:
            yield
        except AmbiguousPlan as error:
            with suppress(DatabaseError):  # as after an interrupted first deployment
                self.refuse_interrupted()
            if isinstance(error, DropsValues) or (not self.rounds.regions and "hold" not in voting(self.options)):
                raise
            downtime = recovery.command(self.options, "migrate", "--ignore-gate")  # plain migrate would wait for votes or the hold
            raise AmbiguousPlan(f"{error}\nhint: To apply both stages while no old code is running, run: {downtime}") from None
        except TenantsFailed:  # it has the advice for each tenant
            raise
        except SyzygyError as error:
            takes_back = any(isinstance(one, CreateIfMissing) for migration, _ in self.planned for one in migration.operations)
            if takes_back and isinstance(error, Refused) and error.reason == "STEP_ID_IN_USE":  # the daemon would have it renumbered
                raise RoundEnded(
                    "a round cannot take a removal back while the release that has it is deployed; nothing was applied\n"
                    f"hint: Run this in one region, and then rerun your command: {recovery.command(self.options, 'migrate', '--pre-deploy')}",
                    error.code,
                ) from None
            is_misbound = isinstance(error, NameDiffers) or (isinstance(error, Refused) and error.reason == "TARGET_MISMATCH")
            if is_misbound and self.commits_ddl:
                hint = f"On MySQL and MariaDB, rebind with this instead: {recovery.command(self.options, 'syzygyrebind')}"
                raise RoundEnded(f"{error}\nhint: {hint}", error.code) from None
            if error.code == round_rules.EXIT_INDETERMINATE and self.target and (self.commits_ddl or self.is_round or self.fleet):
                with suppress(DatabaseError, InterfaceError):
                    self.target.wake()
                    raise RoundEnded(interruption_text(next(iter(self.target.open_marks()), None), self.options), error.code) from None
            raise
        except (Exception, SystemExit):
            with suppress(DatabaseError, InterfaceError):
                if self.target and self.commits_ddl and (mark := self.target.interrupted()):
                    self.warn(interruption_text(mark, self.options))
            raise

    def plan(self) -> Optional[Plan]:
        """What the command would apply now, or None if nothing is pending."""
        with reading_once(self.connection):
            return self._plan()

    def _plan(self) -> Optional[Plan]:
        self.recorded = self.applied()
        if self.is_round or self.party or self.release or self.guards_old_code():  # every report to the daemon follows a plan
            refuse_copy(self.connection, self.options)
        try:
            self.django(planning(self.executor), verbosity=0)
        except Planned as planned:
            self.loader, self.disk, self.planned = planned.loader, planned.loader.disk_migrations, planned.plan
            if planned.plan:
                self.forward = not any(backward for _, backward in planned.plan)
                if not self.forward:
                    self.keeper.advise_on_revert(self.pre_deploy)
            unstaged = PRE_DEPLOY if self.pre_deploy and not STAGED else UNKNOWN
            plan = plan_of(planned.plan, self.pre_deploy, STAGED, bool(self.options.get("fake")), unstaged)
            if plan and not self.pre_deploy and stage_config.enabled():
                stages = zip(plan.steps, step_stages(self.connection, planned.plan))
                return plan.with_stages([self.stages.setdefault(step.id, stage) for step, stage in stages])
            return plan
        raise SyzygyError(
            f"Django {django.get_version()} produced no plan: this version is not supported by syzygy-client {__version__}. "
            "Upgrade syzygy-client, or use an earlier Django release."
        )

    def manifest(self) -> Optional[Message]:
        """After :meth:`plan`. A revert has none: it names the release to return to, but runs from the files of a later one."""
        is_wanted = self.release or self.options.get("vote") or self.options.get("checks_release")
        return self._manifest() if is_wanted else None

    def _manifest(self) -> Optional[Message]:
        if not self.forward:
            return None
        planned = {str(migration) for migration, _ in self.planned}
        stages = pending_stages(self.connection, self.loader) if STAGED or self.pre_deploy or stage_config.enabled() else {}
        if self.pre_deploy:  # a first deployment also applies post-deploy migrations, which a region that planned at another time defers
            stages = {step: stage for step, stage in stages.items() if stage == PRE_DEPLOY or step not in planned}
        return manifest_of(files_of(self.disk), stages, planned if self.options.get("fake") else ())

    def record_release(self, manifest: Optional[Message]) -> None:
        if manifest is not None and (warning := record_release(self.rounds.link, self.target_name, self.release, manifest)):
            self.warn(warning)

    def refuse_incompatible(self, record: bool = False) -> None:
        """Raises RoundEnded if the release is known to be broken by the schema. With `record`, the daemon also learns its migrations."""
        manifest = self._manifest() if self.loader is not None else None
        if manifest is None:
            return
        try:
            objection = check_release(self.rounds.link, self.target_name, self.release, manifest, record)
        except (Trouble, SyzygyError) as error:
            return self.warn(f"could not check that this release can run on the schema: {error}")
        if objection.is_incompatible and not (self.options.get("allow_incompatible") or allows_incompatible(os.environ)):
            raise RoundEnded(
                f"do not deploy: {objection.text}. Deploy a release that contains {objection.step}{self._hints_for_lacking(objection.step)}\n"
                "hint: To continue anyway, pass --allow-incompatible, or set SYZYGY_ALLOW_INCOMPATIBLE=true.",
                round_rules.EXIT_PLAN,
            )
        if objection.text:
            self.warn(objection.text)

    def _hints_for_lacking(self, step: str) -> str:
        of_tenants: str = self.fleet.hint_for_lacking(self.loader, step) if self.fleet else ""
        return of_tenants or self.keeper.hints_for_lacking(self.loader, step)

    def snapshot_json(self, snapshot: Snapshot) -> Message:
        return {**snapshot.to_json(map(str, self.disk.values())), "lastStep": _last(snapshot.recent)}

    def all_atomic(self, steps: Sequence[Step]) -> bool:
        return all(uses_transaction(self.connection, step.atomic) for step in steps)

    def applied(self) -> object:
        if self.target is not None:
            self.target.wake()
        return set(MigrationRecorder(self.connection).applied_migrations())

    def django(self, executor: Type[MigrationExecutor], **changes: Any) -> None:
        """Runs Django's command with this executor, which is installed in the same way as django-syzygy's."""
        before = django_migrate.MigrationExecutor
        until_planned = ExitStack()

        def once(*args: Any, **named: Any) -> MigrationExecutor:
            django_migrate.MigrationExecutor = before  # a migration or a signal handler may run migrate itself
            until_planned.enter_context(reading_once(self.connection))
            return announcing_plan(executor, until_planned.close)(*args, **named)

        django_migrate.MigrationExecutor = once
        try:
            send_signal = partial(self._in_turn, django_migrate.emit_post_migrate_signal)
            with until_planned, replaced(django_migrate, "emit_post_migrate_signal", send_signal):
                django_migrate.Command.handle(self.command, **{**self.options, **changes})
        finally:
            django_migrate.MigrationExecutor = before
            self.options["skip_checks"] = True  # Django 4.2 runs the system checks in each call; planning ends with an exception

    def _in_turn(self, send_signal: Callable[..., None], *args: Any, **named: Any) -> None:
        if self.target is None:
            return send_signal(*args, **named)
        db, wait = self.target.database, Wait("the post_migrate handlers of another process", patience_of(self.rounds, self.options))
        with taking_turns(db, wait) if isinstance(db, Postgres) else self.target.run_lock():
            send_signal(*args, **named)

    def cancel(self) -> None:
        """Stops the statement that the main thread waits for. Called by another thread."""
        if self.target and isinstance(self.target.database, mysql.MySql):
            return self.target.database.cancel()
        raw = self.connection.connection
        for name in ("cancel", "interrupt"):  # psycopg's, sqlite3's
            if hasattr(raw, name):
                getattr(raw, name)()
                return

    def say(self, text: str) -> None:
        _say(self.command, self.options, text)

    def blocked(self, progress: Progress) -> None:
        """Reports the session that blocks this process."""
        self.say(progress.note)

    def warn(self, text: str) -> None:
        self.command.stderr.write(f"syzygy: warning: {text}")


def _say(command: BaseCommand, options: Mapping[str, Any], text: str) -> None:
    if options["verbosity"]:
        command.stdout.write(f"syzygy: {text}")
        command.stdout.flush()


def _last(recent: Tuple[Any, ...]) -> str:
    return str(recent[0].id) if recent else ""
