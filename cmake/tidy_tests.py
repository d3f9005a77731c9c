"""Runs clang-tidy on each C++ test file that tests/tidy_exempt.txt does not list: ``tidy_tests.py BUILD RECORDS``.

The list holds the files that are older than this check, and can only shrink. Passes are recorded and skipped as in tidy.py.
"""

import json
import subprocess
import sys
from pathlib import Path

import tidy

EXEMPT = "tests/tidy_exempt.txt"


def entries(text: str) -> set[str]:
    return {line for line in text.splitlines() if line and not line.startswith("#")}


def committed_lists(root: Path) -> list[set[str]]:
    """Every committed version of the list, with today's names of the files that have moved; none outside a git checkout."""

    def git(*arguments: str) -> str:
        return subprocess.run(["git", "-C", str(root), *arguments], capture_output=True, text=True, check=False).stdout

    commits = git("log", "--format=%H", "--diff-filter=AM", "--", EXEMPT).split()
    lists = [entries(git("show", f"{commit}:./{EXEMPT}")) for commit in commits]
    renames = ("--find-renames", "--name-status", "--diff-filter=R", "--relative", "--", "tests/*.cpp")
    for move in (git("log", "--reverse", "--format=", *renames) + git("diff", "HEAD", *renames)).splitlines():
        _, old, new = move.split("\t")
        lists = [{new if name == old else name for name in names} for names in lists]
    return lists


def read_exempt(root: Path) -> set[Path]:
    exempt = entries((root / EXEMPT).read_text())
    if added := exempt - exempt.intersection(*committed_lists(root)):
        sys.exit(f"error: {EXEMPT} can only shrink, but {min(added)} was added\nhint: remove that line, and fix the file's findings.")
    if missing := {name for name in exempt if not (root / name).exists()}:
        sys.exit(f"error: {EXEMPT} lists {min(missing)}, which does not exist\nhint: remove that line.")
    return {root / name for name in exempt}


def units_to_check(root: Path, build: Path) -> list[tidy.Unit]:
    """A compile command for each file by itself, with the flags of the unity file that includes it."""
    exempt = read_exempt(root)
    units = {}
    for unit in json.loads((build / "compile_commands.json").read_text()):
        for source in tidy.sources_of(unit):
            if source.is_relative_to(root / "tests") and source not in exempt:
                units[source] = {**unit, "file": str(source), "command": unit["command"].replace(unit["file"], str(source))}
    return list(units.values())


def main(root: Path, build: Path, records: Path) -> int:
    return tidy.check_all(units_to_check(root, build), records)


if __name__ == "__main__":
    sys.exit(main(tidy.ROOT, Path(sys.argv[1]).resolve(), Path(sys.argv[2])))
