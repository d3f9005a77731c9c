"""Tenants beside the daemon and the shell loop of the last release."""

import unittest
from contextlib import closing
from unittest.mock import patch

from ..backfill.test_activity import backfill, fetch, report, states
from ..docs import test_tenants as manual
from ..support.daemon import Daemon
from ..support.processes import wait_until
from ..support.redis import Redis
from ..support.site import syzygy
from ..tenants.fleet import USERS, FleetTest
from ..tenants.test_status import BEHIND, in_tenant
from .fleet import released


class ReleasedLoop(manual.ShellLoop):
    def loop_program(self):
        return released("syzygy")


class ReleasedDaemon(FleetTest):
    def test_neither_daemon_erases_the_reports_of_the_other(self):
        redis = self.enterContext(closing(Redis()))
        old, new = (
            self.enterContext(closing(Daemon("--poll", "100ms", store=redis.url, program=program))) for program in (released("syzygyd"), "")
        )
        report(new, "shop", tenants=BEHIND, backfills=[backfill("QUEUED")], tenantBackfills=[in_tenant("acme", backfill("FAILED"))])
        report(old, "shop", backfills=[backfill("PAUSED", id="0003")])
        wait_until("each daemon has both reports", lambda: states(old) == states(new) == ["STATE_FAILED", "STATE_PAUSED"])
        self.assertIn("30 of 1,040", fetch(new, "/v1/activity"))
        with patch.dict("os.environ", SYZYGY=released("syzygy")):
            self.ends(0, syzygy("status", "--daemon", new.grpc, "--target", "shop"), "in tenant acme failed")

    def test_a_release_ships_through_it(self):
        old = self.enterContext(closing(Daemon(program=released("syzygyd"))))
        fleet = self.fleet("acme")
        fleet.release("v1", m0001_users=USERS + "INSERT INTO users VALUES (1);")
        fleet.configure("v1", daemon=old.grpc)
        fleet.release("v2", "v1", m0002_fill="-- syzygy:backfill background\n-- syzygy:stage pre_deploy\nUPDATE users SET fax = '';")
        for release in ("v1", "v2"):
            self.ends(0, fleet.run(release, "migrate", "--pre-deploy"))
        self.ends(0, fleet.run("v2", "status"), "has no worker")
        self.ends(0, fleet.run("v2", "backfill", "run"))
        self.assertEqual((states(old), fleet.sql("acme", "SELECT fax FROM users")), (["STATE_DONE"], [("",)]))


if __name__ == "__main__":
    unittest.main()
