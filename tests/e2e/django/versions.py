"""Runs the Django tests on each supported version of Django (./dev check django). It fails if a test is skipped on all of them.

    python3 -m tests.e2e.django.versions [--jobs N] DIRECTORY [TEST...]

DIRECTORY holds a virtual environment per version, made from this Python, which must be 3.12 or newer. $SYZYGYD and $SYZYGY name the
binaries. A TEST is a module, class or method, such as test_lint.LintTest. The output of each is kept in DIRECTORY/logs, and
printed if it fails.
"""

import argparse
import json
import re
import subprocess
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).parent
ROOT = HERE.parents[2]
VERSIONS = ("4.2.30", "5.2.20", "6.1.4")
OLDER_PINS = {("4.2.30", "django-tenants"): "django-tenants==3.9.0"}  # where the pinned release has dropped that Django
WITHOUT_DJANGO = ("test_contract", "test_package")
GENERATING = ("test_releases", "test_release_pairs")  # the longest by far, because the check makes them generate more


class Job(NamedTuple):
    version: str
    test: str

    def __str__(self) -> str:
        return f"{self.test} on Django {self.version}"


class Result(NamedTuple):
    job: Job
    has_passed: bool
    seconds: float
    skipped: list[str]
    log: Path


def environment(directory: Path, version: str) -> Path:
    """Installs this Django, and the driver and Django packages that the other tests pin. Returns the environment's Python."""
    pinned = re.findall(r"(?im)^(?:django-|psycopg)\S+", (HERE.parent / "requirements.txt").read_text())
    pinned = [OLDER_PINS.get((version, pin.partition("==")[0]), pin) for pin in pinned]
    python = directory / version / "bin" / "python"
    if not python.exists():
        subprocess.run([sys.executable, "-m", "venv", "--clear", directory / version], check=True)
    subprocess.run([python, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", f"Django=={version}", *pinned], check=True)
    # The tests write no bytecode, so each of their processes would compile these again.
    subprocess.run([python, "-m", "compileall", "-q", ROOT / "client/python/syzygy_client", HERE, HERE.parent / "support"], check=True)
    return python


def run_one(test: str, skipped: str) -> int:
    """In the environment of one version. Each module gets a process, because some configure Django."""
    result = unittest.TextTestRunner().run(unittest.defaultTestLoader.loadTestsFromName(f"{__package__}.{test}"))
    Path(skipped).write_text(json.dumps([case.id() for case, _ in result.skipped]))
    return 0 if result.wasSuccessful() else 1


def run_job(job: Job, python: Path, logs: Path) -> Result:
    log, record = (logs / f"{job.version}-{job.test}.{suffix}" for suffix in ("log", "skipped"))
    record.write_text("[]")
    began = time.monotonic()
    with log.open("w") as output:
        command = [python, "-B", "-u", "-m", f"{__package__}.versions", "--one", job.test, record]
        code = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output).returncode
    return Result(job, code == 0, time.monotonic() - began, json.loads(record.read_text()), log)


def longest_first(tests: list[str]) -> list[str]:
    lines = re.findall(r"(?m)^ *(\d+) e2e_django_(\w+)$", (ROOT / "tests/selection/costs.txt").read_text())
    costs = {f"test_{name}": int(seconds) for seconds, name in lines}

    def cost(test: str) -> tuple[bool, int]:
        module = test.partition(".")[0]
        return module in GENERATING, costs.get(module, 0)

    return sorted(tests, key=cost, reverse=True)


def run_all(directory: Path, tests: list[str], parallel: int) -> int:
    tests = tests or sorted(path.stem for path in HERE.glob("test_*.py") if path.stem not in WITHOUT_DJANGO)
    pythons, logs = {version: environment(directory, version) for version in VERSIONS}, directory / "logs"
    logs.mkdir(exist_ok=True)
    jobs = [Job(version, test) for test in longest_first(tests) for version in VERSIONS]
    problems: list[str] = []
    skipped: dict[str, set[str]] = {version: set() for version in VERSIONS}
    pool = ThreadPoolExecutor(parallel)
    try:
        for number, done in enumerate(as_completed([pool.submit(run_job, job, pythons[job.version], logs) for job in jobs]), 1):
            result = done.result()
            print(
                f"[{number}/{len(jobs)}] {result.job}: {'passed' if result.has_passed else 'FAILED'} in {result.seconds:.0f} s", flush=True
            )
            skipped[result.job.version].update(result.skipped)
            if not result.has_passed:
                print(result.log.read_text(errors="replace"), flush=True)
                problems.append(f"{result.job} failed; see {result.log}")
    finally:
        pool.shutdown(cancel_futures=True)
    problems += [f"{test} is skipped on every version" for test in sorted(set.intersection(*skipped.values()))]
    for problem in problems:
        print(f"error: {problem}", file=sys.stderr)
    return 1 if problems else 0


def main() -> int:
    if sys.argv[1:2] == ["--one"]:
        return run_one(*sys.argv[2:])
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--jobs", type=int, default=1, metavar="N", help="how many tests run at once")
    parser.add_argument("directory", type=Path)
    parser.add_argument("tests", nargs="*")
    arguments = parser.parse_args()
    return run_all(arguments.directory.absolute(), arguments.tests, arguments.jobs)


if __name__ == "__main__":
    sys.exit(main())
