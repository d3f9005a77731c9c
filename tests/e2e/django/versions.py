"""Runs the Django tests on each supported version of Django (./dev check django). It fails if a test is skipped on all of them.

    python3 -m tests.e2e.django.versions DIRECTORY [TEST...]

DIRECTORY holds a virtual environment per version, made from this Python, which must be 3.12 or newer. $SYZYGYD and $SYZYGY name the
binaries. A TEST is a module, class or method, such as test_lint.LintTest.
"""

import json
import re
import subprocess
import sys
import unittest
from pathlib import Path

HERE = Path(__file__).parent
VERSIONS = ("4.2.30", "5.2.20", "6.1.4")
OLDER_PINS = {("4.2.30", "django-tenants"): "django-tenants==3.9.0"}  # where the pinned release has dropped that Django
WITHOUT_DJANGO = ("test_contract", "test_package")


def environment(directory: Path, version: str) -> Path:
    """Installs this Django, and the driver and Django packages that the other tests pin. Returns the environment's Python."""
    pinned = re.findall(r"(?im)^(?:django-|psycopg)\S+", (HERE.parent / "requirements.txt").read_text())
    pinned = [OLDER_PINS.get((version, pin.partition("==")[0]), pin) for pin in pinned]
    python = directory / version / "bin" / "python"
    if not python.exists():
        subprocess.run([sys.executable, "-m", "venv", "--clear", directory / version], check=True)
    subprocess.run([python, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", f"Django=={version}", *pinned], check=True)
    return python


def run_one(test: str, skipped: str) -> int:
    """In the environment of one version. Each module gets a process, because some configure Django."""
    result = unittest.TextTestRunner().run(unittest.defaultTestLoader.loadTestsFromName(f"{__package__}.{test}"))
    Path(skipped).write_text(json.dumps([case.id() for case, _ in result.skipped]))
    return 0 if result.wasSuccessful() else 1


def run_all(directory: Path, tests: list[str]) -> int:
    tests = tests or sorted(path.stem for path in HERE.glob("test_*.py") if path.stem not in WITHOUT_DJANGO)
    problems: list[str] = []
    skipped: dict[str, set[str]] = {version: set() for version in VERSIONS}
    for version in VERSIONS:
        python, record = environment(directory, version), directory / "skipped.json"
        for test in tests:
            print(f"Django {version}: {test}", flush=True)
            record.write_text("[]")
            if subprocess.run([python, "-B", "-m", f"{__package__}.versions", "--one", test, record]).returncode:
                problems.append(f"{test} failed on Django {version}")
            skipped[version].update(json.loads(record.read_text()))
    problems += [f"{test} is skipped on every version" for test in sorted(set.intersection(*skipped.values()))]
    for problem in problems:
        print(f"error: {problem}", file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    sys.exit(run_one(*sys.argv[2:]) if sys.argv[1] == "--one" else run_all(Path(sys.argv[1]).absolute(), sys.argv[2:]))
