"""server.py MODULE...: imports the modules, and forks for each connection of client.py to the socket on standard input."""

import gc
import importlib
import json
import os
import runpy
import signal
import socket
import sys
from pathlib import Path

# Not imported, because the command's PYTHONPATH may have another package named `tests`.
run_and_exit = runpy.run_path(str(Path(__file__).parents[2] / "e2e/support/quick_exit.py"))["run_and_exit"]


def accept() -> socket.socket:
    """Returns in a new process for each client. Its parent sends the exit code."""
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    with socket.socket(fileno=os.dup(0)) as listener:
        while (client := listener.accept()[0]) and os.fork():
            client.close()
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    if os.fork():
        client.sendall(b"%d" % os.waitstatus_to_exitcode(os.wait()[1]))
        os._exit(0)
    return client


def run(client: socket.socket) -> None:
    for stream in range(3):
        os.dup2(socket.recv_fds(client, 1, 1)[1][0], stream)
    directory, environment, sys.argv = json.loads(client.makefile().readline())
    os.chdir(directory)
    os.environ.clear()
    os.environ.update(environment)
    sys.path[0] = directory
    sys.dont_write_bytecode = True
    if sys.argv[0] == "-m":
        del sys.argv[0]
        runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)
    else:
        runpy.run_path(sys.argv[0], run_name="__main__")


gc.disable()
for module in sys.argv[1:]:
    importlib.import_module(module)
gc.freeze()  # or each child's collector would copy every page
gc.enable()
run_and_exit(lambda: run(accept()))
