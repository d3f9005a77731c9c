"""Prints a regular expression for the tests of tests/selection/subjects.toml whose subject has not changed (see changes.py)."""

import sys
import tomllib
from pathlib import Path

from changes import changed_files
from tidy import ROOT

SUBJECTS = "tests/selection/subjects.toml"


def unaffected_tests(root: Path) -> list[str]:
    subjects: dict[str, list[str]] = tomllib.loads((root / SUBJECTS).read_text())
    # Otherwise, the test of a renamed file would never run again.
    if missing := [name for names in subjects.values() for name in names if not (root / name).exists()]:
        sys.exit(f"error: {SUBJECTS} lists {missing[0]}, which does not exist\nhint: correct or remove that entry.")
    changed = changed_files(root)
    if changed is None:
        return []
    return [tests for tests, names in subjects.items() if not any(path.is_relative_to(root / name) for name in names for path in changed)]


if __name__ == "__main__":
    print("|".join(unaffected_tests(ROOT)))
