"""Prints a regular expression for the tests of tests/selection/subjects.toml that need not run: ``unaffected_tests.py RECORDS PENDING``.

A test need not run if its subject has not changed (see changes.py), or if it has passed with the same subject before.
The directory PENDING gets the records of the other tests. Copy them to RECORDS once those tests have passed.
"""

import hashlib
import shutil
import sys
import tomllib
from pathlib import Path

from changes import changed_files, git
from tidy import ROOT

SUBJECTS = "tests/selection/subjects.toml"


def read_subjects(root: Path) -> dict[str, list[str]]:
    subjects: dict[str, list[str]] = tomllib.loads((root / SUBJECTS).read_text())
    # Otherwise, the test of a renamed file would never run again.
    if missing := [name for names in subjects.values() for name in names if not (root / name).exists()]:
        sys.exit(f"error: {SUBJECTS} lists {missing[0]}, which does not exist\nhint: correct or remove that entry.")
    return subjects


def digest(root: Path, tests: str, subject: list[str]) -> str:
    files = git(root, "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", *subject).split("\0")
    contents = [(name, hashlib.sha256((root / name).read_bytes()).digest()) for name in sorted(files) if (root / name).is_file()]
    return hashlib.sha256(repr((tests, contents)).encode()).hexdigest()


def unaffected_tests(root: Path, records: Path, pending: Path) -> list[str]:
    shutil.rmtree(pending, ignore_errors=True)
    for directory in (records, pending):
        directory.mkdir(parents=True, exist_ok=True)
    subjects = read_subjects(root)
    changed = changed_files(root)
    if changed is None:
        return []
    unaffected = []
    for tests, subject in subjects.items():
        record = digest(root, tests, subject)
        if (records / record).exists() or not any(path.is_relative_to(root / name) for name in subject for path in changed):
            unaffected.append(tests)
        else:
            (pending / record).touch()
    return unaffected


if __name__ == "__main__":
    print("|".join(unaffected_tests(ROOT, Path(sys.argv[1]), Path(sys.argv[2]))))
