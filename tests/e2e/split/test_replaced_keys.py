"""Unique keys are compared by their expressions, and the advice for a replaced key keeps the upserts of both releases working."""

from pathlib import Path

from ..support.diagnostics import diagnostics_in, split_arguments
from ..support.steps import SECOND_FORMAT, SOURCE, STEPS, StepsTest

FIXTURES = Path(__file__).parents[1] / "fixtures"
TAGS = """CREATE TABLE tags (board int NOT NULL, label text NOT NULL, codes jsonb, uses int NOT NULL DEFAULT 1);
INSERT INTO tags VALUES (1, 'red', '{"sku": "a", "ean": "1"}');
"""
BY_SKU = "CREATE UNIQUE INDEX by_sku ON tags ((codes->>'sku'));\n"
BY_EAN = BY_SKU.replace("sku", "ean")
BY_LOWER = "CREATE UNIQUE INDEX one_tag ON tags (board, lower(label));\n"
TRIM = "DROP INDEX one_tag;\nCREATE UNIQUE INDEX trimmed ON tags (board, lower(btrim(label)));\n"
REBUILD = """-- syzygy:no-transaction
DROP INDEX CONCURRENTLY IF EXISTS one_tag;
CREATE UNIQUE INDEX CONCURRENTLY IF NOT EXISTS one_tag ON tags (md5(label));
"""
EARLY, LATE = ("migrate", "--local", "--pre-deploy"), ("migrate", "--local", "--post-deploy")


def upsert(key):
    return f"INSERT INTO tags (board, label) VALUES (1, 'red') ON CONFLICT {key} DO UPDATE SET uses = tags.uses + 1 RETURNING uses"


class ReplacedKeys(StepsTest):
    settings = SECOND_FORMAT

    def questions(self, project, change, *command):
        (project.root / SOURCE).write_text(change)
        asked = self.ends(65, project.run(*command or ("split", SOURCE)))
        return [question for question in diagnostics_in(asked.err + asked.out) if question.question]

    def test_a_key_on_another_expression_of_the_same_column_is_a_new_key(self):
        project = self.started(base=TAGS + BY_SKU)
        self.assertEqual([question.rule for question in self.questions(project, BY_EAN)], ["late-unique"])

    def test_another_spelling_of_the_expression_is_the_same_key(self):
        project = self.started(base=TAGS + BY_LOWER)
        self.split(project, 'DROP INDEX one_tag;\nCREATE UNIQUE INDEX again ON tags USING btree (LOWER(("label")::text) DESC, board);\n')
        self.ends(0, project.run("check", "--strict"))

    def test_a_stricter_expression_waits_for_the_deployment(self):
        project = self.started(base=TAGS + BY_LOWER)
        self.assertEqual([question.rule for question in self.questions(project, TRIM)], ["late-unique-drop", "late-unique"])
        self.split(project, TRIM, "--stage", "post_deploy")
        self.ends(0, project.run(*EARLY))
        self.assertEqual(project.sql("INSERT INTO tags (board, label) VALUES (1, 'red ') RETURNING uses"), [(1,)])

    def test_check_asks_about_a_stricter_collation_and_migrate_keeps_its_stage(self):
        project = self.started(base=TAGS + "ALTER TABLE tags ADD UNIQUE (label);\n")
        change = '-- syzygy:no-transaction\nCREATE UNIQUE INDEX CONCURRENTLY folded ON tags (label COLLATE "C");\n'
        self.assertEqual([question.rule for question in self.questions(project, change, "check")], ["new-unique"])
        self.ends(0, project.run(*EARLY))
        self.assertEqual(project.sql("SELECT 'folded'::regclass::text"), [("folded",)])

    def test_a_key_that_the_old_one_implies_is_not_new(self):
        index = "CREATE UNIQUE INDEX {} ON tags ({}) WHERE tags.codes IS NULL;\n"
        constraint = "ALTER TABLE tags ADD CONSTRAINT one_tag UNIQUE NULLS NOT DISTINCT (board, label);\n"
        for base, change in (
            (index.format("one_tag", "label"), "DROP INDEX one_tag;\n" + index.format("wider", "label, board")),
            (constraint, "ALTER TABLE tags DROP CONSTRAINT one_tag;\n" + constraint),
        ):
            with self.subTest(change):
                project = self.project(True, m0001_base=TAGS + base, m0002_change=change)
                self.assertNotIn("new-unique", [finding["rule"] for finding in project.json("lint")["findings"]])

    def test_the_first_advice_keeps_both_keys_between_the_stages(self):
        drop, add = "ALTER TABLE tags DROP CONSTRAINT one_tag;\n", "ALTER TABLE tags ADD CONSTRAINT one_tag {};\n"
        index = "CREATE UNIQUE INDEX {} ON tags {};\n"
        for base, change, old, new in (
            (BY_LOWER, "DROP INDEX one_tag;\n" + index.format("one_tag", "(md5(label))"), "(board, lower(label))", "(md5(label))"),
            (BY_LOWER, TRIM, "(board, lower(label))", "(board, lower(btrim(label)))"),
            (BY_LOWER, REBUILD, "(board, lower(label))", "(md5(label))"),
            (BY_LOWER, "DROP INDEX one_tag;\n" + add.format("UNIQUE (label)"), "(board, lower(label))", "(label)"),
            (add.format("UNIQUE (label)"), drop + add.format("UNIQUE (board)"), "(label)", "(board)"),
            (add.format("PRIMARY KEY (label)"), drop + add.format("PRIMARY KEY (board, label)"), "(label)", "(board, label)"),
        ):
            with self.subTest(change):
                project = self.started(base=TAGS + base)
                self.ends(0, project.run("split", *split_arguments(self.questions(project, change)[0].fixes[0])))
                self.ends(0, project.run("check", "--strict"))
                self.ends(0, project.run(*EARLY))
                self.assertEqual((project.sql(upsert(old)), project.sql(upsert(new))), ([(2,)], [(3,)]))
                self.ends(0, project.run(*LATE))
                self.assertEqual(project.sql(upsert(new)), [(4,)])

    def test_check_accepts_the_steps_that_0_7_0_wrote_without_a_question(self):
        for base, change, fixture in ((BY_SKU, BY_EAN, "unasked_expression_key.steps"), (BY_LOWER, TRIM, "early_stricter_key.steps")):
            with self.subTest(fixture):
                project = self.started(base=TAGS + base)
                (project.root / SOURCE).write_text(change)
                (project.root / STEPS).write_text((FIXTURES / fixture).read_text())
                self.ends(0, project.run("check", "--strict"))
                self.ends(0, project.run("split"))
                self.assertEqual((project.root / STEPS).read_text(), (FIXTURES / fixture).read_text())

    def test_an_equivalent_key_keeps_the_stage_that_0_7_0_gave_it(self):
        project = self.started(base=TAGS + BY_LOWER)
        (project.root / STEPS).write_text((FIXTURES / "late_equivalent_key.steps").read_text())
        change = "CREATE UNIQUE INDEX again ON tags (lower(label), board);\nDROP INDEX one_tag;\n"
        self.split(project, change)
        self.assertIn("step 1 create-index post_deploy", (project.root / STEPS).read_text())
