"""Takes each of a project's last migrations through its release, and gives the verdict."""

import itertools
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from random import Random

from ...support.postgres import SUPERUSER, Postgres
from ...support.processes import ScratchDirectory
from ..cases import Migrator
from ..compare import schema_differences
from ..migrations import File, as_one_transaction, run_statements
from ..pipeline import Refusal, Release
from ..results import Trace, Verdict, Violation
from ..servers import Database, start_postgres
from ..snapshot import read_catalog
from ..tables import APPLICATION
from .applications import Code
from .branches import Branches
from .exemptions import Exemptions

_MIGRATOR = Migrator(SUPERUSER, "UTC", "ISO, MDY")
_STATEMENTS_OF_EACH_RELEASE = 15
# The applications name their keys, which a sequence must not reach.
_SKIP_GENERATED_KEYS = """
SELECT setval(seqrelid, far) FROM pg_sequence, least(seqmax / 2, 1000000000) AS far
WHERE far > greatest(seqmin, pg_sequence_last_value(seqrelid))"""
_FIRST_NUMBER = 1000  # above the ids that migrations insert


@dataclass
class Outcome:
    name: str
    verdict: Verdict = Verdict.COMPLETED
    message: str = ""
    remarks: list[str] = field(default_factory=list)
    filled_tables: int = 0  # of those that existed and that the migration concerns
    empty_tables: int = 0
    statements: int = 0


class _Databases:
    """`current` has the original migrations so far, and keeps its rows from one release to the next."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres
        self._names = (f"copy_{number}" for number in itertools.count())
        self._open: list[Database] = []
        self.current = self._create("template1")
        self.current.client.execute(f"ALTER ROLE {APPLICATION} SUPERUSER")

    def _create(self, template: str) -> Database:
        self._open.append(Database(self._postgres, next(self._names), template))
        return self._open[-1]

    def copy(self) -> Database:
        self.current.close()  # a template must have no sessions
        copy = self._create(self.current.name)
        self.current.connect()
        return copy

    def continue_with(self, current: Database) -> None:
        for database in self._open:
            if database is not current:
                database.close()
                current.client.execute(f"DROP DATABASE {database.name} WITH (FORCE)")
        self.current, self._open = current, [current]

    def close(self) -> None:
        for database in self._open:
            database.close()


def run_history(directory: Path, last: int, seed: int, installation: str = "", trace: Trace = lambda line: None) -> Iterator[Outcome]:
    numbers = itertools.count(_FIRST_NUMBER)
    with (
        closing(ScratchDirectory("history")) as scratch,
        closing(start_postgres(installation)) as postgres,
        closing(_Databases(postgres)) as databases,
    ):
        branches = Branches(directory, Path(scratch.path))
        first = max(1, len(branches.originals) - last)  # the first deployment has no old code
        for original in branches.originals[:first]:
            _require_success(databases.current, original)
        for index, original in enumerate(branches.originals[first:], first):
            trial = _Trial(databases, original, Random(f"{seed}/{index}"), numbers, trace)
            yield trial.run(lambda: branches.release(index))


def _require_success(database: Database, original: File) -> None:
    if failure := run_statements(database, _MIGRATOR, original):
        raise RuntimeError(f"{original.name} cannot be applied: {failure.message}")


class _Trial:
    def __init__(self, databases: _Databases, original: File, rng: Random, numbers: Iterator[int], trace: Trace) -> None:
        self._databases, self._original, self._trace = databases, original, trace
        self._rng, self._numbers = rng, numbers
        self._script = as_one_transaction(original)
        self._outcome = Outcome(original.name)
        self._codes: list[Code] = []
        databases.current.client.execute(_SKIP_GENERATED_KEYS)
        self._old = self._code(databases.current, is_old=True)
        self._fill_tables()
        self._migrated = self._migrate_copy()
        self._final_catalog = read_catalog(self._migrated.client)
        self._old.exemptions = Exemptions(self._script, read_catalog(databases.current.client), self._final_catalog)
        self._old.allow_rows_added_in(self._migrated)

    def _code(self, reference: Database, is_old: bool) -> Code:
        self._codes.append(Code(is_old, reference, self._script, self._rng, self._numbers))
        return self._codes[-1]

    def _original_succeeds(self) -> bool:
        return self._databases.current.would_succeed(_MIGRATOR, self._script)

    def _fill_tables(self) -> None:
        """Some migrations need an empty table, or contents that only their application knows."""
        current = self._databases.current
        self._old.fill()
        for table in reversed(self._old.tables):
            if not self._original_succeeds():
                current.client.execute(f"TRUNCATE {table.sql} CASCADE")
        self._outcome.filled_tables = sum(bool(self._old.rows(current, table)) for table in self._old.tables)
        self._outcome.empty_tables = len(self._old.tables) - self._outcome.filled_tables

    def _migrate_copy(self) -> Database:
        copy = self._databases.copy()
        _require_success(copy, self._original)
        return copy

    def run(self, prepare: Callable[[], Release | Refusal]) -> Outcome:
        outcome = self._outcome
        self._trace(f"\n==== original {self._original.name}\n{self._original.text}")
        try:
            release = prepare()
            if isinstance(release, Refusal):
                outcome.verdict, outcome.message = Verdict.REFUSED, " ".join(release.message.split())
            else:
                outcome.remarks += ["unsplit" if release.flags is None else "split", *["waived"] * release.waived]
                self._release(release)
        except Violation as violation:
            outcome.verdict, outcome.message = Verdict.VIOLATED, f"{violation.aspect}: {violation.detail}"
        outcome.statements = sum(code.statements for code in self._codes)
        self._databases.continue_with(self._migrated)
        return outcome

    def _release(self, release: Release) -> None:
        subject = self._databases.copy()
        if release.waived:
            self._apply(subject, release.pre_deploy + release.post_deploy, lambda: None)
            new = self._new_code()
        else:
            self._run_old_code(subject, release.pre_deploy)
            self._migrated = self._migrate_copy()
            new = self._new_code()
            self._run_new_code(subject, release.post_deploy, new)
        new.compare(subject, "the post-deploy stage", in_the_end=True)
        for difference in schema_differences(read_catalog(subject.client), self._final_catalog):
            raise Violation(f"in the end: wrong {difference.aspect}", difference.detail)

    def _new_code(self) -> Code:
        new = self._code(self._migrated, is_old=False)
        new.exemptions = self._old.exemptions
        return new

    def _run_old_code(self, subject: Database, files: list[File]) -> None:
        """A write that the original migration would fail on must work. It is rolled back, because it would only stop the release."""
        statement = partial(self._old.run, subject, self._trace, may_commit=self._original_succeeds)
        self._apply(subject, files, statement)
        for _ in range(_STATEMENTS_OF_EACH_RELEASE):
            statement()
        self._old.compare(subject, "the pre-deploy stage")

    def _run_new_code(self, subject: Database, files: list[File], new: Code) -> None:
        new.compare(subject, "the pre-deploy stage")
        for _ in range(_STATEMENTS_OF_EACH_RELEASE):
            new.run(subject, self._trace)
        self._apply(subject, files, lambda: new.run(subject, self._trace))

    def _apply(self, subject: Database, files: list[File], after_commit: Callable[[], None]) -> None:
        for file in files:
            self._trace(f"\n==== {file.name}\n{file.text}")
            if failure := run_statements(subject, _MIGRATOR, file, after_commit=after_commit):
                raise Violation("file fails", f"{file.name}: {failure.state} {failure.message}")
