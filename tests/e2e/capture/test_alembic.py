"""The refusals of syzygy capture, tool steps and recording ahead, with Alembic."""

import os
import signal
import subprocess

from ..support.processes import BOUND, Process, wait_until
from .case import ACCOUNTS, CaptureTest, columns, mark, sql
from .projects import Alembic

TABLES = "SELECT tablename FROM pg_tables WHERE schemaname = 'public'"


class AlembicTest(CaptureTest):
    def applied(self, *migrations: str) -> tuple[Alembic, str]:
        """A captured project, and a database with rows in which only the first migration is applied."""
        project, database = self.project(Alembic, "accounts", *migrations), self.database()
        self.capture(project)
        self.ends(0, project.syzygy("migrate", "--local", "--to", "0020", database=database))
        sql(database, ACCOUNTS)
        return project, database

    def prefer(self, project: Alembic, database: str) -> None:
        """Makes the tool ignore DATABASE_URL."""
        path = project.root / "alembic" / "env.py"
        path.write_text(path.read_text().replace('os.environ["DATABASE_URL"]', repr(database)))

    def git(self, project: Alembic, *arguments: str) -> None:
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
        subprocess.run(["git", *identity, *arguments], cwd=project.root, check=True, capture_output=True)

    def merge(self, project: Alembic) -> None:
        for arguments in (["init", "-b", "main"], ["add", "."], ["commit", "-m", "base"], ["checkout", "-b", "feature"]):
            self.git(project, *arguments)


class Capturing(AlembicTest):
    def test_a_tool_that_prefers_its_own_database_never_migrates_it(self) -> None:
        project, own = self.project(Alembic, "accounts"), self.database()
        self.prefer(project, own)
        self.assertIn("nothing was migrated", self.capture(project, code=65).err)
        self.assertEqual((sql(own, TABLES), project.files()), ([], []))

    def test_a_failure_or_a_change_after_the_last_migration_writes_no_file(self) -> None:
        project = self.project(Alembic, "accounts")
        project.write(2, "broken", 'raise RuntimeError("no such luck")')
        self.assertIn("no such luck", self.capture(project, code=65).err)
        project.write(2, "broken", "pass")
        seeds = """
            if context.get_context().opts["fn"].__name__ == "upgrade":
                with sa.create_engine(os.environ["DATABASE_URL"]).begin() as connection:
                    connection.execute(sa.text(f"INSERT INTO accounts (name) VALUES ('{os.getpid()}')"))
            """
        project.put("alembic/env.py", (project.root / "alembic/env.py").read_text() + seeds.replace("\n" + 12 * " ", "\n"))
        self.assertIn("without then recording a migration", self.capture(project, code=65).err)
        self.assertEqual(project.files(), [])

    def test_branches_concurrent_indexes_and_empty_migrations(self) -> None:
        project = self.project(Alembic, "accounts", "colour")
        index = """
            with op.get_context().autocommit_block():
                op.create_index("accounts_name", "accounts", ["name"], postgresql_concurrently=True)"""
        project.write(3, "index", index, parents="r1")
        project.write(4, "merge", "pass", parents=("r2", "r3"))
        self.assertNotIn("tool step", self.ends(0, project.syzygy("capture"), "r4_merge.sql").out)  # on a temporary server
        self.assertIn("-- syzygy:no-transaction", project.files("*index*")[0].read_text())
        database = self.database()
        self.ends(0, project.syzygy("migrate", "--local", "--to", "0040", database=database))
        self.assertCountEqual(sql(database, project.history), [("r2",), ("r3",)])
        self.assertNotIn("Before you edit it", self.ends(0, project.syzygy("migrate", "--local", database=database)).err)
        self.assertEqual(sql(database, project.history), [("r4",)])
        self.ends(0, project.syzygy("migrate", "--local", "--revert-to", "0040", database=database))
        self.assertCountEqual(sql(database, project.history), [("r2",), ("r3",)])

    def test_a_test_for_one_particular_row_count_makes_a_tool_step(self) -> None:
        project = self.project(Alembic, "accounts")
        count = 'op.get_bind().execute(sa.text("UPDATE accounts SET balance = 0")).rowcount'
        project.put("counts.py", "def if_single(count, then):\n    if count == 1:\n        then()\n")
        project.write(2, "three", f'if {count} == 3:\n    op.execute("DELETE FROM accounts")')
        project.write(
            3,
            "one",
            f'import sys; sys.path.append(".")\nimport counts\ncounts.if_single({count}, lambda: op.execute("DELETE FROM accounts"))',
        )
        project.write(4, "printed", f"print({count})")
        self.capture(project)
        self.assertEqual(["syzygy:tool" in file.read_text() for file in project.files("*_r[234]_*")], [True, True, False])

    def test_a_role_is_captured_and_does_not_stay_on_the_scratch_server(self) -> None:
        project = self.project(Alembic)
        project.write(1, "role", 'op.execute("CREATE ROLE captured_reader")')
        self.assertNotIn("tool step", self.capture(project).out)
        self.assertIn("CREATE ROLE captured_reader;", project.files("*role*")[0].read_text())
        self.assertEqual(sql(self.postgres.url, "SELECT 1 FROM pg_roles WHERE rolname = 'captured_reader'"), [])

    def test_check_finds_missing_changed_and_edited_files(self) -> None:
        project = self.project(Alembic, "accounts")
        self.capture(project)
        self.merge(project)
        project.write(2, "both", 'op.drop_column("accounts", "fax")\nop.add_column("accounts", sa.Column("born", sa.Date))')
        self.assertIn("migration r2 has no file", self.capture(project, "--check", code=1).out)
        self.capture(project)
        (both,) = project.files("*both*")
        self.ends(65, project.syzygy("split", str(both)), "-- syzygy:ignore dropped-data")
        statement = "ALTER TABLE accounts DROP"
        both.write_text(both.read_text().replace(statement, f"-- syzygy:ignore dropped-data because it is unused\n{statement}"))
        self.ends(0, project.syzygy("split", str(both)))
        self.ends(0, project.syzygy("check"))
        self.capture(project, "--check")

        # A database that the tool has migrated has the original, so its steps do not run.
        database = self.database()
        self.ends(0, project.migrate(database))
        self.ends(0, project.syzygy("history", "adopt", database=database), "adopted 3 migrations")
        self.ends(0, project.syzygy("migrate", "--local", database=database), "nothing to do")

        (drop,) = project.files("*both*.sql")
        drop.write_text(drop.read_text().replace("fax", "name"))
        self.assertIn("column fax", self.capture(project, "--check", code=1).out)
        project.write(2, "both", 'op.drop_column("accounts", "balance")')
        self.assertIn("has changed since it was captured", self.capture(project, "--check", code=1).out)


class RecordingAhead(AlembicTest):
    def test_a_release_with_only_a_drop_is_recorded_and_a_revert_removes_it(self) -> None:
        project, database = self.applied("drop_fax")
        self.ends(0, project.syzygy("migrate", "--local", "--pre-deploy", database=database), "recorded 0030 ahead")
        self.ends(0, project.migrate(database))
        self.assertEqual((sql(database, project.history), "fax" in columns(database)), ([("r2",)], True))
        self.ends(0, project.syzygy("list", database=database), "recorded ahead", "1 pending")
        self.assertIn("lists 0030, which Syzygy has yet to apply", project.syzygy("doctor", "--database", database).out)
        self.ends(65, project.syzygy("history", "adopt", database=database), "nothing to adopt")

        # The previous release's directory knows neither the row nor the step.
        (drop,) = project.files("0030*")
        drop.rename(project.root / drop.name)
        self.ends(0, project.syzygy("migrate", "--local", database=database), "nothing to do")
        self.assertEqual(sql(database, project.history), [("r2",)])
        (project.root / drop.name).rename(drop)

        self.ends(0, project.syzygy("migrate", "--local", "--revert-to", "0020", database=database))
        self.assertEqual(sql(database, project.history), [("r1",)])

        # Now the tool does find it pending, and Syzygy must not take its row for its own.
        self.ends(0, project.migrate(database))
        self.ends(65, project.syzygy("migrate", "--local", database=database), "has applied 0030 outside Syzygy")
        self.assertIn("has applied 0030 past the release gate", project.syzygy("doctor", "--database", database).out)
        self.ends(0, project.syzygy("history", "adopt", database=database), "adopted 1 migration")
        self.ends(0, project.syzygy("migrate", "--local", database=database), "nothing to do")


class ToolSteps(AlembicTest):
    def test_check_asks_for_a_stage_and_refuses_what_the_tool_would_run_out_of_turn(self) -> None:
        project = self.project(Alembic, "accounts")
        self.capture(project)
        self.merge(project)
        project.write(2, "top_up")
        project.write(3, "colour")
        self.capture(project)
        self.ends(65, project.syzygy("check"), "0030 is a tool step because")
        mark(project.files("0030*")[0], "post_deploy")
        self.ends(65, project.syzygy("check"), "must follow 0030")
        project.files("0040*")[0].unlink()
        (project.root / "alembic" / "versions" / "r3_colour.py").unlink()
        self.ends(65, project.syzygy("check"), "migrates_at_startup = false")
        project.configure("migrates_at_startup = false")
        self.ends(0, project.syzygy("check"), "no migration can pass tool step 0030")

    def test_the_output_of_the_status_command_appears_only_if_it_fails(self) -> None:
        project, database = self.applied("top_up", "rebuild")
        settings = project.root / "syzygy.toml"
        settings.write_text(settings.read_text().replace("alembic current", "alembic current; echo every migration; exit $CODE"))
        quiet = self.ends(0, project.syzygy("migrate", "--local", "--to", "0030", database=database, CODE="0"), "1 applied")
        self.assertNotIn("every migration", quiet.err)
        self.ends(0, project.syzygy("migrate", "--local", database=database, CODE="1"), "every migration")

    def test_a_task_named_db_migrate_is_not_taken_for_that_of_rails(self) -> None:
        project, database = self.applied("top_up")
        settings = project.root / "syzygy.toml"
        settings.write_text(settings.read_text().replace("alembic upgrade {id}", "echo db:migrate && alembic upgrade {id}"))
        self.ends(0, project.syzygy("migrate", "--local", database=database), "db:migrate", "1 applied")

    def test_a_tool_step_never_migrates_another_database(self) -> None:
        project, database = self.applied("rebuild")
        own = self.database()
        self.prefer(project, own)
        self.ends(80, project.syzygy("migrate", "--local", database=database), "might migrate another database")
        self.assertEqual((sql(own, TABLES), sql(database, project.history)), ([], [("r1",)]))

    def test_an_application_that_starts_is_not_mistaken_for_the_tool(self) -> None:
        project, database = self.applied("rebuild")
        path = project.root / "alembic" / "env.py"
        instance = (
            f"sa.create_engine({database!r}, connect_args=dict(application_name='shop')).connect().execute(sa.text({project.history!r}))"
        )
        follows, own = f"import sqlalchemy as sa\n{instance}\n{path.read_text()}", self.database()
        given = 'os.environ["DATABASE_URL"]'
        for address in (repr(own), f"sa.make_url({given}).set(database=sa.make_url({own!r}).database)"):
            path.write_text(follows.replace(given, address))
            self.ends(80, project.syzygy("migrate", "--local", database=database), "without connecting to a test address")
        self.assertEqual(sql(own, TABLES), [])
        # The test address has no TLS, which a production configuration may require.
        path.write_text(follows.replace(given, f"{given} + ('?sslmode=require' if 'syzygy_check' in {given} else '')"))
        self.ends(0, project.syzygy("migrate", "--local", database=database.replace("postgresql:", "postgres:")), "1 applied")

    def test_the_history_is_not_locked_for_ever_if_the_tool_hangs(self) -> None:
        project, database = self.applied("rebuild")
        project.is_forked = False
        project.put("alembic/env.py", "import signal; signal.pause()")
        self.ends(80, project.syzygy("migrate", "--local", "--lock-patience", "1s", database=database), "ran for 1 s", "was not started")

    def test_a_failed_tool_step_runs_again_and_an_interrupted_one_waits_for_an_operator(self) -> None:
        project, database = self.applied("top_up", "colour")
        project.write(2, "top_up", 'print("no such luck"); raise SystemExit(255)')
        self.ends(80, project.syzygy("migrate", "--local", database=database), "no such luck", "has not recorded r2")

        project.is_forked = False
        project.write(2, "top_up", 'op.execute("SELECT pg_sleep(1000)")')
        command = ["env", "-C", str(project.root), os.environ["SYZYGY"], "migrate", "--local"]
        applier = Process(command, str(project.root / "log"), env={**os.environ, **project.environment(), "DATABASE_URL": database})
        sleeping = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND datname = current_database()"
        wait_until("the tool runs", lambda: sql(database, sleeping), BOUND)
        applier.stop(signal.SIGKILL)
        wait_until("the tool has ended with the applier", lambda: not sql(database, sleeping), BOUND)

        project.write(2, "top_up")
        self.ends(84, project.syzygy("migrate", "--local", database=database), "syzygy history repair 0030")
        self.ends(0, project.syzygy("history", "repair", "0030", "--reason", "rolled back", database=database))
        self.ends(0, project.syzygy("migrate", "--local", database=database), "2 applied")
        self.assertEqual(sql(database, "SELECT min(balance), min(colour) FROM accounts"), [(3, "red")])

    def test_a_tool_that_was_killed_does_not_run_again_by_itself(self) -> None:
        project, database = self.applied("top_up")
        project.is_forked = False
        project.write(2, "top_up", "import os; os.kill(os.getpid(), 9)")
        self.ends(80, project.syzygy("migrate", "--local", database=database), "a signal ended it")
        project.write(2, "top_up")
        self.ends(84, project.syzygy("migrate", "--local", database=database), "syzygy history repair 0030")

    def test_a_backfill_can_replace_it(self) -> None:
        project, database = self.applied("top_up")
        (step,) = project.files("0030*")
        kept = [line for line in step.read_text().splitlines() if line.startswith(("-- syzygy:captured", "-- syzygy:record", "-- source"))]
        step.write_text("\n".join([*kept, "-- syzygy:backfill", "UPDATE accounts SET balance = 3 WHERE balance < 3;\n"]))
        self.ends(0, project.syzygy("migrate", "--local", database=database))
        self.assertEqual(sql(database, "SELECT min(balance), min(version_num) FROM accounts, alembic_version"), [(3, "r2")])
