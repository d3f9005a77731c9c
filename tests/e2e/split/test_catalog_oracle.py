"""The steps of an accepted file do what the file does, on a fixed set of generated migrations. See split_oracle/catalog/."""

import unittest
from collections import defaultdict

from ..split_oracle.catalog.trial import Outcome, missed_limits, run_trials
from ..support.size import LONG

SEED = 0
REPLAY = f"To see a case: python -m tests.e2e.split_oracle.catalog --seed {SEED} --replay CASE"


class CatalogOracleTest(unittest.TestCase):
    def test_every_accepted_file_ships_with_the_result_of_the_plain_file(self):
        numbers = defaultdict(list)
        for trial in run_trials(SEED, range(300) if LONG else range(68, 82)):
            numbers[trial.outcome].append(trial.number)
        self.assertEqual(numbers.keys(), {Outcome.SHIPS, Outcome.REFUSED}, f"{dict(numbers)}. {REPLAY}")
        self.assertEqual(missed_limits(numbers), [], REPLAY)
