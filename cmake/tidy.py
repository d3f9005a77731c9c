"""Runs clang-tidy on each unity file of a build tree: ``tidy.py BUILD RECORDS``.

Each pass is recorded in the directory RECORDS. With SYZYGY_CHECK_CHANGED=1, a unit is skipped if it has passed with the same preprocessed
source, compiler flags, configuration and clang-tidy.
"""

import hashlib
import json
import os
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
TIDY = ["clang-tidy-19", "--quiet", "--warnings-as-errors=*", "--checks=-bugprone-suspicious-include"]


def digest(unit: dict[str, str], settings: bytes) -> str:
    """Is the same in every checkout. Comments and macro definitions count, because checks read them."""
    command = shlex.split(unit["command"])
    output = command.index("-o")
    del command[output : output + 2]
    command.remove("-c")
    source = subprocess.run([*command, "-E", "-P", "-C", "-dD", "-w"], cwd=unit["directory"], capture_output=True, check=True).stdout
    return hashlib.sha256((settings + shlex.join(command).encode() + source).replace(bytes(ROOT), b"")).hexdigest()


def check(unit: dict[str, str], build: Path, records: Path, settings: bytes) -> bool:
    inputs = digest(unit, settings)
    record = records / f"tidy-unit-{inputs}"
    if os.environ.get("SYZYGY_CHECK_CHANGED") == "1" and record.exists():
        return True
    record.unlink(missing_ok=True)
    result = subprocess.run([*TIDY, "-p", str(build), unit["file"]], capture_output=True, text=True, check=False)
    if result.returncode != 0:
        print(result.stdout or result.stderr, flush=True)
        return False
    if digest(unit, settings) == inputs:
        record.touch()
    return True


def check_all(units: list[dict[str, str]], build: Path, records: Path) -> int:
    """Returns the exit code. `build` holds the units' compile_commands.json."""
    version = subprocess.run([TIDY[0], "--version"], capture_output=True, check=True).stdout
    settings = version + (ROOT / ".clang-tidy").read_bytes() + Path(__file__).read_bytes()
    records.mkdir(parents=True, exist_ok=True)
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(lambda unit: check(unit, build, records, settings), units))
    return 0 if all(results) else 1


def main(build: Path, records: Path) -> int:
    folders = tuple(f"{build}/{folder}/" for folder in ("src", "client", "daemon"))
    commands = json.loads((build / "compile_commands.json").read_text())
    units = [unit for unit in commands if "/Unity/" in unit["file"] and unit["file"].startswith(folders)]
    if not units:
        sys.exit(f"error: {build} has no unity files; delete it and rerun ./dev check tidy")
    return check_all(units, build, records)


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]).resolve(), Path(sys.argv[2])))
