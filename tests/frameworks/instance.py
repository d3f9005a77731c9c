"""A running process of an application, which serves requests on its standard input and output. README.md has the protocol."""

import contextlib
import json
import os
import select
import signal
import subprocess
import tempfile
import threading
from typing import Any

from tests.e2e.support.processes import BOUND

from .checkout import Checkout, Failed
from .schema import Schema


class RequestFailed(Exception):
    """The framework raised an error, and has rolled the request's transaction back."""


class Instance:
    def __init__(self, command: list[str], checkout: Checkout, schema: Schema) -> None:
        self.schema = schema
        self.busy = threading.Lock()  # the caller of request() holds it
        self.release = checkout.root.name
        self._log = tempfile.TemporaryFile("w+")
        self._temporary = tempfile.TemporaryDirectory()  # Django's processes count as one instance if they share this
        environment = {**checkout.environment, "TMPDIR": self._temporary.name}
        self._process = subprocess.Popen(
            command,
            cwd=checkout.root,
            env=environment,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self._log,
            text=True,
            process_group=0,
        )
        try:
            self.version: str = self._reply()["version"]
        except BaseException:
            self.stop()
            raise

    def request(self, steps: list[dict[str, Any]]) -> list[Any]:
        with contextlib.suppress(BrokenPipeError):  # _reply() reports the exit
            print(json.dumps(steps), file=self._process.stdin, flush=True)
        reply = self._reply()
        if "error" in reply:
            raise RequestFailed(" ".join(reply["error"].split()))
        return reply["results"]

    def stop(self) -> None:
        try:
            self._process.communicate(timeout=2 * BOUND)
        except subprocess.TimeoutExpired:
            os.killpg(self._process.pid, signal.SIGKILL)
            self._process.wait()
        self._log.close()
        self._temporary.cleanup()

    def _reply(self) -> dict[str, Any]:
        line = self._process.stdout.readline() if select.select([self._process.stdout], [], [], 2 * BOUND)[0] else ""
        if not line.startswith("{"):
            self._log.seek(0)
            raise Failed(f"an instance of {self.release} does not answer:\n{line}{self._log.read()}")
        return json.loads(line)
