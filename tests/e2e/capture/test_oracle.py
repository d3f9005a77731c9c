"""The oracle of syzygy capture is the tool itself. SYZYGY_CAPTURE_TOOLS chooses the tools; the default is Alembic."""

import json
import shutil
import signal

from ..support.processes import BOUND, wait_until
from ..support.regions import REGIONS, Shop
from ..support.site import LEASE
from .case import ACCOUNTS, CaptureTest, columns, mark, pg_dump, sql
from .projects import PROGRAMS, Knex, Project, TypeOrm, chosen


class Oracle(CaptureTest):
    def test_the_tool_and_syzygy_leave_equal_schemas_and_rows(self) -> None:
        self.assertTrue(chosen(), "SYZYGY_CAPTURE_TOOLS names no tool")
        for kind in chosen():
            with self.subTest(kind.name):
                self.compare(self.project(kind, "accounts"))

    def compare(self, project: Project) -> None:
        theirs, ours = self.database(), self.database()
        for database in (theirs, ours):
            self.ends(0, project.migrate(database))
            sql(database, ACCOUNTS)
        dump = pg_dump(ours, "--schema-only") + pg_dump(ours, "--data-only", "--exclude-table=accounts*")
        (project.root / "dump.sql").write_text(dump)
        self.capture(project, "--baseline", "dump.sql")

        names = ["colour", "seed", "rebuild", "top_up", "api_key", "drop_fax"]
        for number, name in enumerate(names, 2):
            project.write(number, name)
        files = json.loads(self.capture(project, "--output", "json").out)["files"]
        self.assertEqual([file["tool_step"] for file in files], [name in PROGRAMS for name in names], files)
        for name, file in zip(names, files, strict=True):
            self.assertIn(name, file["file"])
            self.assertIn(PROGRAMS.get(name, ""), file["reason"])

        self.ends(65, project.syzygy("migrate", "--local", database=ours), "syzygy history adopt")
        self.ends(0, project.syzygy("history", "adopt", database=ours), "adopted 1 migration")
        self.ends(0, project.syzygy("migrate", "--local", database=ours), "6 applied")
        self.ends(0, project.migrate(theirs))
        self.assertEqual(pg_dump(ours, "--schema-only"), pg_dump(theirs, "--schema-only"))
        for query in ("SELECT * FROM accounts ORDER BY id", "SELECT count(*) FROM keys", project.history):
            self.assertEqual(sql(ours, query), sql(theirs, query))
        self.assertEqual(sql(ours, "SELECT count(*), min(balance) FROM accounts WHERE name LIKE 'N%'"), [(100, 3)])
        self.assertNotIn(sql(ours, "SELECT key FROM keys")[0][0], "".join(file.read_text() for file in project.files()))

    if TypeOrm in chosen():

        def test_typeorm_inserts_while_the_sequence_of_its_table_is_renamed(self) -> None:
            project, database = self.project(TypeOrm, "accounts"), self.database()
            self.capture(project)
            self.ends(0, project.syzygy("migrate", "--local", database=database))
            project.write(2, "customers", 'await db.renameTable("accounts", "customers");')
            self.capture(project)
            self.ends(0, project.syzygy("split", str(project.files()[-1]), "--bridge-renames", "--stage", "pre_deploy"))
            insert = """const { DataSource, EntitySchema } = require("typeorm");
                const entity = new EntitySchema({ name: "customers", columns: { id: { type: "int", primary: true, generated: true } } });
                new DataSource({ type: "postgres", url: process.env.DATABASE_URL, entities: [entity] }).initialize()
                  .then(async (source) => { await source.manager.save(entity, {}); await source.destroy(); });"""
            for stage in ("--pre-deploy", "--post-deploy"):
                self.ends(0, project.syzygy("migrate", "--local", stage, database=database))
                self.ends(0, project.run(["node", "-e", insert], database))
            self.assertEqual(sql(database, "SELECT last_value FROM customers_id_seq"), [(2,)])

    def test_a_gated_drop_survives_a_killed_applier_and_start_up_migrations(self) -> None:
        for kind in chosen():
            with self.subTest(kind.name):
                self.ship(self.project(kind, "accounts"))

    def ship(self, project: Project) -> None:
        shop = Shop(self.site(True))
        database, tool = shop.site.database, project.environment()
        settings = {"target": shop.site.target, "daemon": self.daemon.grpc, "regions": REGIONS}
        project.configure("\n".join(f"{key} = {json.dumps(value)}" for key, value in settings.items()))

        def release(name: str) -> Project:
            shutil.copytree(project.root, shop.checkout(name), symlinks=True)
            return type(project)(shop.checkout(name))

        def migrate(region: str, name: str, stage: str, code: int = 0, **env: str) -> None:
            self.ends(code, shop.run(region, name, "migrate", stage, "--lease", LEASE, **tool, **env))

        self.capture(project)
        old = release("v1")
        migrate("eu", "v1", "--pre-deploy")
        sql(database, ACCOUNTS)
        instances = [shop.instance(region, "v1") for region in REGIONS]

        # The drop comes before another pre-deploy step, so the tool's history must not get a gap.
        for number, name in enumerate(["top_up", "drop_fax", "colour"], 2):
            project.write(number, name)
        self.capture(project)
        mark(project.files("*top_up*")[0], "pre_deploy")
        new = release("v2")
        migrate("eu", "v2", "--pre-deploy", -signal.SIGKILL, SYZYGY_KILL_AT="target_step_before_commit")
        for region in REGIONS:
            migrate(region, "v2", "--pre-deploy")
            self.ends(0, new.migrate(database))
            instances.append(shop.instance(region, "v2"))
        self.assertEqual(sql(database, "SELECT count(fax), min(balance), min(colour) FROM accounts"), [(100, 3, "red")])
        self.assertEqual(old.migrate(database).code == 0, project.starts_on_newer_history)
        if isinstance(old, Knex):
            old.configure_knex("disableMigrationsListValidation: true")
            self.ends(0, old.migrate(database))

        for region in REGIONS:
            migrate(region, "v2", "--post-deploy")
        self.assertIn("fax", columns(database))
        for instance in instances[: len(REGIONS)]:
            instance.stop(signal.SIGTERM)
        killed = shop.start(
            "us", "v2", "migrate", "--post-deploy", "--lease", LEASE, "--timeout", "1m", SYZYGY_KILL_AT="target_step_before_commit"
        )
        self.assertEqual(killed.wait(BOUND), -signal.SIGKILL, killed.output())
        self.assertIn("fax", columns(database))
        wait_until("the drop is applied", lambda: migrate("ap", "v2", "--post-deploy") or "fax" not in columns(database))
        self.ends(0, new.migrate(database))
        self.ends(0, shop.run("eu", "v2", "list"), " 0 pending")
