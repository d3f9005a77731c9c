"""Measures the start of each program, and `check` on a branch that adds three migrations to 297."""

import resource
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from .scenario import Scenario, create_repository, environment

_RUNS = 5


def _migration(number: int) -> str:
    if number % 3 == 1:
        return (
            f"CREATE TABLE t{number} (id bigint PRIMARY KEY, name text NOT NULL, total numeric CHECK (total >= 0), made timestamptz);\n"
            f"CREATE INDEX t{number}_made ON t{number} (made);\n"
        )
    if number % 3 == 2:
        return f"ALTER TABLE t{number - 1} ADD COLUMN note text, ADD COLUMN size integer NOT NULL DEFAULT 0;\n"
    return f"ALTER TABLE t{number - 2} DROP COLUMN made;\n"


def _seconds(command: list[str], root: Path) -> str:
    """The medians of elapsed and processor time."""
    elapsed, used = [], []
    for _ in range(_RUNS):
        start, before = time.perf_counter(), resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run(command, cwd=root, env=environment(), stdout=subprocess.DEVNULL, check=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        elapsed.append(time.perf_counter() - start)
        used.append(after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime)
    return f"{statistics.median(elapsed):.2f} s ({statistics.median(used):.2f} s CPU)"


def print_times(programs: dict[str, str]) -> bool:
    """Always succeeds, because a time is no reason to fail."""
    files = [(f"migrations/{number:04}_change.sql", _migration(number)) for number in range(1, 301)]
    with tempfile.TemporaryDirectory(prefix="syzygy-wasm-") as scratch:
        root = Path(scratch, "project")
        create_repository(Scenario("300 files", dict(files[:-3]), dict(files[-3:]), []), root)
        print(f"{'':8}{'--version':24}check, 300 files")
        for name, program in programs.items():
            print(f"{name:8}{_seconds([program, '--version'], root):24}{_seconds([program, 'check', 'migrations'], root)}", flush=True)
    return True
