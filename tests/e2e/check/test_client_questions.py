"""Each library is asked only about the changes that make it fail, and a rename discards no value of a client that writes both names."""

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
CLIENTS = {*RECORDS, "prisma", "hibernate", "flyway"}
ASKED = {
    "ALTER TABLE users DROP COLUMN seats;": {"prisma", "hibernate"},
    "ALTER TABLE users DROP COLUMN name;": {"prisma"},
    "UPDATE users SET age = 0 WHERE age IS NULL;\nALTER TABLE users ALTER age SET NOT NULL;": {"prisma", "hibernate"},
    "ALTER TABLE users ALTER city SET NOT NULL;": {"prisma"},
    "ALTER TABLE users ADD rank int;\nUPDATE users SET rank = 0;\nALTER TABLE users ALTER rank SET NOT NULL;": set(),
    "ALTER TYPE mood ADD VALUE 'fine';": {"prisma", "hibernate", "alembic", "rails"},
    "ALTER TABLE users ALTER name TYPE varchar(40);": CLIENTS - {"knex", "typeorm"},
}


class Questions(ProjectTest):
    def split(self, client, change):
        project = self.project()
        (project.root / "syzygy.toml").write_text(SETTINGS)
        (project.root / "pom.xml").write_text("spring-boot-starter-data-jpa" if client == "hibernate" else "hibernate-validator")
        name = "{}_change.sql" if client in RECORDS else "{}_change/migration.sql" if client == "prisma" else "V{}__change.sql"

        def write(number, text):
            file = project.dir / name.format(number)
            file.parent.mkdir(exist_ok=True)
            record = f"-- syzygy:captured {'0' * 16}\n-- syzygy:record {RECORDS[client].format(number)}\n\n" if client in RECORDS else ""
            file.write_text(record + text)

        author = Repository(project.root)
        write(1, BASE)
        author.commit()
        write(2, change)
        return author.run("syzygy split")

    def test_only_the_libraries_that_fail_are_asked(self):
        for change, asked in ASKED.items():
            for client in sorted(CLIENTS):
                with self.subTest(change, client=client):
                    run = self.split(client, change)
                    self.assertEqual((run.code, "?" in run.out), (65, True) if client in asked else (0, False), run.out + run.err)

    def test_any_other_client_is_told_of_the_null(self):
        self.ends(0, self.split("flyway", "ALTER TABLE users DROP COLUMN seats;"), "old code may read NULL", "--default seats=")

    def test_only_a_client_that_may_use_node_is_told_of_its_bigint(self):
        for client in ("rails", "knex"):
            run = self.split(client, "ALTER TABLE users ALTER age TYPE bigint;")
            self.assertEqual("node-postgres" in run.err, client == "knex", run.err)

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
        self.ends(0, project.run("split", "migrations/0002_change.sql", "--bridge-renames", DATABASE_URL=""))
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
        released = (Path(__file__).parents[1] / "fixtures/lenient_rename.steps").read_text()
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
