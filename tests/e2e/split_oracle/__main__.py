"""Test that both releases work between the stages, on generated cases. Exits 1 for a violation or a missed floor.

  python -m tests.e2e.split_oracle --cases 5000 --seed 7 --jobs 2
  python -m tests.e2e.split_oracle --seed 7 --replay 1234

SYZYGY names the program. TMPDIR=/dev/shm is faster. For a project's own migrations, run tests.e2e.split_oracle.history.
"""

import argparse
import sys
import time
from contextlib import closing

from .batch import Batch
from .cases import generate_case
from .floors import missed_floors
from .report import summarize
from .results import Result, Verdict
from .servers import Servers
from .trial import run_case
from .workspace import Workspace, require_program


def main() -> int:
    parser = argparse.ArgumentParser(prog="split_oracle", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cases", type=int, default=500, metavar="N", help="number of cases (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="determines all cases (default: %(default)s)")
    parser.add_argument("--jobs", type=int, default=1, metavar="J", help="processes, each with its own servers (default: %(default)s)")
    parser.add_argument("--postgres", nargs="+", default=[""], metavar="BIN", help="run each case on PostgreSQL from these bin directories")
    parser.add_argument("--kind", default="", metavar="PREFIX", help="run only the cases of this kind of change; no floors apply")
    parser.add_argument("--replay", type=int, nargs="+", metavar="CASE", help="print the tables, files and statements of these cases")
    arguments = parser.parse_args()
    if arguments.cases < 1 or arguments.jobs < 1:
        parser.error("--cases and --jobs must be at least 1")
    require_program(parser)
    if arguments.replay:
        return max(_replay(arguments.seed, arguments.replay, installation) for installation in arguments.postgres)
    start = time.monotonic()
    results = Batch(arguments.seed, arguments.kind, arguments.postgres).run(range(arguments.cases), arguments.jobs, _print_progress)
    failed = bool(_violated(results))
    for version in sorted({result.version for result in results}):
        own = [result for result in results if result.version == version]
        missed = [] if arguments.kind else missed_floors(own, standard_errors=2)
        print(f"\nPostgreSQL {version}\n{summarize(own)}", *(f"\nFLOOR MISSED: {floor}" for floor in missed))
        failed |= bool(missed)
    print(f"\nFinished in {time.monotonic() - start:.0f} s. To see a case: --seed {arguments.seed} --replay CASE")
    return int(failed)


def _violated(results: list[Result]) -> list[int]:
    return sorted({result.number for result in results if result.verdict is Verdict.VIOLATED})


def _print_progress(results: list[Result]) -> None:
    print(f"{len({result.number for result in results})} cases; violated: {_violated(results) or 'none'}", file=sys.stderr, flush=True)


def _replay(seed: int, numbers: list[int], installation: str) -> int:
    results = []
    with closing(Workspace()) as workspace, closing(Servers(workspace, installation)) as servers:
        for number in numbers:
            results.append(result := run_case(servers, generate_case(seed, number), print))
            print(f"\n==== case {number} ({result.kind}) on PostgreSQL {result.version}: {result.verdict.value}")
            for line in filter(None, (result.aspect, result.message, result.blocking)):
                print(line)
    return int(bool(_violated(results)))


if __name__ == "__main__":
    sys.exit(main())
