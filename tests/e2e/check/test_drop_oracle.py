"""Releases lose no write unless a fix has said so, for a part of those that ./dev check drops tries. See drop_oracle/.

It runs one release of each kind, and follows fixes only for the fill, the conversion and the data change.
"""

import os
import unittest
from contextlib import closing
from random import Random

from ..drop_oracle.batch import asks_too_often, describe, outcomes, summary
from ..drop_oracle.changes import POST, PRE, Change, Part
from ..drop_oracle.data_changes import constant_fill, conversion, data_change
from ..drop_oracle.kinds import KINDS
from ..drop_oracle.places import Column, SideTable, TableAndArchive, copy
from ..drop_oracle.releases import Release
from ..drop_oracle.trial import try_release
from ..support.postgres import Postgres

SEED = int(os.environ.get("SYZYGY_SEED", "1"))
RELEASES = set(map(KINDS.index, KINDS))  # one of each kind
ANSWERED = set(map(KINDS.index, (constant_fill, conversion, data_change)))  # whose fixes choose a stage


class DropTest(unittest.TestCase):
    def test_releases_that_pass_lose_no_write(self):
        results = [*outcomes(SEED, sorted(RELEASES - ANSWERED), fixes_max=0), *outcomes(SEED, sorted(ANSWERED), fixes_max=1)]
        violations = [describe(outcome, SEED) for outcome in results if outcome.violation]
        self.assertFalse(violations, "\n" + "\n".join(violations))
        self.assertFalse(asks_too_often(results), f"SYZYGY_SEED={SEED}\n{summary(results)}")

    def test_no_fix_advises_a_backfill_through_a_view_or_a_second_reverse(self):
        seed = 70131
        self.assertEqual([describe(outcome, seed) for outcome in outcomes(seed, [243, 361]) if outcome.violation], [])

    def test_accepting_a_dynamic_drop_does_not_accept_an_incomplete_copy(self):
        seed = 90417
        self.assertEqual([describe(outcome, seed) for outcome in outcomes(seed, [242]) if outcome.violation], [])

    def test_no_fix_deletes_rows_ahead_of_the_trigger_that_copies_them(self):
        seed = 48157
        self.assertEqual([describe(outcome, seed) for outcome in outcomes(seed, [960]) if outcome.violation], [])

    def test_no_fix_clears_a_source_under_the_trigger_of_split_or_repeats_a_reverse(self):
        seed = 73419
        self.assertEqual([describe(outcome, seed) for outcome in outcomes(seed, [886, 936]) if outcome.violation], [])


class LedgerTest(unittest.TestCase):
    """The oracle can fail: each release has a declaration that is not true."""

    def loss(self, stage):
        change = Change("users", Random(SEED))
        source, target = change.choose_source(Column("users", "note")), Column("users", "remark")
        change.target = target
        declared = "-- syzygy:ignore-file {} because the ledger must notice\n".format
        rules = ("copy-loses-writes", "fill-loses-writes", "overwritten-writes")
        statements = ((target.create(), PRE), (copy(source, target), stage), (source.drops()[0], POST))
        files = [Part("".join(map(declared, rules)) + sql, stage, is_marked=True) for sql, stage in statements]
        return self.violation(change, files)

    def violation(self, change, files):
        release = Release(0, "declared", False, [change], files, has_steps_files=False, disables_rules=False)
        outcome = try_release(release, self.postgres, lambda line: None, fixes_max=0)
        self.assertEqual(outcome.questions, [])
        self.assertEqual(outcome.violation.aspect, "writes are lost", outcome.violation.detail)
        return outcome.violation.detail

    @classmethod
    def setUpClass(cls):
        cls.postgres = cls.enterClassContext(closing(Postgres()))

    def test_an_early_copy_misses_a_write_of_old_code(self):
        self.assertRegex(self.loss(PRE), r"after old code inserts first( \(.*\))?, it is None")

    def test_a_late_copy_overwrites_a_write_of_new_code(self):
        self.assertIn("after new code inserts first, it is None", self.loss(POST))

    def test_a_write_between_two_statements_of_a_transaction_is_lost(self):
        change = Change("users", Random(SEED))
        change.entrance = change.choose_source(SideTable("users", "note", "notes"))
        change.target = TableAndArchive("users", "note", "notes")
        sql = (
            "CREATE TABLE users_archive AS SELECT id, note AS remark FROM users_notes;\n"
            "-- syzygy:ignore copy-loses-writes because the ledger must notice\nTRUNCATE users_notes;"
        )
        self.assertIn("new code inserts first (after CREATE TABLE users_archive", self.violation(change, [Part(sql, POST, is_marked=True)]))


if __name__ == "__main__":
    unittest.main()
