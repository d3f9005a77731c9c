"""Test that generated releases which pass split and check lose no write. Exits 1 for a violation, or if less than a third pass unasked.

  python -m tests.e2e.drop_oracle --releases 1000 --seed 7
  python -m tests.e2e.drop_oracle --seed 7 --replay 123

SYZYGY names the program. TMPDIR=/dev/shm is faster.
"""

import argparse
import sys

from ..split_oracle.workspace import require_program
from .batch import UNASKED_MIN, describe, outcomes, summary, unasked


def main() -> int:
    parser = argparse.ArgumentParser(prog="drop_oracle", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--releases", type=int, default=1000, metavar="N", help="number of releases (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="determines all releases (default: %(default)s)")
    parser.add_argument("--replay", type=int, nargs="+", metavar="RELEASE", help="print the files and messages of these releases")
    parser.add_argument("--questions", action="store_true", help="also list the sound releases that are asked about")
    arguments = parser.parse_args()
    require_program(parser)
    seed, results = arguments.seed, []
    for outcome in outcomes(seed, arguments.replay, print) if arguments.replay else outcomes(seed, range(arguments.releases)):
        results.append(outcome)
        if outcome.violation or (arguments.questions and outcome.release.is_sound and outcome.questions):
            print(describe(outcome, seed), flush=True)
    print(summary(results))
    asks_too_often = not arguments.replay and len(unasked(results)) < UNASKED_MIN * len(results)
    if asks_too_often:
        print("Less than a third of the releases pass unasked. To list the sound ones that do not, add --questions.")
    return int(asks_too_often or any(outcome.violation for outcome in results))


if __name__ == "__main__":
    sys.exit(main())
