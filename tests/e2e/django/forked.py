"""Python scripts that start from a process which has already imported Django (fork_server.py). Any thread may start one."""

import atexit
import itertools
import json
import os
import select
import signal
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Mapping
from functools import cached_property
from pathlib import Path

from ..support.processes import BOUND, Process

_servers: dict[tuple[str, str], socket.socket] = {}  # by name and PYTHONPATH
_lock = threading.Lock()
_in_turn = itertools.cycle(("eu-west", "us-east"))  # consecutive commands have different hash seeds, as they would without a fork


def _start_server(path: str) -> socket.socket:
    ours, theirs = socket.socketpair()
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    with theirs:
        command = [sys.executable, "-B", "-u", "-m", f"{__package__}.fork_server", *path.split(os.pathsep)]
        server = subprocess.Popen(command, stdin=theirs, env=environment, cwd=Path(__file__).parents[3], start_new_session=True)
    atexit.register(server.wait)
    atexit.register(ours.shutdown, socket.SHUT_RDWR)  # runs first
    return ours


def _connect(name: str, path: str) -> socket.socket:
    ours, theirs = socket.socketpair()
    with _lock, theirs:
        if (name, path) not in _servers:
            _servers[name, path] = _start_server(path)
        socket.send_fds(_servers[name, path], [b"."], [theirs.fileno()])
    return ours


class _Child:
    """The part of subprocess.Popen that the tests use, for a child of the fork server."""

    def __init__(self, server: str, arguments: list[str], environment: Mapping[str, str], directory: str, streams: list[str]) -> None:
        self.args = arguments
        self.returncode: int | None = None
        with _connect(server, environment["PYTHONPATH"]) as channel:
            request = {"arguments": arguments, "environment": environment, "directory": directory, "streams": streams}
            channel.sendall(json.dumps(request).encode() + b"\n")
            self._replies = channel.makefile("rb", buffering=0)

    @cached_property
    def pid(self) -> int:
        """Read on first use, so that several servers can import Django at the same time."""
        return int(self._replies.readline())

    def _ends_within(self, seconds: float | None) -> bool:
        if self.pid and self.returncode is None:  # the process ID precedes the exit code
            replies = select.poll()
            replies.register(self._replies, select.POLLIN)
            if replies.poll(None if seconds is None else seconds * 1000):
                with self._replies:
                    self.returncode = int(self._replies.readline())
        return self.returncode is not None

    def poll(self) -> int | None:
        self._ends_within(0)
        return self.returncode

    def wait(self, timeout: float | None = None) -> int | None:
        if not self._ends_within(timeout):
            raise subprocess.TimeoutExpired(self.args, timeout)
        return self.returncode

    def send_signal(self, number: int) -> None:
        if self.poll() is None:
            try:
                os.kill(self.pid, number)
            except ProcessLookupError:
                pass  # its exit code is on the way

    def terminate(self) -> None:
        self.send_signal(signal.SIGTERM)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)


class ForkedProcess(Process):
    """Runs `python SCRIPT ARGUMENT...`, unbuffered. Of the interpreter's own variables in `env`, only PYTHONPATH has an effect.

    Processes with the same `server` share Python's hash seed, so give another name to those whose results must agree despite it.
    """

    def __init__(self, server: str, arguments: list[str], log: str, env: Mapping[str, str]) -> None:
        self._log = log
        Path(log).write_bytes(b"")
        self.popen = _Child(server, arguments, env, "/", [os.devnull, log, log])


def run_forked(
    arguments: list[str], cwd: str, env: Mapping[str, str], answers: str = "", merged: bool = False
) -> subprocess.CompletedProcess[str]:
    """Runs a script like ForkedProcess, to its end. `answers` are its input. If `merged`, its errors are part of its output."""
    with tempfile.TemporaryDirectory() as directory:
        given, out, err = (Path(directory, name) for name in ("in", "out", "err"))
        given.write_text(answers)
        out.touch()
        err.touch()
        child = _Child(next(_in_turn), arguments, env, cwd, [str(given), str(out), str(out if merged else err)])
        try:
            return subprocess.CompletedProcess(arguments, child.wait(2 * BOUND), out.read_text(), err.read_text())
        finally:
            child.kill()
