"""Recovery of the history: a migration run by hand, a squash, a schema-only copy, a dropped schema, and a dump as the baseline."""

import os
import subprocess
import unittest

from ..support.postgres import _binaries
from ..support.processes import BOUND, wait_until
from ..support.project import Project, ProjectTest

TRIPS = "CREATE TABLE trips (id int, day date);\n"
INDEX = "CREATE INDEX trips_day ON trips (day);\n"
STOPS = "CREATE TABLE stops (id int);\n"
LOCAL = ("migrate", "--local")
FORGET_SCHEMA = "DELETE FROM syzygy.audit WHERE what = 'schema'"  # earlier releases did not record it


def client(program: str, *arguments: str, text: str = "") -> str:
    command = [os.path.join(_binaries(), program), *arguments]
    return subprocess.run(command, input=text, capture_output=True, check=True, encoding="utf-8", timeout=BOUND).stdout


def mark(*arguments: str) -> tuple[str, ...]:
    return ("history", "mark-applied", *arguments, "--reason", "by hand")


class MarkApplied(ProjectTest):
    def test_the_failure_suggests_it(self) -> None:
        for postgres in (False, True):
            for change in (INDEX, "ALTER TABLE trips ADD COLUMN note text;"):
                with self.subTest(postgres=postgres, change=change):
                    project = self.project(postgres, m0001_trips=TRIPS)
                    migrate = ("migrate", *project.coordination())
                    self.ends(0, project.run(*migrate))
                    project.sql(change)
                    project.site.write(m0002_change=change, m0003_stops=STOPS)
                    failed = self.ends(80, project.run(*migrate))
                    self.ends(0, project.shell(self.suggestion(failed, "history mark-applied 0002")))
                    self.ends(0, project.run(*migrate), "1 applied")
                    (entry,) = project.json("history")["audit"][-1:]
                    self.assertEqual((entry["what"], entry["step"], entry["reason"]), ("mark-applied", "0002", "test"))

    def test_another_failure_does_not(self) -> None:
        for postgres in (False, True):
            project = self.project(postgres, m0001_index=INDEX)
            self.assertNotIn("mark-applied", self.ends(80, project.run(*LOCAL)).err)

    def test_refusals(self) -> None:
        project = self.project(m0001_trips=TRIPS, m0002_index=INDEX, m0003_stops=STOPS)
        self.ends(0, project.run(*LOCAL, "--to", "0001"))
        self.ends(2, project.run("history", "mark-applied", "0002"), "--reason")
        self.ends(65, project.run(*mark("0001")), "already applied")
        self.ends(65, project.run(*mark("0009")), "syzygy list")
        self.ends(65, project.run(*mark("0003")), "0002 is pending")
        self.assertEqual(project.json("list")["applied"], 1)
        self.ends(0, project.run(*mark("3", "--allow-out-of-order")))
        self.ends(0, project.run(*LOCAL, "--allow-out-of-order"), "1 applied")

    def test_a_running_step_cannot_be_marked(self) -> None:
        project = self.project(True, m0001_slow="-- syzygy:no-transaction\nSELECT pg_advisory_xact_lock(31);", m0002_trips=TRIPS)
        with self.postgres.connect(project.site.database.rsplit("/", 1)[1]) as holder:
            holder.execute("SELECT pg_advisory_lock(31)")
            run = project.site.start(*project.site.migrate("eu-west", "--lock-timeout", "0", quorum=1), name="run")
            wait_until("the step has begun", lambda: project.states()[0] == ("0001", "unfinished"), BOUND)
            self.ends(65, project.run(*mark("0001")), "still running")
        self.assertEqual(run.wait(BOUND), 0, run.output())

    def test_a_squash_is_not_marked_in_a_database_that_lags(self) -> None:
        current, lagging = (self.project(m0001_trips=TRIPS, m0002_index=INDEX) for _ in range(2))
        self.ends(0, current.run(*LOCAL))
        self.ends(0, lagging.run(*LOCAL, "--to", "0001"))
        for project in (current, lagging):
            for file in project.dir.iterdir():
                file.unlink()
            project.site.write(m0003_squash=TRIPS + INDEX, m0004_stops=STOPS)
        self.ends(65, lagging.run(*mark("0003", "--requires", "0002")), "0002 is not applied")
        self.ends(0, current.run(*mark("0003", "--requires", "0002")))
        self.ends(0, current.run(*LOCAL), "1 applied")

    def test_the_other_tools_table_follows(self) -> None:
        project = self.project(True, m0001_trips=f"-- migrate:up\n{TRIPS}", m0002_index=f"-- migrate:up\n{INDEX}")
        project.sql(TRIPS + INDEX + "CREATE TABLE schema_migrations (version varchar PRIMARY KEY)")
        project.sql("INSERT INTO schema_migrations VALUES ('0001')")
        self.ends(65, project.run(*mark("0002")), "history adopt")
        self.ends(0, project.run("history", "adopt"))
        self.ends(0, project.run(*mark("0002")))
        self.assertEqual(project.sql("SELECT version FROM schema_migrations ORDER BY 1"), [("0001",), ("0002",)])

    def test_a_migration_in_another_language(self) -> None:
        project = self.project(m0001_trips=f"-- +goose Up\n{TRIPS}", m0003_stops=f"-- +goose Up\n{STOPS}")
        (project.dir / "0002_fill.go").write_text("package migrations\n")
        self.ends(0, project.run(*LOCAL, "--to", "0001"))
        self.ends(0, project.run(*mark("0002")))
        self.ends(0, project.run("migrate", *project.coordination()), "1 applied")


class Copies(ProjectTest):
    def test_a_schema_only_copy(self) -> None:
        for postgres in (False, True):
            with self.subTest(postgres=postgres):
                original, copy = (self.project(postgres, m0001_trips=TRIPS, m0002_index=INDEX) for _ in range(2))
                self.ends(0, original.run("migrate", *original.coordination()))
                if postgres:
                    client("psql", "-X", copy.site.database, text=client("pg_dump", "--schema-only", original.site.database))
                else:
                    for (statement,) in original.sql("SELECT sql FROM sqlite_master WHERE name NOT LIKE 'sqlite%'"):
                        copy.sql(statement)
                copy.site.write(m0003_stops=STOPS)
                adopt = self.suggestion(self.ends(80, copy.run(*LOCAL)), "history adopt")
                self.ends(0, copy.shell(adopt.replace("--at ID", "--at 0002")), "adopted 2 migrations")
                self.ends(0, copy.run("migrate", *copy.coordination()), "1 applied")

    def test_a_schema_only_copy_gets_the_rows_of_goose(self) -> None:
        files = {"m0001_trips": f"-- +goose Up\n{TRIPS}", "m0002_index": f"-- +goose Up\n{INDEX}"}
        for postgres in (False, True):
            with self.subTest(postgres=postgres):
                copy = self.project(postgres, **files)
                self.ends(0, copy.run(*LOCAL))
                copy.sql("DELETE FROM goose_db_version")
                for table in ["SCHEMA syzygy CASCADE"] if postgres else [f"TABLE {t}" for t in self.tables(copy.site) if "syzygy_" in t]:
                    copy.sql(f"DROP {table}")
                copy.site.write(m0003_stops=f"-- +goose Up\n{STOPS}")
                adopt = self.suggestion(self.ends(65, copy.run(*LOCAL)), "history adopt")
                self.ends(0, copy.shell(adopt.replace("--at ID", "--at 0002")), "adopted 2 migrations", "will keep that table")
                self.ends(0, copy.run(*LOCAL), "1 applied")
                self.assertEqual(copy.sql("SELECT version_id FROM goose_db_version ORDER BY id"), [(0,), (1,), (2,), (3,)])

    def test_an_empty_table_that_is_not_filled_gets_a_warning(self) -> None:
        project = self.project(m0001_trips=TRIPS)
        project.sql(TRIPS)
        project.sql("CREATE TABLE schema_migrations (version varchar PRIMARY KEY)")
        self.ends(0, project.run("history", "adopt", "--at", "0001"), "schema_migrations", "stays empty")
        self.assertEqual(project.sql("SELECT * FROM schema_migrations"), [])

    def test_a_baseline_that_creates_the_tools_table(self) -> None:
        table = "CREATE TABLE schema_migrations (version varchar PRIMARY KEY);"
        new, copy = (self.project(True, m0001_dump=f"-- migrate:up\n{table}") for _ in range(2))
        self.ends(0, new.run(*LOCAL), "Do not run dbmate")
        copy.sql(table)
        self.ends(0, copy.run("history", "adopt", "--at", "0001"), "will keep that table")
        self.assertEqual(copy.sql("SELECT version FROM schema_migrations"), [("0001",)])

    def test_a_dropped_schema_is_refused_until_the_history_is_dropped_too(self) -> None:
        project = self.project(True, m0001_trips=TRIPS)
        migrate = ("migrate", *project.coordination())
        self.ends(0, project.run(*migrate))
        project.sql("DROP SCHEMA public CASCADE; CREATE SCHEMA public")
        project.administer("CREATE EXTENSION pg_buffercache")
        where = ("--target", project.site.target, "--database", project.site.database)
        for code, command in ((65, migrate), (65, ("list",)), (65, ("wait", *where)), (1, ("doctor", *where))):
            self.ends(code, project.run(*command), "tables in schema public are gone")
        self.assertEqual(project.json(*migrate)["error"]["reason"], "SCHEMA_EMPTIED")
        project.sql(project.run(*migrate).err.rsplit("with: ", 1)[1])
        self.ends(0, project.run(*migrate), "1 applied")
        self.assertEqual(self.tables(project.site), ["trips"])

    def test_a_dropped_schema_is_refused_under_the_history_of_an_earlier_release(self) -> None:
        project = self.project(True, m0001_trips=TRIPS, m0002_rename="ALTER TABLE trips RENAME TO journeys;")
        self.ends(0, project.run(*LOCAL))
        project.sql(FORGET_SCHEMA)
        self.ends(0, project.run(*LOCAL), "nothing to do")
        for reset in ("DROP SCHEMA public CASCADE", "CREATE SCHEMA public"):
            project.sql(reset)
            for command in (LOCAL, ("list",)):
                self.ends(65, project.run(*command), "tables in schema public are gone")
        project.sql(project.run(*LOCAL).err.rsplit("with: ", 1)[1])
        self.ends(0, project.run(*LOCAL), "2 applied")

    def test_the_history_of_an_earlier_release_may_leave_the_schema_empty(self) -> None:
        for removal in (
            "DROP TABLE trips;",
            "DO $$ BEGIN EXECUTE 'DROP TABLE trips'; END $$;",
            "CREATE SCHEMA s; ALTER TABLE trips SET SCHEMA s; CREATE TABLE s.t ();",
        ):
            with self.subTest(removal):
                project = self.project(True, m0001_trips=TRIPS, m0002_remove=removal)
                self.ends(0, project.run(*LOCAL))
                project.sql(FORGET_SCHEMA)
                self.ends(0, project.run(*LOCAL), "nothing to do")
                (project.dir / "0002_remove.sql").unlink()  # an older image
                self.ends(0, project.run(*LOCAL), "nothing to do")

    def test_migrations_may_leave_the_schema_empty(self) -> None:
        project = self.project(True, m0001_trips=TRIPS, m0002_drop="DROP TABLE trips;", m0003_own="CREATE SCHEMA s; CREATE TABLE s.t ();")
        for last in ("0001", "0002", "0003"):
            self.ends(0, project.run(*LOCAL, "--to", last), "1 applied")
        self.ends(0, project.run(*LOCAL), "nothing to do")


class Dumps(ProjectTest):
    VALUES = ("it's; -- syzygy:down", "tab\tline\nreturn\r\v\b\f", "\\N", "\\.", "\n\\.\n", "\\u00e9 $$ /* é", "", None)

    def source(self) -> Project:
        source = self.project(
            True,
            m0001_all="""CREATE TYPE mood AS ENUM ('ok');
CREATE TABLE "Odd ""name" (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, "the text" text, bytes bytea DEFAULT '\\x00ff',
  moods mood[] DEFAULT '{ok}', twice int GENERATED ALWAYS AS (id * 2) STORED);
CREATE TABLE unused (id int REFERENCES "Odd ""name");""",
        )
        self.ends(0, source.run(*LOCAL))
        with self.postgres.connect(source.site.database.rsplit("/", 1)[1]) as server:
            server.cursor().executemany('INSERT INTO "Odd ""name" ("the text") VALUES (%s)', [(value,) for value in self.VALUES])
        return source

    def test_a_dump_with_its_rows_is_a_baseline(self) -> None:
        source = self.source()
        dump = client("pg_dump", "--exclude-schema=syzygy", source.site.database)
        self.assertIn("FROM stdin;", dump)
        if "\\restrict" not in dump:  # before August 2025
            dump = f"\\restrict k3Yx9\n{dump}\\unrestrict k3Yx9\n"
        rows = 'SELECT t::text FROM "Odd ""name" t ORDER BY id'
        for heading in ("", "-- syzygy:no-transaction\n"):
            with self.subTest(heading):
                project = self.project(True, m0001_baseline=heading + dump, m0002_stops=STOPS)
                self.assertNotIn("unreadable", project.run("lint").out)
                self.ends(0, project.run("split", "migrations/0001_baseline.sql"), "runs as a whole")
                self.ends(0, project.run(*LOCAL, "--pre-deploy"), "2 applied")
                self.assertEqual(project.sql(rows), source.sql(rows))
                self.assertIn("stops", self.tables(project.site))  # in public, although the dump clears search_path

    def test_a_dump_of_syzygys_own_schema_is_explained(self) -> None:
        project = self.project(True, m0001_baseline=client("pg_dump", "--schema-only", self.source().site.database))
        self.assertNotIn("mark-applied", self.ends(80, project.run(*LOCAL), "pg_dump --exclude-schema=syzygy").err)

    def test_a_dump_of_the_schema_public_by_a_newer_pg_dump(self) -> None:
        dump = client("pg_dump", "--schema-only", "--schema=public", self.source().site.database)
        last = "SET idle_in_transaction_session_timeout = 0;\n"
        if "SET transaction_timeout" not in dump:  # before version 17
            dump = dump.replace(last, last + "SET transaction_timeout = 0;\n")
        self.assertIn("SET transaction_timeout = 0;", dump)
        self.assertIn("CREATE SCHEMA public;", dump)
        project = self.project(True, m0001_baseline=dump)
        self.ends(0, project.run(*LOCAL), "1 applied")
        self.assertIn("unused", self.tables(project.site))

    def test_a_bad_row_is_located(self) -> None:
        project = self.project(True, m0001_rows="CREATE TABLE t (a int, b text);\nCOPY t (a, b) FROM stdin;\n1\tsecret\nx\ty\n\\.\n")
        self.assertNotIn("secret", self.ends(80, project.run(*LOCAL), "0001_rows.sql:4:").err)


if __name__ == "__main__":
    unittest.main()
