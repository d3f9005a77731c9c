"""A fix for a lock keeps the stage, and whatever runs a data change after the deployment says what that does to new code's rows."""

import textwrap
import unittest

from ..support.diagnostics import diagnostics_in
from ..support.steps import INDEX, SECOND_FORMAT, SOURCE, STEPS, USERS, StepsTest, commit, git

PRE, POST = ("migrate", "--local", "--pre-deploy"), ("migrate", "--local", "--post-deploy")
LATE = "-- syzygy:stage post_deploy\n"
STATED = "new code has written"
ADD, FILL = "ALTER TABLE users ADD level int;\n", "UPDATE users SET level = 7;\n"
REQUIRE = "ALTER TABLE users ALTER level SET NOT NULL;\n"
EVERY_ROW = "UPDATE users SET visits = visits * 10;\n"
SMALL = "-- syzygy:ignore update-everything because it is small\n"
CENTS = "ALTER TABLE users ALTER visits TYPE bigint USING visits * 100;\n"


class Branch(StepsTest):
    settings = SECOND_FORMAT + 'lint.severity.prepared-result-type = "off"\n'

    def branch(self, *files, base=USERS):
        project = self.started(base=base)
        for number, sql in enumerate(files, 2):
            (project.dir / f"000{number}_change.sql").write_text(sql)
        return project

    def fixes(self, project, *command):
        refused = self.ends(65, project.run(*command))
        return [fix for one in diagnostics_in(refused.err + refused.out) if one.severity == "error" for fix in one.fixes]

    def block(self, project, containing):
        """The lines that a fix of check tells the author to write."""
        (fix,) = [fix for fix in self.fixes(project, "check") if containing in fix]
        return textwrap.dedent(fix.partition("\n")[2]) + "\n"


class ConstantFill(Branch):
    def levels(self, *files, says, written="1"):
        """In the end: of a row that existed, one that new code has written, and one that old code has inserted."""
        project = self.branch(*files)
        self.ends(0, project.run("split"), says)
        self.ends(0, project.run("check", "--strict"))
        self.ends(0, project.run(*PRE))
        self.assertEqual(project.sql("SELECT level FROM users"), [(7,), (7,)])
        project.sql(f"INSERT INTO users (id, name, fax) VALUES (3, 'Old', ''); UPDATE users SET level = {written} WHERE id = 2")
        self.ends(0, project.run(*POST))
        return [level for (level,) in project.sql("SELECT level FROM users ORDER BY id")]

    def test_new_code_keeps_its_nulls(self):
        only_nulls = FILL.replace(";", " WHERE level IS NULL;")
        two = "ALTER TABLE users ADD level int, ADD doc json DEFAULT '1'; UPDATE users SET doc = '{}', level = 7;"
        marked = "-- syzygy:stage pre_deploy\n" + ADD + FILL
        for files in ([ADD + FILL], [ADD + only_nulls + INDEX], [two], [marked], [ADD, FILL], [ADD, INDEX, only_nulls]):
            with self.subTest(files):
                self.assertEqual(self.levels(*files, says="inserts afterwards get NULL", written="NULL"), [7, None, None])

    def test_later_inserts_get_the_default(self):
        add = ADD.replace(";", " NOT NULL DEFAULT 1;")
        for files in ([add + FILL], [add, FILL], [ADD + FILL + "ALTER TABLE users ALTER level SET DEFAULT 1;"]):
            with self.subTest(files):
                self.assertEqual(self.levels(*files, says="afterwards get the column's default"), [7, 1, 1])

    def test_a_column_that_becomes_required_gets_the_value_in_later_inserts(self):
        self.assertEqual(self.levels(ADD + FILL + REQUIRE, says="can ship"), [7, 1, 7])
        default = "ALTER TABLE users ALTER level SET DEFAULT 7;"
        for files in ([ADD + FILL, INDEX, REQUIRE], [ADD, FILL + REQUIRE], [ADD, FILL, REQUIRE + default]):
            with self.subTest(files):
                self.assertEqual(self.levels(*files, says="replaces every NULL"), [7, 1, 7])

    def test_the_clock_counts_as_a_constant(self):
        project = self.branch("ALTER TABLE users ADD seen timestamptz;", "UPDATE users SET seen = now();")
        self.ends(0, project.run("split"), "in batches")
        self.ends(0, project.run(*PRE))
        self.assertEqual(project.sql("SELECT count(seen) FROM users"), [(2,)])

    def test_triggers_fire_once_for_each_row(self):
        counter = """CREATE FUNCTION visit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.visits := OLD.visits + 10; RETURN NEW; END';
            CREATE TRIGGER visit BEFORE UPDATE ON users FOR EACH ROW EXECUTE FUNCTION visit();"""
        project = self.branch(ADD + FILL, base=USERS + counter)
        self.ends(0, project.run("split"))
        self.ends(0, project.run(*PRE))
        self.assertEqual(project.sql("SELECT visits FROM users ORDER BY id"), [(11,), (12,)])

    def test_other_updates_stay_in_one_statement(self):
        early = "-- syzygy:stage pre_deploy\n"
        project = self.branch()
        for sql in (SMALL + EVERY_ROW, ADD + FILL + "UPDATE users SET visits = level;", ADD + SMALL + FILL):
            with self.subTest(sql):
                self.split(project, early + sql)
                self.assertFalse((project.root / STEPS).exists())

    def test_a_column_that_was_merged_meanwhile_is_in_use(self):
        project = self.branch(ADD, FILL)
        self.ends(0, project.run("split"))
        git(project, "add", SOURCE)
        git(project, "commit", "--message", "first")
        self.ends(65, project.run("check"), "since been merged")
        self.ends(65, project.run("split"), "before or after the deployment?")

    def test_a_merged_fill_without_steps_still_runs(self):
        project = self.started(coordinated=True)
        (project.root / SOURCE).write_text(ADD + FILL)
        self.ends(65, project.run("check"), "fix: syzygy split")
        commit(project)
        self.ends(0, self.deploy(project, "--pre-deploy"), "1 applied")


class LateChange(Branch):
    CHANGES = (
        "UPDATE users SET visits = 0 WHERE visits IS NULL AND id < 9;",
        "DELETE FROM users WHERE visits = 0;",
        "INSERT INTO users SELECT id + 9, name, age, fax FROM users;",
        CENTS,
    )

    def test_every_fix_that_offers_the_stage_states_the_effect(self):
        project = self.branch()
        join = ADD + "UPDATE users SET level = other.id FROM users AS other WHERE other.id = users.visits;"
        cleanup = "UPDATE users SET visits = 0 WHERE visits < 0; ALTER TABLE users ADD CHECK (visits >= 0);"
        for sql in (*self.CHANGES, EVERY_ROW, join, cleanup, "CALL repair();"):
            with self.subTest(sql):
                (project.root / SOURCE).write_text(sql)
                late = [fix for fix in self.fixes(project, "check") + self.fixes(project, "split", SOURCE) if "post_deploy" in fix]
                self.assertTrue(late)
                self.assertEqual([fix for fix in late if STATED not in fix], [])

    def test_the_verdict_for_a_marked_file_states_it(self):
        project = self.branch()
        for sql in self.CHANGES:
            with self.subTest(sql):
                (project.root / SOURCE).write_text(LATE + sql)
                self.ends(0, project.run("split"))
                self.assertRegex(self.ends(0, project.run("check", "--strict")).out, f"  note .*table users.*{STATED}")

    def test_a_marker_is_no_answer_for_every_row(self):
        project = self.branch()
        always = LATE + EVERY_ROW.replace(";", " WHERE true;")
        for sql in (LATE + SMALL + EVERY_ROW, "-- syzygy:backfill\n" + EVERY_ROW, always, LATE + INDEX + SMALL + EVERY_ROW):
            with self.subTest(sql):
                (project.root / SOURCE).write_text(sql)
                self.ends(65, project.run("split"), "[late-update]")
                (project.root / SOURCE).write_text(sql.replace("UPDATE", "-- syzygy:ignore late-update because it is meant\nUPDATE"))
                self.ends(0, project.run("split"), STATED)

    def test_a_merged_update_of_every_row_still_runs(self):
        project = self.branch(LATE + EVERY_ROW)
        commit(project)
        for command in (("check",), PRE, POST):
            self.ends(0, project.run(*command))
        self.assertEqual(project.sql("SELECT sum(visits) FROM users"), [(30,)])

    def test_the_offered_marker_leads_to_no_second_question(self):
        project = self.branch(SMALL + EVERY_ROW)
        (project.root / SOURCE).write_text(self.block(project, "stage post_deploy") + SMALL + EVERY_ROW)
        self.ends(0, project.run("check", "--strict"))

    def test_a_late_copy_before_a_drop_is_asked_about_once(self):
        copy = "-- syzygy:backfill\nUPDATE users SET level = visits;\n"
        project = self.branch(ADD, copy, "ALTER TABLE users DROP visits;")
        (answer,) = [fix for fix in self.fixes(project, "check") if "syzygy:ignore" in fix]
        (project.dir / "0003_change.sql").write_text(answer[answer.index("--") :] + "\n" + copy)
        self.ends(0, project.run("check"))

    def test_advice_to_use_batches_keeps_the_stage_and_the_answer(self):
        for stage, before_deployment in (("pre_deploy", 30), ("post_deploy", 3)):
            with self.subTest(stage):
                project = self.branch(EVERY_ROW + "DELETE FROM users WHERE id = 9;\n")  # which keeps split from batching it
                self.ends(0, project.run("split", SOURCE, "--stage", stage))
                advised = self.block(project, "syzygy:backfill")
                self.assertIn("each batch commits separately", advised)
                accepted = "-- syzygy:ignore-file missed-writes because nothing writes\n" if stage == "pre_deploy" else ""
                (project.root / SOURCE).write_text(accepted + advised)
                self.ends(0, project.run("split"))
                self.ends(0, project.run(*PRE))
                self.assertEqual(project.sql("SELECT sum(visits) FROM users"), [(before_deployment,)])

    def test_a_computing_conversion_is_offered_a_new_name_first(self):
        project = self.branch(CENTS)
        self.assertIn("use a new name", self.fixes(project, "split")[0])
        self.ends(0, project.run("split", "--stage", "post_deploy"), "USING also converts what new code has written")


if __name__ == "__main__":
    unittest.main()
