"""``migrate`` as a party of a round: it joins, and applies the migrations if it is elected."""

import socket
import sys
from contextlib import suppress
from typing import Any, Dict, List, Optional, Set

from django.core.management.base import BaseCommand
from django.db.utils import DatabaseError, InterfaceError

from ..base.interrupts import Interrupted, Interrupts, unmasked
from ..daemon import regions, round_rules
from ..daemon.coded_message import coded
from ..daemon.http_client import Daemon, Message
from ..daemon.plan import DOWN, PRE_DEPLOY, Plan, Step
from ..daemon.progress import Progress
from ..daemon.region_vote import Ready, has_same_vote, has_voted, may_be_unseen_rollback, other_releases, ready_migrations
from ..daemon.relay import InstanceRelay
from ..daemon.round_state import Claim, Snapshot, compare
from ..daemon.session import Applied, Elected, GateClosed, Pending, RunRevoked, Session
from ..database.applier_wait import WaitExpired
from ..database.backends import state_of
from ..database.fence import Changed, Claimed, FencedOut, Name, Target, words_of
from ..errors import ConfigurationError, RoundEnded, SyzygyError, Unavailable
from ..settings import BARRIER, RoundSettings
from .executor import DjangoPlan, Lost, Run, coded_failure, files_of, idle, is_restartable, limited
from .migrating import CLIENT_VERSION, Migrate, voting
from .pre_deploy import guessed_steps, pending_stages, refuse_guesses
from .unnoticed import is_unnoticed


class _Unasked(Exception):
    """The release gate could not be asked. A migration's own code may raise `why` too, and that is a failure."""

    def __init__(self, why: SyzygyError) -> None:
        self.why = why
        super().__init__(str(why))


class Round(Migrate):
    """With a quorum: joins the round, and applies the migrations if elected or waits for the outcome."""

    is_round = True

    def __init__(self, command: BaseCommand, options: Dict[str, Any], rounds: RoundSettings, quorum: int) -> None:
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
        self.regional: Message = (
            {"quorum": {"roster": list(options["roster"])}} if options.get("roster") else {}
        )  # fields of the join request
        self.bound = False
        self.guesses: Optional[DjangoPlan] = None
        self.session: Optional[Session] = None
        self.interrupts = Interrupts(self.cancel)

    def _view(self) -> Message:
        return regions.view_of(self.rounds.link, self.target_name, self.options["quorum_timeout"])

    def may_vote(self) -> bool:
        """Whether the region runs this release or has deployed it. If not, applies the migrations that are ready without its vote."""
        link, deployed = self.rounds.link, bool(self.options.get("deployed"))
        self.plan()
        with self.reporting_database_errors():
            self.database.prepare()
            self.refuse_interrupted()
        # Scheduled runs with nothing to do must not pile up while the store is down.
        view = self._view() if self.planned else regions.view_of(link, self.target_name)
        rollout = regions.checked_rollout(link, view, self.release, deployed)
        if rollout.obstacle:
            was_pending = bool(self.planned)
            self._act_without_vote(view, deployed)
            if was_pending and not self.planned:  # the earlier votes were enough, so there is nothing to advise
                return False
        pending = [str(migration) for migration, _ in self.planned]
        waits = bool(pending) and not self.options["exits_when_pending"]
        may_be_schedule = rollout.obstacle and not deployed and not waits and has_voted(view, self.party)
        # This command exits 0 with migrations pending, which a pipeline must not take for the step before its deployment.
        if pending and not may_be_schedule and (early := self._leading_pre_deploy(pending)):
            raise RoundEnded(
                f"{early} is pre-deploy and pending. Run migrate --pre-deploy, deploy the release, then rerun this command. "
                "If no old code is running, migrate --ignore-gate applies both stages",
                round_rules.EXIT_PLAN,
            )
        if rollout.obstacle and waits:
            self.say(f"waiting until {self.party} is running {self.release}")
            timeout = self.options["quorum_timeout"]
            rollout = regions.await_rollout(link, self.target_name, self.release, deployed, timeout, self._apply_ready)
            pending = [str(migration) for migration, _ in self.planned]
        if not rollout.obstacle:
            self.regional.update({"unattended": True} if rollout.has_reports else {})
            return True
        text = f"not voting, because {rollout.obstacle}" + (f"\nStill pending: {', '.join(pending)}" if pending else "")
        if waits and pending:
            raise RoundEnded(f"timed out after {self.options['quorum_timeout']} s: {text}", round_rules.EXIT_GATE)
        self.say(text)
        return False

    def _leading_pre_deploy(self, pending: List[str]) -> Optional[str]:
        """The first pending migration, if it is pre-deploy. Those that the region's ``--pre-deploy`` may have deferred do not count."""
        stages = pending_stages(self.connection, self.loader)
        first = next((step for step in pending if step in stages), None)
        return first if first and stages[first] == PRE_DEPLOY else None

    def _act_without_vote(self, view: Message, deployed: bool) -> None:
        link = self.rounds.link
        if deployed and may_be_unseen_rollback(view, self.party, self.release) and (manifest := self.manifest()):
            regions.end_vote_for_others(link, self.target_name, manifest, self.options["quorum_timeout"])
            view = self._view()
        self._apply_ready(view)

    def _apply_ready(self, view: Message) -> bool:
        """Applies the migrations that need no new vote. Returns whether any are still pending."""
        ready = ready_migrations(view, self.party, {file.id: file.content for file in files_of(self.disk)}, self.rounds.regions)
        if ready and (steps := self._applicable(set(ready.steps))):
            unvoted = _Unvoted(self.command, self.options, self.rounds, ready._replace(steps=steps), self.relay)
            unvoted.migrate()
            self.has_only_waited = unvoted.has_only_waited
            self.plan()
        return bool(self.planned)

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
                        "clientVersion": CLIENT_VERSION,
                        "release": self.release,
                        "preDeploy": self.pre_deploy,
                        **voting(self.options),
                        **self.regional,
                    },
                    exits_when_pending=bool(self.options.get("exits_when_pending")),
                    relay=self.relay,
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
            self._refuse_guesses(self._view())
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
        now = session.next()
        if isinstance(now, Elected):
            self._apply(session, now)
            return True
        if not (now.nothing_pending or now.by_this_process or now.voted) and self.own_plan(session) is not None:
            self.say(f"{now.text}, but this database has since been restored or recreated; joining again")
            session.join_again(now)
            return True
        self.announce(now)
        if not (now.nothing_pending or now.voted):
            self.has_only_waited = not now.by_this_process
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
            claimed = self.database.claim(claim)
        except WaitExpired:
            session.confirm(claim="CLAIM_DECLINED", reason="blocked while claiming the fence", codedReason=coded("CLAIM_BLOCKED"))
            raise
        except (DatabaseError, InterfaceError) as error:
            self.warn(f"this process cannot apply the migrations, so another region will be elected: {words_of(error)}")
            why = coded("DATABASE_ERROR", operation="claim the fence", error=words_of(error), sql_state=state_of(error))
            session.confirm(claim="CLAIM_DECLINED", reason=words_of(error), codedReason=why)
            return
        if not isinstance(claimed, Claimed):
            session.confirm(claim="CLAIM_REFUSED", rowToken=str(claimed.token))
            return
        finding = compare(elected.plan, elected.round, self._without_restartable_mark(elected, claimed), claimed.previous)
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

    def _without_restartable_mark(self, elected: Elected, claimed: Claimed) -> Snapshot:
        """Returns the claim's snapshot, after forgetting that a lost applier has begun a migration which is safe to repeat."""
        begun = (step for step in elected.plan.steps if claimed.snapshot.unfinished(step.id))
        for step in begun if claimed.previous.fenced and not elected.settle else ():
            migration = self.disk.get(self.names(step.id)[0])
            if migration and is_restartable(migration, step.direction == DOWN, self.database.database):
                self.database.forget_mark(step)
                return self.database.snapshot(elected.round)
        return claimed.snapshot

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
            lambda index, step, progress: session.progress(index, len(steps), step, progress), self.warn,
            self.keeper, self.observer, self.pre_deploy or self.guards_old_code(), lambda index: self._begin(session, index, steps[index]),
            self.fleet and self.fleet.step,
        )  # fmt: skip
        self.database.limit_idle(session.lease)
        own_session = self.database.session()
        try:
            executor = limited(self.executor, (step.id for step in session.prefix.steps)) if session.prefix else self.executor
            with unmasked(), self.database.run_lock():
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

    def _begin(self, session: Session, index: int, step: Step) -> None:
        migration = self.disk.get(self.names(step.id)[0]) if step.direction != DOWN and step.stage != PRE_DEPLOY else None
        unnoticed = migration is not None and is_unnoticed(migration, self.connection)
        try:
            session.begin_step(index, unnoticed)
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


class _Unvoted(Round):
    """Applies migrations that are ready, on behalf of the vote that the region already has."""

    def __init__(self, command: BaseCommand, options: Dict[str, Any], rounds: RoundSettings, ready: Ready, relay: InstanceRelay) -> None:
        changes = {"vote": False, "release": ready.region["voteRelease"], "exits_when_pending": True}
        super().__init__(command, {**options, **changes}, rounds, 1)
        self.executor = limited(self.executor, ready.steps)
        self.regional = {"quorum": ready.quorum}
        self.vote, self.relay = ready.region, relay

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
