"""By default, split writes the same steps as with `steps_format = 1`, in a form that can be reviewed."""

import os
import signal
import unittest

from ..split_oracle.cases import generate_case
from ..support.project import Project
from ..support.size import LONG
from ..support.steps import FIRST_FORMAT, INDEX, RENAME, SECOND_FORMAT, SOURCE, STEPS, USERS, StepsTest, commit

LOCAL = ("migrate", "--local")
BRIDGE = "--bridge-renames"
SEED, CASES = int(os.environ.get("SYZYGY_SEED", "1")), int(os.environ.get("SYZYGY_FORMAT_CASES", "25" if LONG else "10"))


class SecondFormat(StepsTest):
    settings = SECOND_FORMAT

    def plan_hash(self, project: Project) -> str:
        return project.json("plan", "--target", "shop", "--database", project.env["DATABASE_URL"])["plan_hash"]

    def test_generated_changes_have_the_same_steps_in_both_formats(self):
        project, compared = self.project(), 0
        project.env["DATABASE_URL"] = ""
        for number in range(CASES):
            case = generate_case(SEED, number)
            (project.dir / "0001_setup.sql").write_text(case.setup)
            (project.root / SOURCE).write_text(case.change.sql)
            plans = []
            for settings in (FIRST_FORMAT, SECOND_FORMAT):
                (project.root / "syzygy.toml").write_text(settings)
                (project.root / STEPS).unlink(missing_ok=True)
                code = project.run("split", SOURCE, BRIDGE, "--allow-triggers", "--stage", case.stage).code
                steps = project.json("plan")["steps"] if (project.root / STEPS).exists() else []
                plans.append((code, [{**step, "why": ""} for step in steps]))  # it names a line
            self.assertEqual(*plans, f"SYZYGY_SEED={SEED}, case {number}:\n{case.change.sql}")
            compared += bool(steps)
        self.assertGreater(compared, CASES // 5)

    def test_a_half_finished_migration_can_change_its_format(self):
        project = self.started()
        configuration, steps = project.root / "syzygy.toml", project.root / STEPS
        configuration.write_text(FIRST_FORMAT)
        self.split(project, RENAME + INDEX)
        self.assertIn("-- syzygy:steps 1 ", steps.read_text())
        commit(project)
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        before = self.plan_hash(project)

        configuration.write_text(SECOND_FORMAT)
        self.ends(0, project.run("split", SOURCE), "is up to date")
        steps.unlink()
        self.ends(0, project.run("split", SOURCE), "wrote")
        self.assertIn("-- syzygy:steps 2 ", steps.read_text())
        self.ends(0, project.run("check", "--base", "main"))
        self.assertEqual(self.plan_hash(project), before)
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql("SELECT full_name FROM users ORDER BY id"), [("Ada",), ("Grace",)])

    def test_a_reverse_copy_serves_both_releases(self):
        project = self.started()
        move = "ALTER TABLE users ADD seen bigint;\nUPDATE users SET seen = visits * 10;\nALTER TABLE users DROP visits;\n"
        self.split(project, move, "--reverse", "visits = seen / 10")
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        project.sql("UPDATE users SET visits = 3 WHERE id = 1; UPDATE users SET seen = 70 WHERE id = 2")
        self.assertEqual(project.sql("SELECT visits, seen FROM users ORDER BY id"), [(3, 30), (7, 70)])
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql("SELECT seen FROM users ORDER BY id"), [(30,), (70,)])

    def test_a_guard_at_the_end_of_the_file_runs_before_its_change(self):
        project = self.started()
        self.split(project, RENAME, BRIDGE)
        text = (project.root / STEPS).read_text()
        self.assertGreater(text.index("rewrites UPDATE"), text.index("RENAME COLUMN name"))
        project.sql("CREATE RULE quiet AS ON UPDATE TO users DO INSTEAD NOTHING")
        before = self.schema(project)
        line = next(number for number, line in enumerate(text.splitlines(), 1) if line.startswith("@include guard"))
        self.ends(80, project.run(*LOCAL), "rule quiet rewrites UPDATE", f"{STEPS}:{line}")
        self.assertEqual(self.schema(project), before)

    def test_an_edited_guard_or_a_later_kind_is_refused(self):
        project = self.started()
        self.split(project, RENAME, BRIDGE)
        steps = project.root / STEPS
        text, before = steps.read_text(), self.schema(project)
        steps.write_text(text.replace("ev_type = '2'", "false"))
        self.ends(65, project.run("check", "--base", "main"), "edited by hand")
        steps.write_text(text.replace(" verify post_deploy", " attest post_deploy"))
        self.ends(65, project.run(*LOCAL, "--pre-deploy"), "kind attest, which needs a newer version")
        self.assertEqual(self.schema(project), before)

    def test_a_killed_job_resumes_an_index_that_shares_its_step(self):
        for settings in (FIRST_FORMAT, SECOND_FORMAT):
            with self.subTest(settings):
                project = self.started(base=USERS + "CREATE INDEX users_name ON users (name);\n")
                (project.root / "syzygy.toml").write_text(settings)
                self.split(project, RENAME, BRIDGE)
                self.ends(0, project.run(*LOCAL, "--to", "0002+step2"))
                self.ends(-signal.SIGKILL, project.run(*LOCAL, SYZYGY_KILL_AT="target_outside_statements_done"))
                self.ends(0, project.run(*LOCAL))
                self.assertEqual(project.sql("SELECT full_name FROM users ORDER BY id"), [("Ada",), ("Grace",)])

    def test_abandon_understands_an_undo_that_a_released_version_recorded(self):
        project = self.started()
        before = self.schema(project)
        self.split(project, "ALTER TABLE users DROP COLUMN fax;\n")
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        project.sql("INSERT INTO users (id, name) VALUES (3, 'Alan')")
        self.assertTrue(project.sql("UPDATE syzygy.audit SET reason = '' WHERE reason ~ 'validations' RETURNING 1"))
        self.ends(80, project.run("abandon", "0002"), "cannot be abandoned yet")
        project.sql("DELETE FROM users WHERE id = 3")
        self.ends(0, project.run("abandon", "0002"))
        self.assertEqual(self.schema(project), before)

    def test_the_setting_is_checked(self):
        project = self.project(m0001_users=USERS)
        for text, message in (
            (SECOND_FORMAT + "steps_format = 3\n", "must be 1 or 2"),
            (SECOND_FORMAT + 'steps_format = "2"\n', "must be 1 or 2, without quotes"),
            ("steps_format = 2\n", "without steps_files = true"),
        ):
            (project.root / "syzygy.toml").write_text(text)
            self.ends(2, project.run("plan"), message)


if __name__ == "__main__":
    unittest.main()
