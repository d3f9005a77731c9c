"""Test that each release reads the other's writes, on generated cases. Exits 1 for a violation.

  python -m tests.e2e.split_oracle.moves --cases 1000 --seed 7
  python -m tests.e2e.split_oracle.moves --seed 7 --replay 123

SYZYGY names the program. TMPDIR=/dev/shm is faster.
"""

import argparse
import sys

from ..workspace import require_program
from .cases import generate_case
from .trial import violations


def main() -> int:
    parser = argparse.ArgumentParser(prog="moves", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cases", type=int, default=1000, metavar="N", help="number of cases (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="determines all cases (default: %(default)s)")
    parser.add_argument("--replay", type=int, nargs="+", metavar="CASE", help="print the migration and statements of these cases")
    arguments = parser.parse_args()
    require_program(parser)
    cases = [generate_case(arguments.seed, number) for number in arguments.replay or range(arguments.cases)]
    violated = 0
    for case, violation in violations(cases, print) if arguments.replay else violations(cases):
        violated += 1
        print(f"case {case.number} ({case.shape.kind}): {violation.aspect}\n{violation.detail}\n", flush=True)
    print(f"{len(cases)} cases, {violated} violated. To see a case: --seed {arguments.seed} --replay CASE")
    return int(violated > 0)


if __name__ == "__main__":
    sys.exit(main())
