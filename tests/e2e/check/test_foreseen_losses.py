"""The losses around the rule about drops: backups, and deployments that are not one branch."""

import json
import re
import shlex
import unittest

from ..support.steps import SECOND_FORMAT, SOURCE, USERS, StepsTest, commit

LOCAL = ("migrate", "--local")
PRE_DEPLOY = (*LOCAL, "--pre-deploy")
LATER = "migrations/0003_later.sql"
NOTES = "CREATE TABLE notes (id int PRIMARY KEY, body text);\n"
COLUMN = "ALTER TABLE users ADD size int;\n"


def flag_in(refusal):
    return shlex.split(re.search(r"--accept-data-loss \S+", refusal.err)[0])


class TwoBranchesTogether(StepsTest):
    def merged(self, comment=""):
        project = self.started()
        (project.root / SOURCE).write_text("ALTER TABLE users ADD years text;\n")
        (project.root / LATER).write_text("-- syzygy:stage post_deploy\nUPDATE users SET years = age WHERE years IS NULL;\n")
        (project.dir / "0004_drop.sql").write_text(comment + "ALTER TABLE users DROP age;\n")
        return project

    def test_the_release_does_not_begin_until_the_loss_is_accepted(self):
        project = self.merged("-- syzygy:ignore dropped-data because the new column is unrelated\n")
        refusal = self.ends(65, project.run(*PRE_DEPLOY), f"first deploy the one that has {LATER} but not migrations/0004_drop.sql")
        self.assertEqual(project.sql("SELECT 1 FROM pg_attribute WHERE attname = 'years'"), [])
        self.ends(65, project.run(*PRE_DEPLOY, "--accept-data-loss", "0002"))
        self.ends(0, project.run(*PRE_DEPLOY, *flag_in(refusal)))

    def test_the_release_in_between_must_be_finished(self):
        project = self.merged()
        self.ends(0, project.run(*LOCAL, "--to", "0002"))
        self.ends(65, project.run(*PRE_DEPLOY), "finish its post-deploy stage")
        self.ends(0, project.run(*LOCAL, "--to", "0003"))
        self.ends(0, project.run(*PRE_DEPLOY))

    def test_a_declared_copy_and_a_plain_run_pass(self):
        self.ends(0, self.merged("-- syzygy:ignore copy-loses-writes because nothing writes it\n").run(*PRE_DEPLOY))
        self.ends(0, self.merged().run(*LOCAL))


class OneBranchInTwoParts(StepsTest):
    settings = SECOND_FORMAT

    def deployed(self, first, second):
        project = self.started()
        (project.root / SOURCE).write_text(first)
        self.ends(0, project.run(*LOCAL))
        (project.root / LATER).write_text(second)
        self.ends(0, project.run("split"))
        return project

    def test_a_destructive_step_is_refused_once_its_object_has_data(self):
        for first, second in (
            (NOTES, "DELETE FROM notes;"),
            (NOTES, "TRUNCATE notes;"),
            (NOTES, "UPDATE notes SET body = NULL;"),
            (NOTES, "CREATE TABLE memos (id int); DROP TABLE notes;"),
            (COLUMN, "ALTER TABLE users ALTER size TYPE bigint USING size * 100;"),
            (COLUMN, "UPDATE users SET size = 1;"),
        ):
            with self.subTest(second):
                project = self.deployed(first, second)
                self.assertNotIn("--accept-data-loss", self.ends(0, project.run(*PRE_DEPLOY, "--plan")).err)
                project.sql("INSERT INTO notes VALUES (1, 'first')" if first == NOTES else "UPDATE users SET size = 5")
                self.ends(0, project.run(*PRE_DEPLOY, "--plan"), "--accept-data-loss")
                refusal = self.ends(65, project.run(*PRE_DEPLOY), f"{LATER}:1", "now holds data", SOURCE)
                self.ends(0, project.run(*PRE_DEPLOY, *flag_in(refusal)))

    def test_a_rename_does_not_hide_the_loss(self):
        project = self.deployed(NOTES, "ALTER TABLE notes RENAME TO memos; DELETE FROM memos;")
        project.sql("INSERT INTO notes VALUES (1, 'first')")
        self.ends(65, project.run(*PRE_DEPLOY), "rename-table")

    def test_a_wider_type_destroys_nothing(self):
        project = self.deployed(COLUMN, "ALTER TABLE users ALTER size TYPE bigint;")
        project.sql("UPDATE users SET size = 5")
        self.ends(0, project.run(*PRE_DEPLOY))

    def test_the_advised_withdrawal_keeps_the_rows(self):
        project = self.deployed(NOTES, "DELETE FROM notes;")
        project.sql("INSERT INTO notes VALUES (1, 'first')")
        commit(project)
        command = re.search(r"syzygy (withdraw .*)", self.ends(65, project.run(*PRE_DEPLOY)).err)[1]
        self.ends(0, project.run(*shlex.split(command)))
        self.ends(0, project.run(*PRE_DEPLOY))
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql("SELECT body FROM notes"), [("first",)])


class NumberedFiles(StepsTest):
    settings = 'dir = "migrations"\n'

    def test_a_split_fill_of_some_rows_does_not_carry_its_source(self):
        for rows, code in (("visits = 1", 65), ("age IS NOT NULL", 0)):
            with self.subTest(rows):
                project = self.started()
                (project.root / SOURCE).write_text(f"ALTER TABLE users ADD years text;\nUPDATE users SET years = age WHERE {rows};\n")
                self.ends(0, project.run("split", SOURCE, "--fill", "follow", "--reverse", "age = years"))
                (project.dir / "0009_drop.sql").write_text("ALTER TABLE users DROP age;\n")
                self.assertEqual("only in some rows" in self.ends(code, project.run("check")).out, code != 0)


class Backups(StepsTest):
    settings = SECOND_FORMAT

    def test_the_advised_form_ships_and_has_the_last_write_of_old_code(self):
        base = USERS + "CREATE TABLE notes (id int, body text, title text NOT NULL); INSERT INTO notes VALUES (1, 'first', '');"
        for removal in (
            "ALTER TABLE notes DROP body;",
            "ALTER TABLE notes DROP title;",
            "DELETE FROM notes WHERE id < 5;",
            "UPDATE notes SET body = '' WHERE id < 5;",
        ):
            with self.subTest(removal):
                project = self.started(base=base)
                change = f"CREATE TABLE kept AS SELECT id, body, title FROM notes;\n{removal}\n"
                (project.root / SOURCE).write_text(change)
                [problem] = json.loads(self.ends(65, project.run("check", "--output", "json")).out)["problems"]
                [fix] = [one for one in problem["fixes"] if "backup" in json.dumps(one)]
                (project.root / SOURCE).write_text(f"{fix['code']}\n{change}")
                self.ends(0, project.run("split"))
                self.ends(0, project.run("check", "--strict"))
                self.ends(0, project.run(*PRE_DEPLOY))
                project.sql("UPDATE notes SET body = 'second'")
                self.ends(0, project.run(*LOCAL, "--post-deploy"))
                self.assertEqual(project.sql("SELECT body FROM kept"), [("second",)])


if __name__ == "__main__":
    unittest.main()
