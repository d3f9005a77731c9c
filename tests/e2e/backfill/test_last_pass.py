"""A backfill of split finds the rows that lie beyond the pages that it walks, whatever a writer does to them meanwhile."""

import unittest
from concurrent.futures import ThreadPoolExecutor

import psycopg

from ..support.locks import wait_until_blocked_by
from ..support.processes import wait_until
from ..support.steps import StepsTest

FILL = "ALTER TABLE users ADD verified boolean NOT NULL DEFAULT false;\nUPDATE users SET verified = true;\n"
SEED = "INSERT INTO users SELECT generate_series(1, 10), '';\n"
GROW = r"INSERT INTO users SELECT n, 'it''s \ ' || n % 7, 0, n <= {} FROM generate_series(11, {}) AS n".format
PRE_DEPLOY = ("migrate", "--local", "--pre-deploy")
VISIT = "UPDATE users SET visits = 1 WHERE id = {}".format


class LastPass(StepsTest):
    # With numbered files, --to can stop before the backfill. A keeping trigger would wait for the writer before the first batch.
    settings = 'dir = "migrations"\nkeep_changed = "off"\n'

    def filled(self, key, write, rows=2000, unfilled=1):
        """The table grows while the first batch waits. `write` then holds its row until the last pass waits for that."""
        project = self.started(base=f'CREATE TABLE users (id int, "Team" text, visits int{key});\n' + SEED)
        self.split(project, FILL)
        self.ends(0, project.run(*PRE_DEPLOY, "--to", "0002"))
        url = project.env["DATABASE_URL"]
        with ThreadPoolExecutor() as pool, psycopg.connect(url) as first, psycopg.connect(url) as second:
            first.execute(VISIT(1))
            backfill = pool.submit(project.run, *PRE_DEPLOY, "--batch-time", "200ms")
            wait_until_blocked_by(first)
            project.sql(GROW(rows - unfilled, rows))
            second.execute(write)
            first.commit()
            wait_until_blocked_by(second)
        self.ends(0, backfill.result())
        self.assertEqual(project.sql("SELECT id FROM users WHERE NOT verified"), [])
        return project

    def scans(self, project):
        others = "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()"
        wait_until("the sessions have reported their statistics", lambda: not project.sql(others))
        [(scans,)] = project.sql("SELECT seq_scan FROM pg_stat_user_tables WHERE relname = 'users'")
        return scans

    def test_a_row_that_is_being_updated_is_filled(self):
        for key in (", PRIMARY KEY (id)", ', PRIMARY KEY ("Team", id)', ""):
            with self.subTest(key):
                project = self.filled(key, VISIT(2000))
                self.assertEqual(project.sql("SELECT id FROM users WHERE visits = 1 ORDER BY id"), [(1,), (2000,)])

    def test_a_row_whose_key_changes_is_filled(self):
        project = self.filled(", PRIMARY KEY (id)", "UPDATE users SET id = -1 WHERE id = 2000")
        self.assertEqual(project.sql("SELECT verified FROM users WHERE id = -1"), [(True,)])

    def test_more_keys_than_fit_in_memory_need_one_more_scan(self):
        write = VISIT(2000) + "; UPDATE users SET id = -1 WHERE id = 55000"  # that key is not among the first 50,000
        project = self.filled(", PRIMARY KEY (id)", write, rows=55_000, unfilled=54_000)
        self.assertLessEqual(self.scans(project), 4)  # building the key and this test's check count too


if __name__ == "__main__":
    unittest.main()
