"""The commands that existing pipelines and probes run: --check, --post-deploy, and migrate in several regions at once."""

import signal
import unittest

from ..support.pooler import Pooler
from ..support.processes import wait_until
from .developer import DeveloperCase
from .shop import INITIAL, PARTIES, STEPS
from .staged import REMOVE

SIZE, REGIONS = STEPS["0003_size"], 'SYZYGY = {"regions": ["eu", "us"]}\n'
IS_READY = "from syzygy_client.probes import is_schema_ready; print(is_schema_ready())"

# Leaves a row when it begins, waits until the test creates a table, and needs a connection that is in no transaction.
HANDLER = """
from django.db import connection, models
import time
def handler(**_):
    with connection.cursor() as cursor:
        cursor.execute("INSERT INTO shop_order (note) VALUES ('began')")
        while "released" not in connection.introspection.table_names():
            time.sleep(0.05)
        cursor.execute("REINDEX TABLE CONCURRENTLY shop_order")
        cursor.execute("INSERT INTO shop_order (note) VALUES ('ended')")
models.signals.post_migrate.connect(handler)
"""
# Says when a process has found the lock taken.
NOTING_WAITS = """
from syzygy_client.database.applier_wait import Wait
def pause(self, pause=Wait.pause):
    print("waits for", self._obstacle)
    pause(self)
Wait.pause = pause
"""


class PipelineCase(DeveloperCase):
    def setUp(self):
        super().setUp()
        self.site.step("0001_initial", INITIAL)
        self.manage("migrate")

    def add_and_remove(self):
        self.site.step("0002_size", SIZE, "0001_initial")
        self.site.step("0003_less", REMOVE, "0002_size")


class CheckTest(PipelineCase):
    def test_with_regions_only_pre_deploy_migrations_fail_the_check(self):
        self.settings(REGIONS)
        self.add_and_remove()
        self.manage("migrate", "--check", code=1)
        self.assertEqual(self.code(IS_READY), "False")
        self.manage("migrate", "--pre-deploy")
        self.assertIn("only post-deploy migrations are pending, so this release can run", self.manage("migrate", "--check"))
        self.assertEqual(self.code(IS_READY), "True")
        self.manage("migrate", "--check", "--post-deploy", code=1)
        self.manage("migrate", "--check", "--plan", code=1)
        self.assertEqual(self.site.recorded(), ["0001_initial", "0002_size"])
        self.manage("migrate", "--ignore-gate")
        self.assertEqual(self.manage("migrate", "--check") + self.manage("migrate", "--check", "--post-deploy"), "")

    def test_without_regions_the_check_fails_and_names_the_probe(self):
        self.add_and_remove()
        self.assertEqual(self.manage("migrate", "--check", code=1), "")
        self.manage("migrate", "--pre-deploy")
        self.assertIn("add --pre-deploy", self.manage("migrate", "--check", code=1))
        self.manage("migrate", "--check", "--pre-deploy")

    def test_a_migration_without_a_stage_fails_the_check_with_a_reason(self):
        self.settings(REGIONS)
        self.site.step("0002_fill", STEPS["0002_fill"], "0001_initial")
        self.assertIn("their stages cannot be determined", self.manage("migrate", "--check", code=1))

    def test_django_syzygy_decides_the_stages_if_it_is_installed(self):
        self.site.apps += " syzygy"
        self.settings(REGIONS)
        self.add_and_remove()
        self.manage("migrate", "--check", code=1)
        self.assertEqual(self.code(IS_READY), "False")
        self.manage("migrate", "--pre-deploy")
        self.assertIn("this release can run", self.manage("migrate", "--check"))
        self.assertEqual(self.code(IS_READY), "True")


class PostDeployTest(PipelineCase):
    def test_it_applies_nothing_before_the_pre_deploy_stage(self):
        self.add_and_remove()
        self.assertIn("while the pre-deploy migration shop.0002_size is pending", self.manage("migrate", "--post-deploy", code=65))
        self.assertIn("cannot be combined", self.manage("migrate", "--post-deploy", "--pre-deploy", code=2))
        self.assertEqual(self.site.recorded(), ["0001_initial"])

    def test_it_leaves_the_pre_deploy_migration_of_a_later_release(self):
        self.site.step("0002_less", REMOVE, "0001_initial")
        self.site.step("0003_size", SIZE, "0002_less")
        self.assertEqual(self.manage("migrate", "--post-deploy").count("left for --pre-deploy: shop.0003_size"), 1)
        self.assertEqual(self.site.recorded(), ["0001_initial", "0002_less"])

    def test_it_refuses_a_migration_without_a_stage(self):
        self.site.step("0002_fill", STEPS["0002_fill"], "0001_initial")
        self.assertIn("shop.0002_fill has no stage", self.manage("migrate", "--post-deploy", code=65))

    def test_with_regions_it_votes(self):
        self.settings(REGIONS)
        self.add_and_remove()
        self.manage("migrate", "--pre-deploy")
        for region, applied in (("eu", 2), ("us", 3)):
            self.manage("migrate", "--post-deploy", "--deployed", "--release", "v2", region=region)
            self.assertEqual(len(self.site.recorded()), applied)

    def test_after_a_round_only_the_applier_drops_what_was_kept(self):
        self.site.step(
            "0002_parent", 'migrations.AddField("Order", "parent", models.ForeignKey("Order", models.CASCADE, null=True))', "0001_initial"
        )
        self.site.step("0003_less", REMOVE, "0002_parent")
        self.manage("migrate", "--pre-deploy")
        kept = "SELECT count(*) FROM pg_constraint WHERE conname LIKE 'syzygy_on_delete%'"
        self.assertEqual(self.site.query(kept), [(1,)])
        # The applier cleans up only once the waiters have ended, so they find the key.
        self.site.write("shop/models.py", AWAITING_RELEASE)
        processes = self.site.together("--post-deploy")
        wait_until("the waiters end", lambda: sum(process.running() for process in processes.values()) <= 1)
        self.assertEqual(self.site.query(kept), [(1,)], self.site.said())
        self.site.release()
        self.ended(self.site, processes)
        self.assertEqual(self.site.query(kept), [(0,)])
        self.assertNotIn("kept for old code", self.site.said())


AWAITING_RELEASE = """
import time
from django.db import connection
from syzygy_client.applying.dropped_keeper import Keeper
def dropping_kept(*arguments, drop=Keeper.dropping_kept):
    while "released" not in connection.introspection.table_names():
        time.sleep(0.05)
    drop(*arguments)
Keeper.dropping_kept = dropping_kept
"""


class PostMigrateTest(PipelineCase):
    def setUp(self):
        super().setUp()
        self.site.write("shop/models.py", HANDLER + NOTING_WAITS)

    def notes(self):
        return [note for (note,) in self.site.query("SELECT note FROM shop_order ORDER BY id")]

    def pooler(self, **settings):
        pooler = Pooler(self.postgres, **settings)
        self.addCleanup(pooler.close)
        return str(pooler.port)

    def take_turns(self, **environment):
        processes = self.site.together("--pre-deploy", quorum=0, **environment)

        def waiting():
            return sum("waits for the post_migrate handlers" in process.output() for process in processes.values())

        wait_until("each process waits, or has begun", lambda: waiting() + len(self.notes()) == len(PARTIES))
        self.site.release()
        self.ended(self.site, processes)
        self.assertEqual(self.notes(), ["began", "ended"] * len(PARTIES))

    def test_one_region_at_a_time_runs_the_handlers(self):
        self.take_turns()

    def test_also_through_a_pooler(self):
        self.take_turns(SHOP_PORT=self.pooler())

    def test_a_pool_of_one_session_is_enough(self):
        self.site.release()
        self.manage("migrate", SHOP_PORT=self.pooler(default_pool_size="1"))
        self.assertEqual(self.notes(), ["began", "ended"])

    def test_also_if_the_pooler_keeps_that_session_for_the_first_connection(self):
        self.site.release()
        self.manage("migrate", SHOP_PORT=self.pooler(default_pool_size="1", pool_mode="session", query_wait_timeout="0"))
        self.assertEqual(self.notes(), ["began", "ended"])

    def test_a_frozen_process_loses_its_turn(self):
        short_lease = "\nfrom syzygy_client.database import backends\nbackends.LEASE_SECONDS = 2"
        self.site.write("shop/models.py", HANDLER + short_lease)
        frozen = self.site.migrate("eu", quorum=0)
        wait_until("it has begun", self.notes)
        frozen.popen.send_signal(signal.SIGSTOP)
        self.site.release()
        self.manage("migrate")
        self.assertEqual(self.notes(), ["began", "began", "ended"])

    def test_a_handler_may_run_migrate(self):
        nested = (
            "models.signals.post_migrate.disconnect(handler); __import__('django.core.management').core.management.call_command('migrate')"
        )
        self.site.write("shop/models.py", HANDLER.replace("    with connection", f"    {nested}\n    with connection"))
        self.site.release()
        self.manage("migrate")
        self.assertEqual(self.notes(), ["began", "ended"])


if __name__ == "__main__":
    unittest.main()
