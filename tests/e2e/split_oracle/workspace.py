"""The git repository in which `syzygy` finds a case's files."""

import argparse
import os
import subprocess
from collections.abc import Iterable, Mapping
from contextlib import ExitStack
from functools import lru_cache
from pathlib import Path

from ..support.processes import BOUND, ScratchDirectory
from ..support.site import Ended, syzygy

SETUP_FILE, CHANGE_FILE, NEXT_FILE = "0001_setup.sql", "0002_change.sql", "0900_next_release.sql"
STEPS_FILE = "0002_change.steps"
# The generated code prepares no statements, and new code never upserts on a new key.
_CONFIGURATION = (
    'steps_files = true\nsteps_format = 1\n[stages]\nnew_constraint = "post_deploy"\n[lint.severity]\nprepared-result-type = "off"\n'
)
_REMEMBERED_RUNS = 32  # more than one case needs

Files = Mapping[str, str]  # text by name


def require_program(parser: argparse.ArgumentParser) -> None:
    if not os.path.isfile(os.environ.get("SYZYGY", "")):
        parser.error("set SYZYGY to the path of the syzygy program")
    os.environ["SYZYGY"] = os.path.abspath(os.environ["SYZYGY"])


class Workspace:
    """Most of a case's time goes to `split` and `check`. Their results depend only on the files and the arguments, so a case that runs
    on several versions of PostgreSQL repeats neither."""

    def __init__(self) -> None:
        with ExitStack() as stack:
            scratch = ScratchDirectory("oracle")
            stack.callback(scratch.close)
            self._directory = Path(scratch.path, "migrations")
            self._directory.mkdir()
            self._configuration = Path(scratch.path, "syzygy.toml")
            self._configuration.write_text(_CONFIGURATION, encoding="utf-8")
            self._git("init", "--quiet", "--template=", scratch.path)
            self._write({SETUP_FILE: ""})
            self._git("add", SETUP_FILE)
            self._stack = stack.pop_all()
        self._merged: tuple[tuple[str, str], ...] = ()
        self._run_once = lru_cache(_REMEMBERED_RUNS)(self._run)

    def split(self, files: Files, *flags: str) -> tuple[Ended, Files]:
        """Also returns the files that it leaves."""
        return self._run_once(tuple(files.items()), "split", str(self._directory / CHANGE_FILE), *flags)

    def check(self, files: Files, merged: Iterable[str] = (SETUP_FILE,)) -> Ended:
        """Of a branch that adds the files that are not `merged`."""
        base = tuple((name, files[name]) for name in merged)
        if self._merged != base:
            self._write(dict(base))
            if len(base) > 1:
                self._git("add", ".")
            self._git("commit", "--quiet", "--allow-empty", "--all", "--message", "merged")
            self._merged = base
        run = self._run_once if len(base) == 1 else self._run  # the same files may have another base
        return run(tuple(files.items()), "check", str(self._directory), "--base", "HEAD", "--output", "json")[0]

    def migrate(self, files: Files, url: str, *flags: str) -> Ended:
        return self._run(tuple(files.items()), "migrate", "--local", "--database", url, "--dir", str(self._directory), *flags)[0]

    def _run(self, files: tuple[tuple[str, str], ...], *arguments: str) -> tuple[Ended, Files]:
        self._write(dict(files))
        ended = syzygy(*arguments, env={"SYZYGY_CONFIG": str(self._configuration)})
        prefix = f"{self._directory}/"
        left = {path.name: path.read_text(encoding="utf-8") for path in sorted(self._directory.iterdir())}
        return Ended(ended.code, ended.out.replace(prefix, ""), ended.err.replace(prefix, "")), left

    def _write(self, files: Files) -> None:
        for path in self._directory.iterdir():
            path.unlink()
        for name, text in files.items():
            (self._directory / name).write_text(text, encoding="utf-8")

    def _git(self, *arguments: str) -> None:
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "gc.auto=0", "-c", "maintenance.auto=false"]
        environment = {**os.environ, "GIT_CONFIG_GLOBAL": os.devnull}
        subprocess.run(["git", *identity, *arguments], cwd=self._directory, env=environment, check=True, timeout=BOUND)

    def close(self) -> None:
        self._stack.close()
