"""Both releases work between the stages, on a fixed set of generated cases and on a small project. See split_oracle/."""

import os
import unittest
from contextlib import closing
from pathlib import Path
from unittest import mock

from ..split_oracle.batch import Batch
from ..split_oracle.cases import generate_case
from ..split_oracle.floors import missed_floors
from ..split_oracle.history.trial import run_history
from ..split_oracle.races import race_release
from ..split_oracle.report import summarize
from ..split_oracle.results import Result, Verdict
from ..split_oracle.servers import Servers
from ..split_oracle.workspace import Workspace
from ..support.processes import ScratchDirectory
from ..support.size import LONG, long_only

SEED = 1
CASES = 150
REPLAY = f"To see a case: python -m tests.e2e.split_oracle --seed {SEED} --replay CASE"

PROJECT = {
    "0001_shop.sql": """
        CREATE TABLE customers (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), tier text NOT NULL CHECK (tier IN ('free', 'paid')));
        CREATE TABLE orders (
          id bigserial PRIMARY KEY, customer_id uuid NOT NULL REFERENCES customers, "end" timestamptz DEFAULT now(),
          quantity smallint NOT NULL, note text NOT NULL);""",
    "0002_index.sql": "CREATE INDEX by_customer ON orders (customer_id);",
    "0003_rename.sql": "ALTER TABLE orders RENAME COLUMN note TO remark;",
    "0004_total.sql": "ALTER TABLE orders ADD COLUMN total bigint; UPDATE orders SET total = quantity * 100::bigint;",
    "0005_drop.sql": "ALTER TABLE orders DROP COLUMN remark;",
}
# Follows the real `split`, and disables the triggers that it writes, in a steps file or in numbered files. A steps file gets a new sum, or
# `check` would report the edit.
WITHOUT_TRIGGERS = r"""
"$program" "$@" || exit
[ "$1" = split ] || exit 0
edit='s/ENABLE ALWAYS TRIGGER/DISABLE TRIGGER/'
steps=${2%.sql}.steps
if [ -d "$2" ]; then
  sed -i -E "$edit" "$2"/*.sql
elif [ -f "$steps" ]; then
  sed -i -E "$edit" "$steps"
  sum=$(sed -E '/^-- syzygy:steps /d; s/^\s+|\s+$//g; /^$/d' "$steps" | sha256sum | cut -c 1-16)
  sed -i -E "/^-- syzygy:steps /s/ sum .*/ sum $sum/" "$steps"
fi
"""


def violated(results):
    return [result.number for result in results if result.verdict is Verdict.VIOLATED]


def first_of_each_kind() -> list[int]:
    return sorted({generate_case(SEED, number).change.kind: number for number in reversed(range(CASES))}.values())


class GeneratedCasesTest(unittest.TestCase):
    results: list[Result]

    @classmethod
    def setUpClass(cls):
        cls.results = Batch(SEED).run(range(CASES) if LONG else first_of_each_kind())
        print(summarize(cls.results))

    def test_no_case_violates_the_contract(self):
        self.assertEqual(violated(self.results), [], REPLAY)

    def test_enough_cases_are_accepted_and_run_without_blocking(self):
        self.assertEqual(missed_floors(self.results), [], REPLAY)


class UpsertRaceTest(unittest.TestCase):
    def test_split_asks_wherever_a_second_unique_index_makes_an_upsert_fail(self):
        servers = self.enterContext(closing(Servers(self.enterContext(closing(Workspace())), "")))
        for change, stage, asks, fails in (
            ("ALTER COLUMN code TYPE bigint", "pre_deploy", True, True),
            ("RENAME COLUMN code TO number", "pre_deploy", True, True),
            ("RENAME COLUMN code TO number", "post_deploy", True, False),
            ("ALTER COLUMN size TYPE bigint", "pre_deploy", False, False),
        ):
            with self.subTest(change=change, stage=stage):
                outcome = race_release(servers, f"ALTER TABLE items {change};", stage)
                self.assertGreater(outcome.races, 4)
                self.assertEqual(("unique violation" in outcome.question, outcome.failures > 0), (asks, fails))


class ScratchTest(unittest.TestCase):
    def setUp(self):
        self.scratch = Path(self.enterContext(closing(ScratchDirectory("oracle-test"))).path)

    def use_faulty_program(self, script):
        wrapper = self.scratch / "syzygy"
        wrapper.write_text(f'#!/bin/sh\nprogram="{os.environ["SYZYGY"]}"\n{script}')
        wrapper.chmod(0o755)
        self.enterContext(mock.patch.dict(os.environ, SYZYGY=str(wrapper)))


@long_only
class FaultySplitTest(ScratchTest):
    """The oracle can fail."""

    def test_a_split_that_refuses_everything_misses_the_floors(self):
        self.use_faulty_program('[ "$1" != split ] || exit 65\nexec "$program" "$@"')
        results = Batch(SEED).run(range(20))
        self.assertEqual(violated(results), [])
        self.assertIn("cases complete", " ".join(missed_floors(results)))

    def test_a_split_that_changes_nothing_blocks_writes(self):
        self.use_faulty_program('[ "$1" != split ] || exit 0\nexec "$program" "$@"')
        results = Batch(SEED, "set_not_null").run(range(2 * CASES))
        self.assertIn("without a blocking scan or rewrite", " ".join(missed_floors(results)))

    def test_a_key_that_loses_its_sequence_position_or_statistics_is_noticed(self):
        self.use_faulty_program(
            WITHOUT_TRIGGERS.replace("ENABLE ALWAYS TRIGGER/DISABLE TRIGGER", "BEGIN ANALYZE .*;( END)/BEGIN\\1/; s/last_value, is/1, is")
        )
        results = Batch(SEED, "type_key").run(range(4 * CASES))
        self.assertLessEqual({"a sequence moves", "a copy lacks statistics"}, {result.aspect for result in results})

    def test_a_copy_that_fires_triggers_or_leaves_their_plans_is_noticed(self):
        edits = "role = replica/role = origin/; s/ALTER FUNCTION %s COST %s/SELECT %L, %s/"
        self.use_faulty_program(WITHOUT_TRIGGERS.replace("ENABLE ALWAYS TRIGGER/DISABLE TRIGGER/", edits))
        found = " ".join(f"{result.aspect} {result.message}" for result in Batch(SEED, "guarded_stamping").run(range(3 * CASES)))
        self.assertIn("wrong trigger effects", found)
        self.assertIn("when preparing the plan", found)

    def test_a_bridge_without_triggers_violates_the_contract(self):
        self.use_faulty_program(WITHOUT_TRIGGERS)
        results = Batch(SEED, "add_fill_from_column").run(range(CASES))
        self.assertIn("new code: wrong values", {result.aspect for result in results})


class ProjectTest(ScratchTest):
    def outcomes(self, last):
        directory = self.scratch / "migrations"
        directory.mkdir()
        for name, text in PROJECT.items():
            (directory / name).write_text(text)
        return list(run_history(directory, last, SEED))

    def test_both_releases_run_on_tables_with_rows(self):
        outcomes = self.outcomes(last=40)
        self.assertEqual([outcome.name for outcome in outcomes], list(PROJECT)[1:])
        for outcome in outcomes:
            self.assertEqual((outcome.verdict, outcome.message), (Verdict.COMPLETED, ""), outcome.name)
            self.assertEqual(outcome.empty_tables, 0, outcome.name)
            self.assertGreater(outcome.statements, 10, outcome.name)

    def test_a_bridge_without_triggers_violates_the_contract(self):
        self.use_faulty_program(WITHOUT_TRIGGERS)
        self.assertEqual([outcome.verdict for outcome in self.outcomes(last=2)], [Verdict.VIOLATED, Verdict.COMPLETED])
