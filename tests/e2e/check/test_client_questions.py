"""Each library is asked only about the changes that make it fail, and a rename discards no value of a client that writes both names."""

import json
from pathlib import Path

import psycopg

from ..support.project import ProjectTest
from ..support.repository import Repository

SETTINGS = 'dir = "migrations"\nsteps_files = true\n'
BASE = """CREATE TYPE mood AS ENUM ('ok');
CREATE TABLE users (id int PRIMARY KEY, seats int NOT NULL, name varchar(20) NOT NULL, age int, city text, feeling mood);
"""
RECORDS = {
    "rails": "schema_migrations version='{}'",
    "alembic": "alembic_version version_num='{}'",
    "knex": "knex_migrations name='{}'",
    "typeorm": "migrations name='{}' timestamp='1'",
}
BUILD_FILES = {
    "hibernate": ("pom.xml", "spring-boot-starter-data-jpa"),
    "jdbc": ("pom.xml", "hibernate-validator"),
    "go": ("go.mod", ""),
    "rust": ("Cargo.toml", ""),
}
CLIENTS = {*RECORDS, *BUILD_FILES, "prisma", "flyway"}
REJECT_NULL = {"prisma", "go", "rust"}
DROP = "ALTER TABLE users DROP COLUMN name;"
REQUIRE = "ALTER TABLE users ALTER city SET NOT NULL;"
NEW_VALUE = "ALTER TYPE mood ADD VALUE 'fine';"
RENAME = "ALTER TABLE users RENAME COLUMN city TO town;"
WIDEN = "ALTER TABLE users ALTER age TYPE bigint;"
ASKED = {
    "ALTER TABLE users DROP COLUMN seats;": {*REJECT_NULL, "hibernate"},
    DROP: REJECT_NULL,
    "UPDATE users SET age = 0 WHERE age IS NULL;\nALTER TABLE users ALTER age SET NOT NULL;": {*REJECT_NULL, "hibernate"},
    f"ALTER TABLE users ADD rank int;\n{REQUIRE}": REJECT_NULL,
    "ALTER TABLE users ADD rank int;\nUPDATE users SET rank = 0;\nALTER TABLE users ALTER rank SET NOT NULL;": set(),
    NEW_VALUE: {"prisma", "hibernate", "alembic", "rails", "rust"},
    "ALTER TABLE users ALTER name TYPE varchar(40);": CLIENTS - {"knex", "typeorm"},
    RENAME: {"knex"},
}
FIXTURES = Path(__file__).parents[1] / "fixtures"


class Questions(ProjectTest):
    def branch(self, client, change, severity="", base=BASE):
        project = self.project()
        (project.root / "syzygy.toml").write_text(f"{SETTINGS}steps_format = 2\n[lint.severity]\n{severity}\n")
        if client in BUILD_FILES:
            build_file, content = BUILD_FILES[client]
            (project.root / build_file).write_text(content)
        name = "{}_change.sql" if client in RECORDS else "{}_change/migration.sql" if client == "prisma" else "V{}__change.sql"

        def write(number, text):
            file = project.dir / name.format(number)
            file.parent.mkdir(exist_ok=True)
            record = f"-- syzygy:captured {'0' * 16}\n-- syzygy:record {RECORDS[client].format(number)}\n\n" if client in RECORDS else ""
            file.write_text(record + text)

        author = Repository(project.root)
        write(1, base)
        author.commit()
        write(2, change)
        return author

    def split(self, client, change, severity=""):
        return self.branch(client, change, severity).run("syzygy split")

    def test_only_the_libraries_that_fail_are_asked(self):
        for change, asked in ASKED.items():
            for client in sorted(CLIENTS):
                with self.subTest(change, client=client):
                    run = self.split(client, change)
                    self.assertEqual((run.code, "?" in run.out), (65, True) if client in asked else (0, False), run.out + run.err)

    def test_any_other_client_is_told_of_the_null(self):
        self.ends(0, self.split("flyway", "ALTER TABLE users DROP COLUMN seats;"), "old code may read NULL", "--default seats=")

    def test_a_severity_declares_what_the_application_tolerates(self):
        for client, change, severity, is_asked in [
            ("flyway", DROP, 'null-in-required-column = "warning"', True),
            ("flyway", REQUIRE, 'null-in-required-column = "error"', True),
            ("hibernate", REQUIRE, 'null-in-required-column = "error"', True),
            ("go", NEW_VALUE, 'new-enum-value = "error"', True),
            ("flyway", RENAME, 'rows-written-back = "error"', True),
            ("flyway", DROP, 'null-in-required-column = "note"', False),
            ("go", DROP, 'null-in-required-column = "off"', False),
            ("prisma", DROP, 'null-in-required-column = "off"', True),
            ("knex", RENAME, 'rows-written-back = "off"', False),
        ]:
            with self.subTest(change, client=client, severity=severity):
                run = self.split(client, change, severity)
                self.assertEqual((run.code, "?" in run.out), (65 if is_asked else 0, is_asked), run.out + run.err)

    def test_a_handwritten_migration_has_the_client_of_its_directory(self):
        author = self.branch("knex", "")
        (author.root / "migrations/2_change.sql").write_text(RENAME)
        self.ends(65, author.run("syzygy split"), "[rows-written-back]")

    def test_a_comment_answers_for_each_kind_of_helper_column(self):
        for change, flags in [
            ("{}" + RENAME, ""),
            ("{}" + WIDEN, "--stage post_deploy"),
            ("ALTER TABLE users ADD town text;\n{}UPDATE users SET town = upper(city);", "--fill follow"),
            ("ALTER TABLE users ADD town text;\n{}UPDATE users SET town = city;\nALTER TABLE users DROP city;", ""),
        ]:
            with self.subTest(change):
                asked = self.branch("knex", change.format("")).run(f"syzygy split {flags}")
                self.ends(65, asked, "can fail or be lost", "-- syzygy:ignore rows-written-back")
                answered = self.branch("knex", change.format("-- syzygy:ignore rows-written-back because we name them\n"))
                self.assertNotIn("rows-written-back", answered.must(f"syzygy split {flags}; syzygy check --strict"))

    def test_a_bigint_that_becomes_a_string_needs_a_stage(self):
        for client, stage in (("knex", "pre_deploy"), ("typeorm", "post_deploy")):
            author = self.branch(client, f"-- syzygy:ignore rewrite-type because it is small\n{WIDEN}", 'rows-written-back = "off"')
            for command in ("check", "split"):
                self.ends(65, author.run(f"syzygy {command}"), "one release sees both numbers and strings")
            author.must(f"syzygy split --stage {stage}; syzygy check --strict")
            last_step = (author.root / "migrations/2_change.steps").read_text().rpartition("-- syzygy:step ")[2]
            self.assertIn(stage, last_step.splitlines()[0])

    def test_drizzle_returns_strings_only_from_a_serial_column(self):
        for column, code in (("id", 65), ("age", 0)):
            project = self.project(
                m0000_base="CREATE TABLE t (id serial, age int);", m0001_wide=f"ALTER TABLE t ALTER {column} TYPE bigint;"
            )
            entries = [{"idx": n, "when": n + 1, "tag": tag, "breakpoints": True} for n, tag in enumerate(("0000_base", "0001_wide"))]
            (project.dir / "meta").mkdir()
            (project.dir / "meta/_journal.json").write_text(json.dumps({"dialect": "postgresql", "entries": entries}))
            (project.root / "syzygy.toml").write_text(SETTINGS)
            run = Repository(project.root).run("syzygy split migrations/0001_wide.sql")
            self.assertEqual((run.code, "Drizzle returns as a string" in run.err), (code, code != 0), run.err)

    def test_only_a_client_that_may_use_node_is_told_of_its_bigint(self):
        for client in ("rails", "go", "jdbc", "flyway"):
            run = self.split(client, WIDEN)
            self.assertEqual("node-postgres" in run.err, client == "flyway", run.err)

    def test_only_a_client_that_may_prepare_statements_is_told_to_reconnect(self):
        for record in ("", "-- syzygy:record knex_migrations name='2'\n"):
            base = f"{BASE}CREATE TABLE knex_migrations (name text);"
            project = self.project(True, m0001_base=base, m0002_change=record + "ALTER TABLE users ALTER name TYPE text;")
            self.ends(0, project.run("migrate", "--local", "--to", "0001"))
            self.assertEqual("RECONNECT" in self.ends(0, project.run("migrate", "--local")).err, not record)

    def test_a_restated_column_gets_no_note_about_null(self):
        alter = "ALTER TABLE users ALTER {} NOT NULL;\n".format
        for change, is_noted in ((alter("name DROP") + alter("name SET"), False), (alter("city DROP"), False), (alter("name DROP"), True)):
            self.assertEqual("may now see NULL" in self.branch("knex", change).run("syzygy lint").out, is_noted, change)

    def test_steps_from_before_these_questions_stay(self):
        base = f"{BASE}CREATE TABLE tokens (id serial);\nCREATE TABLE posts (id int, views int NOT NULL DEFAULT 0);"
        change = f"ALTER TABLE tokens RENAME TO sessions;\nALTER TABLE posts RENAME views TO visits;\n{WIDEN}\n{DROP}"
        author = self.branch("typeorm", change, 'null-in-required-column = "error"', base)
        released = (FIXTURES / "unasked_clients.steps").read_text()  # as 0.5.0 wrote them
        steps = author.root / "migrations/2_change.steps"
        steps.write_text(released)
        author.must("syzygy split")
        self.assertEqual(steps.read_text(), released)

    def test_a_serial_type_is_refused(self):
        self.ends(65, self.split("flyway", "ALTER TABLE users ALTER COLUMN id SET DATA TYPE bigserial;"), "write TYPE bigint")


class BothNames(ProjectTest):
    def renamed(self, definition, steps=""):
        types = "CREATE TYPE mood AS ENUM ('ok', 'bad', 'fine');\nCREATE DOMAIN amount AS int DEFAULT 7;\n"
        project = self.project(
            True,
            m0001_base=f"{types}CREATE TABLE t (id serial PRIMARY KEY, a {definition});",
            m0002_change="ALTER TABLE t RENAME COLUMN a TO b;",
        )
        (project.root / "syzygy.toml").write_text(SETTINGS)
        if steps:
            (project.dir / "0002_change.steps").write_text(steps)
        self.ends(0, project.run("split", "migrations/0002_change.sql", DATABASE_URL=""))
        self.ends(0, project.run("migrate", "--local", "--to", "0001"))
        self.ends(0, project.run("migrate", "--local", "--pre-deploy"))
        return project

    def stores(self, project, old, new, expected):
        self.assertEqual(project.sql(f"INSERT INTO t (a, b) VALUES ({old}, {new}) RETURNING a = {expected}, a = b"), [(True, True)])

    def rejects(self, project, old, new):
        with self.assertRaisesRegex(psycopg.Error, "were given different values"):
            project.sql(f"INSERT INTO t (a, b) VALUES ({old}, {new})")

    def test_a_value_other_than_the_constant_default_is_never_discarded(self):
        for definition, old, new in [
            ("varchar(9) NOT NULL DEFAULT 'it''s'", "'x'", "'y'"),
            ("char(4) DEFAULT ''", "'x'", "'y'"),
            ("bigint DEFAULT -1", "5", "6"),
            ("numeric(6, 2) DEFAULT 1.5", "5", "6"),
            ("real DEFAULT 0.1", "5", "6"),
            ("mood DEFAULT 'ok'", "'bad'", "'fine'"),
            ("amount", "5", "6"),
            ("jsonb DEFAULT '{}'", "'5'", "'6'"),
            ("varchar[] DEFAULT '{}'", "'{x}'", "'{y}'"),
            ("timestamptz(3) DEFAULT '2020-01-01'", "'2021-01-01'", "'2022-01-01'"),
            ("boolean DEFAULT false", "true", "false"),
        ]:
            with self.subTest(definition):
                project = self.renamed(definition)
                self.rejects(project, old, new)
                self.stores(project, "DEFAULT", old, old)
                self.stores(project, "NULL", new, new)
                self.stores(project, old, "NULL", old)

    def test_released_steps_stay(self):
        released = (FIXTURES / "lenient_rename.steps").read_text()
        project = self.renamed("int DEFAULT 1", released)
        self.assertEqual((project.dir / "0002_change.steps").read_text(), released)
        self.stores(project, "DEFAULT", "99", "99")

    def test_new_code_can_insert_under_any_later_default(self):
        project = self.renamed("int DEFAULT 1")
        for default in ("1.5", "-1.5", "1 + 1", "random()", "'3'::text::int", "'2'::real", "nextval('t_id_seq')", "2"):
            with self.subTest(default):
                project.sql(f"ALTER TABLE t ALTER a SET DEFAULT {default}")
                self.stores(project, "DEFAULT", "99", "99")
        self.rejects(project, "1", "99")
