"""The outcome of a case."""

import enum
from collections.abc import Callable
from dataclasses import dataclass

Trace = Callable[[str], None]  # receives what a replay prints


class Violation(Exception):
    """Ends a case: after the first one, the subject and the references no longer describe the same history."""

    def __init__(self, aspect: str, detail: str) -> None:
        super().__init__(aspect, detail)
        self.aspect, self.detail = aspect, detail  # the aspect groups the report


class Verdict(enum.Enum):
    COMPLETED = "completed"
    REFUSED = "refused"
    STOPPED = "stopped"
    VIOLATED = "violated"


@dataclass
class Result:
    number: int
    kind: str
    version: int  # of PostgreSQL
    everyday: bool  # an everyday change of an ordinary table
    verdict: Verdict = Verdict.COMPLETED
    aspect: str = ""  # of the violation
    message: str = ""  # of the refusal, the stop or the violation
    unsplit: bool = False  # `check` accepted the migration as it was written
    waived: bool = False  # `split` was given --stage
    original_fails: bool = False  # not known for a refusal
    both_releases_ran: bool = False
    measured: bool = False  # the locks of what `split` accepted were watched
    blocking: str = ""  # the first scan or rewrite that blocked the table's writers
