"""Follows each fix of `split` that is true of a release, and collects the results that `check` accepts."""

import os
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

from ...support.diagnostics import Diagnostic, diagnostics_in, split_arguments
from ...support.processes import BOUND
from ..results import Trace, Violation
from ..workspace import Files
from .cases import POST, PRE, Case

BASE_FILE, CHANGE_FILE = "0001_base.sql", "0003_change.sql"
_EARLIER_FILE, _LATER_FILE = "0002_earlier.sql", "0004_later.sql"
_ATTEMPTS_MAX = 12  # for one case; the fixes that are printed first are followed first
_LOCK_RULES = {"check-scan", "create-index", "drop-index", "set-not-null-scan", "unbatched-update", "update-everything", "work-under-lock"}
_COMMENT = re.compile(r"-- syzygy:(?P<kind>ignore-file|ignore|stage) (?P<names>.*?)(?: because REASON)?$")


@dataclass(frozen=True)
class Attempt:
    files: Files  # of the branch
    fixes: tuple[str, ...] = ()  # that have led to it
    answers: tuple[str, ...] = ()  # the arguments of `split`
    accepts_lock: bool = False

    def with_files(self, **changes: str) -> "Attempt":
        """An answer for a line is forgotten, because the line may have moved."""
        return replace(self, files={**self.files, **changes}, answers=())


class Author:
    """Knows the stage of the change, may accept a lock, and follows an edit unless its condition is false."""

    def __init__(self, case: Case, root: Path, trace: Trace) -> None:
        self._case, self._root, self._trace = case, root, trace
        (root / "m").mkdir()
        (root / "syzygy.toml").write_text('dir = "m"\nsteps_files = true\nsteps_format = 1\n')
        (root / "m" / BASE_FILE).write_text(case.base)
        self._run("sh", "-ec", "git init -b main; git add .; git -c user.name=test -c user.email=test@example.com commit -m base")

    def results(self) -> Iterator[Attempt]:
        """With their steps files. `split FILE` also rewrites what the plain command leaves alone, so both are tried."""
        written = Attempt({CHANGE_FILE: self._case.text})
        waiting = [written, replace(written, answers=(f"m/{CHANGE_FILE}",))]
        for _ in range(_ATTEMPTS_MAX):
            if not waiting:
                return
            attempt = waiting.pop()
            problem = self._split(attempt)
            if problem is None:
                yield replace(attempt, files={path.name: path.read_text() for path in self._branch_files()})
                continue
            followed = ((fix, self._follow(fix, problem, attempt)) for fix in reversed(problem.fixes))
            waiting += [replace(result, fixes=(*attempt.fixes, fix)) for fix, result in followed if result]

    def _run(self, *command: str) -> subprocess.CompletedProcess[str]:
        environment = {**os.environ, "GIT_CONFIG_GLOBAL": os.devnull}
        return subprocess.run(command, cwd=self._root, env=environment, input="", capture_output=True, text=True, timeout=BOUND)

    def _branch_files(self) -> list[Path]:
        return sorted(path for path in (self._root / "m").iterdir() if path.name != BASE_FILE)

    def _split(self, attempt: Attempt) -> Diagnostic | None:
        """Returns the first problem. The plain command ends with the verdict of `check`."""
        for path in self._branch_files():
            path.unlink()
        for name, text in attempt.files.items():
            (self._root / "m" / name).write_text(text)
        for arguments in [attempt.answers, ()] if attempt.answers else [()]:
            done = self._run(os.environ["SYZYGY"], "split", *arguments)
            self._trace(f"$ syzygy split {' '.join(arguments)}\n{done.stdout}{done.stderr}")
            if done.returncode == 0:
                continue
            problems = [one for one in diagnostics_in(done.stderr + done.stdout) if one.severity == "error" and one.fixes]
            if done.returncode != 65 or not problems:
                raise Violation("split fails", done.stdout + done.stderr)
            return problems[0]
        return None

    def _follow(self, fix: str, problem: Diagnostic, attempt: Attempt) -> Attempt | None:
        if (PRE if self._case.change.stage == POST else POST) in fix and not self._case.change.suits_both_stages:
            return None
        if (arguments := split_arguments(fix)) is not None:
            is_true = not re.search(r"=(once|existing)|both|--organize|--database", " ".join(arguments))
            return replace(attempt, answers=tuple(arguments)) if is_true and tuple(arguments) != attempt.answers else None
        name = Path(problem.file).name
        lines = attempt.files[name].splitlines(keepends=True)
        if fix.startswith("if that line does not depend on this one, move that line"):
            (other,) = re.findall(r"after line (\d+)", problem.problem)
            moved = attempt.files.get(_EARLIER_FILE, "") + lines.pop(int(other) - 1)
            return attempt.with_files(**{_EARLIER_FILE: moved, name: "".join(lines)})
        if "move only the UPDATE to a later one" in fix:
            fill = f"-- syzygy:stage {self._case.change.stage}\n-- syzygy:backfill\n{lines.pop(problem.line - 1)}"
            return attempt.with_files(**{_LATER_FILE: fill, name: "".join(lines)})
        comment = _COMMENT.search(fix)
        if not comment or (comment["kind"] != "stage" and not set(comment["names"].split(", ")) <= _LOCK_RULES):
            return None
        lines.insert(problem.line - 1 if comment["kind"] == "ignore" else 0, comment[0].replace("REASON", "the table is small") + "\n")
        return replace(attempt.with_files(**{name: "".join(lines)}), accepts_lock=attempt.accepts_lock or comment["kind"] != "stage")
