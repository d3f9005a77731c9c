"""`syzygy abandon` takes back the applied steps of a half-finished migration, and loses no write."""

import unittest

from ..support.steps import CONVERT, INDEX, RENAME, SECOND_FORMAT, SOURCE, STEPS, USERS, StepsTest, commit, git

LOCAL = ("migrate", "--local")
LATE = ("--stage", "post_deploy")
ORDERS = "CREATE TABLE orders (id int PRIMARY KEY, user_id int REFERENCES users, total int); INSERT INTO orders VALUES (1, 1, 5);\n"
# Each can be abandoned after any step but its last, or before the first step that says `final`.
CHANGES = (
    (RENAME + INDEX, ["--bridge-renames"], None),
    (CONVERT, LATE, None),
    ("ALTER TABLE users DROP COLUMN fax;\n", [], None),
    ("ALTER TABLE users DROP COLUMN fax;\n", ["--default", "fax=''"], None),
    ("ALTER TABLE users ALTER COLUMN visits SET NOT NULL;\n", [], None),
    ("ALTER TABLE users ADD CONSTRAINT named UNIQUE (name);\nALTER TABLE users ADD CHECK (visits > 0);\n", ["--stage", "pre_deploy"], None),
    ("ALTER TABLE orders ADD FOREIGN KEY (total) REFERENCES orders (id) NOT VALID;\n" + INDEX, LATE, None),
    ("ALTER TABLE users RENAME TO people;\n", ["--bridge-renames", *LATE], None),
    (
        "ALTER TABLE users ALTER COLUMN id TYPE bigint;\nALTER TABLE orders ALTER COLUMN user_id TYPE bigint;\n",
        ["--stage", "pre_deploy"],
        "change the type",
    ),
)


class Abandon(StepsTest):
    settings = SECOND_FORMAT

    def test_after_any_step_the_schema_and_rows_are_as_before(self):
        project = self.started(base=USERS + ORDERS)
        before, rows = self.schema(project), project.sql("SELECT * FROM users ORDER BY id")
        for change, answers, final in CHANGES:
            self.split(project, change, *answers)
            steps = project.json("plan", "--database", project.env["DATABASE_URL"])["steps"]
            self.assertGreater(len(steps), 1, change)
            for step in steps[1:-1]:  # --to with the first step's ID means the whole migration
                if final and final in step["name"]:
                    break
                with self.subTest(change=change, step=step["name"]):
                    self.ends(0, project.run(*LOCAL, "--to", step["id"]))
                    self.ends(0, project.run("abandon", "0002"), "1 reverted")
                    self.assertEqual(self.schema(project), before)
                    self.assertEqual(project.sql("SELECT * FROM users ORDER BY id"), rows)
            if len(steps) == 2 and steps[0]["stage"] == "pre_deploy" and steps[1]["stage"] == "post_deploy":
                with self.subTest(change=change):
                    self.ends(0, project.run(*LOCAL, "--pre-deploy"))
                    self.ends(0, project.run("abandon", "0002"), "1 reverted")
                    self.assertEqual(self.schema(project), before)

    def test_a_failed_conversion_is_corrected_by_following_the_messages(self):
        project = self.started(coordinated=True)
        project.sql("INSERT INTO users VALUES (3, 'Alan', 'unknown', 'c', 3)")
        self.split(project, CONVERT, *LATE)
        self.assertEqual(self.deploy(project).code, 80)
        self.split(project, CONVERT.replace("age::int", "nullif(age, 'unknown')::int"), *LATE)
        refused = self.ends(65, self.deploy(project), "was changed after it was applied")
        project.sql("UPDATE users SET age = '37' WHERE id = 1")
        self.ends(0, project.shell(self.suggestion(refused, "abandon")), "1 reverted")
        self.ends(0, self.deploy(project))
        self.assertEqual(project.sql("SELECT age FROM users ORDER BY id"), [(444,), (1020,), (None,)])
        self.assertNotIn("DROP TRIGGER", project.run("history").out)

    def test_a_failed_index_leaves_nothing(self):
        project = self.started()
        project.sql("UPDATE users SET visits = 1")
        before = self.schema(project)
        self.split(project, RENAME + "CREATE UNIQUE INDEX once ON users (visits);\n", "--bridge-renames", "--stage", "pre_deploy")
        self.ends(80, project.run(*LOCAL))
        self.ends(0, project.run("abandon", "0002"))
        self.assertEqual(self.schema(project), before)

    def test_what_the_new_release_may_use_needs_the_operators_word(self):
        project = self.started(coordinated=True)
        self.split(project, RENAME, "--bridge-renames")
        self.ends(0, self.deploy(project, "--pre-deploy"))
        project.sql("INSERT INTO users (id, full_name, fax) VALUES (3, 'Alan', 'c')")
        self.ends(2, project.run("abandon", "0002"), "--reason")
        refused = self.ends(65, project.run("abandon", "0002", "--reason", "rolled back"), "a running release may use")
        abandoned = self.ends(0, project.shell(self.suggestion(refused, "abandon")))
        self.assertNotIn("break-glass", abandoned.out + abandoned.err)
        self.assertEqual(project.sql("SELECT name FROM users WHERE id = 3"), [("Alan",)])

    def test_a_deployed_release_needs_even_an_index_in_order_to_restart(self):
        project = self.started(coordinated=True)
        self.split(project, INDEX + "ALTER TABLE users DROP COLUMN age;\n")
        self.ends(0, self.deploy(project, "--pre-deploy"))
        refused = self.ends(65, project.run("abandon", "0002", "--reason", "rolled back"), "cannot restart")
        self.ends(0, project.shell(self.suggestion(refused, "abandon")))

    def test_a_failed_backfill_advises_the_command(self):
        project = self.started(coordinated=True)
        before = self.schema(project)
        project.sql("UPDATE users SET age = 'unknown'")
        self.split(project, CONVERT, *LATE)
        self.assertNotIn("remaining statements", (project.root / STEPS).read_text())
        self.ends(0, project.shell(self.suggestion(self.ends(80, self.deploy(project)), "abandon")))
        self.assertEqual(self.schema(project), before)

    def test_an_index_that_a_constraint_has_taken_over_stays(self):
        project = self.started(base=USERS + "CREATE UNIQUE INDEX once ON users (visits);\n")
        key = "ALTER TABLE users ADD CONSTRAINT once UNIQUE USING INDEX once;\n"
        self.split(project, key + INDEX + "ALTER TABLE users DROP COLUMN age;\n", "--stage", "pre_deploy")
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        self.ends(65, project.run("abandon", "0002"), "no automatic undo")

    def test_it_refuses_only_if_a_later_migration_has_built_on_the_steps(self):
        for later, code in (
            ("CREATE UNIQUE INDEX once ON users (full_name);\n", 65),
            ("ALTER TABLE users ADD COLUMN nick text;\n", 0),
            ("CREATE TABLE notes (id int);\n", 0),
        ):
            with self.subTest(later):
                project = self.started()
                self.split(project, RENAME, "--bridge-renames")
                (project.dir / "0003_later.sql").write_text("-- syzygy:depends none\n-- syzygy:stage pre_deploy\n" + later)
                self.ends(0, project.run(*LOCAL, "--pre-deploy"), "applied 0003")
                self.ends(code, project.run("abandon", "0002"), "migration 0003" if code else "1 reverted")

    def test_a_correction_may_need_an_answer(self):
        project = self.started()
        begun = "ALTER TABLE users ADD COLUMN active boolean;\n" + INDEX
        drop = "-- syzygy:ignore dropped-data because it is unused\nALTER TABLE users DROP COLUMN age;\n"
        self.split(project, begun + drop)
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        self.split(project, begun + "UPDATE users SET name = age;\n" + drop.replace("dropped-data", "copy-loses-writes"), *LATE)
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql("SELECT name FROM users ORDER BY id"), [("36",), ("85",)])

    def test_a_correction_that_adds_a_pre_deploy_step_takes_a_new_id(self):
        project = self.started()
        drop = "ALTER TABLE users DROP COLUMN age;\n"
        self.split(project, INDEX + drop)
        commit(project)
        git(project, "switch", "--create", "fix")
        (project.root / SOURCE).write_text(INDEX + "CREATE INDEX users_fax ON users (fax);\n" + drop)
        self.ends(0, project.run("withdraw", "0002", "--corrected", "--reason", "one more index"))
        self.ends(0, project.run("split", SOURCE))
        self.ends(65, project.run("check", "--base", "main"), "makes it pre-deploy")

    def test_it_refuses_once_a_write_could_be_lost(self):
        for change, answers, reason in (
            ("ALTER TABLE users ADD COLUMN nick text NOT NULL;\n", ["--default", "nick=''"], "adds column nick of table users"),
            ("CREATE TABLE notes (id int);\nALTER TABLE users DROP COLUMN visits;\n", [], "creates table notes"),
            ("UPDATE users SET visits = visits * 2;\nALTER TABLE users DROP COLUMN age;\n", ["--stage", "pre_deploy"], "changes the data"),
        ):
            with self.subTest(change):
                project = self.started()
                self.split(project, change, *answers)
                self.ends(0, project.run(*LOCAL, "--pre-deploy"))
                before = self.schema(project)
                self.ends(65, project.run("abandon", "0002", "--ignore-gate"), reason, SOURCE)
                self.assertEqual(self.schema(project), before)

    def test_not_null_is_restored_only_if_the_rows_allow_it(self):
        project = self.started()
        before = self.schema(project)
        self.split(project, "ALTER TABLE users DROP COLUMN fax;\n")
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        project.sql("INSERT INTO users (id, name) VALUES (3, 'Alan')")
        self.ends(80, project.run("abandon", "0002"), "Fill the rows", "was rolled back")
        project.sql("UPDATE users SET fax = '' WHERE fax IS NULL")
        self.ends(0, project.run("abandon", "0002"))
        self.assertEqual(self.schema(project), before)

    def test_a_withdrawal_is_refused_until_the_steps_are_taken_back(self):
        project = self.started(coordinated=True)
        before = self.schema(project)
        self.split(project, "ALTER TABLE users DROP COLUMN fax;\n")
        commit(project)
        self.ends(0, self.deploy(project, "--pre-deploy"))
        git(project, "switch", "--create", "revert")
        self.ends(0, project.run("withdraw", "0002", "--reason", "the app reads it"), f"removed {STEPS}")
        self.ends(0, project.run("check", "--base", "main"), "(withdrawn)")
        refused = self.ends(65, self.deploy(project, "--pre-deploy"), "was withdrawn", "begun the earlier steps")
        self.assertIn("first stop every instance", refused.err)
        self.ends(0, project.shell(self.suggestion(refused, "abandon")))
        self.ends(0, self.deploy(project), "1 applied")
        self.assertEqual(self.schema(project), before)

    def test_a_merged_correction_keeps_the_steps_that_have_run(self):
        project = self.started()
        change = "ALTER TABLE users ADD COLUMN nick text;\nCREATE INDEX users_nick ON users (nikc);\n"
        self.split(project, change)
        commit(project)
        self.ends(80, project.run(*LOCAL))
        git(project, "switch", "--create", "fix")
        (project.root / SOURCE).write_text(change.replace("nikc", "nick"))
        self.ends(0, project.run("withdraw", "0002", "--corrected", "--reason", "a typo"), f"syzygy split {SOURCE}")
        self.ends(0, project.shell(self.suggestion(self.ends(65, project.run(*LOCAL)), "split")))
        self.ends(0, project.run("check", "--base", "main"), "(corrected)")
        self.ends(0, project.run(*LOCAL), "1 applied")

    def test_steps_that_were_undone_by_hand_are_pending_again(self):
        project = self.started()
        self.split(project, "ALTER TABLE users ADD COLUMN nick text NOT NULL;\n", "--default", "nick=''")
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        refused = self.ends(65, project.run("abandon", "0002"))
        project.sql("ALTER TABLE users DROP COLUMN nick")
        self.ends(0, project.shell(self.suggestion(refused, "abandon")))
        self.ends(0, project.run(*LOCAL), "2 applied")

    def test_only_a_half_finished_migration_can_be_abandoned(self):
        project = self.started()
        self.split(project, RENAME, "--bridge-renames")
        self.ends(65, project.run("abandon", "0002"), "no applied step")
        self.ends(65, project.run("abandon", "0009"), "no migration 0009")
        self.ends(0, project.run(*LOCAL))
        for migration in ("0001", "0002"):
            self.ends(65, project.run("abandon", migration), "completely applied")


if __name__ == "__main__":
    unittest.main()
