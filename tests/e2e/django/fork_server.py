"""Imports Django and the client once, and forks a process for each script that forked.py asks for. Importing is most of what a manage.py costs.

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
from contextlib import suppress

from ..support.quick_exit import run_and_exit

# Nothing that reads settings or the environment on import.
PRELOADED = (
    "django.core.management.commands.migrate",
    "django.db.backends.postgresql.base",
    "django.db.backends.sqlite3.base",
    "django.urls",
    "django.utils.log",
    "http.client",
    "django.core.management.commands.makemigrations",
    "django.middleware.csrf",
    "django.template.defaulttags",
    "django.views.generic",
    "urllib.request",
    "configparser",
    "django.core.cache.backends.locmem",
    "django.utils.translation.reloader",
    "django.views.csrf",
    "django.views.debug",
)
# The client, without its commands, whose base classes depend on the installed apps. test_presence.py and tests/frameworks import it normally.
_CLIENT = (
    "applying.data_loss_guard",
    "applying.dropped_keeper",
    "applying.large_tables",
    "applying.observed.observer",
    "applying.online_steps",
    "applying.recovery",
    "applying.row_loops",
    "apps",
    "authoring.lint.options",
    "authoring.lint.project",
    "authoring.lint.report",
    "authoring.take_back.command",
    "authoring.writing",
    "daemon.regions",
    "database.row_security",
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


def become(arguments: list[str], environment: dict[str, str], directory: str, streams: list[str]) -> None:
    """Gives this process what `python SCRIPT ARGUMENT...` would have."""
    for target, path in enumerate(streams):
        descriptor = os.open(path, os.O_WRONLY | os.O_APPEND if target else os.O_RDONLY)
        os.dup2(descriptor, target)
        os.close(descriptor)
    os.chdir(directory)
    os.environ.clear()
    os.environ.update(environment)
    sys.argv = arguments
    sys.path.insert(0, os.path.abspath(os.path.dirname(arguments[0])))


def main() -> None:
    # The arguments are the scripts' PYTHONPATH, which may have another package named `tests`.
    sys.path[:1] = map(os.path.abspath, sys.argv[1:])
    for name in [name for name in sys.modules if name.partition(".")[0] == "tests"]:
        del sys.modules[name]
    gc.disable()
    for name in PRELOADED:
        importlib.import_module(name)
    for name in _CLIENT:
        with suppress(ModuleNotFoundError):  # the last release has fewer modules
            importlib.import_module(f"syzygy_client.{name}")
    gc.freeze()  # or each child's collector would copy every page
    gc.enable()
    channel = serve()
    with channel.makefile() as lines:
        request = json.loads(lines.readline())
    fork_and_report(channel)
    become(**request)
    run_and_exit(lambda: runpy.run_path(sys.argv[0], run_name="__main__"))


if __name__ == "__main__":
    main()
