"""Inject faults into `syzygy migrate` and `syzygy backfill run`. Exits 1 if any case breaks a rule.

  python -m tests.e2e.fault_oracle --jobs 8
  python -m tests.e2e.fault_oracle --kind index --only 'cut|crash' --sample 20
  python -m tests.e2e.fault_oracle --kind inline queue worker --only failover
  python -m tests.e2e.fault_oracle --seed 7 --replay index/pooled/cut/reply-12

SYZYGY and SYZYGYD name the programs, and SYZYGY_TEST_POSTGRES the bin directory of another PostgreSQL. TMPDIR=/dev/shm is faster.
"""

import argparse
import os
import re
import sys
import time
from contextlib import closing

from .batch import Batch, describe, summarize
from .cases import Case, sample
from .plans import PLANS


def main() -> int:
    parser = argparse.ArgumentParser(prog="fault_oracle", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="determines successors, standby lag and the sample (default: 1)")
    parser.add_argument("--jobs", type=int, default=4, metavar="J", help="cases at a time; they mostly wait (default: %(default)s)")
    parser.add_argument("--kind", nargs="+", choices=PLANS, default=list(PLANS), help="kinds of step (default: all)")
    parser.add_argument("--only", type=re.compile, default="", metavar="REGEX", help="skip cases whose name does not match")
    parser.add_argument("--sample", type=int, metavar="N", help="run only N cases")
    parser.add_argument("--replay", nargs="+", default=[], metavar="CASE", help="run these cases and print the output of each run")
    arguments = parser.parse_args()
    if arguments.jobs < 1:
        parser.error("--jobs must be at least 1")
    for variable in ("SYZYGY", "SYZYGYD"):
        if not os.path.isfile(os.environ.get(variable, "")):
            parser.error(f"set {variable} to the path of the {variable.lower()} program")
        os.environ[variable] = os.path.abspath(os.environ[variable])
    try:
        cases = [Case.parse(name, arguments.seed) for name in arguments.replay]
    except ValueError as error:
        parser.error(f"--replay takes KIND/ROUTE/FAULT/MOMENT-NUMBER: {error}")

    start = time.monotonic()
    results = []
    with closing(Batch(arguments.jobs)) as batch:
        cases = cases or [case for case in batch.matrix(arguments.seed, tuple(arguments.kind)) if arguments.only.search(case.name)]
        if arguments.sample is not None:
            cases = sample(cases, arguments.sample, arguments.seed)
        if not cases:
            parser.error("no case is selected")
        for result in batch.run(cases):
            results.append(result)
            print(f"{result.output}\n" if arguments.replay or result.violations else "", end="")
            print(f"[{len(results)}/{len(cases)}] {describe(result)}", flush=True)
    print(f"\n{summarize(results)}\n\n{len(results)} cases in {time.monotonic() - start:.0f} s")
    return int(any(result.violations for result in results))


if __name__ == "__main__":
    sys.exit(main())
