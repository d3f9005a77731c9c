"""What inference concludes about an operation or a migration, and how several conclusions combine."""

import enum
from typing import Iterable, NamedTuple

from . import Stage


class Kind(enum.Enum):
    PRE_DEPLOY = "pre-deploy"
    POST_DEPLOY = "post-deploy"
    EITHER = "valid in either stage"
    AMBIGUOUS = "ambiguous"


class Verdict(NamedTuple):
    kind: Kind
    why: str = ""  # continues "it ...", for example "removes field order.note"

    def reverted(self) -> "Verdict":
        opposite = {Kind.PRE_DEPLOY: Kind.POST_DEPLOY, Kind.POST_DEPLOY: Kind.PRE_DEPLOY}.get(self.kind)
        return Verdict(opposite, f"is being reverted, and {self.why}") if opposite else self


EITHER = Verdict(Kind.EITHER)


def pre(why: str) -> Verdict:
    return Verdict(Kind.PRE_DEPLOY, why)


def post(why: str) -> Verdict:
    return Verdict(Kind.POST_DEPLOY, why)


def ambiguous(why: str) -> Verdict:
    return Verdict(Kind.AMBIGUOUS, why)


def given(stage: Stage, why: str) -> Verdict:
    return Verdict(Kind[stage.name], why)


def combine(verdicts: Iterable[Verdict]) -> Verdict:
    """The verdict on changes that are applied together."""
    first = {verdict.kind: verdict for verdict in reversed(list(verdicts))}
    before, after = first.get(Kind.PRE_DEPLOY), first.get(Kind.POST_DEPLOY)
    if before and after:
        return ambiguous(f"{before.why} (pre-deploy) and {after.why} (post-deploy)")
    return first.get(Kind.AMBIGUOUS) or before or after or EITHER
