"""What `migrate --pre-deploy` and `plan` do with the verdict, and how the files of `split` fit between other releases."""

import json
import unittest

from .support.site import syzygy
from .support.split import FILL, ITEMS, REFUSED, RENAME, ROWS, WIDEN, SplitFilesTest

ADD_NOTE = "ALTER TABLE items ADD COLUMN note text;\n"


class VerdictTest(SplitFilesTest):
    def release(self, **files):
        self.project.write(m0001_base=ITEMS + ROWS)
        self.migrate()
        self.project.write(**files)

    def test_a_break_is_refused_before_anything_is_applied(self):
        self.release(m0002_note=ADD_NOTE, m0003_rename=RENAME)
        before = self.columns()
        refusal = self.migrate("--pre-deploy", code=REFUSED)
        self.assertIn("0003_rename.sql:1:", refusal)
        self.assertIn("--bridge-renames", refusal)
        self.assertEqual(self.columns(), before)
        planned = syzygy("plan", "--database", self.project.database, "--dir", self.project.dir, "--pre-deploy")
        self.assertEqual(planned.code, 0, planned.err)
        self.assertIn("--pre-deploy applies none", planned.err)

    def test_a_run_without_the_daemon_is_refused_too(self):
        local = ("migrate", "--local", "--database", self.project.database, "--dir", self.project.dir)
        self.project.write(m0001_base=ITEMS)
        self.assertEqual(syzygy(*local).code, 0)
        self.project.write(m0002_rename=RENAME)
        self.assertEqual(syzygy(*local, "--pre-deploy").code, REFUSED)

    def test_other_runs_are_not_refused(self):
        for options in ((), ("--post-deploy",)):
            with self.subTest(options):
                self.reset()
                self.release(m0002_rename=RENAME)
                self.migrate(*options)
                self.assertIn("sku text", self.columns())
                self.assertNotIn("warning", self.migrate("--pre-deploy"))

    def test_a_first_deployment_is_not_refused(self):
        self.project.write(m0001_base=ITEMS, m0002_rename=RENAME)
        self.migrate("--pre-deploy")
        self.assertIn("sku text", self.columns())

    def test_the_authors_stage_turns_a_refusal_into_a_warning(self):
        self.release(m0002_note=ADD_NOTE, m0003_rename="-- syzygy:stage post_deploy\n" + RENAME)
        self.assertRegex(self.migrate("--pre-deploy"), "warning: .*renames column code")
        self.assertIn("note text", self.columns())

    def test_a_question_is_a_warning(self):
        self.release(m0002_note=ADD_NOTE + "UPDATE items SET note = code;")
        self.assertRegex(self.migrate("--pre-deploy"), r"warning: .*fills the new column note.*\?")
        self.assertEqual(self.values("note"), ["a", "b"])

    def test_a_new_enum_value_may_be_named_as_text(self):
        self.release(
            m0002_kind="CREATE TYPE kind AS ENUM ('letter'); ALTER TABLE items ADD kind kind;",
            m0003_parcel="ALTER TYPE kind ADD VALUE 'parcel'; ALTER TABLE items ADD CONSTRAINT weighed CHECK (kind::text <> 'parcel');",
        )
        self.migrate()
        self.assertEqual(self.checks(), ["weighed"])


class NeighboursTest(SplitFilesTest):
    CHANGES = ((RENAME, ["--bridge-renames"]), (WIDEN, []), (WIDEN, ["--stage", "post_deploy"]), (FILL, []))

    def test_the_next_release_overtakes_a_split(self):
        for change, options in self.CHANGES:
            with self.subTest(change=change, options=options):
                self.reset()
                self.split(change, *options)
                self.migrate("--pre-deploy")
                self.project.write(m0020_note=ADD_NOTE)
                self.migrate("--pre-deploy")
                self.migrate("--post-deploy")
                self.assertIn("note text", self.columns())
                self.assert_no_helpers()

    def test_two_splits_of_one_table_overtake_a_drop(self):
        self.project.write(m0001_base=ITEMS + ROWS + ADD_NOTE)
        self.migrate()
        self.project.write(m0002_drop="ALTER TABLE items DROP COLUMN note;", m0010_rename=RENAME, m0020_widen=WIDEN)
        for name, options in (("0010_rename.sql", ["--bridge-renames"]), ("0020_widen.sql", [])):
            done = syzygy("split", str(self.dir / name), *options)
            self.assertEqual(done.code, 0, done.err)
        self.assertNotIn("warning", self.migrate("--pre-deploy"))
        self.assertIn("note text", self.columns())
        self.execute("INSERT INTO items (id, qty, code) VALUES (3, 30, 'c')")
        self.migrate("--post-deploy")
        self.assertEqual(self.columns(), ["id integer NOT NULL", "qty bigint", "sku text"])
        self.assertEqual(self.values("qty || sku"), ["10a", "20b", "30c"])

    def test_lint_accepts_the_blocks_of_a_bridge(self):
        self.split(RENAME, "--bridge-renames")
        findings = json.loads(syzygy("lint", self.project.dir, "--output", "json").out)["findings"]
        self.assertEqual([one["rule"] for one in findings if one["severity"] != "note" and "ignoredBecause" not in one], [])


if __name__ == "__main__":
    unittest.main()
