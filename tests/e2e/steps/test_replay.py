"""check --scratch runs the branch's steps, and fails only if they are at fault."""

from ..support.site import nobody
from ..support.steps import INDEX, SECOND_FORMAT, SOURCE, USERS, StepsTest, commit

# split cannot read this index, so the guard of the type change meets it unprepared.
HIDDEN_INDEX = "DO $$ BEGIN EXECUTE reverse(')stisiv( sresu NO neddih XEDNI ETAERC'); END $$;\n"
WIDEN = "-- syzygy:ignore prepared-result-type because nothing is prepared\nALTER TABLE users ALTER visits TYPE bigint;\n"


class Replay(StepsTest):
    settings = SECOND_FORMAT

    def check(self, project, *flags):
        return project.run("check", "--scratch", self.postgres.scratch_url, *flags)

    def test_steps_that_run_pass_without_a_warning(self):
        project = self.started()
        self.split(project, WIDEN + INDEX)
        self.assertNotIn("replayed", self.ends(0, self.check(project)).err)

    def test_steps_are_at_fault_if_their_migration_runs_as_written(self):
        project = self.started(base=USERS + HIDDEN_INDEX)
        self.split(project, WIDEN)
        self.ends(0, project.run("check", SYZYGY_SCRATCH=self.postgres.scratch_url))
        self.ends(65, self.check(project), "its steps are at fault", "index hidden", f"syzygy split {SOURCE} --database URL")
        with_file = self.ends(65, self.check(project, "--schema-file", "schema.txt"), "its steps are at fault")
        self.assertNotIn("extension", with_file.out)
        self.ends(0, project.run("split", SOURCE, "--database", project.env["DATABASE_URL"]))
        self.assertNotIn("replayed", self.ends(0, self.check(project)).err)

    def test_every_other_failure_is_a_warning(self):
        project = self.started()
        self.split(project, INDEX.replace("(visits)", "(no_such_function(visits))"))
        self.ends(0, self.check(project), "could not be replayed", "0002_change.sql:1", "no_such_function")
        self.ends(0, project.run("check", "--scratch", f"postgresql://postgres@{nobody()}/postgres"), "could not be replayed")

    def test_merged_steps_are_not_the_fault_of_the_branch(self):
        project = self.started(base=USERS + HIDDEN_INDEX)
        self.split(project, WIDEN)
        commit(project)
        (project.dir / "0003_notes.sql").write_text("CREATE TABLE notes (id int PRIMARY KEY);\n")
        self.ends(0, self.check(project), "could not be replayed", "0002_change.steps")

    def test_steps_for_an_index_that_only_production_has_pass(self):
        project = self.started()
        project.sql("CREATE INDEX by_hand ON users (visits)")
        self.split(project, WIDEN, "--database", project.env["DATABASE_URL"])
        self.ends(0, self.check(project))
