"""Test that both releases work between the stages, on the last migrations of a project. Exits 1 for a violation.

  python -m tests.e2e.split_oracle.history ~/shop/migrations --last 40

SYZYGY names the program. The migrations run on a temporary PostgreSQL server, as its superuser. The directory is not changed.
"""

import argparse
import sys
from collections import Counter
from pathlib import Path

from ..results import Verdict
from ..workspace import require_program
from .trial import run_history


def main() -> int:
    parser = argparse.ArgumentParser(prog="history", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--last", type=int, default=40, metavar="N", help="number of migrations to test (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="determines the rows and statements (default: %(default)s)")
    parser.add_argument("--postgres", default="", metavar="BIN", help="the bin directory of another PostgreSQL")
    parser.add_argument("--trace", action="store_true", help="print the files and statements")
    arguments = parser.parse_args()
    if not arguments.directory.is_dir():
        parser.error(f"{arguments.directory} is not a directory")
    require_program(parser)
    totals: Counter[str] = Counter()
    trace = print if arguments.trace else lambda line: None
    for outcome in run_history(arguments.directory, arguments.last, arguments.seed, arguments.postgres, trace):
        counts = {"tables with rows": outcome.filled_tables, "empty tables": outcome.empty_tables, "statements": outcome.statements}
        totals.update({outcome.verdict.value: 1, **dict.fromkeys(outcome.remarks, 1), **counts})
        details = ", ".join([*outcome.remarks, *(f"{count} {what}" for what, count in counts.items() if count)])
        print(f"{outcome.verdict.value:9} {outcome.name}: {details}", *filter(None, [outcome.message]), sep="\n    ", flush=True)
    print("total:", ", ".join(f"{count} {what}" for what, count in totals.items()))
    return int(Verdict.VIOLATED.value in totals)


if __name__ == "__main__":
    sys.exit(main())
