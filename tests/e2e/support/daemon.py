"""A syzygyd of a test's own, with its embedded store in a directory that goes with the test, or a store that others share."""

import json
import os
import shutil
import signal
import urllib.request
from typing import Any, Mapping, Optional

from .processes import Process, ScratchDirectory, free_port, wait_until


def get_json(url: str) -> Any:
    with urllib.request.urlopen(url, timeout=60) as answer:
        return json.load(answer)


def post_json(url: str, body: Mapping[str, Any], headers: Optional[Mapping[str, str]] = None) -> Any:
    request = urllib.request.Request(url, json.dumps(body).encode(), {"Content-Type": "application/json", **(headers or {})})
    with urllib.request.urlopen(request, timeout=60) as answer:
        return json.load(answer)


def join_alone(url: str, target: str) -> None:
    """Creates the target, with a round in which one of three regions waits."""
    step = {"id": "0001", "direction": "DIRECTION_UP", "stage": "STAGE_PRE_DEPLOY", "content": "0" * 64}
    request = {
        "request": {"incarnation": "eu-1", "sequence": 1},
        "party": "eu",
        "quorum": {"parties": 3},
        "lease": "300s",
        "plan": {"stage": "STAGE_PRE_DEPLOY", "opaque": True, "steps": [step]},
    }
    post_json(f"{url}/v1/targets/{target}/join", request)


class Daemon:
    """Starts at construction, at addresses that stay the same over kill() and start(). $SYZYGYD names the binary."""

    def __init__(self, *flags: str, env: Optional[Mapping[str, str]] = None, store: str = "", program: str = "") -> None:
        """`flags` and `store` (what --store says) hold for each start; `env` is added to the environment of this first one only."""
        self._flags = flags
        self._store = store
        self.program = program or os.environ["SYZYGYD"]  # of the next start
        self._directory = ScratchDirectory("daemon")
        self.http, self.grpc = (f"127.0.0.1:{free_port()}" for _ in range(2))
        self.start(env)
        self.url = f"{'https' if '--tls-cert' in flags else 'http'}://{self.http}"

    def start(self, env: Optional[Mapping[str, str]] = None) -> None:
        state, ports, log = (os.path.join(self._directory.path, name) for name in ("state", "ports", "log"))
        arguments = [
            "--http",
            self.http,
            "--grpc",
            self.grpc,
            "--store",
            self._store or f"sqlite:{state}",
            "--port-file",
            ports,
            *self._flags,
        ]
        if os.path.exists(ports):
            os.remove(ports)
        self.process = Process([self.program, *arguments], log, env={**os.environ, **(env or {})})
        try:
            wait_until("syzygyd serves, or ends", lambda: os.path.exists(ports) or not self.process.running())
            assert self.process.running(), f"syzygyd ended:\n{self.process.output()}"
        except BaseException:
            self.close()
            raise

    def copy_store(self, directory: str) -> None:
        """Of the embedded store, to be put back by put_back(). The daemon stands still meanwhile."""
        self.process.popen.send_signal(signal.SIGSTOP)  # a restart could outlast the leases of its clients
        try:
            os.waitid(os.P_PID, self.process.popen.pid, os.WSTOPPED)
            shutil.copytree(os.path.join(self._directory.path, "state"), directory)
        finally:
            self.process.popen.send_signal(signal.SIGCONT)

    def empty_store(self) -> None:
        """Kills the daemon, and deletes its embedded store."""
        self.kill()
        shutil.rmtree(os.path.join(self._directory.path, "state"))

    def put_back(self, directory: str) -> None:
        self.empty_store()
        shutil.copytree(directory, os.path.join(self._directory.path, "state"))
        self.start()

    def log(self) -> str:
        return self.process.output()

    def kill(self) -> None:
        """As by a power cut; start() brings it back with what it had made durable."""
        self.process.stop(signal.SIGKILL)

    def close(self) -> None:
        self.process.stop(signal.SIGTERM)
        self._directory.close()
