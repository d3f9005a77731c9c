"""Summarizes results: verdicts by kind of change, then similar messages grouped."""

import re
from collections import Counter
from collections.abc import Callable, Iterable

from .results import Result, Verdict

_EXAMPLES = 5
_COLUMNS: dict[str, Callable[[Result], object]] = {
    "unsplit": lambda result: result.unsplit,
    "waived": lambda result: result.waived,
    "both ran": lambda result: result.both_releases_ran,
    "measured": lambda result: result.measured,
    "blocking": lambda result: result.blocking,
}
_GROUP_WIDTH, _MESSAGE_WIDTH = 150, 320
# What varies between messages with one cause. The order matters: quoted names may contain the others.
_VARIABLE = re.compile(
    r"""\S+\.sql\S*|a"+b|\w+_(?:pkey|not_null)|(?<=column )new\b|"(?:[^"]|"")*"|Order Items|Total Sum|New \w+|it's(?: 100%)?|\w*(?:x{9}|t{9}|\d)\w*|\b(?:public|sales)\.|"""
    r"\b(?:items|order|amount|label|payload|state|weight|größe|found|page|batch|code|parent_id|region|derived|serial_no)\b"
)


def summarize(results: list[Result]) -> str:
    lines = [f"{'change':<24}{'cases':>7}" + "".join(f"{title:>11}" for title in (*(verdict.value for verdict in Verdict), *_COLUMNS))]
    lines += [_counts(kind, [result for result in results if result.kind == kind]) for kind in sorted({result.kind for result in results})]
    lines += [_counts("(everyday changes)", [result for result in results if result.everyday]), _counts("total", results)]

    def messages(verdict: Verdict, original_fails: bool) -> list[tuple[str, Result]]:
        return [(r.message, r) for r in results if r.verdict is verdict and r.original_fails == original_fails and r.message]

    lines += _groups("Refused by split", messages(Verdict.REFUSED, False))
    lines += _groups("Stopped safely, although the original succeeds", messages(Verdict.STOPPED, False))
    lines += _groups("Stopped safely, and the original fails too", messages(Verdict.STOPPED, True))
    lines += _groups("Completed without changing a value, although the original fails", messages(Verdict.COMPLETED, True))
    lines += _groups("Split, but blocks writes", [(result.blocking, result) for result in results if result.blocking], by_kind=True)
    for aspect in sorted({result.aspect for result in results if result.aspect}):
        violations = [(result.message, result) for result in results if result.aspect == aspect]
        lines += _groups(f"VIOLATED: {aspect}", violations, by_kind=aspect.endswith("values"))
    return "\n".join(lines)


def _counts(label: str, results: list[Result]) -> str:
    counts = Counter(result.verdict for result in results)
    numbers = [*(counts[verdict] for verdict in Verdict), *(sum(bool(has(result)) for result in results) for has in _COLUMNS.values())]
    return f"{label:<24}{len(results):>7}" + "".join(f"{number:>11}" for number in numbers)


def _groups(title: str, messages: Iterable[tuple[str, Result]], by_kind: bool = False) -> list[str]:
    groups: dict[str, list[tuple[str, Result]]] = {}
    for message, result in messages:
        line = " ".join(message.split())
        key = result.kind if by_kind else re.sub(r"_+", "_", _VARIABLE.sub("_", re.sub(r": (INSERT|UPDATE|DELETE|SELECT) .*", "", line)))
        groups.setdefault(key[:_GROUP_WIDTH], []).append((line, result))
    lines = [f"\n{title} ({sum(map(len, groups.values()))})"] if groups else []
    for group in sorted(groups.values(), key=len, reverse=True):
        examples = ", ".join(f"{result.number} ({result.kind})" for _, result in group[:_EXAMPLES])
        lines += [f"{len(group):>6}  {group[0][0][:_MESSAGE_WIDTH]}", f"        cases {examples}"]
    return lines
