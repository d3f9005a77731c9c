"""Destroy data with generated releases, and restore it with `syzygy dropped`. Exits 1 if any case is wrong.

  python -m tests.e2e.restore_oracle --cases 1000 --seed 7
  python -m tests.e2e.restore_oracle --seed 7 --replay 123

SYZYGY and SYZYGYD name the programs, and SYZYGY_TEST_POSTGRES the bin directory of another PostgreSQL. TMPDIR=/dev/shm is faster.
"""

import argparse
import os
import sys
import time

from .batch import describe, run_cases, summarize


def main() -> int:
    parser = argparse.ArgumentParser(prog="restore_oracle", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cases", type=int, default=200, metavar="N", help="number of cases (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="determines all cases (default: %(default)s)")
    parser.add_argument("--jobs", type=int, default=4, metavar="J", help="cases at a time (default: %(default)s)")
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
            print(result.case.setup, result.case.migrate_settings, result.case.restore_settings, sep="\n")
        if arguments.replay or result.wrong:
            print(describe(result))
    print(f"{summarize(results)}\n{time.monotonic() - start:.0f} s")
    return int(any(result.wrong for result in results))


if __name__ == "__main__":
    sys.exit(main())
