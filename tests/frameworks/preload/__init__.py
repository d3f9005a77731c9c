"""Forks Python and Ruby commands from a process that has loaded the framework's libraries, which is most of what a command costs.

That process loads nothing of the application or of Syzygy, and opens no connection. With NO_PRELOAD set, a command starts normally.
"""

import atexit
import functools
import os
import shlex
import shutil
import socket
import subprocess
import sys
from pathlib import Path

from tests.e2e.support.processes import ScratchDirectory

_HERE = Path(__file__).parent


@functools.cache
def preloaded(language: str, *libraries: str, **variables: str) -> Path:
    """A directory for PATH with the command `python` or `ruby`, which accepts a script, or Python's -m, and its arguments."""
    program, server = (sys.executable, "server.py") if language == "python" else (shutil.which("ruby"), "server.rb")
    scratch = ScratchDirectory("preload")
    atexit.register(scratch.close)
    address = f"{scratch.path}/socket"
    with socket.create_server(address, family=socket.AF_UNIX) as listener:
        command = ["setpriv", "--pdeathsig", "KILL", program, _HERE / server, *libraries]
        atexit.register(subprocess.Popen(command, stdin=listener, env=os.environ | variables).kill)
    client = shlex.join([sys.executable, "-IS", str(_HERE / "client.py"), address])
    script = Path(scratch.path, language)
    script.write_text(f'#!/bin/sh\n[ -z "$NO_PRELOAD" ] || exec {shlex.quote(program)} "$@"\nexec {client} "$@"\n')
    script.chmod(0o755)
    return script.parent
