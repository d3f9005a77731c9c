"""The night after a wrong drop. Each drill types only what the messages print, and ends with the schema that it began with."""

import re
from decimal import Decimal

import psycopg

from .case import POST, REFUSED, DroppedTest

SCHEMA = """
SELECT format('%s.%s %s %s %s %s', attrelid::regclass, attname, format_type(atttypid, atttypmod), attnotnull, pg_get_expr(adbin, adrelid), attacl)
FROM pg_attribute JOIN pg_class c ON c.oid = attrelid LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'v') AND attnum > 0 AND NOT attisdropped
UNION ALL SELECT format('%s %s %s %s %s %s', relname, relrowsecurity, relreplident, reloptions, pg_get_viewdef(oid), pg_get_indexdef(oid))
  || ARRAY(SELECT a::text FROM aclexplode(relacl) a WHERE grantee <> relowner ORDER BY 1)::text
  FROM pg_class WHERE relnamespace = 'public'::regnamespace
UNION ALL SELECT conname || pg_get_constraintdef(oid) FROM pg_constraint WHERE connamespace = 'public'::regnamespace
UNION ALL SELECT pg_get_triggerdef(oid) || pg_get_functiondef(tgfoid) FROM pg_trigger WHERE NOT tgisinternal
UNION ALL SELECT p::text FROM pg_policies p UNION ALL SELECT p::text FROM pg_publication_tables p ORDER BY 1"""
TEAMS = """CREATE TABLE people (id int PRIMARY KEY, team int); INSERT INTO people VALUES (1, 1), (2, 2), (3, NULL), (4, NULL);
CREATE TABLE teams (id serial PRIMARY KEY, name text NOT NULL UNIQUE CHECK (name <> ''), lead int REFERENCES people ON DELETE SET NULL,
  founder int REFERENCES people ON DELETE CASCADE);
INSERT INTO teams (name, lead, founder) VALUES ('a', 3, 1), ('b', 1, 1), ('c', 1, 3), ('d', 1, 4);
ALTER TABLE people ADD FOREIGN KEY (team) REFERENCES teams;
"""


class Drill(DroppedTest):
    def begin(self, setup):
        self.migrate(setup)
        self.schema = self.sql(SCHEMA)

    def assert_schema_is_back(self):
        self.assertEqual(self.sql(SCHEMA), self.schema)

    def follow_all(self, ended, command):
        return [self.ends(0, self.app.shell(line)) for line in re.findall(f"syzygy {command}.*", ended.err)]


class Drills(Drill):
    def test_a_required_column(self):
        self.begin(
            "CREATE TABLE users (id int PRIMARY KEY, plan text NOT NULL DEFAULT 'free' CHECK (plan <> ''), fax text NOT NULL UNIQUE);"
            "CREATE INDEX by_plan ON users (plan); CREATE VIEW plans AS SELECT plan, fax FROM users;"
            "CREATE VIEW paying AS SELECT * FROM plans WHERE plan <> 'free'; INSERT INTO users VALUES (1, 'pro', '1');"
        )
        self.migrate(POST + "ALTER TABLE users DROP plan CASCADE;")
        self.sql("INSERT INTO users VALUES (2, '2')")
        restored = self.restore("users.plan")
        self.assertEqual(self.sql("SELECT indisvalid FROM pg_index WHERE indexrelid = 'by_plan'::regclass"), [(True,)])
        self.sql("INSERT INTO users (id, fax) VALUES (3, '3')")
        self.run_script(restored)
        self.assert_schema_is_back()
        self.assertEqual(self.sql("SELECT plan FROM plans ORDER BY fax"), [("pro",), ("free",), ("free",)])

    def test_a_table_with_foreign_keys_in_both_directions(self):
        anon = self.role("anon")
        self.admin(f"SET client_min_messages = error; CREATE PUBLICATION feed; ALTER PUBLICATION feed OWNER TO {self.owner}")
        self.begin(
            TEAMS + "CREATE VIEW roster WITH (security_barrier) AS SELECT name FROM teams; CREATE INDEX ON teams (lead);"
            "CREATE FUNCTION tidy() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.name := lower(NEW.name); RETURN NEW; END';"
            "CREATE TRIGGER tidy BEFORE INSERT ON teams FOR EACH ROW EXECUTE FUNCTION tidy();"
            "ALTER TABLE teams REPLICA IDENTITY FULL; ALTER PUBLICATION feed ADD TABLE teams;"
        )
        self.migrate(POST + "DROP TABLE teams CASCADE; DROP FUNCTION tidy;")
        self.sql(f"DELETE FROM people WHERE id = 3; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO {anon}")
        restored = self.restore("teams", said=["3 rows will be restored", "refer to a deleted row: 1"])
        self.sql("DELETE FROM people WHERE id = 4")
        self.run_script(restored)
        self.assert_schema_is_back()
        self.sql("INSERT INTO teams (name) VALUES ('E')")
        self.assertEqual(self.sql("SELECT id, name, lead FROM teams ORDER BY id"), [(1, "a", None), (2, "b", 1), (5, "e", None)])

    def test_a_lossy_type_change(self):
        self.configure("steps_files = true")
        self.begin("CREATE TABLE items (id int PRIMARY KEY, price numeric(8, 2)); INSERT INTO items VALUES (1, 9.5), (2, 3.25), (3, 1.1);")
        change = "ALTER TABLE items ALTER price TYPE int;"
        self.write(change)
        self.ends(0, self.run_cli("split", "migrations/0002_m.sql", "--stage", "post_deploy"))
        self.migrate(change)
        self.sql("UPDATE items SET price = 7 WHERE id = 3")
        self.restore("items.price", code=REFUSED, said=["pass --into-existing"])
        self.run_script(self.restore("items.price", "--into-existing", code=REFUSED))
        self.run_script(self.restore("items.price", "--into-existing", said=["2 values will be restored", "and stay: 1"]))
        self.assert_schema_is_back()
        self.assertEqual(self.sql("SELECT price FROM items ORDER BY id"), [(Decimal("9.5"),), (Decimal("3.25"),), (7,)])

    def test_a_truncated_table_whose_keys_were_issued_again(self):
        self.begin(
            "CREATE TABLE tags (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, word text); INSERT INTO tags (word) VALUES ('a'), ('b');"
        )
        self.migrate(POST + "TRUNCATE tags RESTART IDENTITY;")
        self.sql("INSERT INTO tags (word) VALUES ('c')")
        self.run_script(self.restore("tags", "--into-existing", code=REFUSED))
        self.restore("tags", "--into-existing")
        self.assert_schema_is_back()
        self.sql("INSERT INTO tags (word) VALUES ('d')")
        self.assertEqual(self.sql("SELECT * FROM tags ORDER BY id"), [(1, "a"), (2, "b"), (3, "c"), (4, "d")])

    def test_truncated_tables_that_refer_to_each_other(self):
        self.begin(TEAMS)
        rows = "SELECT p::text FROM people p UNION ALL SELECT t::text FROM teams t ORDER BY 1"
        before = self.sql(rows)
        self.migrate(POST + "TRUNCATE teams CASCADE;")
        self.restore("people", "--into-existing", said=["restored with them, because they refer to it: teams"])
        self.restore("teams", "--into-existing", said=["has been restored already"])
        self.assert_schema_is_back()
        self.sql("BEGIN; INSERT INTO teams (name) VALUES ('e'); ROLLBACK")
        self.assertEqual((self.sql(rows), self.states()), (before, ["restored"] * 2))


class Scripts(Drill):
    def test_rows_of_the_newer_release_do_not_stop_the_script(self):
        self.begin(
            TEAMS + "ALTER TABLE people ADD code text; UPDATE people SET code = id;"
            "ALTER TABLE people ALTER code SET NOT NULL, ADD CHECK (code IS NOT NULL OR id < 9);"
        )
        self.migrate(POST + "ALTER TABLE people DROP code;")
        restored = self.restore("people.code")
        self.sql("INSERT INTO people (id) VALUES (9)")
        self.run_script(restored)
        with self.assertRaises(psycopg.errors.CheckViolation):
            self.sql("INSERT INTO people (id) VALUES (10)")

    def test_dropped_tables_that_refer_to_each_other_return_in_either_order(self):
        self.begin(TEAMS + "CREATE VIEW members AS SELECT name, people.id FROM people JOIN teams ON teams.id = team;")
        for order in (("teams", "people"), ("people", "teams")):
            self.migrate(POST + "DROP TABLE people, teams CASCADE;")
            for restored in [self.restore(name) for name in order]:
                self.run_script(restored)
            self.assert_schema_is_back()
            self.assertEqual(self.sql("SELECT count(*) FROM members"), [(2,)])

    def test_a_revert_names_the_restores_in_an_order_that_works(self):
        create = "CREATE TABLE zones (id int PRIMARY KEY); ALTER TABLE areas ADD zone int REFERENCES zones;"
        self.begin(f"CREATE TABLE areas (id int PRIMARY KEY); {create} INSERT INTO zones VALUES (7); INSERT INTO areas VALUES (1, 7);")
        self.migrate(f"ALTER TABLE areas DROP zone; DROP TABLE zones;\n-- syzygy:down\n{create}")
        reverted = self.ends(0, self.run_cli("migrate", "--local", "--revert-to", "0001"))
        self.restore("areas.zone", "--into-existing", code=REFUSED, said=["first run: syzygy dropped restore zones --into-existing"])
        self.follow_all(reverted, "dropped restore")
        self.assert_schema_is_back()
        self.assertEqual(self.sql("SELECT * FROM areas"), [(1, 7)])
