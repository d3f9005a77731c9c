"""Takes cases through `syzygy split`, `syzygy check` and both stages, and compares the result with that of the plain file."""

import enum
import math
import os
import subprocess
from collections.abc import Iterable, Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

from ...support.diagnostics import diagnostics_in, split_arguments
from ...support.postgres import Postgres
from ...support.processes import BOUND, ScratchDirectory
from .author import Case, generate_case
from .objects import Connection, read_state

_BASE, _CHANGE, _STEPS = "m/0001_base.sql", "m/0002_change.sql", "m/0002_change.steps"
_SCHEMAS = "SELECT string_agg(nspname, ', ') FROM pg_namespace WHERE nspname ~ '^(public|syzygy)'"
_REFUSALS = (1, 65)
_ANSWERS_MAX = 2
_CAUGHT_SHARE_MAX = 0.002
_SHIPPED_SHARE = 0.5  # measured; the other files have a question that no command answers, or cannot be reordered


class Outcome(enum.Enum):
    SHIPS = "ships"
    REFUSED = "refused by split or check"
    CAUGHT = "fails, and check --scratch stops it"
    FAILS = "fails"
    DIFFERS = "ends different"


@dataclass(frozen=True)
class Trial:
    number: int
    outcome: Outcome
    transcript: str


class Repository:
    """A project with its database, for one case after another."""

    def __init__(self, root: Path, server: Postgres, client: Connection) -> None:
        self.root, self.server, self.client = root, server, client
        self.transcript: list[str] = []  # of the last case
        (root / "m").mkdir()
        (root / _BASE).write_text("SELECT 1;\n")
        for command in (("git", "init", "--initial-branch", "main"), (os.environ["SYZYGY"], "init", "--dir", "m"), ("git", "add", ".")):
            self._run(*command).check_returncode()

    def generate(self, seed: int, number: int) -> Case:
        self._empty_database()
        return generate_case(self.client, seed, number)

    def ship(self, case: Case) -> Outcome:
        self._write(case)
        if refusal := self._split() or self._syzygy("check", "--strict").returncode:
            return Outcome.REFUSED if refusal in _REFUSALS else Outcome.FAILS
        self._empty_database()
        with self.client.transaction(force_rollback=True):
            self.client.execute(case.base + case.change)
            expected = read_state(self.client)
        for flag in ("--to=0001", "--pre-deploy", "--post-deploy"):
            if self._syzygy("migrate", "--local", "--database", self.server.url, flag).returncode:
                replay = self._syzygy("check", "--strict", "--scratch", self.server.scratch_url)
                return Outcome.CAUGHT if replay.returncode in _REFUSALS else Outcome.FAILS
        found = read_state(self.client)
        self.transcript += [f"{'missing' if line in expected else 'surplus'}: {line}" for line in sorted(expected ^ found)]
        return Outcome.SHIPS if found == expected else Outcome.DIFFERS

    def _write(self, case: Case) -> None:
        self.transcript = [f"-- {_BASE}\n{case.base}-- {_CHANGE}\n{case.change}"]
        for path in self.root.glob("m/*"):
            path.unlink()
        (self.root / _BASE).write_text(case.base)
        settings = ("-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "gc.auto=0", "-c", "maintenance.auto=false")
        self._run("git", *settings, "commit", "--all", "--allow-empty", "--message", "base").check_returncode()
        (self.root / _CHANGE).write_text(case.change)

    def _split(self) -> int:
        """Answers with the first command that a question offers, and returns the last exit code."""
        done = self._syzygy("split")
        for _ in range(_ANSWERS_MAX):
            offers = (split_arguments(fix) for question in diagnostics_in(done.stdout) for fix in question.fixes)
            if done.returncode and (answer := next(filter(None, offers), None)):
                done = self._syzygy("split", *(word.replace("EXPRESSION", "'1'") for word in answer))
        if (self.root / _STEPS).exists():
            self.transcript.append((self.root / _STEPS).read_text())
        return done.returncode

    def _empty_database(self) -> None:
        [(schemas,)] = self.client.execute(_SCHEMAS).fetchall()
        self.client.execute(f"DROP SCHEMA {schemas} CASCADE; CREATE SCHEMA public")

    def _syzygy(self, *words: str) -> subprocess.CompletedProcess[str]:
        done = self._run(os.environ["SYZYGY"], *words)
        self.transcript.append(f"$ syzygy {' '.join(words)}\n{done.stdout}exit {done.returncode}")
        return done

    def _run(self, *words: str) -> subprocess.CompletedProcess[str]:
        environment = {**os.environ, "GIT_CONFIG_GLOBAL": os.devnull}
        return subprocess.run(
            words, cwd=self.root, env=environment, input="", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=BOUND
        )


@contextmanager
def temporary_repository() -> Iterator[Repository]:
    with closing(Postgres()) as server, server.connect("postgres") as client, closing(ScratchDirectory("catalog")) as scratch:
        client.prepare_threshold = None  # a prepared query would keep the schema's first OID
        yield Repository(Path(scratch.path), server, client)


def run_trials(seed: int, numbers: Iterable[int]) -> Iterator[Trial]:
    with temporary_repository() as repository:
        for number in numbers:
            outcome = repository.ship(repository.generate(seed, number))
            yield Trial(number, outcome, "\n".join(repository.transcript))


def missed_limits(numbers: Mapping[Outcome, list[int]]) -> list[str]:
    """`numbers` has the cases of each outcome. The two shares get a margin of three standard deviations, so that any seed can pass."""
    cases = sum(map(len, numbers.values()))
    missed = [f"{outcome.value}: cases {numbers[outcome]}" for outcome in (Outcome.FAILS, Outcome.DIFFERS) if numbers.get(outcome)]
    caught, shipped = (len(numbers.get(outcome, [])) for outcome in (Outcome.CAUGHT, Outcome.SHIPS))
    if caught > cases * _CAUGHT_SHARE_MAX + 3 * math.sqrt(cases * _CAUGHT_SHARE_MAX):
        missed.append(f"too many steps fail: cases {numbers[Outcome.CAUGHT]}")
    if shipped < cases * _SHIPPED_SHARE - 3 * math.sqrt(cases * _SHIPPED_SHARE * (1 - _SHIPPED_SHARE)):
        missed.append(f"only {shipped} of {cases} files ship")
    return missed
