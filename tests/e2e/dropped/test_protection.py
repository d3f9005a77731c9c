"""No restore lets a role read or change a value that it could not before."""

import psycopg

from .case import DROP_FAX, POST, REFUSED, USERS, DroppedTest

NOTES = "CREATE TABLE notes (id int PRIMARY KEY, author text);"
PRIVATE = "ALTER TABLE users ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON users USING (name = 'ann');"


class Protection(DroppedTest):
    def setUp(self):
        super().setUp()
        self.anon = self.role("anon")

    def seen(self, query):
        try:
            with psycopg.connect(self.url_of(self.anon)) as connection:
                return [value for (value,) in connection.execute(query).fetchall()]
        except psycopg.errors.InsufficientPrivilege:
            return []

    def test_a_recreated_table_needs_its_row_security(self):
        self.sql(f"ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO {self.anon}")
        self.migrate(
            NOTES + "INSERT INTO notes VALUES (1, 'ann'), (2, 'bob'); ALTER TABLE notes ENABLE ROW LEVEL SECURITY;"
            "CREATE POLICY own ON notes USING (author = 'ann');"
        )
        self.migrate("DROP TABLE notes;")
        self.sql(NOTES + "CREATE POLICY own ON notes USING (true); CREATE POLICY other ON notes USING (id > 0)")
        refused = self.restore("notes", "--into-existing", code=REFUSED, said=["ENABLE ROW LEVEL SECURITY"])
        self.assertEqual(self.sql("SELECT count(*) FROM notes"), [(0,)])
        self.run_script(refused)
        self.restore("notes", "--into-existing")
        self.assertEqual(self.seen("SELECT id FROM notes"), [1])

    def test_wider_grants_on_the_table_or_the_column_are_refused(self):
        self.migrate(USERS)
        self.migrate(DROP_FAX)
        self.sql(f"GRANT SELECT ON users TO {self.anon}")
        self.run_script(self.restore("users.fax", code=REFUSED, said=["REVOKE SELECT ON public.users"]))
        self.sql("ALTER TABLE users ADD fax text; GRANT SELECT (fax) ON users TO PUBLIC")
        self.run_script(self.restore("users.fax", "--into-existing", code=REFUSED, said=["REVOKE SELECT (fax)"]))
        self.restore("users.fax", "--into-existing")
        self.assertEqual(self.seen("SELECT fax FROM users"), [])

    def test_a_policy_that_was_added_is_refused_but_not_a_renamed_column(self):
        self.migrate(USERS + PRIVATE + f"GRANT SELECT ON users TO {self.anon};")
        self.migrate(DROP_FAX)
        self.sql("ALTER TABLE users RENAME name TO nick; CREATE POLICY everyone ON users USING (true)")
        refused = self.restore("users.fax", code=REFUSED, said=["DROP POLICY everyone"])
        self.assertNotIn("POLICY own", refused.err)
        self.run_script(refused)
        self.restore("users.fax")
        self.assertEqual(self.seen("SELECT fax FROM users"), ["111"])

    def test_a_restrictive_policy_returns_before_the_values_of_its_column(self):
        self.migrate(
            USERS + f"GRANT SELECT ON users TO {self.anon}; ALTER TABLE users ENABLE ROW LEVEL SECURITY;"
            "CREATE POLICY anyone ON users USING (true); CREATE POLICY listed ON users AS RESTRICTIVE USING (fax = '333');"
        )
        self.migrate(POST + "ALTER TABLE users DROP fax CASCADE;")
        self.run_script(self.restore("users.fax", code=REFUSED, said=["with --into-existing"]))
        self.restore("users.fax", "--into-existing")
        self.assertEqual(self.seen("SELECT fax FROM users"), ["333"])

    def test_a_table_that_was_closed_since_stays_closed(self):
        self.migrate(USERS + PRIVATE + f"GRANT SELECT ON users TO {self.anon};")
        self.migrate(POST + "TRUNCATE users;")
        self.sql("DROP POLICY own ON users")
        self.run_script(self.restore("users", "--into-existing"))
        self.assertEqual((self.seen("SELECT id FROM users"), len(self.faxes())), ([], 3))
