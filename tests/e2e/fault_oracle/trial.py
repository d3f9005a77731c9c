"""Runs one case: start the applier, inject the fault, let the runs end, lift the fault, rerun."""

import signal
import threading
import time
from contextlib import ExitStack, closing
from dataclasses import dataclass, field

import psycopg

from ..support.postgres import administer
from ..support.processes import BOUND, SLOWNESS, Process, wait_until
from ..support.relay import Chunk
from . import accounts
from .application import Application
from .cases import Case, Fault, Loss, Moment, Route
from .deployment import LEASE_SECONDS, Deployment
from .plans import FIRST_COUNTER, LARGE_FILE_BYTES, LAST_COUNTER, PAUSE_SECONDS, PLANS, Phase
from .state import StepState, broken_rules, is_finished, keeps_promise, read_state

FAILED, OUTCOME_UNKNOWN = 80, 84
_SLACK_SECONDS = 5 * SLOWNESS
_RUN_SECONDS = 1.5 * BOUND
_PATIENCE_SECONDS = PAUSE_SECONDS + LEASE_SECONDS + _SLACK_SECONDS  # of the application
_EXPIRED_COPIES = ", exists \n(select oid from"  # in the query with which a run begins to tidy its copies
_IDLE_WRITERS = """
SELECT FROM pg_locks JOIN pg_stat_activity USING (pid)
WHERE relation = 'accounts'::regclass AND mode <> 'AccessShareLock' AND state = 'idle in transaction'
"""


@dataclass
class Result:
    case: Case
    injected: bool = False  # false if the run ended before it reached the point
    violations: dict[str, str] = field(default_factory=dict)  # the first detail for each broken rule
    exit_codes: dict[str, int] = field(default_factory=dict)
    seconds: float = 0
    output: str = ""


def round_trips_to_test(image: str, kind: str, route: Route) -> range:
    """Measured in a run without a fault: all round trips for the transactional plan and the worker, else those between the outer steps."""
    if kind == "large":
        return range(0)  # its points are positions in the file
    requests: list[Chunk] = []
    plan = PLANS[kind]()
    holding_locks: list[int] = []

    def observe(chunk: Chunk) -> None:
        requests.append(chunk)
        if plan.phase and chunk.ends_reply and chunk.data.endswith(b"T"):  # a transaction is open
            with deployment.connect() as connection:
                holding_locks.extend(chunk.round_trip for _ in connection.execute(_IDLE_WRITERS))

    with closing(Deployment(image, plan, route, observe)) as deployment:
        assert deployment.start_undisturbed().wait() == 0, deployment.site.said()
        with deployment.connect() as connection:
            state = read_state(connection, plan)
        assert keeps_promise(state, plan) and not broken_rules(state), f"{kind}/{route} without a fault: {'; '.join(map(str, state))}"
        assert not holding_locks, f"{kind}/{route} holds row locks after round trips {holding_locks}"
        total = deployment.relay.round_trips
    if kind in ("transactional", Phase.WORKER):
        return range(1, total + 1)
    first = next(chunk.round_trip for chunk in requests if _sends(chunk, FIRST_COUNTER))
    last = total if kind == Phase.QUEUE else next(chunk.round_trip for chunk in requests if _sends(chunk, LAST_COUNTER))
    return range(first + 1, last + 1)


def run_case(image: str, case: Case) -> Result:
    start = time.monotonic()
    with closing(_Trial(image, case)) as trial:
        try:
            trial.run()
        except (AssertionError, psycopg.Error) as error:
            trial.result.violations["the case cannot run"] = f"{type(error).__name__}: {error}"
    trial.result.seconds = time.monotonic() - start
    return trial.result


def _sends(chunk: Chunk, text: str) -> bool:
    return chunk.is_request and text.encode() in chunk.data


class _Trial:
    def __init__(self, image: str, case: Case) -> None:
        self.result = Result(case)
        self._case = case
        self._reached, self._released = threading.Event(), threading.Event()
        self._request_bytes = 0
        self._replication_stalled = False
        self._last_answered = 0
        self._finished_on_old_primary = False
        self._tidied_on_old_primary = False
        self._round_trips_on_old_primary = 0
        self._deployment = Deployment(image, PLANS[case.kind](), case.route, self._observe, case.fault is Fault.FAILOVER)

    def run(self) -> None:
        case, deployment = self._case, self._deployment
        if case.moment is Moment.STATEMENT:
            administer(deployment.site.database, deployment.plan.pause)
        if deployment.standby:
            deployment.standby.catch_up()
            if case.loss is Loss.CLAIM_AND_STEPS:
                self._stall_replication()
        # Behind a pooler the applier cannot tell a silent non-transactional statement from a slow one. Only this flag bounds that wait.
        unobservable = case.fault is Fault.STALE and case.route is Route.POOLED and not deployment.plan.steps[1].transactional
        flags = ["--apply-timeout", "10s"] if unobservable and not deployment.plan.phase else []
        with ExitStack() as stack:
            if deployment.plan.phase:
                teller = accounts.Teller(f"{case.seed} {case.name}")
                application = stack.enter_context(closing(Application(deployment.connect, _PATIENCE_SECONDS, teller)))
                wait_until("the application writes", lambda: application.writes)
            applier = deployment.start_applier(*flags)
            self.result.injected = self._wait_for_point(applier)
            if self.result.injected:
                self._inject(applier)
            self._released.set()
            if not deployment.plan.phase:  # earlier, it would make the applier wait for locks and shift the round trips
                application = stack.enter_context(closing(Application(deployment.connect, _PATIENCE_SECONDS)))
            self._outlast_fault(applier, application)
            deployment.relay.resume()
            self._rerun()
            if deployment.plan.phase in (Phase.QUEUE, Phase.WORKER):
                self._finish_plan()
        if application.was_blocked:
            self._violate("the application stayed blocked")

    def close(self) -> None:
        self._released.set()
        self.result.output = self._deployment.site.said()
        self._deployment.close()

    def _observe(self, chunk: Chunk) -> None:
        """Runs on the relay's threads. Holds the chunk at the case's point until the fault is in place."""
        case = self._case
        self._last_answered = max(self._last_answered, chunk.round_trip if chunk.ends_reply else 0)
        if self._released.is_set():
            return
        self._tidied_on_old_primary |= _sends(chunk, _EXPIRED_COPIES)
        if case.fault is Fault.FAILOVER and case.loss is Loss.STEPS and self._begins_loss(chunk):
            self._stall_replication()
        self._request_bytes += len(chunk.data) if chunk.is_request else 0
        if (
            (case.moment is Moment.REQUEST and chunk.is_request and chunk.round_trip == case.number)
            or (case.moment is Moment.REPLY and chunk.ends_reply and chunk.round_trip == case.number)
            or (case.moment is Moment.PERCENT and self._request_bytes > LARGE_FILE_BYTES * case.number // 100)
        ):
            self._reached.set()
            self._released.wait()

    def _begins_loss(self, chunk: Chunk) -> bool:
        if self._deployment.plan.phase:
            return chunk.is_request and chunk.round_trip >= self._case.first_lost_round_trip
        return _sends(chunk, FIRST_COUNTER)

    def _stall_replication(self) -> None:
        standby = self._deployment.standby
        if standby and not self._replication_stalled:
            self._replication_stalled = True
            standby.catch_up()
            standby.link.silence()

    def _wait_for_point(self, applier: Process) -> bool:
        with self._deployment.connect() as connection:

            def reached() -> bool:
                if self._case.moment is Moment.STATEMENT:
                    sleeping = "SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
                    return bool(connection.execute(sleeping).fetchall())
                return self._reached.is_set()

            wait_until("the applier reaches the point or ends", lambda: not applier.running() or reached())
            return applier.running()

    def _inject(self, applier: Process) -> None:
        deployment = self._deployment
        match self._case.fault:
            case Fault.CUT:
                deployment.relay.cut()
            case Fault.STALE:
                deployment.relay.silence(new_connections=False)
            case Fault.SILENCE | Fault.DELAY:
                deployment.relay.silence()
            case Fault.FREEZE:
                applier.popen.send_signal(signal.SIGSTOP)
            case Fault.KILL:
                applier.stop(signal.SIGKILL)
            case Fault.CRASH:
                deployment.crash()
                deployment.server.start()
            case Fault.FAILOVER:
                self._finished_on_old_primary = self._has_last_step_run()
                deployment.crash()
                self._round_trips_on_old_primary = deployment.relay.round_trips
                deployment.promote_standby()

    def _outlast_fault(self, applier: Process, application: Application) -> None:
        """A silence lasts until the applier has ended, and a freeze or delay until its lease is over and the successor has ended."""
        held = self.result.injected and self._case.fault in (Fault.FREEZE, Fault.DELAY)
        killed = self.result.injected and self._case.fault is Fault.KILL
        runs = {} if held or killed else {"applier": applier}
        if self.result.injected and self._case.has_successor:
            runs["successor"] = self._deployment.start_successor()
        lease_over = time.monotonic() + PAUSE_SECONDS + 2 * LEASE_SECONDS
        self._wait_for(runs)
        if held:
            time.sleep(max(0, lease_over - time.monotonic()))
            writes = application.writes
            wait_until("the application writes or gives up", lambda: application.writes > writes or application.was_blocked)
            applier.popen.send_signal(signal.SIGCONT)
            self._deployment.relay.resume()
            self._wait_for({"applier": applier})

    def _rerun(self) -> None:
        deployment, plan = self._deployment, self._deployment.plan
        code = self._run_undisturbed("rerun")
        if code == FAILED and self.result.exit_codes.get("successor") == FAILED != self.result.exit_codes.get("applier"):
            code = self._run_undisturbed("second rerun")  # each party receives the failure of a round once
        # A pooler cannot hold the session lock that fences a non-transactional step.
        needs_operator = not plan.steps[1].transactional and (not plan.resumable or self._case.route is Route.POOLED)
        if code == OUTCOME_UNKNOWN and needs_operator:
            self._wait_for_sessions()
            step = self._check_state()[1]
            if not plan.resumable and not step.complete and not step.untouched:
                return  # the operator would have to finish or undo the step by hand
            if code := deployment.resolve("succeeded" if step.complete else "failed"):
                self._violate("resolve failed", f"exit {code}")
                return
            code = self._run_undisturbed("run after resolve")
            if code == FAILED:  # with steps still pending, resolve ends the round as failed
                code = self._run_undisturbed("second run after resolve")
        if code:
            self._violate("a rerun did not complete", f"exit {code}")
        self._wait_for_sessions()
        self._check_state()

    def _finish_plan(self) -> None:
        """Runs what the command under test leaves: the background backfill, and then the step that depends on it."""
        for start in (self._deployment.start_worker, self._deployment.start_remaining_steps):
            code = start().wait(_RUN_SECONDS)
            state = self._check_state()
            if code or not is_finished(state[:2]):
                break
        if code or not is_finished(state):
            self._violate("the plan could not be finished", f"exit {code}; {'; '.join(map(str, state))}")

    def _wait_for_sessions(self) -> None:
        """Lets a request that was delivered late run to its end."""
        busy = (
            "SELECT FROM pg_stat_activity WHERE backend_type = 'client backend' AND state <> 'idle' "
            f"AND pid <> pg_backend_pid() AND application_name <> '{Application.NAME}'"
        )
        with self._deployment.connect() as connection:
            wait_until("the sessions of the runs end", lambda: not connection.execute(busy).fetchall())

    def _run_undisturbed(self, name: str) -> int | None:
        self._wait_for({name: self._deployment.start_undisturbed()})
        return self.result.exit_codes.get(name)

    def _wait_for(self, runs: dict[str, Process]) -> None:
        """Checks each run as soon as it ends, before another one can make its exit code true."""
        deadline = time.monotonic() + _RUN_SECONDS
        while runs and time.monotonic() < deadline:
            for party in [party for party, run in runs.items() if not run.running()]:
                self._check_exit(party, runs.pop(party).wait())
            time.sleep(0.01)
        for party, run in runs.items():
            self._violate("a run did not end", f"the {party} still ran after {_RUN_SECONDS:g} s")
            run.stop(signal.SIGKILL)

    def _check_exit(self, party: str, code: int) -> None:
        self.result.exit_codes[party] = code
        if code < 0:
            self._violate("a run crashed", f"the {party} ended with signal {-code}")
        if code != 0:
            return
        state = self._check_state()
        # An asynchronous failover may lose a finished plan. The applier cannot know, unless it has talked to the new primary
        # before its result was final. The tidying of copies comes after that.
        could_know = self._last_answered > self._round_trips_on_old_primary and not self._tidied_on_old_primary
        excused = party == "applier" and self._finished_on_old_primary and not could_know
        if not keeps_promise(state, self._deployment.plan) and not excused:
            self._violate("exit 0 was false", f"{party}; {'; '.join(map(str, state))}")

    def _has_last_step_run(self) -> bool:
        plan = self._deployment.plan
        with self._deployment.connect() as connection:
            return bool(connection.execute(plan.steps[plan.promised - 1].effects[0]).fetchall()[0][0])

    def _check_state(self) -> list[StepState]:
        with self._deployment.connect() as connection:
            state = read_state(connection, self._deployment.plan)
        for rule in broken_rules(state):
            self._violate(rule, "; ".join(map(str, state)))
        return state

    def _violate(self, rule: str, detail: str = "") -> None:
        self.result.violations.setdefault(rule, detail)
