"""Ship disturbed releases to fleets of tenants. Exits 1 if a request fails, a write is lost, a team is stuck or the schemas differ.

  python -m tests.e2e.tenant_oracle --fleets 20 --seed 7

SYZYGY and SYZYGYD name the programs. Fleet N has the seed S + N, so --fleets 1 with that seed and the same --tenants replays it.
"""

import argparse
import os
import subprocess
import sys
from collections import Counter, deque

import psycopg

from .trial import episodes_of, lead_of, play

ENTRIES_SHOWN = 30


def main() -> int:
    parser = argparse.ArgumentParser(prog="tenant_oracle", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--fleets", type=int, default=20, metavar="N", help="(default: %(default)s)")
    parser.add_argument("--tenants", type=int, default=6, metavar="N", help="before the sign-ups (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="(default: %(default)s)")
    parser.add_argument("--verbose", action="store_true", help="print every command and its output")
    arguments = parser.parse_args()
    if arguments.tenants < 2:
        parser.error("--tenants must be at least 2")
    for program in ("SYZYGY", "SYZYGYD"):
        if not os.path.isfile(os.environ.get(program, "")):
            parser.error(f"set {program} to the path of the {program.lower()} program")
        os.environ[program] = os.path.abspath(os.environ[program])
    happened: Counter[str] = Counter()
    for seed in range(arguments.seed, arguments.seed + arguments.fleets):
        last: deque[str] = deque(maxlen=ENTRIES_SHOWN)
        episodes = episodes_of(seed)
        print(f"seed {seed}, lead {lead_of(seed)}:", "; ".join(map(str, episodes)), flush=True)
        try:
            happened += play(seed, episodes, arguments.tenants, print if arguments.verbose else last.append)
        except (AssertionError, psycopg.Error, subprocess.SubprocessError) as broken:
            print(*last, f"\nFAILED with --fleets 1 --tenants {arguments.tenants} --seed {seed}: {broken}\n", sep="\n", flush=True)
            happened["failed"] += 1
    print(f"{arguments.fleets} fleets;", ", ".join(f"{event}: {times}" for event, times in sorted(happened.items())))
    return 1 if happened["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
