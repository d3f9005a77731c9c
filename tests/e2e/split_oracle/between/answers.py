"""The answers that `split` and `check` offer: flags, stage markers and ignore comments. Advice to edit the SQL is not taken."""

import re
from dataclasses import dataclass

from ...support.diagnostics import diagnostics_in, split_arguments

_ACCEPTS_OUTAGE = re.compile("application is stopped|maintenance window|no running code")  # such an answer promises nothing
_MARKER = re.compile(r"-- syzygy:stage (\w+)")
_IGNORE = re.compile(r"syzygy:ignore(?:-file)? ([a-z, -]+?) because")

Flag = tuple[str, ...]  # with its value, if it has one


@dataclass(frozen=True)
class Answers:
    marker: str
    flags: tuple[Flag, ...] = ()
    ignored: tuple[str, ...] = ()

    @property
    def header(self) -> str:
        """Always two lines, so that an answer keeps its line number."""
        marker = f"-- syzygy:stage {self.marker}" if self.marker else "--"
        ignored = f"-- syzygy:ignore-file {', '.join(self.ignored)} because it was offered" if self.ignored else "--"
        return f"{marker}\n{ignored}\n"

    @property
    def arguments(self) -> list[str]:
        return [word for flag in self.flags for word in flag]

    def following(self, output: str) -> list["Answers"]:
        """Answers every question of `output` with its first fix, with its second, and so on."""
        questions = [[fix for fix in question.fixes if self._can_take(fix)] for question in diagnostics_in(output)]
        found = []
        for index in range(max(map(len, questions), default=0)):
            answers = self
            for fixes in filter(None, questions):
                answers = answers._with(fixes[min(index, len(fixes) - 1)])
            found.append(answers)
        return found

    def _can_take(self, fix: str) -> bool:
        return not _ACCEPTS_OUTAGE.search(fix) and self._with(fix) != self

    def _with(self, fix: str) -> "Answers":
        flags = {_subject_of(flag): flag for flag in (*self.flags, *_flags_in(fix))}
        marker = _MARKER.search(fix)
        ignored = {*self.ignored, *(rule for rules in _IGNORE.findall(fix) for rule in rules.split(", "))}
        return Answers(marker[1] if marker else self.marker, tuple(sorted(flags.values())), tuple(sorted(ignored)))


def _flags_in(fix: str) -> list[Flag]:
    flags: list[Flag] = []
    for word in split_arguments(fix) or ():
        if word.startswith("--"):
            flags.append((word,))
        elif flags:
            flags[-1] += (word.replace("EXPRESSION", "1"),)
    return flags


def _subject_of(flag: Flag) -> str:
    """The flag with its line or column, and without the answer."""
    text = " ".join(flag)
    return text.partition("=")[0] if "=" in text else flag[0]
