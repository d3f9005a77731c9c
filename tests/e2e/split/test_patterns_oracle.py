"""Both releases work through the recipes for several statements, on a fixed set of generated branches. See split_oracle/patterns/."""

import unittest
from dataclasses import replace

from ..split_oracle.patterns.cases import EDITS, generate_case
from ..split_oracle.patterns.trial import violations
from ..support.size import LONG, long_only

SEED = 1
CASES = [generate_case(SEED, number) for number in range((2 if LONG else 1) * len(EDITS))]


class PatternsTest(unittest.TestCase):
    def test_every_read_returns_the_last_write(self):
        found = [(case.number, violation.aspect, violation.detail) for case, violation in violations(CASES)]
        self.assertEqual(found, [], f"To see a case: python -m tests.e2e.split_oracle.patterns --seed {SEED} --replay CASE")

    @long_only
    def test_faulty_triggers_are_noticed(self):
        moves = [replace(case, uses_migrate=False) for case in CASES if case.moved]
        for fault, right, wrong in (
            ("a child that came first is not adopted", "IF TG_OP = 'INSERT' OR syzygy_moved", "IF syzygy_moved"),
            ("a changed key is not followed", "IF syzygy_moved THEN", "IF false THEN"),
            ("a deleted child is not copied back", "OR UPDATE OR DELETE", "OR UPDATE"),
        ):
            with self.subTest(fault):
                self.assertTrue(any(violations(moves, mutation=lambda steps, edit=(right, wrong): steps.replace(*edit))))
