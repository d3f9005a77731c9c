"""Imports Django once, and forks a process for each script that forked.py asks for. Importing is most of what a manage.py costs.

Standard input is a socket. Each request is a line of JSON on a socket of its own, which arrives as a file descriptor and is answered with two
lines: the process ID and the exit code. When standard input closes, the server kills its process group, so no script outlives the test.
"""

import gc
import importlib
import json
import os
import runpy
import signal
import socket
import sys

# Nothing that reads settings or the environment on import, and not the client under test.
PRELOADED = (
    "django.core.management.commands.migrate",
    "django.db.backends.postgresql.base",
    "django.db.backends.sqlite3.base",
    "django.urls",
    "django.utils.log",
    "http.client",
)


def serve() -> socket.socket:
    """Returns, in a new process, once for each request."""
    control = socket.socket(fileno=0)
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    while descriptors := socket.recv_fds(control, 1, 1)[1]:
        if os.fork() == 0:
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            control.detach()
            return socket.socket(fileno=descriptors[0])
        os.close(descriptors[0])
    os.killpg(0, signal.SIGKILL)
    raise AssertionError("unreachable")


def fork_and_report(channel: socket.socket) -> None:
    """Returns in the child. The parent reports its process ID and exit code."""
    if pid := os.fork():
        try:
            channel.sendall(b"%d\n" % pid)
            channel.sendall(b"%d\n" % os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
        finally:
            os._exit(0)
    channel.close()


def become(arguments: list[str], environment: dict[str, str], log: str) -> None:
    """Gives this process what `python SCRIPT ARGUMENT...` would have."""
    for path, flags, targets in ((os.devnull, os.O_RDONLY, [0]), (log, os.O_WRONLY, [1, 2])):
        descriptor = os.open(path, flags)
        for target in targets:
            os.dup2(descriptor, target)
        os.close(descriptor)
    os.environ.clear()
    os.environ.update(environment)
    sys.argv = arguments
    sys.path[:0] = [os.path.dirname(arguments[0]), *environment["PYTHONPATH"].split(os.pathsep)]


def main() -> None:
    del sys.path[0]  # this directory has a module `shop`
    for name in PRELOADED:
        importlib.import_module(name)
    gc.freeze()  # or each child's collector would copy every page
    channel = serve()
    with channel.makefile() as lines:
        request = json.loads(lines.readline())
    fork_and_report(channel)
    become(**request)
    runpy.run_path(sys.argv[0], run_name="__main__")


if __name__ == "__main__":
    main()
