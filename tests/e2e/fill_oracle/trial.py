"""Ships one kind of fill on one table, as its owner and beside an eager autovacuum."""

from collections.abc import Iterable, Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from random import Random

import psycopg

from ..support import autovacuum
from ..support.postgres import Postgres
from ..support.processes import BOUND, ScratchDirectory
from ..support.repository import Repository
from .application import Application, Code, Connection
from .kinds import KINDS
from .stage import Conflicts, Stage
from .tables import TABLES

ROWS_MIN = 1000  # the writers need rows of their own
_DATABASE = "shop"
_HELPERS = """SELECT name FROM (SELECT tgname FROM pg_trigger UNION SELECT proname FROM pg_proc UNION SELECT attname FROM pg_attribute)
  AS names (name) WHERE name ~ 'syzygy_'"""


@dataclass(frozen=True)
class Case:
    kind: str
    table: str
    rows: int
    seed: int

    @property
    def replay(self) -> str:
        return f"python -m tests.e2e.fill_oracle --kinds {self.kind} --tables {self.table} --rows {self.rows} --seed {self.seed}"


@dataclass
class Result:
    case: Case
    conflicts: Conflicts
    fault: str = ""


def run_cases(cases: Iterable[Case]) -> Iterator[Result]:
    with closing(Postgres()) as postgres:
        autovacuum.hasten(postgres)
        for case in cases:
            result = Result(case, Conflicts())
            postgres.create_database(_DATABASE)
            try:
                with closing(ScratchDirectory("fills")) as scratch:
                    _Trial(postgres, case, Path(scratch.path), result.conflicts).run()
            except (AssertionError, psycopg.Error) as error:
                result.fault = f"{type(error).__name__}: {error}\nreplay: {case.replay}"
            postgres.drop_database(_DATABASE)
            yield result


class _Trial:
    def __init__(self, postgres: Postgres, case: Case, root: Path, conflicts: Conflicts) -> None:
        self._postgres, self._case, self._conflicts = postgres, case, conflicts
        self._kind = KINDS[case.kind]
        self._url = postgres.url_of(_DATABASE)
        self._repository = Repository(root)

    def run(self) -> None:
        self._prepare_branch()
        with self._connect() as connection:
            application = Application(self._kind, connection, Random(repr(self._case)), self._case.rows)
            application.load()
            self._migrate("--pre-deploy", application, Code.OLD)
            application.compare_after_pre_deploy()
            application.roll_out()
            application.compare_after_rollout()
            self._migrate("--post-deploy", application, Code.NEW)
            application.compare_after_post_deploy()
            helpers = connection.execute(_HELPERS).fetchall()
            assert not helpers, f"the release leaves {helpers} behind"

    def _prepare_branch(self) -> None:
        directory = self._repository.root / "migrations"
        directory.mkdir()
        (directory / "0001_items.sql").write_text(TABLES[self._case.table] + self._kind.schema)
        self._repository.must(f"syzygy init --dir migrations; syzygy migrate --local --database {self._url}")
        self._repository.commit(".")
        for number, sql in enumerate(self._kind.migrations, start=2):
            (directory / f"{number:04}_change.sql").write_text(sql)
        self._repository.must(f"syzygy split migrations/0002_change.sql {self._kind.answers}; syzygy split; syzygy check")

    def _migrate(self, flag: str, application: Application, code: Code) -> None:
        stage = Stage(application, code, self._connect, self._conflicts)
        stage.run(self._repository.root, flag, "--database", self._url)
        assert stage.backfills or flag not in self._kind.batched_stages, f"migrate {flag} does not run in batches"

    def _connect(self) -> Connection:
        connection = self._postgres.connect(_DATABASE)
        connection.prepare_threshold = None
        connection.execute(f"SET statement_timeout = '{BOUND:g}s'; SET jit = off")
        return connection
