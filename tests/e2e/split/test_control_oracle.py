"""split and its advice spoil no release that is safe as written, on a fixed set of generated ones. See split_oracle/control/."""

import unittest

from ..split_oracle.control.cases import CHANGES, generate_case
from ..split_oracle.control.trial import violations
from ..support.size import LONG

SEED = 1
CASES = [generate_case(SEED, number) for number in range((8 if LONG else 1) * len(CHANGES))]


class ControlTest(unittest.TestCase):
    def test_every_result_is_as_safe_as_the_control(self):
        found = [(case.number, violation.aspect, violation.detail) for case, violation in violations(CASES)]
        self.assertEqual(found, [], f"To see a case: python -m tests.e2e.split_oracle.control --seed {SEED} --replay CASE")
