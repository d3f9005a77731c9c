"""Takes a release through `split` and `check`, follows their fixes, and deploys each draft that passes."""

import re
from collections import Counter
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path
from random import Random

from ..split_oracle.results import Trace, Violation
from ..support.diagnostics import Diagnostic
from ..support.postgres import Postgres
from ..support.processes import ScratchDirectory
from .branch import Answer, Branch, Draft, Verdict
from .changes import Change
from .deployment import deploy
from .fixes import typed
from .releases import Release
from .rewrites import rewritten

_ANSWERS_MAX = 8  # in a row; the draft then counts as unfinished


@dataclass
class Outcome:
    release: Release
    questions: list[str] = field(default_factory=list)  # the rules of the first draft's problems; "split" for a refusal without one
    counts: Counter[str] = field(default_factory=Counter)
    unfollowed: set[str] = field(default_factory=set)  # fixes in prose that have no rewrite for this change
    violation: Violation | None = None


def try_release(release: Release, postgres: Postgres, trace: Trace, fixes_max: int | None = None) -> Outcome:
    """`fixes_max` limits the fixes that it follows of each problem."""
    trial = _Trial(Outcome(release), postgres, trace, fixes_max)
    try:
        trial.run(release)
    except Violation as violation:
        trial.outcome.violation = violation
    return trial.outcome


class _Trial:
    def __init__(self, outcome: Outcome, postgres: Postgres, trace: Trace, fixes_max: int | None) -> None:
        self.outcome, self._postgres, self._trace, self._fixes_max = outcome, postgres, trace, fixes_max
        self._random = Random(repr(outcome.release.files))
        self._followed: set[str] = set()
        self._deployed: list[dict[str, str]] = []

    def run(self, release: Release) -> None:
        with closing(ScratchDirectory("drops")) as scratch:
            branch = Branch(release, Path(scratch.path), self._trace)
            verdict = branch.judge(branch.first_draft)
            if release is self.outcome.release:
                self.outcome.questions = sorted({one.rule or "split" for one in verdict.problems})
            self._explore(branch, verdict)

    def _explore(self, branch: Branch, verdict: Verdict) -> None:
        ways = self._ways_from(branch, verdict) if self._fixes_max != 0 and len(verdict.draft.answers) < _ANSWERS_MAX else []
        self.outcome.counts["unfinished"] += not ways and not verdict.ships
        if verdict.ships and (self._fixes_max is None or not ways or not verdict.draft.answers):
            self._deploy(branch, verdict)
        for answer, way in ways:
            self._trace(f"== following: {answer.fix}")
            self.outcome.counts["fixes"] += 1
            if isinstance(way, Draft):
                self._explore(branch, branch.judge(way))
            else:
                self.run(branch.release.rewritten(way))

    def _ways_from(self, branch: Branch, verdict: Verdict) -> list[tuple[Answer, Draft | Change]]:
        """The fixes of the first problem that has any. Each is followed once, and again only to finish a draft."""
        given = {_identity(answer) for answer in verdict.draft.answers}
        for problem in verdict.problems or [one for one in verdict.warnings if "-- syzygy:backfill\n" in one.text]:
            answers = [answer for fix in problem.fixes if _identity(answer := Answer(problem, fix)) not in given]
            ways = [(answer, way) for answer in answers for way in self._results_of(answer, branch, verdict.draft)]
            self._random.shuffle(ways)
            fresh = [one for one in ways if _identity(one[0]) not in self._followed]
            if chosen := fresh[: self._fixes_max] or [one for one in ways if isinstance(one[1], Draft)][:1]:
                self._followed.update(_identity(answer) for answer, _ in chosen)
                return chosen
        return []

    def _results_of(self, answer: Answer, branch: Branch, draft: Draft) -> list[Draft] | list[Change]:
        if "if you have seen your database accept" in answer.fix:  # it does not
            return []
        change = _subject_of(answer.problem, branch.release)
        if result := typed(answer, draft, change):
            return [result]
        if not (changes := rewritten(answer.fix, change)):
            self.outcome.unfollowed.add(answer.fix)
        return changes if branch.release is self.outcome.release else []

    def _deploy(self, branch: Branch, verdict: Verdict) -> None:
        if verdict.draft.files in self._deployed:
            return
        self._deployed.append(verdict.draft.files)
        try:
            deploy(branch, verdict, self._postgres, self.outcome.counts)
        except Violation as violation:
            path = "".join(f"\nproblem: {one.problem.problem} {one.problem.question}\n  fix: {one.fix}" for one in verdict.draft.answers)
            rewrite = "" if branch.release is self.outcome.release else ", after a rewrite"
            raise Violation(violation.aspect + rewrite, violation.detail.rstrip() + path) from None


def _identity(answer: Answer) -> str:
    """Comments move the lines."""
    problem = answer.problem
    return problem.file + re.sub(r"\d+", "", f"{problem.statement} {problem.problem} {answer.fix}")


def _subject_of(problem: Diagnostic, release: Release) -> Change:
    about = (change for text in (problem.statement, problem.text) for change in release.changes if change.owner in text)
    return next(about, release.changes[0])
