"""A team with steps files meets each disturbance once, and its database ends equal to a plain replay. See steps_oracle/."""

import os
import unittest
from contextlib import closing

from ..steps_oracle.team import DISTURBANCES, play
from ..steps_oracle.tool import LikeGoose
from ..support.postgres import Postgres


class StepsOracle(unittest.TestCase):
    def test_the_printed_advice_leads_to_the_replay(self):
        seed, log = int(os.environ.get("SYZYGY_SEED", "1")), []
        try:
            with closing(Postgres()) as postgres:
                play(postgres, LikeGoose(), seed, len(DISTURBANCES), log.append)
        except Exception:
            print(*log, f"Replay: python -m tests.e2e.steps_oracle --without-goose --teams 1 --seed {seed}", sep="\n")
            raise


if __name__ == "__main__":
    unittest.main()
