"""Determines the state of a round from its plan and a snapshot of the target ("Applier lost" in src/coordinator/round/PROTOCOL.md).

It matches compare.cpp, except that Django's records decide what is applied. Syzygy's history only adds the round and the checksum. No I/O
is done.
"""

from dataclasses import dataclass, field, replace
from typing import Callable, Dict, Iterable, List, Optional, Tuple

from .http_client import Message
from .manifest import applied_of
from .plan import DOWN, POST_DEPLOY, PRE_DEPLOY, UP, Plan, Step, step_key


@dataclass(frozen=True)
class Claim:
    """The latest claim on the target's fence."""

    token: int = 0
    incarnation: str = ""
    round: str = ""
    fenced: bool = True
    ended: bool = True


@dataclass(frozen=True)
class Identity:
    """Identifies a database. `place` is a hash of its server and OID, as 16 hexadecimal digits, or "" if those are unknown."""

    system: str
    database: str
    place: str = ""

    def copied(self, minted: str) -> bool:
        """Whether the fence row with this ID was created in another database, and arrived here through a restore or a clone."""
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
    """The history row of an applied step."""

    content: str
    round: str
    stage: str = ""


@dataclass(frozen=True)
class Begun:
    """The mark of a step that began outside a transaction. `ended` describes how it ended, and is "" if that is unknown."""

    step: str
    round: str
    ended: str
    direction: str = UP


@dataclass(frozen=True)
class Snapshot:
    """The state of the target, read in one database snapshot."""

    id: str = ""
    target: str = ""
    claim: Claim = Claim()
    stands: Callable[[str], bool] = lambda step: False  # has Django recorded that migration?
    applied: Dict[str, Applied] = field(default_factory=dict)
    begun: Dict[str, Begun] = field(default_factory=dict)
    recent: Tuple[Step, ...] = ()
    last_outcome: Optional[Tuple[str, int, str]] = None
    outcome: Optional[Tuple[str, int, str]] = None  # of the requested round
    standing: Tuple[str, ...] = ()  # the newest migrations that Django has recorded, newest last
    standing_all: bool = False  # `standing` is complete
    recorded: Tuple[str, ...] = ()  # every migration that Django has recorded; a deleted one stays until migrate --prune

    def unfinished(self, step: str) -> Optional[Begun]:
        """The step's mark, if it began outside a transaction and its outcome is unknown."""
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
    """Replaces a stage that the ledger does not know, which may be empty. The daemon does not use the stage of these steps."""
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
            if mark is not None:  # regardless of the round: one that the store has lost may have been interrupted here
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
    """The history row of an applied up step. A reverted step has none."""
    return None if step.direction == DOWN else snapshot.applied.get(step_key(step.id)) if snapshot.stands(step.id) else None
