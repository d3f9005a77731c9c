"""With `steps_files = true`, split leaves a migration as it is, and a database runs the original or its steps, never both."""

import json
import unittest

from ..support.project import Project
from ..support.regions import ShopTest
from ..support.steps import CONVERT, INDEX, RENAME, SOURCE, STEPS, USERS, StepsTest, commit, git

LOCAL = ("migrate", "--local")
CHECK = ("check", "--base", "main")
LATE = ("--stage", "post_deploy")
DOWN = "-- syzygy:down\nALTER TABLE users RENAME COLUMN full_name TO name;\n"


class Writing(StepsTest):
    def test_split_adds_one_file_and_changes_nothing_else(self):
        project = self.started()
        self.split(project, RENAME + INDEX, "--bridge-renames")
        self.assertEqual((project.root / SOURCE).read_text(), RENAME + INDEX)
        self.assertEqual(git(project, "status", "--porcelain", "migrations").splitlines(), [f"?? {SOURCE}", f"?? {STEPS}"])
        header = (project.root / STEPS).read_text().split("-- syzygy:steps")[0]
        for line in ("DO NOT EDIT", "2  pre-deploy   backfill column full_name", "post-deploy  rename column", "column has both names"):
            self.assertIn(line, header)
        checked = self.ends(0, project.run(*CHECK, "--strict"), "0002_change.sql:", "create index users_visits")
        self.assertNotIn(".steps", checked.out)
        self.ends(0, project.run("split", SOURCE), "is up to date")
        self.ends(0, project.run("new", "next"), "0003_next.sql")

    def test_a_swap_says_what_to_reconnect(self):
        project = self.started()
        self.split(project, "ALTER TABLE users ALTER COLUMN visits TYPE bigint;\n" + INDEX)
        said = self.ends(0, project.run(*LOCAL), "changed the type of users.visits", "application's pools").err
        self.assertEqual(said.count("RECONNECT"), 1)

    def test_a_swapped_column_is_known_to_have_kept_its_default(self):
        project = self.started(base=USERS + "ALTER TABLE users ADD COLUMN rank int NOT NULL DEFAULT 1;\n")
        self.split(project, "ALTER TABLE users ALTER COLUMN rank TYPE bigint;\n")
        commit(project)
        (project.dir / "0003_drop.sql").write_text("ALTER TABLE users DROP COLUMN rank;\n")
        self.ends(0, project.run("split", "migrations/0003_drop.sql"))
        self.ends(0, project.run(*CHECK))

    def test_an_empty_or_damaged_steps_file_is_refused_until_it_is_written_again(self):
        project = self.started()
        self.split(project, INDEX)
        steps = (project.root / STEPS).read_bytes()
        for damaged in (b"", b"\0" * 64, steps[:20], steps[:100], steps.replace(b"\n", b"\r")):
            with self.subTest(damaged[:30]):
                (project.root / STEPS).write_bytes(damaged)
                refusal = self.ends(65, project.run(*LOCAL), "the steps file cannot be read")
                self.ends(0, project.shell(self.suggestion(refusal, "split")))
                self.assertEqual((project.root / STEPS).read_bytes(), steps)
        (project.root / STEPS).write_text("Tell the analysts first.\n")
        self.ends(65, project.run(*LOCAL), "move it away")
        self.ends(65, project.run("split", SOURCE), "is not a steps file")
        self.assertEqual(project.sql("SELECT to_regclass('users_visits')"), [(None,)])

    def test_a_column_added_if_not_exists_keeps_its_constraints(self):
        for constraint in ("CHECK (boss > 0)", "REFERENCES users"):
            with self.subTest(constraint):
                change = f"ALTER TABLE users ADD COLUMN IF NOT EXISTS boss int NOT NULL DEFAULT 1 {constraint};\n"
                project, laptop = self.started(), self.started(base=USERS + change)
                self.split(project, change)
                self.ends(0, project.run(*LOCAL), "0002+step2")
                self.assertEqual(self.schema(project), self.schema(laptop))

    def test_a_type_is_dropped_after_the_table_that_uses_it(self):
        moods = "CREATE TYPE mood AS ENUM ('calm'); CREATE TABLE days (mood mood); CREATE INDEX by_mood ON days (mood);\n"
        project = self.started(base=USERS + INDEX + moods)
        self.split(project, "DROP INDEX users_visits;\nDROP INDEX by_mood;\nDROP TABLE days;\nDROP TYPE mood;\n", *LATE)
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql("SELECT to_regtype('mood')"), [(None,)])

    def test_a_line_is_answered_in_the_file_that_asks_about_it(self):
        project = self.started()
        (project.root / SOURCE).write_text(INDEX + "UPDATE users SET visits = 0;\n")
        answer = ("split", "--since", "main", "--stage", "2=post_deploy")
        (project.dir / "0003_next.sql").write_text(RENAME)
        self.ends(0, project.run(*answer), STEPS)

    def test_two_branches_merge_without_a_conflict(self):
        project = self.started()
        for branch, name, change in (("one", "0010_a.sql", RENAME), ("two", "0011_b.sql", INDEX)):
            git(project, "switch", "--create", branch, "main")
            (project.dir / name).write_text(change)
            self.ends(0, project.run("split", "--since", "main", "--bridge-renames"))
            commit(project)
        git(project, "merge", "--no-edit", "one")
        self.ends(0, project.run(*CHECK, "--strict"))
        self.ends(0, project.run(*LOCAL, "--pre-deploy"), "applied 0011")

    def test_a_changed_source_is_refused_until_the_printed_command_has_run(self):
        project = self.started()
        self.split(project, "ALTER TABLE users ADD COLUMN nick text NOT NULL;\n", "--default", "nick='it''s'")
        (project.root / SOURCE).write_text("ALTER TABLE users ADD COLUMN nick varchar(9) NOT NULL;\n")
        self.ends(65, project.run(*CHECK), "has changed since")
        refused = self.ends(65, project.run(*LOCAL), "has changed since")
        self.ends(0, project.shell(self.suggestion(refused, "split")))
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql("SELECT DISTINCT nick FROM users"), [("it's",)])

    def test_current_steps_are_checked_against_a_database_on_request(self):
        project = self.started()
        self.split(project, "ALTER TABLE users ALTER COLUMN visits TYPE bigint;\n")
        project.sql("CREATE VIEW counted AS SELECT visits FROM users")
        self.ends(65, project.run("split", SOURCE, "--database", project.env["DATABASE_URL"]), "counted")

    def test_steps_with_answers_are_checked_against_a_database(self):
        project = self.started()
        self.split(project, RENAME, "--bridge-renames")
        project.sql("CREATE PUBLICATION everything FOR TABLE users")
        self.ends(65, project.run("split", SOURCE, "--database", project.env["DATABASE_URL"]), "publi")

    def test_steps_that_are_no_longer_needed_are_removed(self):
        project = self.started()
        self.split(project, INDEX)
        self.assertIn("removed", self.split(project, "CREATE TABLE notes (id int);\n").err)
        self.assertFalse((project.root / STEPS).exists())

    def test_check_reports_an_edit_but_not_the_work_of_a_formatter(self):
        project = self.started()
        self.split(project, INDEX)
        steps = project.root / STEPS
        written = steps.read_text()
        steps.write_bytes(written.replace("\n", "\r\n").encode())
        self.ends(0, project.run(*CHECK))
        steps.write_text(written.replace("(visits)", "(age)"))
        self.ends(65, project.run(*CHECK), "edited by hand", f"syzygy split {SOURCE}")
        steps.write_text(written[: written.index("-- syzygy:undo")])
        self.ends(65, project.run(*LOCAL), "cannot be read")
        self.ends(0, project.run("split", STEPS))
        self.assertEqual(steps.read_text(), written)

    def test_steps_without_their_migration_are_refused_unless_it_was_applied(self):
        project = self.started()
        self.split(project, INDEX)
        (project.root / SOURCE).unlink()
        self.ends(65, project.run(*CHECK), "is gone", f"rm {STEPS}")
        self.ends(65, project.run(*LOCAL), "is gone")
        (project.root / SOURCE).write_text(INDEX)
        self.ends(0, project.run(*LOCAL))
        (project.root / SOURCE).unlink()
        self.ends(0, project.run(*LOCAL))

    def test_warnings_and_row_checks_come_from_the_original(self):
        project = self.started()
        project.sql("UPDATE users SET visits = NULL WHERE id = 1")
        self.split(project, "ALTER TABLE users ALTER COLUMN visits TYPE bigint;\n")
        problems = project.json(*CHECK)["problems"]
        self.assertEqual([(one["rule"], one["file"]) for one in problems], [("prepared-result-type", SOURCE)])
        self.split(project, "ALTER TABLE users ALTER COLUMN visits SET NOT NULL;\n")
        self.ends(65, project.run(*CHECK, "--rows"), f"{SOURCE}:1")

    def test_a_file_with_placeholders_gets_no_steps(self):
        project = Project(self.site(True))
        (project.root / "syzygy.toml").write_text('dir = "migrations"\nsteps_files = true\nplaceholder = ["t=users"]\n')
        (project.dir / "V1__users.sql").write_text(USERS)
        (project.dir / "V2__index.sql").write_text("CREATE INDEX users_visits ON ${t} (visits);\n")
        self.ends(65, project.run("split", "migrations/V2__index.sql"), "placeholders")

    def test_without_the_setting_split_warns_if_the_tool_cannot_run_its_files(self):
        project = self.project(True, m0000_users=USERS, m0001_index=INDEX)
        entries = [{"idx": i, "when": i + 1, "tag": tag} for i, tag in enumerate(("0000_users", "0001_index"))]
        (project.dir / "meta").mkdir()
        (project.dir / "meta/_journal.json").write_text(json.dumps({"entries": entries}))
        self.ends(0, project.run("split", "migrations/0001_index.sql"), "drizzle runs migrations in a transaction", "steps_files = true")


class MissingSteps(StepsTest):
    def test_an_image_without_them_is_refused_except_locally_and_on_a_first_deployment(self):
        marked = "-- syzygy:stage pre_deploy\nGRANT SELECT ON users TO PUBLIC;\n" + INDEX
        for change, flags in ((INDEX, ["--pre-deploy"]), (INDEX, []), (RENAME, []), (marked, [])):
            with self.subTest(change=change, flags=flags):
                project = self.started(coordinated=True)
                (project.root / SOURCE).write_text(change)
                self.ends(65, project.run(*CHECK), f"syzygy split {SOURCE}")
                self.ends(65, self.deploy(project, *flags), "needs a steps file", "*.steps")
        local = self.started()
        (local.root / SOURCE).write_text(INDEX)
        self.ends(0, local.run(*LOCAL), "1 applied")
        new = self.project(True, m0001_users=USERS, m0002_change=INDEX)
        (new.root / "syzygy.toml").write_text("steps_files = true\n")
        self.ends(0, self.deploy(new, "--dir", "migrations", "--pre-deploy"), "2 applied")

    def test_a_merged_migration_that_had_no_recipe_runs_without_them(self):
        project = self.started(base="CREATE TABLE posts (slug text UNIQUE, title text); CREATE TABLE links (slug text);", coordinated=True)
        (project.root / SOURCE).write_text(
            "ALTER TABLE links ADD FOREIGN KEY (slug) REFERENCES posts (slug);\nALTER TABLE posts ADD UNIQUE (slug, title);\n"
        )
        self.ends(65, project.run(*CHECK), f"syzygy split {SOURCE}")
        self.ends(0, self.deploy(project), "1 applied", "has no steps file")

    def test_a_waiver_replaces_them(self):
        project = self.started(coordinated=True)
        (project.root / SOURCE).write_text("-- syzygy:ignore create-index because the table is small\n" + INDEX)
        self.ends(0, project.run(*CHECK))
        self.ends(0, self.deploy(project, "--pre-deploy"), "1 applied")

    def test_check_asks_for_the_setting(self):
        project = self.started()
        self.split(project, INDEX)
        (project.root / "syzygy.toml").write_text('dir = "migrations"\n')
        self.ends(65, project.run(*CHECK), "steps_files = true")


class OneOrTheOther(StepsTest):
    def test_steps_have_no_effect_where_the_original_was_applied(self):
        project = self.started()
        (project.root / SOURCE).write_text(CONVERT)
        self.ends(0, project.run(*LOCAL))
        self.split(project, CONVERT, *LATE)
        self.ends(0, project.run(*LOCAL), "nothing to do")
        self.assertEqual(project.states(), [("0001", "applied"), ("0002", "applied")])
        steps = project.root / STEPS
        steps.write_text(steps.read_text()[:900])
        self.ends(0, project.run(*LOCAL), "nothing to do")
        self.ends(0, project.run("drift"))
        self.assertEqual(project.sql("SELECT age FROM users WHERE id = 1"), [(432,)])

    def test_marking_the_migration_marks_all_of_its_steps(self):
        project = self.started()
        self.split(project, RENAME, "--bridge-renames")
        project.sql(RENAME)
        self.ends(0, project.run("history", "mark-applied", "0002", "--reason", "by hand"))
        self.ends(0, project.run(*LOCAL), "nothing to do")

    def test_the_original_never_runs_once_the_steps_have_begun(self):
        project = self.started()
        self.split(project, CONVERT, *LATE)
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        self.ends(0, project.run("drift"))
        written = (project.root / STEPS).read_text()
        (project.root / STEPS).unlink()
        self.ends(65, project.run(*LOCAL), "steps file is missing")
        self.ends(65, project.run("history", "accept", "0002", "--reason", "test"), "applied in steps")
        self.ends(65, project.run("history", "mark-applied", "0002", "--reason", "test"), "already applied")
        (project.root / STEPS).write_text(written)
        self.ends(0, project.run(*LOCAL, "--to", "0002"))
        (project.root / STEPS).unlink()
        self.ends(0, project.run(*LOCAL), "nothing to do")
        self.assertEqual(project.sql("SELECT age FROM users WHERE id = 1"), [(432,)])

    def test_a_step_that_has_not_begun_can_be_corrected(self):
        project = self.started()
        self.split(project, RENAME + INDEX.replace("visits)", "vists)"), "--bridge-renames")
        self.ends(80, project.run(*LOCAL), "vists")
        self.split(project, RENAME + INDEX, "--bridge-renames")
        self.ends(0, project.run(*LOCAL))

    def test_a_renumbered_migration_does_not_run_again(self):
        project = self.started()
        (project.root / SOURCE).write_text(CONVERT)
        self.ends(0, project.run(*LOCAL))
        (project.root / SOURCE).rename(project.dir / "0003_change.sql")
        self.ends(0, project.run("split", "migrations/0003_change.sql", *LATE))
        self.ends(65, project.run(*LOCAL), "renumbered")

    def test_a_migration_that_was_corrected_halfway_is_known_by_its_last_text(self):
        project = self.started()
        self.split(project, INDEX + "UPDATE users SET visits = visits * 10;\n", *LATE)
        self.ends(0, project.run(*LOCAL, "--pre-deploy"), "1 applied")
        self.split(project, INDEX + "UPDATE users SET visits = visits * 100;\n", *LATE)
        self.ends(0, project.run(*LOCAL))
        (project.root / STEPS).unlink()
        self.ends(0, project.run(*LOCAL), "nothing to do")
        (project.root / SOURCE).rename(project.dir / "0003_change.sql")
        self.ends(65, project.run(*LOCAL), "renumbered")

    def test_begun_steps_without_their_migration_are_refused(self):
        project = self.started()
        self.split(project, RENAME, "--bridge-renames")
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        (project.root / SOURCE).unlink()
        self.ends(65, project.run(*LOCAL), "is gone")

    def test_the_down_migration_runs_only_after_all_steps(self):
        project = self.started()
        before = self.schema(project)
        self.split(project, RENAME + DOWN, "--bridge-renames")
        self.ends(0, project.run("verify", "--down", "--from", "0001"), "1 down migration checked")
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        self.ends(65, project.run(*LOCAL, "--revert-to", "0001"), "only some steps", "syzygy abandon 0002")
        self.ends(65, project.run("redo"), "only some steps")
        self.ends(0, project.run(*LOCAL))
        self.ends(0, project.run("redo"), "1 reverted, 4 applied")
        self.ends(0, project.run(*LOCAL, "--revert-to", "0001"), "1 reverted")
        self.assertEqual(self.schema(project), before)
        self.assertEqual({state for step, state in project.states() if step != "0001"}, {"pending"})
        self.ends(0, project.run(*LOCAL), "4 applied")

    def test_a_migration_that_depends_on_it_waits_for_all_steps(self):
        project = self.started()
        self.split(project, RENAME, "--bridge-renames")
        (project.dir / "0003_notes.sql").write_text("-- syzygy:depends 0002\nCREATE TABLE notes (id int);\n")
        self.ends(65, project.run(*LOCAL, "--pre-deploy"), "depends on 0002+step3")


class Gate(ShopTest):
    on_postgres = True

    def split_rename(self, release):
        self.shop.configure(release, regions=["eu"], steps_files=True)
        self.ends(0, self.shop.run("eu", release, "split", "migrations/0002_rename.sql", "--bridge-renames"))

    def setUp(self):
        super().setUp()
        self.shop.configure("v1", regions=["eu"])
        self.shop.release("w2", "v1", m0002_rename="ALTER TABLE parcels RENAME COLUMN fax TO phone;")

    def test_the_post_deploy_steps_wait_for_the_old_release(self):
        self.split_rename("w2")
        old = self.shop.instance("eu", "v1")
        self.ends(0, self.pre_deploy("eu", "w2"), "2 applied, 2 deferred")
        self.shop.instance("eu", "w2")
        self.ends(0, self.shop.run("eu", "v1", "can-deploy"))
        self.ends(86, self.shop.run("eu", "w2", "migrate", "--post-deploy", "--deployed", "--timeout", "4s"), "0002+step3")
        self.stop(old)
        self.ends(0, self.shop.run("eu", "w2", "migrate", "--post-deploy", "--deployed"), "applied 0002+step4")
        self.assertNotEqual(self.shop.run("eu", "v1", "can-deploy").code, 0)

    def test_releases_with_and_without_steps_start_where_the_original_was_applied(self):
        self.ends(0, self.shop.run("eu", "w2", "migrate"), "1 applied")
        self.shop.release("w3", "w2")
        self.split_rename("w3")
        self.ends(0, self.pre_deploy("eu", "w3"), "nothing")
        self.ends(0, self.shop.run("eu", "w3", "run", "--database", "", "--timeout", "5s", "--", "true"))
        for release in ("w3", "w2", "w3"):
            self.ends(0, self.shop.run("eu", release, "run", "--", "true"))


if __name__ == "__main__":
    unittest.main()
