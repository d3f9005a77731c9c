"""syzygy verify leaves the scratch server as it found it, and executes nothing from the workload.

Run by ctest (e2e_verify_scratch), and on the newest PostgreSQL by ./dev check verify. $SYZYGY names the binary.
"""

import signal
import subprocess
import unittest

from tests.e2e.support.postgres import SUPERUSER
from tests.e2e.support.processes import BOUND, wait_until
from tests.e2e.verify.project import PRE, VerifyCase

TABLE = "CREATE TABLE users (id int, name text);\nGRANT SELECT ON users TO reader;\n"
QUERY = ("SELECT name FROM users", "web", 1)
SHARED_CATALOGS = "pg_authid pg_auth_members pg_db_role_setting pg_shdescription pg_tablespace pg_subscription pg_file_settings".split()


class ScratchServerTest(VerifyCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.sql("CREATE ROLE resident LOGIN PASSWORD 'unchanged'")
        cls.server.create_database("other")
        cls.sql("CREATE SEQUENCE touched", "other")

    def setUp(self):
        super().setUp()
        before = self.server_state()
        self.addCleanup(lambda: self.assertEqual(self.server_state(), before))

    def server_state(self):
        state = {catalog: self.sql(f"SELECT c::text FROM {catalog} c ORDER BY 1") for catalog in SHARED_CATALOGS}
        state["databases"] = self.sql("SELECT datname, datdba, datacl::text, datconnlimit FROM pg_database ORDER BY 1")
        state["other"] = self.sql("SELECT is_called FROM touched", "other")
        return state

    def start(self, *flags, scratch=None):
        log = self.root / f"log{len(list(self.root.iterdir()))}"
        with log.open("w") as output:
            process = subprocess.Popen(self.command(*flags, scratch=scratch), cwd=self.root, stdout=output, stderr=output)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process, log

    def start_and_hold(self):
        """A run that has created its roles, and is inside a pending migration."""
        self.migrations(TABLE, PRE + "CREATE ROLE late LOGIN;\nSELECT pg_sleep(600);")
        process, _ = self.start(*self.exported(QUERY))
        wait_until("the migration sleeps", lambda: self.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"))
        self.assertEqual(self.sql("SELECT rolcanlogin FROM pg_roles WHERE rolname IN ('reader', 'web')"), [(False,), (False,)])
        return process

    def test_statements_that_reach_outside_are_skipped(self):
        outside = (
            "ALTER ROLE resident PASSWORD 'changed'",
            "ALTER ROLE resident SET work_mem = '1MB'",
            "ALTER ROLE resident RENAME TO renamed",
            "GRANT pg_monitor TO resident",
            "DROP ROLE resident",
            "ALTER SYSTEM SET work_mem = '1MB'",
            "ALTER DATABASE other CONNECTION LIMIT 1",
            "DROP DATABASE other",
            "CREATE DATABASE another",
            "COMMENT ON DATABASE other IS 'changed'",
            "REVOKE CONNECT ON DATABASE other FROM PUBLIC",
            "GRANT CONNECT ON DATABASE production TO reader",
            f"CREATE TABLESPACE fast LOCATION '{self.root}'",
            f"CREATE SUBSCRIPTION feed CONNECTION 'host=127.0.0.1 port={self.server.port}' PUBLICATION p WITH (connect = false)",
            f"COPY users TO '{self.root}/copied'",
            f"SELECT dblink_exec('host=127.0.0.1 port={self.server.port} user={SUPERUSER} dbname=other', 'ALTER SEQUENCE touched RENAME TO t')",
            f"DO $$ BEGIN PERFORM FROM dblink ('host=127.0.0.1 port={self.server.port} user={SUPERUSER} dbname=other', 'SELECT nextval(''touched'')') t (n int); END $$",
            f"CREATE TABLE fetched AS SELECT n FROM dblink('host=127.0.0.1 port={self.server.port} user={SUPERUSER} dbname=other', 'SELECT nextval(''touched'')') t (n int)",
            "DO $$ BEGIN EXECUTE 'ALTER DATABASE ' || 'other OWNER TO resident'; END $$",
            "DO $$ BEGIN COMMIT; ALTER ROLE resident SUPERUSER; END $$",
        )
        inside = """CREATE EXTENSION dblink;
            CREATE ROLE resident;
            DO $$ BEGIN EXECUTE format('CREATE ROLE %I LOGIN', 'web'); END $$;
            COMMENT ON ROLE web IS 'the application';
            GRANT reader TO web;
            CREATE TABLE logs (id int) TABLESPACE fast;
            ALTER TABLE logs OWNER TO keeper;
            VACUUM logs;"""
        every = "-- syzygy:no-transaction\n" + "".join(statement + ";\n" for statement in outside)
        self.migrations("-- syzygy:no-transaction\n" + TABLE + inside, every, PRE + "ALTER ROLE resident NOLOGIN;\nREVOKE reader FROM web;")
        report = self.report(*self.exported(QUERY), code=1)
        # The last five may also change the schema. The first statement is in line 2.
        warned = [("skipped-statement", "0002", line) for line in range(len(outside) - 3, len(outside) + 2)]
        self.assertEqual(
            [(one["rule"], one["migration"], one["line"]) for one in report["findings"]], [("broken-query", "0003", 3), *warned]
        )
        self.assertEqual(len([line for line in report["assumptions"] if "was skipped" in line]), len(outside) - 4, report["assumptions"])

    def test_a_skipped_block_is_a_warning_while_it_is_pending(self):
        block = "DO $$ BEGIN ALTER ROLE resident NOLOGIN; ALTER TABLE users DROP COLUMN name; END $$;"
        self.migrations(TABLE + block, PRE + block)
        flags = self.exported(QUERY)
        self.assertEqual(self.found(*flags), [("skipped-statement", "0002", 2)])
        self.assertIn("0002_m.sql:2:1: warning: this statement may change", self.verify(*flags, "--warnings-as-errors", code=1).stdout)

    def test_a_materialized_view_does_not_read_another_database(self):
        query = f"SELECT n FROM dblink('host=127.0.0.1 port={self.server.port} user={SUPERUSER} dbname=other', 'SELECT nextval(''touched'')') t (n int)"
        views = [f"CREATE MATERIALIZED VIEW v{i} AS {query} {end};\n" for i, end in enumerate(("-- c\n", "WITH DATA", "WITH NO DATA"))]
        self.migrations(TABLE + "CREATE EXTENSION dblink;\n" + "".join(views), PRE + "REFRESH MATERIALIZED VIEW v2;")
        report = self.report(*self.exported(("SELECT n FROM v0, users", "postgres", 1)))
        self.assertEqual((report["checked"], report["findings"]), (1, []))
        self.assertIn("0002_m.sql:2:1, which was skipped", "".join(report["assumptions"]))

    def test_explain_knows_the_rules(self):
        for rule in ("broken-query", "must-be-gone", "result-type", "lost-index", "skipped-statement"):
            done = subprocess.run([self.command()[0], "explain", rule], capture_output=True, text=True, timeout=BOUND, check=True)
            self.assertRegex(done.stdout, f"(?s)^{rule}: .*docs/verify.md")

    def test_a_word_that_is_not_a_call_skips_nothing(self):
        self.migrations(TABLE, PRE + "DO $$ BEGIN /* was filled by dblink_exec() */ ALTER TABLE users RENAME name TO solo_export; END $$;")
        self.assertEqual(self.found(*self.exported(QUERY), code=1), [("broken-query", "0002", 2)])

    def test_no_workload_statement_is_executed(self):
        # A notice from the function would reach the server's log, whatever becomes of the transaction.
        self.migrations(
            TABLE + "CREATE FUNCTION mark() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RAISE LOG 'exe%', 'cuted'; RETURN 1; END $$;\n"
            "CREATE PROCEDURE run(n int) LANGUAGE sql AS 'SELECT mark()';",
            "ALTER TABLE users ADD COLUMN age int;",
        )
        texts = (
            "SELECT mark()",
            "CALL run(mark())",
            "WITH added AS (INSERT INTO users (id) VALUES (mark()) RETURNING id) SELECT id FROM added",
            "SELECT id FROM users; COMMIT; SELECT mark()",
            "DO $$ BEGIN PERFORM mark(); END $$",
            "EXPLAIN ANALYZE SELECT mark() AS explained",
            "COPY (SELECT mark() AS copied) TO STDOUT",
            "CREATE TABLE marks AS SELECT mark()",
        )
        self.assertGreaterEqual(self.report(*self.exported(*((text, "postgres", 1) for text in texts)))["checked"], 3)
        with open(self.server.log) as log:
            self.assertNotIn("LOG:  executed", log.read())
        self.migrations((self.root / "migrations/0001_m.sql").read_text(), "SELECT mark();")
        self.verify(*self.exported(QUERY))
        with open(self.server.log) as log:
            self.assertIn("LOG:  executed", log.read())

    def test_a_failed_migration(self):
        self.migrations(TABLE, "CREATE ROLE late;\nALTER TABLE missing ADD COLUMN age int;")
        self.assertIn("migrations/0002_m.sql:2:1 failed in the temporary database", self.verify(*self.exported(QUERY), code=2).stderr)

    def test_signals(self):
        for number in (signal.SIGINT, signal.SIGTERM):
            with self.subTest(number.name):
                process = self.start_and_hold()
                process.send_signal(number)
                self.assertEqual(process.wait(BOUND), 128 + number)
                self.assertEqual(self.sql("SELECT datname FROM pg_database WHERE datname LIKE 'syzygy%'"), [])

    def test_lost_connections(self):
        process = self.start_and_hold()
        self.sql(
            "SELECT pg_terminate_backend(pid, 60000) FROM (SELECT pid FROM pg_stat_activity WHERE application_name = 'syzygy' ORDER BY datname) s"
        )
        self.assertEqual(process.wait(BOUND), 2)

    def test_a_second_run_waits_and_removes_what_a_killed_one_left(self):
        first = self.start_and_hold()
        self.migrations(TABLE, "ALTER TABLE users ADD COLUMN age int;")
        second, log = self.start(*self.exported(QUERY), scratch=self.server.url_of("other", SUPERUSER))
        wait_until("the second run waits", lambda: "waiting for another verification" in log.read_text())
        self.assertIsNone(first.poll())
        first.kill()
        self.assertEqual(second.wait(BOUND), 0, log.read_text())

    def test_an_ordinary_user_is_refused(self):
        self.migrations(TABLE)
        done = self.verify(*self.exported(QUERY), scratch=self.server.url_of("postgres", "resident"), code=2)
        self.assertIn("is not a superuser", done.stderr)


if __name__ == "__main__":
    unittest.main()
