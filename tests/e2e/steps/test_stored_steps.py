"""Steps that another version wrote are never changed by accident, and a gap in them is reported."""

import re
import shlex
import subprocess
from pathlib import Path

from ..support.steps import SECOND_FORMAT, SOURCE, STEPS, StepsTest, commit, git

PURSES = """CREATE TABLE purses (id int PRIMARY KEY, cents int NOT NULL CONSTRAINT covered CHECK (cents >= 0));
INSERT INTO purses VALUES (1, 500);
"""
CHANGE = """ALTER TABLE purses ADD COLUMN memo text;
ALTER TABLE purses ADD CONSTRAINT in_range CHECK (cents >= 0 AND cents <= 100000);
ALTER TABLE purses DROP CONSTRAINT covered;
"""
WITH_GAP = (Path(__file__).parents[1] / "fixtures/check_with_gap.steps").read_text()  # as 0.8.0 wrote them for CHANGE
RENAME = "ALTER TABLE purses RENAME cents TO amount;\nUPDATE purses SET amount = amount + 1;\n"
RENAME_STEPS = (Path(__file__).parents[1] / "fixtures/rename_and_update.steps").read_text()  # of 0.8.0; step 4 has another guard today
GAP = "constraint covered of table purses is missing from step 1 until step"
EARLY, LATE = ("migrate", "--local", "--pre-deploy"), ("migrate", "--local", "--post-deploy")


class StoredSteps(StepsTest):
    settings = SECOND_FORMAT

    def with_old_steps(self):
        project = self.started(base=PURSES)
        (project.root / SOURCE).write_text(CHANGE)
        (project.root / STEPS).write_text(WITH_GAP)
        return project

    def merged(self, project):
        commit(project)
        git(project, "checkout", "-b", "correction")
        return project

    def correct(self, project, old, new):
        (project.root / SOURCE).write_text(CHANGE.replace(old, new))
        self.ends(0, project.run("withdraw", "0002", "--corrected", "--reason", "the limit was too low"))

    def follow(self, project, refused):
        """Runs the printed command that deletes the steps, and splits again."""
        [(removal, split)] = re.findall(r"(rm \S+) && (.*)", refused.out + refused.err)
        subprocess.run(removal, shell=True, cwd=project.root, check=True)
        self.ends(0, project.run(*shlex.split(split)[1:]))

    def test_a_branch_cannot_add_steps_with_a_gap(self):
        project = self.with_old_steps()
        refused = self.ends(65, project.run("check"), GAP)
        self.ends(65, project.run("split"), GAP)
        self.assertEqual((project.root / STEPS).read_text(), WITH_GAP)
        self.follow(project, refused)
        self.ends(0, project.run("check", "--strict"))

    def test_merged_steps_with_a_gap_run_after_one_warning(self):
        project = self.merged(self.with_old_steps())
        self.assertNotIn("missing", self.ends(0, project.run("check")).err)
        self.ends(0, project.run(*EARLY), GAP)
        self.assertNotIn("missing", self.ends(0, project.run(*LATE)).err)
        self.assertEqual(
            project.sql("SELECT conname FROM pg_constraint WHERE conrelid = 'purses'::regclass AND contype = 'c'"), [("in_range",)]
        )

    def test_check_only_warns_about_the_gap_of_a_corrected_migration(self):
        project = self.started(base=PURSES)
        (project.root / SOURCE).write_text(CHANGE.replace("100000", "99"))
        self.merged(project)
        self.correct(project, "", "")
        corrected = (project.root / SOURCE).read_text()
        self.assertIn("corrects", corrected)
        (project.root / STEPS).write_text((Path(__file__).parents[1] / "fixtures/corrected_with_gap.steps").read_text())
        self.ends(0, project.run("check"), GAP)

    def test_a_correction_does_not_change_an_earlier_step_of_another_version(self):
        project = self.merged(self.with_old_steps())
        self.ends(0, project.run(*EARLY))
        self.correct(project, "100000", "900000")
        refused = self.ends(65, project.run("split", SOURCE), "would change step 1", "abandon 0002", "the version of syzygy that wrote")
        self.assertEqual((project.root / STEPS).read_text(), WITH_GAP)
        self.follow(project, refused)

    def test_a_rename_of_another_version_is_corrected_between_its_stages(self):
        project = self.started(base=PURSES)
        (project.root / SOURCE).write_text(RENAME)
        (project.root / STEPS).write_text(RENAME_STEPS)
        self.merged(project)
        self.ends(0, project.run(*EARLY))
        (project.root / SOURCE).write_text(RENAME.replace("+ 1", "+ 2"))
        self.ends(0, project.run("withdraw", "0002", "--corrected", "--reason", "the bonus was too low"))
        refused = self.ends(65, project.run("split", SOURCE, "--stage", "post_deploy"), "if no database has begun step 4")
        self.follow(project, refused)
        self.ends(0, project.run(*LATE))
        self.assertEqual(project.sql("SELECT amount FROM purses"), [(502,)])

    def test_a_database_does_not_change_merged_steps_of_another_version(self):
        project = self.merged(self.with_old_steps())
        self.ends(65, project.run("split", SOURCE, "--database", project.env["DATABASE_URL"]), "would change step 1")
        self.assertEqual((project.root / STEPS).read_text(), WITH_GAP)

    def test_a_correction_changes_the_steps_that_it_concerns(self):
        project = self.started(base=PURSES)
        self.split(project, CHANGE)
        self.merged(project)
        self.ends(0, project.run(*EARLY))
        self.correct(project, "100000", "900000")
        self.ends(0, project.run("split", SOURCE))
        self.ends(0, project.run(*LATE))
        project.sql("UPDATE purses SET cents = 900000")

    def test_the_catalog_shows_a_gap_that_the_statements_hide(self):
        project = self.started(base=PURSES)
        hidden = "DO $$ BEGIN EXECUTE format('ALTER TABLE purses DROP CONSTRAINT %I', lower('COVERED')); END $$;\n"
        self.split(
            project, hidden + "ALTER TABLE purses ADD CONSTRAINT in_range CHECK (cents BETWEEN 0 AND 900);\n", "--stage", "post_deploy"
        )
        self.ends(0, project.run("check"))
        self.ends(65, project.run("check", "--scratch", self.postgres.scratch_url), GAP)
