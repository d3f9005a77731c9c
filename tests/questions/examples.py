"""Runs the examples of examples.toml, each in a repository of its own."""

import os
import shlex
import subprocess
import tempfile
import tomllib
from dataclasses import dataclass, field
from pathlib import Path

from ..e2e.support.diagnostics import Diagnostic, diagnostics_in
from ..e2e.support.processes import BOUND

HERE = Path(__file__).parent
_SQLITE_SCHEMA = "CREATE TABLE users (id integer PRIMARY KEY, name text);"
_SPLIT_COMMENT = "-- split"
_GIT = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "maintenance.auto=false"]


@dataclass(frozen=True)
class Example:
    name: str
    sql: str
    situation: str
    answer: int
    command: str = "split"
    merged: str = ""
    earlier: str = ""
    appended: str = ""
    settings: str = ""
    dialect: str = "postgresql"
    format: str = "plain"
    merged_files: dict[str, str] = field(default_factory=dict)
    files: dict[str, str] = field(default_factory=dict)

    def diagnostic(self) -> Diagnostic:
        """That of the rule which the example is named after, or else the first question."""
        with tempfile.TemporaryDirectory() as root:
            output = _Repository(Path(root), self).output()
        found = [one for one in diagnostics_in(output) if one.severity == "error" and one.fixes]
        assert found, f"{self.name} asks nothing:\n{output}"
        return max(found, key=lambda one: (bool(one.question), one.rule == self.name))


def examples() -> list[Example]:
    return [Example(name, **keys) for name, keys in tomllib.loads((HERE / "examples.toml").read_text()).items()]


class _Repository:
    def __init__(self, root: Path, example: Example) -> None:
        self._root, self._example = root, example
        self._files: list[str] = []

    def output(self) -> str:
        example = self._example
        settings = f'dir = "m"\nformat = "{example.format}"\ndialect = "{example.dialect}"\nsteps_files = true\n{example.settings}\n'
        (self._root / "syzygy.toml").write_text(settings)
        self._add("schema", _SQLITE_SCHEMA if example.dialect == "sqlite" else (HERE / "schema.sql").read_text())
        self._add("merged", example.merged)
        self._write(example.merged_files)
        for words in (["init", "--template=", "--initial-branch=main"], ["add", "."], ["commit", "-m", "base"], ["switch", "-c", "change"]):
            self._run(*_GIT, *words).check_returncode()
        self._write(example.files)
        self._add("earlier", example.earlier)
        self._add("change", example.sql)
        with open(self._root / self._files[-1], "a") as file:
            file.write(example.appended)
        return self._syzygy(example.command).stdout

    def _add(self, name: str, sql: str) -> None:
        if not sql:
            return
        stem = ("m/V{}__{}" if self._example.format == "flyway" else "m/000{}_{}").format(len(self._files) + 1, name)
        self._files.append(f"{stem}/migration.sql" if self._example.format == "prisma" else f"{stem}.sql")
        self._write({self._files[-1]: sql})
        if sql.startswith(_SPLIT_COMMENT):
            self._syzygy("split FILE" + sql.splitlines()[0].removeprefix(_SPLIT_COMMENT)).check_returncode()

    def _write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            path = self._root / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text + "\n")

    def _syzygy(self, command: str) -> subprocess.CompletedProcess[str]:
        return self._run(os.environ["SYZYGY"], *shlex.split(command.replace("FILE", self._files[-1])))

    def _run(self, *command: str) -> subprocess.CompletedProcess[str]:
        environment = {"PATH": os.environ["PATH"], "GIT_CONFIG_GLOBAL": os.devnull}
        return subprocess.run(
            command, cwd=self._root, env=environment, input="", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=BOUND
        )
