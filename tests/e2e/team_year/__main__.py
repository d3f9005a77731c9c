"""Play a team that releases to three regions with the jobs of deploy/ci. Exits 1 if a query fails, a region's release can no longer
start, or a release does not get out.

  python -m tests.e2e.team_year --releases 200 --seed 7

SYZYGY and SYZYGYD name the programs. The seed determines the team's choices, but not which job ends a hold, so a replay may differ.
"""

import argparse
import os
import sys
import time
from collections import deque
from pathlib import Path

from .flyway import FlywayTeam
from .team import Team
from .year import RECIPES, play

ENTRIES_SHOWN = 80


def main() -> int:
    parser = argparse.ArgumentParser(prog="team_year", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--releases", type=int, default=200, metavar="N", help="least number of releases (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="determines the events (default: %(default)s)")
    parser.add_argument(
        "--events", nargs="+", choices=Team.weights | FlywayTeam.weights, help="play only these, and the merges that they need"
    )
    parser.add_argument("--flyway", action="store_true", help="play the team that has a repeatable view, and declares releases compatible")
    parser.add_argument("--recipes", type=Path, default=RECIPES, metavar="DIR", help="another version of deploy/ci")
    parser.add_argument("--verbose", action="store_true", help="print every job and its output")
    arguments = parser.parse_args()
    for variable in ("SYZYGY", "SYZYGYD"):
        if not os.path.isfile(os.environ.get(variable, "")):
            parser.error(f"set {variable} to the path of the {variable.lower()} program")
        os.environ[variable] = os.path.abspath(os.environ[variable])
    start, last = time.monotonic(), deque(maxlen=ENTRIES_SHOWN)
    kind = FlywayTeam if arguments.flyway else Team
    chosen = {"merge", *(arguments.events or kind.weights)}
    if not chosen <= kind.weights.keys():
        parser.error(f"this team's events are {', '.join(kind.weights)}")
    events = [event for event in kind.weights if event in chosen]
    try:
        happened = play(arguments.seed, arguments.releases, print if arguments.verbose else last.append, events, arguments.recipes, kind)
    except AssertionError as broken:
        print(*last, f"\nFAILED with --seed {arguments.seed}: {broken}", sep="\n")
        return 1
    releases = happened.pop("release")
    print(", ".join(f"{event.replace('_', ' ')}: {times}" for event, times in sorted(happened.items())))
    print(f"{releases} releases in {time.monotonic() - start:.0f} s")
    return 0


if __name__ == "__main__":
    sys.exit(main())
