""" "Applier lost" (src/coordinator/round/PROTOCOL.md): what becomes of a round, from its plan and what the target shows. As compare.cpp, save that what
Django has recorded is what counts as applied; our own history says by whom, and with which content. Pure."""

from dataclasses import dataclass, field, replace
from typing import Callable, Dict, Iterable, List, Optional, Tuple

from .daemon import Message
from .manifest import applied_of
from .plan import DOWN, POST_DEPLOY, PRE_DEPLOY, UP, Plan, Step, step_key


@dataclass(frozen=True)
class Claim:
    """Who claimed the target last, and whether that run can still do something."""

    token: int = 0
    incarnation: str = ""
    round: str = ""
    fenced: bool = True
    ended: bool = True


@dataclass(frozen=True)
class Identity:
    """Of a database. `place`: where it is, as 16 hexadecimal digits; "" where nobody can tell."""

    system: str
    database: str
    place: str = ""

    def copied(self, minted: str) -> bool:
        """The row that bears this id was minted in another database, and came along when that was restored or cloned here."""
        _, at, place = minted.partition("@")
        return bool(at and self.place) and place != self.place


@dataclass(frozen=True)
class Fence:
    id: str
    claim: Claim
    previous: Claim
    target: str


@dataclass(frozen=True)
class Applied:
    """What the history says of a step that stands."""

    content: str
    round: str
    stage: str = ""


@dataclass(frozen=True)
class Begun:
    """A step outside a transaction that was begun. `ended`: how it is known to have ended, in somebody's words; "" nobody knows."""

    step: str
    round: str
    ended: str
    direction: str = UP


@dataclass(frozen=True)
class Snapshot:
    """All of it read in one snapshot of the database."""

    id: str = ""
    target: str = ""
    claim: Claim = Claim()
    stands: Callable[[str], bool] = lambda step: False  # has Django recorded that migration?
    applied: Dict[str, Applied] = field(default_factory=dict)
    begun: Dict[str, Begun] = field(default_factory=dict)
    recent: Tuple[Step, ...] = ()
    last_outcome: Optional[Tuple[str, int, str]] = None
    outcome: Optional[Tuple[str, int, str]] = None  # of the round that was asked for
    standing: Tuple[str, ...] = ()  # the newest migrations that Django has recorded, newest last
    standing_all: bool = False  # there are no others
    recorded: Tuple[str, ...] = ()  # every migration that Django has recorded; a deleted one stays until migrate --prune

    def unfinished(self, step: str) -> Optional[Begun]:
        """Its mark, where it was begun outside a transaction and nobody knows how far it came."""
        mark = self.begun.get(step_key(step))
        return mark if mark is not None and not mark.ended else None

    def to_json(self, on_disk: Iterable[str] = ()) -> Message:
        """`on_disk`: a squashed migration among these is applied as soon as its parts are, though Django records it only later."""
        out: Message = {
            "token": str(self.claim.token),
            "recent": [_known(step).to_json() for step in self.recent],
            "standing": list(self.standing),
            "standingAll": self.standing_all,
        }
        rows = {step: self.applied.get(step_key(step)) for step in {*self.recorded, *on_disk} if self.stands(step)}
        applied = applied_of({step: row.stage if row else "" for step, row in rows.items()})
        if applied is not None:
            out["applied"] = applied
        if self.last_outcome:
            out["lastOutcome"] = outcome_json(self.last_outcome)
        return out


def _known(step: Step) -> Step:
    """Nobody asks which stage it was, and a daemon of 0.1.0 refuses a join that names one that it does not know."""
    return step if step.stage == PRE_DEPLOY else replace(step, stage=POST_DEPLOY)


def outcome_json(row: Tuple[str, int, str]) -> Message:
    round_id, token, outcome = row
    return {"roundId": round_id, "token": str(token), "state": f"ROUND_STATE_{outcome.upper()}"}


def compare(plan: Plan, round_id: str, snapshot: Snapshot, last_run: Claim) -> Message:
    """The finding for Confirm and Leave. `last_run`: the claim before this one."""
    committed = [step.id for step in plan.steps if _row(snapshot, step) and _row(snapshot, step).round == round_id]  # type: ignore[union-attr]

    def found(kind: str, **more: object) -> Message:
        return {"kind": f"KIND_{kind}", "committed": committed, **more}

    if snapshot.outcome is not None:
        return found("OUTCOME", outcome=outcome_json(snapshot.outcome))
    if plan.opaque:
        return found("UNKNOWN")
    left: List[int] = []
    plain_rest = True
    for i, step in enumerate(plan.steps):
        if snapshot.stands(step.id) != (step.direction == UP):
            mark = snapshot.unfinished(step.id)
            if mark is not None:  # whoever began it: a round that the store has lost may have died in the middle
                return found("BEGUN", stepId=step.id, begunBy=mark.round)
            ended = snapshot.begun.get(step_key(step.id))
            if ended is not None and ended.round == round_id and not step.atomic:
                plain_rest = False
            left.append(i)
            continue
        plain_rest = plain_rest and not left
        row = _row(snapshot, step)
        if row is not None and row.content and row.content != step.content:
            return found("OTHER")
    if not left:
        return found("NOTHING")
    if not plain_rest:
        return found("OTHER")
    if last_run.round == round_id and not last_run.fenced and not last_run.ended:
        return found("UNKNOWN")
    return found("SUFFIX", fromStep=left[0]) if left[0] else found("WHOLE")


def _row(snapshot: Snapshot, step: Step) -> Optional[Applied]:
    """Of an up that stands: what is reverted leaves none."""
    return None if step.direction == DOWN else snapshot.applied.get(step_key(step.id)) if snapshot.stands(step.id) else None
