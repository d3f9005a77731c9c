"""What `status` and the metrics show of tenants."""

import json
import unittest
import urllib.error
from contextlib import closing

from ..backfill.test_activity import backfill, fetch, report
from ..support.daemon import Daemon, get_json
from ..support.processes import wait_until
from ..support.redis import Redis
from ..support.site import syzygy
from .fleet import ADD_PHONE, DROP_FAX, LEAD, USERS, FleetTest
from .runs import POST, PRE

BEHIND = {"total": 1040, "behind": 30, "step": "0005_title", "work": "WORK_PRE_DEPLOY"}


def in_tenant(name, *backfills, read=False):
    return {"tenant": name, "backfills": backfills, "allBackfills": read}


class Reports(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(closing(Daemon()))

    def report(self, **body):
        report(self.daemon, "shop", **body)

    def status(self, *flags):
        ended = syzygy("status", "--daemon", self.daemon.grpc, *flags)
        self.assertEqual(ended.code, 0, ended.err)
        return ended.out

    def backfills(self):
        targets = get_json(f"{self.daemon.url}/v1/activity").get("targets", [])
        return [entry["status"]["cause"]["text"] for target in targets for entry in target.get("backfills", [])]

    def test_the_heading_follows_the_tenants(self):
        failed = {"failed": 25, "failedNames": ["a\x1b[2J\nb", *(f"t{n}" for n in range(24))], "ended": True}
        waiting = {"waitingTenant": "acme", "blocker": {"pid": 7, "holder": "session 7 (psql)"}}
        for more, heading, text in (
            ({}, "Running", "30 of 1,040 tenants are behind at 0005_title.\n"),
            (waiting, "Waiting", "Tenant acme is waiting for a lock held by session 7 (psql)."),
            (waiting, "Waiting", "SELECT pg_terminate_backend(7)"),
            ({**waiting, "ended": True}, "Action required", "The run has stopped. Rerun the same command.\n"),
            ({"ended": True, "work": "WORK_REVERT"}, "Action required", "revert of 0005_title. The run has stopped. Rerun the same"),
            (failed, "Action required", r"25 failed: a\x1b[2J b, t0, "),
            (failed, "Action required", "t18 and 5 more."),
            ({"behind": 0, "work": "WORK_POST_DEPLOY"}, "Action required", "25 failed"),  # the old release's scheduled run
            ({"behind": 0}, "Idle", "0 of 1,040 tenants are behind."),
        ):
            self.report(tenants={**BEHIND, **more})
            shown = self.status("--target", "shop", "--verbose")
            self.assertTrue(shown.startswith(f"shop: {heading}\n"), shown)
            self.assertIn(text, shown)

    def test_the_list_json_and_metrics_have_the_counts_after_a_restart(self):
        self.report(tenants=BEHIND)
        self.daemon.kill()
        self.daemon.start()
        self.assertRegex(self.status(), "shop +TENANTS +30 of 1,040")
        shown = json.loads(self.status("--target", "shop", "--output", "json"))
        self.assertEqual([shown["tenants"][count] for count in ("total", "behind", "failed")], [1040, 30, 0])
        self.assertEqual(shown["cause"]["attention"], "ATTENTION_WORKS")
        self.report(tenants={**BEHIND, "failed": 2})
        for series in ('tenants_behind{target="shop"} 30', 'failed_tenants{target="shop"} 2'):
            self.assertIn(f"syzygy_target_{series}\n", fetch(self.daemon, "/metrics"))

    def test_bad_reports_are_refused(self):
        for body in (
            {"tenants": {"total": 1, "behind": 2}},
            {"tenants": {"total": 3, "behind": 1, "failed": 2}},
            {"tenantBackfills": [in_tenant("")]},
            {"tenantBackfills": [in_tenant("acme")] * 101},
            {"tenantBackfills": [in_tenant("acme", backfill("QUEUED", id=""))]},
            {"listedTenants": ["acme"] * 20_001},
        ):
            with self.assertRaises(urllib.error.HTTPError) as raised:
                self.report(**body)
            with raised.exception as error:
                self.assertEqual((error.code, json.load(error)["reason"].endswith("_INVALID")), (400, True))

    def test_no_tenant_hides_the_backfill_of_another(self):
        error = 'ERROR:  invalid input syntax for type integer: "secret"'
        self.report(tenantBackfills=[in_tenant("acme", backfill("FAILED", reason=error)), in_tenant("birch", backfill("RUNNING"))])
        self.report(tenantBackfills=[in_tenant(f"t{n}", backfill("QUEUED"), read=True) for n in range(100)])
        self.report(backfills=[backfill("DONE")], tenantBackfills=[in_tenant("cedar", backfill("DONE")), in_tenant("t99", read=True)])
        self.report(allBackfills=True)
        (text,) = self.backfills()
        self.assertRegex(text, "^Backfill 0002_fill in tenant acme failed.* Other tenants: running in birch; queued in .* and more.$")
        self.assertNotIn("secret", text)
        self.assertEqual(fetch(self.daemon, "/metrics").count("syzygy_backfill_state{"), 1)

        self.report(listedTenants=["birch", "t98", "t99"])
        self.assertRegex(self.backfills()[0], "in tenant birch is running.* queued in t98.$")
        self.report(tenantBackfills=[in_tenant(name, backfill("DONE")) for name in ("birch", "t98")])
        self.assertEqual(self.backfills(), ["Backfill 0002_fill is complete: 1,200 rows processed."])

    def test_daemons_share_the_report(self):
        redis = self.enterContext(closing(Redis()))
        first, second = (self.enterContext(closing(Daemon("--poll", "100ms", store=redis.url))) for _ in range(2))
        report(first, "shop", tenants={**BEHIND, "waitingTenant": "acme"})
        shown = "30 of 1,040 tenants are behind at 0005_title. Tenant acme is waiting for a lock."
        wait_until("the other daemon has the report", lambda: shown in fetch(second, "/v1/activity"))


class Runs(FleetTest):
    def deployed(self, **migrations):
        """v1 is deployed, and v2 has these migrations."""
        fleet = self.fleet("acme", "birch", "cedar")
        fleet.release("v1", m0001_users=USERS)
        fleet.release("v2", "v1", **migrations)
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))
        return fleet

    def follow_status(self, fleet, command, *said):
        self.ends(0, fleet.run("v2", "status"), *said, "syzygy status --verbose")
        self.ends(0, fleet.run("v2", *command))
        self.ends(0, fleet.run("v2", "status", "--verbose"), "0 of 3 tenants are behind")

    def test_the_advice_finishes_each_stage(self):
        fleet = self.deployed(m0002_phone=ADD_PHONE, m0003_fax=DROP_FAX)
        fleet.sql("birch", ADD_PHONE + "CREATE VIEW faxes AS SELECT fax FROM users")
        self.ends(80, fleet.run("v2", "migrate", "--pre-deploy"))
        self.ends(0, fleet.run("v1", "migrate", "--post-deploy"))
        fleet.sql("birch", "ALTER TABLE users DROP phone")
        self.follow_status(fleet, PRE, "Action required", "1 of 3 tenants is behind", "1 failed: birch.", "rerun the same command")

        self.ends(0, fleet.run("v2", "presence", "gate", "--mode", "off", "--reason", "no instances"))
        self.ends(80, fleet.run("v2", "migrate", "--post-deploy", "--deployed"))
        fleet.sql("birch", "DROP VIEW faxes")
        self.follow_status(fleet, POST, "Action required", "1 of 3 tenants is behind", "1 failed: birch.", "rerun the same command")
        self.assertEqual(fleet.having("fax"), [])

    def test_a_relisted_tenant_is_shown_although_pre_deploy_leaves_it(self):
        fleet = self.deployed(m0002_fax=DROP_FAX)
        self.ends(0, fleet.run("v2", "migrate", "--post-deploy", "--deployed", "--tenants", "VALUES ('acme'), ('cedar')"))
        self.ends(0, fleet.run("v2", "migrate", "--pre-deploy"))
        self.follow_status(fleet, POST, "Action required", "1 of 3 tenants is behind at 0002", "Rerun the post-deploy job")

    def test_a_wait_in_a_shard_advises_no_termination_in_the_leads_database(self):
        fleet = self.deployed(m0002_phone=ADD_PHONE)
        fleet.add_tenant("far", fleet.add_shard("b"))
        self.ends(0, fleet.run("v1", "migrate", "--tenant", "far"))
        with fleet.connect("far") as connection, connection.transaction():
            connection.execute("LOCK users")
            applier = fleet.start("v2", *PRE)
            shown = wait_until("status names the tenant", lambda: "in tenant far" in (out := fleet.run("v2", "status").out) and out)
            self.assertIn(f"session {connection.info.backend_pid}", shown)
            self.assertNotIn("pg_terminate_backend", shown)
        self.assertEqual(applier.wait(), 0, applier.output())

    def test_after_a_failed_second_step_the_votes_count_and_any_region_retries(self):
        for tenants in (("acme",), ()):
            with self.subTest(tenants=tenants):
                fleet = self.fleet(*tenants, regions=("eu", "us"))
                broken = tenants[0] if tenants else LEAD
                fleet.release("v1", m0001_users=USERS)
                if not tenants:
                    fleet.configure("v1", tenants=None)
                fleet.release("v2", "v1", m0002_phone=ADD_PHONE, m0003_fax=DROP_FAX, m0004_email="ALTER TABLE users DROP COLUMN email;")
                self.ends(0, fleet.run("v1", *PRE))
                fleet.sql(broken, ADD_PHONE + f"CREATE VIEW report AS SELECT {'fax' if tenants else 'email'} FROM users")
                self.ends(80, fleet.run("v2", *PRE))
                fleet.sql(broken, "ALTER TABLE users DROP phone")
                self.ends(0, fleet.run("v2", *PRE, region="us"))

                for region in fleet.regions:
                    fleet.instance("v2", region)
                self.ends(0, fleet.run("v2", *POST, "--hold", "0"))
                self.ends(0, fleet.run("v2", "presence", "confirm-gone", "--unreported", "--reason", "v1 never ran"))
                self.ends(80, fleet.run("v2", *POST, "--hold", "0", region="us"))
                shown = self.ends(0, fleet.run("v2", "status"), "Action required", "pending   0004").out
                self.assertNotRegex(shown, "pending +0003|no vote|not voted|does not include")
                fleet.sql(broken, "DROP VIEW report")
                self.ends(0, fleet.run("v2", *POST, "--hold", "0"))
                self.assertEqual(fleet.having("email"), [])

    def test_a_killed_applier_leaves_its_count(self):
        fleet = self.deployed(m0002_phone=ADD_PHONE)
        with fleet.connect("acme") as connection, connection.transaction():
            connection.execute("LOCK users")
            applier = fleet.start("v2", "migrate", "--pre-deploy")
            wait_until("the count is reported", lambda: "3 of 3 tenants" in fetch(fleet.site.daemon, "/v1/activity"))
            applier.popen.kill()
            applier.popen.wait()
        self.assertNotIn("Idle", self.ends(0, fleet.run("v2", "status"), "3 of 3 tenants are behind").out)

    def test_a_failed_backfill_outlasts_those_of_later_tenants(self):
        fill = "-- syzygy:backfill background\n-- syzygy:stage pre_deploy\nUPDATE users SET email = fax::int;"
        fleet = self.deployed(m0002_fill=fill)
        for tenant in fleet.tenants:
            fleet.sql(tenant, "INSERT INTO users VALUES (1, '', %s)", "secret" if tenant == "acme" else "1")
        self.ends(0, fleet.run("v2", "migrate", "--pre-deploy"))
        self.ends(0, fleet.run("v2", "status"), "has no worker", "acme", "birch", "cedar")
        self.ends(80, fleet.run("v2", "backfill", "run"))
        self.assertNotIn("secret", self.ends(0, fleet.run("v2", "status"), "Action required", "in tenant acme failed").out)
        fleet.sql("acme", "UPDATE users SET fax = '1'")
        self.ends(0, fleet.run("v2", "backfill", "run"))
        self.assertNotIn("in tenant", fleet.run("v2", "status").out)


if __name__ == "__main__":
    unittest.main()
