"""What depends on a statement's constants, on the triggers that it fires, and on publications."""

import unittest

from tests.e2e.verify.project import PRE, VerifyCase

LOGINS = """CREATE TABLE logins (org text, realm int, deleted boolean, state text, data jsonb, age int);
CREATE UNIQUE INDEX live ON logins (org) WHERE deleted = false;
CREATE UNIQUE INDEX open ON logins (realm) WHERE state IN ('new', 'open');
CREATE UNIQUE INDEX keyed ON logins ((data->>'key'));"""
ORDERS = """CREATE TABLE orders (id int, total int);
CREATE TABLE history (op text, LIKE orders);
CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS $$ DECLARE why text; BEGIN {}; RETURN NULL; END $$;
CREATE TRIGGER keep AFTER INSERT OR DELETE ON orders FOR EACH ROW EXECUTE FUNCTION keep();"""
BROKEN = [("broken-query", "0002", 2)]


class Constants(VerifyCase):
    def test_an_exported_upsert_needs_its_partial_or_expression_index(self):
        upserts = {
            "live": "INSERT INTO logins (org) VALUES ($1) ON CONFLICT (org) WHERE deleted = $2 DO NOTHING",
            "open": "INSERT INTO logins (realm) VALUES ($1) ON CONFLICT (realm) WHERE state IN ($2, $3) DO UPDATE SET age = $4",
            "keyed": "INSERT INTO logins (data) VALUES ($1) ON CONFLICT ((data->>$2)) DO NOTHING",
        }
        flags = self.exported(*((text, "web", 1) for text in upserts.values()))
        self.migrations(LOGINS, PRE + "".join(f"DROP INDEX {index};\n" for index in upserts))
        findings = self.report(*flags, code=1)["findings"]
        self.assertEqual([(one["line"], one["query"]) for one in findings], list(enumerate(upserts.values(), 2)))
        self.migrations(LOGINS, PRE + "CREATE UNIQUE INDEX alive ON logins (org) WHERE deleted = false; DROP INDEX live;")
        self.assertEqual(self.found(*flags), [])

    def test_a_sql_workload_is_planned_with_its_constants_and_reported_without(self):
        self.migrations(LOGINS, "DROP INDEX open;\nDROP INDEX keyed;")
        flags = self.queries("SELECT 1 FROM logins WHERE state = 'new' AND realm = 1", "SELECT 1 FROM logins WHERE data->>'key' = 'hunter'")
        self.assertEqual(self.found(*flags), [("lost-index", "0002", 1), ("lost-index", "0002", 2)])
        self.assertNotIn("hunter", self.verify(*flags).stdout)

    def test_a_wider_column_under_a_repeated_constant_is_harmless(self):
        self.migrations(LOGINS, PRE + "ALTER TABLE logins ALTER age TYPE bigint;")
        report = "SELECT CASE WHEN age < $1 THEN $2 ELSE $3 END, count(*) FROM logins GROUP BY CASE WHEN age < 18 THEN 'a' ELSE 'b' END"
        self.assertEqual(self.found(*self.exported((report, "web", 1))), [])


class Effects(VerifyCase):
    def test_a_trigger_that_copies_by_position_needs_the_new_column(self):
        flags = self.queries("INSERT INTO orders (id) VALUES (1)", "UPDATE orders SET total = 1")
        for copy in ("INSERT INTO history SELECT TG_OP, NEW.*", "INSERT INTO history VALUES ('I', (NEW).*) RETURNING op INTO why"):
            with self.subTest(copy):
                self.migrations(ORDERS.format(copy), PRE + "ALTER TABLE orders ADD note text;")
                self.assertEqual(self.found(*flags, code=1), BROKEN)
        self.migrations(ORDERS.format(copy), PRE + "ALTER TABLE orders ADD note text; ALTER TABLE history ADD note text;")
        self.assertEqual(self.found(*flags), [])

    def test_a_published_table_needs_a_replica_identity(self):
        tables = "CREATE TABLE orders (id int PRIMARY KEY); CREATE TABLE events (id int); CREATE PUBLICATION feed FOR TABLE orders;"
        flags = self.queries("DELETE FROM events", "UPDATE orders SET id = 1", "INSERT INTO events VALUES (1)")
        for change in ("ALTER PUBLICATION feed ADD TABLE events;", "ALTER TABLE orders REPLICA IDENTITY NOTHING;"):
            with self.subTest(change):
                self.migrations(tables, PRE + change)
                self.assertEqual(self.found(*flags, code=1), BROKEN)


if __name__ == "__main__":
    unittest.main()
