"""Checks the syntax of the changed C++ files (see changes.py) with g++: ``gcc_changes.py BUILD RECORDS``.

BUILD has the units of large_units.cmake, so this also finds a name that collides only there. Passes are recorded as in tidy.py.
"""

import json
import os
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from changes import affected_units
from tidy import ROOT, Unit, digest


def compiles(unit: Unit, records: Path) -> bool:
    record = records / digest(unit, b"")  # the compiler's version is among the macros
    if record.exists():
        return True
    command = [*shlex.split(unit["command"]), "-fsyntax-only"]
    result = subprocess.run(command, cwd=unit["directory"], capture_output=True, text=True, check=False)
    if result.returncode != 0:
        print(result.stderr, flush=True)
        return False
    record.touch()
    return True


def main(root: Path, build: Path, records: Path) -> int:
    commands = json.loads((build / "compile_commands.json").read_text())
    # A source with its own options, or alone in its target, is in no unity file.
    ours = [unit for unit in commands if "/Unity/" in unit["file"] or not Path(unit["file"]).is_relative_to(build)]
    units = affected_units(root, ours)
    print(f"Units with a changed file: {len(units)}.", flush=True)
    records.mkdir(parents=True, exist_ok=True)
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(lambda unit: compiles(unit, records), units))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main(ROOT, Path(sys.argv[1]).resolve(), Path(sys.argv[2])))
