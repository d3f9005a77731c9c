"""The backfill of a move to another table inserts the children, while old code writes their parents."""

import unittest
from concurrent.futures import ThreadPoolExecutor

import psycopg

from ..support.processes import wait_until
from ..support.steps import StepsTest

USERS = """CREATE TABLE users (id int PRIMARY KEY, name text, fax text, "Area" int);
INSERT INTO users SELECT n, 'Ada', 'old', n FROM generate_series(1, 3) AS n;
"""
MOVE = """CREATE TABLE faxes (user_id int PRIMARY KEY REFERENCES users ON DELETE CASCADE, number text, area int);
INSERT INTO faxes SELECT id, fax, "Area" FROM users WHERE fax IS NOT NULL OR "Area" IS NOT NULL;
ALTER TABLE users DROP COLUMN fax, DROP COLUMN "Area";
"""
PRE_DEPLOY = ("migrate", "--local", "--pre-deploy")
VERSIONS = "SELECT ctid, xmin FROM users ORDER BY id"
WRITES = (
    'UPDATE users SET fax = NULL, "Area" = NULL WHERE id = 1',
    "UPDATE users SET fax = 'new' WHERE id = 1",
    "UPDATE users SET id = 9 WHERE id = 1",
    "DELETE FROM users WHERE id = 1",
)


class TableBackfill(StepsTest):
    settings = 'dir = "migrations"\n'  # with numbered files, --to can stop before the backfill

    def before_the_backfill(self):
        project = self.started(base=USERS)
        self.split(project, MOVE)
        self.ends(0, project.run(*PRE_DEPLOY, "--to", "0002"))
        self.assertEqual(project.sql("TABLE faxes"), [])
        return project

    def old_code(self, project, isolation):
        connection = self.enterContext(psycopg.connect(project.env["DATABASE_URL"]))
        connection.isolation_level = isolation
        connection.execute("SELECT")  # takes the snapshot
        return connection

    def assert_copied(self, project):
        copies = project.sql("SELECT id, number, area FROM users FULL JOIN faxes ON user_id = id ORDER BY id")
        self.assertEqual(copies, project.sql('SELECT id, fax, "Area" FROM users ORDER BY id'))

    def test_it_rewrites_no_parent(self):
        project = self.before_the_backfill()
        versions = project.sql(VERSIONS)
        self.ends(0, project.run(*PRE_DEPLOY))
        self.assertEqual(project.sql(VERSIONS), versions)
        self.assert_copied(project)

    def test_it_needs_no_privilege_to_skip_the_triggers_of_the_parent(self):
        trigger = """CREATE FUNCTION reject() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE EXCEPTION ''fired''; END';
            CREATE TRIGGER reject AFTER UPDATE ON users EXECUTE FUNCTION reject();"""
        project = self.project(True, m0001_users=USERS + trigger)
        self.ends(0, project.run("migrate", "--local"))
        self.split(project, MOVE)
        self.ends(0, project.run(*PRE_DEPLOY))
        self.assert_copied(project)

    def test_an_edited_function_makes_the_copies_itself(self):
        project = self.before_the_backfill()
        [(function,)] = project.sql("SELECT pg_get_functiondef('syzygy_copy_to_faxes'::regproc)")
        project.sql(function.replace("<> 'read committed'", "IS NULL"))
        versions = project.sql(VERSIONS)
        self.ends(0, project.run(*PRE_DEPLOY))
        self.assertFalse(set(project.sql(VERSIONS)) & set(versions))
        self.assert_copied(project)

    def test_it_waits_for_an_uncommitted_write(self):
        waiting = "SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'transactionid'"
        for write in WRITES:
            project = self.before_the_backfill()
            with self.subTest(write), ThreadPoolExecutor() as pool:
                with self.old_code(project, psycopg.IsolationLevel.READ_COMMITTED) as connection:
                    connection.execute(write)
                    backfill = pool.submit(project.run, *PRE_DEPLOY)
                    wait_until("the backfill waits for the row", lambda project=project: project.sql(waiting))
                self.ends(0, backfill.result())
                self.assert_copied(project)

    def test_a_write_whose_snapshot_lacks_the_child_must_be_retried(self):
        project = self.before_the_backfill()
        levels = (psycopg.IsolationLevel.REPEATABLE_READ, psycopg.IsolationLevel.SERIALIZABLE)
        writers = [(self.old_code(project, level), write) for level in levels for write in WRITES]
        unrelated = self.old_code(project, psycopg.IsolationLevel.REPEATABLE_READ)
        self.ends(0, project.run(*PRE_DEPLOY))
        for connection, write in writers:
            with self.subTest(write), self.assertRaises(psycopg.errors.SerializationFailure):
                connection.execute(write)
            connection.rollback()
        self.assertEqual(unrelated.execute("UPDATE users SET name = 'Bo'").rowcount, 3)

    def test_a_default_that_only_the_applier_can_compute_loses_no_write_and_stops_no_delete(self):
        project = self.before_the_backfill()
        project.sql("ALTER TABLE faxes ADD author text NOT NULL DEFAULT nullif(current_setting('application_name'), '')")
        connection = self.old_code(project, psycopg.IsolationLevel.REPEATABLE_READ)
        self.ends(0, project.run(*PRE_DEPLOY))
        with self.assertRaises(psycopg.errors.NotNullViolation):
            connection.execute(WRITES[0])
        connection.rollback()
        connection.execute("DELETE FROM faxes")
        connection.commit()
        self.assert_copied(project)

    def test_a_repeatable_read_write_before_the_backfill_succeeds(self):
        for write in WRITES:
            with self.subTest(write):
                project = self.before_the_backfill()
                with self.old_code(project, psycopg.IsolationLevel.REPEATABLE_READ) as connection:
                    connection.execute(write)
                self.ends(0, project.run(*PRE_DEPLOY))
                self.assert_copied(project)


if __name__ == "__main__":
    unittest.main()
