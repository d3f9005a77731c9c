"""With regions and a hold, `migrate` drops the keys, defaults and columns that it kept for old code. $SYZYGYD and $SYZYGY name the binaries."""

import re
import unittest
from datetime import datetime, timedelta, timezone
from pathlib import Path

from ..support.processes import wait_until
from ..support.site import syzygy
from .test_regions import RegionsCase
from .test_stage_packages import INSTALLED, SEALED

LINE = (
    'migrations.CreateModel("Line", [("id", models.BigAutoField(primary_key=True)), ("order", models.ForeignKey("Order", models.CASCADE))])'
)
SETTINGS = f"""{INSTALLED}
SYZYGY = {{"regions": ["eu", "us"], "hold": "1h"}}
MIGRATION_STAGES_OVERRIDE = {{"shop.0002_size": "pre_deploy", "shop.0003_less": "pre_deploy"}}
"""
KEPT = """SELECT 'key' FROM pg_constraint WHERE conname LIKE 'syzygy_on_delete%'
UNION SELECT 'default' FROM information_schema.columns WHERE column_name = 'sealed' AND column_default IS NOT NULL
UNION SELECT 'column' FROM information_schema.columns WHERE table_name = 'shop_order' AND column_name = 'note'
ORDER BY 1"""


class CleanupTest(RegionsCase):
    def setUp(self):
        super().setUp()
        for image in self.images.values():
            root = Path(image.scratch.path)
            (root / "site-packages").mkdir()
            (root / "site-packages" / "shop").symlink_to(root / "shop")
            image.write("settings.py", SETTINGS)
        self.images["v2"].step("0002_size", f"{SEALED}, {LINE}", "0001_initial")
        self.images["v2"].step("0003_less", 'migrations.RemoveField("Order", "note")', "0002_size")
        self.migrate("eu", "v1", "--pre-deploy")
        for region in ("eu", "us"):
            self.report(region, "v1")
            self.migrate(region, "v1", "--deployed")
        self.report("us", "v1", ended=True)  # a standby region
        self.migrate("eu", "v2", "--pre-deploy")
        self.report("eu", "v2")

    def stays(self, why, region="eu", *arguments):
        said = self.migrate(region, "v2", *arguments)
        self.assertIn(f"stay for now: {why}", said)
        self.assertEqual(self.shop.query(KEPT), [("column",), ("default",), ("key",)])
        return said

    def assert_hold_starts_now(self, action, *command):
        earliest = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(hours=1)
        action()
        (end,) = re.findall(r"the hold ends at (.*) UTC", self.stays("the hold ends", *command))
        self.assertGreaterEqual(datetime.fromisoformat(f"{end}+00:00"), earliest)
        return end

    def gate(self, flag):
        done = syzygy("presence", "gate", flag, "--reason", "test", "--target", self.shop.target, "--daemon", self.daemon.grpc)
        self.assertEqual(done.code, 0, done)

    def test_the_cleanup_waits_for_the_votes_the_gate_and_the_hold(self):
        self.stays("release v1 is running", "eu", "--deployed")
        self.report("eu", "v1", ended=True)
        self.stays("us must still deploy v2 and run migrate --deployed")
        end = self.assert_hold_starts_now(lambda: self.migrate("us", "v2", "--pre-deploy"), "us", "--deployed")
        self.stays(f"the hold ends at {end}")  # a scheduled run does not move it
        self.assert_hold_starts_now(lambda: [self.report("eu", "v1", ended, instance="cron") for ended in (False, True)])

        self.gate("--pause")
        self.stays("the release gate is paused", "eu", "--hold=1s")
        self.gate("--resume")
        # This hold ends after the target's last change.
        wait_until("a region that does not vote drops them", lambda: "stay for now" not in self.migrate("us", "v2", "--hold=4s"))
        self.assertEqual(self.shop.query(KEPT), [])

    def test_a_rollback_of_a_standby_region_keeps_them(self):
        self.report("eu", "v1", ended=True)
        self.migrate("us", "v2", "--pre-deploy")
        for region in ("eu", "us"):
            self.migrate(region, "v2", "--deployed")
        self.migrate("us", "v1", "--pre-deploy")
        self.stays("us must still deploy v2", "eu", "--hold=1ms")

    def test_a_canary_after_a_rollback_is_no_deployment(self):
        self.report("eu", "v1", ended=True)
        self.migrate("us", "v2", "--pre-deploy")
        for region in ("eu", "us"):
            self.migrate(region, "v2", "--deployed")
        for release, ended in (("v1", False), ("v1", True), ("v2", False)):
            self.report("us", release, ended, instance=f"later-{release}")
        self.stays("another release has run alone in us", "us", "--hold=0")
        self.migrate("us", "v2", "--deployed", "--hold=0")
        self.assertEqual(self.shop.query(KEPT), [])


if __name__ == "__main__":
    unittest.main()
