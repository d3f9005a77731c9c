"""Runs a generator of migrations that asks its questions on a terminal."""

import contextlib
import logging
import os
import re
import select
import shlex
import subprocess
import termios

from tests.e2e.support.processes import BOUND

from .checkout import Checkout, Failed


def converse(checkout: Checkout, command: str, replies: dict[str, str]) -> str:
    """Types a reply whenever the output since the last one matches its regular expression. Returns the whole output."""
    ours, theirs = os.openpty()
    termios.tcsetwinsize(theirs, (50, 200))
    process = subprocess.Popen(
        shlex.split(command), cwd=checkout.root, env=checkout.environment, stdin=theirs, stdout=theirs, stderr=theirs
    )
    os.close(theirs)
    output, answered = "", 0
    with open(ours, "r+b", buffering=0) as terminal, contextlib.suppress(OSError):  # reading fails once the command has exited
        while select.select([terminal], [], [], BOUND)[0]:
            output += terminal.read(4096).decode(errors="replace")
            if reply := next((reply for prompt, reply in replies.items() if re.search(prompt, output[answered:])), None):
                terminal.write(reply.encode())
                answered = len(output)
        process.kill()
    logging.info("$ %s\n%s", command, output)
    if process.wait() != 0:
        raise Failed(f"`{command}` exited {process.returncode}:\n{output}")
    return output
