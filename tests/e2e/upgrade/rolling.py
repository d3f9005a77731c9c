"""The upgrade procedure of docs/upgrade.md, with pipelines and instances running at each of its steps."""

import dataclasses
import os
import signal
import unittest
import urllib.request
from contextlib import closing

from ..django.shop import INITIAL, STEPS, Shop
from ..support.daemon import Daemon, get_json
from ..support.postgres import Postgres
from ..support.processes import SLOWNESS
from ..support.site import Ended
from .fleet import Fleet, Region, released, run


class OnPostgresql(unittest.TestCase):
    store = "postgresql"

    def setUp(self) -> None:
        self.fleet = self.enterContext(Fleet(self.store))
        self.us = self.fleet.us
        self.exits(0, self.us.run(*self.us.migrate("v1")))

    def exits(self, code: int, ended: Ended) -> Ended:
        self.assertEqual(ended.code, code, ended.out + ended.err + self.fleet.site.said())
        return ended

    def migrate_together(self, release: str, *regions: Region) -> None:
        runs = [region.start(*region.migrate(release, quorum=len(regions))) for region in regions]
        self.assertEqual([one.wait() for one in runs], [0] * len(runs), self.fleet.site.said())

    def assert_nothing_frozen(self, daemon: Daemon) -> None:
        with urllib.request.urlopen(f"{daemon.url}/metrics", timeout=60) as answer:
            self.assertIn("\nsyzygy_frozen_targets 0\n", answer.read().decode(), daemon.log())

    def test_each_client_works_through_the_other_daemon(self) -> None:
        us, eu = self.us, self.fleet.add_upgraded_region()
        self.migrate_together("v2", us, eu)
        self.migrate_together("v3", dataclasses.replace(us, daemon=eu.daemon), dataclasses.replace(eu, daemon=us.daemon))
        self.assertEqual(self.fleet.columns(), ["id", "colour"])
        self.assert_nothing_frozen(us.daemon)
        us.daemon.kill()
        us.daemon.start()
        self.exits(0, us.run("status"))

    def upgrade_daemon(self, region: Region) -> None:
        region.daemon.kill()
        region.daemon.program = os.environ["SYZYGYD"]
        region.daemon.start()

    def test_a_pause_holds_in_both_daemons_and_across_the_upgrade(self) -> None:
        us, eu = self.us, self.fleet.add_upgraded_region()
        self.migrate_together("v2", us, eu)
        self.exits(0, eu.run("presence", "gate", "--pause", "--reason", "a test"))
        drop = us.migrate("v3", "--post-deploy", "--timeout", f"{SLOWNESS}s")
        self.assertIn("paused", self.exits(86, us.run(*drop)).err)
        self.assert_nothing_frozen(us.daemon)

        self.upgrade_daemon(us)
        self.exits(0, run(os.environ["SYZYGYD"], "store", "upgrade", "--store", self.fleet.store))
        self.assertIn("paused", self.exits(86, us.run(*drop)).err)
        self.exits(0, us.run("presence", "gate", "--resume", "--reason", "a test"))
        self.exits(0, us.run(*us.migrate("v3", "--post-deploy")))
        self.assertEqual(self.fleet.columns(), ["id", "colour"])

    def test_a_rollback_through_the_old_daemon_holds_the_drop(self) -> None:
        us = self.us
        self.exits(0, us.run(*us.migrate("v3", "--pre-deploy", "--release", "v3")))
        us.pod("v3")
        self.exits(0, us.run(*us.vote("v3")))
        eu = self.fleet.add_upgraded_region()
        eu.pod("v3")
        self.exits(0, eu.run(*eu.migrate("v3", "--pre-deploy", "--release", "v3")))
        old = us.pod("v2")
        self.assertIn("1 instance of v2 in us", self.exits(86, eu.run(*eu.vote("v3", "--timeout", f"{SLOWNESS}s"))).err)
        self.assert_nothing_frozen(us.daemon)
        self.assertEqual(self.fleet.columns(), ["id", "fax", "colour"])
        old.stop(signal.SIGTERM)
        self.exits(0, eu.run(*eu.vote("v3")))
        self.assertEqual(self.fleet.columns(), ["id", "colour"])
        self.exits(0, us.run("status"))

    def test_a_pending_vote_keeps_its_hold(self) -> None:
        us, hold = self.us, ("--hold", "2h", "--voter-only", "--deployed")
        self.exits(0, us.run(*us.migrate("v2", "--pre-deploy", "--release", "v2")))
        eu = dataclasses.replace(us, party="eu")
        for region in (us, eu):
            region.pod("v2").stop(signal.SIGTERM)
        for region in (us, eu):
            self.exits(0, region.run(*region.vote("v3", *hold)))
        hold_end = self.gate(us)["opensAt"]

        eu = self.fleet.add_upgraded_region()
        self.exits(0, eu.run(*eu.vote("v3", *hold)))
        self.assertEqual([self.gate(region)["opensAt"] for region in (us, eu)], [hold_end] * 2)
        self.assert_nothing_frozen(us.daemon)
        self.upgrade_daemon(us)
        self.assertEqual(self.gate(us)["opensAt"], hold_end)
        self.assertEqual(self.fleet.columns(), ["id", "fax", "colour"])

    def gate(self, region: Region) -> dict:
        """Of the waiting round, once the region's daemon has read what the other has stored."""
        self.exits(0, region.run("presence", "gate", "--close", "--reason", "a test"))
        rounds = get_json(f"{region.daemon.url}/v1/targets/{self.fleet.site.target}")["target"]["rounds"]
        return next(one["gate"] for one in rounds if one["state"] == "ROUND_STATE_GATHERING")


class OnRedis(OnPostgresql):
    store = "redis"


class Django(unittest.TestCase):
    def test_both_packages_share_a_round_through_either_daemon(self) -> None:
        postgres = self.enterContext(closing(Postgres()))
        old = {"PYTHONPATH": released("python"), "SYZYGY": released("syzygy")}
        for program in (released("syzygyd"), os.environ["SYZYGYD"]):
            with self.subTest(program), closing(Daemon(program=program)) as daemon:
                with closing(Shop(daemon, postgres, {"0001_initial": INITIAL})) as shop:
                    self.assertEqual(shop.migrate("eu-west", quorum=1, **old).wait(), 0, shop.said())
                    shop.step("0002_fill", STEPS["0002_fill"], "0001_initial")
                    runs = [shop.migrate("eu-west", quorum=2), shop.migrate("us-east", quorum=2, **old)]
                    self.assertEqual([one.wait() for one in runs], [0, 0], shop.said())
                    self.assertEqual((shop.recorded(), shop.fills()), (["0001_initial", "0002_fill"], 1))
