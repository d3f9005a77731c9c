"""Takes cases through `syzygy split`, `syzygy check` and both stages."""

import os
import subprocess
from collections.abc import Iterable, Iterator
from contextlib import closing
from pathlib import Path

from ...support.diagnostics import diagnostics_in, split_arguments
from ...support.postgres import Postgres
from ...support.processes import BOUND, ScratchDirectory
from ..pipeline import REFUSED
from ..results import Trace, Violation
from .cases import Case
from .workload import Connection, Workload

_CLEAR = "DROP SCHEMA IF EXISTS public, syzygy CASCADE; CREATE SCHEMA public"
_KEYS = """SELECT indexdef FROM pg_indexes WHERE schemaname = 'public'
UNION ALL SELECT conname || pg_get_constraintdef(oid) FROM pg_constraint WHERE connamespace = 'public'::regnamespace AND contype <> 'n'"""
_CHANGE = "m/0002_change.sql"


class _Trial:
    def __init__(self, case: Case, server: Postgres, root: Path, trace: Trace) -> None:
        self.case, self.server, self.root, self.trace = case, server, root, trace

    def run(self, client: Connection) -> None:
        client.execute(f"{_CLEAR}; {self.case.base}")
        old_code = Workload.record(client)
        client.execute(self.case.change)
        new_code, final_keys = Workload.record(client), set(client.execute(_KEYS))
        client.execute(_CLEAR)
        self._prepare()
        asked = self._syzygy("split", _CHANGE, *self.case.flags)
        if asked and self.case.must_ship:
            raise Violation("a needless question", asked)
        if asked and not self._answer_with_early_key(asked):
            return
        if objection := self._syzygy("check", "--base", "main", "--strict"):
            raise Violation("check rejects what split accepts", objection)
        self._migrate("--pre-deploy")
        self._compare("new", new_code, client)
        if not asked:
            self._compare("old", old_code, client)
        self._migrate("--post-deploy")
        if differences := final_keys ^ set(client.execute(_KEYS)):
            raise Violation("wrong schema", str(differences))

    def _answer_with_early_key(self, asked: str) -> bool:
        """False if the question has no such answer."""
        offers = (split_arguments(fix) or [] for question in diagnostics_in(asked) for fix in question.fixes)
        early = next((words[-1] for words in offers if words and words[-1].endswith("pre_deploy")), None)
        if early and (again := self._syzygy("split", _CHANGE, *self.case.flags, "--stage", early)):
            raise Violation("the answer is not honoured", again)
        return early is not None

    def _compare(self, release: str, workload: Workload, client: Connection) -> None:
        for difference in workload.differences(client):
            raise Violation(f"{release} code notices a key ({self.case.kind})", difference)

    def _prepare(self) -> None:
        self.trace(f"==== base{self.case.base}==== change\n{self.case.change}")
        (self.root / "m").mkdir()
        (self.root / "syzygy.toml").write_text('dir = "m"\nsteps_files = true\nsteps_format = 1\n')
        (self.root / "m/0001_base.sql").write_text(self.case.base)
        commit = "git init -b main; git add .; git -c user.name=test -c user.email=test@example.com commit -m base"
        self._run("sh", "-ec", commit).check_returncode()
        self._migrate()
        (self.root / _CHANGE).write_text(self.case.change)

    def _run(self, *words: str) -> subprocess.CompletedProcess[str]:
        environment = {**os.environ, "GIT_CONFIG_GLOBAL": os.devnull}
        return subprocess.run(words, cwd=self.root, env=environment, input="", capture_output=True, text=True, timeout=BOUND)

    def _syzygy(self, *words: str) -> str:
        """The refusal; empty if the command succeeds."""
        done = self._run(os.environ["SYZYGY"], *words)
        output = done.stdout + done.stderr
        self.trace(f"==== syzygy {' '.join(words)}: exit {done.returncode}\n{output}")
        if done.returncode not in (0, REFUSED):
            raise Violation(f"{words[0]} fails", output)
        return output if done.returncode else ""

    def _migrate(self, *flags: str) -> None:
        if refusal := self._syzygy("migrate", "--local", "--database", self.server.url, *flags):
            raise Violation("migrate refuses", refusal)


def violations(cases: Iterable[Case], trace: Trace = lambda _: None) -> Iterator[tuple[Case, Violation]]:
    with closing(Postgres()) as server, server.connect("postgres") as client:
        for case in cases:
            with closing(ScratchDirectory("keys")) as scratch:
                try:
                    _Trial(case, server, Path(scratch.path), trace).run(client)
                except Violation as violation:
                    yield case, violation
