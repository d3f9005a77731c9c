"""Play teams that ship migrations with steps files. Exits 1 if one is stuck, or if its database differs from a plain replay.

  python -m tests.e2e.steps_oracle --teams 100 --seed 7

SYZYGY names the program. Team N has the seed S + N, so --teams 1 with that seed replays it.
"""

import argparse
import os
import sys
from collections import Counter, deque
from contextlib import closing

import psycopg

from ..support.postgres import Postgres
from .team import DISTURBANCES, play
from .tool import Goose, LikeGoose

ENTRIES_SHOWN = 40


def main() -> int:
    parser = argparse.ArgumentParser(prog="steps_oracle", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--teams", type=int, default=100, metavar="N", help="(default: %(default)s)")
    parser.add_argument("--episodes", type=int, default=2 * len(DISTURBANCES), metavar="N", help="of each team (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="(default: %(default)s)")
    parser.add_argument("--without-goose", action="store_true", help="imitate the team's tool, as the short test does")
    parser.add_argument("--verbose", action="store_true", help="print every command and its output")
    arguments = parser.parse_args()
    if not os.path.isfile(os.environ.get("SYZYGY", "")):
        parser.error("set SYZYGY to the path of the syzygy program")
    os.environ["SYZYGY"] = os.path.abspath(os.environ["SYZYGY"])
    tool = LikeGoose() if arguments.without_goose else Goose()
    happened: Counter[str] = Counter()
    for seed in range(arguments.seed, arguments.seed + arguments.teams):
        last: deque[str] = deque(maxlen=ENTRIES_SHOWN)
        try:
            with closing(Postgres()) as postgres:
                happened += play(postgres, tool, seed, arguments.episodes, print if arguments.verbose else last.append)
        except (AssertionError, psycopg.Error) as broken:
            print(*last, f"\nFAILED with --teams 1 --seed {seed}: {broken}\n", sep="\n", flush=True)
            happened["failed"] += 1
    print(f"{arguments.teams} teams;", ", ".join(f"{event}: {times}" for event, times in sorted(happened.items())))
    return 1 if happened["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
