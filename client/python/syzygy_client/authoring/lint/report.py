"""Lint findings, and their output in the six formats of ``syzygy lint``."""

import hashlib
import json
import re
from collections import Counter
from dataclasses import dataclass, field
from itertools import groupby
from typing import Any, Callable, Dict, Iterable, List, Optional, Set, Tuple
from urllib.parse import quote
from xml.sax.saxutils import escape

from ... import __version__
from ...base.text_files import read_text

OUTPUTS = ("text", "json", "sarif", "github", "gitlab", "junit")
SEVERITIES = ("note", "warning", "error")
# What differs from run to run: the value of a default such as timezone.now or uuid4, lines, and where a package is installed.
_PASSING = re.compile(r"(?:(?<=DEFAULT )|(?<== )) *E?(?:'(?:[^']|'')*'|-?[\d.]+)|\bline \d+| \(\S+\.py:\d+\)$")
_FIRST_BASELINE = re.compile(r"\w+ (\S+) (?:\./)?\d{5}_(\S+)\.sql(?::\d+)*")  # 0.1.0 named the generated SQL file


@dataclass
class Finding:
    rule: str
    group: str
    severity: str
    migration: str  # app.name
    file: str
    line: int
    column: int
    message: str
    why: str
    safe: str
    sql: str = ""
    text: str = ""  # the line of the file
    ignored: Optional[str] = None  # the reason in the ignore comment
    fingerprint: str = ""
    end: int = 0  # the last line of the reported code; an ignore comment may be on any of its lines
    operation: int = -1
    hashed: str = ""  # the message in its first wording, if it was reworded: users' baselines contain its hash

    def place(self) -> str:
        return f"{self.file}:{self.line}:{self.column}"

    def to_json(self) -> Dict[str, Any]:
        names = ("rule", "group", "severity", "migration", "file", "line", "column", "message", "why", "safe", "sql", "fingerprint")
        told = {name: getattr(self, name) for name in names}
        return {**told, "endColumn": self.end_column(), **({} if self.ignored is None else {"ignoredBecause": self.ignored})}

    def end_column(self) -> int:
        return max(len(self.text), self.column) + 1


@dataclass
class Report:
    findings: List[Finding] = field(default_factory=list)
    migrations: int = 0
    statements: int = 0
    assumptions: List[str] = field(default_factory=list)
    in_baseline: int = 0

    def shown(self) -> List[Finding]:
        return [one for one in self.findings if one.ignored is None]

    def count(self, severity: str) -> int:
        return sum(one.severity == severity for one in self.shown())

    def put_in_order(self, order: Dict[str, int]) -> None:
        """Sorts the findings, and gives each a fingerprint that is independent of line numbers and other migrations."""
        self.findings.sort(key=lambda one: (order.get(one.migration, -1), one.line, one.column, one.rule))
        seen: Dict[str, int] = {}
        for one in self.findings:
            text = "\n".join((one.rule, one.migration, _PASSING.sub("", one.sql or one.hashed or one.message)))
            seen[text] = seen.get(text, 0) + 1
            one.fingerprint = hashlib.sha256(f"{text}\n{seen[text]}".encode()).hexdigest()[:16]

    def leave_out(self, known: List[str]) -> None:
        """`known`: the entries of read_baseline(), each of which covers one finding."""
        unused = Counter(known)
        rest: List[Finding] = []
        for one in self.findings:
            entry = next((name for name in (one.fingerprint, f"{one.rule} {one.migration.replace('.', '_', 1)}") if unused[name]), None)
            if entry is None or one.ignored is not None:
                rest.append(one)
            else:
                unused[entry] -= 1
        self.in_baseline, self.findings = len(self.findings) - len(rest), rest


def read_baseline(path: str) -> List[str]:
    """The fingerprint of each line, or "RULE APP_MIGRATION" for a line that version 0.1.0 wrote.

    That version's fingerprints cover the position of the migration among all others, so they cannot be reproduced.
    """
    lines = [line.strip() for line in read_text(path).split("\n") if line.strip() and not line.startswith("#")]
    return [" ".join(old.groups()) if (old := _FIRST_BASELINE.fullmatch(line)) else line.split()[0] for line in lines]


def write_baseline(path: str, report: Report) -> int:
    told = [one for one in report.shown() if one.severity != "note"]
    with open(path, "w", encoding="utf-8", newline="\n") as file:
        file.write("# Findings that syzygylint leaves out (--baseline): fingerprint, rule, place when it was written.\n")
        file.writelines(f"{one.fingerprint} {one.rule} {one.place()}\n" for one in told)
    return len(told)


def render(report: Report, output: str, quiet: Set[str]) -> str:
    known: Dict[str, Callable[[Report, List[Finding]], str]] = {
        "json": _json,
        "sarif": _sarif,
        "github": _github,
        "gitlab": _gitlab,
        "junit": _junit,
    }
    told = [one for one in report.shown() if one.severity not in quiet and not (one.severity == "note" and "warning" in quiet)]
    return known.get(output, _text)(report, told)


def _plural(count: int, word: str) -> str:
    return f"{count} {word}{'' if count == 1 else 's'}"


def summary(report: Report) -> str:
    text = f"{_plural(report.migrations, 'migration')}, {_plural(report.statements, 'statement')}: {_plural(report.count('error'), 'error')}, {_plural(report.count('warning'), 'warning')}"
    notes, ignored = report.count("note"), len(report.findings) - len(report.shown())
    return (
        text
        + (f", {_plural(notes, 'note')}" if notes else "")
        + (f"; {ignored} ignored in the files" if ignored else "")
        + (f"; {report.in_baseline} in the baseline" if report.in_baseline else "")
    )


def _text(report: Report, told: List[Finding]) -> str:
    """The findings at one place share their excerpt and their advice."""
    out: List[str] = []
    explained: Set[Tuple[str, str]] = set()
    for _, findings in groupby(told, lambda one: (one.migration, one.operation, one.place())):
        group = list(findings)
        out += (f"{one.place()}: {one.severity}: {one.message} [{one.rule}]" for one in group)
        if group[0].text:
            out.append(f"  {group[0].line} | {group[0].text.strip()[:200]}")
        out += (_block("sql", sql if len(sql) < 400 else sql[:400] + "…") for sql in _distinct(one.sql for one in group))
        out += (_block("why", why) for why in _distinct(one.why for one in group if (one.file, one.rule) not in explained))
        explained.update((one.file, one.rule) for one in group)
        if advice := _distinct(one.safe for one in group):
            out.append(_block("instead", "\n".join(advice)))
        out.append("")
    return "\n".join([*out, *(f"assumed: {one}" for one in report.assumptions), summary(report), ""])


def _distinct(texts: Iterable[str]) -> List[str]:
    return list(dict.fromkeys(filter(None, texts)))


def _block(label: str, text: str) -> str:
    lines = text.strip().splitlines() or [""]
    return f"  {label}: {lines[0]}" if len(lines) == 1 else "\n      ".join([f"  {label}:", *lines])


def _json(report: Report, told: List[Finding]) -> str:
    return _dumped(
        {
            "migrations": report.migrations,
            "statements": report.statements,
            **{f"{severity}s": report.count(severity) for severity in SEVERITIES},
            "ignored": len(report.findings) - len(report.shown()),
            "inBaseline": report.in_baseline,
            "assumptions": report.assumptions,
            "findings": [one.to_json() for one in report.findings if one in told or one.ignored is not None],
        }
    )


def _dumped(value: Any) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":")) + "\n"


def _sarif(report: Report, told: List[Finding]) -> str:
    rules: Dict[str, Dict[str, Any]] = {}
    results: List[Dict[str, Any]] = []
    for one in report.findings:
        if one not in told and one.ignored is None:
            continue
        help_ = {
            "shortDescription": {"text": one.rule},
            "fullDescription": {"text": one.why},
            "help": {"text": one.safe},
            "properties": {"group": one.group},
        }
        rules.setdefault(one.rule, {"id": one.rule, **help_})
        region = {"startLine": one.line, "startColumn": one.column, "endLine": one.line, "endColumn": one.end_column()}
        result: Dict[str, Any] = {
            "ruleId": one.rule,
            "ruleIndex": list(rules).index(one.rule),
            "level": one.severity,
            "message": {"text": f"{one.message}\nInstead: {one.safe}"},
            "locations": [{"physicalLocation": {"artifactLocation": {"uri": quote(one.file)}, "region": region}}],
            "partialFingerprints": {"syzygy/v1": one.fingerprint},
        }
        if one.ignored is not None:
            result["suppressions"] = [{"kind": "inSource", "justification": one.ignored}]
        results.append(result)
    driver = {"name": "syzygylint", "semanticVersion": __version__, "rules": list(rules.values())}
    run = {"tool": {"driver": driver}, "columnKind": "unicodeCodePoints", "results": results}
    return _dumped({"$schema": "https://json.schemastore.org/sarif-2.1.0.json", "version": "2.1.0", "runs": [run]})


def _github(report: Report, told: List[Finding]) -> str:
    def data(text: str) -> str:
        return text.replace("%", "%25").replace("\r", "%0D").replace("\n", "%0A")

    def value(text: str) -> str:
        return data(text).replace(":", "%3A").replace(",", "%2C")

    lines = [
        f"::{'notice' if one.severity == 'note' else one.severity} file={value(one.file)},line={one.line},col={one.column},endColumn={one.end_column()},title={value(one.rule)}::"
        + data(f"{one.message}\nInstead: {one.safe}")
        for one in told
    ]
    return "\n".join([*lines, summary(report), ""])


def _gitlab(_: Report, told: List[Finding]) -> str:
    severity = {"error": "major", "warning": "minor", "note": "info"}
    return _dumped(
        [
            {
                "description": one.message,
                "check_name": one.rule,
                "fingerprint": one.fingerprint,
                "severity": severity[one.severity],
                "location": {"path": one.file, "lines": {"begin": one.line}},
            }
            for one in told
        ]
    )


def _junit(_: Report, told: List[Finding]) -> str:
    def xml(text: str) -> str:
        return escape("".join(c if c >= " " or c in "\n\t" else "?" for c in text), {'"': "&quot;"})

    cases: List[str] = []
    for one in told:
        head = f'    <testcase classname="{xml(one.file)}" name="{xml(one.place())} {one.rule}">'
        if one.severity == "note":
            cases.append(f"{head}<system-out>{xml(one.message)}</system-out></testcase>")
        else:
            body = xml("\n".join((one.place(), one.text.strip(), f"Instead: {one.safe}")))
            cases.append(f'{head}<failure type="{one.severity}" message="{xml(one.message)}">{body}</failure></testcase>')
    failures = sum(one.severity != "note" for one in told)
    counts = f'tests="{max(len(told), 1)}" failures="{failures}" errors="0"'
    cases = cases or ['    <testcase classname="syzygy" name="lint"/>']
    head = f'<?xml version="1.0" encoding="UTF-8"?>\n<testsuites {counts}>\n  <testsuite name="syzygylint" {counts}>'
    return "\n".join([head, *cases, "  </testsuite>", "</testsuites>", ""])
