"""What `migrate --pre-deploy` and `plan` do with the verdict, and how the files of `split` fit between other releases."""

import json
import re
import unittest

from ..support.site import syzygy
from ..support.split import FILL, ITEMS, REFUSED, RENAME, ROWS, WIDEN, SplitFilesTest

ADD_NOTE = "ALTER TABLE items ADD COLUMN note text;\n"
REPLACE = "ALTER TABLE items DROP COLUMN code;\nALTER TABLE items ADD COLUMN code varchar(500);\n"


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

    def test_a_replaced_column_is_refused_until_it_is_ignored(self):
        self.release(m0002_change=REPLACE)
        self.assertRegex(self.migrate("--pre-deploy", code=REFUSED), r"(?s)cannot infer the stage.*values will be lost")
        self.project.write(m0002_change="-- syzygy:stage post_deploy\n" + REPLACE)
        self.assertIn("ALTER COLUMN code TYPE varchar(500);", self.migrate("--pre-deploy", code=REFUSED))
        self.project.write(m0002_change="-- syzygy:stage post_deploy\n-- syzygy:ignore replaced-column because it is a cache\n" + REPLACE)
        self.migrate("--pre-deploy")

    def test_a_replaced_column_passes_where_no_release_is_judged(self):
        self.project.write(m0001_base=ITEMS, m0002_change=REPLACE)
        self.migrate("--pre-deploy")
        self.project.write(m0003_again=REPLACE)
        done = syzygy("migrate", "--local", "--database", self.site(True).database, "--dir", self.project.dir)
        self.assertEqual(done.code, 0, done.err)

    def test_a_question_is_a_warning(self):
        self.release(m0002_note=ADD_NOTE + "UPDATE items SET note = code;")
        self.assertRegex(self.migrate("--pre-deploy"), r"(?s)warning: .*fills the new column note.*\?")
        self.assertEqual(self.values("note"), ["a", "b"])

    def test_a_new_enum_value_may_be_named_as_text(self):
        self.release(
            m0002_kind="CREATE TYPE kind AS ENUM ('letter'); ALTER TABLE items ADD kind kind;",
            m0003_parcel="ALTER TYPE kind ADD VALUE 'parcel'; ALTER TABLE items ADD CONSTRAINT weighed CHECK (kind::text <> 'parcel');",
        )
        self.migrate()
        self.assertEqual(self.checks(), ["weighed"])


class SplitAnswersTest(SplitFilesTest):
    def refusal(self, change, *options, base=ITEMS):
        self.project.write(m0001_base=base, m0002_change=change)
        done = self.try_split(*options)
        self.assertEqual((done.code, self.files()), (REFUSED, []), done.err)
        return done.err

    def test_no_flag_splits_a_replaced_column(self):
        change = "ALTER TABLE items DROP COLUMN code, ADD COLUMN sku text NOT NULL;\n"
        for options in ((), ("--default", "sku=''"), ("--organize", "--stage", "post_deploy")):
            refusal = self.refusal(change, *options)
            self.assertIn("ALTER TABLE items RENAME COLUMN code TO sku;", refusal)
            self.assertNotIn("--default", refusal)
        ignored = "-- syzygy:ignore replaced-column because code is obsolete\n" + change
        self.assertNotIn("''", self.refusal(ignored))
        (self.dir / "0002_change.sql").unlink()
        self.split(ignored, "--default", "sku='none'")
        self.assertNotIn("warning", self.migrate("--pre-deploy"))

    def test_the_other_stage_is_no_answer_but_an_ignore_comment_is(self):
        base = ITEMS + "ALTER TABLE items ADD CONSTRAINT one_code UNIQUE (code);"
        change = "ALTER TABLE items DROP CONSTRAINT one_code, ADD UNIQUE (qty, code);\n"
        refusal = self.refusal(change, "--stage", "pre_deploy", base=base)
        self.assertRegex(refusal, "(?s)-- syzygy:ignore late-unique-drop because.*stays post_deploy")
        (self.dir / "0002_change.sql").unlink()
        self.split("-- syzygy:ignore late-unique-drop because codes repeat next month\n" + change, "--stage", "pre_deploy", base=base)

    def test_a_new_key_serves_the_upserts_of_new_code_if_the_author_says_so(self):
        change = "ALTER TABLE items ADD UNIQUE (code);\n"
        self.assertRegex(
            self.refusal(change), r"(?s)ON CONFLICT.*--stage pre_deploy\n  or: if new code works without the key.*--stage post_deploy"
        )
        (self.dir / "0002_change.sql").unlink()
        self.split(change, "--stage", "pre_deploy")
        self.migrate("--pre-deploy")
        self.execute("INSERT INTO items VALUES (3, 30, 'a') ON CONFLICT (code) DO UPDATE SET qty = 30")
        self.assertEqual(self.values("qty"), [30, 20])

    def test_a_key_on_a_new_column_is_no_question(self):
        self.split("ALTER TABLE items ADD token uuid NOT NULL DEFAULT gen_random_uuid();\nCREATE UNIQUE INDEX ON items (token);\n")
        self.assertNotIn("warning", self.migrate("--pre-deploy"))

    def test_a_trigger_serves_both_releases_of_a_rename(self):
        function = (
            "CREATE OR REPLACE FUNCTION measure() RETURNS trigger LANGUAGE plpgsql AS "
            "$$ BEGIN NEW.qty := length(NEW.{}); RETURN NEW; END $$;\n"
        )
        trigger = "CREATE TRIGGER measure BEFORE INSERT ON items FOR EACH ROW EXECUTE FUNCTION measure();"
        base = ITEMS + function.format("code") + trigger
        self.project.write(m0003_function=function.format("sku"))
        self.assertIn("move that statement into this migration", self.refusal(RENAME, "--bridge-renames", base=base))
        for name in ("0002_change.sql", "0003_function.sql"):
            (self.dir / name).unlink()
        self.split(RENAME + function.format("sku"), "--bridge-renames", base=base)
        self.migrate("--pre-deploy")
        self.execute("INSERT INTO items (id, code) VALUES (1, 'a'); INSERT INTO items (id, sku) VALUES (2, 'bb')")
        self.migrate("--post-deploy")
        self.execute("INSERT INTO items (id, sku) VALUES (3, 'ccc')")
        self.assertEqual(self.values("qty"), [1, 2, 3])

    def test_a_trigger_of_an_open_session_survives_a_swap_and_lint_keeps_its_warning(self):
        audit = """CREATE TABLE trail (id serial, qty bigint);
            CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql COST 7 SET work_mem = '5MB'
              AS $$ BEGIN INSERT INTO trail (qty) VALUES (NEW.qty); RETURN NULL; END $$;
            CREATE TRIGGER audit AFTER INSERT ON items FOR EACH ROW EXECUTE FUNCTION audit();"""
        self.split(WIDEN, base=ITEMS + audit)
        self.assertIn("prepared-result-type", syzygy("lint", self.project.dir).out)
        with self.connect() as session:
            session.execute("INSERT INTO items (id, qty) VALUES (1, 10)")
            session.commit()
            self.migrate("--pre-deploy")
            session.execute("INSERT INTO items (id, qty) VALUES (2, 20)")
        self.assertEqual(self.values("qty", "trail"), [10, 20])
        self.assertEqual(self.column("SELECT concat(procost, proconfig) FROM pg_proc WHERE proname = 'audit'"), ["7{work_mem=5MB}"])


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
        self.assertEqual(re.findall(r"warning: .* \[(\S+)\]", self.migrate("--pre-deploy")), ["prepared-result-type"])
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
