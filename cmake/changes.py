"""The files that differ from the last release, for the parts of .ci/run that skip the others.

SYZYGY_TIDY_BASE names another base. Uncommitted and untracked files always count. If the release is not in the clone, as in one of depth 1,
every file counts.
"""

import os
import re
import subprocess
import sys
import tomllib
from collections import defaultdict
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


def includers_of(files: list[Path]) -> dict[Path, list[Path]]:
    """For each header among the files, those that include it directly."""
    named: dict[str, list[Path]] = defaultdict(list)
    for file in files:
        named[file.name].append(file)
    includers: dict[Path, list[Path]] = defaultdict(list)
    for file in files:
        for name in included_names(file):
            for header in named[name.rpartition("/")[2]]:
                if str(header).endswith(name):
                    includers[header].append(file)
    return includers


def users_of(header: Path, includers: dict[Path, list[Path]]) -> list[Path]:
    """The sources that include the header. If there are none, those that include it through the fewest other headers."""
    seen, level = {header}, [header]
    while level:
        level = sorted({file for included in level for file in includers[included]} - seen)
        seen.update(level)
        if sources := [file for file in level if file.suffix != ".h"]:
            return sources
    return []


def affected_units(root: Path, units: list[Unit]) -> list[Unit]:
    """The units that contain a changed source, and for each changed header one unit that includes it."""
    changed = changed_files(root)
    if changed is None:
        return units
    sources = [source for unit in units for source in sources_of(unit)]
    headers = [root / name for name in git(root, "ls-files", "-z", "--cached", "--others", "--exclude-standard", "*.h").split("\0") if name]
    includers = includers_of([file for file in sources + headers if file.exists()])
    wanted = changed.intersection(sources)
    for header in sorted(path for path in changed if path.suffix == ".h"):
        users = users_of(header, includers)
        if wanted.isdisjoint(users):
            wanted.update(users[:1])
    return [unit for unit in units if not wanted.isdisjoint(sources_of(unit))]
