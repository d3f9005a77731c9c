"""Test that generated releases lose no write unless a fix has said so. Exits 1 for a violation, or if too many sound ones are asked about.

  python -m tests.e2e.drop_oracle --releases 1000 --seed 7
  python -m tests.e2e.drop_oracle --seed 7 --replay 123

SYZYGY names the program. TMPDIR=/dev/shm is faster.
"""

import argparse
import sys

from ..split_oracle.workspace import require_program
from .batch import asks_too_often, describe, outcomes, summary
from .kinds import KINDS, kind_of


def main() -> int:
    parser = argparse.ArgumentParser(prog="drop_oracle", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--releases", type=int, default=1000, metavar="N", help="number of releases (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="determines all releases (default: %(default)s)")
    parser.add_argument("--replay", type=int, nargs="+", metavar="RELEASE", help="print the files and messages of these releases")
    parser.add_argument(
        "--questions", action="store_true", help="also list the sound releases that are asked about, and the fixes not followed"
    )
    parser.add_argument(
        "--kinds", nargs="+", choices=sorted({kind.__name__ for kind in KINDS}), metavar="KIND", help="skip the releases of other kinds"
    )
    arguments = parser.parse_args()
    require_program(parser)
    seed, results = arguments.seed, []
    numbers = [number for number in range(arguments.releases) if not arguments.kinds or kind_of(number).__name__ in arguments.kinds]
    for outcome in outcomes(seed, arguments.replay, print) if arguments.replay else outcomes(seed, numbers):
        results.append(outcome)
        if outcome.violation or (arguments.questions and outcome.release.is_sound and outcome.questions):
            print(describe(outcome, seed), flush=True)
        for fix in sorted(outcome.unfollowed) if arguments.questions else ():
            print(f"release {outcome.release.number} ({outcome.release.kind}): not followed: {fix}")
    print(summary(results))
    is_tiresome = not arguments.replay and not arguments.kinds and asks_too_often(results)
    if is_tiresome:
        print("More than a third of the sound releases are asked about. To list them, add --questions.")
    return int(is_tiresome or any(outcome.violation for outcome in results))


if __name__ == "__main__":
    sys.exit(main())
