"""`migrate --pre-deploy` and `check` without django-syzygy, on a real daemon and PostgreSQL. $SYZYGYD and $SYZYGY name the binaries."""

import unittest
from typing import Dict, List

from ..support.daemon import Daemon, get_json
from ..support.postgres import Postgres
from ..support.processes import SLOWNESS, wait_until
from .forked import run_forked
from .shop import FILL, INITIAL, SETTINGS, Shop

ADD = 'migrations.AddField("Order", "size", models.IntegerField(null=True))'
REMOVE = 'migrations.RemoveField("Order", "note")'
OPTIONS = 'migrations.AlterModelOptions("Order", {"ordering": ["id"]})'


class StagesTest(unittest.TestCase):
    daemon: Daemon
    postgres: Postgres

    @classmethod
    def setUpClass(cls) -> None:
        cls.postgres = Postgres()
        cls.addClassCleanup(cls.postgres.close)
        cls.daemon = Daemon("--lease", f"{4 * SLOWNESS}s", "--lock-delay", "1s", "--kill-after", "500ms")
        cls.addClassCleanup(cls.daemon.close)

    def shop(self, steps: Dict[str, str], deployed: bool = True) -> Shop:
        """`deployed`: 0001_initial, which precedes the steps, is applied."""
        shop = Shop(self.daemon, self.postgres, {"0001_initial": INITIAL, **steps})
        self.addCleanup(shop.close)
        shop.apps = "syzygy_client"
        if deployed:
            self.manage(shop, "migrate", "shop", "0001")
        return shop

    def manage(self, shop: Shop, *arguments: str, code: int = 0, **environment: str) -> str:
        env = {**shop.environment("eu-west"), **environment}
        done = run_forked(["manage.py", *arguments], shop.scratch.path, env)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertNotIn("Traceback", done.stderr)
        return done.stdout + done.stderr

    def numbers(self, shop: Shop) -> List[int]:
        return [int(name[:4]) for name in shop.recorded()]

    def test_both_stages_and_their_revert(self) -> None:
        shop = self.shop({"0002_add": ADD, "0003_remove": REMOVE, "0004_options": OPTIONS})
        self.manage(shop, "migrate", "--pre-deploy", "--check", code=1)
        self.assertEqual([process.wait() for process in shop.together("--pre-deploy").values()], [0, 0, 0], shop.said())
        self.assertEqual(self.numbers(shop), [1, 2])
        self.manage(shop, "migrate", "--pre-deploy", "--check")
        self.manage(shop, "migrate")
        self.assertEqual(self.numbers(shop), [1, 2, 3, 4])
        self.manage(shop, "migrate", "shop", "0001", "--pre-deploy", SYZYGY_TARGET="")  # without a fence, too
        self.assertEqual(self.numbers(shop), [1, 2])

    def test_an_ambiguous_plan_is_refused_and_the_remedies_work(self) -> None:
        shop = self.shop({"0002_remove": REMOVE, "0003_options": OPTIONS, "0004_add": ADD, "0005_fill": "migrations.RunPython(print)"})
        said = self.manage(shop, "migrate", "--pre-deploy", code=65)
        self.assertIn("shop.0004_add is pre-deploy (it adds field order.size), but must run after shop.0002_remove", said)
        self.assertIn("the stage of shop.0005_fill is ambiguous: it runs Python code", said)
        self.assertEqual(self.numbers(shop), [1])
        shop.step("0005_fill", "migrations.RunPython(print)", "0004_add", more='stage = "post_deploy"')
        shop.write("settings.py", SETTINGS + 'MIGRATION_STAGES_OVERRIDE = {"shop.0002_remove": "pre_deploy"}\n')
        self.manage(shop, "migrate", "--pre-deploy")
        self.assertEqual(self.numbers(shop), [1, 2, 3, 4])

    def test_the_first_deployment_applies_everything_even_after_a_takeover(self) -> None:
        wait = 'migrations.RunSQL("SELECT pg_advisory_xact_lock_shared(7)")'
        shop = self.shop({"0002_fill": FILL, "0003_wait": wait, "0004_remove": REMOVE, "0005_add": ADD}, deployed=False)
        with self.postgres.connect(shop.database) as holder:
            holder.execute("SELECT pg_advisory_lock(7)")
            clusters = shop.together("--pre-deploy", SYZYGY_LOCK_TIMEOUT="0")
            applier = clusters.pop(shop.applier(clusters, "pg_advisory_xact_lock_shared"))
            applier.popen.terminate()
            applier.wait()
        self.assertEqual([process.wait() for process in clusters.values()], [0, 0], shop.said())
        self.assertEqual(self.numbers(shop), [1, 2, 3, 4, 5])

    def test_a_database_with_tables_but_no_history_is_not_a_first_deployment(self) -> None:
        shop = self.shop({"0002_drop": 'migrations.RunSQL("DROP TABLE legacy")'}, deployed=False)
        with self.postgres.connect(shop.database) as connection:
            connection.execute("CREATE TABLE legacy (id int)")
        self.manage(shop, "migrate", "--pre-deploy")
        self.assertEqual(self.numbers(shop), [1])

    def test_a_new_app_is_applied_completely(self) -> None:
        shop = self.shop({"0002_remove": REMOVE})
        shop.apps += " django.contrib.contenttypes"
        shop.write("settings.py", SETTINGS + "MIGRATION_THIRD_PARTY_STAGES_FALLBACK = None\n")
        self.assertIn("Applying contenttypes.0002", self.manage(shop, "migrate", "--pre-deploy"))
        self.assertEqual(self.numbers(shop), [1])

    def test_the_plan_has_stages_only_with_the_setting(self) -> None:
        for setting, stages in (("", ["STAGE_UNKNOWN"] * 2), ("SYZYGY_STAGES = True\n", ["STAGE_PRE_DEPLOY", "STAGE_POST_DEPLOY"])):
            shop = self.shop({"0002_add": ADD, "0003_remove": REMOVE})
            shop.write("settings.py", SETTINGS + setting)
            shop.waits(shop.migrate("eu-west"))
            rounds = wait_until("the round exists", lambda: get_json(f"{self.daemon.url}/v1/targets/{shop.target}")["target"].get("rounds"))
            self.assertEqual([step["stage"] for step in rounds[0]["plan"]["steps"]], stages)

    def test_check(self) -> None:
        shop = self.shop({"0002_both": f"{ADD}, {REMOVE}", "0003_sql": 'migrations.RunSQL("DROP TABLE old")'}, deployed=False)
        shop.apps += " django.contrib.contenttypes django.contrib.auth"
        shop.database = "absent"
        self.assertIn("no issues", self.manage(shop, "check"))
        settings = SETTINGS + "SYZYGY_STAGES = True\n"
        shop.write("settings.py", settings)
        said = self.manage(shop, "check", code=1)
        self.assertRegex(said, r"shop.0002_both: \(syzygy_client.E100\).*adds field order.size \(pre-deploy\) and removes field order.note")
        self.assertIn("1 issue", said)
        self.manage(shop, "check", "auth")
        shop.write("settings.py", settings + 'SYZYGY_STAGES_AFTER = {"shop": "0002"}\nMIGRATION_STAGES_FALLBACK = {"shpo": "pre_deploy"}\n')
        said = self.manage(shop, "check", SYZYGY="/nowhere/syzygy")
        self.assertIn("shop.0003_sql: (syzygy_client.W102)", said)
        self.assertIn('MIGRATION_STAGES_FALLBACK["shpo"] matches no migration', said)
        shop.write("settings.py", SETTINGS + 'SYZYGY_STAGES = "yes"\n')
        self.assertIn("SYZYGY_STAGES must be True or False", self.manage(shop, "check", code=1))


if __name__ == "__main__":
    unittest.main()
