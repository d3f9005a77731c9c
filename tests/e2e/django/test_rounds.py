"""`manage.py migrate --quorum 3` as a round of three clusters: gathering, voting and disagreeing."""

import os
import signal
import subprocess

from ..support.processes import SLOWNESS, Process
from .rounds import RoundsCase
from .shop import FILL, HOLD, INITIAL, PARTIES, STEPS


class RoundsTest(RoundsCase):
    def test_before_and_after_the_deployment_and_once_more(self) -> None:
        shop = self.shop()
        self.ended(shop, [shop.migrate("eu-west", "--pre-deploy", "--check", quorum=0)], 1)  # what a pod waits by
        clusters = shop.together("--pre-deploy")
        self.ended(shop, clusters)
        self.ended(shop, [shop.migrate("eu-west", "--pre-deploy", "--check", quorum=0)])
        self.assertEqual(shop.recorded(), ["0001_initial", "0002_fill", "0003_size"])
        self.assertEqual(sum("Applying shop.0002_fill... OK" in process.output() for process in clusters.values()), 1)
        clusters = shop.together()
        self.ended(shop, clusters)
        self.assertEqual(shop.recorded(), list(STEPS))
        clusters = shop.together()
        self.ended(shop, clusters)
        for process in clusters.values():
            self.assertIn("No migrations to apply.", process.output())
        self.assertEqual(shop.fills(), 1)
        history = subprocess.run(
            [os.environ["SYZYGY"], "history", "--database", f"postgresql://postgres@127.0.0.1:{self.postgres.port}/{shop.database}"],
            capture_output=True, text=True, timeout=60,
        )  # fmt: skip
        self.assertIn("shop.0004_less", history.stdout, history.stderr)

    def test_a_pod_waits_for_what_its_django_has_still_to_do(self) -> None:
        shop = self.shop({"0001_initial": INITIAL})
        self.ended(shop, shop.together())
        shop.step("0002_size", STEPS["0003_size"], "0001_initial")
        plan = shop.migrate("eu-west", "--pre-deploy", "--plan", quorum=0)
        self.ended(shop, [plan])
        shop.write("steps", plan.output())
        command = [
            os.environ["SYZYGY"],
            "wait",
            "--target",
            shop.target,
            "--daemon",
            self.daemon.grpc,
            "--steps-file",
            os.path.join(shop.scratch.path, "steps"),
        ]
        pod = Process(command, os.path.join(shop.scratch.path, "pod.log"))
        self.addCleanup(pod.stop, signal.SIGKILL)
        shop.waits(pod, "waiting for shop.0002_size")
        self.ended(shop, [shop.migrate("eu-west", "--pre-deploy", quorum=0)])  # one region after another: without the others
        self.assertEqual(pod.wait(60 * SLOWNESS), 0, pod.output())
        self.assertEqual(shop.recorded(), ["0001_initial", "0002_size"])

    def test_nothing_is_applied_while_one_is_missing(self) -> None:
        shop = self.shop()
        clusters = shop.together("--quorum-timeout", "3", parties=PARTIES[:2])
        self.ended(shop, clusters, 81)
        self.assertIn("missing 1", clusters["eu-west"].output())
        self.assertNotIn("Traceback", shop.said())
        self.assertEqual(shop.query("SELECT 1 FROM pg_tables WHERE tablename = 'shop_order'"), [])
        self.ended(shop, shop.together())  # at once: who timed out is counted nowhere any more
        self.assertEqual(shop.fills(), 1)

    def test_one_region_after_another(self) -> None:
        """Who votes is done, and the last one applies; then the daemon can say what stands."""
        shop = self.shop()
        for party, said in (
            (PARTIES[0], "voted, 1 of 3: eu-west has voted, 2 are missing"),
            (PARTIES[1], "voted, 2 of 3: eu-west and us-east have voted, 1 is missing"),
        ):
            through = shop.migrate(party, "--vote", "--release", "v42")
            self.ended(shop, [through])
            self.assertIn(said, through.output())
        self.assertEqual(shop.query("SELECT 1 FROM pg_tables WHERE tablename = 'shop_order'"), [])
        self.ended(shop, [shop.migrate(PARTIES[2], "--vote", "--release", "v42")])
        self.assertEqual(shop.recorded(), list(STEPS))
        self.ended(shop, shop.together("shop", "0003"))
        target = self.target(shop)
        self.assertEqual((target["standing"], target["standingAll"]), ([f"shop.{name}" for name in list(STEPS)[:3]], True))

    def test_a_fourth_party_early_and_late(self) -> None:
        shop = self.shop()
        clusters = shop.together(parties=(*PARTIES, "sa-east"), SHOP_SQL=HOLD)
        shop.applier(clusters)
        late = shop.migrate("af-south")
        shop.waits(late, "step 2 of 4")
        shop.release()
        self.ended(shop, [*clusters.values(), late, shop.migrate("me-central")])
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_an_older_image_and_another_content(self) -> None:
        shop = self.shop()
        older = self.shop(
            {name: operation for name, operation in STEPS.items() if name < "0004"}, database=shop.database, target=shop.target
        )
        waiting = shop.together("--quorum-timeout", "6", parties=PARTIES[:2])
        other = older.migrate(PARTIES[2], "--quorum-timeout", "6")
        shop.waits(waiting["eu-west"], "plan differs from ap-south")
        self.ended(shop, [*waiting.values(), other], 82)
        self.assertIn("shop.0004_less", waiting["us-east"].output())
        shop.step("0002_fill", FILL + ", " + FILL, "0001_initial")
        same_names = shop.together("--quorum-timeout", "4", parties=PARTIES[:1])
        self.ended(
            shop,
            [*same_names.values(), self.shop(database=shop.database, target=shop.target).migrate(PARTIES[1], "--quorum-timeout", "4")],
            82,
        )
        self.assertEqual(shop.query("SELECT 1 FROM pg_tables WHERE tablename = 'shop_order'"), [])

    def test_another_number(self) -> None:
        shop = self.shop()
        waiting = shop.migrate(PARTIES[0])
        shop.waits(waiting)
        other = shop.migrate(PARTIES[1], quorum=2)
        self.assertEqual(other.wait(), 82, other.output())
        self.assertIn("3", shop.without_addresses(other))
        self.ended(shop, [waiting, *shop.together(parties=PARTIES[1:]).values()])
