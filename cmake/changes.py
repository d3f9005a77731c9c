"""The files that differ from the last release, for the parts of .ci/run that skip the others.

SYZYGY_TIDY_BASE names another base. Uncommitted and untracked files always count. If the release is not in the clone, as in one of depth 1,
every file counts.
"""

import os
import re
import subprocess
import sys
import tomllib
from pathlib import Path

from tidy import Unit, sources_of

NAMES_THE_RELEASE = "tests/answers/explained.toml"


def git(root: Path, *arguments: str) -> str:
    return subprocess.run(["git", "-C", str(root), *arguments], capture_output=True, text=True, check=True).stdout


def has_commit(root: Path, name: str) -> bool:
    try:
        git(root, "rev-parse", "--verify", "--end-of-options", f"{name}^{{commit}}")
    except subprocess.CalledProcessError:
        return False
    return True


def changed_files(root: Path) -> set[Path] | None:
    """Returns None if there is nothing to compare with."""
    named = os.environ.get("SYZYGY_TIDY_BASE")
    base = named or tomllib.loads((root / NAMES_THE_RELEASE).read_text())["released"]
    if not has_commit(root, base):
        if named:
            sys.exit(f"error: SYZYGY_TIDY_BASE={named} is not a commit of this clone\nhint: fetch it, or unset it.")
        return None
    tracked = git(root, "diff", "-z", "--name-only", "--no-renames", "--relative", base, "--")
    untracked = git(root, "ls-files", "-z", "--others", "--exclude-standard")
    return {root / name for name in (tracked + untracked).split("\0") if name}


def included_names(source: Path) -> tuple[str, ...]:
    return tuple(f"/{name}" for name in re.findall(r'^#include "(.*)"', source.read_text(), re.MULTILINE))


def affected_units(root: Path, units: list[Unit]) -> list[Unit]:
    """The units that contain a changed source, and for each changed header one unit that includes it."""
    changed = changed_files(root)
    if changed is None:
        return units
    includes = {source: included_names(source) for unit in units for source in sources_of(unit)}
    wanted = changed.intersection(includes)
    for header in sorted(str(path) for path in changed if path.suffix == ".h"):
        users = [source for source, names in includes.items() if header.endswith(names)]
        if wanted.isdisjoint(users):
            wanted.update(users[:1])
    return [unit for unit in units if not wanted.isdisjoint(sources_of(unit))]
