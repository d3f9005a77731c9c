"""python -m tests.frameworks [FRAMEWORK...]: SYZYGY and SYZYGYD name the programs. Exits 1 if a cell fails, or if no control does."""

import argparse
import logging
import sys
import textwrap
from collections import deque
from collections.abc import Iterator
from contextlib import closing

from tests.e2e.support.postgres import Postgres
from tests.e2e.support.tools import InstallError

from . import report
from .cell import Cell
from .changes import CHANGES
from .checkout import Failed
from .projects import PROJECTS
from .projects.project import Project
from .trial import Trial

_PROBLEMS_SHOWN = 5


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.frameworks", description="Ship schema changes with real frameworks.")
    parser.add_argument(
        "frameworks",
        nargs="*",
        default=list(PROJECTS),
        metavar="FRAMEWORK",
        help=f"{', '.join(PROJECTS)} [all]",
    )
    parser.add_argument("--changes", nargs="+", choices=[one.name for one in CHANGES], metavar="CHANGE", help="%(choices)s")
    parser.add_argument("--only", choices=report.MODES, help="run only with Syzygy, or only with the framework's own command")
    parser.add_argument("--seed", type=int, default=1, help="chooses the rows and columns that are written")
    parser.add_argument("--record", action="store_true", help="update results/ and the tables of docs/frameworks.md")
    parser.add_argument("--verbose", action="store_true", help="print every command with its output, and every failed request")
    arguments = parser.parse_args()
    if unknown := set(arguments.frameworks) - set(PROJECTS):
        parser.error(f"unknown framework {', '.join(sorted(unknown))}; choose from {', '.join(PROJECTS)}")
    return arguments


def print_cell(label: str, cell: Cell, in_full: bool) -> None:
    counts = "{requests} requests, {failed} failed, {writes} writes, {lost} lost, {wrong} wrong reads".format(**cell.summary())
    print(f"{label:<34} {'fails ' if cell.problems else 'passes'}  {'; '.join(filter(None, [counts, cell.detour, *cell.answers]))}")
    for problem in cell.problems[: _PROBLEMS_SHOWN if in_full else 1]:
        print(textwrap.indent(problem if in_full else textwrap.shorten(problem, 200), "    "))


def ship_all(kind: type[Project], mode: str, server: Postgres, arguments: argparse.Namespace) -> Iterator[Cell]:
    """Starts from the first release again after a change that has done lasting damage."""
    remaining = deque(one for one in CHANGES if one.only in ("", kind.name) and (not arguments.changes or one.name in arguments.changes))
    with_syzygy = mode == "syzygy"
    while remaining:
        with closing(Trial(kind, server, with_syzygy, arguments.seed)) as trial:
            while remaining and not trial.is_broken:
                change = remaining.popleft()
                cell = trial.ship(change, is_last=not remaining)
                print_cell(f"{kind.name} {mode} {change.name}", cell, in_full=with_syzygy)
                if arguments.record:
                    report.record(kind.name, mode, trial.versions, {change.name: cell.summary()})
                yield cell


def check(kind: type[Project], mode: str, server: Postgres, arguments: argparse.Namespace) -> bool:
    try:
        cells = list(ship_all(kind, mode, server, arguments))
    except (Failed, InstallError) as failure:
        print(f"error: could not set up {kind.name}: {failure}")
        return False
    if mode == "syzygy":
        return not any(cell.problems for cell in cells)
    if not arguments.changes and not any(cell.errors for cell in cells):
        print(f"error: no request failed without Syzygy, so the application for {kind.name} proves nothing")
        return False
    return True


def main() -> int:
    arguments = parse_arguments()
    sys.stdout.reconfigure(line_buffering=True)
    logging.basicConfig(level=logging.INFO if arguments.verbose else logging.WARNING, format="%(message)s")
    runs = [(name, mode) for name in arguments.frameworks for mode in report.MODES if arguments.only in (None, mode)]
    with closing(Postgres()) as server:
        failed = [(name, mode) for name, mode in runs if not check(PROJECTS[name], mode, server, arguments)]
    selection = f" --changes {' '.join(arguments.changes)}" if arguments.changes else ""
    for name, mode in failed:
        print(
            f"failed; to replay: SYZYGY_SEED={arguments.seed} SYZYGY_FRAMEWORKS='{name} --only {mode}{selection} --verbose' ./dev check frameworks"
        )
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
