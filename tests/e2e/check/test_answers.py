"""An answer settles only its own question, and `check` offers only the answers that work."""

import unittest
from contextlib import closing
from pathlib import Path

from ..advice_oracle.advice import Draft
from ..advice_oracle.author import Checkout
from ..advice_oracle.subjects import Subject
from ..split_oracle.pipeline import REFUSED, stages_of
from ..support.diagnostics import diagnostics_in, split_arguments
from ..support.processes import ScratchDirectory

ITEMS = "CREATE TABLE items (id int PRIMARY KEY, qty int, code text, size int, CONSTRAINT one_size UNIQUE (size));\n"
LOG = "CREATE TABLE log (line text);\n"
UPDATE = "UPDATE log SET line = 'x';\n"
DROP_KEY = "ALTER TABLE items DROP CONSTRAINT one_size;\n"
ADD_KEY = "CREATE UNIQUE INDEX one_code ON items (code);\n"
WIDEN = "ALTER TABLE items ALTER COLUMN qty TYPE bigint;\n"
CONVERT = "ALTER TABLE items ALTER COLUMN qty TYPE text;\n"


class BranchTest(unittest.TestCase):
    earlier = ITEMS + LOG
    settings = 'lint.severity.prepared-result-type = "off"\n'

    def setUp(self):
        self.root = Path(self.enterContext(closing(ScratchDirectory("answers"))).path)
        self.checkout = Checkout(self.root, Subject("", (self.earlier,), ""))

    def said(self, sql, code, *words):
        self.checkout.write(Draft(sql, self.settings))
        ended = self.checkout.syzygy(*words)
        self.assertEqual(ended.code, code, ended.out + ended.err)
        return ended.out + ended.err

    def check(self, sql, code=REFUSED):
        return self.said(sql, code, "check", "--base", "HEAD")

    def split(self, sql, *answers, code=0):
        return self.said(sql, code, "split", self.checkout.file_of(Draft(sql)), *(f"--stage={answer}" for answer in answers))

    def stages_with(self, text):
        """Of the files that `check` accepts."""
        files = stages_of(self.checkout.syzygy("check", "--base", "HEAD", "--output", "json"))
        self.assertIsInstance(files, list)
        named = zip(("pre_deploy", "post_deploy"), files, strict=True)
        return [stage for stage, names in named if any(text in (self.root / name).read_text() for name in names)]


class SplitTest(BranchTest):
    def test_the_stage_of_an_update_does_not_accept_a_late_key(self):
        self.assertRegex(self.split(UPDATE + DROP_KEY, code=REFUSED), r"(?s)--stage 1=post_deploy\n.*:2:1: error: drops the unique")
        self.assertIn("--stage post_deploy --stage 2=post_deploy\n", self.split(UPDATE + DROP_KEY, "post_deploy", code=REFUSED))
        self.split(UPDATE + DROP_KEY, "pre_deploy", "2=post_deploy")
        self.assertEqual([self.stages_with(text) for text in ("UPDATE", "one_size")], [["pre_deploy"], ["post_deploy"]])

    def test_the_stage_of_an_update_moves_no_other_statement(self):
        self.assertIn("does not have this unique key yet?", self.split(UPDATE + ADD_KEY, "pre_deploy", code=REFUSED))
        self.split(UPDATE + WIDEN, "post_deploy")
        self.assertEqual([self.stages_with(text) for text in ("UPDATE log", "RENAME")], [["post_deploy"], ["pre_deploy"]])

    def test_subcommands_of_one_statement_have_their_own_questions(self):
        both = "ALTER TABLE items ALTER COLUMN qty TYPE {}, DROP CONSTRAINT one_size;\n"
        self.split(both.format("bigint"), "post_deploy")
        self.assertEqual(self.stages_with("RENAME"), ["pre_deploy"])
        self.assertIn("-- syzygy:ignore late-unique-drop", self.split(both.format("text"), "post_deploy", code=REFUSED))
        self.split("-- syzygy:ignore late-unique-drop because sizes stay unique\n" + both.format("text"), "post_deploy")

    def test_an_answer_says_that_it_serves_every_statement_on_its_line(self):
        self.assertIn("every statement on line 1", self.split(UPDATE.rstrip() + CONVERT, "1=post_deploy"))
        self.assertNotIn("every statement", self.split(UPDATE + CONVERT, "1=post_deploy", "2=post_deploy"))

    def test_questions_that_are_asked_together_can_be_answered_together_or_apart(self):
        self.assertRegex(
            self.split(UPDATE + CONVERT, code=REFUSED), r"(?s)--stage 1=post_deploy\n.*:2:1: error: changes the type.*--stage 2="
        )
        self.assertIn("answers the questions about lines 1, 2", self.split(UPDATE + CONVERT, "post_deploy"))
        self.split(UPDATE + CONVERT, "1=pre_deploy", "2=post_deploy")
        self.assertEqual([self.stages_with(text) for text in ("UPDATE log", "RENAME")], [["pre_deploy"], ["post_deploy"]])
        self.assertRegex(
            self.split(DROP_KEY + ADD_KEY, code=REFUSED), r"(?s)--stage 1=post_deploy --stage 2=pre_deploy.*--stage 2=post_deploy"
        )
        self.assertNotIn("drops the unique", self.split(DROP_KEY + ADD_KEY, "1=post_deploy", code=REFUSED))
        self.split(DROP_KEY + ADD_KEY, "post_deploy")
        self.assertEqual(self.stages_with("one_code"), ["post_deploy"])

    def test_a_copy_into_a_new_table_can_wait_for_the_deployment(self):
        copy = "CREATE TABLE sizes (id int, size int);\nINSERT INTO sizes SELECT id, size FROM items;\n"
        self.assertRegex(self.split(copy, code=REFUSED), r"(?s)copy is still missing.*--stage (2=)?post_deploy")
        self.split(copy, "2=post_deploy")
        self.assertEqual(
            [self.stages_with(text) for text in ("CREATE TABLE sizes", "INSERT INTO sizes")], [["pre_deploy"], ["post_deploy"]]
        )

    def test_one_answer_serves_any_number_of_data_changes_but_no_key(self):
        self.split(UPDATE * 30, "pre_deploy")
        self.assertEqual(self.stages_with("UPDATE"), ["pre_deploy"])
        self.assertIn("--stage 31=", self.split(UPDATE * 30 + DROP_KEY, "post_deploy", code=REFUSED))

    def test_a_key_that_is_built_concurrently_obeys_the_answer(self):
        self.split("-- syzygy:no-transaction\nCREATE UNIQUE INDEX CONCURRENTLY one_code ON items (code);\n", "pre_deploy")
        self.assertEqual(self.stages_with("one_code"), ["pre_deploy"])

    def test_a_stage_that_would_not_be_obeyed_is_not_offered(self):
        cleanup = "DELETE FROM items a USING items b WHERE a.code = b.code AND a.id > b.id;\n"
        for sql in (cleanup + ADD_KEY, "ALTER TABLE log ADD PRIMARY KEY (line);\n"):
            refusal = self.split(sql, code=REFUSED)
            self.assertIn("does not have this unique key yet?", refusal)
            self.assertNotRegex(refusal, r"--stage \S*pre_deploy")

    def test_a_change_that_moves_to_the_other_stage_is_named(self):
        said = self.split("ALTER TABLE log ADD item int DEFAULT 1 REFERENCES items;\n")
        self.assertIn("is pre_deploy unsplit, but takes full effect only after the deployment", said)
        self.assertNotIn("unsplit", self.split(WIDEN))

    def test_answers_that_cannot_be_meant(self):
        self.assertIn("no statement begins", self.split(UPDATE, "2=pre_deploy", code=REFUSED))
        for answers in (["early"], ["0=pre_deploy"], ["1x=pre_deploy"], ["1="], ["pre_deploy", "post_deploy"]):
            self.assertIn(f"--stage {answers[-1]} ", self.split(UPDATE, *answers, code=2))


class CheckTest(BranchTest):
    def test_no_marker_is_offered_if_either_would_break_a_release(self):
        said = self.check("ALTER TABLE items ADD born date;\nDROP TABLE log;\n")
        self.assertIn("fix: syzygy split ", said)
        self.assertNotRegex(said, "syzygy:stage|stages.override")

    def test_only_the_marker_that_works_is_offered(self):
        addition = "ALTER TABLE items ADD born date;\n"
        self.assertNotIn("syzygy:stage", self.check(UPDATE + addition))  # missed-writes would ask next
        said = self.check("UPDATE items SET code = 'x' WHERE id = 1;\n" + addition)
        self.assertIn("-- syzygy:stage pre_deploy", said)
        self.assertNotRegex(said, 'syzygy:stage post_deploy|= "post_deploy"')

    def test_the_command_for_a_derived_column_works_as_printed(self):
        fill = "ALTER TABLE items ADD twice int;\nUPDATE items SET twice = qty * 2;\n"
        fixes = [fix for one in diagnostics_in(self.check("-- syzygy:stage pre_deploy\n" + fill)) for fix in one.fixes]
        (advice,) = (fix for fix in fixes if "without a stage marker" in fix)
        self.assertIn("wrote", self.said(fill, 0, "split", *split_arguments(advice)))

    def test_no_marker_is_offered_that_would_answer_an_unseen_question(self):
        self.assertNotIn("syzygy:stage", self.check(UPDATE + DROP_KEY))

    def test_each_of_several_questions_is_offered_its_own_answer(self):
        said = self.check(DROP_KEY + ADD_KEY)
        self.assertRegex(said, r"(?s)-- syzygy:ignore late-unique-drop .*-- syzygy:ignore late-unique ")
        self.assertNotIn("-- syzygy:stage post_deploy", said)


CHECKED = "given int CHECK (given IS NOT NULL), size int CHECK (size > 0), low int, high int, CHECK (low < high)"
COPIED = "given, size, low, high"


def rebuild(columns, copied):
    """As TypeORM writes it."""
    return (
        f'CREATE TABLE "temporary_items" ("id" integer PRIMARY KEY, {columns});\n'
        f'INSERT INTO "temporary_items"("id", {copied}) SELECT "id", {copied} FROM "items";\n'
        'DROP TABLE "items";\nALTER TABLE "temporary_items" RENAME TO "items";\n'
    )


class SqliteTest(BranchTest):
    earlier = f"CREATE TABLE items (id integer PRIMARY KEY, bio varchar(100), {CHECKED});\n"
    settings = 'dialect = "sqlite"\n'

    def test_a_column_that_two_rebuilds_replace_is_a_loss(self):
        twice = rebuild(CHECKED, COPIED) + rebuild(f"bio varchar(500), {CHECKED}", COPIED)
        for said in (self.check(twice), self.check("-- syzygy:stage post_deploy\n" + twice), self.split(twice, code=REFUSED)):
            self.assertIn("without copying column bio of table items, so all its values will be lost", said)
        self.check(twice.replace("INSERT", "-- syzygy:ignore replaced-column because it is a cache\nINSERT", 1), code=0)

    def test_a_rebuild_that_copies_the_column_ships(self):
        self.check(rebuild(f"bio varchar(500), {CHECKED}", f'"BIO", {COPIED}'), code=0)
        away = f"ALTER TABLE items RENAME TO old;\n{self.earlier}INSERT INTO items SELECT * FROM old;\nDROP TABLE old;\n"
        self.check(away, code=0)

    def test_a_rebuild_that_renames_a_column_without_its_values_is_not_sent_to_another_stage(self):
        self.assertIn("RENAME COLUMN bio TO about;", self.check(rebuild(f"about varchar(100), {CHECKED}", COPIED)))

    def test_the_drop_of_a_column_that_a_check_requires_is_a_question(self):
        self.assertIn("column given of table items is dropped, but a CHECK uses it", self.check("ALTER TABLE items DROP given;"))
        without_low = rebuild(
            "bio text, given int CHECK (given IS NOT NULL), size int CHECK (size > 0), high int", "bio, given, size, high"
        )
        self.assertIn("column low of table items is dropped, but a CHECK uses it", self.check(without_low))
        self.check("ALTER TABLE items DROP size;", code=0)


class DoctorTest(BranchTest):
    def test_it_finds_the_migrations_as_migrate_does(self):
        (self.root / "m").rename(self.root / "migrations")
        (self.root / "syzygy.toml").write_text('regions = ["eu"]\n')
        self.assertIn("migrations: 1 migration, the last is 0000", self.checkout.syzygy("doctor", "--local").out)


if __name__ == "__main__":
    unittest.main()
