"""Files whose BEGIN and COMMIT do not pair up run between the BEGIN and COMMIT that their own tool would send."""

import unittest

from ..support.project import ProjectTest

LOCAL = ("migrate", "--local")
LOG = "CREATE TABLE log (n int, note text); CREATE TABLE gate (n int PRIMARY KEY); INSERT INTO gate VALUES (1); CREATE SEQUENCE ids;"
FAILS = "INSERT INTO gate VALUES (1);\n"


def logs(n):
    return f"INSERT INTO log VALUES ({n}, current_setting('lock_timeout'));\n"


class ToolTransactionsTest(ProjectTest):
    def logged(self, project):
        return [n for (n,) in project.sql("SELECT n FROM log ORDER BY n")]

    def test_set_local_holds_until_the_commit(self):
        change = f"SET LOCAL lock_timeout = '7s';\n{logs(1)}COMMIT;\nCREATE INDEX CONCURRENTLY by_n ON log (n);\n{logs(2)}BEGIN;\n{logs(3)}"
        project = self.project(True, m0001_log=LOG, m0002_change=change)
        self.ends(0, project.run(*LOCAL), "2 applied")
        self.assertEqual(project.sql("SELECT n, note = '7s' FROM log ORDER BY n"), [(1, True), (2, False), (3, False)])
        self.assertEqual(project.sql("SELECT indisvalid FROM pg_index WHERE indexrelid = 'by_n'::regclass"), [(True,)])
        self.ends(0, project.run("drift", "--scratch", self.postgres.scratch_url))

    def test_a_retry_restarts_only_the_failed_transaction(self):
        first = f"{logs(1)}SELECT nextval('ids');\nCREATE TEMP TABLE work (n int);\nINSERT INTO work VALUES (1);\n"
        for name, change, committed in (
            ("first", f"{first}{FAILS}{logs(2)}COMMIT;\n{logs(3)}", []),
            ("between", f"{first}COMMIT;\n{logs(2)}{FAILS}{logs(3)}", [1, 2]),
            ("last", f"{first}COMMIT;\nBEGIN;\n{logs(2)}{FAILS}{logs(3)}", [1]),
        ):
            with self.subTest(fails=name):
                project = self.project(True, m0001_log=LOG, m0002_change=change)
                for _ in range(2):
                    self.ends(80, project.run(*LOCAL), "resumes" if committed else "rolled back")
                    self.assertEqual(self.logged(project), committed)
                project.sql("DELETE FROM gate")
                self.ends(0, project.run(*LOCAL))
                self.assertEqual(self.logged(project), [1, 2, 3])
                self.assertEqual(project.sql("SELECT last_value FROM ids"), [(1 if committed else 3,)])

    def test_a_file_that_needs_its_lost_session_is_not_repeated(self):
        change = f"{logs(1)}CREATE TEMP TABLE work AS SELECT 2 AS n;\nCOMMIT;\n{FAILS}INSERT INTO log SELECT n FROM work;\n"
        project = self.project(True, m0001_log=LOG, m0002_change=change)
        self.ends(80, project.run(*LOCAL), "not retried automatically")
        project.sql("DELETE FROM gate")
        self.ends(84, project.run(*LOCAL))
        self.assertEqual(self.logged(project), [1])

    def test_sqlite_can_leave_the_transaction_for_a_pragma(self):
        tables = "CREATE TABLE teams (id int PRIMARY KEY); CREATE TABLE users (team int REFERENCES teams);"
        change = "COMMIT;\nPRAGMA foreign_keys = OFF;\nBEGIN;\nINSERT INTO users VALUES (7);\n"
        project = self.project(m0001_tables=tables, m0002_change=change)
        self.ends(0, project.run(*LOCAL), "2 applied")
        self.assertEqual(project.sql("SELECT team FROM users"), [(7,)])

    def test_lint_warns_and_judges_the_first_transaction_as_one(self):
        view = "CREATE VIEW numbers AS SELECT n FROM log;\n"
        project = self.project(True, m0001_log=LOG + view, m0002_change=f"DROP VIEW numbers;\n{view}COMMIT;\n")
        findings = project.json("lint", "migrations")["findings"]
        self.assertEqual([(one["rule"], one["severity"], one["line"]) for one in findings], [("not-atomic", "warning", 3)])

    def test_split_separates_the_stages(self):
        change = "COMMIT;\nCREATE INDEX CONCURRENTLY by_n ON log (n);\nBEGIN;\nALTER TABLE log DROP COLUMN note;\n"
        project = self.project(True, m0001_log=LOG)
        self.ends(0, project.run(*LOCAL))
        project.site.write(m0002_change=change)
        self.ends(0, project.run("split", "migrations/0002_change.sql"))
        self.ends(0, project.run("migrate", "--pre-deploy", *project.coordination()))
        self.assertEqual(project.sql("SELECT count(note), to_regclass('by_n') IS NOT NULL FROM log"), [(0, True)])
        self.ends(0, project.run("migrate", "--post-deploy", *project.coordination()))
        self.assertEqual(project.sql("SELECT attname FROM pg_attribute WHERE attrelid = 'log'::regclass AND attname = 'note'"), [])


if __name__ == "__main__":
    unittest.main()
