"""SYZYGY["regions"]: `migrate --pre-deploy` and `migrate` behave as the two commands of `syzygy` do with that key."""

import unittest

from ..support.daemon import Daemon, post_json
from ..support.postgres import Postgres
from .shop import INITIAL, SETTINGS, STEPS, Shop

V1 = {"0001_initial": INITIAL}
V2 = {**V1, "0002_size": STEPS["0003_size"], "0003_less": STEPS["0004_less"]}


class RegionsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.postgres = Postgres()
        cls.addClassCleanup(cls.postgres.close)
        cls.daemon = Daemon()
        cls.addClassCleanup(cls.daemon.close)

    def setUp(self):
        self.shop = Shop(self.daemon, self.postgres, V1)
        self.images = {"v1": self.shop, "v2": Shop(self.daemon, self.postgres, V2, database=self.shop.database, target=self.shop.target)}
        for image in self.images.values():
            self.addCleanup(image.close)
            image.apps = "syzygy_client"
            image.write("settings.py", SETTINGS + 'SYZYGY = {"regions": ["eu", "us"]}\n')
        self.migrate("eu", "v1", "--pre-deploy")

    def migrate(self, region, release, *arguments, code=0, **environment):
        names = {"SYZYGY_PARTY": "", "SYZYGY_REGION": region, "SYZYGY_RELEASE": release}
        process = self.images[release].migrate(region or "none", *arguments, quorum=0, **names, **environment)
        self.assertEqual(process.wait(), code, process.output())
        return process.output()

    def report(self, region, release, ended=False):
        instance = {"party": region, "release": release, "instance": f"{region}-{release}", "ended": ended}
        post_json(f"{self.daemon.url}/v1/targets/{self.shop.target}/presences", instance)

    def test_a_release_through_two_regions(self):
        self.report("us", "v1")
        self.assertIn("Run migrate --pre-deploy", self.migrate("eu", "v2", code=65))
        self.migrate("eu", "v2", "--pre-deploy")
        self.assertIn("not voting, because no instance in eu", self.migrate("eu", "v2"))
        self.assertIn("us is running v1, not v2", self.migrate("us", "v2", "--quorum-timeout", "1", code=86))
        for region in ("eu", "us"):
            self.report(region, "v2")
        self.assertIn("us is missing. Still pending: shop.0003_less", self.migrate("eu", "v2"))
        self.assertIn("v1 in us is running", self.migrate("us", "v2"))
        self.migrate("us", "v2", "--quorum-timeout", "1", code=86)
        self.report("us", "v1", ended=True)
        self.assertIn("the hold has not ended", self.migrate("us", "v2", SYZYGY_HOLD="2h"))
        self.assertEqual(self.shop.recorded(), ["0001_initial", "0002_size"])
        self.migrate("us", "v2")
        self.assertEqual(self.shop.recorded(), list(V2))
        self.assertIn("do not deploy", self.migrate("us", "v1", "--pre-deploy", code=65))

    def test_once_instances_report_it_is_unattended(self):
        self.migrate("eu", "v2", "--pre-deploy")
        self.report("eu", "v2")
        self.assertIn("confirm-gone --unreported", self.migrate("eu", "v2", "--quorum", "1"))
        self.assertNotIn("0003_less", self.shop.recorded())

    def test_only_a_listed_region_or_a_development_database_is_migrated(self):
        self.assertIn("region ue is not one of the regions (eu, us)", self.migrate("ue", "v2", "--pre-deploy", code=2))
        self.assertIn("pass --ignore-gate", self.migrate("", "v2", code=2))
        self.assertEqual(self.shop.recorded(), list(V1))
        self.migrate("", "v2", "--ignore-gate")
        self.assertEqual(self.shop.recorded(), list(V2))


if __name__ == "__main__":
    unittest.main()
