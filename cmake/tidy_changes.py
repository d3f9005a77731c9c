"""Runs clang-tidy on the C++ files that differ from a base commit, for a limited time: ``tidy_changes.py BUILD RECORDS``.

The base is SYZYGY_TIDY_BASE if that is set. Otherwise it is the merge base with the default branch or, on that branch, the parent of the
last commit. A clone that has no such commit, such as one of depth 1, compares with HEAD. Uncommitted and untracked files always count.

No unit starts after SYZYGY_TIDY_MINUTES (10). The units that are left are listed and do not fail the check. Passes are recorded as in
tidy.py, so the next run continues with them.
"""

import os
import re
import subprocess
import sys
import time
from pathlib import Path

import tidy
import tidy_tests

DEFAULT_BRANCHES = ("origin/HEAD", "origin/main", "main")
DEFAULT_MINUTES = "10"


def git(root: Path, *arguments: str) -> str:
    """Its output, which is empty after a failure."""
    done = subprocess.run(["git", "-C", str(root), *arguments], capture_output=True, text=True, check=False)
    return done.stdout.strip() if done.returncode == 0 else ""


def commit(root: Path, name: str) -> str:
    return git(root, "rev-parse", "--verify", "--quiet", "--end-of-options", f"{name}^{{commit}}")


def base_commit(root: Path) -> str:
    """Is empty outside a git checkout."""
    if named := os.environ.get("SYZYGY_TIDY_BASE"):
        return commit(root, named) or sys.exit(
            f"error: SYZYGY_TIDY_BASE={named} is not a commit of this clone\nhint: fetch it, or unset it."
        )
    head = commit(root, "HEAD")
    fork = next(filter(None, (git(root, "merge-base", "HEAD", branch) for branch in DEFAULT_BRANCHES)), head)
    return fork if fork != head else commit(root, "HEAD^") or head


def changed_files(root: Path, base: str) -> set[Path]:
    tracked = git(root, "diff", "-z", "--name-only", "--relative", "--diff-filter=d", base)
    untracked = git(root, "ls-files", "-z", "--others", "--exclude-standard")
    return {root / name for name in f"{tracked}\0{untracked}".split("\0") if name.endswith((".cpp", ".h"))}


def includes(source: Path, header: Path) -> bool:
    return any(str(header).endswith(f"/{name}") for name in re.findall(r'^#include "(.*)"', source.read_text(), re.MULTILINE))


def affected_units(units: list[tidy.Unit], changed: set[Path]) -> list[tidy.Unit]:
    """The units that contain a changed source, and for each changed header one unit that includes it."""
    sources = [source for unit in units for source in tidy.sources_of(unit)]
    wanted = changed.intersection(sources)
    for header in sorted(path for path in changed if path.suffix == ".h"):
        users = [source for source in sources if includes(source, header)]
        if wanted.isdisjoint(users):
            wanted.update(users[:1])
    return [unit for unit in units if not wanted.isdisjoint(tidy.sources_of(unit))]


def main(root: Path, build: Path, records: Path) -> int:
    deadline = time.monotonic() + 60 * float(os.environ.get("SYZYGY_TIDY_MINUTES") or DEFAULT_MINUTES)
    base = base_commit(root)
    if not base:
        print("This is not a git checkout, so no file counts as changed. ./dev check tidy reads every file.")
        return 0
    changed = changed_files(root, base)
    units = affected_units(tidy.product_units(build) + tidy_tests.units_to_check(root, build), changed)
    print(f"C++ files that differ from {base[:12]}: {len(changed)}. Units to read: {len(units)}.", flush=True)
    return tidy.check_all(units, records, deadline)


if __name__ == "__main__":
    sys.exit(main(tidy.ROOT, Path(sys.argv[1]).resolve(), Path(sys.argv[2])))
