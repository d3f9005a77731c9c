"""What happened to one change in one framework, and whether that passes. Pure."""

import re
from collections import Counter
from dataclasses import dataclass, field
from typing import Any

# The errors that an author accepts with an answer. They must have ended when the release has finished.
_ANNOUNCED = {"ignore prepared-result-type": r"cached plan must not change result type"}


@dataclass
class Cell:
    requests: int = 0
    writes: int = 0  # that were acknowledged
    errors: Counter[str] = field(default_factory=Counter)
    errors_last: bool = False  # whether a request failed after the last step
    wrong: set[str] = field(default_factory=set)  # values in replies that contradict the ledger
    lost: set[str] = field(default_factory=set)  # stored values that do, after the release
    answers: list[str] = field(default_factory=list)
    detour: str = ""
    stopped: str = ""  # why the release did not finish

    @property
    def problems(self) -> list[str]:
        announced = [_ANNOUNCED[answer] for answer in self.answers if answer in _ANNOUNCED and not self.errors_last]
        errors = [f"{count} x {error}" for error, count in self.errors.items() if not any(re.search(one, error) for one in announced)]
        return [*filter(None, [self.stopped]), *sorted(self.lost), *errors, *sorted(self.wrong - self.lost)]

    def summary(self) -> dict[str, Any]:
        return {
            "passed": not self.problems,
            "finished": not self.stopped,
            "requests": self.requests,
            "failed": self.errors.total(),
            "writes": self.writes,
            "lost": len(self.lost),
            "wrong": len(self.wrong),
            "answers": self.answers,
            "detour": self.detour,
        }
