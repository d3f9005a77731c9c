"""A database that has more than its migrations create: --database, the commands that a guard leads to, and privileges."""

import re

from ..support.steps import RENAME, SECOND_FORMAT, SOURCE, STEPS, StepsTest, commit

WIDEN = "-- syzygy:ignore prepared-result-type because nothing is prepared\nALTER TABLE users ALTER visits TYPE bigint;\n"
BY_HAND = "CREATE INDEX by_hand ON users (visits)"
AUDIT = """CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.name := upper(NEW.name); RETURN NEW; END';
CREATE TRIGGER audit BEFORE UPDATE ON users FOR EACH ROW EXECUTE FUNCTION touch();
"""
LOCAL = ("migrate", "--local")


def database_of(project):
    return ("--database", project.env["DATABASE_URL"])


class NamedDatabase(StepsTest):
    settings = SECOND_FORMAT

    def stopped_by(self, by_hand, change):
        project = self.started()
        project.sql(by_hand)
        self.split(project, change)
        return project

    def test_check_runs_the_guards_and_split_writes_the_branch_again(self):
        project = self.stopped_by(BY_HAND, WIDEN)
        before = self.schema(project)
        self.ends(0, project.run("check"))
        self.ends(65, project.run("check", *database_of(project)), "index by_hand", f"syzygy split {SOURCE} --database postgresql://")
        self.assertEqual(self.schema(project), before)
        self.ends(0, project.run("split", SYZYGY_DATABASE=project.env["DATABASE_URL"]))
        self.assertNotIn("by_hand", (project.root / STEPS).read_text())
        self.ends(0, project.run("split", *database_of(project)), "rewrote")
        self.ends(0, project.run("check", *database_of(project)))
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql("SELECT indisvalid FROM pg_index WHERE indexrelid = 'by_hand'::regclass"), [(True,)])

    def test_check_sees_a_renamed_column_that_was_retyped_by_hand(self):
        project = self.started(base="CREATE TABLE users (id int PRIMARY KEY, name varchar(20), code char, price numeric(8));\n")
        self.split(project, RENAME + "ALTER TABLE users RENAME code TO letter;\nALTER TABLE users RENAME price TO cost;\n")
        self.ends(0, project.run("check", *database_of(project)))
        for retyped in ("text", "varchar(40)"):
            project.sql(f"ALTER TABLE users ALTER name TYPE {retyped}")
            self.ends(65, project.run("check", *database_of(project)), "column name of users does not have the type")
        self.ends(0, project.run("split", *database_of(project)))
        self.ends(0, project.run(*LOCAL))

    def test_split_fails_if_no_steps_suit_the_database(self):
        project = self.stopped_by("CREATE RULE logged AS ON UPDATE TO users DO ALSO NOTIFY users", WIDEN)
        self.ends(65, project.run("split", *database_of(project)), "rule logged")

    def test_begun_and_merged_steps_stay(self):
        begun, merged = self.started(), self.stopped_by(BY_HAND, WIDEN)
        self.split(begun, WIDEN)
        self.ends(0, begun.run(*LOCAL, "--pre-deploy"))
        begun.sql(BY_HAND)
        commit(merged)
        for project in (begun, merged):
            steps = (project.root / STEPS).read_text()
            self.ends(0, project.run("split", *database_of(project)))
            self.ends(0, project.run("check", *database_of(project)))
            self.assertEqual((project.root / STEPS).read_text(), steps)

    def test_the_commands_that_migrate_prints_work_for_a_merged_migration(self):
        for by_hand in (BY_HAND, AUDIT):
            with self.subTest(by_hand):
                project = self.stopped_by(by_hand, WIDEN)
                commit(project)
                commands = re.findall(r"(?m)^hint: .* run: (syzygy split .*)$", self.ends(80, project.run(*LOCAL)).err)
                self.ends(0, project.shell(commands[-1]))
                self.ends(0, project.run(*LOCAL))

    def test_a_correction_keeps_the_database_in_its_command(self):
        project = self.stopped_by(BY_HAND, WIDEN)
        commit(project)
        self.split(project, "-- Production has an index.\n" + WIDEN, *database_of(project))
        withdrawn = project.run("withdraw", "0002", "--corrected", "--reason", "test")
        self.ends(0, withdrawn, f"syzygy split {SOURCE} --database URL")
        self.ends(0, project.run("split", SOURCE), "was written with --database")


class PrivilegesDuringRename(StepsTest):
    settings = SECOND_FORMAT

    def during_rollout(self, granted, change, *answers):
        """The project has its pre-deploy steps, and two roles, the second of which has been `granted` a privilege."""
        project = self.started()
        name = project.sql("SELECT current_database()")[0][0]
        self.roles = {"new": f'"New {name}"', "old": f"old_{name}"}
        project.administer("CREATE ROLE {new}; CREATE ROLE {old}".format(**self.roles))
        project.sql(f"GRANT {granted} TO {self.roles['old']} WITH GRANT OPTION")
        self.split(project, change, *answers)
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        return project

    def finish_as_advised(self, project, stand_in):
        refused = self.ends(80, project.run(*LOCAL, "--post-deploy"), "privileges were granted or revoked")
        project.sql(re.search(rf"to keep those of {stand_in}, run: ((?:(?:GRANT|REVOKE) [^;]+; ?)+)", refused.err)[1])
        self.ends(0, project.run(*LOCAL, "--post-deploy"))

    def readers(self, project, table, column):
        may_read = "SELECT has_column_privilege(%s::regrole, '{}', '{}', 'SELECT')".format(table, column)
        return [key for key, role in self.roles.items() if project.sql(may_read % f"'{role}'")[0][0]]

    def test_changes_under_the_new_name_of_a_column_are_kept(self):
        project = self.during_rollout("SELECT (name) ON users", RENAME)
        project.sql("GRANT SELECT (full_name) ON users TO {new}; REVOKE SELECT (full_name) ON users FROM {old}".format(**self.roles))
        self.finish_as_advised(project, "column full_name")
        self.assertEqual(self.readers(project, "users", "full_name"), ["new"])

    def test_changes_under_the_old_name_of_a_column_need_nothing(self):
        project = self.during_rollout("SELECT (name) ON users", RENAME)
        project.sql("GRANT SELECT (name) ON users TO {new}; REVOKE SELECT (name) ON users FROM {old}".format(**self.roles))
        self.ends(0, project.run(*LOCAL, "--post-deploy"))
        self.assertEqual(self.readers(project, "users", "full_name"), ["new"])

    def test_changes_to_the_view_of_a_table_are_kept(self):
        for stage, view in (("post_deploy", "people"), ("pre_deploy", "users")):
            with self.subTest(stage):
                rename = "ALTER TABLE users RENAME TO people;\n"
                project = self.during_rollout("SELECT ON users", rename, "--bridge-renames", "--stage", stage)
                project.sql("REVOKE SELECT ON {0} FROM {old}; GRANT SELECT (name) ON {0} TO {new}".format(view, **self.roles))
                self.finish_as_advised(project, f"view {view}")
                self.assertEqual((self.readers(project, "people", "name"), self.readers(project, "people", "id")), (["new"], []))


class PrintedCommands(StepsTest):
    settings = SECOND_FORMAT

    def test_the_refusal_of_both_stages_leaves_that_answer_out(self):
        project = self.started(base="CREATE TABLE users (id int PRIMARY KEY); CREATE TABLE log (id int);\n")
        (project.root / SOURCE).write_text("INSERT INTO log SELECT id FROM users;\n")
        refused = self.ends(65, project.run("split", SOURCE, "--stage", "both"), "cannot run in both stages")
        self.assertNotIn("is not used", project.shell(self.suggestion(refused, "split")).err)

    def test_a_table_behind_a_view_with_a_join_is_not_said_to_lose_its_rows(self):
        project = self.started(base="CREATE TABLE jobs (id int PRIMARY KEY, task int); CREATE TABLE tasks (task int, name text);\n")
        view = "CREATE VIEW jobs AS SELECT * FROM all_jobs JOIN tasks USING (task);\n"
        (project.root / SOURCE).write_text("-- syzygy:stage pre_deploy\nALTER TABLE jobs RENAME TO all_jobs;\n" + view)
        self.ends(65, project.run("check"), "The table keeps its rows", "Does the view show every row")

    def test_a_warning_in_the_authors_file_does_not_call_that_generated(self):
        base = "CREATE TABLE log (id int) PARTITION BY RANGE (id); CREATE TABLE early PARTITION OF log FOR VALUES FROM (1) TO (9);\n"
        project = self.started(base=base + "CREATE TABLE users (id int);\n")
        self.split(project, "-- syzygy:stage post_deploy\nALTER TABLE log DETACH PARTITION early;\nCREATE INDEX ON users (id);\n")
        self.assertNotIn("is generated", self.ends(0, project.run("check"), "detach-partition", f"run: syzygy split {SOURCE}").out)
