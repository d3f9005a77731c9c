"""Probe the database after every step of generated replacements. Exits 1 if accepted steps have a gap or fail, or too few files ship.

  python -m tests.e2e.split_oracle.between --cases 1000 --seed 7 --log new.log
  python -m tests.e2e.split_oracle.between --seed 7 --replay 123
  python -m tests.e2e.split_oracle.between --compare old.log new.log

SYZYGY names the program. TMPDIR=/dev/shm is faster.
"""

import argparse
import sys
from pathlib import Path

from ..workspace import require_program
from .results import compare, missed_limits, read_log, summary
from .trial import run_trials


def compare_logs(old_log: Path, new_log: Path) -> int:
    old, new = read_log(old_log), read_log(new_log)
    lines, holds = compare(old, new)
    missed = list(missed_limits(new))
    print(f"{old_log}:", *summary(old), f"\n{new_log}:", *summary(new), "", *lines, *missed, sep="\n")
    return int(bool(missed) or not holds)


def main() -> int:
    parser = argparse.ArgumentParser(prog="between", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cases", type=int, default=1000, metavar="N", help="number of cases (default: %(default)s)")
    parser.add_argument("--first", type=int, default=0, metavar="CASE", help="begin with this case, to divide a run (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="determines all cases (default: %(default)s)")
    parser.add_argument("--replay", type=int, nargs="+", metavar="CASE", help="print the files and commands of these cases")
    parser.add_argument("--log", type=argparse.FileType("a"), metavar="FILE", help="append each case's outcome, as a line of JSON")
    parser.add_argument("--compare", type=Path, nargs=2, metavar="FILE", help="only compare the logs of an old and a new program")
    arguments = parser.parse_args()
    if arguments.compare:
        return compare_logs(*arguments.compare)
    require_program(parser)
    results = []
    for trial in run_trials(arguments.seed, arguments.replay or range(arguments.first, arguments.first + arguments.cases)):
        results.append(trial.result)
        if arguments.log:
            print(trial.result.line(), file=arguments.log, flush=True)
        if report := trial.transcript if arguments.replay else trial.faults:
            print(f"==== case {trial.result.number}\n{report}\n", flush=True)
    missed = list(missed_limits(results))
    print(*summary(results), *missed, f"To see a case: --seed {arguments.seed} --replay CASE", sep="\n")
    return int(bool(missed))


if __name__ == "__main__":
    sys.exit(main())
