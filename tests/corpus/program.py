"""Runs syzygy as a user would, and tells its answers from its faults."""

import json
import os
import re
import signal
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.e2e.support.postgres import Postgres
from tests.e2e.support.processes import BOUND

HANG_SECONDS = 5 * BOUND
REFUSED = 65
# A step outside a transaction is the only gap that a project can cause on a server of its own.
UNEXPECTED_GAP = re.compile(r"(?:cannot|could not) (?:keep the|remove the keeping|read which changed)(?!.*outside a transaction).*")


class Fault(Exception):
    """The program crashed, hung, failed where the replay did not, or left another database than the replay."""


@dataclass
class Answer:
    code: int
    out: str
    err: str

    def json(self) -> Any:
        return json.loads(self.out)

    @property
    def message(self) -> str:
        """The error, on one line."""
        if self.out.startswith('{"error"'):
            return " ".join(self.json()["error"]["message"].split())
        return " ".join(self.err.split()).removeprefix("syzygy: ")


@dataclass
class Program:
    path: Path
    directory: Path

    def run(self, *arguments: str, codes: tuple[int, ...] = (0,)) -> Answer:
        """Raises Fault unless it exits with one of `codes`."""
        command = f"syzygy {' '.join(arguments)}"
        # Every SYZYGY_ variable would be a setting. The temporary servers get the version of the others from PATH.
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("SYZYGY_", "DATABASE_URL"))}
        environment["PATH"] = f"{Path(Postgres.program('initdb')).parent}:{environment['PATH']}"
        try:
            done = subprocess.run(
                [self.path, *arguments],
                cwd=self.directory,
                env=environment,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                timeout=HANG_SECONDS,
            )
        except subprocess.TimeoutExpired:
            raise Fault(f"{command} did not end within {HANG_SECONDS:g} s") from None
        answer = Answer(done.returncode, done.stdout.decode(errors="replace"), done.stderr.decode(errors="replace"))
        if answer.code < 0:
            raise Fault(f"{command} died from {signal.Signals(-answer.code).name}\n{answer.err[-500:]}")
        if answer.code not in codes or "internal error" in answer.err:
            raise Fault(f"{command} exited {answer.code}\n{answer.out[-1500:]}{answer.err[-1500:]}")
        if gap := UNEXPECTED_GAP.search(answer.err):
            raise Fault(f"{command} {gap[0]}")
        return answer
