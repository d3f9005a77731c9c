"""laptop.py FILE: repeats, with the packages of dist/, the scenarios that `python -m tests.wasm --record FILE` has played on Linux.

For macOS and Windows, which have no native program. Paths are typed as that system's users may type them, and must make no difference.
SYZYGY_WHEEL_PYTHON names another Python for the wheel.
"""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from . import packages
from .scenario import Result, Scenario, differences, play

_PATH_START = "db/"  # of scenarios.DIRECTORY


def as_typed(word: str, ignores_case: bool) -> str:
    before, start, rest = word.partition(_PATH_START)
    if not start:
        return word
    return (before + ((start + rest).upper() if ignores_case else start + rest)).replace("/", os.sep)


def main(recording: str) -> int:
    entries = json.loads(Path(recording).read_text())
    differing = 0
    with tempfile.TemporaryDirectory(prefix="syzygy-wasm-") as scratch:
        programs = packages.install(Path(scratch, "installed packages"))
        ignores_case = Path(scratch, "INSTALLED PACKAGES").exists()
        version = subprocess.check_output([programs["npm"], "--version"], text=True)
        for shell, output in packages.type_npm_command(Path(scratch, "installed packages"), "--version").items():
            if output != version:
                print(f"in {shell}, the manual's command did not pass --version on, and printed {output!r}")
                differing += 1
        for entry in entries:
            scenario, expected = Scenario(**entry["scenario"]), [Result(**result) for result in entry["results"]]
            for name, program in programs.items():
                results = play(scenario, program, lambda word: as_typed(word, ignores_case))
                for difference in differences(scenario, name, expected, results):
                    print(difference, flush=True)
                    differing += 1
    print(f"{differing} differences in {len(entries)} scenarios; the file system {'ignores' if ignores_case else 'respects'} case")
    return 1 if differing or not entries else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]) if len(sys.argv) == 2 else __doc__)
