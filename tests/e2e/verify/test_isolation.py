"""A replay cannot reach another database or the server, whichever code tries it. Both are this test's own."""

import unittest

from tests.e2e.support.postgres import SUPERUSER
from tests.e2e.verify.project import PRE, VerifyCase


class IsolationTest(VerifyCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.server.create_database("other")
        cls.sql("CREATE TABLE inbox AS SELECT 1 AS id", "other")

    def assert_skipped(self, setup, *statements):
        """Also that the migration after them is still verified."""
        self.migrations("CREATE TABLE users (id int);\n" + setup + "".join(f"{one};\n" for one in statements), PRE + "DROP TABLE users;")
        report = self.report(*self.queries("SELECT id FROM users"), code=1)
        self.assertEqual(len([line for line in report["assumptions"] if "was skipped" in line]), len(statements), report["assumptions"])
        self.assertEqual(self.sql("SELECT id FROM inbox", "other"), [(1,)])

    def test_a_foreign_table_with_a_mapping_from_a_block(self):
        self.assert_skipped(
            f"""CREATE EXTENSION postgres_fdw;
            CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '{self.server.port}', dbname 'other');
            DO $$ BEGIN CREATE USER MAPPING FOR CURRENT_USER SERVER other OPTIONS (user '{SUPERUSER}'); END $$;
            CREATE FOREIGN TABLE inbox (id int) SERVER other;
            """,
            "DELETE FROM inbox",
            "CREATE TABLE copied AS SELECT id FROM inbox",
            "INSERT INTO copied SELECT id FROM inbox",
        )

    def test_dblink_in_a_function_a_trigger_and_dynamic_sql(self):
        link = f"host=127.0.0.1 port={self.server.port} user={SUPERUSER} dbname=other"
        call = f"dblink_exec('{link}', 'DELETE FROM inbox')"
        self.assert_skipped(
            "",
            f"DO $$ BEGIN CREATE EXTENSION dblink; EXECUTE 'SELECT db' || $q${call[2:]}$q$; END $$",
        )
        self.assert_skipped(
            f"""CREATE EXTENSION dblink; SET session_replication_role = replica;
            CREATE FUNCTION clear() RETURNS text LANGUAGE sql AS $$ SELECT {call} $$;
            CREATE FUNCTION forward() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM clear(); RETURN NEW; END';
            CREATE TRIGGER forward AFTER INSERT ON users FOR EACH ROW EXECUTE FUNCTION forward();
            ALTER TABLE users ENABLE ALWAYS TRIGGER forward;
            """,
            "SELECT clear()",
            "INSERT INTO users VALUES (1)",
        )

    def test_the_servers_own_state(self):
        link = f"host=127.0.0.1 port={self.server.port} user={SUPERUSER} dbname=other"
        self.assert_skipped(
            "CREATE FUNCTION slot() RETURNS void LANGUAGE sql AS $$ SELECT pg_create_physical_replication_slot('kept') $$;\n",
            "SELECT slot()",
            "SELECT pg_replication_origin_create('kept')",
            f"DO $$ BEGIN CREATE SUBSCRIPTION feed CONNECTION '{link}' PUBLICATION p WITH (create_slot = false); END $$",
        )
        self.assertEqual(self.sql("SELECT slot_name::text FROM pg_replication_slots UNION SELECT roname FROM pg_replication_origin"), [])

    def test_a_loop_over_the_schemas_finds_none_of_the_verifiers(self):
        self.assert_skipped(
            """DO $$ DECLARE name text; BEGIN
              FOR name IN SELECT nspname FROM pg_namespace WHERE nspname !~ '^(pg_|information_schema)' LOOP
                EXECUTE format('ALTER TABLE %I.users ADD note text', name);
              END LOOP;
            END $$;"""
        )


if __name__ == "__main__":
    unittest.main()
