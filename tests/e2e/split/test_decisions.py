"""What split decides without asking, what it records, and where it must still ask."""

import unittest

from ..support.steps import RENAME, SECOND_FORMAT, SOURCE, STEPS, USERS, StepsTest, commit, git

LOCAL = ("migrate", "--local")
NOTES = "CREATE TABLE notes (id int PRIMARY KEY, user_id int, body text);\n"
LATER = "migrations/0003_later.sql"
COUNTER = "CREATE OR REPLACE FUNCTION visit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.visits := OLD.visits + 1; RETURN NEW; END';\n"
COUNTED = USERS + COUNTER + "CREATE TRIGGER visit BEFORE UPDATE ON users FOR EACH ROW EXECUTE FUNCTION visit();\n"


class ObjectsOfTheBranch(StepsTest):
    settings = SECOND_FORMAT

    def branch(self, first, second):
        project = self.started()
        (project.root / SOURCE).write_text(first)
        (project.root / LATER).write_text(second)
        return project

    def test_they_change_before_the_deployment(self):
        view = "CREATE VIEW names AS SELECT {} FROM users;"
        for first, second, new_code in (
            (NOTES, "ALTER TABLE notes RENAME TO memos; ALTER TABLE memos RENAME body TO memo;", "SELECT memo FROM memos"),
            (NOTES, "ALTER TABLE notes ADD size int NOT NULL, ALTER body TYPE int USING body::int;", "SELECT size + body FROM notes"),
            (NOTES, "ALTER TABLE notes ADD UNIQUE (body);", "INSERT INTO notes VALUES (1) ON CONFLICT (body) DO NOTHING"),
            (NOTES, "DROP TABLE notes; CREATE TABLE notes (memo text);", "SELECT memo FROM notes"),
            (view.format("id"), "DROP VIEW names;" + view.format("name"), "SELECT name FROM names"),
            ("ALTER TABLE users ADD size text;", "ALTER TABLE users ALTER size TYPE int USING size::int;", "SELECT size + 1 FROM users"),
            (
                "ALTER TABLE users ADD boss int;",
                "ALTER TABLE users ADD CONSTRAINT k FOREIGN KEY (boss) REFERENCES users;",
                "COMMENT ON CONSTRAINT k ON users IS ''",
            ),
        ):
            with self.subTest(second):
                project = self.branch(first, second)
                self.ends(0, project.run("split"), "this branch")
                self.ends(0, project.run(*LOCAL, "--pre-deploy"))
                project.sql(new_code)

    def test_one_that_old_code_reaches_is_in_use(self):
        logger = COUNTED.removeprefix(USERS).replace("NEW.visits := OLD.visits + 1", "INSERT INTO notes VALUES (NEW.id)")
        for reach in (logger, "INSERT INTO notes SELECT id FROM users;"):
            with self.subTest(reach):
                self.ends(65, self.branch(NOTES + reach, "ALTER TABLE notes RENAME TO memos;").run("split"), "must use a view")

    def test_a_table_that_may_have_existed_is_in_use(self):
        adopted = NOTES.replace("TABLE", "TABLE IF NOT EXISTS")
        for loss in ("DROP TABLE notes; CREATE TABLE notes (memo text);", "DELETE FROM notes;"):
            with self.subTest(loss):
                self.ends(65, self.branch(adopted, loss).run("split"))

    def test_a_column_that_may_have_existed_is_in_use(self):
        project = self.branch("ALTER TABLE users ADD IF NOT EXISTS boss int;", "ALTER TABLE users ADD FOREIGN KEY (boss) REFERENCES users;")
        project.sql("ALTER TABLE users ADD boss int")
        self.assertNotIn("this branch", self.ends(0, project.run("split")).err)
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        project.sql("UPDATE users SET boss = -1")  # as old code may

    def test_only_a_merge_that_concerns_them_outdates_the_steps(self):
        project = self.started()
        first = project.root / "migrations/0010_notes.sql"
        first.write_text(NOTES)
        (project.root / "migrations/0011_memo.sql").write_text("ALTER TABLE notes RENAME body TO memo;")
        self.ends(0, project.run("split"), "this branch")

        def merge(path, change):
            (project.root / path).write_text(change)
            git(project, "add", path)
            git(project, "commit", "--message", "another branch")

        merge(SOURCE, "ALTER TABLE users ADD nick text;")
        self.ends(0, project.run("check"))
        first.write_text(NOTES + "INSERT INTO notes SELECT id FROM users;")
        self.ends(65, project.run("check"), "since been merged or changed")
        first.write_text(NOTES)
        merge(LATER, NOTES + "DROP TABLE notes;")  # old code may know the name
        self.ends(65, project.run("check"), "since been merged or changed")

    def test_the_steps_are_stale_once_the_first_file_has_shipped_alone(self):
        project = self.branch(NOTES, "ALTER TABLE notes RENAME body TO memo;")
        self.ends(0, project.run("split"))
        git(project, "add", SOURCE)
        git(project, "commit", "--message", "first")
        self.ends(0, project.run(*LOCAL, "--to", "0002"))
        self.ends(65, project.run("check"), "since been merged", "syzygy split --base main")
        self.ends(65, project.run(*LOCAL, "--pre-deploy"), "old code")
        self.ends(0, project.run("split", "--base", "main"))
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        self.assertEqual(project.sql("SELECT body, memo FROM notes"), [])

    def test_merged_steps_stay_as_they_are(self):
        project = self.branch(NOTES, "ALTER TABLE notes RENAME body TO memo;")
        self.ends(0, project.run("split"))
        commit(project)
        self.ends(0, project.run("split", LATER))
        self.assertEqual(git(project, "status", "--short", "migrations"), "")


class Defaults(StepsTest):
    settings = SECOND_FORMAT

    def decided(self, change, decision, *answers, base=COUNTED):
        project = self.started(base=base)
        self.assertIn(decision, self.split(project, change, *answers).err)
        self.assertRegex((project.root / STEPS).read_text(), f"(?m)^-- Decided: .*{decision}")
        self.ends(0, project.run("check"))
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        return project

    def asked(self, change, question, *answers, base=COUNTED):
        project = self.started(base=base)
        (project.root / SOURCE).write_text(change)
        self.ends(65, project.run("split", *answers), question)

    def test_a_rename_is_bridged(self):
        self.let_owner_skip_triggers()
        self.assertEqual(self.decided(RENAME, "both names").sql("SELECT every(name = full_name) FROM users"), [(True,)])

    def test_a_fill_fires_the_triggers_that_its_update_would(self):
        fill = "ALTER TABLE users ADD handle text, ADD nick text; UPDATE users SET handle = {};"
        project = self.decided(fill.format("lower(name)"), "fires trigger visit", "--fill", "follow")
        self.ends(0, project.run(*LOCAL, "--post-deploy"))
        self.assertEqual(project.sql("SELECT handle, visits FROM users ORDER BY id"), [("ada", 2), ("grace", 3)])
        for other in ("name WHERE age = '36'", "name, nick = name", "visits::text"):
            with self.subTest(other):
                self.asked(fill.format(other), "--allow-triggers", "--fill", "follow")

    def test_a_trigger_function_loses_its_privileges_at_once(self):
        revoke = "REVOKE ALL ON FUNCTION visit() FROM PUBLIC;"
        project = self.decided(COUNTER + revoke, "without EXECUTE", base=COUNTED + "GRANT ALL ON users TO pg_monitor;")
        project.administer("SET ROLE pg_monitor; UPDATE users SET age = ''")
        self.assertEqual(
            project.sql("SELECT max(visits), has_function_privilege('pg_monitor', 'visit()', 'EXECUTE') FROM users"), [(3, False)]
        )
        plain = "CREATE OR REPLACE FUNCTION visit() RETURNS int LANGUAGE sql AS 'SELECT 1';\n"
        self.asked(plain + revoke, "before or after the deployment?", base=USERS + plain)

    def test_only_an_equivalent_key_needs_no_answer(self):
        base, replace = USERS + "CREATE UNIQUE INDEX one ON users (name, age);", "DROP INDEX one;\nCREATE UNIQUE INDEX one ON users {};"
        self.decided(replace.format("(age, name) WHERE age IS NOT NULL"), "equivalent key", base=base)
        for other in (
            "(name, age, id)",
            "(name)",
            "(lower(name), age)",
            "(name, age) NULLS NOT DISTINCT",
            "(name, age) WHERE visits IS NOT NULL",
        ):
            with self.subTest(other):
                self.asked(replace.format(other), "--stage", base=base)


if __name__ == "__main__":
    unittest.main()
