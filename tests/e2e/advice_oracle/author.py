"""Follows all the advice about one migration, and the advice that this leads to."""

import json
import os
import re
import shutil
import subprocess
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path

from ..split_oracle.pipeline import REFUSED
from ..split_oracle.results import Trace, Violation
from ..support.diagnostics import Diagnostic, diagnostics_in
from ..support.processes import BOUND
from ..support.site import Ended
from .advice import Advice, Draft, Unreadable, advice_of
from .subjects import Subject

_STEPS_MAX = 12  # from the original to a release; more means that the advice goes in circles


class Checkout:
    """A repository in which the subject's earlier migrations are merged."""

    def __init__(self, root: Path, subject: Subject) -> None:
        self._root, self._subject = root, subject
        self.has_steps_files = subject.steps_files
        self.write_earlier()
        for words in (["init", "--template=", "--initial-branch=main"], ["add", "m"], ["commit", "--message", "earlier"]):
            command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "maintenance.auto=false", *words]
            subprocess.run(command, cwd=root, env={**os.environ, "GIT_CONFIG_GLOBAL": os.devnull}, check=True, capture_output=True)

    def write_earlier(self) -> None:
        self._write(self._subject.files(*self._subject.earlier), "")

    def write(self, draft: Draft) -> None:
        self._write(self._subject.files(*self._subject.earlier, *draft.migrations), draft.settings)

    def file_of(self, draft: Draft) -> str:
        return f"m/{self._subject.file(len(self._subject.earlier) + len(draft.migrations) - 1)}"

    def _write(self, files: Mapping[str, str], settings: str) -> None:
        shutil.rmtree(self._root / "m", ignore_errors=True)
        for name, text in {"../syzygy.toml": f'dir = "m"\nsteps_files = {json.dumps(self.has_steps_files)}\n{settings}', **files}.items():
            path = Path(os.path.normpath(self._root / "m" / name))
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")

    def answer(self, warnings: str) -> None:
        """Writes the ignore comments that split has advised for its own files, from the last line up."""
        advised = [
            (one.file, one.line, comment)
            for one in diagnostics_in(warnings)
            for comment in re.findall(r"-- syzygy:ignore \S+ because REASON", one.text)
            if one.severity == "warning"
        ]
        for file, line, comment in sorted(advised, key=lambda one: -one[1]):
            lines = (self._root / file).read_text(encoding="utf-8").splitlines(keepends=True)
            lines.insert(line - 1, comment + "\n")
            (self._root / file).write_text("".join(lines), encoding="utf-8")

    def contents(self) -> frozenset[tuple[Path, bytes]]:
        return frozenset((path, path.read_bytes()) for path in (self._root / "m").rglob("*") if path.is_file())

    def syzygy(self, *words: str) -> Ended:
        command = [os.environ["SYZYGY"], *words]
        done = subprocess.run(command, cwd=self._root, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=BOUND)
        return Ended(done.returncode, done.stdout, done.stderr)


@dataclass
class Report:
    faults: list[str] = field(default_factory=list)
    followed: int = 0  # fixes
    releases: int = 0  # distinct ones that `check` accepts
    by_hand: int = 0  # distinct fixes that only the author can write


# Receives the accepted draft, whose files are in the checkout, and the waivers that led to it. Raises Violation.
Judge = Callable[[Draft, tuple[str, ...]], None]
_Question = tuple[str, str, int]  # the problem, the question, and the index of the statement


@dataclass(frozen=True)
class _Route:
    """How the author has reached a draft."""

    steps: tuple[str, ...]
    waivers: tuple[str, ...]  # each is a diagnostic without the fixes that were not chosen
    answered: frozenset[_Question] = frozenset()
    shown: tuple[Diagnostic, ...] = ()
    is_in_order: bool = True  # each fix was for the first problem

    def __str__(self) -> str:
        return " -> ".join(self.steps)

    def after(self, draft: Draft, message: Diagnostic, fix: str, advice: Advice) -> "_Route":
        waiver = "\n".join([message.problem, message.question, fix, *message.notes])
        answered = frozenset() if advice.rewrites else self.answered
        if not advice.rewrites and not _hands_over(draft, advice):
            answered |= {_question_of(message, draft)}
        return replace(self, steps=(*self.steps, fix), waivers=self.waivers + (waiver,) * advice.waives, answered=answered)


class Author:
    def __init__(self, checkout: Checkout, judge: Judge, trace: Trace) -> None:
        self._checkout, self._judge, self._trace = checkout, judge, trace
        self._said: dict[Draft, list[Diagnostic]] = {}
        self._explored: set[tuple[Draft, frozenset[_Question]]] = set()
        self._seen: set[tuple[str, str]] = set()  # problems with a fix
        self._judged: set[tuple[object, ...]] = set()
        self._report = Report()

    def follow_all(self, sql: str) -> Report:
        for draft in (Draft(sql), Draft(sql, split=(), names_file=not self._checkout.has_steps_files)):
            route = _Route((draft.command,), self._waivers_in(sql))
            self._run(draft, route)
            self._explore(draft, route)
        return self._report

    @staticmethod
    def _waivers_in(sql: str) -> tuple[str, ...]:
        """Nothing has advised a marker that the example already has, so it may do any harm."""
        return ("running code may lose writes",) if "-- syzygy:" in sql.replace("-- syzygy:no-transaction", "") else ()

    def _fault(self, route: _Route, text: str) -> None:
        self._report.faults.append(f"{route}: {text}")

    def _run(self, draft: Draft, route: _Route) -> list[Diagnostic]:
        """The draft's problems. If it has none, it is judged as a release."""
        if draft not in self._said:
            self._checkout.write(draft)
            self._trace(f"\n==== {route}")
            self._said[draft] = (self._check if draft.split is None else self._split)(draft, route)
        return self._said[draft]

    def _syzygy(self, route: _Route, *words: str) -> tuple[list[Diagnostic], str]:
        """The problems, and all output."""
        ended = self._checkout.syzygy(*words)
        output = ended.err + ended.out
        self._trace(f"{words[0]} exits {ended.code}\n{output}")
        if ended.code not in (0, REFUSED):
            self._fault(route, f"{words[0]} exits {ended.code}: {ended.err}")
        return _problems_in(output) if ended.code else [], output

    def _check(self, draft: Draft, route: _Route) -> list[Diagnostic]:
        problems, output = self._syzygy(route, "check")
        if not problems and route.steps != ("check",):  # advice has led to it
            self._release(draft, output.rpartition("this branch can ship")[2], route)
        return problems

    def _split(self, draft: Draft, route: _Route) -> list[Diagnostic]:
        before = self._checkout.contents()
        refusals, warnings = self._syzygy(route, "split", *[self._checkout.file_of(draft)] * draft.names_file, *draft.split or ())
        if refusals:
            return refusals
        if self._checkout.contents() == before:
            return self._run(replace(draft, split=None), route)
        if "--reverse" in (draft.split or ()):  # what the author's expression cannot convert is rejected, as a note says
            route = replace(route, waivers=(*route.waivers, *re.findall(r"a write of \S+ is rejected", warnings)))
        if self._checkout.has_steps_files:  # its warnings are about the original, so check's fixes can be followed
            return self._check(draft, route)
        self._checkout.answer(warnings)
        problems = self._check(draft, route)
        if problems and not self._waivers_in(draft.sql):
            self._fault(route, f"check refuses what split wrote: {problems[0].text}")
        return problems

    def _release(self, draft: Draft, stages: str, route: _Route) -> None:
        """Judges the same statements in the same stages only once, unless they have no waiver now."""
        statements = frozenset((file, re.sub(rb"(?m)^-- (?!syzygy:no-).*\n", b"", text)) for file, text in self._checkout.contents())
        if (release := (statements, stages, bool(route.waivers))) in self._judged:
            return
        self._judged.add(release)
        self._report.releases += 1
        try:
            self._judge(draft, route.waivers)
        except Violation as violation:
            self._fault(route, f"{violation.aspect}: {violation.detail}")

    def _explore(self, draft: Draft, route: _Route) -> None:
        """Applies every fix at least once, and those of the first problem in every combination. The other problems come up again."""
        if (draft, route.answered) in self._explored or not self._said[draft]:
            return
        self._explored.add((draft, route.answered))
        if len(route.steps) > _STEPS_MAX:
            return self._fault(route, "the advice does not end")
        for index, message in enumerate(self._said[draft]):
            needs_way_on = index == 0
            for fix in message.fixes:
                is_new = (offer := _offer_of(message, fix)) not in self._seen
                self._seen.add(offer)
                advice = self._read(draft, message, fix, route, is_new)
                if advice and (is_new or needs_way_on or (index == 0 and route.is_in_order)):
                    needs_way_on = False
                    self._apply(draft, message, fix, advice, replace(route, is_in_order=route.is_in_order and index == 0))

    def _read(self, draft: Draft, message: Diagnostic, fix: str, route: _Route, is_new: bool) -> Advice | None:
        try:
            advice = advice_of(fix, message, draft)
        except Unreadable:
            return self._fault(route, f"cannot be applied as printed: {fix}")
        if not advice and is_new:
            self._report.by_hand += 1
            self._trace(f"\n==== by hand: {route} -> {fix}")
        return advice

    def _apply(self, draft: Draft, message: Diagnostic, fix: str, advice: Advice, route: _Route) -> None:
        self._report.followed += 1
        route = replace(route.after(draft, message, fix, advice), shown=(*route.shown, *self._said[draft]))
        objections = {one: self._objection(draft, message, advice, one, route) for one in advice.drafts}
        if all(objections.values()):
            self._fault(route, objections[advice.drafts[0]])
        for one in (one for one in advice.drafts if not objections[one]):
            self._explore(one, route)

    def _objection(self, draft: Draft, message: Diagnostic, advice: Advice, result: Draft, route: _Route) -> str:
        """Why the advice that has turned `draft` into `result` was bad; empty if it was not."""
        before, after = self._said[draft], self._run(result, route)
        same = [one for one in after if _problem_of(one) == _problem_of(message)]
        if len(same) >= sum(_problem_of(one) == _problem_of(message) for one in before):
            if not _hands_over(draft, advice) or same[0].fixes == message.fixes:
                return f"no progress: {same[0].text}"
        for one in after:
            if _question_of(one, result) in route.answered:
                return f"it leads back to a question that was answered: {one.text}"
            if advice.answers and not _is_announced(one, route.shown):
                return f"it leads to a problem that was not announced: {one.text}"
        return ""


def _problems_in(output: str) -> list[Diagnostic]:
    """A verdict's problems follow the lint findings, which do not stop a release and are tested with the rules."""
    errors = [one for one in diagnostics_in(output) if one.severity == "error"]
    verdict = re.search(r"(?m)^this branch cannot ship.*: (\d+) problem", output)
    return (errors[-int(verdict[1]) :] if verdict else errors) or diagnostics_in(output)


def _problem_of(message: Diagnostic) -> str:
    """Without what an edit of the file would change."""
    return re.sub(r"\S+\.sql:\d+|\bline \d+", "", message.problem)


def _offer_of(message: Diagnostic, fix: str) -> tuple[str, str]:
    """Without the earlier answers that a command repeats."""
    return _problem_of(message), re.sub(r"(?<=\.sql) .*(?= --)|\d+=", "", fix)


def _question_of(message: Diagnostic, draft: Draft) -> _Question:
    return _problem_of(message), message.question, draft.sql.count(";", 0, draft.statement_of(message).start)


def _hands_over(draft: Draft, advice: Advice) -> bool:
    """From check to split without an answer, so split may report the same problem with other fixes."""
    return draft.split is None and advice.drafts[0].split == ()


def _is_announced(problem: Diagnostic, before: tuple[Diagnostic, ...]) -> bool:
    """Missing steps need no announcement, because writing them takes no decision. The advice for batches must wait for the stage."""
    if not problem.question and (problem.fixes[:1] == ("syzygy split",) or "-- syzygy:backfill\n" in problem.text):
        return True
    notes = "\n".join(note for one in before for note in one.notes)
    if "migrates_at_startup = false" in problem.text and "migrates_at_startup = false" in notes:
        return True
    return _problem_of(problem) in map(_problem_of, before) or (problem.question or problem.problem) in notes
