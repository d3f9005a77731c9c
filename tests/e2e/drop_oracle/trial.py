"""Takes a release through `split`, `check` and, if it passes, both stages."""

import json
import re
import shlex
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ..split_oracle.pipeline import REFUSED
from ..split_oracle.results import Trace, Violation
from ..support.postgres import Postgres
from ..support.processes import ScratchDirectory
from ..support.repository import Repository
from ..support.site import Ended
from .changes import POST, PRE, Part
from .ledger import Ledger
from .releases import Release

EXPLAINING_RULES = ("replaced-column", "copy-loses-writes", "fill-loses-writes", "overwritten-writes", "one-way-copy")
_MASKING_RULES = ("truncate", "delete-everything")  # a project may turn these off, which accepts no loss of a copied value
_ABOUT_COPIED_DROP = re.compile(r" reads to write | before an earlier deployment|, from which a trigger computes ")  # drop_rule.cpp
_FILES_APART = 100  # leaves numbers for the files of split


@dataclass
class Outcome:
    release: Release
    questions: list[str] = field(default_factory=list)  # the rules of check's problems, and "split" if that refused
    writes: int = 0
    rejected: int = 0
    violation: Violation | None = None


@dataclass(frozen=True)
class _Run:
    """Of `migrate`. The code that writes afterwards is named as in the ledger."""

    stage: str
    to: str
    code: tuple[str, ...]


def try_release(release: Release, postgres: Postgres, trace: Trace) -> Outcome:
    with closing(ScratchDirectory("drops")) as scratch:
        trial = _Trial(release, Path(scratch.path), trace)
        try:
            trial.run(postgres)
        except Violation as violation:
            trial.outcome.violation = violation
        return trial.outcome


class _Trial:
    def __init__(self, release: Release, root: Path, trace: Trace) -> None:
        self._release, self._trace = release, trace
        self._repository, self._directory = Repository(root), root / "migrations"
        self._files = 0
        self.outcome = Outcome(release)

    def run(self, postgres: Postgres) -> None:
        release = self._release
        self._configure()
        base = self._write(Part(release.base, PRE), "base")
        earlier = [(part.stage, self._write(part, "earlier")) for part in release.earlier]
        self._repository.commit()
        verdict = self._judge()
        if not verdict["ships"]:
            return
        before, after = ([path for stage, path in earlier if stage == wanted] for wanted in (PRE, POST))
        runs = _runs(before, after, "oldest", "old") if earlier else []
        runs += _runs(verdict["pre_deploy"], verdict["post_deploy"], "old", "new")
        name = f"release_{release.number}"
        postgres.create_database(name)
        try:
            self._deploy(postgres, name, base, runs)
        finally:
            with postgres.connect("postgres") as connection:
                connection.execute(f"DROP DATABASE {name} WITH (FORCE)")

    def _configure(self) -> None:
        rules = _MASKING_RULES + (EXPLAINING_RULES if self._release.disables_rules else ())
        settings = f'dir = "migrations"\nsteps_files = {json.dumps(self._release.has_steps_files)}\n[lint.severity]\n'
        settings += "".join(f'{rule} = "off"\n' for rule in rules)
        self._trace(f"-- syzygy.toml\n{settings}")
        (self._repository.root / "syzygy.toml").write_text(settings, encoding="utf-8")
        self._directory.mkdir()

    def _write(self, part: Part, name: str) -> str:
        self._files += 1
        path = f"migrations/{self._files * _FILES_APART:04}_{name}.sql"
        text = f"-- syzygy:stage {part.stage}\n" * part.is_marked + "-- syzygy:backfill\n" * part.is_backfill + f"{part.sql}\n"
        self._trace(f"-- {path}\n{text}")
        (self._repository.root / path).write_text(text, encoding="utf-8")
        return path

    def _judge(self) -> dict[str, Any]:
        """An author can ship whatever `check` passes, even if `split` has asked."""
        questions = self.outcome.questions
        for part in self._release.files:
            path = self._write(part, "change")
            if not part.is_marked and self._syzygy("split", path, *part.flags).code == REFUSED:
                questions[:] = ["split"]
        verdict = json.loads(self._syzygy("check", "--base", "HEAD", "--output", "json").out)
        if "error" in verdict:
            raise Violation("check cannot read the files", verdict["error"]["message"])
        rules = sorted({_rule_of(problem) for problem in verdict["problems"]})
        questions += rules
        self._trace("\n".join(problem["message"] for problem in verdict["problems"]))
        if self._release.disables_rules and rules and set(rules) <= set(EXPLAINING_RULES):
            raise Violation("only a disabled rule stops the release", ", ".join(rules))
        return verdict

    def _deploy(self, postgres: Postgres, database: str, base: str, runs: list[_Run]) -> None:
        url = f"{postgres.url.rpartition('/')[0]}/{database}"
        self._migrate(url, "--to", _id_of(base))
        with postgres.connect(database) as connection:
            connection.prepare_threshold = None
            ledgers = [Ledger(connection, change, [run.code for run in runs]) for change in self._release.changes]
            for run in runs:
                if run.to:
                    self._migrate(url, f"--{run.stage.replace('_', '-')}", "--to", run.to)
                for ledger in ledgers:
                    ledger.run_period()
            losses = [line for ledger in ledgers for line in ledger.losses()]
        self.outcome.writes = sum(ledger.writes for ledger in ledgers)
        self.outcome.rejected = sum(ledger.rejected for ledger in ledgers)
        if losses:
            raise Violation("writes are lost", "\n".join(losses))
        if self._release.is_sound and self.outcome.rejected:
            raise Violation("a sound release rejects writes", f"{self.outcome.rejected} of them")

    def _migrate(self, url: str, *flags: str) -> None:
        ended = self._syzygy("migrate", "--local", "--database", url, *flags)
        if ended.code:
            raise Violation("migrate refuses what check has passed", ended.err)

    def _syzygy(self, *words: str) -> Ended:
        ended = self._repository.run(f"syzygy {shlex.join(words)}")
        self._trace(f"$ syzygy {shlex.join(words)}\n{ended.err}exits {ended.code}")
        if ended.code not in (0, REFUSED):
            raise Violation(f"{words[0]} exits {ended.code}", ended.err)
        return ended


def _rule_of(problem: dict[str, Any]) -> str:
    """The field names the comment that answers it, which for a copy is also that of an explaining rule."""
    return "dropped-data" if _ABOUT_COPIED_DROP.search(problem["message"]) else problem["rule"] or problem["reason"]


def _id_of(path: str) -> str:
    return Path(path).name.partition("_")[0]


def _runs(before: list[str], after: list[str], old: str, new: str) -> list[_Run]:
    """One for each file, because code also writes between the files of a stage."""
    runs = [_Run(PRE, _id_of(path), (old,)) for path in before[:-1]]
    runs.append(_Run(PRE, _id_of(before[-1]) if before else "", (old, new)))
    return runs + [_Run(POST, _id_of(path), (new,)) for path in after]
