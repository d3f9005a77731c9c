"""Compare `-- syzygy:backfill` with the plain statement on generated cases. Exits 1 if any case is wrong.

  python -m tests.e2e.backfill_oracle --cases 2000 --seed 7
  python -m tests.e2e.backfill_oracle --seed 7 --replay 1234

SYZYGY and SYZYGYD name the programs, and SYZYGY_TEST_POSTGRES the bin directory of another PostgreSQL. TMPDIR=/dev/shm is faster.
"""

import argparse
import os
import sys
import time

from .batch import describe, run_cases, summarize
from .trial import Verdict


def main() -> int:
    parser = argparse.ArgumentParser(prog="backfill_oracle", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cases", type=int, default=500, metavar="N", help="number of cases (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="determines all cases (default: %(default)s)")
    parser.add_argument("--jobs", type=int, default=8, metavar="J", help="cases at a time; they mostly wait (default: %(default)s)")
    parser.add_argument("--replay", type=int, nargs="+", default=[], metavar="CASE", help="print the tables and output of these cases")
    arguments = parser.parse_args()
    if arguments.cases < 1 or arguments.jobs < 1:
        parser.error("--cases and --jobs must be at least 1")
    for variable in ("SYZYGY", "SYZYGYD"):
        if not os.path.isfile(os.environ.get(variable, "")):
            parser.error(f"set {variable} to the path of the {variable.lower()} program")
        os.environ[variable] = os.path.abspath(os.environ[variable])
    start = time.monotonic()
    results = run_cases(arguments.seed, arguments.replay or range(arguments.cases), arguments.jobs)
    for result in results:
        if arguments.replay:
            print(result.case.table.setup, *result.case.runs, sep="\n")
        if arguments.replay or result.verdict is Verdict.WRONG:
            print(describe(result, arguments.seed))
    print(f"{summarize(results)}\n\n{len(results)} cases in {time.monotonic() - start:.0f} s")
    return int(any(result.verdict is Verdict.WRONG for result in results))


if __name__ == "__main__":
    sys.exit(main())
