"""SYZYGY["regions"]: `migrate --pre-deploy` and `migrate` behave as the two commands of `syzygy` do with that key."""

import os
import subprocess
import unittest

from ..support.daemon import Daemon, get_json, post_json
from ..support.postgres import Postgres
from ..support.processes import wait_until
from .shop import INITIAL, SETTINGS, STEPS, Shop

V1 = {"0001_initial": INITIAL}
V2 = {**V1, "0002_size": STEPS["0003_size"], "0003_less": STEPS["0004_less"]}
V3 = {**V2, "0004_color": 'migrations.AddField("Order", "color", models.TextField(null=True))'}


class RegionsCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.postgres = Postgres()
        cls.addClassCleanup(cls.postgres.close)
        cls.daemon = Daemon()
        cls.addClassCleanup(cls.daemon.close)

    def setUp(self):
        self.shop = Shop(self.daemon, self.postgres, V1)
        self.images = {"v1": self.shop}
        for release, steps in (("v2", V2), ("v3", V3)):
            self.images[release] = Shop(self.daemon, self.postgres, steps, database=self.shop.database, target=self.shop.target)
        for image in self.images.values():
            self.addCleanup(image.close)
            image.apps = "syzygy_client"
            image.write("settings.py", SETTINGS + 'SYZYGY = {"regions": ["eu", "us"]}\n')

    def migrate(self, region, release, *arguments, code=0, **environment):
        names = {"SYZYGY_PARTY": "", "SYZYGY_REGION": region, "SYZYGY_RELEASE": release}
        process = self.images[release].migrate(region or "none", *arguments, quorum=0, **names, **environment)
        self.assertEqual(process.wait(), code, process.output())
        return process.output()

    def report(self, region, release, ended=False, instance=""):
        report = {"party": region, "release": release, "instance": instance or f"{region}-{release}", "ended": ended}
        post_json(f"{self.daemon.url}/v1/targets/{self.shop.target}/presences", report)


class RegionsTest(RegionsCase):
    def setUp(self):
        super().setUp()
        self.migrate("eu", "v1", "--pre-deploy")

    def deploy_v2(self, *regions):
        """The regions scale to zero afterwards. An instance of v1 in `us` keeps the gate closed."""
        self.report("us", "v1")
        for region in regions:
            self.migrate(region, "v2", "--pre-deploy")
            self.report(region, "v2")
            self.report(region, "v2", ended=True)
            self.migrate(region, "v2", "--deployed")

    def stop_v1(self):
        """v2 outlasts it in `us`, or its vote would be suspended."""
        self.report("us", "v2", instance="us-last")
        self.report("us", "v1", ended=True)
        self.report("us", "v2", ended=True, instance="us-last")

    def test_a_schedule_applies_what_is_ready_from_a_commit_that_is_not_deployed(self):
        self.deploy_v2("eu", "us")
        self.assertIn("Still pending: shop.0003_less, shop.0004_color", self.migrate("eu", "v3"))
        self.stop_v1()
        self.images["v3"].step("0003_less", STEPS["0004_less"], "0002_size", more="# corrected")
        self.migrate("eu", "v3")
        self.assertEqual(self.shop.recorded(), ["0001_initial", "0002_size"])
        self.images["v3"].step("0003_less", STEPS["0004_less"], "0002_size")
        self.assertRegex(self.migrate("eu", "v3"), r"(?s)Applying shop.0003_less.*not voting.*Still pending: shop.0004_color")
        self.assertIn("Run migrate --pre-deploy", self.migrate("eu", "v3", "--deployed", code=65))
        self.assertEqual(self.shop.recorded(), list(V2))
        regions = get_json(f"{self.daemon.url}/v1/targets/{self.shop.target}")["target"]["regions"]
        self.assertEqual([region["voteRelease"] for region in regions], ["v2", "v2"])

    def test_a_run_that_applies_everything_without_a_vote_advises_none(self):
        self.deploy_v2("eu", "us")
        self.stop_v1()
        self.report("eu", "v2", ended=True)
        said = self.migrate("eu", "v2")
        self.assertEqual(self.shop.recorded(), list(V2), said)
        self.assertNotIn("not voting", said)

    def test_a_run_that_waits_applies_what_becomes_ready(self):
        self.deploy_v2("eu", "us")
        names = {"SYZYGY_PARTY": "", "SYZYGY_REGION": "eu", "SYZYGY_RELEASE": "head"}
        run = self.images["v2"].migrate("eu", "--quorum-timeout", "20", quorum=0, **names)
        wait_until("the run waits, or ends", lambda: "waiting until eu" in run.output() or not run.running())
        self.stop_v1()
        self.assertEqual((run.wait(), self.shop.recorded()), (0, list(V2)), run.output())

    def test_a_schedule_does_not_overtake_a_pending_pre_deploy_migration(self):
        self.deploy_v2("eu", "us")
        self.stop_v1()
        self.images["v3"].step("0004_color", V3["0004_color"], "0002_size", more='run_before = [("shop", "0003_less")]')
        self.migrate("eu", "v3")
        self.assertEqual(self.shop.recorded(), ["0001_initial", "0002_size"])

    def test_a_rollback_ends_the_vote_and_neither_a_schedule_nor_a_retried_job_restores_it(self):
        self.deploy_v2("eu", "us")
        self.migrate("eu", "v1", "--pre-deploy")
        self.stop_v1()
        self.assertIn("not voting", self.migrate("eu", "v2"))
        self.assertIn("not voting", self.migrate("eu", "v2", "--deployed"))
        self.assertIn("eu is missing", self.migrate("us", "v2", "--deployed"))
        self.assertEqual(self.shop.recorded(), ["0001_initial", "0002_size"])

    def test_a_rollback_whose_pre_deploy_stage_missed_the_daemon_ends_the_vote_afterwards(self):
        self.deploy_v2("eu", "us")
        self.assertIn("the latest pipeline in eu was for v2", self.migrate("eu", "v1", "--deployed"))
        self.stop_v1()
        self.assertIn("eu is missing", self.migrate("us", "v2", "--deployed"))

    def test_a_schedule_beside_a_canary_does_not_vote_once_the_region_has_passed_deployed(self):
        self.migrate("eu", "v1", "--deployed")
        self.deploy_v2("us")
        self.stop_v1()
        self.migrate("eu", "v2", "--pre-deploy")
        self.report("eu", "v2")
        self.assertRegex(self.migrate("eu", "v2"), "not voting, because eu votes only with --deployed.*manage.py migrate --deployed")
        self.assertEqual(self.shop.recorded(), ["0001_initial", "0002_size"])
        self.migrate("eu", "v2", "--deployed")
        self.assertEqual(self.shop.recorded(), list(V2))

    def test_a_region_may_not_apply_what_another_copy_of_the_release_defers(self):
        self.migrate("eu", "v2", "--pre-deploy")
        self.images["v2"].write(
            "settings.py", SETTINGS + 'SYZYGY = {"regions": ["eu", "us"]}\nMIGRATION_STAGES_OVERRIDE = {"shop.0003_less": "pre_deploy"}\n'
        )
        self.assertRegex(self.migrate("us", "v2", "--pre-deploy", code=82), r"0003_less .* pre-deploy in us .* post-deploy in eu \(client ")
        self.assertEqual(self.shop.recorded(), ["0001_initial", "0002_size"])

    def test_a_hotfix_ends_the_vote_before_its_own_migration_runs(self):
        self.deploy_v2("eu", "us")
        self.images["v1"].step("0002_fix", 'migrations.RunSQL("SELECT 1 / 0")', "0001_initial", more='stage = "pre_deploy"')
        self.migrate("eu", "v1", "--pre-deploy", code=1)
        self.stop_v1()
        self.assertIn("eu is missing", self.migrate("us", "v2", "--deployed"))

    def test_an_exempt_region_votes_only_when_it_has_deployed(self):
        self.deploy_v2("us")
        self.stop_v1()
        exempt = ["presence", "exempt", "eu", "--for=1h", "--reason=idle", "--target", self.shop.target, "--daemon", self.daemon.grpc]
        subprocess.run([os.environ["SYZYGY"], *exempt], check=True, capture_output=True)
        self.migrate("eu", "v2", "--pre-deploy", "--deployed", code=2)
        self.migrate("eu", "v2", "--pre-deploy")
        self.assertIn("pass --deployed", self.migrate("eu", "v2"))
        self.assertEqual(self.shop.recorded(), ["0001_initial", "0002_size"])
        self.migrate("eu", "v2", "--deployed")
        self.assertEqual(self.shop.recorded(), list(V2))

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


class FirstDeploymentTest(RegionsCase):
    def recreate(self):
        with self.postgres.connect("postgres") as connection:
            connection.execute(f"DROP DATABASE {self.shop.database}")
        self.postgres.create_database(self.shop.database)

    def tenant(self, name):
        with self.postgres.connect(self.shop.database) as connection:
            connection.execute(f"CREATE SCHEMA IF NOT EXISTS {name}")
        return {"PGOPTIONS": f"-c search_path={name}", "SYZYGY_APPLICATION": name, "SYZYGY_TARGET": f"{self.shop.target}-{name}"}

    def test_an_empty_database_is_built_at_once(self):
        self.report("eu", "v3")
        self.migrate("eu", "v3", "--pre-deploy", SYZYGY_HOLD="2h")
        self.assertEqual(self.shop.recorded(), list(V3))

    def test_it_defers_only_what_a_running_release_lacks(self):
        self.migrate("eu", "v2", "--pre-deploy")
        self.report("eu", "v2")
        self.recreate()
        self.images["v3"].step("0005_bare", 'migrations.RemoveField("Order", "note")', "0004_color")
        pod = self.images["v3"].migrate("eu", "--pre-deploy", "--wait", quorum=0)
        self.shop.waits(pod, "waiting for")
        self.assertIn("defers shop.0005_bare, because the running release v2 lacks it", self.migrate("eu", "v3", "--pre-deploy"))
        self.assertEqual(self.shop.recorded(), list(V3))
        self.assertEqual(pod.wait(), 0, pod.output())

    def test_a_new_tenant_defers_what_no_other_has_applied(self):
        self.migrate("eu", "v1", "--pre-deploy", **self.tenant("a"))
        self.migrate("eu", "v2", "--pre-deploy", **self.tenant("a"))
        self.assertIn("defers shop.0003_less", self.migrate("eu", "v2", "--pre-deploy", **self.tenant("b")))
        self.assertEqual(self.shop.query("SELECT size FROM b.shop_order"), [])
        self.assertIn("migrate --ignore-gate", self.migrate("eu", "v3", "--pre-deploy", code=65, **self.tenant("c")))
        self.migrate("eu", "v3", "--ignore-gate", **self.tenant("c"))
        self.assertIn("Applying shop.0004_color", self.migrate("eu", "v3", "--pre-deploy", **self.tenant("d")))


if __name__ == "__main__":
    unittest.main()
