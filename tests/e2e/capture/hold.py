"""A hotfix during the hold of a post-deploy tool step, with each real tool. The check `capture` runs it.

SYZYGY_RELEASED may name the client of the last release, which must accept every history that these tests leave.
"""

import json
import os
import re
import shutil
import signal
from pathlib import Path

from ..support.diagnostics import unwrapped
from ..support.regions import Shop
from ..support.repository import Repository
from ..support.site import LEASE, Ended
from ..tenants.fleet import LEAD, Fleet
from .case import ACCOUNTS, CaptureTest, columns, mark, sql
from .projects import Alembic, Knex, Project, Rails, chosen

RUNS = "SELECT DISTINCT balance / 100 FROM accounts"  # each run of the program adds 100
TOOLS = [kind for kind in chosen() if kind.name != "alembic-asyncpg"]


class HoldTest(CaptureTest):
    def releases(self, kind: type[Project], shop: Shop, **settings: object) -> list[Project]:
        """v2 adds the post-deploy program and a drop, and the hotfix v3 a column. Keeps what check says about v3."""
        project = self.project(kind, "accounts")
        settings = {"target": shop.site.target, "daemon": self.daemon.grpc, "regions": ["eu"], "migrates_at_startup": False, **settings}
        project.configure("\n".join(f"{key} = {json.dumps(value)}" for key, value in settings.items()))
        author = Repository(project.root)

        def release(name: str) -> Project:
            shutil.copytree(project.root, shop.checkout(name), symlinks=True, ignore=shutil.ignore_patterns(".git"))
            return kind(shop.checkout(name))

        self.capture(project)
        first = release("v1")
        project.write(2, "bonus")
        project.write(3, "drop_fax")
        self.capture(project)
        [program] = project.files("*bonus*")
        mark(program, "post_deploy")
        self.program = program.name.split("_")[0]
        second = release("v2")
        author.commit(".")
        author.must("git switch -qc hotfix")
        project.write(4, "colour")
        self.capture(project)
        self.verdict = unwrapped(self.ends(0, project.syzygy("check", "--strict")).out)
        return [first, second, release("v3")]

    def listed(self, project: Project, database: str) -> list[int]:
        """The numbers of the migrations in the tool's table, of which Syzygy has no complaint."""
        for client in filter(None, (os.environ["SYZYGY"], os.environ.get("SYZYGY_RELEASED"))):
            self.ends(0, project.run([client, "migrate", "--dry-run"], database))
        return sorted(int(re.findall(r"\d", row[0])[-1]) for row in sql(database, project.history))

    def assert_finished(self, project: Project, database: str) -> None:
        self.ends(0, project.migrate(database))
        self.assertEqual((sql(database, RUNS), "fax" in columns(database), "colour" in columns(database)), ([(1,)], False, True))
        self.assertEqual(self.listed(project, database), [4] if isinstance(project, Alembic) else [1, 2, 3, 4])
        if isinstance(project, Rails):
            status = self.ends(0, project.run(["bin/rails", "db:migrate:status"], database)).out
            self.assertEqual(re.findall(r"(?m)^ +(up|down) ", status), ["up"] * 4)


class Hotfix(HoldTest):
    def test_it_ships_during_the_hold_and_the_program_runs_once(self) -> None:
        self.assertTrue(TOOLS, "SYZYGY_CAPTURE_TOOLS names no tool")
        for kind in TOOLS:
            with self.subTest(kind.name):
                self.ship(kind, Shop(self.site(True)))

    def ship(self, kind: type[Project], shop: Shop) -> None:
        _, held, hotfix = self.releases(kind, shop, hold="1h")
        database, tool = shop.site.database, hotfix.environment()

        def migrate(release: str, *flags: str, code: int = 0, **env: str) -> Ended:
            return self.ends(code, shop.run("eu", release, "migrate", *flags, "--lease", LEASE, **tool, **env))

        migrate("v1", "--pre-deploy")
        sql(database, ACCOUNTS)
        shop.instance("eu", "v1").stop(signal.SIGTERM)
        migrate("v2", "--pre-deploy")
        shop.instance("eu", "v2")
        migrate("v2", "--post-deploy", "--deployed")
        self.assertEqual(sql(database, RUNS), [(0,)])
        self.assertEqual("must wait for the post-deploy stage" in self.verdict, kind is Alembic, self.verdict)

        if kind is Alembic:
            advice = migrate("v3", "--pre-deploy", code=65).err.split("migrate --post-deploy with these flags: ")[1].splitlines()[0]
            migrate("v2", "--post-deploy", "--deployed", *advice.split())
            self.assertEqual(sql(database, RUNS), [(1,)])
            migrate("v3", "--pre-deploy")
        else:
            migrate("v3", "--pre-deploy", code=-signal.SIGKILL, SYZYGY_KILL_AT="target_step_before_commit")
            migrate("v3", "--pre-deploy")
            self.assertEqual((sql(database, RUNS), "colour" in columns(database)), ([(0,)], True))
            self.assertEqual(self.listed(hotfix, database), [1, 3, 4])
            shop.instance("eu", "v3").stop(signal.SIGTERM)
            migrate("v2", "--pre-deploy")  # the hotfix is rolled back
            self.assertEqual(self.listed(held, database), [1, 3, 4])

        if isinstance(held, Knex):  # it refuses a history with a migration that it lacks
            self.assertIn("migration directory is corrupt", migrate("v2", "--post-deploy", "--deployed", "--hold", "0", code=80).err)
            self.assertEqual(sql(database, RUNS), [(0,)])
            held.configure_knex("disableMigrationsListValidation: true")
        migrate("v2", "--post-deploy", "--deployed", "--hold", "0")
        self.assert_finished(hotfix, database)


class Recovery(HoldTest):
    def test_the_program_runs_once_after_a_revert_and_a_killed_applier(self) -> None:
        for kind in TOOLS:
            if kind is not Alembic:
                with self.subTest(kind.name):
                    self.recover(kind, Shop(self.site(True)))

    def recover(self, kind: type[Project], shop: Shop) -> None:
        first, _, hotfix = self.releases(kind, shop)
        database = shop.site.database

        def migrate(*flags: str, code: int = 0, **env: str) -> Ended:
            return self.ends(code, hotfix.syzygy("migrate", "--local", *flags, database=database, **env))

        self.ends(0, first.syzygy("migrate", "--local", database=database))
        sql(database, ACCOUNTS)
        [colour] = hotfix.files("*colour.sql")
        colour.write_text(colour.read_text() + "-- syzygy:down\nALTER TABLE accounts DROP colour;\n")
        migrate("--pre-deploy")
        migrate("--revert-to", hotfix.files("*accounts.sql")[0].name.split("_")[0])
        self.assertEqual((self.listed(hotfix, database), "colour" in columns(database)), ([1], False))

        migrate("--pre-deploy")
        migrate("--post-deploy", code=-signal.SIGKILL, SYZYGY_KILL_AT="target_outside_statements_done")
        self.assertIn("history repair", migrate("--post-deploy", code=84).err)
        self.ends(0, hotfix.syzygy("history", "repair", self.program, "--reason", "checked", database=database))
        self.assertIn("history adopt", migrate("--post-deploy", code=65).err)
        self.ends(0, hotfix.syzygy("history", "adopt", database=database))
        migrate("--post-deploy")
        self.assert_finished(hotfix, database)

    if Rails in TOOLS:

        def test_a_command_that_would_revert_the_hotfix_never_runs(self) -> None:
            shop = Shop(self.site(True))
            first, _, hotfix = self.releases(Rails, shop)
            database, settings = shop.site.database, Path(hotfix.root, "syzygy.toml")
            self.ends(0, first.syzygy("migrate", "--local", database=database))
            sql(database, "INSERT INTO schema_migrations VALUES ('1-plugin')")
            written = settings.read_text()
            for stage, code, said in (("--pre-deploy", 65, "run_to"), ("--post-deploy", 80, "would revert the later migrations")):
                settings.write_text(written.replace("db:migrate:up", "db:migrate"))
                self.ends(code, hotfix.syzygy("migrate", "--local", stage, database=database), said)
                settings.write_text(written)
                self.ends(0, hotfix.syzygy("migrate", "--local", stage, database=database))

        def test_each_tenant_runs_the_program_once(self) -> None:
            fleet = Fleet(self.site(True), self.postgres)
            tool = self.releases(Rails, Shop(fleet.site), tenants="SELECT name FROM public.tenants")[0].environment()

            def migrate(release: str, *flags: str) -> None:
                self.ends(0, fleet.run(release, "migrate", *flags, **tool))

            fleet.add_tenant("acme")
            migrate("v1", "--pre-deploy")
            migrate("v3", "--pre-deploy")
            fleet.add_tenant("late")
            migrate("v3", "--pre-deploy")
            for tenant in (LEAD, "acme", "late"):
                fleet.sql(tenant, ACCOUNTS)
                self.assertEqual([version[-1] for (version,) in fleet.sql(tenant, Rails.history)], ["1", "3", "4"])
            migrate("v3", "--post-deploy", "--deployed")
            for tenant in (LEAD, "acme", "late"):
                self.assertEqual((fleet.sql(tenant, RUNS), len(fleet.sql(tenant, Rails.history))), ([(1,)], 4))


class Note(CaptureTest):
    def test_a_tool_step_behind_a_pending_one_gets_one_note_with_advice_that_works(self) -> None:
        root = Path(self.site().path("project"))
        (root / "migrations").mkdir(parents=True)
        commands = 'status = "true"\nrun_to = "bin/rails db:migrate:up VERSION={id}"\nhistory = "schema_migrations.version"\n'
        (root / "syzygy.toml").write_text(f'dir = "migrations"\nmigrates_at_startup = false\n[capture]\n{commands}')

        def write(number: int, *markers: str) -> None:
            lines = (f"record schema_migrations version='{number}'", "tool", *markers)
            (root / f"migrations/{number}_program.sql").write_text("".join(f"-- syzygy:{line}\n" for line in lines))

        author = Repository(root)
        write(1, "stage post_deploy")
        author.commit(".")
        author.must("git switch -qc hotfix")
        write(2, "stage pre_deploy")
        verdict = unwrapped(author.must("syzygy check --strict"))
        self.assertEqual(len(re.findall(r"\bnote\b", verdict)), 1, verdict)
        self.assertRegex(verdict, "2_program.sql must wait .* add -- syzygy:depends none to migrations/2_program.sql")
        write(2, "stage pre_deploy", "depends none")
        self.assertNotIn("note", author.must("syzygy check --strict"))
