"""What the checks accept also ships: each handwritten change with every other change, in one release and during the previous one's hold.

SYZYGY_PAIRS is the size of the sample, which SYZYGY_SEED chooses, or a regular expression for the names of the pairs. "." selects all.
"""

import os
import random
import re
import unittest
from collections import Counter

from ..support.daemon import Daemon
from .releases import package
from .releases.case import ProjectCase
from .releases.pairs import Outcome, Pair, Team, all_pairs

PAIRS = os.environ.get("SYZYGY_PAIRS", "2")
SEED = int(os.environ.get("SYZYGY_SEED", "1"))

MUST_SHIP = (
    Pair("a foreign key", "a pre-deploy ForEachRow", False),
    Pair("a deleted model", "a post-deploy ForEachRow", False),
    Pair("a tighter CHECK", "a fill that follows", True),
    Pair("a unique key", "a pre-deploy RunSQL", True),
    Pair("a replaced key with a fill and a removed field", package.UPGRADE, False),
)


def chosen_pairs() -> list[Pair]:
    pairs = all_pairs()
    if PAIRS.isdigit():
        return [*MUST_SHIP, *random.Random(SEED).sample(pairs, min(int(PAIRS), len(pairs)))]
    return [pair for pair in pairs if re.search(PAIRS, str(pair))]


class PairsTest(ProjectCase):
    def test_no_release_that_passes_the_checks_fails_in_production(self) -> None:
        self.use_postgresql()
        daemon = Daemon()
        self.addCleanup(daemon.close)
        team, outcomes = Team(self.directory, daemon.url), Counter()
        for pair in chosen_pairs():
            with self.subTest(f"SYZYGY_PAIRS='{pair}'"):
                try:
                    outcome = team.ship(pair)
                except BaseException as error:
                    print(f"{pair}: failed: {error!r:.300}", flush=True)
                    error.add_note(team.project.log.getvalue())
                    raise
                print(f"{pair}: {outcome.value}", flush=True)
                outcomes[outcome.value] += 1
                if pair in MUST_SHIP:
                    self.assertIs(outcome, Outcome.SHIPPED, team.project.log.getvalue())
        print(dict(outcomes))
        self.assertTrue(outcomes, "no pair has passed")


if __name__ == "__main__":
    unittest.main()
