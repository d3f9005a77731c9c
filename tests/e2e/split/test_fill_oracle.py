"""Fills reach every row and keep every write, on a sample of the kinds and tables of fill_oracle/."""

import unittest

from ..fill_oracle.trial import Case, run_cases

SEED = 1
ROWS = 2000
SAMPLE = {
    "constant": "keyless",
    "move": "integer",
    "follow": "keyless-partitioned",
    "required": "partitioned",
    "lookup": "integer",
    "recount": "composite",
    "multiply": "text",
}


class FillOracleTest(unittest.TestCase):
    def test_every_row_equals_the_ledger(self) -> None:
        for result in run_cases(Case(kind, table, ROWS, SEED) for kind, table in SAMPLE.items()):
            with self.subTest(result.case.kind):
                if result.fault:
                    self.fail(result.fault)
                self.assertTrue(result.conflicts.waits and result.conflicts.moved_ahead, result.conflicts)
