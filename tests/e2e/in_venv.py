"""in_venv.py [--core] DIRECTORY ARGUMENT...: runs that virtual environment's Python with these arguments.

First installs what the environment lacks of requirements.txt; with --core, only of the lines marked `core`. The environment is created
again if a pin or the Python has changed. Safe to run from several processes at once.
"""

import fcntl
import os
import shutil
import subprocess
import sys

REQUIREMENTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "requirements.txt")
# Prefer the system's Python to one that pyenv or conda puts on PATH: it is the one that a fresh machine has.
# The exception is the one that ./dev has installed, because the system's may then be too old, or lack venv.
IS_OURS = sys.base_prefix.endswith("/build/conda")
PYTHON = os.path.realpath("/usr/bin/python3" if os.path.exists("/usr/bin/python3") and not IS_OURS else sys.executable)


def main() -> int:
    core_only = sys.argv[1:2] == ["--core"]
    arguments = sys.argv[2:] if core_only else sys.argv[1:]
    if len(arguments) < 2:
        print(__doc__, file=sys.stderr)
        return 2
    directory = os.path.abspath(arguments[0])
    status = make(directory, requirements(core_only))
    if status == 0:
        python = os.path.join(directory, "bin", "python")
        os.execv(python, [python, *arguments[1:]])
    return status


def requirements(core_only: bool) -> set[str]:
    with open(REQUIREMENTS) as file:
        lines = [line.partition("#") for line in file]
    return {pin.strip() for pin, _, mark in lines if pin.strip() and (mark.strip() == "core" or not core_only)}


def reusable_packages(stamp: str) -> set[str]:
    """The pins that the environment has. Empty if it must be created again, because the Python or one of them has changed."""
    try:
        with open(stamp) as file:
            python, _, pins = file.read().partition("\n")
    except FileNotFoundError:
        return set()
    installed = set(pins.split())
    return installed if python == PYTHON and installed <= requirements(core_only=False) else set()


def make(directory: str, wanted: set[str]) -> int:
    stamp = os.path.join(directory, "made-from")
    os.makedirs(os.path.dirname(directory), exist_ok=True)
    with open(directory + ".lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        installed = reusable_packages(stamp)
        if wanted <= installed:
            return 0
        if not installed:
            shutil.rmtree(directory, ignore_errors=True)
            status = subprocess.run([PYTHON, "-m", "venv", directory]).returncode
            if status != 0:
                print(f"error: could not create {directory}\nhint: run ./dev install test, then rerun the command.", file=sys.stderr)
                return status
        pins = sorted(wanted | installed)
        pip = [os.path.join(directory, "bin", "python"), "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
        status = subprocess.run([*pip, *pins]).returncode
        if status != 0:
            print(f"{REQUIREMENTS} could not be installed; these tests need Python's package index", file=sys.stderr)
            return status
        with open(stamp, "w") as file:
            file.write("\n".join([PYTHON, *pins]))
    return 0


if __name__ == "__main__":
    sys.exit(main())
