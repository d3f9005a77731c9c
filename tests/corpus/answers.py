"""How the corpus answers the questions of check and split: it takes the advice that they print."""

import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from itertools import pairwise

STAGES = ("post_deploy", "pre_deploy")
SWITCHES = ("--bridge-renames", "--allow-triggers", "--allow-published")
IGNORE_ADVICE = re.compile(r"-- syzygy:ignore(-file)? ([a-z][a-z-]+) because (?:(.+?: )(?=REASON))?")
# A stage answers these rules, or nothing does, so no comment names them in the listing.
COUNTED_RULES = frozenset({"broken-trigger", "recreated-table", "rejecting-trigger"})
# Such a comment answers no question, but accepts that a release breaks.
ACCEPTS_BREAK = re.compile(r"(?i)if no running code is affected")

# The line in the original, or 0 for the whole file; the rule to ignore; the names with which its reason must begin.
Comment = tuple[int, str, str]


@dataclass(frozen=True)
class Answers:
    flags: tuple[str, ...] = ()  # of split
    stage: str = ""  # of the whole file, which is then not split
    comments: frozenset[Comment] = frozenset()

    @property
    def questions(self) -> list[str]:
        """The rule of each comment and the name of each flag. Empty if the release needs no decision."""
        flags = (flag.split("=")[0] for flag in self.flags if flag.startswith("--"))
        return sorted({*(rule for _, rule, _ in self.comments), *flags, *(["stages.override"] if self.stage else [])})

    def edited(self, original: bytes) -> bytes:
        lines = original.split(b"\n")
        for line, rule, names in sorted(self.comments, reverse=True):
            lines.insert(
                max(line - 1, 0), f"-- syzygy:ignore{'' if line else '-file'} {rule} because {names}the corpus accepts it".encode()
            )
        return b"\n".join(lines)

    def with_flags(self, refusal: str, value_for: Callable[[str], str]) -> list["Answers"]:
        """The ways to add the flags that a refusal of split names."""
        return [replace(self, flags=(*self.flags, *more)) for more in self._advised_flags(refusal, value_for)]

    def with_comments(self, messages: list[str], path: str) -> list["Answers"]:
        """With every ignore comment that the messages advise for that file; empty if none is new."""
        advised = {
            (self._original_line(line), rule, names) for message in messages for line, rule, names in _advised_comments(message, path)
        }
        if advised <= self.comments:
            return []
        # The comments move the lines, so split must ask again about those that a flag names.
        by_line = {index + offset for index, flag in enumerate(self.flags) if re.match(r"\d+=", flag) for offset in (-1, 0)}
        flags = tuple(flag for index, flag in enumerate(self.flags) if index not in by_line)
        return [replace(self, flags=flags, comments=self.comments | advised)]

    def _original_line(self, line: int) -> int:
        for above, _, _ in sorted(self.comments):
            line -= line > max(above, 1)
        return line

    def _advised_flags(self, refusal: str, value_for: Callable[[str], str]) -> list[list[str]]:
        flags = [flag for flag in SWITCHES if flag in refusal and flag not in self.flags]
        for name in dict.fromkeys(re.findall(r"--default (\S+)=(?:EXPRESSION|VALUE)", refusal)):
            if not any(flag.startswith(f"--default={name}=") for flag in self.flags):
                flags.append(f"--default={name}={value_for(name.split('.')[-1])}")
        if "--fill " in refusal and "--fill=follow" not in self.flags:
            flags.append("--fill=follow")
        if flags:
            return [flags]
        if "--stage" in refusal and "--stage" not in self.flags:
            return [["--stage", stage] for stage in STAGES]
        if confirmations := [answer for answer in re.findall(r"If so, pass --stage (\d+=\w+)", refusal) if answer not in self.flags]:
            return [[word for answer in dict.fromkeys(confirmations) for word in ("--stage", answer)]]
        return [["--organize"]] if "--organize" in refusal and "--organize" not in self.flags else []


def _advised_comments(message: str, path: str) -> list[Comment]:
    """Each advice is about the nearest place on its own line of the message, or else the last one before it."""
    comments, line = [], 0
    # A comment inside a block has no effect, and the message does not say where the block begins.
    for text, following in pairwise([*message.splitlines(), ""]):
        places = list(re.finditer(rf"{re.escape(path)}:(\d+)", text))
        for advice in IGNORE_ADVICE.finditer(text):
            if places:
                line = int(min(places, key=lambda place: abs(place.start() - advice.start()))[1])
            if (advice[1] or line) and not ACCEPTS_BREAK.search(text):
                comments.append((0 if advice[1] or following.startswith("The statement: DO ") else line, advice[2], advice[3] or ""))
        line = int(places[-1][1]) if places else line
    return comments
