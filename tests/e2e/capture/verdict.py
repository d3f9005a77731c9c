"""Reads the problems that check and split print, and follows their fixes."""

import re
from pathlib import Path
from typing import NamedTuple

from ..support.diagnostics import unwrapped
from ..support.site import Ended


class Problem(NamedTuple):
    file: str
    line: int
    rule: str
    question: str
    fixes: list[str]

    def fix(self, words: str) -> str:
        found = [fix for fix in self.fixes if words in fix]
        assert found, f"no fix contains {words!r}: {self}"
        return found[0]

    def ignore(self, root: Path, reason: str) -> None:
        """Adds the offered comment above the statement."""
        fix = self.fix("-- syzygy:ignore")
        lines = (root / self.file).read_text().splitlines(True)
        lines.insert(self.line - 1, fix[fix.index("-- syzygy:ignore") :].replace("REASON", reason) + "\n")
        (root / self.file).write_text("".join(lines))


def problems(run: Ended) -> list[Problem]:
    found = []
    for file, line, message, body in re.findall(r"(?m)^(\S+?)(?::(\d+):\d+)?: error: (.*)((?:\n  .*)*)", unwrapped(run.out)):
        rule = re.search(r"\[([\w-]+)\]$", message)
        fixes = re.findall(r"(?m)^  (?:fix|or): (.*)", body)
        question = re.search(r"(?m)^  (?!fix: |or: | *\d+ \| )(.*\?)$", body)
        found.append(Problem(file, int(line or 0), rule[1] if rule else "", question[1] if question else "", fixes))
    return found
