"""A directory with an application's files, and the environment of the commands that run there."""

import contextlib
import logging
import os
import shutil
import signal
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from tests.e2e.support.processes import BOUND

_TIMEOUT_SECONDS = 5 * BOUND


class Failed(Exception):
    """A release cannot continue."""


class Outcome(NamedTuple):
    code: int
    output: str


@dataclass(frozen=True)
class Checkout:
    root: Path
    environment: dict[str, str]

    def with_variables(self, **variables: str) -> "Checkout":
        """PATH is extended at its front, and not replaced."""
        if "PATH" in variables:
            variables["PATH"] += os.pathsep + self.environment["PATH"]
        return Checkout(self.root, self.environment | variables)

    def copy(self, root: Path) -> "Checkout":
        shutil.copytree(self.root, root, symlinks=True, ignore=shutil.ignore_patterns(".git"))
        return Checkout(root, self.environment)

    def write(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text.rstrip("\n") + "\n")

    def insert(self, path: str | Path, text: str, above_line: int = 1) -> None:
        lines = (self.root / path).read_text().splitlines(keepends=True)
        lines.insert(above_line - 1, f"{text}\n")
        (self.root / path).write_text("".join(lines))

    def run(self, script: str) -> Outcome:
        with tempfile.TemporaryFile("w+") as log:
            process = subprocess.Popen(
                ["sh", "-ec", script],
                cwd=self.root,
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                process_group=0,
            )
            try:
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(_TIMEOUT_SECONDS)
            finally:
                if process.poll() is None:
                    os.killpg(process.pid, signal.SIGKILL)
            log.seek(0)
            outcome = Outcome(process.wait(), log.read())
        logging.info("%s %s$ %s\n%s", self.environment.get("SYZYGY_REGION", ""), self.root.name, script, outcome.output)
        return outcome

    def must(self, script: str) -> str:
        code, output = self.run(script)
        if code != 0:
            raise Failed(f"`{script}` exited {code}:\n{output}")
        return output
