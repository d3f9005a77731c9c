"""Finds and runs the ``syzygy`` program."""

import importlib.util
import os
import shutil
import subprocess
import sys
from typing import Container, Dict, List, Mapping, Optional

PORTABLE_MODULE = "syzygy_cli"  # of the pure wheel, which runs the program as WebAssembly


class Failed(Exception):
    """The program could not be run, or failed."""


def without_settings() -> Dict[str, str]:
    """The environment without the variables that would set the program's flags, because those are meant for this command."""
    return {name: value for name, value in os.environ.items() if not name.startswith("SYZYGY_")}


def command_for(program: str) -> List[str]:
    """The words that start it. The default is looked up on the PATH, then beside this Python, and then as the portable wheel's module."""
    if program == "syzygy":
        # pip installs it beside this Python, whose directory may not be on PATH.
        found = shutil.which(program) or shutil.which(program, path=os.path.dirname(sys.executable))
        if not found and importlib.util.find_spec(PORTABLE_MODULE):
            return [sys.executable, "-m", PORTABLE_MODULE]
        program = found or program
    return [os.path.abspath(program) if os.path.dirname(program) else program]  # it runs in another directory


def start(program: str, words: List[str], directory: str, env: Optional[Mapping[str, str]]) -> "subprocess.CompletedProcess[str]":
    command = [*command_for(program), *words]
    try:
        return subprocess.run(command, cwd=directory, env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, encoding="utf-8")
    except OSError as error:
        if isinstance(error, FileNotFoundError):
            raise Failed(
                f"the program {program} was not found; install a syzygy_cli wheel into this Python environment or a Syzygy release on the "
                "PATH, or set its path with --syzygy or SYZYGY"
            ) from None
        raise Failed(f"the program {program} could not be started: {error.strerror}; check --syzygy or SYZYGY") from None


def run(program: str, words: List[str], directory: str, codes: Container[int] = (0, 1), env: Optional[Mapping[str, str]] = None) -> str:
    done = start(program, words, directory, env)
    if done.returncode not in codes or not done.stdout:
        raise Failed(
            done.stderr.strip() or f"{program} exited with code {done.returncode} and no error message; report a bug if this repeats"
        )
    return done.stdout
