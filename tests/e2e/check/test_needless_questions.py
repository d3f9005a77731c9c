"""What `split` and `check` can decide themselves, each beside a neighbour that still needs a person."""

import unittest

from ..support.steps import SECOND_FORMAT, StepsTest

BASE = """\
CREATE TABLE settings (key text PRIMARY KEY, value text);
CREATE TABLE roles (id serial PRIMARY KEY, name varchar(20) UNIQUE);
CREATE TABLE aliases (name text PRIMARY KEY, short text UNIQUE);
CREATE TABLE folders (name text PRIMARY KEY, parent text REFERENCES folders);
CREATE TABLE tags (name text PRIMARY KEY);
CREATE UNIQUE INDEX ON tags (lower(name));
CREATE TABLE member (id int PRIMARY KEY, token text);
CREATE MATERIALIZED VIEW totals AS SELECT id, count(*) AS n FROM member GROUP BY id;
CREATE UNIQUE INDEX totals_id ON totals (id);
"""
FIRST_LATE = ("--stage", "1=post_deploy", "--stage", "2=pre_deploy")


class NeedlessQuestions(StepsTest):
    settings = SECOND_FORMAT

    def tried(self, project, sql, *flags):
        for old in project.root.glob("migrations/0002*"):
            old.unlink()
        (project.root / "migrations/0002_change.sql").write_text(sql)
        return project.run("split", *flags)

    def test_rows_with_different_keys_change_places(self):
        project = self.started(base=BASE)
        for earlier, later, code in (
            ("DELETE FROM settings WHERE key IN ('a', 'b')", "INSERT INTO settings VALUES ('c', '1')", 0),
            ("DELETE FROM settings s WHERE s.key = 'a'", "UPDATE settings SET value = '1' WHERE key = 'c' AND value = '0'", 0),
            ("DELETE FROM roles WHERE name = 'a'", "INSERT INTO roles (name) SELECT n FROM (VALUES ('b')) v (n)", 0),
            ("DELETE FROM settings WHERE key IN ('a', 'b')", "INSERT INTO settings VALUES ('b', '1')", 65),
            ("DELETE FROM settings WHERE key = 'a' OR value = ''", "INSERT INTO settings VALUES ('c', '')", 65),
            ("DELETE FROM settings WHERE key = 'a'", "UPDATE settings SET key = 'a' WHERE key = 'c'", 65),
            ("DELETE FROM settings WHERE key = 'a'", "INSERT INTO settings SELECT 'c', count(*) FROM settings", 65),
            ("DELETE FROM roles WHERE name = 'a'", "INSERT INTO roles VALUES (1, 'b')", 65),
            ("DELETE FROM aliases WHERE name = 'a'", "INSERT INTO aliases VALUES ('b', 'x')", 65),
            ("DELETE FROM folders WHERE name = 'a'", "DELETE FROM folders WHERE name = 'b'", 65),
            ("DELETE FROM tags WHERE name = 'a'", "INSERT INTO tags VALUES ('A')", 65),
        ):
            with self.subTest(earlier=earlier, later=later):
                self.ends(code, self.tried(project, f"{earlier};\n{later};\n", *FIRST_LATE))

    def test_a_copy_concerns_only_the_rows_that_it_reads(self):
        project = self.started(base=BASE)
        copy = (
            "UPDATE member SET token = (SELECT value FROM settings WHERE key = 'a') WHERE id = 1;\nDELETE FROM settings WHERE key = '{}';\n"
        )
        stages = ("--stage", "1=pre_deploy", "--stage", "2=post_deploy")
        self.ends(0, self.tried(project, copy.format("b"), *stages))
        self.ends(65, self.tried(project, copy.format("a"), *stages), "copy-loses-writes")

    def test_every_statement_of_one_shape_counts_during_a_hold(self):
        project = self.started(base=BASE)
        deletes = "".join(f"DELETE FROM settings WHERE key = 'k{number}';\n" for number in range(9))
        (project.root / "migrations/0002_old.sql").write_text("-- syzygy:stage post_deploy\n" + deletes)
        for key, code in (("k8", 65), ("k9", 0)):
            (project.root / "migrations/0003_new.sql").write_text(f"INSERT INTO settings VALUES ('{key}') ON CONFLICT DO NOTHING;")
            self.assertNotIn("stages_after", self.ends(code, project.run("migrate", "--local", "--pre-deploy")).err)

    def test_seeds_of_constants_have_a_stage(self):
        project = self.started(base=BASE)
        for sql, code in (
            ("INSERT INTO settings VALUES ('a', '1') ON CONFLICT DO NOTHING", 0),
            ("INSERT INTO settings SELECT * FROM (VALUES ('a', '1')) v ON CONFLICT (key) DO NOTHING", 0),
            ("INSERT INTO tags SELECT 'a' WHERE NOT EXISTS (SELECT FROM tags WHERE name = 'a')", 0),
            ("INSERT INTO settings VALUES ('a', '1') ON CONFLICT (key) DO UPDATE SET value = '1'", 65),
            ("INSERT INTO tags SELECT token FROM member ON CONFLICT DO NOTHING", 65),
        ):
            with self.subTest(sql):
                self.ends(code, self.tried(project, sql + ";"))

    def test_newly_inferred_stages_leave_the_hash_of_a_whole_plan(self):
        project = self.project(True)
        for name, sql in (
            ("0001_a", "CREATE TABLE t (k text primary key);"),
            ("0002_b", "INSERT INTO t VALUES ('a') ON CONFLICT DO NOTHING;"),
            ("0003_c", "SELECT pg_column_size(1); CREATE TABLE u (a int);"),
        ):
            (project.root / f"migrations/{name}.sql").write_text(sql + "\n")
        released = "4f23dfb9fc3aa06aae78e117f3bf39b0b25e4108dba05131075bf9051c72a3f9"  # by 0.8.0, which knows only the first stage
        self.ends(0, project.run("plan", "migrations", "--target", "t", "--dialect", "postgresql", "--output", "json"), released)

    def has_hash(self, released, *later, settings=""):
        """`released` is what 0.8.0 computes."""
        project = self.project(True)
        (project.root / "syzygy.toml").write_text('dir = "migrations"\n' + settings)
        for number, sql in enumerate(("CREATE TABLE t (k text primary key);", *later), 1):
            (project.root / f"migrations/000{number}_a.sql").write_text(sql + "\n")
        self.ends(0, project.run("plan", "migrations", "--target", "t", "--dialect", "postgresql", "--output", "json"), released)

    def test_a_newly_known_function_leaves_the_hash_of_later_migrations(self):
        released = "89323372e8afac1fd264ad3583ded13b4701f885dc991e3f31e578ba24e6babc"
        self.has_hash(released, "SELECT pg_column_size(1);", "DROP VIEW IF EXISTS v; CREATE VIEW v AS SELECT k FROM t;")

    def test_a_newly_known_function_leaves_the_hash_of_a_staged_data_change(self):
        released = "89c26ab2486bb489f8e0105b8276ebe191261d904d10f90b2d4e039572173e50"
        self.has_hash(released, "SELECT pg_column_size(1); UPDATE t SET k = 'a';", settings='[stages]\ndata = "post_deploy"\n')

    def test_a_newly_known_function_leaves_the_hash_of_an_own_functions_call(self):
        own = "CREATE FUNCTION f() RETURNS void LANGUAGE plpgsql AS 'BEGIN PERFORM hashtextextended(''a'', 0); END';"
        self.has_hash("57fc75a5426965ff49b3df6c3042bbd1d10f113b3f0178f7540cea441d6ab4c4", own, "SELECT f();")
        self.has_hash("b503cdebae3db3fc42b483cbb6e7628b1886417a983aba2b4442dfccab7dc357", own + " DO 'BEGIN PERFORM f(); END';")
        late = '[stages.function]\nf = "post_deploy"\n'
        self.has_hash("f702290a954e7191c706215ea6dfd4ccd8f19d55c35bd4a4cd96c43f322619b8", own, "SELECT f();", settings=late)

    def test_an_own_function_with_a_builtin_name_has_the_stage_of_its_body(self):
        released = "a1a0138a304e3d0d575b37000b06858b639bacbffd3251f1d356fa773df618f3"  # the call is post-deploy
        self.has_hash(released, "CREATE FUNCTION strip() RETURNS void LANGUAGE sql AS 'DROP TABLE t';", "SELECT strip();")

    def test_defining_a_function_calls_nothing(self):
        project = self.started(base=BASE)
        sql = """\
ALTER TABLE member ADD COLUMN role_id int;
ALTER TABLE member ADD FOREIGN KEY (role_id) REFERENCES roles;
CREATE FUNCTION audit() RETURNS void LANGUAGE plpgsql AS $$ BEGIN PERFORM log_event(pg_trigger_depth()); END $$;
"""
        self.ends(0, self.tried(project, sql))
        self.ends(65, self.tried(project, sql + "SELECT audit();"))

    def test_a_materialized_view_is_swapped_in(self):
        project = self.started(base=BASE)
        sql = """\
-- syzygy:stage pre_deploy
CREATE MATERIALIZED VIEW totals_next AS SELECT id, count(token) AS n FROM member GROUP BY id;
DROP INDEX totals_id;
DROP MATERIALIZED VIEW totals;
ALTER MATERIALIZED VIEW totals_next RENAME TO totals;
CREATE UNIQUE INDEX totals_id ON totals (id);
"""
        self.ends(0, self.tried(project, sql))
        self.ends(0, project.run("migrate", "--local", "--pre-deploy"))
        project.sql("REFRESH MATERIALIZED VIEW CONCURRENTLY totals")

    def test_a_cleanup_casts_to_the_enum_that_is_replaced(self):
        # The code that keeps the changed rows has the word "member" too, and must not be taken for a user of that table.
        base = "CREATE TYPE way AS ENUM ('mail', 'fax');\nCREATE TABLE member (id int PRIMARY KEY, ways way[]);"
        project = self.started(base=base)
        project.sql("INSERT INTO member VALUES (1, '{mail,fax}')")
        sql = """\
-- syzygy:ignore-file prepared-result-type because the driver retries
UPDATE member SET ways = array_remove(ways, 'fax'::way) WHERE 'fax' = ANY (ways);
CREATE TYPE way_new AS ENUM ('mail');
ALTER TABLE member ALTER COLUMN ways TYPE way_new[] USING (ways::text::way_new[]);
ALTER TYPE way RENAME TO way_old;
ALTER TYPE way_new RENAME TO way;
DROP TYPE way_old;
"""
        self.ends(0, self.tried(project, sql, "--stage", "post_deploy"))
        self.ends(0, project.run("migrate", "--local"))
        self.assertEqual(project.sql("SELECT ways::text FROM member"), [("{mail}",)])

    def test_a_truncate_gets_one_question(self):
        ended = self.tried(self.started(base=BASE), "TRUNCATE settings, tags;", "--stage", "post_deploy")
        self.assertEqual((ended.out + ended.err).count("[truncate]"), 1)
        self.ends(65, ended, "tables settings, tags")

    def test_a_conversion_that_suits_one_release_gets_the_recipe(self):
        project = self.started(base=BASE)
        self.ends(65, self.tried(project, "UPDATE member SET token = md5(token);"), "take three releases: read both forms")
        self.ends(65, project.run("check"), "take three releases: read both forms")


if __name__ == "__main__":
    unittest.main()
