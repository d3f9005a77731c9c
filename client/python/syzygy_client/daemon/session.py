"""The HTTP client of the round protocol for one process, from reading the pending migrations to learning the outcome.

The main thread drives it: :meth:`Session.next` returns an election or the outcome. An elected process claims the target, calls
:meth:`~Session.confirm`, runs the migrations, and calls :meth:`~Session.report` or :meth:`~Session.leave`. A background thread renews the
lease, reports progress, and interrupts a run that must stop. The timeout bounds every wait, but never a run.
"""

import random
import threading
import time
import uuid
from dataclasses import dataclass, field, replace
from typing import Callable, List, Optional, Tuple
from urllib.parse import quote

from ..errors import Refused, RoundEnded, SyzygyError, Unavailable
from . import round_rules
from .http_client import BACKOFF_SECONDS, Daemon, Message, Trouble, printable, segment
from .plan import Plan
from .progress import Progress
from .region_vote import why_uncounted
from .relay import InstanceRelay

REREAD_SECONDS = 30.0  # how often a waiting process checks that its plan is still current
WATCH_SECONDS = 5.0  # the longest that one request waits for a change
LEAVE_SECONDS = 2.0
REPORT_SECONDS = 600.0  # how long a report is retried while the daemon is unreachable
HURRIED_SECONDS = 10.0  # the same after a signal
QUIET_SECONDS = 60.0  # CI systems kill silent jobs
ASK_AGAIN_SECONDS = 1.0  # while the release gate waits for the sidecars
REJOIN_SECONDS = 10.0  # for the join with a prefix, and for the one with the rest, even after the timeout
LATE_PREFIXES_MAX = 3  # followed after the timeout without one succeeding; the next offer ends the wait

if hasattr(time, "CLOCK_BOOTTIME"):

    def now() -> float:
        """Includes time in suspend, during which a lease keeps expiring."""
        return time.clock_gettime(time.CLOCK_BOOTTIME)

else:
    now = time.monotonic


@dataclass(frozen=True)
class Pending:
    """One snapshot of the target. `plan` is None if nothing is pending."""

    plan: Optional[Plan]
    binding: Message
    snapshot: Message
    manifest: Optional[Message] = None


@dataclass(frozen=True)
class Elected:
    """Claim the target with `token`, compare with the steps of `round`, then confirm."""

    token: int
    settle: bool  # compare only; it will not be told to proceed
    round: str
    plan: Plan
    recovery: bool
    view: Message = field(default_factory=dict)  # of the target, at the election


@dataclass(frozen=True)
class Applied:
    """A successful end. With `voted`, nothing is applied yet, and this process need not wait."""

    text: str
    by_this_process: bool = False
    nothing_pending: bool = False
    voted: bool = False


class GateClosed(Exception):
    """The release gate has ended the round before a step. :meth:`Session.next` joins again with the remaining ones."""


class RunRevoked(Exception):
    """This process is no longer the round's applier, so it has not started the next step."""


class Session:
    """`about` holds further fields of the join request. `read_pending`, `changed` (whether the pending migrations have changed) and `joined`
    (the daemon has accepted the target's name for this database) run on the caller's thread. `say` and `warn` print a line. `interrupt` stops
    the main thread's work, and may be called by another thread."""

    def __init__(
        self,
        daemon: Daemon,
        target: str,
        party: str,
        quorum: int,
        timeout: float,
        read_pending: Callable[[], Pending],
        changed: Callable[[], bool],
        joined: Callable[[], None],
        say: Callable[[str], None],
        warn: Callable[[str], None],
        interrupt: Callable[[str], None],
        hurried: Callable[[], bool],
        about: Message,
        exits_when_pending: bool = False,
        relay: Optional[InstanceRelay] = None,
    ) -> None:
        self._relay = relay
        self._daemon, self._target, self._party, self._quorum = daemon, target, party, quorum
        self._read_pending, self._changed, self._tell_joined, self._say, self._warn = read_pending, changed, joined, say, warn
        self._interrupt, self._hurried, self._about = interrupt, hurried, about
        self._base = f"/v1/targets/{segment(target)}"
        self._deadline = now() + timeout
        self._timeout = timeout
        self._exits_when_pending = exits_when_pending  # a voter does not wait for the release gate
        self._sequence = 0
        self._reread_at = 0.0
        self._told, self._told_at = "", 0.0
        self._acknowledge = 0
        self._at_odds = ""  # the last status that showed a different plan, whose party may have left since
        self._at_gate = ""  # the status when the quorum was last complete, if the gate was closed: parties may have timed out since
        self._looked = False  # the round succeeded, but this database lacks its steps
        self._joined = False
        self.prefix: Optional[Plan] = None  # set while this process takes part with only these first steps of what is pending
        self._prefix_changed = False
        self._late_prefixes = 0

        self._lock = threading.Condition()  # guards what follows
        self.me = round_rules.Self(uuid.uuid4().hex)
        self._view: Optional[Message] = None
        self._memory = round_rules.Memory()
        self._member = False
        self._unknown = False  # the daemon does not know this process any more
        self._lease_until = 0.0
        self._renew_at = 0.0
        self._lease = 15.0
        self._progress: Optional[Message] = None
        self._confirmed = False  # the steps under `me.running` are being run
        self._closed = False
        self._keeper: Optional[threading.Thread] = None

    @property
    def lease(self) -> float:
        """In seconds, as the daemon last granted it."""
        return self._lease

    # ---- the main thread

    def next(self) -> "Elected | Applied":
        """Waits for an election or the outcome. Raises :class:`~..errors.RoundEnded` with the exit code of every other end."""
        with self._lock:
            self.me.running = 0  # the caller runs nothing now, even if it was interrupted before it could report
        while True:
            if not self._member:
                over = self._join()
                if over is not None:
                    return over
            with self._lock:
                view, unknown, self._unknown = self._view, self._unknown, False
            assert view is not None
            if unknown:
                self._member = False
                continue
            move = round_rules.next_move(view, self.me)
            if isinstance(move, round_rules.Claim):
                return self._elected(view, move)
            if isinstance(move, round_rules.Finish):
                return self._finish(view, move)
            if isinstance(move, round_rules.Rejoin):
                self._member = False
                self._follow(view, round_rules.offered_prefix(view, self.me.round))
                continue
            if self._exits_when_pending and self._gathers(view) and (left := self._leave_to_later_run(view)):
                return left
            self._tell(view)
            if now() >= self._deadline:
                self._give_up(view)
            if self._gathers(view) and now() >= self._reread_at:
                self._reread_at = now() + REREAD_SECONDS
                if self._changed():
                    self.leave("the pending migrations have changed")
                    continue
            gate = (round_rules.find_round(view, self.me.round) or {}).get("gate") or {}
            if self._relay is not None and self._gathers(view) and gate.get("holds"):
                self._relay.follow()
            self._watch(view)

    def _leave_to_later_run(self, view: Message) -> Optional[Applied]:
        one = round_rules.find_round(view, self.me.round) or {}
        if round_rules.has_quorum(one) and not (one.get("gate") or {}).get("shut"):
            return None
        self.leave("a later run applies the migrations")
        return self._voted(view, one)

    def _voted(self, view: Message, one: Message) -> Applied:
        if why := why_uncounted(view, one, self._party, str(self._about.get("release") or "")):
            return Applied(f"not voting, because {why}", voted=True)
        return Applied(round_rules.pending_line(one) if self._exits_when_pending else f"voted, {round_rules.votes_line(one)}", voted=True)

    def _follow(self, view: Message, offered: Optional[Plan]) -> None:
        self.prefix = offered
        if offered is None:
            return
        self._late_prefixes += now() >= self._deadline
        if self._late_prefixes > LATE_PREFIXES_MAX:
            self._give_up(view)
        self._prefix_changed, self._at_odds = True, ""
        self._say(f"the migrations up to {printable(offered.steps[-1].id)} can be applied first")

    def join_with_rest(self) -> None:
        """The success of a prefix does not end the session: :meth:`next` joins with the remaining steps, which decide the result."""
        assert self.prefix is not None
        self._say(f"the migrations up to {self.prefix.steps[-1].id} are applied; the later ones are still pending")
        self.prefix, self._prefix_changed, self._late_prefixes, self._at_odds = None, True, 0, ""
        self._at_gate = ""
        self._member = False

    def _join(self) -> Optional[Applied]:
        pending = self._read_pending()
        if self.prefix is not None and pending.plan is not None and pending.plan.extends(self.prefix):
            pending = replace(pending, plan=pending.plan.within(self.prefix))
        else:
            self.prefix = None
        self._reread_at = now() + REREAD_SECONDS
        # A vote replaces the party's previous one. If it were lost after a rollback, that one would still count.
        first_vote = "voteFor" in self._about and not self._joined
        if pending.plan is None and not first_vote:
            return self._visit(pending)
        sent_at = now()
        deadline = max(self._deadline, sent_at + REJOIN_SECONDS) if self._prefix_changed else self._deadline
        self._prefix_changed = False

        def until() -> Tuple[float, float]:
            patience = self._timeout if self._daemon.answered else self._daemon.settings.connect_timeout
            end = deadline if self._daemon.answered else min(deadline, sent_at + patience)
            return self._daemon.clock() + end - now(), patience

        what = "could not record the vote" if first_vote else "could not join the round"
        try:
            body = self._join_request(pending, deadline)
            _, answer = self._daemon.insist(f"{self._base}/join", body, what, until, deadline - now() if pending.plan else 0)
        except Unavailable:
            if self._joined:
                self._give_up(self._view, reached=False)
            raise
        return self._joined_with(answer, sent_at)

    def _join_request(self, pending: Pending, deadline: float) -> Message:
        left = max(deadline - now(), 0.001)
        body: Message = {
            "request": self._request(),
            "party": self._party,
            "quorum": {"parties": self._quorum},
            "timeout": f"{left:.3f}s",
            "binding": pending.binding,
            "snapshot": pending.snapshot,
            "acceptsPrefix": True,
            **self._about,
        }
        if pending.plan is not None:
            body["plan"] = pending.plan.to_json()
        if pending.manifest is not None:
            body["manifest"] = pending.manifest
        if self._looked:
            body["checked"] = True
        memory = self._memory.tell(with_round=True)
        if memory:
            body["memory"] = memory
        return body

    def _visit(self, pending: Pending) -> Optional[Applied]:
        """With nothing pending, returns at once, even without a daemon. It stays only to settle a round that lost its applier."""
        sent_at = now()
        try:
            _, answer = self._daemon.ask(f"{self._base}/join", self._join_request(pending, self._deadline), patience=LEAVE_SECONDS)
        except Trouble as trouble:
            self._warn(f"no migration is pending; could not report that to the daemon: {trouble}. No action is needed")
            return Applied("nothing to do: no migration is pending", nothing_pending=True)
        return self._joined_with(answer, sent_at)

    def _joined_with(self, answer: Message, sent_at: float) -> Optional[Applied]:
        self._joined = True
        verdict, round_id = str(answer.get("verdict")), str(answer.get("roundId", ""))
        with self._lock:
            self.me.round, self.me.settling = round_id, verdict == "VERDICT_SETTLE"
            self._member, self._unknown = verdict in ("VERDICT_WAIT", "VERDICT_SETTLE"), False
            self._merge(answer.get("target") or {})
            if self._member:
                self._set_lease(sent_at, answer)
        notice = printable(str(answer.get("notice") or ""))
        notice = "" if notice.startswith("voted: ") else notice.split("; voted: ")[0]  # the status line names the voters
        if verdict == "VERDICT_DONE" and not round_id:
            return Applied(f"nothing to do: {notice or 'a later vote has replaced this one'}", voted=True)
        if notice:
            self._say(notice)
        view = self._view or {}
        if verdict == "VERDICT_DONE":
            one = round_rules.find_round(view, round_id)
            return self._voted(view, one) if one else Applied("voted", voted=True)
        if self._member:
            self._tell_joined()
            if self._keeper is None:
                self._keeper = threading.Thread(target=self._keep, name="syzygy lease", daemon=True)
                self._keeper.start()
            return None
        if verdict == "VERDICT_NOTHING_PENDING":
            return Applied("nothing to do: no migration is pending", nothing_pending=True)
        if verdict == "VERDICT_APPLIED":
            one = round_rules.find_round(view, round_id)
            return Applied(round_rules.outcome_line(one) if one else "already applied")
        state = {"VERDICT_FAILED": round_rules.FAILED, "VERDICT_INDETERMINATE": round_rules.INDETERMINATE}.get(verdict)
        if state is None:
            raise SyzygyError(
                f"the daemon answered the join with {printable(verdict)}, which this package does not know: upgrade syzygy-client"
            )
        return self._finish(view, round_rules.Finish(round_id, state))

    def join_again(self, after: Applied) -> None:
        """For a success that this database lacks, because it was restored or recreated since."""
        if now() >= self._deadline:
            raise RoundEnded(
                f"{after.text}, but this database lacks the migrations, and the daemon has not opened a new round. Check that every region uses the same database, then rerun this command",
                round_rules.EXIT_ELSEWHERE,
            )
        self._looked, self._member = True, False
        time.sleep(1.0)

    def _elected(self, view: Message, claim: round_rules.Claim) -> Elected:
        one = round_rules.find_round(view, claim.round) or {}
        with self._lock:
            self.me.dealt = self.me.running = claim.token
            self.me.running_round, self.me.fenced, self._confirmed = claim.round, False, False
            self._renew_at = 0.0  # the next renewal names the token
            self._lock.notify_all()
        self._say("elected to determine the outcome of the lost run" if claim.settle else "elected: this process applies")
        plan = Plan.from_json(one.get("plan") or {})
        return Elected(claim.token, claim.settle, claim.round, plan, one.get("recovery", False) is True, view)

    def _finish(self, view: Message, finish: round_rules.Finish) -> Applied:
        one = round_rules.find_round(view, finish.round) or {}
        outcome = one.get("outcome") or {}
        if finish.state == round_rules.FAILED:
            self._acknowledge = round_rules.number(outcome, "revision")
        self._member = self._member and finish.round != self.me.round
        code, text = round_rules.finished(view, finish, self._target, self._why_dissolved(finish))
        if code:
            raise RoundEnded(text, code)
        return Applied(text, by_this_process=self.me.dealt != 0 and round_rules.number(outcome, "token") == self.me.dealt)

    def _why_dissolved(self, finish: round_rules.Finish) -> str:
        """The reason is only in the event log."""
        if finish.state != round_rules.DISSOLVED:
            return ""
        after = max(round_rules.number(self._view or {}, "revision") - 100, 0)
        try:
            _, answer = self._daemon.ask(f"{self._base}/events?after={after}&pageSize=100", patience=LEAVE_SECONDS)
        except (Trouble, SyzygyError):
            return ""
        events: List[Message] = answer.get("events", [])
        said = [e for e in events if e.get("roundId") == finish.round and e.get("stateTo") == "ROUND_STATE_DISSOLVED"]
        return str(said[-1].get("text", "")) if said else ""

    def _give_up(self, view: Optional[Message], reached: bool = True) -> None:
        code = round_rules.deadline(view, self.me.round, reached)
        one = round_rules.find_round(view or {}, self.me.round)
        text = f"timed out after {self._timeout:g} s" + (f": {round_rules.round_line(view or {}, one)}" if one else "")
        if code == round_rules.EXIT_NO_QUORUM and self._at_odds:
            code, text = round_rules.EXIT_DISAGREE, f"{text}; before that: {self._at_odds}"
        if code == round_rules.EXIT_NO_QUORUM and self._at_gate:
            code, text = round_rules.EXIT_GATE, f"{text}; before that: {self._at_gate}"
        if code == round_rules.EXIT_INDETERMINATE:
            text += (
                f": a round of this target is INDETERMINATE and must be resolved by an operator; see syzygy status --target {self._target}"
            )
        if not reached:
            text += "; no daemon answers"
        if "voteFor" in self._about and code in (round_rules.EXIT_GATE, round_rules.EXIT_NO_QUORUM):
            text += ". The vote is recorded; rerun this command later to apply the migrations"
        self.leave("timed out")
        raise RoundEnded(text, code)

    def _gathers(self, view: Message) -> bool:
        return not self.me.settling and round_rules.state_of(round_rules.find_round(view, self.me.round) or {}) == round_rules.GATHERING

    def _watch(self, view: Message) -> None:
        """Waits for a change of the target, or until something else is due."""
        wait = max(min(WATCH_SECONDS, self._deadline - now(), self._reread_at - now() if self._gathers(view) else WATCH_SECONDS), 0.05)
        query = (
            f"?revision={round_rules.number(view, 'revision')}&epoch={quote(str(view.get('epoch', '')), safe='')}&wait={int(wait * 1000)}ms"
        )
        try:
            _, answer = self._daemon.ask(self._base + query, wait=wait, patience=5.0)
        except Trouble as trouble:
            self._daemon.note_silence(trouble)
            time.sleep(min(random.uniform(*BACKOFF_SECONDS), max(self._deadline - now(), 0.01)))
            return
        with self._lock:
            self._merge(answer.get("target") or {})
            news = self._view or {}
        if self._gathers(news) and news is not view and round_rules.hints_at_change(view, news, self.me.round):
            self._reread_at = min(self._reread_at, now())

    def _tell(self, view: Message) -> None:
        one = round_rules.find_round(view, self.me.round)
        if one is None:
            return
        line = round_rules.round_line(view, one)
        if one.get("diverged"):
            self._at_odds = line
        if round_rules.has_quorum(one):
            self._at_gate = line if round_rules.deadline(view, self.me.round, True) == round_rules.EXIT_GATE else ""
        if view.get("resync"):
            line = f"the daemon's store was restored or reset ({printable(view['resync'].get('why', ''))}); waiting while it resynchronises"
        if line != self._told or now() - self._told_at >= QUIET_SECONDS:
            self._told, self._told_at = line, now()
            self._say(line)

    # ---- the applier's requests

    def confirm(self, **found: object) -> Optional[int]:
        """Answers the election. Returns the first step to apply, or None to apply nothing and continue with :meth:`next`."""
        sent_at = now()
        body = {"request": self._request(), "roundId": self.me.running_round, "token": str(self.me.running), **found}
        try:
            answer = self._deliver("confirm", body, "could not confirm the claim", REPORT_SECONDS)
        except Refused as refused:
            self._warn(f"the daemon refused the claim: {refused}. This process applies nothing for now; syzygy status shows the round")
            answer = {}
        with self._lock:
            self._merge(answer.get("target") or {})
            if answer.get("verdict") == "VERDICT_PROCEED":
                self._set_lease(sent_at, answer)
                self.me.fenced, self._confirmed = found.get("fenced") is True, True
                return round_rules.number(answer, "fromStep")
            self.me.running = 0
            return None

    def begin_step(self, index: int, is_unnoticed: bool = False) -> None:
        """Returns once the release gate lets this step start. Call it outside any transaction. `is_unnoticed`: a release may lack it.

        Raises :class:`GateClosed`, :class:`RunRevoked`, :class:`~..errors.Refused`, or :class:`~..errors.Unavailable` if no daemon answers."""
        patience = max(self._daemon.settings.connect_timeout, min(self._deadline - now(), REPORT_SECONDS))
        said, what = "", "could not ask the release gate, so the remaining migrations stay pending"
        while True:
            if self._relay is not None:
                self._relay.report(lambda report: self._deliver("presences", report, what, patience))
            body: Message = {
                "request": self._request(),
                "roundId": self.me.running_round,
                "token": str(self.me.running),
                "stepIndex": index,
            }
            body.update({"onlyIndexes": True} if is_unnoticed else {})
            answer = self._deliver("begin-step", body, what, patience)
            notice = printable(str(answer.get("notice") or ""))
            if answer.get("verdict") == "VERDICT_PROCEED":
                return
            if answer.get("verdict") != "VERDICT_WAIT":
                raise self._stopped(answer.get("target") or {}, notice)
            if notice != said:
                said = notice
                self._say(f"waiting to start the next migration: {notice}")
            time.sleep(ASK_AGAIN_SECONDS)

    def _stopped(self, view: Message, notice: str) -> Exception:
        with self._lock:
            self._merge(view)
            if round_rules.state_of(round_rules.find_round(view, self.me.running_round) or {}) != round_rules.SUPERSEDED:
                return RunRevoked("this process no longer holds the round, and did not start the next migration")
            self.me.running, self._progress = 0, None
        self._prefix_changed = True  # the run may have outlasted the timeout, and only a join tells what the rest waits for
        return GateClosed(notice or "the release gate has closed")

    def progress(self, index: int, count: int, step: str, progress: Progress) -> None:
        """Never blocks: the background thread sends the latest value."""
        with self._lock:
            self._progress = {"stepIndex": index, "stepCount": count, "stepId": step, **progress.to_json()}
            self._lock.notify_all()

    def report(self, result: str, **more: object) -> None:
        """Reports the run's result, and retries during an outage. Raises :class:`~..errors.Unavailable` if no daemon answers."""
        body = {
            "request": self._request(),
            "roundId": self.me.running_round,
            "token": str(self.me.running),
            "result": f"RESULT_{result}",
            **more,
        }
        memory = self._memory.tell(with_round=True)
        if memory:
            body["memory"] = memory
        try:
            answer = self._deliver("report", body, "could not report the outcome of the run", REPORT_SECONDS)
        finally:
            with self._lock:
                self.me.running, self._progress = 0, None
        with self._lock:
            self._merge(answer.get("target") or {})

    def leave(self, reason: str, **run: object) -> None:
        """Leaves the round. If no daemon answers in time, the lease expires instead. `run` describes an applier's stopped run."""
        with self._lock:
            token, self.me.running, self._member = self.me.running, 0, False
        body = {"request": self._request(), "reason": reason, "token": str(token), **run}
        try:
            self._daemon.ask(f"{self._base}/leave", body, patience=LEAVE_SECONDS)
        except (Trouble, SyzygyError) as error:
            self._warn(f"could not leave the round, so the other regions wait for the lease to expire: {error}")

    def close(self) -> None:
        """Acknowledges a reported failure or leaves the round, and stops the background thread."""
        if self._acknowledge:
            body = {
                "request": self._request(),
                "party": self._party,
                "reason": "the failure was reported",
                "acknowledge": str(self._acknowledge),
            }
            self._acknowledge = 0
            try:
                self._daemon.ask(f"{self._base}/leave", body, patience=LEAVE_SECONDS)
            except (Trouble, SyzygyError):
                pass  # the next run then reports the failure again, which is safe
        elif self._member:
            self.leave("stopped waiting")
        with self._lock:
            self._closed = True
            self._lock.notify_all()

    def _deliver(self, verb: str, body: Message, what: str, patience: float) -> Message:
        began = now()

        def until() -> Tuple[float, float]:
            allowed = min(patience, HURRIED_SECONDS) if self._hurried() else patience
            return self._daemon.clock() + began + allowed - now(), allowed

        return self._daemon.insist(f"{self._base}/{verb}", body, what, until)[1]

    def _request(self) -> Message:
        self._sequence += 1
        return {"incarnation": self.me.incarnation, "sequence": str(self._sequence)}

    # ---- shared; REQUIRES: the lock

    def _merge(self, view: Message) -> None:
        if not view.get("name") or not round_rules.is_newer(self._view, view):
            return
        if self._view is not None and self._view.get("epoch") != view.get("epoch"):
            self.me.dealt = self.me.running  # a store that went back may grant a lower token than before; the fence judges it
        self._view = view
        self._memory.see(view, self.me.running_round if self.me.running else self.me.round)

    def _set_lease(self, sent_at: float, answer: Message) -> None:
        self._lease = seconds(answer.get("leaseLeft")) or self._lease
        self._lease_until = sent_at + self._lease
        self._renew_at = sent_at + (seconds(answer.get("renewAfter")) or self._lease / 3)
        self._lock.notify_all()

    # ---- the background thread

    def _keep(self) -> None:
        pause = BACKOFF_SECONDS[0]
        while True:
            with self._lock:
                while not self._closed and not (self._progress and self.me.running) and not (self._member and now() >= self._renew_at):
                    self._lock.wait(max(self._renew_at - now(), 0.01) if self._member else None)
                if self._closed:
                    return
                progress, self._progress = self._progress, None
                token, running_round = self.me.running, self.me.running_round
                renew: Message = {"incarnation": self.me.incarnation, "token": str(token), "memory": self._memory.tell(with_round=False)}
                due = self._member and now() >= self._renew_at
            stop = ""
            if progress and token and self._send_progress(running_round, token, progress):
                stop = "the round was aborted"
            if due:
                pause, told = self._renew(renew, token, pause)
                stop = stop or told
            with self._lock:
                runs = self._confirmed and token != 0 and token == self.me.running
            if stop and runs:
                self._interrupt(stop)

    def _send_progress(self, round_id: str, token: int, progress: Message) -> bool:
        """True if the round was aborted. A failure is not retried, because the next report supersedes this one."""
        body = {"roundId": round_id, "incarnation": self.me.incarnation, "token": str(token), "progress": progress}
        try:
            _, answer = self._daemon.ask(f"{self._base}/progress", body, patience=2.0)
        except (Trouble, SyzygyError):
            return False
        return bool(answer.get("severed"))

    def _renew(self, body: Message, token: int, pause: float) -> Tuple[float, str]:
        """The pause before the next try, and why the run must stop, if it must."""
        sent_at = now()
        try:
            _, answer = self._daemon.ask(f"{self._base}/renew", body, patience=min(max(self._lease / 3, 0.25), 5.0))
        except (Trouble, SyzygyError) as error:
            with self._lock:
                self._renew_at = now() + max(pause * random.uniform(0.5, 1.0), getattr(error, "retry_after", 0.0))
                self._unknown = self._unknown or (isinstance(error, Refused) and error.status in (404, 409))
                unfenced = self._confirmed and token != 0 and token == self.me.running and not self.me.fenced
                lost = unfenced and now() >= self._lease_until
            return min(pause * 2, BACKOFF_SECONDS[1]), "the lease has expired, and this run is not fenced" if lost else ""
        with self._lock:
            self._set_lease(sent_at, answer)
            running = token != 0 and token == self.me.running
            behind = (
                running and self._view is not None and round_rules.number(answer, "revision") > round_rules.number(self._view, "revision")
            )
        if running and not answer.get("applier"):
            behind = True
        if not behind:
            return BACKOFF_SECONDS[0], ""
        try:
            _, news = self._daemon.ask(self._base, patience=5.0)
        except (Trouble, SyzygyError):
            return BACKOFF_SECONDS[0], ""
        with self._lock:
            self._merge(news.get("target") or {})
            move = round_rules.next_move(self._view or {}, self.me) if token == self.me.running else None
        return BACKOFF_SECONDS[0], move.why if isinstance(move, round_rules.Stop) else ""


def seconds(duration: object) -> float:
    """Parses the JSON form of a duration, such as "3.5s"."""
    try:
        return float(str(duration or "0s").rstrip("s"))
    except ValueError:
        return 0.0
