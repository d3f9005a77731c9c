"""New code cannot notice the keys that a release postpones, on a fixed set of generated changes. See split_oracle/keys/."""

import unittest

from ..split_oracle.keys.cases import generate_case
from ..split_oracle.keys.trial import violations
from ..support.size import LONG

SEED = 1


class KeysOracleTest(unittest.TestCase):
    def test_each_outcome_equals_that_on_the_final_schema(self):
        cases = [generate_case(SEED, number) for number in range(150 if LONG else 18)]
        found = [(case.number, violation.aspect, violation.detail) for case, violation in violations(cases)]
        self.assertEqual(found, [], f"To see a case: python -m tests.e2e.split_oracle.keys --seed {SEED} --replay CASE")
