"""Local development: init, new, migrate --local, list and redo."""

import os
import tomllib
import unittest

from ..support.processes import BOUND, wait_until
from ..support.project import Project, ProjectTest
from ..support.site import nobody

USERS = "CREATE TABLE users (id int, fax text);\n-- syzygy:down\nDROP TABLE users;\n"
NOTES = "CREATE TABLE notes (id int);\n-- syzygy:down\nDROP TABLE notes;\n"
DROP_FAX = "ALTER TABLE users DROP COLUMN fax;\n-- syzygy:down\nALTER TABLE users ADD COLUMN fax text;\n"
LOCAL = ("migrate", "--local")


class Start(ProjectTest):
    def empty(self) -> Project:
        project = Project(self.site())
        project.dir.rmdir()
        return project

    def test_every_format_from_an_empty_folder(self) -> None:
        help_text = " ".join(self.empty().run("init", "--help").out.split())
        formats = help_text.split("Migration format: ")[1].split(" [detected]")[0].replace(" or ", ", ").split(", ")
        self.assertLessEqual({"plain", "drizzle", "atlas", "prisma"}, set(formats))
        for name in formats:
            with self.subTest(name):
                project = self.empty()
                self.ends(0, project.run("init", "--format", name))
                made = [project.json("new", words) for words in ("create users", "add_email")]
                self.assertEqual([one["format"] for one in made], [name, name])
                self.assertIn("create_users", made[0]["created"][0])
                self.assertEqual([state for _, state in project.states()], ["pending", "pending"])
                self.ends(0, project.run(*LOCAL), "2 applied", "has no statements")
                self.assertEqual(project.states(), [(one["id"], "applied") for one in made])

    def test_init_detects_an_existing_directory_and_keeps_an_existing_file(self) -> None:
        project = self.empty()
        (project.root / "db/migrations").mkdir(parents=True)
        (project.root / "db/migrations/20240101000000_a.sql").write_text("-- migrate:up\nCREATE TABLE a (id int);\n-- migrate:down\n")
        self.ends(0, project.run("init"), "dbmate")
        written = (project.root / "syzygy.toml").read_text()
        self.assertEqual(tomllib.loads(written), {"dir": "db/migrations", "format": "dbmate", "steps_files": True})
        self.ends(2, project.run("init", "--format", "plain"), "already exists")
        self.assertEqual((project.root / "syzygy.toml").read_text(), written)
        self.ends(0, project.run(*LOCAL), "1 applied")
        self.ends(0, project.run("history"), "20240101000000", "local: ")
        self.ends(0, project.run("doctor", "--local", SYZYGY_DAEMON=nobody()), "target.db is reachable")

    def test_bad_input_writes_nothing(self) -> None:
        project = self.empty()
        self.ends(65, project.run("init", "--format", "nonesuch"))
        self.ends(2, project.run("init", "--dir", "a\nb"))
        self.ends(2, project.run("new", "a"), "syzygy init")
        self.ends(65, project.run("new", "", "--dir", "migrations"))
        self.assertEqual(os.listdir(project.root), [])
        self.ends(0, project.run("init", "--dir", 'the "odd" \\ one'))
        self.ends(65, project.run(*LOCAL), "syzygy new NAME")
        self.ends(0, project.run("new", "a"), 'created the "odd" \\ one/')

    def test_an_unwritten_migration_can_be_taken_back_as_advised(self) -> None:
        project = self.project(m0001_users=USERS)
        file = project.root / project.json("new", "notes")["created"][0]
        self.ends(0, project.shell(self.suggestion(project.run(*LOCAL), "migrate")), "1 reverted")
        file.write_text(NOTES)
        self.ends(0, project.run(*LOCAL), "applied 0002_notes")


class Migrate(ProjectTest):
    def test_stages_and_ranges_need_no_gate(self) -> None:
        for postgres in (False, True):
            with self.subTest(postgres=postgres):
                project = self.project(postgres, m0001_users=USERS, m0002_fax=DROP_FAX, m0003_notes=NOTES)
                self.ends(0, project.run(*LOCAL, "--to", "0001"), "1 applied")
                self.ends(0, project.run(*LOCAL, "--pre-deploy"), "1 applied, 1 deferred")
                self.assertEqual(project.states(), [("0001", "applied"), ("0002", "pending"), ("0003", "applied")])
                self.ends(0, project.run(*LOCAL, "--post-deploy"), "applied 0002_fax")
                self.ends(0, project.run(*LOCAL), "nothing to do")
                self.ends(0, project.run(*LOCAL, "--revert-to", "0001"), "2 reverted")
                self.assertEqual(project.sql("SELECT id, fax FROM users"), [])
                self.assertNotIn("notes", self.tables(project.site))

    def test_a_local_database_can_be_coordinated_and_is_then_refused(self) -> None:
        for postgres in (False, True):
            with self.subTest(postgres=postgres):
                project = self.project(postgres, m0001_users=USERS)
                self.ends(0, project.run(*LOCAL, SYZYGY_TARGET="another-name"))
                project.site.write(m0002_notes="SELECT nonesuch FROM users;")
                self.ends(80, project.run(*LOCAL))
                project.site.write(m0002_notes=NOTES)
                self.ends(0, project.run("migrate", *project.coordination()), "1 applied")
                self.ends(82, project.run(*LOCAL), "coordinated by a daemon", project.site.target)
                project.site.write(m0003_fax=DROP_FAX)
                for command in (LOCAL, (*LOCAL, "--app", "other"), ("redo",)):
                    self.assertEqual(project.json(*command)["error"]["reason"], "COORDINATED")
                self.assertEqual(project.states(), [("0001", "applied"), ("0002", "applied"), ("0003", "pending")])
                self.assertEqual(project.sql(f"SELECT count(*) FROM syzygy{'.' if postgres else '_'}fence"), [(1,)])

    def test_a_claim_without_a_name_counts_as_coordinated(self) -> None:
        project = self.project(m0001_users=USERS)
        self.ends(0, project.run("migrate", *project.coordination()))
        project.sql("UPDATE syzygy_fence SET target = ''")  # as the first release left it
        self.ends(82, project.run(*LOCAL), "coordinated by a daemon")

    def test_a_copy_of_a_coordinated_database_is_not(self) -> None:
        project = self.project(True, m0001_users=USERS)
        self.ends(0, project.run("migrate", *project.coordination()))
        name = project.site.database.rsplit("/", 1)[1]
        with self.postgres.connect("postgres") as server:
            server.execute(f"CREATE DATABASE {name}_copy TEMPLATE {name}")
        project.env["DATABASE_URL"] += "_copy"
        project.site.write(m0002_notes=NOTES)
        self.ends(0, project.run(*LOCAL), "1 applied")

    def test_it_is_never_a_fallback(self) -> None:
        project = self.project(m0001_users=USERS)
        self.ends(2, project.run("migrate"), "--local")
        self.ends(2, project.run("migrate", *project.site.common("eu-west", None)), "--database is required")
        self.ends(2, project.run(*LOCAL, "--party", "eu-west"), "cannot be combined")
        self.ends(2, project.run(*LOCAL, "--break-glass", "--reason", "INC-1"), "cannot be combined")
        self.ends(2, project.run(*LOCAL, DATABASE_URL=""), "DATABASE_URL")
        (project.root / "syzygy.toml").write_text('dir = "migrations"\nlocal = true\n')
        self.ends(2, project.run("migrate", *project.coordination()), "--local=false")
        self.ends(2, project.run("migrate", SYZYGY_PARTY="eu-west"), "--local=false")
        self.assertFalse((project.root / "target.db").exists())
        self.ends(0, project.run("migrate"), "1 applied")
        self.ends(0, project.run("migrate", "--local=false", *project.coordination()), "nothing to do")

    def test_two_runs_apply_once(self) -> None:
        project = self.project(True, m0001_users="SELECT pg_advisory_xact_lock(31);\n" + USERS)
        command = (*LOCAL, "--database", project.site.database, "--dir", project.site.dir, "--lock-timeout", "0")
        with self.postgres.connect(project.site.database.rsplit("/", 1)[1]) as holder:
            holder.execute("SELECT pg_advisory_lock(31)")
            runs = [project.site.start(*command, name="run") for _ in range(2)]
            wait_until("one run waits for the other", lambda: "blocked by another run" in project.site.said(), BOUND)
        self.assertEqual([run.wait(BOUND) for run in runs], [0, 0], project.site.said())
        self.assertEqual(project.site.said().count("applied 0001_users"), 1)

    def test_prisma_schema_in_the_url_is_created(self) -> None:
        project = self.project(True)
        (project.dir / "20240101000000_init").mkdir()
        (project.dir / "20240101000000_init/migration.sql").write_text('CREATE TABLE "User" (id int);')
        project.env["DATABASE_URL"] += "?schema=Shop"
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql('SELECT id FROM "Shop"."User"'), [])

    def test_a_commit_makes_a_new_enum_value_usable(self) -> None:
        project = self.project(True, m0001_users="CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE users (id int, fax text);")
        self.ends(0, project.run(*LOCAL))
        change = "ALTER TYPE mood ADD VALUE '{0}';\nCOMMIT;\nALTER TABLE users ADD COLUMN {0} mood DEFAULT '{0}';\n"
        project.site.write(m0002_glad=change.format("glad"))
        self.ends(0, project.run("lint"))
        self.ends(0, project.run(*LOCAL, "--pre-deploy"), "1 applied")
        project.site.write(m0003_sad=change.format("sad") + "-- syzygy:ignore dropped-data because unused\nALTER TABLE users DROP fax;\n")
        self.ends(0, project.run("split", "migrations/0003_sad.sql"))
        self.ends(0, project.run(*LOCAL, "--pre-deploy"), "1 deferred")
        self.assertEqual(project.sql("INSERT INTO users (fax) VALUES ('1') RETURNING glad::text, sad::text"), [("glad", "sad")])

    def test_list_shows_what_would_stop_a_run(self) -> None:
        project = self.project(m0001_users=USERS, m0002_notes=NOTES)
        self.assertEqual(project.json("list")["pending"], 2)
        self.assertFalse((project.root / "target.db").exists())
        self.ends(0, project.run(*LOCAL))
        (project.dir / "0001_users.sql").unlink()
        project.site.write(m0002_notes="-- edited\n" + NOTES, m0003_bad="SELECT 'unterminated")
        self.ends(0, project.run("list"), "2 applied, 1 pending", "0003_bad.sql:1")
        self.assertEqual(project.states(), [("0001", "missing"), ("0002", "changed"), ("0003", "pending")])


class Redo(ProjectTest):
    def applied(self, postgres: bool = False) -> Project:
        project = self.project(postgres, m0001_users=USERS, m0002_notes=NOTES)
        self.ends(0, project.run(*LOCAL))
        project.sql("INSERT INTO users (id) VALUES (1)")
        project.sql("INSERT INTO notes (id) VALUES (2)")
        return project

    def test_after_an_edit_as_advised(self) -> None:
        for postgres in (False, True):
            with self.subTest(postgres=postgres):
                project = self.applied(postgres)
                project.site.write(m0002_notes=NOTES.replace("id int", "id int, body text"), m0003_fax=DROP_FAX)
                refused = self.ends(65, project.run(*LOCAL))
                self.ends(0, project.shell(self.suggestion(refused, "redo")), "1 reverted, 1 applied")
                self.assertEqual(project.sql("SELECT body FROM notes"), [])
                self.assertEqual(project.sql("SELECT id FROM users"), [(1,)])
                self.assertEqual(project.states(), [("0001", "applied"), ("0002", "applied"), ("0003", "pending")])

    def test_a_refusal_reverts_nothing(self) -> None:
        project = self.applied()
        for text, said in (
            ("CREATE TABLE notes (id int);", "no down migration"),
            ("CREATE TABLE notes (id int);\n-- syzygy:down\n", "no down migration"),
            ("BEGIN; CREATE TABLE notes (id int); ROLLBACK;\n-- syzygy:down\nDROP TABLE notes;", "0002_notes.sql"),
        ):
            project.site.write(m0002_notes=text)
            self.ends(65, project.run("redo"), said)
        project.site.write(m0001_users="-- edited\n" + USERS, m0002_notes=NOTES)
        self.ends(65, project.run("redo"), "migration 0001 was changed")
        project.site.write(m0001_users=USERS)
        (project.dir / "0002_notes.sql").unlink()  # as on another branch
        self.ends(65, project.run("redo"), "0002 must be reverted")
        self.assertEqual(project.sql("SELECT users.id, notes.id FROM users, notes"), [(1, 2)])

    def test_a_rerun_after_a_failure_does_not_revert_the_previous_migration(self) -> None:
        project = self.applied()
        project.site.write(m0002_notes=NOTES.replace("id int", "id int, id text"))
        self.ends(80, project.run("redo"), "reverted 0002_notes")
        project.site.write(m0002_notes=NOTES)
        self.assertNotIn("reverted", self.ends(0, project.run("redo"), "applied 0002_notes").err)
        self.assertEqual(project.sql("SELECT id FROM users"), [(1,)])

    def test_an_incomplete_backfill_is_listed_and_stops_it(self) -> None:
        project = self.project(True, m0001_users="CREATE TABLE users AS SELECT 1 AS id, 0 AS n; ALTER TABLE users ADD PRIMARY KEY (id);")
        self.ends(0, project.run(*LOCAL))
        project.site.write(m0002_fill="-- syzygy:backfill background\nUPDATE users SET n = 1;")
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.states(), [("0001", "applied"), ("0002", "incomplete")])
        advised = project.shell(self.suggestion(self.ends(65, project.run("redo"), "incomplete"), "migrate"))
        self.ends(0, advised, "syzygy backfill run")
        self.ends(0, project.run("backfill", "run"))
        self.assertEqual(project.states(), [("0001", "applied"), ("0002", "applied")])

    def test_another_branchs_file_is_not_reverted(self) -> None:
        for postgres in (False, True):
            with self.subTest(postgres=postgres):
                project = self.applied(postgres)
                (project.dir / "0002_notes.sql").unlink()
                project.site.write(m0002_posts="CREATE TABLE posts (id int);\n-- syzygy:down\nDELETE FROM users;")
                self.assertNotIn("redo", self.ends(65, project.run(*LOCAL)).err)
                self.ends(65, project.run("redo"), "it was applied as 0002_notes")
                self.assertEqual(project.sql("SELECT users.id, notes.id FROM users, notes"), [(1, 2)])

    def test_a_file_that_was_applied_empty_is_not_undone(self) -> None:
        project = self.project(m0001_users=USERS, m0002_notes="-- to be written\n")
        self.ends(0, project.run(*LOCAL))
        project.site.write(m0002_notes=NOTES)
        self.ends(0, project.shell(self.suggestion(self.ends(65, project.run(*LOCAL)), "redo")))
        self.assertEqual(project.sql("SELECT id FROM notes"), [])

    def test_the_last_migration_is_the_one_that_was_applied_last(self) -> None:
        project = self.project(m0001_users=USERS, m0003_notes=NOTES)
        self.ends(0, project.run(*LOCAL))
        project.sql("INSERT INTO notes (id) VALUES (2)")
        project.site.write(m0002_posts=NOTES.replace("notes", "posts"))
        self.ends(0, project.run(*LOCAL, "--allow-out-of-order"))
        project.site.write(m0002_posts=NOTES.replace("notes", "posts").replace("id int", "title text"))
        self.ends(0, project.shell(self.suggestion(self.ends(65, project.run(*LOCAL)), "redo")), "1 reverted, 1 applied")
        self.assertEqual((project.sql("SELECT title FROM posts"), project.sql("SELECT id FROM notes")), ([], [(2,)]))

    def test_with_nothing_applied(self) -> None:
        project = self.project(m0001_users=USERS)
        self.ends(0, project.shell(self.suggestion(self.ends(65, project.run("redo")), "migrate")), "1 applied")
        self.ends(0, project.run("redo"), "1 reverted, 1 applied")


if __name__ == "__main__":
    unittest.main()
