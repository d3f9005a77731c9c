"""A foreign key that fails its validation does not stay to reject the writes of the running release."""

import re
from pathlib import Path

import psycopg

from ..support.steps import FIRST_FORMAT, SECOND_FORMAT, SOURCE, STEPS, StepsTest

BASE = """CREATE TABLE plans (name text PRIMARY KEY);
CREATE TABLE tiers (name text PRIMARY KEY);
CREATE TABLE users (id serial PRIMARY KEY, tier text DEFAULT 'free' CONSTRAINT its_tier REFERENCES tiers);
INSERT INTO tiers VALUES ('free');
INSERT INTO users DEFAULT VALUES;
"""
INSERT = "INSERT INTO users DEFAULT VALUES"
KEY = "ALTER TABLE users ADD CONSTRAINT its_plan FOREIGN KEY (tier) REFERENCES plans"
CHANGES = (
    "ALTER TABLE users ADD COLUMN plan text NOT NULL DEFAULT 'free' REFERENCES plans ON DELETE CASCADE DEFERRABLE;\n",
    "ALTER TABLE users ADD COLUMN plan text DEFAULT 'free';\nALTER TABLE users ADD FOREIGN KEY (plan) REFERENCES plans;\n",
    f"{KEY};\n",
    "ALTER TABLE users DROP CONSTRAINT its_tier;\nALTER TABLE users ADD CONSTRAINT its_tier FOREIGN KEY (tier) REFERENCES plans;\n",
)
VALID = "SELECT conname::text, convalidated FROM pg_constraint WHERE confrelid = 'plans'::regclass"
LOCAL = ("migrate", "--local")


class ForeignKeys(StepsTest):
    settings = SECOND_FORMAT

    def assert_fails_harmlessly_and_resumes(self, change):
        project, plain = self.started(base=BASE), self.started(base=f"{BASE}INSERT INTO plans VALUES ('free');\n{change}")
        self.split(project, change, "--stage", "post_deploy")
        self.ends(80, project.run(*LOCAL), "the application can still write")
        project.sql(INSERT)
        self.assertRaises(psycopg.errors.ForeignKeyViolation, project.sql, "INSERT INTO users (tier) VALUES ('unknown')")
        project.sql("INSERT INTO plans VALUES ('free')")
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(self.schema(project), self.schema(plain))

    def test_inserts_work_after_a_failure_and_the_rerun_adds_the_key(self):
        for change in CHANGES:
            with self.subTest(change):
                self.assert_fails_harmlessly_and_resumes(change)

    def test_the_first_format_of_steps_files(self):
        self.settings = FIRST_FORMAT
        self.assert_fails_harmlessly_and_resumes(CHANGES[0])

    def test_a_new_key_waits_for_no_reader_even_after_an_interruption(self):
        project = self.started(base=f"{BASE}INSERT INTO plans VALUES ('free');\n")
        self.split(project, f"{KEY};\n")
        with psycopg.connect(project.env["DATABASE_URL"]) as report:
            report.execute("SELECT FROM users, plans")
            self.assertNotEqual(project.run(*LOCAL, "--lock-patience", "2s", SYZYGY_KILL_AT="target_batch_after_commit").code, 0)
            self.assertEqual(project.sql(VALID), [("its_plan", False)])
            self.ends(0, project.run(*LOCAL, "--lock-patience", "2s"))
        self.assertEqual(project.sql(VALID), [("its_plan", True)])

    def test_an_interrupted_key_is_removed_as_abandon_advises_and_added_again(self):
        project = self.started(base=f"{BASE}INSERT INTO plans VALUES ('free');\n")
        self.split(project, f"{KEY};\n")
        self.assertNotIn("DROP", self.ends(65, project.run("abandon", "0002", "--reason", "test")).err)
        project.run(*LOCAL, SYZYGY_KILL_AT="target_batch_after_commit")
        project.sql(re.search(r"ALTER TABLE .*;", self.ends(65, project.run("abandon", "0002", "--reason", "test")).err)[0])
        self.assertEqual(project.sql(VALID), [])
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql(VALID), [("its_plan", True)])

    def test_an_interrupted_key_resumes_after_an_edit_of_its_migration(self):
        project = self.started(base=f"{BASE}INSERT INTO plans VALUES ('free');\n")
        self.split(project, f"{KEY};\n")
        project.run(*LOCAL, SYZYGY_KILL_AT="target_batch_after_commit")
        doctor = project.run("doctor", "--database", project.env["DATABASE_URL"])
        self.assertRegex(doctor.out, "ok +unfinished step: step 0002 validates a foreign key")
        self.split(project, f"-- Every tier is a plan.\n{KEY};\n")
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql(VALID), [("its_plan", True)])

    def test_an_interrupted_key_that_gets_a_cleanup_is_removed_as_the_error_advises(self):
        project = self.started(base=BASE)
        self.split(project, f"{KEY};\n")
        project.run(*LOCAL, SYZYGY_KILL_AT="target_batch_after_commit")
        self.split(project, f"INSERT INTO plans VALUES ('free');\n{KEY};\n", "--stage", "post_deploy")
        project.sql(re.search(r"(?m)^ALTER TABLE .*;", self.ends(80, project.run(*LOCAL), "already exists").err)[0])
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql(VALID), [("its_plan", True)])

    def test_abandon_drops_the_key_of_a_later_step_that_was_interrupted(self):
        project = self.started(base=BASE)
        self.split(project, f"CREATE INDEX users_tier ON users (tier);\n{KEY};\n")
        project.run(*LOCAL, SYZYGY_KILL_AT="target_batch_after_commit")
        self.assertEqual(project.sql(VALID), [("its_plan", False)])
        self.ends(0, project.run("abandon", "0002", "--reason", "test"))
        self.assertEqual(project.sql(VALID), [])

    def test_a_key_of_that_name_that_was_added_by_hand_stays(self):
        project = self.started(base=BASE)
        self.split(project, f"{KEY};\n")
        project.sql(f"{KEY} NOT VALID")
        for _ in range(2):
            self.ends(80, project.run(*LOCAL), "already exists")
        self.assertEqual(project.sql(VALID), [("its_plan", False)])

    def test_released_steps_stay_as_they_are_and_run(self):
        project = self.started(base=f"{BASE}INSERT INTO plans VALUES ('free');\n")
        released = (Path(__file__).parents[1] / "fixtures/verify_key.steps").read_text()  # as 0.7.0 wrote them
        (project.root / STEPS).write_text(released)
        self.split(project, f"{KEY};\n")
        self.assertEqual((project.root / STEPS).read_text(), released)
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql(VALID), [("its_plan", True)])

    def test_a_key_with_another_action_replaces_the_old_one_at_once(self):
        project = self.started(base=BASE)
        again = "ADD CONSTRAINT its_tier FOREIGN KEY (tier) REFERENCES tiers ON DELETE CASCADE"
        self.split(project, f"ALTER TABLE users DROP CONSTRAINT its_tier, {again};\n", "--stage", "pre_deploy")
        self.assertNotIn("@add-key", (project.root / STEPS).read_text())

    def test_a_key_that_stays_is_removed_and_added_again_as_the_error_advises(self):
        project = self.started(base=f"{BASE}{KEY} NOT VALID;\n")
        (project.root / SOURCE).write_text("ALTER TABLE users VALIDATE CONSTRAINT its_plan;\n")
        failure = self.ends(80, project.run(*LOCAL), "writes can be failing now")
        drop, add = re.findall(r"(?m)^\s*(ALTER TABLE users (?:DROP|ADD) .*;)$", failure.err)
        self.assertRaises(psycopg.errors.ForeignKeyViolation, project.sql, INSERT)
        project.sql(f"{drop} {INSERT}")
        project.sql(f"INSERT INTO plans VALUES ('free'); {add}")
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql("SELECT convalidated FROM pg_constraint WHERE conname = 'its_plan'"), [(True,)])

    def test_a_key_that_was_rolled_back_is_not_said_to_remain(self):
        project = self.started(base=BASE)
        (project.root / SOURCE).write_text(f"{KEY} NOT VALID;\nALTER TABLE users VALIDATE CONSTRAINT its_plan;\n")
        self.assertNotIn("remains", self.ends(80, project.run(*LOCAL)).err)
