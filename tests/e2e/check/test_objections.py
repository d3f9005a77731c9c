"""`check`, `split`, `lint` and `migrate` agree on an objection, and the answer that one of them prints satisfies all."""

import json
import re
import unittest

from ..support.steps import SOURCE, STEPS, USERS, StepsTest, commit

CHECK = ("check", "--base", "main")
PRE_DEPLOY = ("migrate", "--local", "--pre-deploy")
COPY = "CREATE TABLE faxes (id int PRIMARY KEY, number text);\nINSERT INTO faxes SELECT id, age FROM users;\n"
COMPUTE = "ALTER TABLE users ADD COLUMN years int;\nUPDATE users SET years = abs(age::int);\nALTER TABLE users DROP COLUMN age;\n"


class Objections(StepsTest):
    def answer(self, project, problem):
        """Writes the ignore comment that the problem advises where it says."""
        comment = re.search(r"-- syzygy:ignore \S+ because", problem["message"])[0]
        lines = (project.root / problem["file"]).read_text().splitlines(keepends=True)
        lines.insert(problem["line"] - 1, f"{comment} it is accepted\n")
        (project.root / problem["file"]).write_text("".join(lines))

    def problems(self, project):
        return json.loads(self.ends(65, project.run(*CHECK, "--output", "json")).out)["problems"]

    def test_the_stage_that_split_asks_for_satisfies_strict_and_lint(self):
        project = self.started()
        self.split(project, "CREATE UNIQUE INDEX one_fax ON users (fax);\n", "--stage", "pre_deploy")
        self.assertNotIn("new-unique", self.ends(0, project.run(*CHECK, "--strict")).out)
        self.ends(0, project.run("lint", "--since", "main"))

    def test_a_copy_whose_source_is_dropped_stops_every_command_until_it_is_accepted(self):
        project = self.started()
        (project.root / SOURCE).write_text("-- syzygy:stage pre_deploy\n" + COPY)
        (project.dir / "0003_drop.sql").write_text("ALTER TABLE users DROP COLUMN age;\n")
        [problem] = self.problems(project)
        self.assertIn("what old code writes", problem["message"])
        self.ends(65, project.run("split", SOURCE), "copy-loses-writes")
        self.ends(65, project.run(*PRE_DEPLOY), "copy-loses-writes")
        self.assertEqual(project.sql("SELECT to_regclass('faxes')"), [(None,)])
        self.answer(project, problem)
        self.ends(0, project.run(*CHECK, "--strict"))
        self.assertNotIn("warning", self.ends(0, project.run(*PRE_DEPLOY)).err)

    def test_no_stage_lets_split_drop_the_input_of_a_fill_that_it_cannot_keep_current(self):
        project = self.started()
        change = COMPUTE.replace("age::int", "age::int + (SELECT max(visits) FROM users)")
        (project.root / SOURCE).write_text(change)
        self.ends(65, project.run("split", SOURCE, "--stage", "pre_deploy"), f"{SOURCE}:2", "-- syzygy:ignore fill-loses-writes")
        self.assertFalse((project.root / STEPS).exists())
        self.split(
            project, change.replace("UPDATE", "-- syzygy:ignore fill-loses-writes because ages are fixed\nUPDATE"), "--stage", "pre_deploy"
        )

    def test_split_asks_about_a_one_way_copy(self):
        project = self.started()
        (project.root / SOURCE).write_text(COMPUTE)
        self.ends(65, project.run("split", SOURCE), f"{SOURCE}:3", "--reverse 'age = EXPRESSION'", "-- syzygy:ignore one-way-copy")
        self.assertFalse((project.root / STEPS).exists())
        self.split(
            project,
            COMPUTE.replace("ALTER TABLE users DROP", "-- syzygy:ignore one-way-copy because it is accepted\nALTER TABLE users DROP"),
        )
        self.ends(0, project.run(*CHECK, "--strict"))

    def test_a_one_way_copy_whose_source_a_later_file_drops_stops_every_command(self):
        fill, _, drop = COMPUTE.partition("ALTER TABLE users DROP")
        project = self.started()
        self.split(project, fill, "--fill", "follow")
        (project.dir / "0003_drop.sql").write_text("ALTER TABLE users DROP" + drop)
        [problem] = self.problems(project)
        self.assertEqual((problem["rule"], problem["file"]), ("one-way-copy", "migrations/0003_drop.sql"))
        self.assertIn(f"syzygy split {SOURCE} --fill users.years=follow --reverse", problem["message"])
        self.ends(65, project.run("split", SOURCE, "--fill", "follow"), f"{SOURCE}:2:", "-- syzygy:ignore one-way-copy")
        self.assertIn("Nothing copies back", self.ends(65, project.run(*PRE_DEPLOY)).err)
        self.answer(project, problem)
        self.ends(0, project.run(*CHECK, "--strict"))

    def test_a_drop_beside_an_addition_stops_check_and_split_but_not_migrate(self):
        project = self.started()
        (project.root / SOURCE).write_text("CREATE TABLE memos (author int REFERENCES users);\n")
        (project.dir / "0003_drop.sql").write_text("ALTER TABLE users DROP age, DROP visits;\n")
        self.ends(65, project.run("split", "--since", "main"), "adds table memos", "because age, visits: REASON")
        [problem] = self.problems(project)
        self.assertIn("adds table memos", self.ends(0, project.run(*PRE_DEPLOY)).err)
        self.answer(project, problem)
        self.ends(65, project.run(*CHECK), "does not name age, visits")
        path = project.dir / "0003_drop.sql"
        path.write_text(path.read_text().replace("it is accepted", "age and visits are unused"))
        self.assertNotIn("unused-ignore", self.ends(0, project.run(*CHECK, "--strict")).out)

    def test_a_later_file_cannot_make_a_trigger_read_the_copy(self):
        function = (
            "CREATE OR REPLACE FUNCTION count_visits() RETURNS trigger LANGUAGE plpgsql\n"
            "AS 'BEGIN NEW.visits := NEW.{}; RETURN NEW; END';\n"
        )
        trigger = "CREATE TRIGGER count_visits BEFORE INSERT ON users FOR EACH ROW EXECUTE FUNCTION count_visits();\n"
        project = self.started(base=USERS + function.format("age") + trigger)
        self.split(project, COMPUTE.partition("ALTER TABLE users DROP")[0], "--fill", "follow")
        (project.dir / "0003_count.sql").write_text(function.format("years"))
        [problem] = self.problems(project)
        self.assertEqual((problem["rule"], problem["file"]), ("trigger-reads-copy", "migrations/0003_count.sql"))
        (project.dir / "0003_count.sql").write_text(function.format("age::int + 1"))
        self.ends(0, project.run(*CHECK))

    def test_check_asks_nothing_about_a_computed_column_whose_source_stays(self):
        project = self.started()
        self.split(project, COMPUTE.partition("ALTER TABLE users DROP")[0], "--fill", "follow")
        self.ends(0, project.run(*CHECK, "--strict"))

    def test_a_project_answers_once_for_all_changed_result_types(self):
        project = self.started()
        self.split(project, "ALTER TABLE users ALTER COLUMN visits TYPE bigint;\n")
        [problem] = self.problems(project)
        setting = re.search(r"under (\S+) in syzygy.toml:\s+(.*)", problem["message"])
        with (project.root / "syzygy.toml").open("a") as settings:
            settings.write(f"{setting[1]}\n{setting[2]}\n")
        self.ends(0, project.run(*CHECK, "--strict"))

    def test_a_lock_without_a_recipe_fails_check_but_not_migrate(self):
        project = self.started(coordinated=True)
        (project.root / SOURCE).write_text("ALTER TABLE users SET UNLOGGED;\n")
        [problem] = self.problems(project)
        self.assertEqual(problem["reason"], "BLOCKS_TABLE")
        self.ends(0, project.run("split", SOURCE), "syzygy explain set-logged", "-- syzygy:ignore set-logged")
        self.ends(0, self.deploy(project, "--pre-deploy"), "warning", "1 applied")
        self.answer(project, problem)
        self.ends(0, project.run(*CHECK, "--strict"))

    def test_a_merged_migration_is_not_judged_again(self):
        project = self.started()
        (project.root / SOURCE).write_text("-- syzygy:stage pre_deploy\nTRUNCATE users;\n")
        self.assertEqual([one["rule"] for one in self.problems(project)], ["truncate"])
        commit(project)
        self.ends(0, project.run(*CHECK, "--strict"))
        self.ends(0, project.run(*PRE_DEPLOY), "warning", "1 applied")

    def test_a_migration_that_cannot_run_fails_check(self):
        project = self.started()
        (project.root / SOURCE).write_text("CREATE TABLE notes (id int, id int);\n")
        self.assertEqual([one["reason"] for one in self.problems(project)], ["CANNOT_RUN"])

    def test_a_new_foreign_key_is_one_line_and_qualifies_the_rollback(self):
        project = self.started()
        (project.root / SOURCE).write_text(
            "CREATE TABLE notes (a int REFERENCES users);\nALTER TABLE users ADD boss int REFERENCES users;\n"
        )
        lines = self.ends(0, project.run(*CHECK)).out.splitlines()
        self.assertEqual(len([line for line in lines if "old code cannot delete a row of users" in line]), 1)
        self.assertIn("those deletes keep failing", lines[-1])
        (project.root / SOURCE).write_text("CREATE TABLE notes (a int REFERENCES users ON DELETE CASCADE);\n")
        self.assertNotIn("delete", self.ends(0, project.run(*CHECK)).out)

    def test_the_advice_about_a_dropped_table_lets_new_code_delete(self):
        project = self.started(base=USERS + "CREATE TABLE notes (author int REFERENCES users); INSERT INTO notes VALUES (1);\n")
        (project.dir / "0003_drop.sql").write_text("DROP TABLE notes;\n")
        [problem] = self.problems(project)
        marker, statement = re.search(r"with (-- syzygy:stage \w+):\s+(.*?;)", problem["message"]).groups()
        (project.root / SOURCE).write_text(f"{marker}\n{statement}\n")
        self.ends(0, project.run(*CHECK, "--strict"))
        self.ends(0, project.run(*PRE_DEPLOY))
        project.sql("DELETE FROM users WHERE id = 1")


if __name__ == "__main__":
    unittest.main()
