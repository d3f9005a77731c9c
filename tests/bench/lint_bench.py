#!/usr/bin/env python3
"""lint_bench.py SYZYGY [FILES] [RUNS]: linting FILES migrations (10,000) of 20 statements beside squawk, on one core. A row of ./dev bench.

Both read the same directory and print their findings as they print them to people, with the line and a caret, to a file. They take turns
for RUNS rounds (3), each bound to one core; the figure is the median processor time of the whole process, user and system, so that
neighbours on the machine do not count. No statement equals another one. squawk's binary comes with the package squawk-cli of Python's
index, into build/squawk, once.
"""

import os
import subprocess
import sys
import tempfile
import time
import venv
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from figures import RUNS, median, take_turns

STATEMENTS = 20
SQUAWK = "squawk-cli==2.70.0"


@dataclass(frozen=True)
class Seconds:
    processor: float
    clock: float


def statements(file: int) -> Iterator[str]:
    table = f"orders_{file}"
    for n in range(STATEMENTS // 10):
        yield f"CREATE TABLE {table}_{n} (id bigint PRIMARY KEY, name text NOT NULL, price numeric(10,2), at timestamptz DEFAULT now());"
        yield f"ALTER TABLE shared_{file % 97} ADD COLUMN c{file}_{n} varchar(20) NOT NULL DEFAULT 'x{file}';"
        yield f"CREATE INDEX CONCURRENTLY {table}_{n}_name ON shared_{file % 89} (name, price);"
        yield f"COMMENT ON COLUMN {table}_{n}.name IS 'what {file} is called';"
        yield f"ALTER TABLE {table}_{n} ADD CONSTRAINT {table}_{n}_c CHECK (price > {file}) NOT VALID;"
        yield f"INSERT INTO {table}_{n} (id, name, price) VALUES ({n}, 'a', 1.5), ({n + 1}, 'b', {file});"
        yield f"CREATE INDEX {table}_{n}_at ON shared_{file % 83} (at);"
        yield f"UPDATE {table}_{n} SET price = price * 1.1 WHERE id = {file};"
        yield f"ALTER TABLE shared_{file % 79} ALTER COLUMN d{n} TYPE bigint, ALTER COLUMN e{n} SET NOT NULL;"
        yield f"CREATE OR REPLACE VIEW v_{file}_{n} AS SELECT id, name FROM {table}_{n} WHERE price > {n};"


def squawk() -> Path:
    """The program; the first to ask installs it."""
    directory = Path(__file__).resolve().parents[2] / "build" / "squawk"
    program = directory / "bin" / "squawk"
    if not program.exists():
        venv.create(directory, with_pip=True)
        done = subprocess.run(
            [directory / "bin" / "python", "-m", "pip", "install", "--quiet", "--disable-pip-version-check", SQUAWK],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        if done.returncode != 0:
            raise RuntimeError(f"{SQUAWK} could not be installed; this row needs Python's package index: {done.stdout}")
    return program


def once(command: list[str | Path], directory: Path, findings: Path) -> Seconds:
    with open(findings, "wb") as output:
        began = time.monotonic()
        child = subprocess.Popen(["taskset", "-c", "0", *command], stdout=output, stderr=subprocess.STDOUT, cwd=directory)
        _, status, used = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
        clock = time.monotonic() - began
    if child.returncode != 1 or os.path.getsize(findings) < 1000:
        raise RuntimeError(f"{command[0]} ended with {child.returncode} and wrote {os.path.getsize(findings)} bytes")
    return Seconds(used.ru_utime + used.ru_stime, clock)


def linters(syzygy: str | Path, scratch: str | Path, files: int) -> dict[str, Callable[[], Seconds]]:
    """Writes the migrations, and returns the measurements of "syzygy" and "squawk"."""
    directory = Path(scratch) / "migrations"
    directory.mkdir()
    for file in range(files):
        (directory / f"{file + 1:05}_step.sql").write_text("-- syzygy:no-transaction\n" + "\n".join(statements(file)) + "\n")
    commands = {"syzygy": [syzygy, "lint", "."], "squawk": [squawk(), "*.sql"]}
    return {name: partial(once, command, directory, Path(scratch) / "findings") for name, command in commands.items()}


def main() -> int:
    if len(sys.argv) < 2:
        print(__doc__, file=sys.stderr)
        return 2
    files, runs = (int(sys.argv[i]) if len(sys.argv) > i else default for i, default in ((2, 10_000), (3, RUNS)))
    with tempfile.TemporaryDirectory() as scratch:
        samples = take_turns(linters(os.path.abspath(sys.argv[1]), scratch, files), runs)
    medians = {name: median(taken) for name, taken in samples.items()}
    for name, seconds in medians.items():
        processor, clock = seconds.processor, seconds.clock
        print(
            f"{name:8} {processor:6.2f} s of processor time ({clock:.2f} s on the clock), "
            f"{processor / (files * STATEMENTS) * 1e6:.1f} us a statement"
        )
    print(f"squawk takes {medians['squawk'].processor / medians['syzygy'].processor:.1f} times as long")
    return 0


if __name__ == "__main__":
    sys.exit(main())
