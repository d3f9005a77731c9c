"""The old release starts before the script of `restore` runs. A recreated table has its keys and views by then, and nothing else has changed."""

import re
import signal

from .case import POST
from .test_drills import Drill

COUPONS = """CREATE TABLE coupons (id serial PRIMARY KEY, code text NOT NULL UNIQUE, name text, days int4range, EXCLUDE USING gist (days WITH &&));
CREATE UNIQUE INDEX by_name ON coupons (lower(name)) WHERE id > 0; INSERT INTO coupons (code, name) VALUES ('a', 'A');
"""
DROP_COUPONS = POST + "DROP TABLE coupons CASCADE;"
POSTS = """CREATE TABLE posts (id int PRIMARY KEY); ALTER TABLE posts ENABLE ROW LEVEL SECURITY; CREATE POLICY everyone ON posts USING (true);
CREATE TABLE takedowns (id int PRIMARY KEY, post int); INSERT INTO takedowns VALUES (1, 2); CREATE VIEW hidden AS SELECT post FROM takedowns;
CREATE POLICY direct ON posts AS RESTRICTIVE USING (id NOT IN (SELECT post FROM takedowns));
CREATE POLICY "By view" ON posts FOR UPDATE USING (id IN (SELECT post FROM hidden));
"""


class Keys(Drill):
    def assert_upserts_work(self):
        self.sql("INSERT INTO coupons (code) VALUES ('a') ON CONFLICT (code) DO NOTHING")
        self.sql("INSERT INTO coupons (code, name) VALUES ('b', 'a') ON CONFLICT (lower(name)) WHERE id > 0 DO NOTHING")
        self.assertEqual(self.sql("SELECT code FROM coupons"), [("a",)])

    def test_the_table_is_never_visible_without_its_keys(self):
        self.begin(COUPONS + "ALTER TABLE coupons REPLICA IDENTITY USING INDEX coupons_code_key;")
        self.migrate(DROP_COUPONS)
        self.restore("coupons", code=-signal.SIGKILL, SYZYGY_KILL_AT="restore.advanced:3")
        self.assert_upserts_work()
        self.assert_schema_is_back()
        self.assertNotIn("Not recreated", self.restore("coupons").out)

    def test_a_key_whose_name_is_taken_gets_another(self):
        self.begin(COUPONS)
        self.migrate(DROP_COUPONS)
        self.sql("CREATE TABLE offers (code text CONSTRAINT coupons_code_key UNIQUE); CREATE INDEX by_name ON offers (code)")
        self.assertNotIn("Not recreated", self.restore("coupons").out)
        self.assert_upserts_work()

    def test_a_table_that_the_newer_release_may_use_gets_no_key_or_view(self):
        self.begin(COUPONS + "CREATE VIEW codes AS SELECT code FROM coupons;")
        self.migrate(DROP_COUPONS)
        self.sql("CREATE TABLE coupons (id serial PRIMARY KEY, code text, name text, days int4range)")
        self.restore("coupons", "--as", "coupons_before")
        self.restore("coupons", "--into-existing", said=["UNIQUE (code)", "CREATE VIEW public.codes"])
        self.assertEqual(self.sql("INSERT INTO coupons (code) VALUES ('a') RETURNING to_regclass('codes')"), [(None,)])


class Views(Drill):
    def test_views_of_the_table_alone_return_with_their_own_grants(self):
        reader, stranger = self.role("reader"), self.role("stranger")
        self.begin(
            COUPONS + "CREATE VIEW codes WITH (security_barrier) AS SELECT code FROM coupons;"
            f"""CREATE VIEW "It's" AS SELECT id FROM codes JOIN coupons USING (code); GRANT SELECT ON codes TO {reader};"""
        )
        self.migrate(DROP_COUPONS)
        self.sql(f"ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO {stranger}")
        self.assertNotIn("Not recreated", self.restore("coupons").out)
        self.assert_schema_is_back()

    def test_other_views_wait_for_the_script(self):
        self.begin(
            COUPONS + "CREATE TABLE orders (code text); CREATE VIEW used AS SELECT id FROM coupons WHERE EXISTS (SELECT FROM orders);"
            "CREATE VIEW codes AS SELECT code FROM coupons; CREATE VIEW sorted AS SELECT code FROM codes ORDER BY 1;"
            "CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM coupons; CREATE VIEW own AS SELECT id FROM coupons;"
        )
        self.migrate(DROP_COUPONS)
        self.sql("CREATE VIEW codes AS SELECT 'newer' AS code")
        restored = self.restore("coupons")
        views = "SELECT relname FROM pg_class WHERE relkind IN ('v', 'm') AND relnamespace = 'public'::regnamespace ORDER BY 1"
        self.assertEqual((self.sql(views), self.sql("TABLE codes")), ([("codes",), ("own",)], [("newer",)]))
        self.run_script(restored)
        self.assert_schema_is_back()


class PoliciesOfOtherTables(Drill):
    def follow_notes(self, restored):
        self.run_script(restored)
        for statements in re.findall(r"after any script below: (.*?;)$", restored.out, re.DOTALL | re.MULTILINE):
            self.sql(statements)
        self.assert_schema_is_back()

    def test_those_that_went_with_a_table_are_named(self):
        self.begin(POSTS)
        self.migrate(POST + "DROP TABLE takedowns CASCADE;")
        self.sql("CREATE POLICY direct ON posts USING (false)")
        restored = self.restore("takedowns", said=["direct of table public.posts depended on takedowns and has been replaced"])
        self.assertEqual(self.sql("SELECT policyname, qual FROM pg_policies ORDER BY 1"), [("direct", "false"), ("everyone", "true")])
        self.follow_notes(restored)

    def test_those_that_went_with_a_column_are_named(self):
        self.begin(POSTS + "CREATE POLICY stays ON posts USING (id IN (SELECT id FROM takedowns));")
        self.migrate(POST + "ALTER TABLE takedowns DROP post CASCADE;")
        restored = self.restore("takedowns.post", said=["depended on takedowns.post and has been dropped"])
        self.assertNotIn("stays", restored.out)
        self.follow_notes(restored)
        self.assertNotIn("policy", self.restore("takedowns.post", "--into-existing").out)

    def test_one_that_went_with_a_function_is_named(self):
        self.begin(
            POSTS + "CREATE FUNCTION last_hidden() RETURNS int RETURN (SELECT max(post) FROM hidden);"
            "CREATE POLICY recent ON posts USING (id > last_hidden());"
        )
        self.migrate(POST + "DROP TABLE takedowns CASCADE;")
        self.restore("takedowns", said=["The policy recent of table public.posts"])
