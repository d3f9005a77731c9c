#!/usr/bin/env python3
"""Maintains the patches that plant bugs (mutants) in a copy of src/coordinator/round and src/coordinator/engine.

round.h and engine.h list the bugs. PART/FILE.patch inserts those of one source file, each behind a condition such as
PLANTED(name), so that one program can enable them in turn. To add a bug, or to update a patch that no longer applies:

  tests/planted/planted.py edit round/gate.cpp    writes build/planted/round/gate.cpp, and gate.cpp.rej if a hunk fails
  (edit that copy, add a row to round.h for a new bug, and delete the .rej file)
  tests/planted/planted.py save                   turns the copies into patches, and deletes them

The mutation tests have the label `planted`: ./dev check long runs them.
"""

import argparse
import difflib
import re
import subprocess
import sys
import tempfile
from pathlib import Path

PATCHES = Path(__file__).resolve().parent
ROOT = PATCHES.parents[1]
SOURCES = ROOT / "src/coordinator"
COPIES = ROOT / "build/planted"
PARTS = ("round", "engine")
CONTEXT_LINES = 2

ROW = re.compile(r"^  X\((\w+),", re.MULTILINE)
SITE = re.compile(r"\bPLANTED(?:_IN_ENGINE)?\((\w+)\)")


def patch_of(name: str) -> Path:
    return PATCHES / f"{name}.patch"


def write_patched(name: str, copy: Path) -> bool:
    """False if a hunk does not apply; it is then written to a .rej file beside the copy."""
    copy.parent.mkdir(parents=True, exist_ok=True)
    if not patch_of(name).exists():
        copy.write_bytes((SOURCES / name).read_bytes())
        return True
    command = ["patch", "--quiet", "--force", "--fuzz=0", f"--output={copy}", str(SOURCES / name), str(patch_of(name))]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


def problems_of(part: str, scratch: Path) -> list[str]:
    problems = []
    sites: set[str] = set()
    for patch in sorted((PATCHES / part).glob("*.patch")):
        name = f"{part}/{patch.stem}"
        sites.update(SITE.findall(patch.read_text()))
        if not write_patched(name, scratch / name):
            problems.append(f"{patch.relative_to(ROOT)} no longer applies; run: tests/planted/planted.py edit {name}")
    rows = set(ROW.findall((PATCHES / f"{part}.h").read_text()))
    problems += [f"{part}.h lists {bug}, but no patch plants it" for bug in sorted(rows - sites)]
    problems += [f"a patch plants {bug}, but {part}.h does not list it" for bug in sorted(sites - rows)]
    for source in sorted((SOURCES / part).iterdir()):
        if SITE.search(source.read_text()):
            problems.append(f"{source.relative_to(ROOT)} contains a planted bug; move it to a patch")
    return problems


def check() -> list[str]:
    with tempfile.TemporaryDirectory() as scratch:
        return [problem for part in PARTS for problem in problems_of(part, Path(scratch))]


def edit(name: str) -> list[str]:
    copy = COPIES / name
    if Path(name).parent.name not in PARTS or not (SOURCES / name).is_file():
        return [f"{name} is not a source file of {' or '.join(PARTS)}; name one such as round/gate.cpp"]
    if copy.exists():
        return [f"{copy.relative_to(ROOT)} is already being edited; save it or delete it"]
    applied = write_patched(name, copy)
    print(copy.relative_to(ROOT), "" if applied else f"(apply the hunks in {copy.name}.rej by hand)")
    return []


def save() -> list[str]:
    if rejects := sorted(COPIES.glob("*/*.rej")):
        return [f"apply {reject.relative_to(ROOT)} by hand, then delete it" for reject in rejects]
    for copy in sorted(COPIES.glob("*/*.cpp")):
        name = copy.relative_to(COPIES).as_posix()
        before, after = (file.read_text().splitlines(keepends=True) for file in (SOURCES / name, copy))
        label = (SOURCES / name).relative_to(ROOT).as_posix()
        if diff := "".join(difflib.unified_diff(before, after, label, label, n=CONTEXT_LINES)):
            patch_of(name).write_text(diff)
        else:
            patch_of(name).unlink(missing_ok=True)
        copy.unlink()
    return check()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(required=True)
    commands.add_parser("check", help="verify that every patch applies and plants the listed bugs").set_defaults(run=lambda _: check())
    editing = commands.add_parser("edit", help="write a patched copy of a source file")
    editing.add_argument("file", help="such as round/gate.cpp")
    editing.set_defaults(run=lambda arguments: edit(arguments.file))
    commands.add_parser("save", help="turn the edited copies into patches").set_defaults(run=lambda _: save())
    arguments = parser.parse_args()
    problems = arguments.run(arguments)
    for problem in problems:
        print(f"error: {problem}", file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
