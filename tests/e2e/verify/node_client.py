"""Runs node_client.js, with the interface of the other clients."""

import json
import subprocess
from pathlib import Path

from tests.e2e.support.processes import BOUND
from tests.e2e.support.tools import tools


class NodeClient:
    def __init__(self, port, database):
        programs = Path(tools())
        self._process = subprocess.Popen(
            [programs / "node", Path(__file__).with_suffix(".js"), str(port), database],
            env={"NODE_PATH": str(programs.parent / "node_modules")},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        self.operations = json.loads(self._process.stdout.readline())

    def run(self, operation):
        """The server's error, or None."""
        print(operation, file=self._process.stdin, flush=True)
        return json.loads(self._process.stdout.readline())

    def close(self):
        self._process.communicate(timeout=BOUND)
