"""``manage.py migrate --quorum N`` as a Syzygy round. It extends django-syzygy's command if that is installed, and otherwise Django's.

Without the setting ``SYZYGY`` (or the variable ``SYZYGY_TARGET``) it runs that command without a round or a fence.
"""

import os
import sys
import time
from contextlib import nullcontext, redirect_stdout
from typing import TYPE_CHECKING, Any, Dict, List, Mapping, Optional, Sequence, Set, Union

from django.conf import settings
from django.core import mail
from django.core.management.base import CommandParser, OutputWrapper
from django.core.management.commands import migrate as django_migrate
from django.db import DatabaseError, connections
from django.db.migrations.executor import MigrationExecutor

from syzygy_client.analysis.stage import config as stage_config
from syzygy_client.applying.dropped_keeper import Keeper
from syzygy_client.applying.executor import WAITING, Lost, Run
from syzygy_client.applying.migrating import (
    CHANGES_MAX,
    CLIENT_VERSION,
    STAGED,
    Migrate,
    configured,
    is_pre_deploy,
    pre_deploy_options,
    trying,
    voting,
    watching,
)
from syzygy_client.applying.observed import rehearsal, report
from syzygy_client.applying.observed.observer import Observer
from syzygy_client.applying.offending_rows import explain_rows
from syzygy_client.applying.old_code.keeping import drop_kept, has_kept
from syzygy_client.applying.pre_deploy import PreDeployOption, guessed_steps, step_stages
from syzygy_client.applying.readiness import IS_PART_OF_CHECK, check_pending
from syzygy_client.applying.round import Round
from syzygy_client.applying.run_mode import RunMode
from syzygy_client.applying.unfenced import waiting_for_locks
from syzygy_client.base import other_commands
from syzygy_client.base.interrupts import Interrupted, Interrupts, unmasked
from syzygy_client.base.patching import replaced
from syzygy_client.base.tenants_backend import has_tenants
from syzygy_client.daemon import regions, round_rules
from syzygy_client.daemon.http_client import Daemon, segment
from syzygy_client.daemon.plan import POST_DEPLOY, PRE_DEPLOY, UNKNOWN, Plan
from syzygy_client.daemon.progress import Progress
from syzygy_client.database.column_defaults import preserving_defaults
from syzygy_client.database.fence import Changed, FenceDenied, Target, Unfinished
from syzygy_client.database.step_guard import is_guarded
from syzygy_client.errors import ConfigurationError, Refused, RoundEnded
from syzygy_client.judging.checks import without_verdicts
from syzygy_client.operations import CreateIfMissing
from syzygy_client.settings import BARRIER, ROUNDS, RoundSettings, without_target

if TYPE_CHECKING:
    from syzygy_client.tenants.fleet import Fleet

if STAGED:
    from syzygy.management.commands import migrate as staged_migrate
    from syzygy.management.commands.migrate import Command as _Base
else:
    _Base = type("_Base", (PreDeployOption, django_migrate.Command), {})

UNCOORDINATED = {"quorum": 1, "release": "", "vote": False, "deployed": False, "hold": None, "ignore_gate": True}
WAIT_POLL_SECONDS = 1.0


class Command(_Base):
    _creations: Sequence[CreateIfMissing] = ()  # of the migrations that this run has applied
    _keeper: Optional[Keeper] = None
    _fleet: "Optional[Fleet]" = None
    _applying: Any = None  # the migration that has begun and not ended

    def __new__(cls, *args: Any, **named: Any) -> Any:
        # Django loads a command without arguments. A caller that passes streams, as django-tenants does for each schema, wants this class.
        chosen = other_commands.migrate_command(cls) if cls is Command and not (args or named) else cls
        return object.__new__(chosen) if issubclass(chosen, cls) else chosen()

    def add_arguments(self, parser: CommandParser) -> None:
        super().add_arguments(parser)
        if not STAGED:
            parser.add_argument("--quorum", type=int, default=1, help="Number of regions that must join before migrations are applied.")
            parser.add_argument(
                "--quorum-timeout", type=int, default=1800, help="Seconds to wait for the other regions and for the outcome."
            )
        parser.add_argument(
            "--post-deploy",
            action="store_true",
            help="Apply only the migrations that need the old code to have stopped; with regions, that is the default. With --check: fail for them too.",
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
            help="This pipeline has deployed the release, so vote. From then on, only such a run votes in this region. Never pass it on a schedule.",
        )
        parser.add_argument(
            "--vote-for",
            help="How long the vote remains valid. Default: with --deployed, until it is replaced; else 7 days after the release last ran.",
        )
        parser.add_argument(
            "--hold",
            help="Delay a post-deploy migration for this long after the last instance of a release that lacks it has stopped [0].",
        )
        parser.add_argument(
            "--ignore-gate", action="store_true", help="Without a quorum: apply post-deploy migrations without asking the release gate."
        )
        parser.add_argument(
            "--allow-incompatible",
            action="store_true",
            help="With --pre-deploy or --wait: only warn if the release lacks a post-deploy migration that is applied.",
        )
        parser.add_argument(
            "--wait",
            action="store_true",
            help="Apply nothing; wait until another process has applied these migrations, for at most --quorum-timeout. Needs no daemon.",
        )
        parser.add_argument(
            "--keep-dropped-limit", metavar="SIZE", help="With SYZYGY_KEEP_DROPPED: the largest copy of a dropped table or column [1GB]."
        )
        parser.add_argument(
            "--discard-dropped",
            action="append",
            metavar="NAME",
            help="Keep no copy of this table or TABLE.COLUMN, as the database names it. Repeat it, or separate names with commas.",
        )
        parser.add_argument(
            "--without-values",
            action="append",
            metavar="NAME",
            help="Deploy although this taken-back table or TABLE.COLUMN is not restored. It then holds for every region, and the copy stays.",
        )
        parser.add_argument(
            "--rehearse",
            action="store_true",
            help="Apply both stages to a copy that has the schema syzygy_rehearsal, and report their times, locks and rows. Needs no daemon.",
        )
        parser.add_argument(
            "--output",
            choices=("text", "json", "markdown"),
            default="text",
            help="The format of the report; markdown needs --rehearse. With json or --rehearse, progress goes to standard error [text].",
        )
        parser.set_defaults(**{name: regions.Default(parser.get_default(name)) for name in ("quorum", "quorum_timeout")})

    def handle(self, *args: Any, **options: Any) -> None:
        if options.get("only_signals"):  # for a tenant that has been migrated
            django_migrate.Command.handle(self, *args, **options)
            return
        rounds = configured(os.environ)
        output, rehearses = options.get("output", "text"), bool(options.get("rehearse"))
        steps: List[report.StepReport] = []
        if options.get("post_deploy") and is_pre_deploy(options):
            raise ConfigurationError("--pre-deploy and --post-deploy cannot be combined; remove one of them")
        if rehearses:
            rehearsal.require_copy(connections[options["database"]], options)
        elif output == "markdown":
            raise ConfigurationError("--output markdown needs --rehearse; add it, or use --output json")
        elif output != "json":
            return self._migrate(args, options, rounds, steps)
        has_failed = True
        try:
            with replaced(self, "stdout", OutputWrapper(self.stderr._out)), redirect_stdout(sys.stderr):
                (self._rehearse if rehearses else self._migrate)(args, {**options, "stdout": self.stderr._out}, rounds, steps)
            has_failed = False
        finally:
            self.stdout.write(report.formatted(steps, output, rehearses, has_failed, self._fleet.counts() if self._fleet else None))

    def _rehearse(
        self, args: Sequence[Any], options: Dict[str, Any], rounds: Optional[RoundSettings], steps: List[report.StepReport]
    ) -> None:
        """Runs the commands of the project's pipeline. Without stages, that is one plain migrate."""
        runs: List[Dict[str, Any]] = [{}]
        if options.get("post_deploy"):
            runs = [{"rehearsed_stage": POST_DEPLOY}]
        elif not is_pre_deploy(options) and (STAGED or stage_config.enabled() or (rounds and rounds.regions)):
            runs = [pre_deploy_options(), {"rehearsed_stage": POST_DEPLOY, "skip_checks": True}]
        self.stderr.write("syzygy: warning: Python code, foreign tables and subscriptions can reach real systems from this copy")
        with rehearsal.confined_to_copies(connections[options["database"]]), rehearsal.withholding_errors(steps):
            for run in runs:
                self._migrate(args, {**options, **UNCOORDINATED, **run}, rounds and rehearsal.without_daemon(rounds), steps)

    def _migrate(
        self, args: Sequence[Any], options: Dict[str, Any], rounds: Optional[RoundSettings], steps: List[report.StepReport]
    ) -> None:
        if options.get("check_unapplied") and not options.get(IS_PART_OF_CHECK):
            return check_pending(lambda changed: self._migrate(args, changed, rounds, steps), options, rounds, self.stderr)
        if rounds and rounds.regions and not options.get("ignore_gate"):
            options["post_deploy"] = False  # a region votes only for a deployed release, and a later release must not stop the schedule
        quorum = options.get("quorum") or 1
        if rounds is None and quorum > 1 and not STAGED and hasattr(settings, BARRIER):
            raise ConfigurationError(
                f"{BARRIER} is used only by django-syzygy, which is not installed. For --quorum {quorum}, replace it with "
                f'{ROUNDS} = {{"url": "http://127.0.0.1:7410", "target": "orders-prod", "party": "eu-west"}}, which uses the Syzygy daemon'
            )
        if rounds is None and quorum > 1 and not STAGED:
            raise ConfigurationError(
                f'--quorum {quorum} needs a target: {ROUNDS} = {{"target": "orders-prod", "party": "eu-west"}}, or SYZYGY_TARGET'
            )
        if options.get("deployed"):
            if is_pre_deploy(options):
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
        fleet = self._fleet = self._fleet_for(options, rounds, steps)
        if fleet is None:
            return self._migrate_schema(args, options, rounds, steps)
        with fleet.running():
            if not RunMode.of(options).only_reads and fleet.skips_lead():
                return fleet.migrate_selected()
            self._migrate_schema(args, options, rounds or without_target(), steps)
            fleet.conclude()

    def _fleet_for(self, options: Dict[str, Any], rounds: Optional[RoundSettings], steps: List[report.StepReport]) -> "Optional[Fleet]":
        """None unless the public schema of django-tenants leads its tenants. Completes the options."""
        if not has_tenants(connections[options["database"]]):
            return None
        from syzygy_client.tenants import fleet, lead, routes

        if not routes.is_led(connections[options["database"]], options):
            return None
        options.update({**routes.our_defaults(), **options})
        if rounds is None and options["quorum"] > 1:
            raise ConfigurationError(f"with django-tenants, --quorum needs the setting {ROUNDS} instead of {BARRIER}")
        options.update({} if rounds else {"release": ""})
        led = options["fleet"] = fleet.Fleet(lead.Lead(self, options, rounds or without_target(), steps))
        return led

    def _migrate_schema(
        self, args: Sequence[Any], options: Dict[str, Any], rounds: Optional[RoundSettings], steps: List[report.StepReport]
    ) -> None:
        quorum, is_coordinated = options.get("quorum") or 1, voting(options) or self._fleet
        # Django's test runner creates its databases with this command. A test with a quorum backend keeps using it.
        in_test = hasattr(mail, "outbox") and not is_coordinated and (quorum <= 1 or (STAGED and hasattr(settings, BARRIER)))
        nested = is_guarded(connections[options["database"]])
        mode = RunMode.of(options)
        applies = not (nested or in_test or mode.only_reads)
        keeper = self._keeper = Keeper(self, options, rounds, is_used=applies)
        observer = options["observer"] = Observer(self, options, rounds, steps, is_used=applies)
        if applies and rounds is None and quorum > 1 and hasattr(settings, BARRIER):
            rehearsal.refuse_copy(connections[options["database"]], options)
        if rounds is None or nested or mode.looks_only or (in_test and not mode.waits):
            is_swapped = STAGED and is_pre_deploy(options)  # django-syzygy then installs an executor of its own
            module, name = (staged_migrate, "PreDeployMigrationExecutor") if is_swapped else (django_migrate, "MigrationExecutor")
            executor = keeper.unfenced(watching(getattr(module, name), self, options), is_pre_deploy(options))
            with replaced(module, name, trying(observer.unfenced(executor, is_pre_deploy(options)), self, options)):
                super().handle(*args, **options)
            if not nested and _has_kept_to_drop(options):
                keeper.dropping_kept(lambda: drop_kept(connections[options["database"]]))
        elif mode.waits:
            _Waiter(self, options, rounds).wait()
        else:
            self._migrate_target(options, rounds)
        if not (nested or mode.looks_only or in_test):
            keeper.require_restores(is_pre_deploy(options))
        if is_pre_deploy(options):
            keeper.warn_about_pending()
        keeper.remove_expired()
        observer.finish()

    def _migrate_target(self, options: Dict[str, Any], rounds: RoundSettings) -> None:
        if rounds.regions and not options.get("ignore_gate", True):
            options.update(regions.implied_options(rounds, options, is_pre_deploy(options)))
        quorum = options.get("quorum") or 1
        way: Union[_Alone, Round] = Round(self, options, rounds, quorum) if quorum > 1 or voting(options) else _Alone(self, options, rounds)
        with way.reporting_database_errors():
            way.connection.ensure_connection()
        if isinstance(way, _Alone) and way.needs_gate():
            stages, way = way.stages, Round(self, options, rounds, 1)
            way.stages = stages
        way.relay_unreported()
        with way.advising(), self._fleet.following() if self._fleet else nullcontext():
            if not (isinstance(way, Round) and options.get("checks_rollout")) or way.may_vote():
                way.migrate()
        way.keeper.advise_after_revert()
        if options.get("checks_release") or (way.pre_deploy and way.guards_old_code() and not options.get("fake")):
            way.refuse_incompatible()
        if not way.has_only_waited and _has_kept_to_drop(options):
            way.drop_kept()

    def execute(self, *args: Any, **options: Any) -> Any:
        # A post-deploy migration must not lose the default of a column that a later one removes.
        with preserving_defaults(connections[options["database"]]) if stage_config.enabled() else nullcontext():
            try:
                return super().execute(*args, **options)
            except DatabaseError as error:
                if self._applying is not None:
                    explain_rows(connections[options["database"]], self._applying, error)
                raise
            finally:  # also if a later migration fails, because a rerun would not create them again
                creations, self._creations = self._creations, ()
                if any(one.created for one in creations):
                    Keeper(self, options, configured(os.environ), is_used=True).mention_created(creations)

    def migration_progress_callback(self, action: str, migration: Any = None, fake: bool = False) -> None:
        super().migration_progress_callback(action, migration, fake)
        if action in ("apply_start", "apply_success"):
            self._applying = migration if action == "apply_start" else None
        if action == "apply_start" and not fake and self._keeper:
            self._keeper.note_take_back(migration)
        if action == "apply_success" and not fake:
            self._creations = [*self._creations, *(one for one in migration.operations if isinstance(one, CreateIfMissing))]

    def check(self, *args: Any, **named: Any) -> None:
        with without_verdicts():
            super().check(*args, **named)


def _has_kept_to_drop(options: Mapping[str, Any]) -> bool:
    """Whether this command is the post-deploy stage of all apps, and something was kept for old code."""
    mode = RunMode.of(options)
    is_partial = STAGED or mode.looks_only or mode.fakes or options.get("pre_deploy") or options.get("app_label")
    fleet = options.get("fleet")
    if is_partial or (fleet and not fleet.is_level):
        return False
    connection = connections[options["database"]]
    if not (has_kept(connection) or (fleet and fleet.leftovers.has_kept())):
        return False
    return not (options.get("post_deploy") and _has_pending(connection))


def _has_pending(connection: Any) -> bool:
    executor = MigrationExecutor(connection)
    return bool(executor.migration_plan(executor.loader.graph.leaf_nodes()))


class _Waiter(Migrate):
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
                                round_rules.EXIT_NO_QUORUM,
                            )
                        time.sleep(WAIT_POLL_SECONDS)
                if self.release:
                    self.refuse_incompatible(record=True)
        except Interrupted as stopped:
            sys.exit(128 + stopped.signal)
        self.say("no migration is pending")


class _Alone(Migrate):
    """Without a quorum: waits for no other party. The fence still prevents applying a migration twice."""

    def __init__(self, command: Command, options: Dict[str, Any], rounds: RoundSettings) -> None:
        super().__init__(command, options, rounds)
        self.told = ""
        self.ungated: Set[str] = set()  # the migrations that skip the gate because they are pre-deploy
        # Without our options, the caller is another command.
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
            return self._apply_unfenced()
        try:
            with self.reporting_database_errors():
                self.target.prepare()
        except FenceDenied as error:
            self.warn(f"these migrations run unfenced: {error}. Make sure that only one process runs migrate at a time")
            return self._apply_unfenced()
        with Interrupts(self.cancel) as interrupts:
            try:
                with unmasked(), self.target.run_lock():
                    self._apply(self.target)
            except Interrupted as stopped:
                with interrupts.hold():
                    self.connection.close()
                sys.exit(128 + stopped.signal)

    def _apply_unfenced(self) -> None:
        executor = waiting_for_locks(self.executor, self.rounds, self.warn)
        self.django(self.observer.unfenced(self.keeper.unfenced(executor, self.pre_deploy), self.pre_deploy))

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
            guards_old_code = self.pre_deploy or self.guards_old_code()
            run = Run(
                target,
                plan or Plan(),
                0,
                None,
                self.who,
                self.rounds,
                self._progress,
                self.warn,
                self.keeper,
                self.observer,
                guards_old_code,
                with_tenants=self.fleet and self.fleet.step,
            )
            try:
                self.django(run.guarding(self.executor))
                run.finish()
            except Unfinished as unfinished:
                raise RoundEnded(str(unfinished), round_rules.EXIT_INDETERMINATE) from None
            except Changed as changed:
                self.say(f"{changed}; planning again")
                continue
            except Lost as lost:
                raise RoundEnded(f"{lost}. Inspect the database before you rerun this command", round_rules.EXIT_INDETERMINATE) from lost
            if plan or announces:
                self._tell_daemon(target, is_done=True)
            return
        raise RoundEnded(
            "another process keeps applying and reverting migrations; stop it, then rerun this command", round_rules.EXIT_DISAGREE
        )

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
            body.update(release=self.release, manifest=manifest, preDeploy=self.pre_deploy, clientVersion=CLIENT_VERSION)
        try:
            Daemon(self.rounds.link).ask(f"/v1/targets/{segment(self.target_name)}/join", body, patience=2.0)
            target.bind()
        except Exception as error:  # waiting parties also poll the database
            if isinstance(error, Refused) and error.reason == "STAGE_DIFFERS" and not is_done:
                raise
            if is_done:
                self.warn(
                    f"could not report the result to the daemon: {error}. The migrations are applied, and waiting regions will see that in the database"
                )
