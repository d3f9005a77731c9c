"""What happened to one change in one framework, and whether that passes. Pure."""

import re
from collections import Counter
from dataclasses import dataclass, field
from typing import Any

# What an author accepts with an answer. It must have ended when the release has finished.
_ANNOUNCED = {
    "ignore prepared-result-type": r"cached plan must not change result type",
    "--stage": r"the bigint \S+ is a number",  # in new code, until a post-deploy swap
}


@dataclass
class Cell:
    requests: int = 0
    overlapping: int = 0  # requests that began while another instance was serving one
    writes: int = 0  # that were acknowledged
    errors: Counter[str] = field(default_factory=Counter)
    mistyped: Counter[str] = field(default_factory=Counter)  # values in replies whose type the release does not expect
    errors_last: bool = False  # whether either of those happened after the last step
    wrong: set[str] = field(default_factory=set)  # values in replies that contradict the ledger
    lost: set[str] = field(default_factory=set)  # stored values that do, after the release
    schema: list[str] = field(default_factory=list)  # new differences from the framework's own result
    answers: list[str] = field(default_factory=list)
    detours: list[str] = field(default_factory=list)
    stopped: str = ""  # why the release did not finish

    @property
    def disturbances(self) -> Counter[str]:
        return self.errors + self.mistyped

    @property
    def problems(self) -> list[str]:
        unannounced = [f"{count} x {text}" for text, count in self.disturbances.items() if not self._is_announced(text)]
        return [*filter(None, [self.stopped]), *self.schema, *unannounced, *sorted(self.lost), *sorted(self.wrong - self.lost)]

    def summary(self) -> dict[str, Any]:
        return {
            "passed": not self.problems,
            "finished": not self.stopped,
            "requests": self.requests,
            "overlapping": self.overlapping,
            "failed": self.errors.total(),
            "writes": self.writes,
            "lost": len(self.lost),
            "wrong": len(self.wrong),
            "mistyped": self.mistyped.total(),
            "accepted": [
                name for name, texts in (("failed", self.errors), ("mistyped", self.mistyped)) if any(map(self._is_announced, texts))
            ],
            "schema": self.schema,
            "answers": self.answers,
            "detours": self.detours,
        }

    def _is_announced(self, text: str) -> bool:
        return not self.errors_last and any(re.search(_ANNOUNCED[answer], text) for answer in self.answers if answer in _ANNOUNCED)
