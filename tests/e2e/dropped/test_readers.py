"""A copy shows no role what its step has hidden, and fails the dump of no role that could dump the database."""

import subprocess

import psycopg

from ..support.processes import BOUND
from .case import DROP_FAX, FAILED, OUTSIDE, POST, USERS, DroppedTest

WIPE = "UPDATE users SET fax = NULL WHERE id > 0;\n"
ORDERS = "CREATE TABLE orders (id int PRIMARY KEY, user_id int REFERENCES users ON DELETE CASCADE); INSERT INTO orders VALUES (1, 1);\n"
TOKENS = """CREATE TABLE tokens (email text PRIMARY KEY, token text, uses int CHECK (uses < 1000));
INSERT INTO tokens SELECT 'user' || i || '@example.com', 'k7Qx' || i, i FROM generate_series(100, 299) i;
"""


class ReadersTest(DroppedTest):
    def reads(self, role, query):
        """None if the role may not."""
        with self.postgres.connect(self.database, role) as connection:
            try:
                return connection.execute(query).fetchall()
            except psycopg.errors.InsufficientPrivilege:
                return None

    def readable(self, role):
        """The copies of which the role sees a row."""
        return sorted(",".join(copy["objects"]) for copy in self.copies() if self.reads(role, f"TABLE syzygy_dropped.{copy['copy']}"))

    def grant_schema(self, schema, role):
        self.sql(f"GRANT USAGE ON SCHEMA {schema} TO {role}")
        for kind in "TABLES", "SEQUENCES":
            self.sql(f"GRANT SELECT ON ALL {kind} IN SCHEMA {schema} TO {role}")

    def assert_dumps(self, role):
        program = self.postgres.program("pg_dump")
        done = subprocess.run([program, self.url_of(role)], capture_output=True, text=True, timeout=BOUND)
        self.assertEqual(done.returncode, 0, done.stderr)


class Copies(ReadersTest):
    def test_what_a_step_revokes_is_not_readable_in_its_copy(self):
        analyst, clerk = self.role("analyst"), self.role("clerk")
        self.migrate(USERS + ORDERS + f"GRANT SELECT ON users TO {analyst}, {clerk};")
        self.migrate(POST + f"REVOKE SELECT ON users FROM {analyst}; GRANT SELECT (id) ON users TO {analyst};" + WIPE)
        self.assertEqual((self.readable(analyst), self.readable(clerk)), ([], ["users"]))
        self.sql(f"GRANT SELECT ON users TO {analyst}; UPDATE users SET fax = '1'")
        self.migrate(POST + f"REVOKE SELECT ON users FROM {analyst};" + DROP_FAX)
        self.assertEqual((self.readable(analyst), self.readable(clerk)), ([], ["users", "users.fax"]))

    def test_a_later_migration_of_the_same_run_revokes_them_too(self):
        analyst = self.role("analyst")
        self.migrate(USERS + f"GRANT SELECT ON users TO {analyst};")
        self.app.site.write(
            m0002_m=POST + WIPE, m0003_m="ALTER TABLE users DROP name;", m0004_m=POST + f"REVOKE ALL ON users FROM {analyst};"
        )
        self.ends(0, self.run_cli("migrate", "--local"))
        self.assertEqual((len(self.copies()), self.readable(analyst)), (2, []))

    def test_a_grant_of_the_step_does_not_reveal_the_rows_that_it_has_deleted(self):
        analyst = self.role("analyst")
        self.migrate(USERS)
        self.migrate(POST + f"DELETE FROM users WHERE id = 1; GRANT SELECT ON users TO {analyst};")
        self.assertEqual((len(self.copies()), self.readable(analyst)), (1, []))

    def test_a_log_needs_every_table_that_it_has(self):
        analyst = self.role("analyst")
        self.migrate(USERS + ORDERS + f"GRANT SELECT ON users TO {analyst};")
        self.migrate(POST + "DELETE FROM users;")
        self.assertEqual((self.kept(), self.readable(analyst)), ([("orders,users", 4)], []))

    def test_a_dropped_table_is_left_to_those_who_read_its_whole_schema(self):
        analyst, backup, late = self.role("analyst"), self.role("backup"), self.role("late")
        self.migrate(USERS + ORDERS + f"GRANT SELECT ON orders TO {analyst}, {backup}; GRANT SELECT ON users TO {backup}, {late};")
        self.migrate("DROP TABLE orders;")
        self.assertEqual([self.readable(role) for role in (analyst, backup, late)], [[], ["orders"], []])

    def test_row_security_that_the_step_enables_also_hides_the_copy(self):
        auditor = self.role("auditor")
        self.admin(f"GRANT pg_read_all_data TO {auditor}")
        self.migrate(USERS)
        self.migrate(POST + "ALTER TABLE users ENABLE ROW LEVEL SECURITY;" + DROP_FAX)
        self.assertEqual((len(self.copies()), self.readable(auditor)), (1, []))

    def test_a_role_that_dumps_through_two_groups_still_dumps_after_every_kind_of_step(self):
        backup, people, sales = self.role("backup"), self.role("people"), self.role("sales")
        self.admin(f"GRANT {people}, {sales} TO {backup}")
        self.migrate(USERS + ORDERS + f"GRANT SELECT ON users, users_id_seq TO {people}; GRANT SELECT ON orders TO {sales};")
        self.grant_schema("syzygy", people)
        self.assert_dumps(backup)
        for text in (
            POST + "UPDATE users SET name = upper(name);",
            POST + "DELETE FROM users WHERE id = 1;",
            POST + "-- syzygy:no-transaction\nUPDATE users SET name = lower(name);",
            POST + "-- syzygy:backfill\nUPDATE users SET fax = '0' WHERE id > 0;",
            DROP_FAX,
        ):
            self.migrate(text)
            self.assert_dumps(backup)
        self.restore("0003", "--partial")
        self.assert_dumps(backup)
        self.migrate("DROP TABLE orders;")
        self.assert_dumps(backup)
        self.assertEqual(self.readable(sales), [])

    def backup_role(self):
        backup = self.role("backup")
        self.migrate(USERS + ORDERS)
        for schema in "public", "syzygy":
            self.grant_schema(schema, backup)
        return backup

    def test_a_newer_table_that_awaits_its_grants_does_not_cost_the_backup_a_copy(self):
        backup = self.backup_role()
        for text in POST + "DELETE FROM orders; INSERT INTO orders VALUES (2, 1);", "DROP TABLE orders;", "CREATE TABLE notes (id int);":
            self.migrate(text)
            self.grant_schema("public", backup)
            self.assert_dumps(backup)
        self.assertEqual(self.readable(backup), ["orders", "orders"])

    def test_the_copy_of_a_rebuilt_table_returns_to_the_readers_that_get_its_successor(self):
        backup, analyst, late = self.backup_role(), self.role("analyst"), self.role("late")
        self.grant_schema("public", analyst)
        self.migrate(POST + "CREATE TABLE fresh AS SELECT id FROM orders; DROP TABLE orders; ALTER TABLE fresh RENAME TO orders;")
        self.assertEqual([self.readable(role) for role in (backup, analyst)], [[], []])
        for role in backup, late:
            self.grant_schema("public", role)
        self.ends(0, self.run_cli("migrate", "--local"))
        self.assert_dumps(backup)
        self.assertEqual([self.readable(role) for role in (backup, analyst, late)], [["orders"], [], []])
        self.sql(f"REVOKE ALL ON ALL TABLES IN SCHEMA syzygy_dropped FROM {backup}")
        self.ends(0, self.run_cli("migrate", "--local"))
        self.assertEqual(self.readable(backup), [])
        self.restore("orders", "--as", "orders_before")
        self.assertEqual(self.sql("TABLE orders_before"), [(1, 1)])

    def test_a_grant_on_a_copy_does_not_stop_drop_role(self):
        self.admin(f"ALTER ROLE {self.owner} CREATEROLE")
        forms = (
            "REVOKE ALL ON users FROM {0}; DROP ROLE {0};",
            OUTSIDE + "REVOKE ALL ON users FROM {0}; DROP ROLE {0};",
            "DO $$ BEGIN REVOKE ALL ON users FROM {0}; EXECUTE 'DROP ROLE ' || '{0}'; END $$;",
            "DELETE FROM users WHERE id = 2; REVOKE ALL ON users FROM {0}; DROP USER {0};" + DROP_FAX,
        )
        clerk, leaving = self.role("clerk"), [f"leaving{i}_{self.database}" for i in range(len(forms))]
        creations = "".join(f"CREATE ROLE {role};" for role in leaving)
        self.migrate(USERS + creations + f"GRANT SELECT ON users TO {clerk}, {', '.join(leaving)};")
        self.migrate(POST + "DELETE FROM users WHERE id = 1;")
        for form, role in zip(forms, leaving, strict=True):
            self.migrate(POST + form.format(role))
            self.assertEqual(self.sql(f"SELECT to_regrole('{role}')"), [(None,)])
        self.migrate(POST + f"DO $$ BEGIN IF false THEN DROP ROLE {clerk}; END IF; END $$;")
        self.assertEqual(self.readable(clerk), ["users", "users", "users.fax"])


class Backfills(ReadersTest):
    def visible(self, role):
        """All that the role can see of the table of backfills."""
        columns = [
            name for (name,) in self.sql("SELECT attname FROM pg_attribute WHERE attrelid = 'syzygy.backfill'::regclass AND attnum > 0")
        ]
        return str([self.reads(role, f'SELECT "{name}" FROM syzygy.backfill') for name in columns])

    def test_a_reader_of_the_history_sees_neither_a_key_nor_a_value(self):
        reader, late = self.role("reader"), self.role("late")
        self.migrate(TOKENS)
        self.grant_schema("syzygy", reader)
        text = POST + "-- syzygy:backfill\nUPDATE tokens SET uses = uses * 4 WHERE uses < 300;"
        self.migrate(text, "--batch-rows", "50", code=FAILED, said=["k7Qx250"])
        self.assertNotRegex(self.visible(reader), "example.com|k7Qx")
        for command in ("backfill", "status"), ("list",):
            self.ends(0, self.run_cli(*command, DATABASE_URL=self.url_of(reader)))
        self.ends(0, self.run_cli("backfill", "status"), 'constraint "tokens_uses_check"')

        self.sql("ALTER TABLE tokens DROP CONSTRAINT tokens_uses_check")
        self.migrate(text, said=["resuming"])
        self.assertEqual(self.sql("SELECT min(uses), max(uses) FROM tokens"), [(400, 1196)])
        self.grant_schema("syzygy", late)
        self.assertNotRegex(self.visible(late), "example.com|k7Qx")
