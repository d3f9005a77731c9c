"""Each release reads the other's writes, on a fixed set of generated cases. See split_oracle/moves/."""

import unittest
from dataclasses import replace

from ..split_oracle.moves.cases import generate_case
from ..split_oracle.moves.shapes import SHAPES
from ..split_oracle.moves.trial import violations
from ..support.size import LONG, long_only

SEED = 1
CASES = [generate_case(SEED, number) for number in range((3 if LONG else 1) * len(SHAPES))]


class MovesTest(unittest.TestCase):
    def test_every_read_returns_the_last_write(self):
        found = [(case.number, violation.aspect, violation.detail) for case, violation in violations(CASES)]
        self.assertEqual(found, [], f"To see a case: python -m tests.e2e.split_oracle.moves --seed {SEED} --replay CASE")

    @long_only
    def test_without_the_reverse_old_code_reads_outdated_values(self):
        one_way = [replace(case, copies_back=False) for case in CASES[: len(SHAPES)]]
        found = {case.shape.kind: violation.aspect for case, violation in violations(one_way)}
        self.assertEqual(found, {shape.kind: "old code: wrong values" for shape in SHAPES})
