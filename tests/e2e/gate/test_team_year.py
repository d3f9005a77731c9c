"""A team meets each event of its year once. See team_year/."""

import os
import unittest

from ..team_year.year import play


class TeamYear(unittest.TestCase):
    def test_no_release_needs_a_rescue(self):
        seed, log = int(os.environ.get("SYZYGY_SEED", "1")), []
        try:
            play(seed, releases=1, log=log.append)
        except AssertionError:
            print(*log, f"Replay: python -m tests.e2e.team_year --releases 1 --seed {seed}", sep="\n")
            raise


if __name__ == "__main__":
    unittest.main()
