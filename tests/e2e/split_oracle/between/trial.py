"""Takes cases through `syzygy split`, `syzygy check --strict` and `syzygy migrate`, with each offered answer."""

import os
import re
import subprocess
from collections.abc import Iterable, Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import psycopg

from ...support.commits import observing_commits
from ...support.postgres import Postgres
from ...support.processes import BOUND, ScratchDirectory
from .answers import Answers
from .author import Case, proposed_cases, script
from .probes import RESULTS, State, install_probes, probe_ends
from .results import Failure, Result, Shipment

_BASE, _CHANGE, _STEPS = "m/0001_base.sql", "m/0002_change.sql", "m/0002_change.steps"
_STEP = re.compile(r"^-- syzygy:step ", re.MULTILINE)
_COMMENT = re.compile(r"^--(?! syzygy:step ).*\n| answer=\w+", re.MULTILINE)
_SCHEMAS = "SELECT string_agg(nspname, ', ') FROM pg_namespace WHERE nspname ~ '^(public|syzygy)'"
_REFUSALS = (1, 65)
_ATTEMPTS_MAX = 24  # sets of answers for one case
_CASES_PER_SERVER = 250  # a backend gets slower with every trigger function that it has run


class CommandFailed(Exception):
    pass


@dataclass(frozen=True)
class Trial:
    result: Result
    faults: str  # the files and steps that have a gap or fail, for a report
    transcript: str


class Repository:
    """A project with the settings of `syzygy init`, and its database, for one case after another."""

    def __init__(self, root: Path, server: Postgres, client: psycopg.Connection) -> None:
        self.root, self.url, self.scratch_url, self.client = root, server.url, server.scratch_url, client
        self.transcript: list[str] = []  # of the last case
        (root / "m").mkdir()
        (root / _BASE).write_text("SELECT 1;\n")
        for command in (("git", "init", "--initial-branch", "main"), (os.environ["SYZYGY"], "init", "--dir", "m"), ("git", "add", ".")):
            self._run(*command).check_returncode()

    def run(self, seed: int, number: int) -> Trial:
        self._empty_database()
        case, ends = next((case, ends) for case in proposed_cases(seed, number) if (ends := probe_ends(self.client, case)))
        self._merge_base(case)
        shipments, kinds, failures, faults = {Shipment.STOPPED}, set[str](), set[Failure](), list[str]()
        for answers, steps, is_new in self._accepted(case):
            shipments.add(Shipment.IGNORING if answers.ignored else Shipment.STEPS if steps else Shipment.AS_WRITTEN)
            try:
                gaps = list(ends.gaps(self._migrate(steps))) if steps and is_new else []
            except CommandFailed as error:
                replay = self._syzygy("check", "--strict", "--scratch", self.scratch_url, codes=(0, *_REFUSALS))
                failures.add(Failure.CAUGHT if replay.returncode else Failure.MISSED)
                faults += [self._outline(answers, steps), str(error)]
                continue
            kinds |= {gap.probe.kind for gap in gaps}
            faults += [self._outline(answers, steps), *map(str, gaps)] if gaps else []
        best = next(shipment for shipment in Shipment if shipment in shipments)
        result = Result(seed, number, best, sorted(kinds), sorted(failures))
        return Trial(result, "\n".join(faults), "\n".join(self.transcript + faults))

    def _merge_base(self, case: Case) -> None:
        self.transcript = [f"-- {_BASE}\n{script(case.base)}"]
        (self.root / _BASE).write_text(script(case.base))
        settings = ("-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "gc.auto=0", "-c", "maintenance.auto=false")
        self._run("git", *settings, "commit", "--all", "--allow-empty", "--message", "base").check_returncode()

    def _accepted(self, case: Case) -> Iterator[tuple[Answers, str, bool]]:
        """Each accepted set of answers, its steps file, and whether those steps are new. The files are in place when they are yielded."""
        attempts, seen = [Answers(case.marker)], set[str]()
        for answers in attempts:
            (self.root / _STEPS).unlink(missing_ok=True)
            (self.root / _CHANGE).write_text(answers.header + script(case.migration))
            self.transcript.append(f"-- {_CHANGE}\n{(self.root / _CHANGE).read_text()}")
            done = self._syzygy("split", *([_CHANGE, *answers.arguments] if answers.flags else []), codes=(0, *_REFUSALS))
            steps = (self.root / _STEPS).read_text() if (self.root / _STEPS).exists() else ""
            done = done if done.returncode else self._syzygy("check", "--strict", codes=(0, *_REFUSALS))
            if done.returncode:
                further = [further for further in dict.fromkeys(answers.following(done.stdout)) if further not in attempts]
                attempts += further[: _ATTEMPTS_MAX - len(attempts)]
            else:
                self.transcript.append(steps.partition("\n-- syzygy:define ")[0])
                yield answers, steps, _COMMENT.sub("", steps) not in seen
                seen.add(_COMMENT.sub("", steps))

    def _migrate(self, steps: str) -> list[State]:
        self._empty_database()
        self._syzygy("migrate", "--local", "--database", self.url, "--to", "0001")
        with observing_commits(self.url, RESULTS) as states:
            self._syzygy("migrate", "--local", "--database", self.url)
        assert len(states) == len(_STEP.findall(steps)), f"{len(states)} commits were probed\n{steps}"
        return states

    def _outline(self, answers: Answers, steps: str) -> str:
        titles = re.findall(r"^--  +\d+ .*", steps, re.MULTILINE)
        return "\n".join([(self.root / _CHANGE).read_text() + " ".join(["$ syzygy split", *answers.arguments]), *titles])

    def _empty_database(self) -> None:
        [(schemas,)] = self.client.execute(_SCHEMAS).fetchall()
        self.client.execute(f"DROP SCHEMA {schemas} CASCADE; CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO PUBLIC")

    def _syzygy(self, *words: str, codes: tuple[int, ...] = (0,)) -> subprocess.CompletedProcess[str]:
        done = self._run(os.environ["SYZYGY"], *words)
        self.transcript.append(f"$ syzygy {' '.join(words)}\n{done.stdout}exit {done.returncode}")
        if done.returncode not in codes:
            raise CommandFailed(self.transcript[-1])
        return done

    def _run(self, *words: str) -> subprocess.CompletedProcess[str]:
        environment = {**os.environ, "GIT_CONFIG_GLOBAL": os.devnull}
        return subprocess.run(
            words, cwd=self.root, env=environment, input="", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=BOUND
        )


def run_trials(seed: int, numbers: Iterable[int]) -> Iterator[Trial]:
    numbers = list(numbers)
    for first in range(0, len(numbers), _CASES_PER_SERVER):
        with closing(Postgres()) as server, server.connect("postgres") as client, closing(ScratchDirectory("between")) as scratch:
            install_probes(server)
            repository = Repository(Path(scratch.path), server, client)
            for number in numbers[first : first + _CASES_PER_SERVER]:
                try:
                    yield repository.run(seed, number)
                except CommandFailed as error:  # a crash must fail a long run without discarding it
                    result = Result(seed, number, Shipment.STOPPED, [], [Failure.CRASH])
                    yield Trial(result, str(error), "\n".join(repository.transcript))
