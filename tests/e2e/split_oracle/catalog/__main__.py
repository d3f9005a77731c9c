"""Compare the steps of generated files with the files themselves. Exits 1 if too many steps fail, or too few files ship.

  python -m tests.e2e.split_oracle.catalog --cases 1000 --seed 7
  python -m tests.e2e.split_oracle.catalog --seed 7 --replay 123

SYZYGY names the program. TMPDIR=/dev/shm is faster.
"""

import argparse
import sys
from collections import defaultdict

from ..workspace import require_program
from .trial import Outcome, missed_limits, run_trials


def main() -> int:
    parser = argparse.ArgumentParser(prog="catalog", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cases", type=int, default=1000, metavar="N", help="number of cases (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="determines all cases (default: %(default)s)")
    parser.add_argument("--replay", type=int, nargs="+", metavar="CASE", help="print the files and commands of these cases")
    arguments = parser.parse_args()
    require_program(parser)
    numbers = defaultdict[Outcome, list[int]](list)
    for trial in run_trials(arguments.seed, arguments.replay or range(arguments.cases)):
        numbers[trial.outcome].append(trial.number)
        if arguments.replay or trial.outcome not in (Outcome.SHIPS, Outcome.REFUSED):
            print(f"==== case {trial.number}: {trial.outcome.value}\n{trial.transcript}", flush=True)
    print(*(f"{outcome.value}: {len(numbers[outcome])}" for outcome in Outcome), sep="\n")
    missed = [] if arguments.replay else missed_limits(numbers)
    print(*missed, f"To see a case: --seed {arguments.seed} --replay CASE", sep="\n")
    return int(bool(missed))


if __name__ == "__main__":
    sys.exit(main())
