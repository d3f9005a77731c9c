"""syzygy schema, and the file that migrate --local updates and check compares."""

from tests.e2e.schema.project import DOWN, PRE, SHOP, SchemaCase
from tests.e2e.support.postgres import SUPERUSER
from tests.e2e.support.site import nobody

USERS = PRE + "CREATE TABLE users (id serial PRIMARY KEY, name varchar(9) NOT NULL CHECK (name IN ('a', 'b')));"
USERS_TEXT = """
schema public
  grant PUBLIC USAGE

table public.users
  column id integer NOT NULL DEFAULT nextval('public.users_id_seq'::regclass)
  column name character varying(9) NOT NULL
  constraint users_name_check CHECK (name::text = ANY (ARRAY['a'::text, 'b'::text]))
  constraint users_pkey PRIMARY KEY (id)
  sequence users_id_seq AS integer OWNED BY id
"""


class SchemaFileTest(SchemaCase):
    def setUp(self):
        super().setUp()
        (self.root / "syzygy.toml").write_text('schema_file = "schema.txt"\n')
        self.file = self.root / "schema.txt"
        self.env["XDG_CACHE_HOME"] = str(self.root / "cache")
        self.major = self.sql("SELECT current_setting('server_version_num')::int / 10000")[0][0]

    def test_the_text(self):
        self.migrations(USERS)
        self.assertTrue(self.syzygy("schema").stdout.endswith(f"# Database: PostgreSQL {self.major}\n{USERS_TEXT}"))

    def test_a_dump_of_the_migrations_has_the_same_text(self):
        self.env["DATABASE_URL"] = self.url(SUPERUSER)  # who alone may create a foreign-data wrapper
        self.migrations(SHOP)
        self.syzygy("migrate", "--local", said=["updated schema.txt"])
        self.migrations(self.dump(self.database, "--schema-only", "--no-owner", "--exclude-schema=syzygy"))
        self.assertEqual(self.syzygy("schema").stdout, self.file.read_text())

    def test_check_fails_until_the_file_is_current(self):
        self.migrations(USERS)
        self.syzygy("schema", "--write")
        self.commit()
        self.file.write_bytes(self.file.read_bytes().replace(b"\n", b"\r\n"))
        self.syzygy("check")
        self.migrations(USERS, "ALTER TABLE users ADD age int;" + DOWN + "ALTER TABLE users DROP age;")
        [problem] = self.json("check", code=65)["problems"]
        self.assertEqual((problem["reason"], problem["file"], problem["line"]), ("SCHEMA_FILE_OUTDATED", "schema.txt", 8))
        self.syzygy(*problem["message"].rpartition(" syzygy ")[2].split())
        self.syzygy("check")

        self.syzygy("migrate", "--local")
        self.sql("CREATE TABLE by_hand ()")
        self.migrations(USERS, "ALTER TABLE users ADD age bigint;" + DOWN + "ALTER TABLE users DROP age;")
        self.syzygy("redo")
        self.assertIn("column age bigint", self.file.read_text())
        self.syzygy("check")

    def test_a_local_run_replays_only_after_a_change(self):
        def replays():
            done = self.syzygy("migrate", "--local", "--scratch", f"postgresql://postgres@{nobody()}/postgres")
            return "schema.txt was not updated" in done.stderr

        self.migrations(USERS)
        self.syzygy("migrate", "--local", said=["updated schema.txt"])
        current = self.file.read_text()
        self.assertFalse(replays())

        self.file.write_text(current.replace("users", "people"))
        self.assertTrue(replays())
        self.syzygy("migrate", "--local", said=["updated schema.txt"])
        self.assertFalse(replays())

        self.migrations(USERS, "ALTER TABLE users ADD age int;")
        self.assertTrue(replays())
        self.syzygy("migrate", "--local", said=["updated schema.txt"])  # although nothing is pending

        (self.root / "setup.sql").write_text("CREATE TABLE shared ();")
        self.env["SYZYGY_SETUP_FILE"] = "setup.sql"
        self.assertTrue(replays())

    def test_a_migration_that_fails_is_a_problem_of_the_branch(self):
        self.migrations(USERS)
        self.commit()
        self.migrations(USERS, "\nALTER TABLE users ADD age no_such_type;")
        [problem] = self.json("check", code=65)["problems"]
        self.assertEqual((problem["reason"], problem["line"]), ("MIGRATION_FAILED", 2))

    def test_only_the_schema_command_changes_the_version(self):
        self.migrations(USERS)
        self.syzygy("schema", "--write")
        current = self.file.read_text()
        self.file.write_text(older := current.replace(f"PostgreSQL {self.major}", "PostgreSQL 13"))
        self.commit()
        self.syzygy("check", code=2, said=["but schema.txt has version 13"])
        self.syzygy("migrate", "--local", said=["schema.txt was not updated"])
        self.assertEqual(self.file.read_text(), older)
        self.syzygy("schema", "--write")
        self.assertEqual(self.file.read_text(), current)

    def test_another_file_is_never_replaced(self):
        self.migrations(USERS)
        self.file.write_text("notes\n")
        self.syzygy("schema", "--write", code=2, said=["was not written by syzygy schema"])
        self.syzygy("migrate", "--local", said=["was not written by syzygy schema"])
        self.assertEqual(self.file.read_text(), "notes\n")

    def test_the_file_says_that_the_migrations_are_for_sqlite(self):
        self.env["DATABASE_URL"] = "sqlite:app.db"
        self.migrations(PRE + "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT);")
        self.syzygy("schema", code=65, said=['dialect = "sqlite"'])
        self.syzygy("migrate", "--local", said=["updated schema.txt"])
        self.commit()
        self.syzygy("check")
        self.syzygy("schema", "--write", said=["is up to date"])

    def test_sqlite(self):
        self.use_sqlite()
        self.migrations('CREATE TABLE "User" (id INTEGER PRIMARY KEY, a TEXT, UNIQUE (a)) STRICT;', 'CREATE INDEX i ON "User" (a);')
        self.syzygy("migrate", "--local")
        self.assertEqual(
            self.file.read_text().split("\n", 1)[1],
            "# Database: SQLite\n\ntable user strict\n  column a text\n  column id integer primary key\n  constraint unique (a)\n"
            "  index i on user (a)\n",
        )
        self.migrations("-- syzygy:no-transaction\nATTACH 'other.db' AS other;")
        self.syzygy("schema", code=65, said=["it would open another database"])
        self.assertFalse((self.root / "other.db").exists())
