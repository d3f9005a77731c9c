"""The parts of tests/frameworks that need no framework: its judgement, its list of changes, and the page of its results."""

import re
import unittest
from collections import Counter
from dataclasses import replace
from datetime import UTC, datetime

from tests.frameworks import dump, planted, report, results
from tests.frameworks.cell import Cell
from tests.frameworks.changes import CHANGES
from tests.frameworks.ledger import Ledger, wrong_types
from tests.frameworks.limits import limit_of
from tests.frameworks.projects import PROJECTS
from tests.frameworks.release import Release
from tests.frameworks.schema import Column, Table

ORDERS = Table("orders", "Order", "order", (Column("total", "bigint", holds="price", encode=lambda price: price * 100),))


class LedgerTest(unittest.TestCase):
    def setUp(self) -> None:
        self.ledger = Ledger()
        self.ledger.insert("order", 1, {"price": 5}, {}, datetime(2020, 1, 1, tzinfo=UTC))

    def accepted(self, *totals: object) -> list[object]:
        return [total for total in totals if not self.ledger.differences(ORDERS, 1, {"total": total})]

    def test_only_the_last_write_is_accepted(self) -> None:
        self.ledger.update("order", 1, {"price": 6})
        self.assertEqual(self.accepted(None, 6, 500, 600), [600])

    def test_a_value_has_the_type_that_the_driver_gives_its_column(self) -> None:
        self.assertEqual(wrong_types(ORDERS, {"id": 1, "total": "500"}, ()), ["the bigint orders.total is a string, expected a number"])
        self.assertEqual(
            wrong_types(ORDERS, {"id": 1, "total": "500"}, ["bigint"]), ["the bigint orders.id is a number, expected a string"]
        )

    def test_an_update_advances_the_version_and_the_date(self) -> None:
        table = replace(ORDERS, columns=(Column("version", "version"), Column("date", "timestamp")))
        self.ledger.advance("order", 1, datetime(2021, 1, 1, tzinfo=UTC), versions=1)
        current = {"version": 1, "date": "2021-01-01T00:00:01Z"}
        self.assertFalse(self.ledger.differences(table, 1, current))
        for outdated in ({"version": 0}, {"date": None}, {"date": "2020-01-01T00:00:00"}):
            self.assertTrue(self.ledger.differences(table, 1, current | outdated), outdated)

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

    def test_no_answer_accepts_a_string_in_old_code(self) -> None:
        self.assertTrue(Cell(mistyped=Counter(["the integer users.visits is a string, expected a number"]), answers=["--stage"]).problems)

    def test_a_limit_excuses_only_its_own_symptom(self) -> None:
        raced, other = (f"row {row_id} of orders has bonus = None, expected 0" for row_id in (1505, 1510))
        self.assertTrue(limit_of("django", "backfill-race", Cell(lost={raced})))
        self.assertFalse(limit_of("django", "backfill-race", Cell(lost={raced, other})))
        self.assertFalse(limit_of("rails", "backfill-race", Cell(lost={raced})))


class DumpTest(unittest.TestCase):
    def test_only_the_order_of_columns_is_ignored(self) -> None:
        expected = dump.definitions_in("-- a\nCREATE TABLE t (\n    a text,\n    b integer DEFAULT 1\n);\n\nCREATE INDEX i ON t (a);\n")
        actual = dump.definitions_in("-- b\nCREATE TABLE t (\n    b integer,\n    a text\n);\n")
        self.assertEqual(
            sorted(dump.differences(actual, expected)),
            [
                "the schema has CREATE TABLE t (b integer)",
                "the schema lacks CREATE INDEX i ON t (a)",
                "the schema lacks CREATE TABLE t (b integer DEFAULT 1)",
            ],
        )


class ManualTest(unittest.TestCase):
    def test_every_recipe_is_shipped(self) -> None:
        recipes = report.PAGE.with_name("recipes.md").read_text().partition("## Roll back")[0]
        self.assertEqual(set(re.findall(r"(?m)^##+ (.*)", recipes)) - {change.title for change in CHANGES}, set())

    def test_every_cell_is_recorded(self) -> None:
        for mode in ("syzygy", "control") if results.recorded("control") else ("syzygy",):
            expected = {name: [change.name for change in CHANGES if change.runs_in(name, mode == "syzygy")] for name in PROJECTS}
            self.assertEqual({name: list(result["cells"]) for name, result in results.recorded(mode).items()}, expected)

    def test_every_planted_fault_was_noticed(self) -> None:
        cells = results.recorded("planted")[planted.FRAMEWORK]["cells"]
        self.assertEqual([name for name, cell in cells.items() if cell["noticed"]], [fault.name for fault in planted.FAULTS])

    def test_the_results_are_from_one_commit(self) -> None:
        runs = {(result["commit"], result["seed"]) for mode in results.MODES for result in results.recorded(mode).values()}
        self.assertEqual(len(runs), 1)

    def test_the_page_shows_the_recorded_results(self) -> None:
        self.assertEqual(report.PAGE.read_text(), report.page())
