"""Releases that pass without a declaration lose no write, for a part of those that ./dev check drops tries. See drop_oracle/."""

import os
import unittest
from contextlib import closing
from random import Random

from .drop_oracle.batch import UNASKED_MIN, describe, outcomes, summary, unasked
from .drop_oracle.changes import CARELESS, POST, PRE, Change, Part
from .drop_oracle.places import Column, copy
from .drop_oracle.releases import Release
from .drop_oracle.trial import try_release
from .support.postgres import Postgres

SEED = int(os.environ.get("SYZYGY_SEED", "1"))
RELEASES = 2 * len(CARELESS)  # every kind occurs


class DropTest(unittest.TestCase):
    def test_releases_that_pass_lose_no_write(self):
        results = list(outcomes(SEED, range(RELEASES)))
        violations = [describe(outcome, SEED) for outcome in results if outcome.violation]
        self.assertFalse(violations, "\n" + "\n".join(violations))
        self.assertGreaterEqual(len(unasked(results)), UNASKED_MIN * RELEASES, f"SYZYGY_SEED={SEED}\n{summary(results)}")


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
        release = Release(0, "declared", False, [change], [], files, has_steps_files=False, disables_rules=False)
        outcome = try_release(release, self.postgres, lambda line: None)
        self.assertEqual(outcome.questions, [])
        self.assertEqual(outcome.violation.aspect, "writes are lost", outcome.violation.detail)
        return outcome.violation.detail

    @classmethod
    def setUpClass(cls):
        cls.postgres = cls.enterClassContext(closing(Postgres()))

    def test_an_early_copy_misses_a_write_of_old_code(self):
        self.assertIn("after old code inserts first, it is None", self.loss(PRE))

    def test_a_late_copy_overwrites_a_write_of_new_code(self):
        self.assertIn("after new code inserts first, it is None", self.loss(POST))


if __name__ == "__main__":
    unittest.main()
