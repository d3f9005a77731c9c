"""What inference concludes about an operation or a migration, and how several conclusions combine."""

import enum
from typing import Iterable, NamedTuple

from ...stages import Stage

UNKNOWN_EFFECT = "stage-ambiguous"
# These break a release for certain. The other rules raise a question.
BREAKS = ("add-not-null-column", "drop-column", "drop-not-null-column", "drop-table", "late-addition", "rename-column", "rename-table")


class Kind(enum.Enum):
    PRE_DEPLOY = "pre-deploy"
    POST_DEPLOY = "post-deploy"
    EITHER = "valid in either stage"
    AMBIGUOUS = "ambiguous"


class Verdict(NamedTuple):
    kind: Kind
    why: str = ""  # continues "it ...", for example "removes field order.note"
    rule: str = ""  # the lint rule that it violates in the other stage, or in both if it is ambiguous; empty if that is harmless
    advice: str = ""  # how to avoid that, where the general advice for the rule does not work

    def reverted(self) -> "Verdict":
        opposite = {Kind.PRE_DEPLOY: Kind.POST_DEPLOY, Kind.POST_DEPLOY: Kind.PRE_DEPLOY}.get(self.kind)
        return Verdict(opposite, f"is being reverted, and {self.why}") if opposite else self


EITHER = Verdict(Kind.EITHER)


def pre(why: str, rule: str = "") -> Verdict:
    return Verdict(Kind.PRE_DEPLOY, why, rule)


def post(why: str, rule: str = "") -> Verdict:
    return Verdict(Kind.POST_DEPLOY, why, rule)


def ambiguous(why: str, rule: str = UNKNOWN_EFFECT) -> Verdict:
    return Verdict(Kind.AMBIGUOUS, why, rule)


def given(stage: Stage, why: str) -> Verdict:
    return Verdict(Kind[stage.name], why)


def combine(verdicts: Iterable[Verdict]) -> Verdict:
    """The verdict on changes that are applied together."""
    first = {verdict.kind: verdict for verdict in reversed(list(verdicts))}
    before, after = first.get(Kind.PRE_DEPLOY), first.get(Kind.POST_DEPLOY)
    if before and after:
        return ambiguous(f"{before.why} (pre-deploy) and {after.why} (post-deploy)")
    return first.get(Kind.AMBIGUOUS) or before or after or EITHER
