"""Ship each kind of fill beside writers that hold row locks, and compare every row with a ledger. Exits 1 if any case fails.

  python -m tests.e2e.fill_oracle --seed 7
  python -m tests.e2e.fill_oracle --seed 7 --kinds recount --tables composite

SYZYGY names the program, and SYZYGY_TEST_POSTGRES the bin directory of another PostgreSQL. TMPDIR=/dev/shm is faster.
"""

import argparse
import os
import sys
import time

from .kinds import KINDS
from .tables import TABLES
from .trial import ROWS_MIN, Case, run_cases

_LINE = "{:<19}{:<21}{:>9}{:>7}{:>13}{:>12}  {}"


def main() -> int:
    parser = argparse.ArgumentParser(prog="fill_oracle", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS, metavar="KIND", help="%(choices)s (default: all)")
    parser.add_argument("--tables", nargs="+", choices=TABLES, default=TABLES, metavar="TABLE", help="%(choices)s (default: all)")
    parser.add_argument("--rows", type=int, default=20_000, metavar="N", help="rows in each table (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="determines the rows and the writes (default: %(default)s)")
    arguments = parser.parse_args()
    if arguments.rows < ROWS_MIN:
        parser.error(f"--rows must be at least {ROWS_MIN}")
    if not os.path.isfile(os.environ.get("SYZYGY", "")):
        parser.error("set SYZYGY to the path of the syzygy program")
    os.environ["SYZYGY"] = os.path.abspath(os.environ["SYZYGY"])
    pairs = [(kind, table) for kind in arguments.kinds for table in arguments.tables if table in KINDS[kind].tables]
    if not pairs:
        parser.error("none of these kinds applies to these tables")

    start, failures = time.monotonic(), 0
    print(_LINE.format("kind", "table", "backfills", "waits", "moved ahead", "moved back", "result"))
    for result in run_cases(Case(kind, table, arguments.rows, arguments.seed) for kind, table in pairs):
        failures += bool(result.fault)
        verdict = f"FAILED\n{result.fault}\n" if result.fault else "ok"
        print(_LINE.format(result.case.kind, result.case.table, *vars(result.conflicts).values(), verdict), flush=True)
    print(f"\n{len(pairs) - failures} of {len(pairs)} cases pass, in {time.monotonic() - start:.0f} s")
    return int(failures > 0)


if __name__ == "__main__":
    sys.exit(main())
