"""What the binaries say of themselves."""

import functools
import os
import re
import subprocess
from typing import Set


@functools.cache
def help_of(*command: str) -> str:
    """The complete help. The daemon has only --help."""
    flag = "--help" if os.path.basename(command[0]) == "syzygyd" else "--help-all"
    return subprocess.run([*command, flag], check=True, capture_output=True, text=True, timeout=60).stdout


def flags_in(text: str) -> Set[str]:
    return set(re.findall(r"(?<![\w-])--[a-z][a-z-]*", text))


def commands_of(help_text: str) -> Set[str]:
    """The subcommands that a --help lists."""
    listed = "\n".join(re.findall(r"^[\w ]*commands:\n(.*?)\n\n", help_text, re.DOTALL | re.MULTILINE))
    return set(re.findall(r"^  ([a-z][a-z-]*)", listed, re.MULTILINE))


def all_flags_of_syzygy() -> Set[str]:
    """Of every command and subcommand."""
    binary = os.environ["SYZYGY"]
    flags: Set[str] = set()
    todo = [(binary,)]
    while todo:
        command = todo.pop()
        said = help_of(*command)
        flags |= flags_in(said)
        if len(command) < 3:
            todo += [(*command, name) for name in commands_of(said)]
    return flags
