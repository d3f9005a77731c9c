"""Recipes for several statements: indexes that are dropped and created again, and conditions that only make a file rerunnable."""

import unittest

from ..support.steps import SECOND_FORMAT, SOURCE, StepsTest

LOCAL = ("migrate", "--local")
JOBS = """CREATE TYPE state AS ENUM ('new', 'packed', 'paid');
CREATE TABLE kinds (id int PRIMARY KEY);
CREATE TABLE jobs (id int PRIMARY KEY, code text NOT NULL, due date, state state);
CREATE INDEX jobs_due ON jobs (due);
CREATE INDEX jobs_open ON jobs (id) WHERE state = 'new';
CREATE UNIQUE INDEX jobs_code ON jobs (code);
INSERT INTO jobs VALUES (1, 'a', NULL, 'new');
"""
WIDER_KEY = "DROP INDEX jobs_code;\nCREATE UNIQUE INDEX jobs_code ON jobs (code, id);\n"
LATE = ("--stage", "post_deploy")


class Patterns(StepsTest):
    settings = SECOND_FORMAT

    def ship(self, change, *answers, between="SELECT 1", base=JOBS):
        """Both stages must leave the schema that the statements would. Returns the project, and what `between` finds."""
        project, plain = self.started(base=base), self.started(base=base)
        plain.sql(change)
        self.split(project, change, *answers)
        self.ends(0, project.run("check", "--base", "main", "--strict"))
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        found = project.sql(between)
        self.ends(0, project.run(*LOCAL, "--post-deploy"))
        self.assertEqual(self.schema(project), self.schema(plain))
        return project, found

    def test_an_index_keeps_its_name(self):
        change = "DROP INDEX jobs_due;\nCREATE INDEX jobs_due ON jobs (due, id);\n"
        self.assertEqual(self.ship(change, between="SELECT count(*) FROM pg_indexes WHERE indexdef ~ '[(]due'")[1], [(2,)])

    def test_a_unique_index_asks_and_keeps_the_replica_identity(self):
        base = JOBS + "ALTER TABLE jobs REPLICA IDENTITY USING INDEX jobs_code;\n"
        project, _ = self.ship(WIDER_KEY, "--stage", "1=post_deploy", "--stage", "2=post_deploy", base=base)
        self.assertEqual(project.sql("SELECT indexrelid::regclass::text FROM pg_index WHERE indisreplident"), [("jobs_code",)])
        unanswered = self.started(base=JOBS)
        (unanswered.root / SOURCE).write_text(WIDER_KEY.replace("UNIQUE ", ""))
        self.ends(65, unanswered.run("split", SOURCE), "do its rows satisfy the old one")

    def test_an_index_that_a_foreign_key_uses_is_refused(self):
        project = self.started(base=JOBS + "CREATE TABLE runs (code text REFERENCES jobs (code));\n")
        (project.root / SOURCE).write_text(WIDER_KEY)
        self.ends(65, project.run("split", SOURCE, *LATE), "another name", "a foreign key uses the old one")

    def test_a_renamed_unique_column_serves_upserts_under_both_names(self):
        change = 'DROP INDEX jobs_code;\nALTER TABLE jobs RENAME code TO label;\nCREATE UNIQUE INDEX jobs_label ON jobs ("label");\n'
        upserts = "".join(f"INSERT INTO jobs (id, {name}) VALUES (2, 'a') ON CONFLICT ({name}) DO NOTHING;" for name in ("code", "label"))
        project, _ = self.ship(change, "--bridge-renames", "--stage", "pre_deploy", between=upserts)
        self.assertEqual(project.sql("SELECT label FROM jobs"), [("a",)])

    def test_an_enum_value_is_removed_under_a_partial_index(self):
        change = """-- syzygy:ignore-file prepared-result-type because the application reconnects
            DROP INDEX jobs_open;
            ALTER TYPE state RENAME TO state_old;
            CREATE TYPE state AS ENUM ('new', 'paid');
            ALTER TABLE jobs ALTER COLUMN state TYPE state USING state::text::state;
            DROP TYPE state_old;
            CREATE INDEX jobs_open ON jobs (id) WHERE state = 'new';
        """
        self.ship(change, *LATE)

    def test_a_guarded_constraint_is_unwrapped(self):
        change = """ALTER TABLE jobs ADD kind int;
            DO $$ BEGIN IF NOT EXISTS (SELECT 1 FROM pg_constraint WHERE conname = 'jobs_kind') THEN
              ALTER TABLE jobs ADD CONSTRAINT jobs_kind FOREIGN KEY (kind) REFERENCES kinds;
            END IF; END $$;
        """
        project, _ = self.ship(change)
        (project.root / "migrations/0003_other.sql").write_text(
            change.replace("kind", "sort").replace("sorts", "kinds").replace("= 'jobs_", "= 'x_")
        )
        self.ends(65, project.run("split", "migrations/0003_other.sql"), "DO block", "not about its first statement")

    def test_a_new_table_has_its_key_before_the_deployment(self):
        change = "CREATE TABLE IF NOT EXISTS runs (job int);\nALTER TABLE runs ADD CONSTRAINT its_job FOREIGN KEY (job) REFERENCES jobs;\n"
        self.assertEqual(self.ship(change, between="SELECT convalidated FROM pg_constraint WHERE conname = 'its_job'")[1], [(True,)])

    def test_a_function_that_no_migration_made_is_not_dropped(self):
        change = """DROP FUNCTION IF EXISTS twice(n int);
            CREATE OR REPLACE FUNCTION twice(n int, m int) RETURNS int LANGUAGE sql AS 'SELECT 2 * n';
            REVOKE ALL ON FUNCTION twice(int, int) FROM PUBLIC;
        """
        self.assertEqual(self.ship(change, between="SELECT twice(2, 0)")[1], [(4,)])
        project = self.started(base=JOBS)
        project.sql("CREATE FUNCTION twice(n int) RETURNS int LANGUAGE sql AS 'SELECT 2 * n'")
        self.split(project, change)
        self.ends(80, project.run(*LOCAL, "--pre-deploy"), "no migration has created it")
        self.assertEqual(project.sql("SELECT twice(2)"), [(4,)])

    def test_a_drop_of_what_never_existed_becomes_a_guard(self):
        for drop, create in (
            ("DROP TABLE IF EXISTS runs, tries CASCADE", "CREATE TABLE runs (id int)"),
            ("DROP INDEX IF EXISTS jobs_state", "CREATE INDEX jobs_state ON jobs (state)"),
            ("ALTER TABLE jobs DROP COLUMN IF EXISTS size", "ALTER TABLE jobs ADD size int"),
        ):
            with self.subTest(drop):
                self.ship(f"{drop};\n{create};\n")
                project = self.started(base=JOBS)
                self.split(project, f"{drop};\n{create};\n")
                project.sql(create)
                before = self.schema(project)
                self.ends(80, project.run(*LOCAL, "--pre-deploy"), "no migration has created it")
                self.assertEqual(self.schema(project), before)

    def test_a_block_is_unwrapped_only_if_the_history_settles_its_condition(self):
        block = """DO $$ BEGIN IF EXISTS (SELECT 1 FROM information_schema.columns c WHERE c.table_name = 'jobs' AND {}) THEN
            ALTER TABLE jobs RENAME due TO deadline; END IF; END $$;"""
        self.ship(block.format("column_name = 'due'"), between="SELECT due, deadline FROM jobs")
        for condition in (
            "column_name = 'code'",
            "column_name = 'due' AND data_type = 'text'",
            "column_name = 'due' AND table_schema = 'x'",
        ):
            with self.subTest(condition):
                project = self.started(base=JOBS)
                (project.root / SOURCE).write_text(block.format(condition))
                self.ends(65, project.run("split", SOURCE), "cannot unwrap the block")

    def test_several_indexes_of_one_drop_keep_their_names(self):
        self.ship("DROP INDEX jobs_due, jobs_open;\nCREATE INDEX jobs_due ON jobs (due, id);\nCREATE INDEX jobs_open ON jobs (state);\n")

    def test_a_constraint_takes_over_the_replica_identity(self):
        identity = "ALTER TABLE jobs REPLICA IDENTITY USING INDEX jobs_code;\n"
        for base, drop in (
            (JOBS, "DROP INDEX jobs_code"),
            (
                JOBS.replace("CREATE UNIQUE INDEX jobs_code ON jobs", "ALTER TABLE jobs ADD CONSTRAINT jobs_code UNIQUE"),
                "ALTER TABLE jobs DROP CONSTRAINT jobs_code",
            ),
        ):
            with self.subTest(drop):
                project, _ = self.ship(f"{drop};\nALTER TABLE jobs ADD CONSTRAINT jobs_code UNIQUE (code);\n", base=base + identity)
                self.assertEqual(project.sql("SELECT indexrelid::regclass::text FROM pg_index WHERE indisreplident"), [("jobs_code",)])

    def test_names_are_resolved_through_another_search_path(self):
        path = "SET search_path TO shop, public;\n"
        base = f"{JOBS}CREATE SCHEMA shop;\n{path}{JOBS}"
        project, _ = self.ship(path + "DROP INDEX jobs_due;\nCREATE INDEX jobs_due ON jobs (due, id);\n", base=base)
        self.assertEqual(project.sql("SELECT schemaname, indexname FROM pg_indexes WHERE indexdef ~ 'due, id'"), [("shop", "jobs_due")])

    def test_setting_the_own_search_path_turns_no_recipe_off(self):
        self.ship("SET search_path TO public;\nDROP INDEX jobs_due;\nCREATE INDEX jobs_due ON jobs (due, id);\n")


if __name__ == "__main__":
    unittest.main()
