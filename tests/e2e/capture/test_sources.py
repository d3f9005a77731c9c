"""Captured files follow their sources, and the application's own settings and rows, with Alembic."""

import json
import os
import signal
from pathlib import Path

import psycopg

from ..support.processes import BOUND, Process, wait_until
from ..support.repository import Repository, advice
from .case import columns, mark, pg_dump, sql
from .projects import Alembic
from .test_alembic import AlembicTest

NO_SCRATCH = "/nonexistent"  # as --scratch, it fails any command that needs a database


def source_of(project: Alembic, number: int) -> Path:
    (path,) = (project.root / "alembic" / "versions").glob(f"r{number}_*.py")
    return path


def without_hash(file: Path) -> None:
    file.write_text("".join(line for line in file.read_text().splitlines(True) if not line.startswith("-- source ")))


class Sources(AlembicTest):
    def commit(self, project: Alembic) -> None:
        self.git(project, "add", ".")
        self.git(project, "commit", "-m", "change")

    def test_a_drop_that_is_recorded_ahead_is_withdrawn_with_its_code(self) -> None:
        project, database = self.applied("drop_fax")
        self.ends(0, project.syzygy("migrate", "--local", "--pre-deploy", database=database), "recorded 0030 ahead")
        self.merge(project)
        git = Repository(project.root)
        git.must("git rm -q alembic/versions/r2_* sql-migrations/0030_*")
        withdraw = advice(git.run("syzygy check"), "syzygy withdraw")
        git.must(advice(self.ends(65, git.run(withdraw), "or it will run"), "git checkout"))
        self.ends(65, git.run(withdraw), "its tool would still run alembic/versions/r2_drop_fax.py")
        project.write(2, "drop_fax", "pass")
        self.ends(0, git.run(f"{withdraw}; syzygy check"), "(withdrawn)")

        project.write(3, "colour")
        self.capture(project)
        self.capture(project, "--check")
        self.ends(0, project.syzygy("migrate", "--local", "--pre-deploy", database=database))
        self.ends(0, project.migrate(database))
        self.ends(0, project.syzygy("migrate", "--local", database=database), "applied 0030")
        self.assertEqual(({"fax", "colour"} - set(columns(database)), sql(database, project.history)), (set(), [("r3",)]))

    def test_a_merged_migration_is_captured_again_as_a_correction(self) -> None:
        project, database = self.applied("drop_fax")
        self.merge(project)
        project.write(2, "drop_fax", 'op.drop_column("accounts", "balance")')
        project.files("0030_*")[0].unlink()
        self.capture(project)
        self.ends(0, Repository(project.root).follow_check(), "(corrected)")
        self.capture(project, "--check")
        self.ends(0, project.syzygy("migrate", "--local", database=database))
        self.assertCountEqual(columns(database), ["id", "name", "fax"])

    def test_a_change_to_a_merged_migration_is_refused_until_it_is_accepted(self) -> None:
        project, database = self.applied("colour")
        self.ends(0, project.syzygy("migrate", "--local", database=database))
        self.merge(project)
        source, files = source_of(project, 2), [file.read_text() for file in project.files()]
        original = source.read_text()
        source.write_bytes(original.replace("\n", "\r\n").encode())
        self.ends(0, project.syzygy("check"))

        source.write_text(original.replace('"', "'"))
        said = ("alembic/versions/r2_colour.py has changed", "This file is merged", "syzygy capture --accept 0030")
        self.ends(65, project.syzygy("check"), *said)
        self.ends(65, project.syzygy("capture", "--scratch", NO_SCRATCH), *said)
        self.ends(1, project.syzygy("capture", "--check", "--scratch", NO_SCRATCH), *said)
        self.ends(2, project.syzygy("capture", "--accept", "0030", "0020"), "nothing was accepted")
        self.ends(65, project.syzygy("check"))

        self.ends(0, project.syzygy("capture", "--accept", "0030"), "commit sql-migrations/accepted-sources.txt")
        self.assertEqual([file.read_text() for file in project.files("*.sql")], files)
        self.ends(0, project.syzygy("check"), "no new migrations")
        self.capture(project, "--check")
        self.ends(0, project.syzygy("migrate", "--local", database=database), "nothing to do")

        source.write_text(original.replace("red", "blue"))
        source_of(project, 1).unlink()
        self.ends(65, project.syzygy("check"), "r1_accounts.py was not found", "2 problems")
        self.assertEqual(len(json.loads(project.syzygy("capture", "--accept", "all", "--output", "json").out)["accepted"]), 2)
        self.ends(0, project.syzygy("check"))

    def test_a_rebased_revision_is_captured_again(self) -> None:
        project = self.project(Alembic, "accounts")
        self.capture(project)
        self.merge(project)
        coupon = 'op.add_column("accounts", sa.Column("coupon", sa.Text))'
        project.write(3, "coupon", coupon, parents="r1")
        self.capture(project)
        self.commit(project)
        self.git(project, "checkout", "main")
        project.write(2, "colour")
        self.capture(project)
        self.commit(project)
        self.git(project, "checkout", "feature")
        # The source of the base's new file is not in this work tree.
        self.ends(65, project.syzygy("check"), "do not renumber it", "A hotfix of an older release", "1 problem")

        self.git(project, "rebase", "main")
        (mine,) = project.files("*coupon*")
        mine = mine.rename(mine.with_name("0040_r3_coupon.sql"))
        self.capture(project, "--check")  # two heads are valid
        project.write(3, "coupon", coupon, parents="r2")
        self.ends(65, project.syzygy("check"), "r3_coupon.py has changed", "syzygy split")
        without_hash(mine)
        self.ends(0, project.syzygy("check"))
        self.assertIn("follows another migration", self.capture(project, "--check", code=1).out)

        mine.unlink()
        self.capture(project)
        database = self.database()
        self.ends(0, project.syzygy("migrate", "--local", database=database))
        self.assertEqual(sql(database, project.history), [("r3",)])

    def test_a_reformatted_tool_step_can_be_accepted_before_its_merge(self) -> None:
        project = self.project(Alembic, "accounts")
        self.capture(project)
        self.merge(project)
        project.write(2, "rebuild")
        self.capture(project)
        step = project.files("0030*")[0]
        mark(step, "pre_deploy\n-- syzygy:ignore-file missed-writes because nothing writes")
        step.write_text(step.read_text().replace("DELETE FROM", "-- syzygy:ignore delete-everything because it is refilled\nDELETE FROM"))
        source_of(project, 2).write_text(source_of(project, 2).read_text().replace("'r2'", '"r2"'))
        self.ends(0, project.syzygy("capture", "--accept", "30"))
        self.capture(project, "--check")
        self.ends(0, project.syzygy("check"), "rollback     only if the previous release can start")


class Application(AlembicTest):
    def test_the_rows_of_a_baseline_are_there_for_later_migrations(self) -> None:
        project, database = self.project(Alembic), self.database()
        tables = "CREATE TABLE roles (id int PRIMARY KEY); CREATE TABLE grants (role int REFERENCES roles)"
        project.write(1, "roles", f'op.execute("{tables}; INSERT INTO roles VALUES (1); INSERT INTO grants VALUES (1)")')
        self.ends(0, project.migrate(database))
        schema, dump = pg_dump(database, "--schema-only"), project.root / "dump.sql"
        orphans = pg_dump(database, "--data-only", "--table=grants")
        dump.write_text(schema + orphans + pg_dump(database, "--data-only", "--table=alembic_version"))
        self.assertIn("violates foreign key", self.capture(project, "--baseline", "dump.sql", code=65).err)

        dump.write_text(schema + pg_dump(database, "--data-only"))
        self.capture(project, "--baseline", "dump.sql")
        for number in (2, 3):  # the second starts from a record that replaces the baseline's row
            project.write(number, "grant", 'op.execute("INSERT INTO grants VALUES (1)")')
            self.assertIn(f"r{number}_grant.sql\n", self.capture(project).out)

        # A baseline that is already stored stays valid.
        (baseline,) = project.files("*baseline*")
        baseline.write_text(baseline.read_text() + "\n" + orphans.replace("\n1\n", "\n7\n"))
        self.assertIn("nothing to capture", self.capture(project).out)

    def test_the_tool_gets_the_driver_of_the_users_url(self) -> None:
        project, database = self.project(Alembic, "accounts", "rebuild"), self.database()
        path = project.root / "alembic" / "env.py"
        path.write_text(f'import os\nassert os.environ["DATABASE_URL"].startswith("postgresql+psycopg://")\n{path.read_text()}')
        self.assertIn("began with postgresql://", self.capture(project, code=65).err)
        self.capture(project, database="postgresql+psycopg://")
        self.ends(0, project.syzygy("migrate", "--local", "--database", database, database="postgresql+psycopg://"), "3 applied")

    def test_init_finds_nested_settings_and_never_overlooks_alembic(self) -> None:
        project = self.project(Alembic, "accounts")
        (project.root / "syzygy.toml").unlink()
        backend = project.root / "services/backend"
        backend.mkdir(parents=True)
        for name in ("alembic", "alembic.ini"):
            (project.root / name).rename(backend / name)
        self.ends(0, project.syzygy("init"), "services/backend/alembic.ini")
        self.assertIn('run = "cd services/backend && alembic upgrade heads"', (project.root / "syzygy.toml").read_text())
        self.capture(project)

        (project.root / "syzygy.toml").unlink()
        self.ends(0, project.syzygy("init"), "the project uses Alembic")  # although it has a directory of SQL files now

    def test_init_prefers_the_projects_own_tool_to_nested_settings_of_alembic(self) -> None:
        project = Alembic(Path(self.site().path("project")))
        project.put("knexfile.js", "")
        project.put("services/scoring/alembic.ini", "")
        self.ends(0, project.syzygy("init"), "records Knex's migrations")

    def test_check_does_not_vouch_for_the_migrations_of_a_package(self) -> None:
        project = self.project(Alembic, "accounts")
        self.capture(project)
        self.merge(project)
        self.ends(0, project.syzygy("check"), "no new migrations")
        source_of(project, 1).unlink()
        without_hash(*project.files("*accounts*"))
        self.git(project, "commit", "-am", "package")
        self.ends(0, project.syzygy("check", "--base", "HEAD"), "may be uncaptured", "syzygy capture --check")

    def test_init_finds_settings_beside_the_migrations(self) -> None:
        for environment, command in (("", "alembic -c migrations/alembic.ini"), ("from flask import current_app", "flask db")):
            project = Alembic(Path(self.site().path("project")))
            for name, text in (("alembic.ini", ""), ("env.py", environment), ("script.py.mako", "")):
                project.put(f"migrations/{name}", text)
            self.ends(0, project.syzygy("init"), "next: syzygy capture")
            self.assertIn(f'run = "{command} upgrade heads"', (project.root / "syzygy.toml").read_text())

    def test_migrate_ends_if_the_tool_applies_a_later_step_meanwhile(self) -> None:
        project, database = self.applied("colour")
        project.put("sql-migrations/0025_waits.sql", "-- syzygy:stage pre_deploy\nSELECT pg_advisory_xact_lock(1);\n")
        target = self.site().target
        flags = ["--daemon", self.daemon.grpc, "--target", target, "--party", "eu", "--quorum", "1", "--lock-timeout", "1m"]
        with psycopg.connect(database, autocommit=True) as holder:
            holder.execute("SELECT pg_advisory_lock(1)")
            command = ["env", "-C", str(project.root), os.environ["SYZYGY"], "migrate", "--database", database, *flags]
            applier = Process(command, str(project.root / "log"))
            self.addCleanup(applier.stop, signal.SIGKILL)
            wait_until("the first step waits", lambda: sql(database, "SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"))
            self.ends(0, project.migrate(database))
        self.assertEqual(applier.wait(BOUND), 80, applier.output())
        self.assertIn("has applied 0030 outside Syzygy", applier.output())
        self.ends(0, project.syzygy("history", "adopt", "--target", target, database=database), "adopted 1 migration")
