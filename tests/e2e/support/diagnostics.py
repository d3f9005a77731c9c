"""Reads the diagnostics that `check`, `split`, `migrate` and `lint` print (src/migration/rules/diagnostics/diagnostic.cpp)."""

import re
import shlex
from dataclasses import dataclass

_SEVERITY = "error|warning|note"
_HEADING = re.compile(
    rf"(?:syzygy: )?(?:(?P<log>{_SEVERITY}): )?(?:(?P<file>[^:]+?\.\w+)(?::(?P<line>\d+))?(?::(?P<column>\d+))?: )?"
    rf"(?:(?P<severity>{_SEVERITY}): )?(?P<problem>.*?)(?: \[(?P<rule>[a-z-]+)\])?"
)
_BLOCK = re.compile(r"^\S.*(?:\n .*)*", re.MULTILINE)
_PART = re.compile(r"^  \S.*(?:\n   .*)*", re.MULTILINE)
_FIX = re.compile(r"(?:fix|or):\s*")
_QUOTED = re.compile(r"\d+ \| (.*)")
_SPLIT = re.compile(r"(?:^|: )(syzygy split(?: .*)?)$")


@dataclass(frozen=True)
class Diagnostic:
    text: str  # as printed
    file: str
    line: int  # 0 if it has none
    column: int
    severity: str
    problem: str
    rule: str
    statement: str  # may be shortened
    question: str
    fixes: tuple[str, ...]  # without "fix:" and "or:"
    notes: tuple[str, ...]


def unwrapped(output: str) -> str:
    """Puts each question on one line, and each answer too, unless its code has several."""
    prose = re.sub(r"\n {4}(?=[^\s|])", " ", output)
    return re.sub(r"(?m)^(  (?:fix|or): .*:)\n {6}(.*)$(?!\n {6})", r"\1 \2", prose)


def diagnostics_in(output: str) -> list[Diagnostic]:
    """Any other message becomes a diagnostic without a file or fixes."""
    return [_read(block) for block in _BLOCK.findall(output)]


def _read(text: str) -> Diagnostic:
    heading = _HEADING.fullmatch(text.partition("\n")[0])
    assert heading, text
    parts = [part.strip() for part in _PART.findall(unwrapped(text))]
    quoted = _QUOTED.match(parts.pop(0)) if parts and _QUOTED.match(parts[0]) else None
    fixes = tuple(_FIX.sub("", part, count=1) for part in parts if _FIX.match(part))
    question = parts.pop(0) if fixes and not _FIX.match(parts[0]) else ""
    return Diagnostic(
        text=text,
        file=heading["file"] or "",
        line=int(heading["line"] or 0),
        column=int(heading["column"] or 1),
        severity=heading["log"] or heading["severity"] or "",
        problem=heading["problem"],
        rule=heading["rule"] or "",
        statement=quoted[1] if quoted else "",
        question=question,
        fixes=fixes,
        notes=tuple(part for part in parts if not _FIX.match(part)),
    )


def split_arguments(fix: str) -> list[str] | None:
    """The words after `syzygy split`, as a shell reads them. None if the fix is not that command."""
    found = _SPLIT.search(fix)
    return shlex.split(found[1])[2:] if found else None
