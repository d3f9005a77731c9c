"""``manage.py migrate --quorum N`` as a Syzygy round. It extends django-syzygy's command if that is installed, and otherwise Django's.

Without the setting ``SYZYGY`` (or the variable ``SYZYGY_TARGET``) it runs that command without a round or a fence.
"""

import os
import socket
import sys
import time
from contextlib import contextmanager, nullcontext, suppress
from typing import Any, Dict, Iterable, Iterator, List, Mapping, Optional, Sequence, Set, Tuple, Type, Union

import django
from django.apps import apps
from django.conf import settings
from django.core import mail
from django.core.management.base import CommandParser
from django.core.management.commands import migrate as django_migrate
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.recorder import MigrationRecorder
from django.db.utils import DatabaseError, InterfaceError

from syzygy_client import __version__, chain, mysql, recovery, regions, rules
from syzygy_client.backfills import refusing_backfills
from syzygy_client.coded import coded
from syzygy_client.compare import Claim, Snapshot, compare
from syzygy_client.daemon import Daemon, Message, Trouble, segment
from syzygy_client.database_defaults import preserving_defaults
from syzygy_client.databases import state_of
from syzygy_client.deployment import instances_of, why_unfinished
from syzygy_client.errors import ConfigurationError, Refused, RoundEnded, SyzygyError, Unavailable
from syzygy_client.executor import (
    WAITING,
    DjangoPlan,
    Lost,
    Planned,
    Run,
    coded_failure,
    files_of,
    idle,
    limited,
    names_of,
    plan_of,
    planning,
    step_of,
    user_and_host,
)
from syzygy_client.fence import Busy, Changed, Claimed, FencedOut, Name, NameDiffers, Target, Unfinished, words_of
from syzygy_client.first_deployment import lacked_by_running
from syzygy_client.forecast import uses_transaction
from syzygy_client.interrupts import Interrupted, Interrupts
from syzygy_client.kept import drop_kept, has_kept, keeping
from syzygy_client.kept_removals import restoring_removals
from syzygy_client.large_tables import warning_about_large_tables
from syzygy_client.manifest import manifest_of
from syzygy_client.online.executor import with_online_steps
from syzygy_client.optional_fields import OF_JOIN, OptionalFields
from syzygy_client.patching import replaced
from syzygy_client.plan import POST_DEPLOY, PRE_DEPLOY, UNKNOWN, Plan, Step
from syzygy_client.progress import Progress
from syzygy_client.recovery import interruption_text
from syzygy_client.region_vote import Ready, has_same_vote, has_voted, may_be_unseen_rollback, other_releases, ready_migrations
from syzygy_client.release_check import record_release
from syzygy_client.session import VOTES_UNKNOWN, Applied, Elected, GateClosed, Pending, RunRevoked, Session
from syzygy_client.settings import BARRIER, DURATION_MAX, ROUNDS, RoundSettings, duration_of, load_rounds
from syzygy_client.stages import config as stage_config
from syzygy_client.stages.checks import without_verdicts
from syzygy_client.stages.planning import (
    AmbiguousPlan,
    PreDeployOption,
    guessed_steps,
    pending_stages,
    pre_deploy_executor,
    refuse_guesses,
    step_stages,
)
from syzygy_client.step_guard import is_guarded

_STAGED = apps.is_installed("syzygy")
if _STAGED:
    from syzygy.constants import Stage
    from syzygy.management.commands import migrate as staged_migrate
    from syzygy.management.commands.migrate import Command as _Base
    from syzygy.management.commands.migrate import PreDeployMigrationExecutor
else:
    _Base = type("_Base", (PreDeployOption, django_migrate.Command), {})

LOOKS_ONLY = ("plan", "check_unapplied", "prune")  # options that apply no migration
WAIT_POLL_SECONDS = 1.0
VOTE_MAX = 365 * 86400.0
CHANGES_MAX = 10  # how often a migrate without a quorum plans again without making progress


def configured(environ: Mapping[str, str]) -> Optional[RoundSettings]:
    """None if rounds are not configured. Environment variables alone do not switch a project from the quorum backend to rounds."""
    options = getattr(settings, ROUNDS, None)
    if options is None and (hasattr(settings, BARRIER) or not environ.get("SYZYGY_TARGET")):
        return None
    if options is not None and not isinstance(options, dict):
        raise ConfigurationError(f'{ROUNDS} must be a dictionary, such as {{"target": "orders-prod", "party": "eu-west"}}')
    return load_rounds(options or {}, environ)


def voting(options: Mapping[str, Any]) -> Message:
    """The fields of the join request for --vote and --hold."""
    out: Message = {}
    if options.get("vote"):
        out["voteFor"] = f"{duration_of('--vote-for', options['vote_for'], VOTE_MAX):.3f}s"
    hold = duration_of("--hold", options.get("hold") or 0, DURATION_MAX)
    return {**out, "hold": f"{hold:.3f}s"} if hold else out


class Command(_Base):
    def __new__(cls, *args: Any, **named: Any) -> Any:
        # Django loads a command without arguments. A caller that passes streams, as django-tenants does for each schema, wants this class.
        chosen = chain.migrate_command(cls) if cls is Command and not (args or named) else cls
        return object.__new__(chosen) if issubclass(chosen, cls) else chosen()

    def add_arguments(self, parser: CommandParser) -> None:
        super().add_arguments(parser)
        if not _STAGED:
            parser.add_argument("--quorum", type=int, default=1, help="Number of regions that must join before migrations are applied.")
            parser.add_argument(
                "--quorum-timeout", type=int, default=1800, help="Seconds to wait for the other regions and for the outcome."
            )
        parser.add_argument(
            "--release",
            default="",
            help="The release being deployed, e.g. v42. A post-deploy migration waits until no release that lacks it is running.",
        )
        parser.add_argument(
            "--vote",
            action="store_true",
            help="Record that this region's rollout is complete, and exit immediately if other regions have not voted yet.",
        )
        parser.add_argument(
            "--deployed",
            action="store_true",
            help="This pipeline has deployed the release, so vote even if no instance is running. Never pass it to a scheduled run.",
        )
        parser.add_argument("--vote-for", default="7d", help="How long the vote remains valid [7d].")
        parser.add_argument(
            "--hold",
            help="Delay a post-deploy migration for this long after the last instance of a release that lacks it has stopped [0].",
        )
        parser.add_argument(
            "--ignore-gate", action="store_true", help="Without a quorum: apply post-deploy migrations without asking the release gate."
        )
        parser.add_argument(
            "--wait",
            action="store_true",
            help="Apply nothing; wait until another process has applied these migrations, for at most --quorum-timeout. Needs no daemon.",
        )
        parser.set_defaults(**{name: regions.Default(parser.get_default(name)) for name in ("quorum", "quorum_timeout")})

    def handle(self, *args: Any, **options: Any) -> None:
        rounds = configured(os.environ)
        quorum = options.get("quorum") or 1
        if rounds is None and quorum > 1 and not _STAGED and hasattr(settings, BARRIER):
            raise ConfigurationError(
                f"{BARRIER} is used only by django-syzygy, which is not installed. For --quorum {quorum}, replace it with "
                f'{ROUNDS} = {{"url": "http://127.0.0.1:7410", "target": "orders-prod", "party": "eu-west"}}, which uses the Syzygy daemon'
            )
        if rounds is None and quorum > 1 and not _STAGED:
            raise ConfigurationError(
                f'--quorum {quorum} needs a target: {ROUNDS} = {{"target": "orders-prod", "party": "eu-west"}}, or SYZYGY_TARGET'
            )
        if options.get("deployed"):
            if _is_pre_deploy(options):
                raise ConfigurationError("--deployed is for the run after the deployment; remove it or --pre-deploy")
            options["vote"] = True
        about = voting(options)
        if rounds is None and (about or options.get("wait")):
            raise ConfigurationError(
                f'--deployed, --vote, --hold and --wait need a target: {ROUNDS} = {{"target": "orders-prod", "party": "eu-west"}}, or SYZYGY_TARGET'
            )
        if (quorum > 1 or about) and (options.get("wait") or options.get("ignore_gate")):
            raise ConfigurationError(
                "--wait and --ignore-gate cannot be combined with --quorum, --deployed, --vote or --hold; remove one of the conflicting options"
            )
        # Django's test runner creates its databases with this command. A test with a quorum backend keeps using it.
        in_test = hasattr(mail, "outbox") and not about and (quorum <= 1 or (_STAGED and hasattr(settings, BARRIER)))
        nested = is_guarded(connections[options["database"]])
        if rounds is None or nested or any(options.get(name) for name in LOOKS_ONLY) or (in_test and not options.get("wait")):
            is_swapped = _STAGED and _is_pre_deploy(options)  # django-syzygy then installs an executor of its own
            module, name = (staged_migrate, "PreDeployMigrationExecutor") if is_swapped else (django_migrate, "MigrationExecutor")
            with replaced(module, name, _watching(getattr(module, name), self, options)):
                super().handle(*args, **options)
            if not nested and _has_kept_to_drop(options):
                drop_kept(connections[options["database"]])
        elif options.get("wait"):
            _Waiter(self, options, rounds).wait()
        else:
            if rounds.regions and not options.get("ignore_gate", True):
                options.update(regions.implied_options(rounds, options, _is_pre_deploy(options)))
                quorum, about = options["quorum"], voting(options)
            way: Union[_Alone, _Round] = _Round(self, options, rounds, quorum) if quorum > 1 or about else _Alone(self, options, rounds)
            if isinstance(way, _Alone) and way.needs_gate():
                stages, way = way.stages, _Round(self, options, rounds, 1)
                way.stages = stages
            with way.advising():
                if isinstance(way, _Round) and options.get("checks_rollout") and not way.may_vote():
                    return
                way.migrate()
            if options.get("checks_release"):
                way.refuse_incompatible()
            if _has_kept_to_drop(options):
                way.drop_kept()

    def execute(self, *args: Any, **options: Any) -> Any:
        # A post-deploy migration must not lose the default of a column that a later one removes.
        with preserving_defaults(connections[options["database"]]) if stage_config.enabled() else nullcontext():
            return super().execute(*args, **options)

    def check(self, *args: Any, **named: Any) -> None:
        with without_verdicts():
            super().check(*args, **named)


def _is_pre_deploy(options: Mapping[str, Any]) -> bool:
    return options.get("stage") is Stage.PRE_DEPLOY if _STAGED else bool(options.get("pre_deploy"))


def _watching(base: Type[MigrationExecutor], command: Command, options: Mapping[str, Any]) -> Type[MigrationExecutor]:
    """Adds online steps, and the checks for migrations that would block the application for long."""
    base = with_online_steps(base, verifies=not (options.get("fake") or options.get("wait")))
    if options.get("fake") or options.get("wait") or options.get("check_unapplied"):
        return base
    return warning_about_large_tables(
        refusing_backfills(restoring_removals(base)), lambda text: command.stderr.write(f"syzygy: warning: {text}")
    )


def _has_kept_to_drop(options: Mapping[str, Any]) -> bool:
    """Whether this command is the post-deploy stage of all apps, and something was kept for old code."""
    is_partial = _STAGED or any(options.get(name) for name in ("pre_deploy", "app_label", "fake", *LOOKS_ONLY))
    return not is_partial and has_kept(connections[options["database"]])


class _Migrate:
    """Runs Django's command to get its plan, or to apply it under the fence."""

    def __init__(self, command: Command, options: Dict[str, Any], rounds: RoundSettings) -> None:
        self.command, self.options, self.rounds = command, options, rounds
        self.connection = connections[options["database"]]
        self.pre_deploy = _is_pre_deploy(options)
        self.executor: Type[MigrationExecutor] = django_migrate.MigrationExecutor  # another app's command may have replaced it
        self.executor = _watching(PreDeployMigrationExecutor if _STAGED and self.pre_deploy else self.executor, command, options)
        if self.pre_deploy and not _STAGED:
            warn = None if options.get("wait") else self.warn  # the process that applies the release judges it
            self.executor = pre_deploy_executor(self.executor, warn, self.lacked)
        elif self.guards_old_code() and not _STAGED:
            self.executor = keeping(self.executor, self.warn)
        self.target_name = rounds.target(options["database"], DEFAULT_DB_ALIAS)
        self.party = rounds.link.party or ""
        self.who = f"{self.party or 'migrate'} ({user_and_host()})"
        self.release = str(options.get("release") or rounds.release or "")
        self.loader: Any = None  # of the latest plan
        self.disk: Dict[Name, Any] = {}
        self.forward = not options.get("migration_name")  # a named migration with nothing pending may be a finished revert
        self.planned: DjangoPlan = []
        self.recorded: object = None
        self.unknown = UNKNOWN
        self.stages: Dict[str, str] = {}  # as first planned: the remaining steps must keep their stages after a takeover
        self.passed_gate = False
        self.target = Target.of(self.connection, rounds.application, self.target_name, self.names, self.blocked)

    def guards_old_code(self) -> bool:
        """Whether the release gate or a quorum, and not the command's place in a pipeline, tells when old code has stopped."""
        options = self.options
        asked = self.rounds.presence or options.get("release") or (options.get("quorum") or 1) > 1 or voting(options)
        return bool(asked) and not options.get("ignore_gate", True)

    def drop_kept(self) -> None:
        """What stays does no harm, so an obstacle is only reported."""
        try:
            if self.plan() is not None:  # a vote leaves migrations pending
                return
            why = self._why_old_code_may_run()
            if why is None:
                with self.target.holding(None, self.rounds.lock_timeout) if self.target else nullcontext():
                    drop_kept(self.connection)
                return
        except Busy:
            why = "another process is migrating"
        except (Trouble, SyzygyError) as error:
            why = str(error)
        except DatabaseError as error:
            why = words_of(error)
        self.say(
            f"the defaults, columns and ON DELETE actions that were kept for old code stay for now: {why}. A later migrate drops them; "
            "migrate --ignore-gate does so at once"
        )

    def _why_old_code_may_run(self) -> Optional[str]:
        if not self.guards_old_code():
            return None
        instances = instances_of(Daemon(self.rounds.link), self.target_name)
        return why_unfinished(instances, self.release, self.options.get("quorum") or 1, "hold" in voting(self.options), self.passed_gate)

    def names(self, step: str) -> Tuple[Name, Tuple[Name, ...]]:
        return names_of(self.disk, step)

    def lacked(self, migrations: Iterable[Any]) -> Iterable[Tuple[str, str]]:
        steps = (step_of(migration, False, False, False, POST_DEPLOY) for migration in migrations)
        return lacked_by_running(self.rounds.link, self.target_name, self.release, steps) if self.party and self.release else ()

    @property
    def commits_ddl(self) -> bool:
        return self.target is not None and not self.target.database.transactional_ddl

    def refuse_interrupted(self) -> None:
        """Without transactional DDL, any migration can leave a schema that no plan expects. REQUIRES: Syzygy's tables exist."""
        if self.target and self.commits_ddl and (mark := self.target.interrupted()):
            raise RoundEnded(interruption_text(mark, self.options), rules.EXIT_INDETERMINATE)

    @contextmanager
    def advising(self) -> Iterator[None]:
        """Names the repair that an error calls for. The daemon's advice is for the ``syzygy`` command."""
        try:
            yield
        except AmbiguousPlan as error:
            with suppress(DatabaseError):  # as after an interrupted first deployment
                self.refuse_interrupted()
            if not self.rounds.regions and "hold" not in voting(self.options):
                raise
            downtime = recovery.command(self.options, "migrate", "--ignore-gate")  # plain migrate would wait for votes or the hold
            raise AmbiguousPlan(f"{error}\nhint: To apply both stages while no old code is running, run: {downtime}") from None
        except SyzygyError as error:
            is_misbound = isinstance(error, NameDiffers) or (isinstance(error, Refused) and error.reason == "TARGET_MISMATCH")
            if is_misbound and self.commits_ddl:
                hint = f"On MySQL and MariaDB, rebind with this instead: {recovery.command(self.options, 'syzygyrebind')}"
                raise RoundEnded(f"{error}\nhint: {hint}", error.code) from None
            if error.code == rules.EXIT_INDETERMINATE and self.target and (self.commits_ddl or isinstance(self, _Round)):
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
        self.recorded = self.applied()
        try:
            self.django(planning(self.executor), verbosity=0)
        except Planned as planned:
            self.loader, self.disk, self.planned = planned.loader, planned.loader.disk_migrations, planned.plan
            if planned.plan:
                self.forward = not any(backward for _, backward in planned.plan)
            unstaged = PRE_DEPLOY if self.pre_deploy and not _STAGED else self.unknown
            plan = plan_of(planned.plan, self.pre_deploy, _STAGED, bool(self.options.get("fake")), unstaged)
            if plan and not self.pre_deploy and stage_config.enabled():
                stages = zip(plan.steps, step_stages(self.connection, planned.plan))
                return plan.with_stages([self.stages.setdefault(step.id, stage) for step, stage in stages], self.unknown)
            return plan
        raise SyzygyError(
            f"Django {django.get_version()} produced no plan: this version is not supported by syzygy-client {__version__}. "
            "Upgrade syzygy-client, or use an earlier Django release."
        )

    def manifest(self) -> Optional[Message]:
        """After :meth:`plan`. A revert has none: it names the release to return to, but runs from the files of a later one."""
        if not self.forward or not (self.release or self.options.get("vote") or self.options.get("checks_release")):
            return None
        planned = {str(migration) for migration, _ in self.planned}
        stages = pending_stages(self.connection, self.loader) if _STAGED or self.pre_deploy or stage_config.enabled() else {}
        if self.pre_deploy:  # a first deployment also applies post-deploy migrations
            stages.update(dict.fromkeys(planned, PRE_DEPLOY))
        return manifest_of(files_of(self.disk), stages, planned if self.options.get("fake") else ())

    def record_release(self, manifest: Optional[Message]) -> None:
        if manifest is not None and (warning := record_release(self.rounds.link, self.target_name, self.release, manifest)):
            self.warn(warning)

    def refuse_incompatible(self) -> None:
        manifest = self.manifest() if self.loader is not None else None
        try:
            if manifest is not None:
                regions.refuse_incompatible(self.rounds.link, self.target_name, self.release, manifest)
        except (Trouble, Refused) as error:
            self.warn(f"could not check that this release can run on the schema: {error}")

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

        def once(*args: Any, **named: Any) -> MigrationExecutor:
            django_migrate.MigrationExecutor = before  # a migration or a signal handler may run migrate itself
            return executor(*args, **named)

        django_migrate.MigrationExecutor = once
        try:
            django_migrate.Command.handle(self.command, **{**self.options, **changes})
        finally:
            django_migrate.MigrationExecutor = before
            self.options["skip_checks"] = True  # Django 4.2 runs the system checks in each call; planning ends with an exception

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
        if self.options["verbosity"]:
            self.command.stdout.write(f"syzygy: {text}")
            self.command.stdout.flush()

    def blocked(self, progress: Progress) -> None:
        """Reports the session that blocks this process."""
        self.say(progress.note)

    def warn(self, text: str) -> None:
        self.command.stderr.write(f"syzygy: warning: {text}")


class _Waiter(_Migrate):
    """For an init container: reads the database until nothing is pending, and writes nothing to it."""

    def wait(self) -> None:
        deadline = time.monotonic() + self.options["quorum_timeout"]
        try:
            with Interrupts(self.cancel):
                while (plan := self.plan()) is not None:
                    pending = ", ".join(step.id for step in plan.steps)
                    self.say(f"waiting for {pending}")
                    while self.applied() == self.recorded:
                        if time.monotonic() >= deadline:
                            raise RoundEnded(
                                f"timed out after {self.options['quorum_timeout']} s waiting for {pending}. "
                                "Check that the pipeline has run migrate for this release",
                                rules.EXIT_NO_QUORUM,
                            )
                        time.sleep(WAIT_POLL_SECONDS)
                self.record_release(self.manifest())
        except Interrupted as stopped:
            sys.exit(128 + stopped.signal)
        self.say("no migration is pending")


class _Alone(_Migrate):
    """Without a quorum: waits for no other party. The fence still prevents applying a migration twice."""

    def __init__(self, command: Command, options: Dict[str, Any], rounds: RoundSettings) -> None:
        super().__init__(command, options, rounds)
        self.told = ""
        self.ungated: Set[str] = set()  # the migrations that skip the gate because they are pre-deploy
        # Without our options, the caller is another command, such as django-tenants creating a schema.
        self.own_command = "ignore_gate" in options

    def needs_gate(self) -> bool:
        """Could the plan break a release that still runs? Then it is applied as a round of one, which the gate can hold."""
        asked = self.rounds.presence or self.options.get("release")
        if not asked or not self.own_command or self.options["ignore_gate"] or self.options.get("fake") or self.pre_deploy:
            return False
        if self.target is None and self.connection.vendor == "sqlite":  # in memory: no other process uses it
            return False
        if self.plan() is None:
            return False
        self.stages.update(dict.fromkeys(guessed_steps(self.connection, self.planned), UNKNOWN))  # no other region has to agree
        stages = zip(self.planned, step_stages(self.connection, self.planned))
        held = next((migration for (migration, _), stage in stages if self.stages.get(str(migration), stage) != PRE_DEPLOY), None)
        if held is None:
            self.ungated = {str(migration) for migration, _ in self.planned}
            return False
        if self.target is None:
            raise ConfigurationError(
                f"{held} is not pre-deploy, and the release gate does not support {self.connection.vendor}. "
                "When the old release has stopped, rerun this command with --ignore-gate"
            )
        self.say(f"{held} is not pre-deploy: asking the release gate (--ignore-gate skips it)")
        return True

    def migrate(self) -> None:
        if self.target is None:
            if self.connection.vendor != "sqlite":  # an in-memory database is private to this process
                self.warn(
                    f"these migrations run unfenced: the fence does not support {self.connection.vendor}. Make sure that only one process runs migrate at a time"
                )
            return self.django(self.executor)
        try:
            self.target.prepare()
        except (SyzygyError, DatabaseError) as error:
            self.warn(f"these migrations run unfenced: {error}. Make sure that only one process runs migrate at a time")
            return self.django(self.executor)
        with Interrupts(self.cancel) as interrupts:
            try:
                with self.target.run_lock():
                    self._apply(self.target)
            except Interrupted as stopped:
                with interrupts.hold():
                    self.connection.close()
                sys.exit(128 + stopped.signal)

    def _apply(self, target: Target) -> None:
        changes, fewest = 0, sys.maxsize
        announces = self.pre_deploy and bool(self.release or self.rounds.regions)
        while changes < CHANGES_MAX:
            plan = self.plan()
            self.refuse_interrupted()
            if plan and announces and self.party and not changes:  # no drop that this release lacks may start during its migrations
                self._tell_daemon(target, is_done=False)
            if plan:  # with an unknown stage in the ledger, the daemon would report the running release as incompatible
                plan = plan.with_stages(PRE_DEPLOY if step.id in self.ungated else step.stage for step in plan.steps)
            steps = plan.steps if plan else ()
            if len(steps) >= fewest:  # a shorter plan means that another process is applying the same migrations
                changes += 1
            fewest = min(fewest, len(steps))
            if not self.all_atomic(steps) and (why_not := target.fences_outside()):
                self.warn(
                    f"migrations with atomic = False run unfenced here: {why_not}. Make sure that only one process runs migrate at a time"
                )
            run = Run(target, plan or Plan(), 0, None, self.who, self.rounds, self._progress, self.warn)
            try:
                self.django(run.guarding(self.executor))
                run.finish()
            except Unfinished as unfinished:
                raise RoundEnded(str(unfinished), rules.EXIT_INDETERMINATE) from None
            except Changed as changed:
                self.say(f"{changed}; planning again")
                continue
            except Lost as lost:
                raise RoundEnded(f"{lost}. Inspect the database before you rerun this command", rules.EXIT_INDETERMINATE) from lost
            if plan or announces:
                self._tell_daemon(target, is_done=True)
            return
        raise RoundEnded("another process keeps applying and reverting migrations; stop it, then rerun this command", rules.EXIT_DISAGREE)

    def _progress(self, _: int, step: str, progress: Progress) -> None:
        """Django prints all other progress."""
        if progress is WAITING and step != self.told:
            self.told = step
            self.say(f"{step}: {progress.note}")

    def _tell_daemon(self, target: Target, is_done: bool) -> None:
        """The daemon learns the release's migrations, and parties that wait for these steps check the database at once. After --pre-deploy
        it also ends the region's vote for the migrations that the release lacks."""
        manifest = self.manifest() if self.own_command else None
        if not self.party:
            return self.record_release(manifest)
        snapshot = target.snapshot()
        # A manifest is sent even before the first round has bound the database to the target.
        if snapshot.target != self.target_name and (snapshot.target or manifest is None):
            return
        body = {**regions.visit(self.rounds.link), "binding": target.binding(snapshot), "snapshot": self.snapshot_json(snapshot)}
        if manifest is not None:
            body.update(release=self.release, manifest=manifest, preDeploy=self.pre_deploy)
        try:
            path, daemon = f"/v1/targets/{segment(self.target_name)}/join", Daemon(self.rounds.link)
            OptionalFields(OF_JOIN).send(body, lambda known: daemon.ask(path, known, patience=2.0))
            target.bind()
        except Exception as error:  # waiting parties also poll the database
            if is_done:
                self.warn(
                    f"could not report the result to the daemon: {error}. The migrations are applied, and waiting regions will see that in the database"
                )


class _Unasked(Exception):
    """The release gate could not be asked. A migration's own code may raise `why` too, and that is a failure."""

    def __init__(self, why: SyzygyError) -> None:
        self.why = why
        super().__init__(str(why))


class _Round(_Migrate):
    """With a quorum: joins the round, and applies the migrations if elected or waits for the outcome."""

    def __init__(self, command: Command, options: Dict[str, Any], rounds: RoundSettings, quorum: int) -> None:
        super().__init__(command, options, rounds)
        if not self.party:
            raise ConfigurationError(
                f"{rounds.link.named('party')} is missing: set it to this region's stable name, e.g. eu-west, not a pod or host name"
            )
        if self.target is None:
            raise ConfigurationError(
                f"--quorum needs a database that several processes share: PostgreSQL, MySQL, MariaDB, or SQLite in a file, and not {self.connection.vendor}. "
                f"Remove --quorum, or use django-syzygy with {BARRIER}"
            )
        self.database: Target = self.target
        self.quorum = quorum
        self.regional: Message = {"quorum": {"roster": list(options["roster"])}} if options.get("roster") else {}  # of the join
        self.bound = False
        self.guesses: Optional[DjangoPlan] = None
        self.session: Optional[Session] = None
        self.failure: Optional[BaseException] = None  # raised by a migration that this process ran
        self.interrupts = Interrupts(self.cancel)

    def may_vote(self) -> bool:
        """Whether the region runs this release or has deployed it. If not, applies the migrations that are ready without its vote."""
        link, deployed = self.rounds.link, bool(self.options.get("deployed"))
        self.plan()
        with self.reporting_database_errors():
            self.database.prepare()
            self.refuse_interrupted()
        view = regions.view_of(link, self.target_name)
        rollout = regions.checked_rollout(link, view, self.release, deployed)
        if rollout.obstacle:
            self._act_without_vote(view, deployed)
        pending = [str(migration) for migration, _ in self.planned]
        waits = bool(pending) and not self.options["exits_when_pending"]
        may_be_schedule = rollout.obstacle and not deployed and not waits and has_voted(view, self.party)
        # This command exits 0 with migrations pending, which a pipeline must not take for the step before its deployment.
        if pending and not may_be_schedule and step_stages(self.connection, self.planned)[0] == PRE_DEPLOY:
            raise RoundEnded(
                f"{pending[0]} is pre-deploy and pending. Run migrate --pre-deploy, deploy the release, then rerun this command. "
                "If no old code is running, migrate --ignore-gate applies both stages",
                rules.EXIT_PLAN,
            )
        if rollout.obstacle and waits:
            rollout = regions.await_rollout(link, self.target_name, self.release, deployed, self.options["quorum_timeout"])
        if not rollout.obstacle:
            self.regional.update({"unattended": True} if rollout.has_reports else {})
            return True
        text = f"not voting, because {rollout.obstacle}" + (f". Still pending: {', '.join(pending)}" if pending else "")
        if waits:
            raise RoundEnded(f"timed out after {self.options['quorum_timeout']} s: {text}", rules.EXIT_GATE)
        self.say(text)
        return False

    def _act_without_vote(self, view: Message, deployed: bool) -> None:
        link = self.rounds.link
        if deployed and may_be_unseen_rollback(view, self.party, self.release) and (manifest := self.manifest()):
            regions.end_vote_for_others(link, self.target_name, manifest)
            view = regions.view_of(link, self.target_name)
        ready = ready_migrations(view, self.party, {file.id: file.content for file in files_of(self.disk)}, self.rounds.regions)
        if ready and (steps := self._applicable(set(ready.steps))):
            _Unvoted(self.command, self.options, self.rounds, ready._replace(steps=steps)).migrate()
            self.plan()

    def _applicable(self, ready: Set[str]) -> List[str]:
        """Those that are pending and depend on no other pending migration."""
        steps: List[str] = []
        left: Set[Name] = set()
        for migration, _ in self.planned:
            node = self.loader.graph.node_map[migration.app_label, migration.name]
            if str(migration) in ready and not any(parent.key in left for parent in node.parents):
                steps.append(str(migration))
            else:
                left.add(node.key)
        return steps

    @contextmanager
    def reporting_database_errors(self) -> Iterator[None]:
        try:
            yield
        except (DatabaseError, InterfaceError) as error:
            if error is self.failure:
                raise
            raise RoundEnded(f"{self.database.describe()}: {words_of(error)}", rules.EXIT_DATABASE) from error

    def migrate(self) -> None:
        with self.interrupts, self.reporting_database_errors():
            try:
                self.database.prepare()
                self.session = session = Session(
                    daemon=Daemon(self.rounds.link),
                    target=self.target_name,
                    party=self.party,
                    quorum=self.quorum,
                    timeout=float(self.options["quorum_timeout"]),
                    read_pending=self.read_pending,
                    changed=lambda: self.applied() != self.recorded,
                    joined=self.joined,
                    say=self.say,
                    warn=self.warn,
                    interrupt=self.interrupts.interrupt,
                    hurried=lambda: self.interrupts.heard,
                    about={
                        "host": socket.gethostname(),
                        "clientVersion": f"syzygy-client {__version__}, Django {django.get_version()}",
                        "release": self.release,
                        "preDeploy": self.pre_deploy,
                        **voting(self.options),
                        **self.regional,
                    },
                    exits_when_pending=bool(self.options.get("exits_when_pending")),
                )
                self._take_part(session)
            except Interrupted as stopped:
                with self.interrupts.hold():
                    if self.session is not None:
                        self.session.leave(stopped.why)
                vote = self.options.get("vote")
                self.say(
                    "left the round; "
                    + ("the vote is recorded, and the next migrate of this target continues" if vote else "the other regions continue")
                )
                sys.exit(128 + stopped.signal)
            finally:
                if self.session is not None:
                    with self.interrupts.hold():
                        self.session.close()

    def read_pending(self) -> Pending:
        plan = self.plan()
        snapshot = self.database.snapshot()
        self.database.refuse_other_name(snapshot.target)
        if self.guesses is None:  # a later join may be needed to settle the round that was interrupted
            self.refuse_interrupted()
            self.guesses = self._ungated_guesses(plan)
        if self.guesses:
            self._refuse_guesses(regions.view_of(self.rounds.link, self.target_name))
        return Pending(plan, self.database.binding(snapshot), self.snapshot_json(snapshot), self.manifest())

    def _ungated_guesses(self, plan: Optional[Plan]) -> DjangoPlan:
        """A package's code without a stage counts as pre-deploy in the plan hash, so the daemon would not hold it."""
        ungated = {step.id for step in plan.steps if step.stage == PRE_DEPLOY} if plan else set()
        if not ungated or self.pre_deploy or self.options.get("fake"):
            return []
        guessed = ungated.intersection(guessed_steps(self.connection, self.planned))
        return [step for step in self.planned if str(step[0]) in guessed]

    def _refuse_guesses(self, view: Message) -> None:
        if self.guesses and (others := other_releases(view, self.release)):
            refuse_guesses(self.connection, self.guesses, f"release {', '.join(others)} is running")
        if self.guesses and "hold" in voting(self.options):
            refuse_guesses(self.connection, self.guesses, "the hold allows a rollback")

    def own_plan(self, session: Session) -> Optional[Plan]:
        """The steps that this process joined with and that are still pending."""
        plan = self.plan()
        return plan.within(session.prefix) if plan and session.prefix else plan

    def blocked(self, progress: Progress) -> None:
        super().blocked(progress)
        if self.session is not None:  # so that the other parties can show it
            self.session.progress(0, 0, "", progress)

    def joined(self) -> None:
        if not self.bound:
            self.database.bind()
            self.bound = True

    def _take_part(self, session: Session) -> None:
        while True:
            try:
                if self._goes_on(session):
                    continue
                return
            except Interrupted as stopped:
                if stopped.signal:
                    raise
                self.interrupts.go_on()  # it was meant for a run that has just ended

    def _goes_on(self, session: Session) -> bool:
        """Waits for the round's next event and handles it. Returns False when the command is finished."""
        try:
            now = session.next()
        except Refused as refused:
            said = str(refused)
            if "voteFor" in said or "hold:" in said:
                raise SyzygyError(VOTES_UNKNOWN) from None
            if self.unknown != UNKNOWN or "STAGE_UNKNOWN" not in said:
                raise
            self.unknown = POST_DEPLOY  # a daemon of 0.1.0 requires a stage for each step; this is the safe one
            return True
        if isinstance(now, Elected):
            self._apply(session, now)
            return True
        if not (now.nothing_pending or now.by_this_process or now.voted) and self.own_plan(session) is not None:
            self.say(f"{now.text}, but this database has since been restored or recreated; joining again")
            session.join_again(now)
            return True
        self.announce(now)
        if session.prefix and not now.voted:
            session.join_with_rest()
            self.interrupts.raise_held()
            return True
        if now.nothing_pending:  # prints Django's usual output and sends its signals
            self.django(idle(self.executor))
        return False

    def announce(self, end: Applied) -> None:
        self.say(end.text)

    def _apply(self, session: Session, elected: Elected) -> None:
        self.database.wake()
        if not elected.settle:
            self._refuse_guesses(elected.view)
        why_not = self.database.fences_outside()
        fenced = not why_not or self.all_atomic(elected.plan.steps)
        if not fenced:
            self.warn(
                f"migrations with atomic = False run unfenced here: {why_not}. Make sure that only one process runs migrate at a time"
            )
        claim = Claim(elected.token, session.me.incarnation, elected.round, fenced, fenced)
        try:
            claimed = self.database.claim(claim, self.rounds.on_blocked == "terminate")
        except (DatabaseError, InterfaceError) as error:
            self.warn(f"this process cannot apply the migrations, so another region will be elected: {words_of(error)}")
            why = coded("DATABASE_ERROR", operation="claim the fence", error=words_of(error), sql_state=state_of(error))
            session.confirm(claim="CLAIM_DECLINED", reason=words_of(error), codedReason=why)
            return
        if not isinstance(claimed, Claimed):
            session.confirm(claim="CLAIM_REFUSED", rowToken=str(claimed.token))
            return
        finding = compare(elected.plan, elected.round, claimed.snapshot, claimed.previous)
        plan = self.own_plan(session) or Plan()
        if finding["kind"] != "KIND_BEGUN":
            self.refuse_interrupted()
        if not elected.recovery and finding["kind"] == "KIND_WHOLE" and plan != elected.plan:
            finding["kind"] = "KIND_OTHER"
        if finding["kind"] == "KIND_NOTHING":
            self._send_signals(session)
        first = session.confirm(claim="CLAIM_COMPLETE", fenced=fenced, finding=finding)
        if first is None:
            return
        if plan.steps != elected.plan.steps[first:]:
            message = "the pending migrations differ from the round's remaining steps; nothing was run"
            session.report("FAILED", message=message, codedMessage=coded("PLAN_DIFFERS"), sessionEnded=True)
            return
        self._run(session, elected, claim, first)

    def _send_signals(self, session: Session) -> None:
        """Every migration is applied, but the round has no outcome: post_migrate may not have completed. Confirming would end the round."""
        self.say("the migrations are applied; running the post_migrate handlers")
        try:
            self.django(idle(self.executor), verbosity=0)
        except Exception as error:
            self.failure = error
            session.confirm(
                claim="CLAIM_DECLINED",
                reason=f"post_migrate failed with {words_of(error)}",
                codedReason=coded_failure("post_migrate", error),
            )
            raise

    def _run(self, session: Session, elected: Elected, claim: Claim, first: int) -> None:
        steps = elected.plan.steps
        run = Run(
            self.database, elected.plan, first, claim, self.who, self.rounds,
            lambda index, step, progress: session.progress(index, len(steps), step, progress), self.warn, lambda index: self._begin(session, index),
        )  # fmt: skip
        self.database.limit_idle(session.lease)
        own_session = self.database.session()
        try:
            executor = limited(self.executor, (step.id for step in session.prefix.steps)) if session.prefix else self.executor
            with self.database.run_lock():
                self.django(run.guarding(executor))
                run.finish()
        except Interrupted as stopped:
            with self.interrupts.hold():
                self._leave(session, elected, claim, own_session, stopped)
            if stopped.signal:
                sys.exit(128 + stopped.signal)
            self.interrupts.go_on()
        except FencedOut as out:
            self.warn("another process has taken over as the applier; this process stops applying, and no action is needed")
            with self.interrupts.hold():
                why = coded("FENCED_OUT", token=out.token)
                session.report("FENCED_OUT", message=str(out), codedMessage=why, rowToken=str(out.token), sessionEnded=True)
        except GateClosed as closed:
            self.say(f"{closed}; the remaining migrations stay pending")
        except _Unasked as unasked:
            raise unasked.why from None  # no migration has failed, so the lease is left to expire
        except (Changed, RunRevoked) as changed:
            self.warn(f"{changed}; this process stops applying, and the daemon decides how the round continues")
            with self.interrupts.hold():
                session.report("CHANGED", message=str(changed), codedMessage=coded("HISTORY_CHANGED"), sessionEnded=True)
        except Lost as lost:
            with self.interrupts.hold():
                why = coded("STEP_PARTLY_APPLIED", step=run.at)
                session.report("INDETERMINATE", message=str(lost), codedMessage=why, failedStep=run.at, stepsDone=run.done)
        except BaseException as error:
            self.failure = error
            with self.interrupts.hold():
                self._failed(session, run, error)
            raise
        else:
            with self.interrupts.hold():
                self._succeeded(session, len(steps))
            self.passed_gate = not self.options.get("vote") and any(step.stage != PRE_DEPLOY for step in steps)

    @staticmethod
    def _begin(session: Session, index: int) -> None:
        try:
            session.begin_step(index)
        except SyzygyError as error:
            raise _Unasked(error) from None

    def _succeeded(self, session: Session, steps: int) -> None:
        try:
            session.report("SUCCEEDED", stepsDone=steps, inTarget=True, sessionEnded=True)
        except Unavailable as error:
            if session.prefix:
                last = session.prefix.steps[-1].id
                raise Unavailable(
                    f"the migrations up to {last} are applied, and the later ones are still pending; {error}. Rerun this command to apply them"
                ) from None
            # The other parties read the outcome from the database.
            self.warn(
                f"the migrations are applied and recorded in the database; could not report that to the daemon: {error}. No action is needed"
            )
            sys.exit(0)

    def _failed(self, session: Session, run: Run, error: BaseException) -> None:
        """Reports the failure. The caller raises the original error, whatever the daemon answers."""
        message, coded_message = run.why(error)
        try:
            session.report("FAILED", message=message, codedMessage=coded_message, failedStep=run.at, stepsDone=run.done, sessionEnded=True)
            session.next()  # fetches the outcome that close() acknowledges
        except SyzygyError as told:
            if not isinstance(told, RoundEnded):
                self.warn(str(told))

    def _leave(self, session: Session, elected: Elected, claim: Claim, own_session: int, stopped: Interrupted) -> None:
        """Waits until the stopped run can change nothing more, and reports its state, so that another process can continue."""
        self.say("stopping")
        self.database.reset(own_session)
        try:
            snapshot = self.database.await_end(claim, 8.0)
        except DatabaseError:
            snapshot = None
        if snapshot is None:
            session.leave(stopped.why)
            return
        finding = compare(elected.plan, elected.round, snapshot, snapshot.claim)
        if finding["kind"] == "KIND_NOTHING":  # that finding would end the round, and post_migrate has not completed
            session.leave(stopped.why, sessionEnded=True)
        else:
            session.leave(stopped.why, sessionEnded=True, finding=finding)
        self.say("left the round; the other regions continue")


class _VoteChanged(Exception):
    pass


class _Unvoted(_Round):
    """Applies migrations that are ready, on behalf of the vote that the region already has."""

    def __init__(self, command: Command, options: Dict[str, Any], rounds: RoundSettings, ready: Ready) -> None:
        changes = {"vote": False, "release": ready.region["voteRelease"], "exits_when_pending": True}
        super().__init__(command, {**options, **changes}, rounds, 1)
        self.executor = limited(self.executor, ready.steps)
        self.regional = {"quorum": ready.quorum}
        self.vote = ready.region

    def manifest(self) -> None:
        """These are not the files of the release that it names."""

    def migrate(self) -> None:
        with suppress(_VoteChanged):
            super().migrate()

    def announce(self, end: Applied) -> None:
        if not end.voted:
            super().announce(end)

    def _apply(self, session: Session, elected: Elected) -> None:
        if not has_same_vote(elected.view, self.vote):
            raise _VoteChanged
        super()._apply(session, elected)


def _last(recent: Tuple[Any, ...]) -> str:
    return str(recent[0].id) if recent else ""
