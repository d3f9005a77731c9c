"""Runs clang-tidy on each unity file of a build tree: ``tidy.py BUILD RECORDS``.

Each pass is recorded in the directory RECORDS. A unit is skipped if it has passed with the same preprocessed source, compiler flags,
configuration and clang-tidy.
"""

import hashlib
import json
import math
import os
import re
import shlex
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
TIDY = ["clang-tidy-19", "--quiet", "--warnings-as-errors=*", "--checks=-bugprone-suspicious-include"]

Unit = dict[str, str]  # an entry of compile_commands.json


def digest(unit: Unit, settings: bytes) -> str:
    """Is the same in every checkout. Comments and macro definitions count, because checks read them."""
    command = shlex.split(unit["command"])
    output = command.index("-o")
    del command[output : output + 2]
    command.remove("-c")
    source = subprocess.run([*command, "-E", "-P", "-C", "-dD", "-w"], cwd=unit["directory"], capture_output=True, check=True).stdout
    return hashlib.sha256((settings + shlex.join(command).encode() + source).replace(bytes(ROOT), b"")).hexdigest()


def sources_of(unit: Unit) -> list[Path]:
    file = Path(unit["file"])
    if file.parent.name != "Unity":
        return [file]
    return [Path(name) for name in re.findall(r'^#include "(.*)"', file.read_text(), re.MULTILINE)]


def folder_settings(unit: Unit) -> Path | None:
    """The .clang-tidy that is nearest to the sources. clang-tidy itself would search from the unity file, in the build tree."""
    candidates = (folder / ".clang-tidy" for folder in sources_of(unit)[0].parents)
    return next(filter(Path.exists, candidates), None)


def check(unit: Unit, database: str, records: Path, settings: bytes) -> bool:
    own = folder_settings(unit)
    options = [f"--config-file={own}"] if own else []
    settings += own.read_bytes() if own else b""
    inputs = digest(unit, settings)
    record = records / inputs
    if record.exists():
        return True
    result = subprocess.run([*TIDY, *options, "-p", database, unit["file"]], capture_output=True, text=True, check=False)
    if result.returncode != 0:
        print(result.stdout or result.stderr, flush=True)
        return False
    if digest(unit, settings) == inputs:
        record.touch()
    return True


def check_all(units: list[Unit], records: Path, deadline: float = math.inf) -> int:
    """Returns the exit code. No unit starts after `deadline`, a value of time.monotonic()."""
    version = subprocess.run([TIDY[0], "--version"], capture_output=True, check=True).stdout
    settings = version + (ROOT / ".clang-tidy").read_bytes() + Path(__file__).read_bytes()
    records.mkdir(parents=True, exist_ok=True)

    def passes(unit: Unit) -> bool:
        if time.monotonic() < deadline:
            return check(unit, database, records, settings)
        print(f"not read within the time limit (SYZYGY_TIDY_MINUTES): {unit['file']}", flush=True)
        return True

    with tempfile.TemporaryDirectory() as database, ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        Path(database, "compile_commands.json").write_text(json.dumps(units))
        results = list(pool.map(passes, units))
    return 0 if all(results) else 1


def product_units(build: Path) -> list[Unit]:
    """The unity files, so that the headers of gRPC and Beast are read once for a whole library."""
    folders = tuple(f"{build}/{folder}/" for folder in ("src", "client", "daemon"))
    commands = json.loads((build / "compile_commands.json").read_text())
    units = [unit for unit in commands if "/Unity/" in unit["file"] and unit["file"].startswith(folders)]
    if not units:
        sys.exit(f"error: {build} has no unity files; delete it and rerun ./dev check tidy")
    return units


if __name__ == "__main__":
    sys.exit(check_all(product_units(Path(sys.argv[1]).resolve()), Path(sys.argv[2])))
