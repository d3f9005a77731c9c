"""Takes cases through `syzygy split` and both stages."""

import os
import subprocess
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, nullcontext
from pathlib import Path

import psycopg

from ...support.postgres import Postgres
from ...support.processes import BOUND, ScratchDirectory
from ..migrations import File, steps_in
from ..results import Trace, Violation
from .cases import Case
from .releases import Releases

_SCHEMA = """
SELECT concat_ws(' ', table_schema, table_name, column_name, udt_name, is_nullable, column_default) FROM information_schema.columns
  WHERE table_schema IN ('public', 'shop')
UNION ALL SELECT indexdef FROM pg_indexes WHERE schemaname IN ('public', 'shop')
UNION ALL SELECT conname || pg_get_constraintdef(oid) FROM pg_constraint WHERE connamespace::regnamespace::text IN ('public', 'shop')
UNION ALL SELECT proname FROM pg_proc WHERE pronamespace::regnamespace::text IN ('public', 'shop')
UNION ALL SELECT tgname FROM pg_trigger WHERE NOT tgisinternal"""
_CLEAR = "RESET ALL; DROP SCHEMA IF EXISTS public, shop, syzygy CASCADE; CREATE SCHEMA public"
Mutation = Callable[[str], str]  # of the steps, to show that the oracle can fail


class _Trial:
    def __init__(self, case: Case, server: Postgres, root: Path, trace: Trace, mutation: Mutation) -> None:
        self.case, self.server, self.root, self.trace, self.mutation = case, server, root, trace, mutation

    def run(self) -> None:
        with self.server.connect("postgres") as client:
            client.execute(f"{_CLEAR}; {self.case.base} {''.join(self.case.branch.values())}")
            expected = set(client.execute(_SCHEMA))
            client.execute(f"{_CLEAR}; {self.case.preamble}")
            self._prepare()
            releases = Releases(self.case, client, self.trace)
            releases.run("old", "old")
            self._stage("pre_deploy", lambda: releases.run("old"))
            releases.run("old", "new", "new", "old")
            self._stage("post_deploy", lambda: releases.run("new"))
            if differences := expected ^ set(client.execute(_SCHEMA)):
                raise Violation("wrong schema", str(differences))

    def _command(self, *words: str) -> None:
        environment = {**os.environ, "GIT_CONFIG_GLOBAL": os.devnull}
        done = subprocess.run(words, cwd=self.root, env=environment, input="", capture_output=True, text=True, timeout=BOUND)
        if done.returncode != 0:
            raise Violation(f"{words[1]} fails", done.stdout + done.stderr)

    def _migrate(self, *flags: str) -> None:
        self._command(os.environ["SYZYGY"], "migrate", "--local", "--database", self.server.url, *flags)

    def _prepare(self) -> None:
        (self.root / "m").mkdir()
        (self.root / "syzygy.toml").write_text('dir = "m"\nsteps_files = true\nsteps_format = 1\n')
        (self.root / "m/0001_base.sql").write_text(self.case.base)
        self._command("sh", "-ec", "git init -b main; git add .; git -c user.name=test -c user.email=test@example.com commit -m base")
        self._migrate()
        for name, sql in self.case.branch.items():
            self.trace(f"==== {name}\n{sql}")
            (self.root / f"m/{name}.sql").write_text(sql)
        self._command(os.environ["SYZYGY"], "split", "--base", "main", *self.case.answers)

    def _stage(self, stage: str, after_commit: Callable[[], None]) -> None:
        if self.case.uses_migrate:
            self._migrate("--" + stage.replace("_", "-"))
            after_commit()
            return
        for name, sql in self.case.branch.items():
            steps = self.root / f"m/{name}.steps"
            unsplit = [File(name, sql)] if stage == "pre_deploy" else []
            for file in steps_in(name, self.mutation(steps.read_text()), stage) if steps.exists() else unsplit:
                self._run_file(file)
                after_commit()

    def _run_file(self, file: File) -> None:
        self.trace(f"==== {file.name}\n{file.text}")
        try:
            with self.server.connect("postgres") as session, session.transaction() if file.in_transaction else nullcontext():
                for statement in file.statements():
                    session.execute(statement)
        except psycopg.Error as error:
            raise Violation("a step fails", f"{file.name}: {error}") from error


def violations(cases: Iterable[Case], trace: Trace = lambda _: None, mutation: Mutation = str) -> Iterator[tuple[Case, Violation]]:
    with closing(Postgres()) as server:
        for case in cases:
            with closing(ScratchDirectory("patterns")) as scratch:
                try:
                    _Trial(case, server, Path(scratch.path), trace, mutation).run()
                except Violation as violation:
                    yield case, violation
