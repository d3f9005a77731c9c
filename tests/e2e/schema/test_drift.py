"""syzygy drift: which steps it expects, what it leaves out, and what it needs from the database."""

import os
import sqlite3
from contextlib import closing

import psycopg

from tests.e2e.schema.project import POST, PRE, SchemaCase
from tests.e2e.support.postgres import SUPERUSER
from tests.e2e.support.replication import Image, Server, Standby

USERS = PRE + "CREATE TABLE users (id int PRIMARY KEY, name text, fax text);"


class DriftTest(SchemaCase):
    @classmethod
    def start_server(cls):
        image = Image()
        cls.addClassCleanup(image.close)
        return Server(image.data)

    def migrated(self, *texts):
        self.migrations(*texts)
        self.syzygy("migrate", "--local")

    def test_each_difference_is_listed_and_can_be_ignored(self):
        self.migrated(USERS + "CREATE INDEX users_name ON users (name);")
        self.sql(
            "DROP INDEX users_name; ALTER TABLE users ALTER name SET NOT NULL; CREATE TABLE old_1 (a int); GRANT SELECT ON users TO app"
        )
        self.assertEqual(
            self.syzygy("drift", "--ignore", "grant *", code=1).stdout,
            "unexpected table public.old_1\n"
            "changed column name on table public.users\n  expected: text\n  actual:   text NOT NULL\n"
            "missing index users_name on table public.users\n  expected: USING btree (name)\n"
            f"3 differences between PostgreSQL {self.database} at 127.0.0.1:{self.server.port} and its 1 applied migration (1 ignored)\n",
        )
        (self.root / "syzygy.toml").write_text('[drift]\nignore = ["table public.old_*", "index users_name", "* on table public.users"]\n')
        self.assertEqual(self.json("drift")["ignored"], 4)

    def test_deferred_and_pending_steps_are_not_drift(self):
        self.migrated(USERS)
        self.migrations(USERS, POST + "ALTER TABLE users DROP fax;", PRE + "CREATE TABLE orders (id int);")
        self.syzygy("migrate", "--local", "--pre-deploy")
        (self.root / "migrations/0004_m.sql").write_text("this is not SQL")
        self.assertEqual(self.drift(), [])
        self.sql("ALTER TABLE users DROP fax")
        self.assertEqual(self.drift(), ["missing column fax on table public.users"])

    def test_a_standby_and_a_role_that_reads_only_the_history(self):
        self.migrated(USERS + "CREATE SCHEMA private; CREATE VIEW private.names AS SELECT name FROM users;")
        self.sql("GRANT USAGE ON SCHEMA syzygy TO reader; GRANT SELECT ON ALL TABLES IN SCHEMA syzygy TO reader")
        self.sql("CREATE INDEX by_hand ON users (fax)")
        with closing(Standby(self.server)) as standby:
            standby.catch_up()
            found = self.drift("--database", self.url("reader", server=standby))
        self.assertEqual(found, ["unexpected index by_hand on table public.users"])

    def test_the_owner_schema_and_time_zone_of_the_database(self):
        self.administer("CREATE SCHEMA shop AUTHORIZATION deployer")
        self.sql(f"GRANT CREATE ON DATABASE {self.database} TO deployer; ALTER DATABASE {self.database} SET TimeZone = 'Asia/Tokyo'")
        self.env["DATABASE_URL"] = self.url("deployer") + "?search_path=shop"
        self.migrated("CREATE TABLE t (at timestamptz DEFAULT '2020-01-01'); GRANT SELECT ON t TO deployer;")
        self.assertEqual(self.drift(), [])
        self.assertEqual(self.drift("--database", self.url(SUPERUSER)), [])

    def test_a_migration_creates_the_schema_of_its_role(self):
        self.sql(f"GRANT CREATE ON DATABASE {self.database} TO deployer")
        self.env["DATABASE_URL"] = self.url("deployer")
        self.migrated(PRE + "CREATE SCHEMA AUTHORIZATION deployer; CREATE TABLE t ();")
        self.assertEqual(self.drift(), [])

    def test_default_privileges_and_current_user_are_those_of_the_role_that_migrates(self):
        self.administer(f"ALTER DATABASE {self.database} OWNER TO deployer")
        self.administer(setup := "ALTER DEFAULT PRIVILEGES FOR ROLE deployer GRANT SELECT ON TABLES TO app;")
        (self.root / "setup.sql").write_text(setup)
        path = f"{os.path.dirname(self.server.program('initdb'))}:{os.environ['PATH']}"
        self.env.update(DATABASE_URL=self.url("deployer"), SYZYGY_SCRATCH="", SYZYGY_SETUP_FILE="setup.sql", PATH=path)
        self.migrated(USERS + "CREATE POLICY own ON users TO CURRENT_USER USING (true);")
        self.administer("GRANT INSERT ON users TO postgres")
        self.assertEqual(self.drift("--database", self.url(SUPERUSER)), ["unexpected grant postgres on table public.users"])

    def test_a_role_without_access_is_advised_only_to_read(self):
        self.migrated(USERS)
        advice = self.syzygy("drift", "--database", self.url("reader"), code=66).stderr.splitlines()[-1]
        self.assertNotIn("INSERT", advice)
        self.sql(advice)
        self.assertEqual(self.drift("--database", self.url("reader")), [])

    def test_settings_that_are_easily_missed(self):
        self.env["DATABASE_URL"] = self.url(SUPERUSER)  # who alone may create a foreign-data wrapper
        self.migrated(
            """CREATE SEQUENCE s; CREATE TABLE t (a int, b int); CREATE INDEX i ON t ((a + b)); CREATE STATISTICS x ON a, b FROM t;
            CREATE AGGREGATE total (int) (sfunc = int4pl, stype = int); CREATE TYPE r AS RANGE (subtype = text);
            CREATE FOREIGN DATA WRAPPER w; CREATE SERVER far FOREIGN DATA WRAPPER w; CREATE FOREIGN TABLE f (a int) SERVER far;"""
        )
        self.administer(
            """ALTER SEQUENCE s SET UNLOGGED; ALTER INDEX i ALTER 1 SET STATISTICS 5; ALTER STATISTICS x SET STATISTICS 5;
            CREATE OR REPLACE AGGREGATE total (int) (sfunc = int4pl, stype = int, parallel = safe);
            DROP TYPE r; CREATE TYPE r AS RANGE (subtype = text, subtype_opclass = text_pattern_ops);
            ALTER FOREIGN TABLE f ALTER a OPTIONS (column_name 'b')"""
        )
        kinds = [difference.split()[1] for difference in self.drift()]
        self.assertEqual(kinds, ["aggregate", "option", "sequence", "index", "statistics", "type"])

    def test_the_guard_and_another_tools_history_are_left_out(self):
        (self.root / "migrations/1_users.sql").write_text(
            "-- +goose Up\nCREATE TABLE users (id int);\nGRANT SELECT ON goose_db_version TO app;\n"
        )
        self.syzygy("migrate", "--local")
        self.syzygy("guard", "install", "--database", self.url(SUPERUSER), "--reason", "test")
        self.assertEqual(self.drift(), [])
        self.assertNotIn("goose", self.syzygy("schema").stdout)

    def test_the_servers_own_version_of_a_column_is_left_out(self):
        """PostgreSQL 15.20 keeps one. It is planted here, so that earlier servers test this too."""
        self.migrated(USERS)
        self.administer("UPDATE pg_attribute SET attoptions = '{pg_attver=7}' WHERE attrelid = 'users'::regclass AND attnum > 0")
        self.assertEqual(self.drift(), [])

    def test_what_an_unfinished_step_changes_is_not_compared(self):
        self.migrated(USERS)
        self.sql("INSERT INTO users VALUES (1, 'a'), (2, 'a')")
        half = "-- syzygy:no-transaction\nCREATE TABLE half (id int);\nCREATE UNIQUE INDEX CONCURRENTLY names ON users (name);\nDROP TABLE half;"
        self.migrations(USERS, PRE + half)
        self.syzygy("migrate", "--local", code=80)
        self.sql("ALTER TABLE users DROP fax")
        with self.assertRaises(psycopg.errors.UniqueViolation):
            self.sql("CREATE UNIQUE INDEX CONCURRENTLY leftover ON users (name)")
        report = self.json("drift", code=1)
        self.assertEqual([one["subject"] for one in report["differences"]], ["column fax on table public.users"])
        self.assertEqual(report["unfinished"], ["0002"])
        self.assertIn("public.leftover", report["invalid_indexes"])

    def test_a_locked_table_is_an_error(self):
        self.migrated(USERS + "CREATE VIEW names AS SELECT name FROM users;")
        with self.server.connect(self.database) as holder:
            holder.execute("BEGIN; LOCK users")
            self.assertEqual(self.json("drift", "--lock-timeout", "10ms", code=66)["error"]["reason"], "DATABASE_BUSY")

    def test_an_unknown_expectation_is_an_error_and_not_drift(self):
        self.migrated(USERS, "SELECT 1;")
        self.sql("UPDATE syzygy.history SET content = '' WHERE step = '0002'")  # as if it had been applied with each text below
        skipped = "DO $$ BEGIN CREATE TABLE t (); ALTER ROLE reader SET work_mem = '1MB'; END $$;"
        for texts, reason in (
            ((USERS,), "STEP_UNKNOWN"),
            ((USERS + " ", "SELECT 1;"), "STEP_CHANGED"),
            ((USERS, "CREATE EXTENSION not_installed;"), "MIGRATION_FAILED"),
            ((USERS, skipped), "STATEMENT_SKIPPED"),
        ):
            with self.subTest(reason):
                self.migrations(*texts)
                self.assertEqual(self.json("drift", code=65)["error"]["reason"], reason)

    def test_what_an_administrator_has_created_is_in_the_setup_file(self):
        self.sql(setup := "CREATE EXTENSION citext;")
        self.migrated("CREATE TABLE users (email citext);")
        self.syzygy("drift", code=65, said=["--setup-file"])
        (self.root / "setup.sql").write_text(setup)
        self.assertEqual(self.drift("--setup-file", "setup.sql"), [])

    def test_squashed_and_repeatable_migrations(self):
        directory = self.root / "migrations"
        (directory / "V1__users.sql").write_text("CREATE TABLE users (id int);")
        for column in ("1", "2"):
            (directory / "R__view.sql").write_text(f"CREATE OR REPLACE VIEW v AS SELECT {column} AS n;")
            self.syzygy("migrate", "--local")
        self.assertEqual(self.drift(), [])
        (directory / "V1__users.sql").rename(directory / "V2__squash.sql")
        self.syzygy("history", "mark-applied", "2", "--requires", "1", "--reason", "squash")
        self.assertEqual(self.drift(), [])

    def test_a_missing_sqlite_file_is_an_error(self):
        self.use_sqlite()
        self.migrations(USERS)
        self.syzygy("drift", code=66, said=["app.db does not exist"])

    def test_a_pragma_lasts_as_long_as_in_migrate(self):
        self.use_sqlite()
        tables = "CREATE TABLE {0} (id int PRIMARY KEY); CREATE TABLE of_{0} (id int REFERENCES {0});"
        rename = "-- syzygy:no-transaction\nPRAGMA foreign_keys = OFF; ALTER TABLE {0} RENAME TO old_{0};"
        self.migrated("PRAGMA legacy_alter_table = ON;" + tables.format("a") + tables.format("b"), rename.format("a"), rename.format("b"))
        self.assertEqual(self.drift(), [])

    def test_sqlite(self):
        self.use_sqlite()
        self.migrated(
            "CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT NOT NULL DEFAULT 'a', age INT, CHECK (age >= 0));"
            "CREATE INDEX users_name ON users (name); CREATE VIRTUAL TABLE texts USING fts5(body);"
        )
        with closing(sqlite3.connect(self.root / "app.db")) as database:
            rebuild = 'DROP TABLE users; CREATE TABLE new ("id" integer primary key, age int, -- moved\n [name] text {}, check(age>=0));'
            rebuild += "ALTER TABLE new RENAME TO users; CREATE {} INDEX users_name ON users(name)"
            database.executescript(rebuild.format("not null default 'a'", ""))
            self.assertEqual(self.drift(), [])
            database.executescript(rebuild.format("not null default 'A'", "UNIQUE") + "; DROP TABLE texts; CREATE VIEW v AS SELECT 1")
        self.assertEqual(
            self.drift(),
            ["missing table texts", "changed column name on table users", "changed index users_name on table users", "unexpected view v"],
        )
