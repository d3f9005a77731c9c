"""How the corpus answers the questions of check and split: it takes the advice that they print."""

import re
from collections.abc import Callable
from dataclasses import dataclass, replace

from tests.e2e.support.diagnostics import Diagnostic, split_arguments

STAGES = ("post_deploy", "pre_deploy")
SWITCHES = ("--bridge-renames", "--allow-triggers", "--allow-published", "--organize")
WITH_VALUE = ("--stage", "--default", "--fill")
IGNORE_ADVICE = re.compile(r"-- syzygy:ignore(-file)? ([a-z][a-z-]+) because (.+: )?REASON")
# A stage answers these rules, or nothing does, so no comment names them in the listing.
COUNTED_RULES = frozenset({"broken-trigger", "recreated-table", "rejecting-trigger"})
# Such a comment answers no question, but accepts that a release breaks.
ACCEPTS_BREAK = re.compile(r"if no running code is affected|if you have seen your database accept")

# The line in the original, or 0 for the whole file; the rule to ignore; the names with which its reason must begin.
Comment = tuple[int, str, str]
# An expression for a column; the flag says that the migration drops it.
ValueFor = Callable[[str, bool], str]


@dataclass(frozen=True)
class Answers:
    flags: tuple[str, ...] = ()  # of split, each as one word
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

    def with_flags(self, refusals: list[Diagnostic], value_for: ValueFor) -> list["Answers"]:
        """Answers all questions with their first new flags, or all with their last. post_deploy comes before pre_deploy."""
        offers = [offered for refusal in refusals if (offered := self._offered_flags(refusal, value_for))]
        choices = (tuple(dict.fromkeys(flag for offered in offers for flag in offered[index])) for index in (0, -1))
        return [replace(self, flags=(*self.flags, *more)) for more in dict.fromkeys(choices) if more]

    def with_comments(self, problems: list[Diagnostic], path: str) -> list["Answers"]:
        """With every ignore comment that the problems advise for that file; empty if none is new."""
        advised = {(self._original_line(line), rule, names) for one in problems for line, rule, names in _advised_comments(one, path)}
        if advised <= self.comments:
            return []
        # The comments move the lines, so split must ask again about those that a flag names.
        flags = tuple(flag for flag in self.flags if not re.match(r"--stage=\d+=", flag))
        return [replace(self, flags=flags, comments=self.comments | advised)]

    def _original_line(self, line: int) -> int:
        for above, _, _ in sorted(self.comments):
            line -= line > max(above, 1)
        return line

    def _offered_flags(self, refusal: Diagnostic, value_for: ValueFor) -> list[list[str]]:
        """For each of its commands, the flags that are not repeated answers."""
        given = {_subject_of(flag) for flag in self.flags}
        offers = []
        for fix in refusal.fixes:
            words = iter(split_arguments(fix) or ())
            flags = [f"{word}={next(words)}" if word in WITH_VALUE else word for word in words if word in SWITCHES + WITH_VALUE]
            if new := [_with_value(flag, refusal, value_for) for flag in flags if _subject_of(flag) not in given]:
                offers.append(new)
        # A second run is wrong for most statements, so the corpus takes it only where split recommends it.
        offers[1:] = [flags for flags in offers[1:] if not any(flag.endswith("=both") for flag in flags)]
        return sorted(offers, key=lambda flags: any(flag.endswith("pre_deploy") for flag in flags))


def _subject_of(flag: str) -> str:
    """The flag with its line or column, and without the answer."""
    return re.match(r"--[a-z-]+(?:=[^=]+(?==))?", flag)[0]


def _with_value(flag: str, refusal: Diagnostic, value_for: ValueFor) -> str:
    if not (found := re.fullmatch(r"(--default=(.*)=)EXPRESSION", flag)):
        return flag
    return found[1] + value_for(found[2].split(".")[-1].strip('"'), refusal.problem.startswith("drops "))


def _advised_comments(problem: Diagnostic, path: str) -> list[Comment]:
    comments = []
    for fix in problem.fixes:
        advice = None if "-- syzygy:stage" in fix else IGNORE_ADVICE.search(fix)  # that comment belongs to its marker
        if advice and not ACCEPTS_BREAK.search(fix) and (advice[1] or problem.file.endswith(path)):
            # A comment inside a block has no effect, and the message does not say where the block begins.
            is_for_file = advice[1] or problem.statement.startswith("DO ")
            comments.append((0 if is_for_file else problem.line, advice[2], advice[3] or ""))
    return comments
