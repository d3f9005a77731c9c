"""What the table as a whole must show. The other modules prove its outcomes."""

import unittest

from .table import HOLDS, ROWS

CONDITIONS = 24
HELD_MIN = 22


class TableTest(unittest.TestCase):
    def test_no_applier_is_worse_than_its_plain_tool(self) -> None:
        self.assertEqual([row.name for row in ROWS if row.cli > row.psql or row.django > row.plain_django], [])

    def test_each_applier_holds_in_nearly_all_ordinary_conditions(self) -> None:
        ordinary = [row for row in ROWS if row.is_ordinary]
        self.assertGreaterEqual(len({row.name for row in ordinary}), CONDITIONS)
        for applier in ("cli", "django"):
            failing = {row.name for row in ordinary if getattr(row, applier) is not HOLDS}
            self.assertLessEqual(len(failing), CONDITIONS - HELD_MIN, f"{applier}: {failing}")

    def test_a_row_has_a_reason_if_and_only_if_an_applier_does_not_hold(self) -> None:
        self.assertEqual([row.name for row in ROWS if bool(row.reason) == (row.cli is row.django is HOLDS)], [])

    def test_no_row_hides_another(self) -> None:
        self.assertEqual(len({(row.name, row.variant) for row in ROWS}), len(ROWS))
