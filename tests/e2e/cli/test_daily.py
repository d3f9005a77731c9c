"""Daily use: init in a large repository, a development database that does not exist yet, and split after a local run."""

import tomllib
import unittest

from ..support.project import Project, ProjectTest

LOCAL = ("migrate", "--local")
TABLE = "CREATE TABLE users (id int PRIMARY KEY, name text, fax text);\n"
MIXED = "ALTER TABLE users ADD COLUMN email varchar(80);\n-- syzygy:ignore dropped-data because it is unused\nALTER TABLE users DROP COLUMN fax;\n"


class Init(ProjectTest):
    def repository(self, *files):
        project = Project(self.site())
        project.dir.rmdir()
        for name in files:
            (project.root / name).parent.mkdir(parents=True, exist_ok=True)
            (project.root / name).write_text(TABLE if name.endswith(".sql") else "")
        return project

    def test_it_finds_migrations_anywhere(self):
        noise = ("node_modules/a/migrations/1_a.sql", "docker/init/01_roles.sql", "api/testdata/migrations/1_a.sql", "queries/users.sql")
        for directory, format_name, *files in (
            ("packages/db/prisma/migrations", "prisma", "20260101000000_a/migration.sql", "migration_lock.toml"),
            ("internal/database/migrations", "golang-migrate", "000001_a.up.sql", "000001_a.down.sql"),
            ("database/sql", "flyway", "V001__a.sql"),
            ("migrations/postgres", "plain", "0001_a.sql"),
            ("schema", "plain", "0001_a.sql"),
        ):
            with self.subTest(directory):
                project = self.repository(*noise, *(f"{directory}/{name}" for name in files))
                self.ends(0, project.run("init"))
                written = tomllib.loads((project.root / "syzygy.toml").read_text())
                self.assertEqual(written, {"dir": directory, "format": format_name, "steps_files": True})

    def test_it_asks_when_it_cannot_tell(self):
        for directories in (["migrations/postgres", "migrations/sqlite"], ["my docs/examples"]):
            with self.subTest(directories):
                project = self.repository(*(f"{directory}/0001_a.sql" for directory in directories))
                asked = self.ends(2, project.run("init"), *directories)
                self.assertFalse((project.root / "syzygy.toml").exists())
                self.ends(0, project.shell(self.suggestion(asked, "init --dir")), f"dir {directories[0]}")


class MissingDatabase(ProjectTest):
    def test_only_a_local_run_that_applies_creates_it(self):
        project = self.project(True, m0001_users=TABLE)
        project.env["DATABASE_URL"] += "-New"
        self.ends(66, project.run("list"), "does not exist")
        self.ends(66, project.run(*LOCAL, "--plan"), "does not exist")
        self.ends(66, project.run("migrate", *project.coordination()), "does not exist")
        self.ends(0, project.run(*LOCAL), "created PostgreSQL", "1 applied")
        self.assertEqual(project.sql("SELECT count(*) FROM users"), [(0,)])

    def test_a_role_that_may_not_create_it_is_told(self):
        project = self.project(True, m0001_users=TABLE)
        project.administer("CREATE ROLE modest LOGIN")
        url = project.env["DATABASE_URL"].replace("postgres@", "modest@") + "_new"
        self.ends(66, project.run(*LOCAL, DATABASE_URL=url), "could not be created: permission denied")


class SplitAfterLocalRun(ProjectTest):
    def test_the_database_follows_the_split_and_keeps_its_rows(self):
        for postgres, change in ((False, MIXED), (True, MIXED), (True, "ALTER TABLE users RENAME COLUMN fax TO email;\n")):
            with self.subTest(postgres=postgres, change=change):
                project = self.project(postgres, m0001_users=TABLE, m0002_change=change)
                self.ends(0, project.run(*LOCAL))
                project.sql("INSERT INTO users (id, email) VALUES (1, 'a')")
                dialect = "postgresql" if postgres else "sqlite"
                self.ends(0, project.run("split", "migrations/0002_change.sql", "--bridge-renames", "--dialect", dialect))
                project.site.write(m0100_notes="CREATE TABLE notes (id int);")
                self.ends(0, project.run(*LOCAL), "0002 was split after this database applied it", "1 applied")
                self.assertEqual({state for _, state in project.states()}, {"applied"})
                self.assertEqual(project.sql("SELECT email FROM users"), [("a",)])

    def test_a_migration_that_was_edited_before_the_split_is_not_recorded(self):
        project = self.project(True, m0001_users=TABLE, m0002_change=MIXED)
        self.ends(0, project.run(*LOCAL))
        project.site.write(m0002_change=MIXED + "ALTER TABLE users ADD COLUMN born date;\n")
        self.ends(0, project.run("split", "migrations/0002_change.sql"))
        self.ends(65, project.run(*LOCAL))
        self.assertEqual(project.states()[1:], [("0002", "changed"), ("0003", "pending")])

    def test_a_coordinated_database_is_not_changed(self):
        project = self.project(True, m0001_users=TABLE, m0002_change=MIXED)
        self.ends(0, project.run("migrate", *project.coordination()))
        self.ends(0, project.run("split", "migrations/0002_change.sql"))
        self.ends(65, project.run("migrate", *project.coordination()))
        self.ends(82, project.run(*LOCAL))
        self.assertEqual(project.states()[1:], [("0002", "changed"), ("0003", "pending")])


if __name__ == "__main__":
    unittest.main()
