"""SYZYGY_KEEP_DROPPED keeps a copy of what a migration destroys. $SYZYGYD and $SYZYGY name the binaries."""

import os
import re
import shlex
import subprocess
import unittest
from pathlib import Path

from ..support.daemon import get_json, post_json
from ..support.pooler import Pooler
from ..support.postgres import OWNER, administer
from .staged import REMOVE, STAGES
from .test_online import RENAME, SIZE, OnlineTest
from .test_stage_packages import INSTALLED

KEEP = 'SYZYGY_KEEP_DROPPED = "7d"\n'
COPIES = "SELECT oid::regclass::text FROM pg_class WHERE relnamespace = to_regnamespace('syzygy_dropped') ORDER BY oid"
NOTES = [(n, str(n)) for n in range(1, 3001)]
NUMBER = 'migrations.AlterField("Order", "note", models.IntegerField(null=True))'
HIDDEN = 'migrations.RunPython(lambda _, editor: editor.execute("ALTER TABLE shop_order DROP note"))'
UNFENCED = {"SYZYGY_TARGET": ""}


class DroppedTest(OnlineTest):
    def setUp(self):
        super().setUp()
        self.shop.write("settings.py", STAGES + KEEP)

    def change(self, operations, **more):
        self.shop.step("0002_change", operations, "0001_initial", **more)

    def copies(self):
        """The rows of each."""
        return [self.shop.query(f"SELECT * FROM {name} ORDER BY 1") for (name,) in self.shop.query(COPIES)]

    def pause(self):
        gate = f"{self.daemon.url}/v1/targets/{self.shop.target}/gate"
        post_json(gate, {"request": {"incarnation": "operator", "sequence": "1"}, "pause": True, "reason": "a test"})

    def test_the_program_restores_a_field_after_a_revert(self):
        self.change(REMOVE)
        self.manage("migrate")
        self.manage("migrate", "shop", "0001")
        url = f"postgresql://postgres@127.0.0.1:{self.postgres.port}/{self.shop.database}"
        command = [os.environ["SYZYGY"], "dropped", "restore", "shop_order.note", "--into-existing", "--database", url]
        done = subprocess.run(command, capture_output=True, text=True, cwd=self.shop.scratch.path)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertEqual(self.shop.query("SELECT id, note FROM shop_order ORDER BY id"), NOTES)

    def test_a_renamed_field_is_kept_in_a_round_and_named_after_a_revert(self):
        self.change(f'{RENAME}, migrations.RenameModel("Order", "Sale"), migrations.RemoveField("Sale", "remark")', atomic=False)
        self.assertIn("kept a copy of shop_order.note (3,000 rows)", self.manage("migrate", "--release", "v2"))
        self.assertIn("syzygy dropped restore shop_order.note --into-existing", self.manage("migrate", "shop", "0001"))
        self.assertEqual(self.copies(), [NOTES])

    def test_a_revert_keeps_tables_and_join_tables_without_the_fence(self):
        self.change(
            'migrations.CreateModel("Tag", [("id", models.AutoField(primary_key=True))]), '
            'migrations.AddField("Order", "tags", models.ManyToManyField("Tag"))'
        )
        self.manage("migrate")
        self.execute("INSERT INTO shop_tag VALUES (7); INSERT INTO shop_order_tags VALUES (1, 2, 7)")
        self.manage("migrate", "shop", "0001", **UNFENCED)
        self.assertCountEqual(self.copies(), [[(7,)], [(1, 2, 7)]])

    def test_only_a_conversion_that_may_lose_values_is_kept_through_a_pooler(self):
        pooler = Pooler(self.postgres)
        self.addCleanup(pooler.close)
        self.change(f"migrations.SeparateDatabaseAndState([{NUMBER}], [{NUMBER}])")
        self.shop.step("0003_wider", NUMBER.replace("Integer", "BigInteger"), "0002_change")
        self.manage("migrate", SHOP_PORT=str(pooler.port))
        self.assertEqual(self.copies(), [NOTES])

    def test_sql_is_read_and_the_server_finds_the_rest(self):
        self.execute("CREATE TABLE log AS SELECT 1 AS n")
        self.change(f'migrations.RunSQL("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE"), migrations.RunSQL("TRUNCATE log"), {HIDDEN}')
        self.assertIn("was rolled back", self.manage("migrate"))
        self.assertCountEqual(self.copies(), [[(1,)], NOTES])

    def test_a_hidden_drop_is_refused_if_its_stage_is_a_fallback(self):
        root = Path(self.shop.scratch.path)
        (root / "site-packages").mkdir()
        (root / "site-packages" / "shop").symlink_to(root / "shop")
        self.shop.write("settings.py", INSTALLED + KEEP + 'MIGRATION_THIRD_PARTY_STAGES_FALLBACK = "pre_deploy"\n')
        self.change(HIDDEN)
        self.assertIn("it drops shop_order.note", self.manage("migrate", "--pre-deploy", code=1))
        self.assertEqual((self.columns(), self.copies()), (["note"], []))

        self.shop.write("settings.py", INSTALLED + KEEP + 'MIGRATION_STAGES_OVERRIDE = {"shop.0002_change": "pre_deploy"}\n')
        self.change(REMOVE)  # its column stays until the post-deploy stage
        self.manage("migrate", "--pre-deploy")
        self.assertEqual((self.columns(), self.copies()), (["note"], []))
        self.manage("migrate")
        self.assertEqual((self.columns(), self.copies()), ([], [NOTES]))

    def test_online_steps_keep_a_converted_column_but_not_a_verified_one(self):
        self.converted(NUMBER, "--stage", "post_deploy")
        self.manage("migrate")
        self.assertEqual(self.copies(), [NOTES])
        self.shop.step("0003_wider", NUMBER.replace("Integer", "BigInteger"), self.shop.recorded()[-1])
        self.manage("syzygysplit", "shop.0003_wider")
        self.assertIn("0003_wider.steps.sql", self.files())
        self.manage("migrate")
        self.assertEqual(self.copies(), [NOTES])

    def test_a_moved_field_needs_no_copy_or_names_its_successor(self):
        add = 'migrations.AddField("Order", "{}", models.{}(null=True))'.format
        fill = 'migrations.RunSQL("UPDATE shop_order SET {}", "")'.format
        self.converted(f"{add('size', 'IntegerField')}, {fill('size = note::int * 2')}, {REMOVE}", "--reverse", "note = size / 2")
        self.manage("migrate")
        operations = f'{add("wide", "BigIntegerField")}, {fill("wide = size")}, migrations.RemoveField("Order", "size")'
        self.shop.step("0004_wider", operations, self.shop.recorded()[-1])
        self.manage("syzygysplit", "shop.0004_wider")
        self.manage("migrate")
        self.shop.step("0006_rename", 'migrations.RenameField("Order", "wide", "broad")', self.shop.recorded()[-1])
        self.manage("syzygysplit", "shop.0006_rename")
        self.manage("migrate")
        self.assertEqual(self.copies(), [NOTES])
        ((description,),) = self.shop.query(f"SELECT obj_description(({COPIES})::regclass)")
        self.assertIn('"from": "note", "into": "size", "value": "note::int * 2", "reverse": "size / 2"', description)

    def test_a_release_is_rolled_back_with_regions_by_the_printed_commands(self):
        self.shop.write("settings.py", STAGES + KEEP + 'SYZYGY = {"regions": ["eu", "us"], "hold": "0"}\n')
        self.change(SIZE)
        self.shop.step("0003_remove", REMOVE, "0002_change")
        self.manage("migrate", "--pre-deploy", "--release", "v2")

        def schedule(*flags):
            for region in ("eu", "us"):
                self.manage("migrate", "--release", "v2", *flags, SYZYGY_PARTY=region)

        def run_program(said, command):
            url = f"postgresql://postgres@127.0.0.1:{self.postgres.port}/{self.shop.database}"
            words = shlex.split(re.search(f"run: syzygy ({command}.*)", said)[1].replace("URL", url).replace("...", "test"))
            subprocess.run([os.environ["SYZYGY"], *words], check=True, env={**os.environ, "SYZYGY_DAEMON": self.daemon.grpc})

        schedule("--deployed")
        self.assertEqual(self.columns(), ["size"])
        waited = self.manage("migrate", "shop", "0001", "--quorum-timeout", "1", code=81)
        reverted = self.manage(*shlex.split(re.search("run: python manage.py (.*)", waited)[1]))
        run_program(reverted, "dropped restore")
        schedule("--deployed")
        self.assertEqual(self.shop.query("SELECT id, note FROM shop_order WHERE size IS NULL ORDER BY id"), NOTES)
        run_program(reverted, "presence gate --resume")
        schedule("--deployed")
        self.assertEqual(self.columns(), ["size"])

    def test_the_limit_is_foreseen_and_stops_the_migration(self):
        self.change(REMOVE)
        self.execute("ANALYZE shop_order")
        small = {"SYZYGY_KEEP_DROPPED_LIMIT": "8kB"}
        self.assertIn("may be unable to keep a copy of shop_order.note", self.manage("migrate", "--pre-deploy", **small))
        self.assertIn("--discard-dropped shop_order.note", self.manage("migrate", "--release", "v2", code=1, **small))
        self.assertIn("would exceed the limit of 8 kB", str(get_json(f"{self.daemon.url}/v1/targets/{self.shop.target}")))
        self.assertEqual(self.columns(), ["note"])
        self.manage("migrate", "--discard-dropped", "shop_order.note", **small)
        self.assertEqual((self.columns(), self.copies()), ([], []))

    def test_row_security_stops_the_migration_until_the_advice_is_followed(self):
        url = self.postgres.url_of(self.shop.database)
        administer(
            url,
            f"CREATE ROLE keeper LOGIN ROLE {OWNER}; CREATE SCHEMA syzygy_dropped AUTHORIZATION keeper; "
            "GRANT ALL ON SCHEMA public, syzygy TO keeper; GRANT ALL ON ALL TABLES IN SCHEMA public, syzygy TO keeper; "
            "ALTER TABLE shop_order OWNER TO keeper, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY",
        )
        self.shop.write("settings.py", STAGES + KEEP + 'DATABASES["default"]["USER"] = "keeper"\n')
        self.change(REMOVE)
        administer(url, self.manage("migrate", code=1).partition("administrator run: ")[2].partition(";")[0])
        self.manage("migrate")
        self.assertEqual(self.copies(), [NOTES])

    def test_the_gate_is_asked_again_after_the_copy(self):
        self.change(REMOVE)
        with self.postgres.connect(self.shop.database) as reader:
            reader.execute("BEGIN; SELECT FROM shop_order")
            process = self.shop.migrate("eu", "--release", "v2", "--quorum-timeout", "1", quorum=1)
            self.shop.waits(process, "waiting for a lock")
            self.pause()
            reader.execute("COMMIT")
        self.assertEqual(process.wait(), 86, process.output())
        self.assertEqual((self.columns(), self.copies()), (["note"], [NOTES]))

    def test_concurrent_processes_leave_one_copy(self):
        self.change(REMOVE)
        for process in self.shop.together(quorum=0).values():
            self.assertEqual(process.wait(), 0, self.shop.said())
        self.assertEqual(self.copies(), [NOTES])

    def test_a_callers_transaction_keeps_its_settings(self):
        self.change(REMOVE)
        code = (
            "from django.core.management import call_command; from django.db import connection, transaction\n"
            "with transaction.atomic(): call_command('migrate'); print(connection.introspection.table_names())"
        )
        self.assertIn("'shop_order'", self.manage("shell", "-c", code))
        self.assertEqual(self.copies(), [NOTES])

    def test_a_retry_replaces_the_copy_and_no_copy_removes_it(self):
        self.change(f'{REMOVE}, migrations.RunSQL("SELECT 1 / 0")')
        self.manage("migrate", code=1)
        self.execute("DELETE FROM shop_order WHERE id > 1")
        self.manage("migrate", code=1, **UNFENCED)
        self.assertEqual(self.copies(), [NOTES[:1]])
        self.change(REMOVE, more="no_copy = True")
        self.manage("migrate")
        self.assertEqual((self.columns(), self.copies()), ([], []))

    def test_copies_expire_without_the_setting_unless_the_gate_is_paused(self):
        self.shop.write("settings.py", STAGES)
        self.change(HIDDEN)
        no_daemon = {"SYZYGY_URL": f"{self.daemon.url}/absent", "SYZYGY_KEEP_DROPPED": "1ms"}
        self.assertIn("could not remove the expired copies", self.manage("migrate", **no_daemon))
        self.manage("migrate", "--pre-deploy", "--release", "v2")
        self.assertEqual(self.copies(), [])

        self.shop.step("0003_delete", 'migrations.DeleteModel("Order")', "0002_change")
        self.manage("migrate", **no_daemon)
        self.pause()
        self.assertIn("while the release gate is paused", self.manage("migrate"))
        self.assertEqual(len(self.copies()), 1)

    def test_a_first_deployment_keeps_nothing_and_another_database_warns(self):
        self.change(f"migrations.RunSQL(\"INSERT INTO shop_order (note) VALUES ('a')\"), {SIZE}")
        self.shop.step("0003_remove", REMOVE, "0002_change")
        self.postgres.create_database("first")
        self.manage("migrate", SHOP_DATABASE="first", **UNFENCED)
        self.assertEqual(self.shop.query(COPIES, "first"), [])
        sqlite = {"SHOP_DATABASE": str(self.directory / "db.sqlite"), **UNFENCED}
        self.manage("migrate", "shop", "0002", **sqlite)
        self.assertIn("needs PostgreSQL, so no copy is kept of what shop.0003_remove drops", self.manage("migrate", **sqlite))


if __name__ == "__main__":
    unittest.main()
