"""A team meets each event of its year once. See team_year/."""

import os
import unittest

from ..team_year.flyway import FlywayTeam
from ..team_year.year import play


class TeamYear(unittest.TestCase):
    def test_no_release_needs_a_rescue(self):
        self.play()

    def test_every_accepted_rollback_works_and_restarts_without_the_daemon(self):
        events = ["merge", "narrow_view", "rollback_in_outage"]
        self.play("--flyway", "--events", *events, kind=FlywayTeam, events=events)

    def play(self, *flags, **options):
        seed, log = int(os.environ.get("SYZYGY_SEED", "1")), []
        try:
            play(seed, releases=1, log=log.append, **options)
        except AssertionError:
            print(*log, f"Replay: python -m tests.e2e.team_year --releases 1 --seed {seed} {' '.join(flags)}", sep="\n")
            raise


if __name__ == "__main__":
    unittest.main()
