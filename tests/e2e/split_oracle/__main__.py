"""Compare `syzygy split` with the original migration on generated cases. Exits 1 if any case differs.

  python -m tests.e2e.split_oracle --cases 5000 --seed 7 --jobs 2
  python -m tests.e2e.split_oracle --seed 7 --replay 1234

SYZYGY and SYZYGYD name the programs, and SYZYGY_TEST_POSTGRES the bin directory of another PostgreSQL. TMPDIR=/dev/shm is faster.
"""

import argparse
import os
import sys
import time
from contextlib import closing

from .batch import run_cases
from .cases import generate_case
from .report import summarize
from .servers import Servers
from .trial import Verdict, run_case


def main() -> int:
    parser = argparse.ArgumentParser(prog="split_oracle", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cases", type=int, default=500, metavar="N", help="number of cases (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="determines all cases (default: %(default)s)")
    parser.add_argument("--jobs", type=int, default=1, metavar="J", help="processes, each with its own servers (default: %(default)s)")
    parser.add_argument("--kind", default="", metavar="PREFIX", help="skip cases whose kind of change does not start with this")
    parser.add_argument("--replay", type=int, nargs="+", metavar="CASE", help="print the tables, files and writes of these cases")
    arguments = parser.parse_args()
    if arguments.cases < 1 or arguments.jobs < 1:
        parser.error("--cases and --jobs must be at least 1")
    for variable in ("SYZYGY", "SYZYGYD"):
        if not os.path.isfile(os.environ.get(variable, "")):
            parser.error(f"set {variable} to the path of the {variable.lower()} program")
        os.environ[variable] = os.path.abspath(os.environ[variable])
    if arguments.replay:
        return _replay(arguments.seed, arguments.replay)
    start = time.monotonic()
    results = run_cases(arguments.seed, arguments.cases, arguments.jobs, arguments.kind)
    print(summarize(results))
    print(f"\n{len(results)} cases in {time.monotonic() - start:.0f} s. To see one: --seed {arguments.seed} --replay CASE")
    return int(any(result.verdict is Verdict.DIFFERENT for result in results))


def _replay(seed: int, numbers: list[int]) -> int:
    status = 0
    with closing(Servers()) as servers:
        for number in numbers:
            result = run_case(servers, generate_case(seed, number), print)
            print(f"\n==== case {number} ({result.kind}): {result.verdict.value}")
            for difference in result.differences:
                print(f"{difference.aspect}: {difference.detail}")
                status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
