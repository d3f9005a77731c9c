"""The parts of tests/frameworks that need no framework: its judgement, its list of changes, and the page of its results."""

import re
import unittest
from collections import Counter

from tests.frameworks import report
from tests.frameworks.cell import Cell
from tests.frameworks.changes import CHANGES
from tests.frameworks.ledger import Ledger
from tests.frameworks.release import Release
from tests.frameworks.schema import Column, Table

ORDERS = Table("orders", "Order", "order", (Column("total", "bigint", holds="price", encode=lambda price: price * 100),))


class LedgerTest(unittest.TestCase):
    def setUp(self) -> None:
        self.ledger = Ledger()
        self.ledger.insert("order", 1, {"price": 5}, {})

    def accepted(self, *totals: object) -> list[object]:
        return [total for total in totals if not self.ledger.differences(ORDERS, 1, {"total": total})]

    def test_only_the_last_write_is_accepted(self) -> None:
        self.ledger.update("order", 1, {"price": 6})
        self.assertEqual(self.accepted(None, 6, 500, 600, "600"), [600, "600"])

    def test_a_missing_row_and_a_deleted_row_are_reported(self) -> None:
        self.assertEqual(self.ledger.differences(ORDERS, 1, None), ["row 1 of orders is missing"])
        self.ledger.delete("order", 1)
        self.assertEqual(self.accepted(500), [])

    def test_a_backfill_overwrites_no_write_and_must_finish(self) -> None:
        self.ledger.begin("order", Release(replaced={"price": (None, 0)}))
        self.assertEqual(self.accepted(0, 500), [500])
        self.ledger.update("order", 1, {"price": None})
        self.assertEqual(self.accepted(None, 0), [None, 0])
        self.ledger.finish("order")
        self.assertEqual(self.accepted(None, 0), [0])


class CellTest(unittest.TestCase):
    def test_an_error_passes_only_if_it_was_announced_and_has_ended(self) -> None:
        errors, answers = Counter(["cached plan must not change result type"]), ["ignore prepared-result-type"]
        self.assertFalse(Cell(errors=errors, answers=answers).problems)
        self.assertTrue(Cell(errors=errors).problems)
        self.assertTrue(Cell(errors=errors, answers=answers, errors_last=True).problems)
        self.assertTrue(Cell(errors=Counter(["column does not exist"]), answers=answers).problems)


class ManualTest(unittest.TestCase):
    def test_every_recipe_is_shipped(self) -> None:
        recipes = report.PAGE.with_name("recipes.md").read_text().partition("## Roll back")[0]
        self.assertEqual(set(re.findall(r"(?m)^##+ (.*)", recipes)) - {change.title for change in CHANGES}, set())

    def test_every_cell_is_recorded(self) -> None:
        expected = {name: [change.name for change in CHANGES if change.only in ("", name)] for name in report.recorded("syzygy")}
        self.assertLessEqual({"rails", "hibernate", "django"}, set(expected))
        for mode in report.MODES:
            self.assertEqual({name: list(result["cells"]) for name, result in report.recorded(mode).items()}, expected)

    def test_the_page_shows_the_recorded_results(self) -> None:
        self.assertEqual(report.PAGE.read_text(), report.page())
