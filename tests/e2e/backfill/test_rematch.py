"""A backfill reports the rows in which a writer has undone it, and no others."""

import unittest
from concurrent.futures import ThreadPoolExecutor

import psycopg

from ..support.locks import wait_until_blocked_by
from ..support.project import ProjectTest

BASE = """CREATE TABLE users (id int PRIMARY KEY, email text, "it's" text, visits int);
INSERT INTO users SELECT n, CASE WHEN n <> 7 THEN 'Secret' || n END, NULL, 1 FROM generate_series(1, 200) AS n;
CREATE TABLE names AS SELECT id, 'name' AS name FROM users, generate_series(1, 2);
"""
STALE_SAVE = """UPDATE users SET email = 'Secret' || id, "it's" = NULL, visits = 1 WHERE id <= 3"""
LOWER = "UPDATE users SET email = lower(email), visits = visits + 1 WHERE email <> lower(email)"
REPORT = "3 rows of users match the backfill's condition again"


class Rematch(ProjectTest):
    def undone(self, update, background=False):
        """While the backfill waits for its last row, a writer saves three rows as they were, and inserts one."""
        project = self.project(True, m0001_base=BASE, m0002_fill=f"-- syzygy:backfill{' background' * background}\n{update};")
        self.ends(0, project.run("migrate", "--local", "--to", "0002" if background else "0001"))
        command = ("backfill", "run") if background else ("migrate", "--local")
        with ThreadPoolExecutor() as pool, psycopg.connect(project.env["DATABASE_URL"]) as writer:
            writer.execute("SELECT FROM users WHERE id = 200 FOR UPDATE")
            backfill = pool.submit(project.run, *command, "--batch-rows", "50")
            wait_until_blocked_by(writer)
            writer.execute(STALE_SAVE)
            writer.execute("INSERT INTO users VALUES (201, 'Later')")
        said = self.ends(0, backfill.result()).err
        self.assertNotIn("Secret", said)
        return said

    def test_the_rows_that_were_undone_are_counted(self):
        for update in (
            LOWER,
            """UPDATE ONLY users u SET "it's" = u.email WHERE u."it's" IS NULL""",  # row 7 stays NULL
            """UPDATE users SET "it's" = names.name FROM names WHERE names.id = users.id AND "it's" IS NULL""",
            "UPDATE users SET visits = (SELECT count(*) FROM names WHERE id = users.id) WHERE visits = 1 OR visits IS NULL",
        ):
            with self.subTest(update):
                self.assertIn(REPORT, self.undone(update))

    def test_a_worker_reports_them_too(self):
        self.assertIn(REPORT, self.undone(LOWER, background=True))

    def test_a_condition_that_includes_finished_rows_shows_nothing(self):
        for condition in ("visits > 0", "email IS NOT NULL"):
            self.assertNotIn("its WHERE", self.undone(f"UPDATE users SET visits = visits + 1 WHERE {condition}"))

    def test_an_error_in_the_check_does_not_fail_the_backfill(self):
        self.assertIn("could not check", self.undone("UPDATE users SET visits = DEFAULT WHERE visits = 1"))


if __name__ == "__main__":
    unittest.main()
