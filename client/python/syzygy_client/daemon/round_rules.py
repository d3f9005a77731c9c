"""The next move, the status line and the exit code of a process in a round, as pure functions of the daemon's view of a target.

They match next_move.cpp, messages.cpp and exit_codes.cpp of the ``syzygy`` command; src/coordinator/round/PROTOCOL.md defines the terms. A repeated view
gives the same move, because :class:`Self` records what has been handled.
"""

from dataclasses import dataclass, replace
from typing import Any, Dict, List, Optional, Tuple

from .http_client import Message, printable
from .plan import Plan

GATHERING, ELECTED, APPLYING, RECOVERING = "GATHERING", "ELECTED", "APPLYING", "RECOVERING"
SUCCEEDED, FAILED, INDETERMINATE = "SUCCEEDED", "FAILED", "INDETERMINATE"
EXPIRED, DISSOLVED, SUPERSEDED = "EXPIRED", "DISSOLVED", "SUPERSEDED"
IN_HAND = (ELECTED, APPLYING, RECOVERING)  # the round has an applier, or needs one

EXIT_USAGE, EXIT_DATABASE, EXIT_DAEMON, EXIT_FAILED, EXIT_NO_QUORUM, EXIT_DISAGREE = 2, 66, 69, 80, 81, 82
EXIT_SEVERED, EXIT_INDETERMINATE, EXIT_ELSEWHERE, EXIT_GATE = 83, 84, 85, 86
EXIT_PLAN = 65


def number(message: Message, name: str) -> int:
    return int(message.get(name) or 0)


def state_of(round_: Message) -> str:
    return str(round_.get("state", "")).replace("ROUND_STATE_", "", 1)


def find_round(view: Message, round_id: str) -> Optional[Message]:
    rounds: List[Message] = view.get("rounds", [])
    return next((one for one in rounds if round_id and one.get("id") == round_id), None)


@dataclass
class Self:
    """An incarnation's own state."""

    incarnation: str
    round: str = ""  # the round that it waits for
    settling: bool = False  # it has nothing pending, and joined only to settle `round`
    dealt: int = 0  # the highest token that it was told to claim with
    running: int = 0  # not 0: it claims or runs under this token now, and has not reported
    running_round: str = ""
    fenced: bool = False  # that run is protected by the fence


@dataclass(frozen=True)
class Claim:
    """This process was elected. It must claim the fence with this token, compare the plan with the target, and confirm."""

    round: str
    token: int
    settle: bool


@dataclass(frozen=True)
class Finish:
    """This process's round has an outcome or is INDETERMINATE, or another INDETERMINATE round blocks the target."""

    round: str
    state: str


@dataclass(frozen=True)
class Rejoin:
    """Read what is pending, and join again."""


@dataclass(frozen=True)
class Stop:
    """Its token is no longer valid, or its round was aborted."""

    why: str


def next_move(view: Message, me: Self) -> object:
    """A Claim, Finish, Rejoin or Stop; None to keep waiting."""
    if me.running:
        return _end_of_run(view, me)
    for one in view.get("rounds", []):
        applier = one.get("applier") or {}
        if state_of(one) == ELECTED and applier.get("incarnation") == me.incarnation and number(applier, "token") > me.dealt:
            return Claim(str(one["id"]), number(applier, "token"), applier.get("settling", False) is True)
    if not me.round:
        return None
    own = find_round(view, me.round)
    if own is None:
        return Rejoin()
    state = state_of(own)
    if state in (SUCCEEDED, FAILED, DISSOLVED):
        # A process that only settled the round does not share its outcome.
        return Rejoin() if me.settling else Finish(me.round, state)
    if state == INDETERMINATE:
        return Finish(me.round, state)
    if state in (EXPIRED, SUPERSEDED):
        return Rejoin()
    if state == GATHERING:
        for other in view.get("rounds", []):  # such a round needs an operator, so waiting is pointless
            if state_of(other) == INDETERMINATE:
                return Finish(str(other["id"]), INDETERMINATE)
    if state == GATHERING or state in IN_HAND:
        here = any(m.get("incarnation") == me.incarnation and m.get("standing") != "STANDING_LEFT" for m in own.get("members", []))
        return None if me.settling or here else Rejoin()
    return None  # a state of a newer daemon


def _end_of_run(view: Message, me: Self) -> Optional[Stop]:
    one = find_round(view, me.running_round)
    if one is None:  # the daemon has lost its state, so only the fence or the lease can stop this run
        return None
    gone = state_of(one) not in IN_HAND or number(one.get("applier") or {}, "token") > me.running
    if gone or (state_of(one) == RECOVERING and not me.fenced):
        return Stop(f"token {me.running} is no longer valid")
    if one.get("severReason"):
        return Stop(f"the round was aborted: {printable(str(one['severReason']))}")
    return None


def offered_prefix(view: Message, round_id: str) -> Optional[Plan]:
    """The first steps of the round's plan, if it was superseded so that they can be applied alone."""
    one = find_round(view, round_id) or {}
    plan, length = Plan.from_json(one.get("plan") or {}), number(one, "prefix")
    return replace(plan, steps=plan.steps[:length]) if state_of(one) == SUPERSEDED and 0 < length < len(plan.steps) else None


def has_quorum(round_: Message) -> bool:
    return number(round_, "present") >= number(round_.get("quorum") or {}, "parties") and not round_.get("missing")


def is_newer(known: Optional[Message], view: Message) -> bool:
    if known is None or known.get("epoch") != view.get("epoch"):
        return True
    return number(view, "revision") > number(known, "revision")


def hints_at_change(before: Message, view: Message, round_id: str) -> bool:
    """Whether the pending migrations may have changed: a party has already applied one of the steps, parties disagree, a round was
    superseded, or a round with a shared step succeeded."""
    own = find_round(view, round_id)
    if own is None:
        return False
    steps = _step_ids(own)
    if any(visit.get("lastStep") in steps and visit not in before.get("visits", []) for visit in view.get("visits", [])):
        return True
    if own.get("diverged") and own.get("diverged") != (find_round(before, round_id) or {}).get("diverged"):
        return True
    for one in view.get("rounds", []):
        told = state_of(one) == SUPERSEDED or (state_of(one) == SUCCEEDED and steps & _step_ids(one))
        if told and one["id"] != round_id and state_of(find_round(before, one["id"]) or {}) != state_of(one):
            return True
    return False


def _step_ids(round_: Message) -> "set[str]":
    return {str(step.get("id")) for step in (round_.get("plan") or {}).get("steps", [])}


# ---- messages


def round_line(view: Message, one: Message) -> str:
    state = state_of(one)
    party = printable(str((one.get("applier") or {}).get("party", "")))
    if state == GATHERING:
        return _gathering(view, one)
    if state == ELECTED:
        settling = (one.get("applier") or {}).get("settling")
        note = (one.get("progress") or {}).get("note")
        return (
            f"{party} was elected"
            + (" to determine the outcome of the lost run" if settling else " and is claiming the fence")
            + (f"; {printable(note)}" if note else "")
        )
    if state == APPLYING:
        aborted = f"; aborted ({printable(one['severReason'])}), waiting for it to stop" if one.get("severReason") else ""
        return f"{party} is applying{_step(one)}{aborted}"
    if state == RECOVERING:
        return f"recovering: {printable(one.get('waitsFor') or 'the applier was lost')}"
    return outcome_line(one)


def votes_line(one: Message) -> str:
    """ "1 of 3: eu-west has voted, us-east and ap-south are missing" """
    here = [printable(str(m.get("party"))) for m in one.get("members", []) if m.get("standing") == "STANDING_COUNTED"]
    needed, present = number(one.get("quorum") or {}, "parties"), number(one, "present")
    suspended = {printable(str(party)) for party in (one.get("gate") or {}).get("suspended", [])}.intersection(here)
    here = [party for party in here if party not in suspended]
    line = f"{present - len(suspended)} of {needed}" + (f": {_listed(here)} {'has' if len(here) == 1 else 'have'} voted" if here else "")
    if present >= needed and not one.get("missing"):
        return line + (f"; {printable(one['waitsFor'])}" if one.get("waitsFor") else "")
    lacks = max(needed - present, 0)
    missing = one.get("missing") or (one.get("cause") or {}).get("missing") or []
    who = _listed([printable(str(party)) for party in missing]) if len(missing) == lacks else str(lacks)
    return f"{line}, {who} {'is' if lacks == 1 else 'are'} missing"


def pending_line(one: Message) -> str:
    """For a voter that leaves the round to a later run."""
    steps = ", ".join(printable(str(step.get("id"))) for step in (one.get("plan") or {}).get("steps", []))
    cause = one.get("cause") or {}
    commands = cause.get("next", []) if cause.get("attention") == "ATTENTION_NEEDS_SOMEBODY" else []
    advice = "".join(f"\n  {printable(str(step.get('does')))}: {printable(str(step.get('command')))}" for step in commands)
    if stopped := (one.get("gate") or {}).get("holdRestartedBy"):
        where = f" in {stopped['party']}" if stopped.get("party") else ""
        release = stopped.get("release", "an unknown release")
        event = (
            f"a silent instance of {release} was confirmed gone or expired"
            if stopped.get("wasSilent")
            else f"{release} last stopped{where}"
        )
        advice += "\n" + printable(f"The hold started when {event}")
    return f"voted, {votes_line(one)}. Still pending: {steps}; a later run of this command, in any region, applies them{advice}"


def _listed(names: List[str]) -> str:
    return " and ".join(part for part in (", ".join(names[:-1]), names[-1]) if part)


def outcome_line(one: Message) -> str:
    state, outcome = state_of(one), one.get("outcome") or {}
    party = printable(str(outcome.get("applierParty") or ""))
    by, where = (f" by {party}", f" in {party}") if party else ("", "")
    if state == SUCCEEDED:
        done = number(outcome, "stepsDone")
        line = f"applied{by}" + (f": {done} step{'' if done == 1 else 's'}" if done else "")
    elif state == FAILED:
        line = f"failed{where}" + (f" at step {printable(outcome['failedStep'])}" if outcome.get("failedStep") else "")
    elif state == INDETERMINATE:
        line = f"indeterminate: the outcome of the run{by} is unknown"
    else:
        line = state.lower()
    return line + (f": {printable(outcome['message'])}" if outcome.get("message") else "")


def _gathering(view: Message, one: Message) -> str:
    here = sorted({printable(str(m.get("party"))) for m in one.get("members", []) if m.get("standing") == "STANDING_COUNTED"})
    needed = number(one.get("quorum") or {}, "parties")
    line = f"{len(here)} of {needed} here" + (f": {', '.join(here)}" if here else "")
    departed = (one.get("cause") or {}).get("departed") or []
    missing = [party for party in one.get("missing") or [] if party not in departed]
    lacks = needed - len(here) - len(departed)
    if missing or lacks > 0:
        line += f"; missing {', '.join(map(printable, missing)) or lacks}"
    if departed:
        line += f"; {_listed([printable(str(party)) for party in departed])} stopped waiting"
    for other in one.get("diverged", []):
        line += (
            f"; plan differs from {', '.join(map(printable, other.get('otherParties', [])))}: {printable(other.get('firstDifference', ''))}"
        )
    visitors = [
        printable(str(v.get("party"))) + (f" (has migrations up to {printable(v['lastStep'])})" if v.get("lastStep") else "")
        for v in view.get("visits", [])
        if v.get("party") not in here and str(v.get("at", "")) >= str(one.get("openedAt", ""))
    ]
    if visitors:
        line += f"; ran with nothing pending: {', '.join(visitors)}"
    return line + (f"; waiting: {printable(one['waitsFor'])}" if one.get("waitsFor") else "")


def _step(one: Message) -> str:
    progress = one.get("progress")
    if not progress:
        return ""
    count = len((one.get("plan") or {}).get("steps", [])) or 1
    name = f" ({printable(progress['stepId'])})" if progress.get("stepId") else ""
    note = f": {printable(progress['note'])}" if progress.get("note") else ""
    return f", step {number(progress, 'stepIndex') + 1} of {count}{name}{note}"


def deadline(view: Optional[Message], round_id: str, reached: bool) -> int:
    """The exit code after a timeout, which depends on what the process was waiting for."""
    if view is None:
        return EXIT_DAEMON
    own = find_round(view, round_id)
    states = [state_of(one) for one in view.get("rounds", [])]
    if own is None:
        if INDETERMINATE in states:
            return EXIT_INDETERMINATE
        if any(state in IN_HAND for state in states):
            return EXIT_ELSEWHERE
        return EXIT_NO_QUORUM if reached else EXIT_DAEMON
    if state_of(own) != GATHERING:
        return EXIT_ELSEWHERE
    shut = (own.get("gate") or {}).get("shut")  # a prefix that has its quorum may be all that is waiting at the gate
    if not shut and not has_quorum(own):
        return EXIT_DISAGREE if own.get("diverged") else EXIT_NO_QUORUM
    if any(state in (*IN_HAND, INDETERMINATE) for state in states):
        return EXIT_ELSEWHERE
    able = any(m.get("mayApply") and m.get("standing") == "STANDING_COUNTED" for m in own.get("members", []))
    return EXIT_GATE if shut or able else EXIT_NO_QUORUM


def finished(view: Message, finish: Finish, target: str, why_dissolved: str = "") -> Tuple[int, str]:
    """The exit code and the message of an outcome."""
    one = find_round(view, finish.round) or {}
    if finish.state == SUCCEEDED:
        return 0, outcome_line(one)
    if finish.state == FAILED:
        return (EXIT_SEVERED if one.get("severReason") else EXIT_FAILED), outcome_line(one)
    if finish.state == DISSOLVED:
        return EXIT_SEVERED, f"aborted while waiting for the quorum{': ' + printable(why_dissolved) if why_dissolved else ''}"
    return EXIT_INDETERMINATE, f'{outcome_line(one)}; next: syzygy resolve --target {target} --database URL --reason "..."'


class Memory:
    """The latest view of the target that this process saw. It lets a daemon detect that its store was restored."""

    def __init__(self) -> None:
        self._seen: Optional[Message] = None
        self._latest: Optional[Message] = None
        self._round = ""
        self._applier: Dict[str, Any] = {}  # the last known applier of its round
        self._applier_of = ""

    def see(self, view: Message, round_id: str) -> None:
        self._round, self._latest = round_id or self._round, view
        own = find_round(view, self._round)
        if own is not None and own.get("applier"):
            self._applier, self._applier_of = own["applier"], self._round
        # A view from another epoch replaces this one only after the daemon has resynchronised with it.
        another = self._seen is not None and self._seen.get("epoch") != view.get("epoch")
        if another and (view.get("resync") or number(view, "token") < number(self._seen or {}, "token")):
            return
        self._seen = view

    def tell(self, with_round: bool) -> Optional[Message]:
        """The round is large, so a renewal omits it unless the daemon has to resynchronise."""
        if self._seen is None:
            return None
        out: Message = {
            "epoch": self._seen.get("epoch", ""),
            "revision": str(number(self._seen, "revision")),
            "token": str(number(self._seen, "token")),
        }
        own = find_round(self._seen, self._round)
        needed = with_round or self._seen is not self._latest or bool(self._seen.get("resync"))
        if own is None or not needed or state_of(own) == GATHERING:
            return out
        was: Message = {"id": own["id"], "plan": own.get("plan"), "quorum": own.get("quorum"), "state": own["state"]}
        if self._applier_of == self._round:
            was.update(
                applier=self._applier.get("incarnation", ""),
                applierParty=self._applier.get("party", ""),
                token=str(number(self._applier, "token")),
                fenced=self._applier.get("fenced", False),
            )
        out["round"] = was
        return out
