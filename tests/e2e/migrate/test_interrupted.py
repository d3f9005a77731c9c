"""Runs that are interrupted, blocked or out of order: each step runs once, every wait ends, and the daemon knows why a run waits."""

import signal
import sys
import unittest
from typing import Any

from ..support.daemon import get_json
from ..support.processes import wait_until
from ..support.site import CliTest, Ended, Site, syzygy

PARCELS = "CREATE TABLE parcels (id int, fax text, fee int); INSERT INTO parcels (id, fee) VALUES (1, 5); CREATE SEQUENCE runs;"
PRE_DEPLOY = "-- syzygy:stage pre_deploy\n"
# Commits its work, and then fails the first time that it runs.
CENTS = (
    f"-- syzygy:no-transaction\n{PRE_DEPLOY}-- syzygy:depends 0001\n"
    "DO $$ BEGIN UPDATE parcels SET fee = fee * 100; COMMIT; PERFORM 1 / (nextval('runs') - 1); END $$;"
)
DROP_FAX = "ALTER TABLE parcels DROP COLUMN fax;"


class ParcelsTest(CliTest):
    def parcels(self) -> Site:
        site = self.site(True, m0001_parcels=PARCELS)
        self.succeeds(site.alone())
        return site

    def succeeds(self, run: Ended) -> Ended:
        self.assertEqual(run.code, 0, run.err)
        return run

    def connect(self, site: Site) -> Any:
        return self.postgres.connect(site.database.rsplit("/", 1)[1])

    def value(self, site: Site, query: str) -> Any:
        with self.connect(site) as connection:
            row = connection.execute(query).fetchone()
        return None if row is None else row[0]

    def session_running(self, site: Site, event: str) -> int:
        """The pid of the session with that wait event, once there is one."""
        query = f"SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND wait_event = '{event}'"
        wait_until(f"a session waits for {event}", lambda: self.value(site, query))
        return int(self.value(site, query))

    def state(self, site: Site) -> Any:
        return get_json(f"{self.daemon.url}/v1/targets/{site.target}")["target"]


class Resolve(ParcelsTest):
    def resolve(self, site: Site, *more: str) -> Ended:
        where = ("--target", site.target, "--daemon", self.daemon.grpc)
        return syzygy("resolve", *where, "--attest-stopped", "--as", "succeeded", "--reason", "the fees are in cents", *more)

    def test_a_step_resolved_as_succeeded_does_not_run_again(self) -> None:
        site = self.parcels()
        site.write(m0002_fax=DROP_FAX, m0003_cents=CENTS, m0004_vans="CREATE TABLE vans (id int);")
        self.assertEqual(site.alone("--pre-deploy").code, 84)
        self.assertIn("--database", self.resolve(site).err)
        self.assertIn("INDETERMINATE", site.status(), "it cannot be resolved without recording the step")
        resolved = self.succeeds(self.resolve(site, "--database", site.database))
        self.assertIn("recorded step 0003 as applied", resolved.err)
        self.assertIn("step 0004 of this round is still pending", resolved.err)
        waited = syzygy("wait", "--pre-deploy", "--target", site.target, "--daemon", self.daemon.grpc, "--dir", site.dir, "--timeout", "1s")
        self.assertNotEqual(waited.code, 0, "0004 is not applied")
        self.assertIn("the fees are in cents", syzygy("history", "--database", site.database).out)
        self.assertEqual(site.alone("--pre-deploy").code, 80, "each party learns once how its round ended")
        self.succeeds(site.alone("--pre-deploy"))
        self.assertIn("applied 0002_fax", self.succeeds(site.alone("--post-deploy")).err)
        self.assertEqual(self.value(site, "SELECT fee FROM parcels"), 500)
        self.assertIn("vans", self.tables(site))

    def test_an_adopted_step_does_not_block_a_pending_drop(self) -> None:
        site = self.parcels()
        site.write(m0002_fax=DROP_FAX, m0003_cents=CENTS)
        alone = site.migrate("eu-west", "--break-glass", "--reason", "the daemon is down")
        self.assertNotEqual(syzygy(*alone, "--pre-deploy").code, 0)
        self.succeeds(syzygy("history", "adopt", "--at", "0003", "--database", site.database, "--dir", site.dir))
        self.assertIn("applied 0002_fax", self.succeeds(syzygy(*alone, "--post-deploy", "--ignore-gate")).err)
        self.assertEqual(self.value(site, "SELECT fee FROM parcels"), 500)

    def test_the_step_is_also_recorded_in_the_table_of_another_tool(self) -> None:
        site = self.site(True, m1_parcels="-- migrate:up\n" + PARCELS + "\n-- migrate:down\n")
        with self.connect(site) as connection:
            connection.execute(
                PARCELS + "CREATE TABLE schema_migrations (version varchar PRIMARY KEY); INSERT INTO schema_migrations VALUES ('1')"
            )
        self.succeeds(syzygy("history", "adopt", "--database", site.database, "--dir", site.dir))
        site.write(m2_cents="-- migrate:up transaction:false\n" + CENTS.splitlines()[-1] + "\n-- migrate:down\n")
        self.assertEqual(site.alone().code, 84)
        refused = self.resolve(site, "--database", site.database)
        self.assertEqual(refused.code, 2, refused.err)
        self.assertIn("--dir", refused.err)
        self.succeeds(self.resolve(site, "--database", site.database, "--dir", site.dir))
        self.assertEqual(self.value(site, "SELECT max(version) FROM schema_migrations"), "2")
        self.assertIn("nothing to do", self.succeeds(site.alone()).err)


class StageOrder(ParcelsTest):
    def test_post_deploy_does_not_overtake_a_pending_pre_deploy_step(self) -> None:
        site = self.parcels()
        site.write(m0002_vans="CREATE TABLE vans (id int);", m0003_fax=DROP_FAX)
        for more in ((), ("--break-glass", "--reason", "INC-1", "--ignore-gate")):
            refused = site.alone("--post-deploy", *more)
            self.assertEqual(refused.code, 65, refused.err)
            self.assertIn("pre-deploy migration 0002", refused.err)
        self.assertIsNone(self.value(site, "SELECT fax FROM parcels"), "the column is still there")
        self.assertIn("refuses this plan until 0002", self.succeeds(site.alone("--post-deploy", "--plan")).out)
        self.succeeds(site.alone("--pre-deploy"))
        self.assertIn("0 applied, 1 deferred to post-deploy", self.succeeds(site.alone("--pre-deploy")).err)
        self.assertIn("applied 0003_fax", self.succeeds(site.alone("--post-deploy")).err)


class Takeover(ParcelsTest):
    def test_the_run_after_a_sigterm_builds_the_index_at_once(self) -> None:
        site = self.parcels()
        site.write(m0002_index="-- syzygy:no-transaction\nCREATE INDEX CONCURRENTLY by_fee ON parcels (fee);")
        with self.connect(site) as writer, writer.transaction():
            writer.execute("INSERT INTO parcels (id) VALUES (2)")
            first = site.start(*site.migrate("eu-west", "--lease", "5m", quorum=1), name="eu-west")
            self.session_running(site, "virtualxid")
            first.popen.send_signal(signal.SIGTERM)
            self.assertEqual(first.wait(), 143, first.output())
        self.assertNotIn("two live processes", self.succeeds(site.alone()).err)
        self.assertTrue(self.value(site, "SELECT indisvalid FROM pg_index WHERE indexrelid = 'by_fee'::regclass"))

    def test_the_wait_for_the_claim_ends_at_the_timeout(self) -> None:
        site = self.parcels()
        site.write(m0002_vans="CREATE TABLE vans (id int);")
        with self.connect(site) as old_applier, old_applier.transaction():
            old_applier.execute("SELECT FROM syzygy.fence FOR UPDATE")
            blocked = site.alone("--timeout", "2s")
        self.assertEqual(blocked.code, 80, blocked.err)
        self.assertIn("blocked by session", blocked.err)
        self.succeeds(site.alone())

    def test_a_break_glass_run_recovers_from_a_lost_connection(self) -> None:
        site = self.parcels()
        site.write(m0002_cents=PRE_DEPLOY + "UPDATE parcels SET fee = fee * 100; SELECT pg_sleep(300) WHERE nextval('runs') = 1;")
        run = site.start(*site.migrate("eu-west", "--break-glass", "--reason", "INC-1"), name="eu-west")
        self.value(site, f"SELECT pg_terminate_backend({self.session_running(site, 'PgSleep')})")
        self.assertEqual(run.wait(), 0, run.output())
        self.assertEqual(self.value(site, "SELECT fee FROM parcels"), 500)


class LockWaits(ParcelsTest):
    def test_a_migration_behind_an_idle_transaction_needs_an_operator(self) -> None:
        site = self.parcels()
        site.write(m0002_size="ALTER TABLE parcels ADD COLUMN size int;")
        with self.connect(site) as reader, reader.transaction():
            pid = reader.execute("SELECT pg_backend_pid() FROM parcels").fetchone()[0]
            run = site.start(*site.migrate("eu-west", quorum=1), name="eu-west")
            wait_until("the wait is escalated", lambda: self.state(site)["cause"]["attention"] == "ATTENTION_NEEDS_SOMEBODY")
            cause = self.state(site)["cause"]
        self.assertEqual(cause["lock"]["pid"], pid)
        self.assertIn(f"pg_terminate_backend({pid})", cause["next"][0]["command"])
        self.assertEqual(run.wait(), 0, run.output())

    def test_a_lock_timeout_shows_the_next_attempt(self) -> None:
        site = self.parcels()
        site.write(m0002_fee=PRE_DEPLOY + "UPDATE parcels SET fee = 6;")
        with self.connect(site) as writer, writer.transaction():
            writer.execute("SELECT FROM parcels FOR UPDATE")  # a row lock, which cannot be seen before asking for it
            run = site.start(*site.migrate("eu-west", quorum=1), name="eu-west")
            wait_until("the next attempt is shown", lambda: "nextAttemptAt" in self.state(site)["cause"])
        self.assertEqual(run.wait(), 0, run.output())

    def test_a_notice_is_not_taken_for_a_lock_wait(self) -> None:
        site = self.parcels()
        site.write(m0002_notice=PRE_DEPLOY + "DO $$ BEGIN RAISE NOTICE 'blocked by session 42'; PERFORM pg_sleep(300); END $$;")
        site.start(*site.migrate("eu-west", quorum=1), name="eu-west")

        def at_the_notice() -> bool:
            state = self.state(site)
            self.assertNotIn("lock", state["cause"])
            return bool(state["rounds"][0].get("progress", {}).get("kind") == "KIND_NOTICE")

        wait_until("the daemon has the notice", at_the_notice)

    def test_exec_sets_a_lock_timeout_only_on_request(self) -> None:
        site = self.parcels()
        script = "import psycopg, sys; print(psycopg.connect(sys.argv[1]).execute('SHOW lock_timeout').fetchone()[0])"

        def seen(*flags: str) -> str:
            wrapped = ("--", sys.executable, "-c", script, site.database)
            run = syzygy(
                "exec", *site.common("eu-west", 1), "--plan-hash", "b1", "--again", *flags, *wrapped, env={"SYZYGY_LOCK_TIMEOUT": "9s"}
            )
            return self.succeeds(run).out.strip()

        self.assertEqual(seen("--database", site.database), "0")
        self.assertEqual(seen("--database", site.database, "--lock-timeout", "250ms"), "250ms")
        self.assertEqual(seen("--lock-timeout", "2s"), "2s")


if __name__ == "__main__":
    unittest.main()
