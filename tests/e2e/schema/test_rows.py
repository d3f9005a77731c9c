"""syzygy check --rows: when it connects, what it prints, and when it cannot know."""

import json

from tests.e2e.schema.project import POST, PRE, SchemaCase
from tests.e2e.support.site import nobody

TABLES = (
    PRE
    + """CREATE TABLE users (id int PRIMARY KEY, email text, age int);
INSERT INTO users VALUES (1, 'secret@example.com', -1), (2, 'secret@example.com', 5), (3, NULL, 5);
ALTER TABLE users ADD CONSTRAINT adult CHECK (age > 0) NOT VALID;
CREATE TABLE orders (id int, user_id int REFERENCES users ON DELETE CASCADE);
CREATE FUNCTION slow(n int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(600); RETURN true; END';"""
)
NOT_NULL = "ALTER TABLE users ALTER email SET NOT NULL;"


class RowsTest(SchemaCase):
    def setUp(self):
        super().setUp()
        self.migrations(TABLES)
        self.syzygy("migrate", "--local")
        self.commit()

    def checks(self, *texts, flags=()):
        """The count of each check, or why it is unknown."""
        self.migrations(TABLES, *texts)
        return self.results(*flags)

    def results(self, *flags):
        done = self.syzygy("check", "--rows", *flags, "--output", "json", code=None)
        self.assertNotIn("secret", done.stdout + done.stderr)
        return [check.get("rows", check.get("why")) for check in json.loads(done.stdout)["rows"]]

    def test_a_violation_fails_the_check_and_shows_its_query(self):
        self.migrations(TABLES, POST + "ALTER TABLE users VALIDATE CONSTRAINT adult;\nALTER TABLE users ALTER age SET NOT NULL;")
        lines = self.syzygy("check", "--rows", code=65, said=["1 constraint satisfied, 1 violated, 0 unknown"]).stdout.splitlines()
        [at] = [number for number, line in enumerate(lines) if "0002_m.sql:2:1: error: CHECK" in line and "1 row violates it" in line]
        self.assertEqual(self.sql(lines[at + 1]), [(1,)])
        self.syzygy("check", "--rows", "--output", "github", code=65, said=["line=2,title=ROWS_VIOLATE"])
        self.sql("UPDATE users SET age = 1")
        self.syzygy("check", "--rows", "--output", "markdown", said=["2 constraints satisfied"])

    def test_only_the_command_line_makes_it_connect(self):
        self.migrations(TABLES, POST + NOT_NULL)
        (self.root / "syzygy.toml").write_text(f'database = "postgresql://postgres@{nobody()}/none"\n')
        self.syzygy("check", SYZYGY_ROWS="true")
        self.syzygy("check", "--rows", code=66)

    def test_no_value_is_printed(self):
        self.assertEqual(self.checks("CREATE UNIQUE INDEX ON users (email);"), [2])
        self.assertEqual(self.checks("ALTER TABLE users ALTER email TYPE int USING email::int;"), ["the query failed with SQLSTATE 22P02"])
        self.syzygy("check", "--rows", code=65, said=["at least one row violates it"])

    def test_rows_that_the_expression_of_a_new_column_rejects(self):
        enum = "CREATE TYPE size AS ENUM ('5', '6');"
        for definition, fill, expected in (
            ("varchar(3)", "email", [2]),
            ("varchar(3)", "email WHERE id > 1", [1]),
            ("int", "email::int", ["the query failed with SQLSTATE 22P02"]),
            ("int", "100 / (age - 5) WHERE age <> 5", [0]),
            ("size", "age::text::size", [1]),
            ("bigint", "age", []),
            ("int", "1", []),
        ):
            with self.subTest(definition=definition, fill=fill):
                change = f"{PRE}{enum} ALTER TABLE users ADD copy {definition}; UPDATE users SET copy = {fill};"
                self.assertEqual(self.checks(change), expected)

    def test_earlier_writes_make_only_their_columns_unknown(self):
        self.assertEqual(
            self.checks("UPDATE users SET email = '';", NOT_NULL + "ALTER TABLE users ALTER age SET NOT NULL;"),
            ["migrations/0002_m.sql:1 writes column email first", 0],
        )
        self.assertEqual(
            self.checks("DELETE FROM users;", "ALTER TABLE orders ALTER id SET NOT NULL;"),
            ["migrations/0002_m.sql:1 may change any row first"],
        )

    def test_a_constraint_that_split_has_rewritten(self):
        self.migrations(TABLES, NOT_NULL)
        self.syzygy("split", "migrations/0002_m.sql")
        self.assertEqual(set(self.results()), {1})

    def test_the_default_that_split_gives_a_new_column(self):
        (self.root / "syzygy.toml").write_text("steps_files = true\n")
        self.migrations(TABLES, "ALTER TABLE users ADD plan text NOT NULL;")
        self.assertEqual(self.results(), [3])
        self.syzygy("split", "migrations/0002_m.sql", "--default", "plan='free'")
        self.syzygy("check", "--rows")
        self.migrations(TABLES, f"ALTER TABLE users ADD plan text NOT NULL;\nCREATE UNIQUE INDEX one ON users (plan);\n{NOT_NULL}")
        self.syzygy("split", "migrations/0002_m.sql", "--default", "plan=current_user", "--stage", "post_deploy")
        self.assertEqual(self.results(), [3, 1])
        self.syzygy("check", "--rows", code=65, said=[":2:1: error: unique key", ":3:1: error: NOT NULL"])

    def test_an_enum_that_is_replaced_through_text(self):
        applied = PRE + "CREATE TYPE state AS ENUM ('a', 'b'); CREATE TABLE t (s state); INSERT INTO t VALUES ('a'), ('b');"
        self.migrations(TABLES, applied)
        self.syzygy("migrate", "--local")
        replace = (
            'ALTER TABLE t ALTER s SET DATA TYPE text; DROP TYPE "public"."state"; CREATE TYPE "public"."state" AS ENUM (\'a\');'
            'ALTER TABLE t ALTER s SET DATA TYPE "public"."state" USING "s"::"public"."state";'
        )
        self.assertEqual(self.checks(applied, replace)[-1], 1)
        self.assertIn("first", self.checks(applied, "ALTER TYPE state RENAME VALUE 'b' TO 'c';" + replace)[-1])

    def test_a_constraint_is_followed_through_renames(self):
        renames = (
            "ALTER TABLE users RENAME age TO years; ALTER TABLE users RENAME CONSTRAINT adult TO grown; ALTER TABLE users RENAME TO people;"
        )
        self.assertEqual(self.checks(renames, "ALTER TABLE people VALIDATE CONSTRAINT grown;"), [1])
        unnamed = "ALTER TABLE users ADD CHECK (id > 2) NOT VALID;"
        self.assertEqual(self.checks(unnamed, "ALTER TABLE users VALIDATE CONSTRAINT users_id_check;"), [2])

    def test_the_stored_indexes_and_constraints_are_known(self):
        applied = PRE + (
            "CREATE UNIQUE INDEX by_id ON orders (id) INCLUDE (user_id); CREATE UNIQUE INDEX by_sum ON users ((id + 1)) WHERE email = 'none';"
            "INSERT INTO orders VALUES (1, NULL), (NULL, NULL), (NULL, NULL); ALTER TABLE orders ADD CONSTRAINT own FOREIGN KEY (id) REFERENCES users MATCH FULL NOT VALID;"
        )
        self.migrations(TABLES, applied)
        self.syzygy("migrate", "--local")
        for pending, expected in (
            ("ALTER INDEX by_id RENAME TO key; ALTER TABLE orders ADD PRIMARY KEY USING INDEX key;", [2]),
            ("CREATE UNIQUE INDEX IF NOT EXISTS by_id ON users (age);", []),
            ("DROP INDEX by_id; CREATE UNIQUE INDEX IF NOT EXISTS by_id ON users (age);", [2]),
            ("ALTER TABLE orders VALIDATE CONSTRAINT own; ALTER TABLE orders VALIDATE CONSTRAINT orders_user_id_fkey;", [0]),
            ("ALTER TABLE users ALTER email TYPE text USING lower(email);", [0, "the new type may change its values"]),
        ):
            with self.subTest(pending):
                self.assertEqual(self.checks(applied, pending), expected)

    def test_a_block_may_have_skipped_its_statements(self):
        guarded = "DO $$ BEGIN IF false THEN ALTER TABLE users ADD email text NOT NULL; END IF; END $$;"
        self.assertEqual(self.checks(guarded, NOT_NULL), [1])
        block = "DO $$ BEGIN ALTER TABLE users ADD CONSTRAINT c CHECK (id > 2) NOT VALID; END $$;"
        self.assertIn("its definition is unknown", self.checks(block, "ALTER TABLE users VALIDATE CONSTRAINT c;")[0])

    def test_a_doubtful_statement_hides_no_later_check(self):
        skipped = "DO $$ BEGIN IF false THEN {}; END IF; END $$;".format
        for pending, reason in (
            (
                "DO $$ BEGIN ALTER TABLE users ADD n text; END $$; ALTER TABLE users ADD IF NOT EXISTS n text NOT NULL DEFAULT '';"
                "ALTER TABLE users ALTER n SET NOT NULL;",
                "writes column n first",
            ),
            (skipped("ALTER TABLE users DROP CONSTRAINT adult") + "ALTER TABLE users ALTER age TYPE int USING 0;", "may change its values"),
            (
                "CREATE TYPE m AS ENUM ('b');"
                + skipped("ALTER TYPE m ADD VALUE 'a'")
                + "ALTER TABLE users ALTER email TYPE m USING email::m;",
                "defines m first",
            ),
        ):
            with self.subTest(pending):
                self.assertIn(reason, self.checks(pending)[-1])

    def test_statements_about_other_objects_hide_no_check(self):
        for pending, count in (
            ("ALTER TABLE IF EXISTS gone ADD email text NOT NULL DEFAULT ''; ALTER TABLE IF EXISTS gone RENAME TO users;" + NOT_NULL, 1),
            ("ALTER INDEX IF EXISTS gone RENAME TO k; CREATE UNIQUE INDEX IF NOT EXISTS k ON users (email);", 2),
            (
                "ALTER TABLE users DROP CONSTRAINT users_pkey CASCADE; ALTER TABLE orders ADD CONSTRAINT orders_user_id_fkey CHECK (id > 0) NOT VALID;"
                "ALTER TABLE orders VALIDATE CONSTRAINT orders_user_id_fkey;",
                0,
            ),
        ):
            with self.subTest(pending):
                self.assertEqual(self.checks(pending), [count])

    def test_an_index_is_in_the_schema_of_its_table(self):
        self.sql("CREATE SCHEMA app")
        self.env.update(DATABASE_URL=self.url() + "?search_path=app,public", SYZYGY_APPLICATION="app")
        self.migrations(first := PRE + "CREATE TABLE own ();")
        self.syzygy("migrate", "--local")
        self.migrations(
            first, "CREATE INDEX i ON public.users (email); DROP INDEX i; CREATE UNIQUE INDEX IF NOT EXISTS i ON public.users (email);"
        )
        self.assertEqual(self.results(), [2])

    def test_the_time_limit(self):
        [why] = self.checks(POST + "ALTER TABLE users ADD CHECK (slow(id));", flags=("--rows-timeout", "200ms"))
        self.assertIn("time limit", why)

    def test_hidden_rows(self):
        self.sql("GRANT USAGE ON SCHEMA syzygy TO reader; GRANT SELECT ON ALL TABLES IN SCHEMA syzygy TO reader")
        self.env["DATABASE_URL"] = self.url("reader")
        self.assertIn("permission denied", self.checks(POST + NOT_NULL)[0])
        self.sql("GRANT SELECT ON users TO reader")
        self.assertEqual(self.results(), [1])
        self.sql("ALTER TABLE users ENABLE ROW LEVEL SECURITY")
        self.assertIn("row-level security", self.results()[0])
        self.syzygy("check", "--rows", said=["1 unknown"])

    def test_a_role_with_another_search_path(self):
        self.sql("CREATE SCHEMA shop; CREATE TABLE shop.other ()")
        self.env.update(DATABASE_URL=self.url() + "?search_path=shop", SYZYGY_APPLICATION="shop")
        self.migrations(shop := PRE + "CREATE TABLE users (email text); INSERT INTO users VALUES (NULL), (NULL);")
        self.syzygy("migrate", "--local")
        self.migrations(shop, NOT_NULL)
        self.sql("GRANT USAGE ON SCHEMA syzygy TO reader; GRANT SELECT ON ALL TABLES IN SCHEMA syzygy, shop, public TO reader")
        self.env["DATABASE_URL"] = self.url("reader")
        self.assertIn("permission denied for schema shop", self.results()[0])
        self.sql("GRANT USAGE ON SCHEMA shop TO reader")
        self.assertEqual(self.results(), [2])

    def test_a_tool_step_may_write_anything(self):
        captured = "-- syzygy:captured 3f9a0c61d09e5b27\n-- syzygy:record versions id='{}'\n"
        self.migrations(TABLES, first := PRE + captured.format(1) + "CREATE TABLE versions (id text);")
        self.syzygy("migrate", "--local")
        self.sql("GRANT USAGE ON SCHEMA syzygy TO reader; GRANT SELECT ON ALL TABLES IN SCHEMA syzygy TO reader")
        self.env["DATABASE_URL"] = self.url("reader")  # which cannot read the tool's table
        tool = POST + captured.format(2) + "-- syzygy:tool because it reads table users\n"
        self.assertEqual(self.checks(first, tool, NOT_NULL), ["migrations/0003_m.sql may change any row first"])

    def test_an_expression_is_evaluated_only_for_the_rows_that_the_migration_would(self):
        numeric = "id > 3 OR id < 0 OR age > 9 OR age < -9"
        self.assertEqual(self.checks(f"CREATE UNIQUE INDEX ON users ((email::int)) WHERE {numeric};"), [0])
        self.assertEqual(self.checks(f"ALTER TABLE users ADD CHECK (NOT ({numeric}) OR email::int > 0);"), [0])

    def test_an_index_that_allows_one_row(self):
        self.assertEqual(self.checks("CREATE UNIQUE INDEX ON users ((true)) WHERE age = 5; CREATE UNIQUE INDEX ON users ((1));"), [2, 3])

    def test_a_change_to_rows_under_another_name_is_no_violation(self):
        applied = PRE + (
            "CREATE TABLE p (k int, v text) PARTITION BY LIST (k); CREATE TABLE p1 PARTITION OF p DEFAULT;"
            "INSERT INTO p VALUES (1, NULL), (1, 'b'); CREATE TYPE letter AS ENUM ('a');"
        )
        self.migrations(TABLES, applied)
        self.syzygy("migrate", "--local")
        for change, constraint in (
            ("DROP TABLE p1;", "ALTER TABLE p ALTER v SET NOT NULL;"),
            ("ALTER TABLE p ALTER v TYPE text USING 'a';", "ALTER TABLE p1 ALTER v SET NOT NULL;"),
            ("ALTER TYPE letter ADD VALUE 'b';", "ALTER TABLE p ALTER v TYPE letter USING v::letter;"),
            ("UPDATE users SET email = '';", "ALTER TABLE users ADD CHECK (users IS NOT NULL);"),
        ):
            with self.subTest(change):
                self.assertRegex(str(self.checks(applied, change, constraint)[-1]), "^migrations/0003_m.sql:1 .* first")

    def test_code_with_side_effects_or_a_new_definition_is_not_run(self):
        self.assertEqual(self.checks("ALTER TABLE users ADD CHECK (random() < 2);"), ["it calls the volatile function random"])
        self.assertEqual(self.checks(r'ALTER TABLE users ADD CHECK (U&"r\0061ndom"() < 2);'), ["it has a subquery or an escaped name"])
        replaced = "CREATE OR REPLACE FUNCTION slow(n int) RETURNS bool IMMUTABLE LANGUAGE sql AS 'SELECT true';"
        self.assertEqual(self.checks(replaced, "ALTER TABLE users ADD CHECK (slow(id));"), ["migrations/0002_m.sql:1 defines slow first"])
