"""Python scripts that start from a process which has already imported Django (fork_server.py). Any thread may start one."""

import atexit
import json
import os
import select
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Mapping
from functools import cached_property
from pathlib import Path

from ..support.processes import Process

_servers: dict[str, socket.socket] = {}
_lock = threading.Lock()


def _start_server() -> socket.socket:
    ours, theirs = socket.socketpair()
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    with theirs:
        command = [sys.executable, "-B", "-u", str(Path(__file__).with_name("fork_server.py"))]
        server = subprocess.Popen(command, stdin=theirs, env=environment, cwd="/", start_new_session=True)
    atexit.register(server.wait)
    atexit.register(ours.shutdown, socket.SHUT_RDWR)  # runs first
    return ours


def _connect(server: str) -> socket.socket:
    ours, theirs = socket.socketpair()
    with _lock, theirs:
        if server not in _servers:
            _servers[server] = _start_server()
        socket.send_fds(_servers[server], [b"."], [theirs.fileno()])
    return ours


class _Child:
    """The part of subprocess.Popen that the tests use, for a child of the fork server."""

    def __init__(self, server: str, arguments: list[str], environment: Mapping[str, str], log: str) -> None:
        self.args = arguments
        self.returncode: int | None = None
        with _connect(server) as channel:
            channel.sendall(json.dumps({"arguments": arguments, "environment": environment, "log": log}).encode() + b"\n")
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
        self.popen = _Child(server, arguments, env, log)
