"""The release gate for `manage.py migrate`, with votes or without a quorum, and the init container's `migrate --wait`, with syzygy_client alone.

Run by ctest (e2e_django_gate) through in_venv.py. $SYZYGYD names the daemon.
"""

import os
import signal
import socket
import sys
import unittest

from ..support.daemon import Daemon, get_json, post_json
from ..support.postgres import Postgres
from ..support.processes import Process, wait_until
from .shop import INITIAL, PARTIES, SETTINGS, STEPS, Shop

SERVER = """
import signal, sys
from django.core.wsgi import get_wsgi_application
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
get_wsgi_application()
while True:
    signal.pause()
"""
ADD, DROP = STEPS["0003_size"], STEPS["0004_less"]
V1 = {"0001_initial": INITIAL, "0002_size": ADD}
V2 = {**V1, "0003_less": DROP}
V3 = {**V2, "0004_no_note": 'migrations.RemoveField("Order", "note")'}
EU, US, AP = PARTIES


class GateTest(unittest.TestCase):
    daemon: Daemon
    postgres: Postgres

    @classmethod
    def setUpClass(cls) -> None:
        cls.postgres = Postgres()
        cls.addClassCleanup(cls.postgres.close)
        cls.daemon = Daemon()
        cls.addClassCleanup(cls.daemon.close)

    def setUp(self) -> None:
        self.shop = Shop(self.daemon, self.postgres, V1)
        self.addCleanup(self.shop.close)
        self.shop.apps = "syzygy_client"
        refusing = self.enterContext(socket.socket())  # bound, but not listening
        refusing.bind(("127.0.0.1", 0))
        self.no_daemon = {"SYZYGY_URL": f"http://127.0.0.1:{refusing.getsockname()[1]}", "SYZYGY_CONNECT_TIMEOUT": "100ms"}

    def start(self, *arguments: str, **environment: str) -> Process:
        return self.shop.migrate(PARTIES[0], *arguments, quorum=0, **environment)

    def migrate(self, code: int, *arguments: str, **environment: str) -> str:
        process = self.start(*arguments, **environment)
        self.assertEqual(process.wait(), code, self.shop.said())
        return process.output()

    def serve(self, release: str) -> Process:
        shop = self.shop
        environment = {
            **shop.environment(PARTIES[0]),
            "DJANGO_SETTINGS_MODULE": "settings",
            "SYZYGY_PRESENCE": "true",
            "SYZYGY_RELEASE": release,
            "TMPDIR": shop.scratch.path,
        }
        shop.write("server.py", SERVER)
        path = os.path.join(shop.scratch.path, "server.py")
        server = Process([sys.executable, path], os.path.join(shop.scratch.path, f"{release}.log"), env=environment)
        shop.processes.append(server)
        wait_until("the target exists", lambda: get_json(f"{self.daemon.url}/v1/targets?prefix={shop.target}").get("targets"))
        presences = f"{self.daemon.url}/v1/targets/{shop.target}/presences"
        wait_until("it reports", lambda: any(one["release"] == release for one in get_json(presences).get("instances", [])))
        return server

    def image(self, steps: dict[str, str]) -> Shop:
        """Another release of the project, on the same database."""
        image = Shop(self.daemon, self.postgres, steps, database=self.shop.database, target=self.shop.target)
        self.addCleanup(image.close)
        image.apps = self.shop.apps
        image.write("settings.py", SETTINGS + "SYZYGY_STAGES = True\n")
        return image

    def deploy(self, image: Shop, release: str, party: str, *arguments: str, quorum: int = 0, code: int = 0) -> str:
        process = image.migrate(party, "--release", release, "--quorum-timeout", "30", *arguments, quorum=quorum)
        self.assertEqual(process.wait(), code, image.said())
        return process.output()

    def compatibility(self, release: str) -> tuple[str, str]:
        found = post_json(f"{self.daemon.url}/v1/targets/{self.shop.target}/check-release", {"release": release})["compatibility"]
        return found["kind"], found.get("step", "")

    def test_a_rollback_past_a_removal_is_refused_unless_it_is_allowed(self) -> None:
        v1, v2 = map(self.image, (V1, V2))
        self.deploy(v1, "v1", EU, "--pre-deploy")
        self.deploy(v2, "v2", EU)
        for flags, quorum in ((["--pre-deploy"], 3), (["--pre-deploy"], 0), (["--pre-deploy", "--wait"], 0)):
            with self.subTest(flags=flags, quorum=quorum):
                self.assertIn("lacks post-deploy migration shop.0003_less", self.deploy(v1, "v1", EU, *flags, quorum=quorum, code=65))
                self.deploy(v1, "v1", EU, *flags, "--allow-incompatible", quorum=quorum)

    def test_a_rollback_passes_validations_and_plain_indexes_but_not_a_unique_one(self) -> None:
        def sql(text: str) -> str:
            return f"migrations.RunSQL({text!r})"

        base = {
            **V1,
            "0003_keys": sql(
                "CREATE UNIQUE INDEX one ON shop_order (id); ALTER TABLE shop_order ADD CONSTRAINT positive CHECK (id > 0) NOT VALID"
            ),
            "0004_index": 'migrations.AddIndex("Order", models.Index(fields=["note"], name="by_note"))',
        }
        harmless = {
            **base,
            "0005_valid": sql("ALTER TABLE shop_order VALIDATE CONSTRAINT positive"),
            "0006_no_index": 'migrations.RemoveIndex("Order", "by_note")',
        }
        v1, v2, v3 = map(self.image, (base, harmless, {**harmless, "0007_no_key": sql("DROP INDEX one")}))
        self.deploy(v1, "v1", EU, "--ignore-gate")
        self.deploy(v2, "v2", EU)
        self.assertIn("only validates constraints or changes indexes", self.deploy(v1, "v1", EU, "--pre-deploy"))
        self.deploy(v3, "v3", EU)
        self.assertIn("shop.0007_no_key", self.deploy(v1, "v1", EU, "--pre-deploy", code=65))

    def test_one_region_is_a_release_ahead(self) -> None:
        v1, v2, v3 = map(self.image, (V1, V2, V3))
        self.deploy(v1, "v1", EU, "--pre-deploy")
        self.deploy(v2, "v2", US, "--vote", quorum=2)
        self.assertIn("voted, 1 of 2", self.deploy(v3, "v3", EU, "--vote", quorum=2))
        self.assertEqual(self.shop.recorded(), list(V2))
        self.deploy(v3, "v3", US, "--vote", quorum=2)
        self.assertEqual(self.shop.recorded(), list(V3))

    def test_the_gate_passes_a_prefix_and_holds_the_rest(self) -> None:
        self.migrate(0, "--pre-deploy", "--release", "v1")
        self.deploy(self.image(V2), "v2", EU, "--pre-deploy")  # nothing is pending for this stage
        self.serve("v2")
        self.deploy(self.image(V3), "v3", EU, "--quorum-timeout", "0", code=86)
        self.assertEqual(self.shop.recorded(), list(V2))

    def test_a_pause_during_a_run_stops_it_before_the_next_migration(self) -> None:
        self.migrate(0, "--pre-deploy", "--release", "v1")
        image = self.image(V3)
        with self.postgres.connect(self.shop.database) as reader:
            reader.execute("BEGIN; LOCK shop_order")
            process = image.migrate(EU, "--release", "v3", "--quorum-timeout", "1", quorum=1)
            target = f"{self.daemon.url}/v1/targets/{self.shop.target}"
            wait_until(
                "it applies", lambda: any(one["state"] == "ROUND_STATE_APPLYING" for one in get_json(target)["target"].get("rounds", []))
            )
            post_json(f"{target}/gate", {"request": {"incarnation": "operator", "sequence": "1"}, "pause": True, "reason": "a test"})
            reader.execute("COMMIT")
        self.assertEqual(process.wait(), 86, image.said())
        self.assertNotIn("0004_no_note", self.shop.recorded())

    def test_a_rollback_replaces_the_vote_although_nothing_is_pending(self) -> None:
        v1, v2 = map(self.image, (V1, V2))
        self.deploy(v1, "v1", EU, "--pre-deploy")
        self.deploy(v2, "v2", US, "--vote", quorum=2)
        self.migrate(69, "--release", "v1", "--vote", **self.no_daemon)
        self.deploy(v1, "v1", US, "--vote", quorum=2)
        self.assertIn("voted, 1 of 2", self.deploy(v2, "v2", AP, "--vote", quorum=2))
        self.assertEqual(self.shop.recorded(), list(V1))
        self.deploy(v2, "v2", US, "--vote", quorum=2)
        self.assertEqual(self.shop.recorded(), list(V2))

    def test_a_squash_contains_the_migrations_that_it_replaces(self) -> None:
        v1, v2, squashed = self.image(V1), self.image(V2), self.image({"0001_squashed": INITIAL})
        squashed.step("0001_squashed", INITIAL, more=f"replaces = {[('shop', name) for name in V2]}")
        self.deploy(v1, "v1", EU, "--pre-deploy")
        self.deploy(v2, "v2", EU)
        self.assertNotIn("warning", self.deploy(squashed, "v3", EU, "--pre-deploy", "--wait"))
        self.deploy(squashed, "v3", EU, "--pre-deploy")
        self.assertIn("0001_squashed", self.shop.recorded())
        for release in ("v2", "v3"):
            self.assertEqual(self.compatibility(release), ("KIND_COMPATIBLE", ""), release)
        self.assertEqual(self.compatibility("v1"), ("KIND_LACKS_APPLIED", "shop.0003_less"))
        self.assertRegex(self.deploy(v1, "v1", EU, "--pre-deploy", "--wait", code=65), r"do not deploy: .*v1.*shop\.0003_less")

    def test_an_init_container_records_its_release_and_needs_no_daemon(self) -> None:
        self.migrate(0, "--pre-deploy", "--release", "v1")
        self.deploy(self.image(V2), "v2", EU, "--pre-deploy", "--wait")
        self.assertEqual(self.compatibility("v2"), ("KIND_COMPATIBLE", ""))
        self.migrate(0, "--pre-deploy", "--wait", "--release", "v1", **self.no_daemon)

    def test_a_drop_waits_for_the_old_release_and_an_added_column_does_not(self) -> None:
        self.migrate(0, "shop", "0001")
        old, _ = self.serve("v1"), self.serve("v2")
        self.shop.step("0003_less", DROP, "0002_size")
        self.migrate(0, "shop", "0002", "--release", "v2")
        self.assertIn("v1", self.migrate(86, "--release", "v2", "--quorum-timeout", "1"))
        held = self.start(SYZYGY_PRESENCE="true", SYZYGY_RELEASE="v2")
        self.shop.waits(held, "v1")
        self.assertEqual(self.shop.recorded(), ["0001_initial", "0002_size"])
        old.stop(signal.SIGTERM)
        self.assertEqual(held.wait(), 0, held.output())
        self.assertEqual(self.shop.recorded(), ["0001_initial", "0002_size", "0003_less"])

    def test_only_a_gated_plan_needs_the_daemon(self) -> None:
        self.migrate(0, "--release", "v2", **self.no_daemon)
        self.assertIn("--ignore-gate", self.migrate(69, "shop", "0001", "--release", "v2", **self.no_daemon))  # a revert drops the column
        self.assertEqual(self.shop.recorded(), ["0001_initial", "0002_size"])
        self.migrate(0, "shop", "0001", "--release", "v2", "--ignore-gate", **self.no_daemon)
        self.migrate(0, "shop", "zero", **self.no_daemon)
        self.assertEqual(self.shop.recorded(), [])

    def test_an_init_container_waits_from_the_first_release_on(self) -> None:
        pod = self.start("--pre-deploy", "--wait", **self.no_daemon)
        self.shop.waits(pod, "waiting for shop.0001_initial, shop.0002_size")
        self.assertEqual(self.shop.query("SELECT tablename FROM pg_tables WHERE schemaname IN ('public', 'syzygy')"), [])
        self.migrate(0, "--pre-deploy")
        self.assertEqual(pod.wait(), 0, pod.output())
        self.shop.step("0003_less", STEPS["0004_less"], "0002_size")
        self.migrate(0, "--pre-deploy", "--wait")
        self.assertIn("waiting for shop.0003_less", self.migrate(81, "--wait", "--quorum-timeout", "0"))
        self.migrate(1, "--pre-deploy", "--wait", SHOP_DATABASE="missing")


if __name__ == "__main__":
    unittest.main()
