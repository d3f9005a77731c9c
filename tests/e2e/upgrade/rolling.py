"""The upgrade procedure of docs/upgrade.md, with pipelines and instances running at each of its steps."""

import dataclasses
import os
import signal
import unittest
import urllib.request

from ..support.daemon import Daemon, get_json
from ..support.processes import SLOWNESS, wait_until
from ..support.site import Ended
from .fleet import Fleet, Region, Released, run

FORMAT_OF_GATE = 4
NEWEST_FORMAT = 6
KEEPS_DEPLOYED = "074d409"  # its client has --deployed, but does not send it
SENDS_DEPLOYED = "0110e06"
UPGRADE = "syzygyd store upgrade"


class RollingUpgrade(unittest.TestCase):
    def __init__(self, method: str, old: Released, store: str) -> None:
        super().__init__(method)
        self.old, self.store = old, store

    def __str__(self) -> str:
        return f"{self._testMethodName} ({self.old.directory.name}, {self.store})"

    def setUp(self) -> None:
        self.fleet = self.enterContext(Fleet(self.old, self.store))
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

    def test_new_features_wait_for_the_operator(self) -> None:
        us, eu = self.us, self.fleet.add_upgraded_region()
        pause = ("presence", "gate", "--pause", "--reason", "a test")
        self.migrate_together("v2", us, eu)
        is_older = self.old.record_format < NEWEST_FORMAT
        self.assertEqual(UPGRADE in self.exits(0, eu.run("doctor")).out, is_older)
        self.assertEqual(UPGRADE in eu.run(*pause).err, is_older)
        self.assert_nothing_frozen(us.daemon)

        us.daemon.kill()
        us.daemon.program = os.environ["SYZYGYD"]
        us.daemon.start()
        self.exits(0, run(os.environ["SYZYGYD"], "store", "upgrade", "--store", self.fleet.store))
        lists = [f"{region.daemon.url}/v1/targets" for region in (us, eu)]
        wait_until("both daemons adopt the format", lambda: all(get_json(url)["storeFormat"] == NEWEST_FORMAT for url in lists))
        self.exits(0, eu.run(*pause))
        self.assertNotIn(UPGRADE, eu.run("doctor").out)
        self.exits(0, us.run(*us.migrate("v2")))

    def test_a_rollback_through_the_released_daemon_holds_the_drop(self) -> None:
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

    def test_a_pending_vote_keeps_its_hold_and_gains_the_new_rules(self) -> None:
        us, hold = self.us, ("--hold", "2h", "--voter-only")
        self.exits(0, us.run(*us.migrate("v2", "--pre-deploy", "--release", "v2")))
        eu = dataclasses.replace(us, party="eu")
        for region in (us, eu):
            region.pod("v2").stop(signal.SIGTERM)
        for region in (us, eu):
            self.exits(0, region.run(*region.vote("v3", *hold)))
        hold_end = self.gate(us)["opensAt"]

        eu = self.fleet.add_upgraded_region()
        self.assertEqual(self.gate(eu)["opensAt"], hold_end)
        self.exits(0, eu.run(*eu.vote("v3", *hold, "--deployed")))
        self.assertEqual([self.gate(region)["opensAt"] for region in (us, eu)], [hold_end] * 2)
        self.assert_nothing_frozen(us.daemon)

        # The released daemon writes the record between the events that suspend the vote of eu.
        old = eu.pod("v2")
        self.exits(0, us.run(*us.vote("v3", *hold)))
        old.stop(signal.SIGTERM)
        us.pod("v2").stop(signal.SIGTERM)
        us.daemon.kill()
        us.daemon.program = os.environ["SYZYGYD"]
        us.daemon.start()
        self.assertEqual(self.gate(us)["suspended"], ["eu"])

        # A released client cannot end the suspension. Once eu no longer needs --deployed, it votes again.
        released = dataclasses.replace(eu, program=us.program)
        self.exits(0, us.run(*us.vote("v3", "--voter-only")))
        self.exits(0, released.run(*released.vote("v3", "--voter-only", "--deployed")))
        self.assertEqual(self.gate(us)["suspended"], ["eu"])
        self.exits(0, eu.run("presence", "forget", "eu", "--reason", "its client is older"))
        released.pod("v3")
        self.exits(0, released.run(*released.vote("v3")))
        self.assertEqual(self.fleet.columns(), ["id", "colour"])

    def test_a_stored_vote_counts_and_the_next_deployment_shuts_out_canaries(self) -> None:
        us, hold = self.us, ("--hold", "2h")
        self.exits(0, us.run(*us.migrate("v2", "--pre-deploy", "--release", "v2")))
        us.pod("v2").stop(signal.SIGTERM)
        self.exits(0, us.run(*us.vote("v3", *hold, "--deployed")))

        # The released client votes through the new daemon, and the released daemon then writes the record.
        eu = dataclasses.replace(self.fleet.add_upgraded_region(), program=us.program)
        eu.pod("v2").stop(signal.SIGTERM)
        self.exits(0, eu.run(*eu.vote("v2", "--deployed")))
        us.pod("v3")
        canary = eu.pod("v3")
        self.assertIn("--deployed", self.exits(0, eu.run(*eu.vote("v3"))).err)
        canary.stop(signal.SIGTERM)
        self.exits(0, us.run(*us.vote("v3", *hold)))
        self.assertEqual(self.fleet.columns(), ["id", "fax", "colour"])

        self.exits(0, eu.run(*eu.vote("v3", "--deployed", "--voter-only")))
        hold_end = self.gate(eu)["opensAt"]
        self.assertEqual(self.gate(us)["opensAt"], hold_end)
        self.assert_nothing_frozen(us.daemon)
        us.daemon.kill()
        us.daemon.program = os.environ["SYZYGYD"]
        us.daemon.start()
        regions = get_json(f"{us.daemon.url}/v1/targets/{self.fleet.site.target}")["target"]["regions"]
        self.assertEqual([one["party"] for one in regions if one.get("needsDeployed")], ["eu"])
        self.exits(0, us.run(*us.vote("v3")))  # without the hold
        self.assertEqual(self.fleet.columns(), ["id", "colour"])

    def gate(self, region: Region) -> dict:
        """Of the waiting round, once the region's daemon has read what the other has stored."""
        self.exits(0, region.run("presence", "gate", "--close", "--reason", "a test"))
        rounds = get_json(f"{region.daemon.url}/v1/targets/{self.fleet.site.target}")["target"]["rounds"]
        return next(one["gate"] for one in rounds if one["state"] == "ROUND_STATE_GATHERING")


def cases(old: Released, store: str) -> list[RollingUpgrade]:
    """Those that the release has the commands for."""
    methods = unittest.defaultTestLoader.getTestCaseNames(RollingUpgrade)
    name = old.directory.name
    lacks = {"rollback": old.record_format < FORMAT_OF_GATE, "pending_vote": name != KEEPS_DEPLOYED, "stored_vote": name != SENDS_DEPLOYED}
    return [RollingUpgrade(test, old, store) for test in methods if not any(lacked and word in test for word, lacked in lacks.items())]
