#!/usr/bin/env python3
"""Counts the type changes and column renames of real projects that `syzygy split` refuses, whatever its flags.

    refused_changes.py SYZYGY DIRECTORY...

A migration counts if `syzygy lint` finds a type change that rewrites a table, or a renamed column. It is split on top of the earlier
ones, with --bridge-renames, --allow-triggers and each stage in turn. The splits are not applied.
"""

import argparse
import json
import tempfile
from collections import Counter, defaultdict
from pathlib import Path

from hands_free import Project, run

REFUSED = 65


def changes_of(project: Project) -> dict[Path, set[str]]:
    """The kinds of change, by file."""
    kinds = defaultdict(set)
    for finding in json.loads(run(project.program, "lint", ".", "--output", "json", cwd=project.source, check=False).stdout)["findings"]:
        if finding["rule"] == "rename-column":
            kinds[Path(finding["file"])].add("rename")
        if finding["rule"] == "rewrite-type" and "rewrites the table" in finding["message"]:
            kinds[Path(finding["file"])].add("type change")
    return kinds


def refusal(project: Project, file: Path) -> str:
    """What remains once the questions are answered; empty if nothing."""
    messages = []
    for stage in ("post_deploy", "pre_deploy"):
        split = project.syzygy("split", f"m/{file}", "--dir", "m", "--check", "--bridge-renames", "--allow-triggers", "--stage", stage)
        if split.returncode in (0, 1):
            return ""
        if split.returncode != REFUSED:
            raise RuntimeError(split.stderr)
        messages.append(split.stderr.splitlines()[0])
    return messages[0]


def measure(project: Project) -> tuple[Counter[str], Counter[str]]:
    """All migrations and the refused ones, by kind."""
    found: Counter[str] = Counter()
    refused: Counter[str] = Counter()
    changes = changes_of(project)
    for index, migration in enumerate(project.migrations):
        project.add(index, index + 1)
        if migration.up not in changes:
            continue
        kinds = [*changes[migration.up], "either"]
        found.update(kinds)
        if why := refusal(project, migration.up):
            refused.update(kinds)
            print(f"  {why}", flush=True)
    return found, refused


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("syzygy", type=Path)
    parser.add_argument("directories", nargs="+", type=Path, metavar="DIRECTORY")
    args = parser.parse_args()
    all_found: Counter[str] = Counter()
    all_refused: Counter[str] = Counter()
    for directory in args.directories:
        with tempfile.TemporaryDirectory() as root:
            found, refused = measure(Project(args.syzygy.resolve(), directory, Path(root), None))
        print(f"{directory}: {refused['either']} of {found['either']} refused")
        all_found += found
        all_refused += refused
    for kind in ("type change", "rename", "either"):
        print(f"{kind}: {all_refused[kind]} of {all_found[kind]} refused")


if __name__ == "__main__":
    main()
