"""A pass through the tenants that is paused, aborted, killed or frozen half-way."""

import signal

from ..support.processes import wait_until
from .fleet import ADD_PHONE, DROP_FAX
from .runs import ALL, POST, PRE, REVERSIBLE_DROP, SHORT_LEASE, RunTest, advice, thaw

REVERT = (*PRE, "--revert-to", "0001")


class Interruptions(RunTest):
    def test_a_pause_stops_at_the_next_tenant(self):
        fleet = self.deployed(m0002_fax=DROP_FAX, m0003_email="ALTER TABLE users DROP COLUMN email;")
        applier = self.frozen(fleet, "tenant.after_steps", *POST)
        self.gate(fleet, "--pause")
        self.assertEqual(thaw(applier), 0, applier.output())
        self.assertIn("1 of 2 tenants is behind the lead: post-deploy migrations are paused", applier.output())
        held = self.ends(86, fleet.run("v2", "migrate", "--tenant", "birch"))
        self.assertEqual((fleet.having("fax"), fleet.having("email")), (["birch"], ALL))
        fleet.add_tenant("cedar")
        self.ends(0, fleet.run("v2", "migrate", "--tenant", "cedar"))
        self.ends(0, fleet.follow("v2", advice(held, "presence gate")))
        self.ends(0, fleet.run("v2", *POST))
        self.assertEqual(fleet.having("email"), [])

    def test_a_frozen_applier_drops_nothing_after_a_revert(self):
        fleet = self.deployed(m0002_fax=REVERSIBLE_DROP)
        applier = self.frozen(fleet, "tenant.before_steps:2", *POST, *SHORT_LEASE)
        reverted = self.ends(0, fleet.run("v2", *REVERT))
        self.ends(0, fleet.follow("v2", advice(reverted, "dropped restore")))
        self.assertEqual(fleet.having("fax"), ALL)
        thaw(applier)
        for tenant in fleet.tenants:
            self.assertEqual(fleet.sql(tenant, "SELECT fax FROM users"), [("555",)], applier.output())

    def test_a_scheduled_run_does_not_undo_half_a_revert(self):
        fleet = self.deployed(m0002_fax=REVERSIBLE_DROP)
        self.ends(0, fleet.run("v2", *POST))
        fleet.sql("birch", "ALTER TABLE users RENAME TO people")
        self.ends(80, fleet.run("v2", *REVERT), "reverted in 1 of 2 tenants")
        refused = self.ends(86, fleet.run("v2", *POST), "has not reached every tenant")
        fleet.add_tenant("cedar")
        self.ends(0, fleet.run("v1", "migrate", "--tenant", "cedar"))
        self.assertEqual(fleet.having("fax"), ["acme", "cedar"])
        self.ends(0, fleet.follow("v2", advice(refused, "migrate")))
        self.assertEqual(fleet.having("fax"), [])

    def test_an_abort_ends_the_wait_for_a_tenant(self):
        fleet = self.deployed(m0002_phone=ADD_PHONE)
        with fleet.connect("acme") as reader:
            reader.execute("BEGIN; TABLE users")
            applier = fleet.start("v2", *PRE)
            wait_until("the applier waits for acme", lambda: "tenant acme: " in applier.output())
            self.ends(0, fleet.run("v2", "abort", "--reason", "test"))
            self.assertNotEqual(applier.wait(), 0, applier.output())
        self.assertEqual(fleet.having("phone"), [])

    def test_two_runs_finish_the_pass_of_a_killed_one(self):
        fleet = self.deployed(m0002_fax=DROP_FAX)
        self.ends(0, fleet.run("v1", "run", "--", "true"))  # so that only --deployed votes
        self.ends(0, fleet.run("v2", *PRE))
        self.ends(-signal.SIGKILL, fleet.run("v2", *POST, *SHORT_LEASE, SYZYGY_KILL_AT="tenant.before_steps"))
        fleet.site.until("was lost")
        for run in [fleet.start("v2", "migrate", "--post-deploy"), fleet.start("v2", "migrate", "--tenant", "acme")]:
            self.assertEqual(run.wait(), 0, run.output())
        self.assertEqual(fleet.having("fax"), [])
        self.assertNotIn("Action required", fleet.site.status())
