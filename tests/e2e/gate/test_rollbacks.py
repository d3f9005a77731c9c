"""The release gate during a run, after an outage and after a lost applier, and the checks that a rollback relies on."""

import json
import shlex
import signal
import unittest

from ..support.daemon import Daemon
from ..support.postgres import Postgres
from ..support.processes import wait_until
from ..support.site import LEASE, Site, syzygy
from .test_releases import BRIEFLY, DROP_FAX, Project

PARCELS = "CREATE TABLE parcels (id int PRIMARY KEY, fax text, fee int); INSERT INTO parcels (id) SELECT generate_series(1, 100);"
FILL_FEE = "-- syzygy:backfill\nUPDATE parcels SET fee = length(fax);"
# It polls for the test's advisory lock, because a step that waits for a lock would yield.
SLOW = "-- syzygy:stage post-deploy\nDO $$ BEGIN WHILE NOT pg_try_advisory_xact_lock(7) LOOP PERFORM pg_sleep(0.05); END LOOP; END $$;"


class RollbackTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.postgres = Postgres()
        cls.addClassCleanup(cls.postgres.close)

    def setUp(self):
        self.daemon = Daemon()
        self.addCleanup(self.daemon.close)
        self.site = Site(self.daemon, self.postgres)
        self.addCleanup(self.site.close)
        self.sql = self.enterContext(self.postgres.connect(self.site.database.rsplit("/", 1)[1])).execute
        self.app = Project(self.site)
        self.app.release("v1", m0001_parcels=PARCELS)
        self.exits(0, self.app.pre_deploy("eu", "v1"))

    def exits(self, code, ended):
        self.assertEqual(ended.code, code, ended.out + ended.err + self.site.said())
        return ended

    def applied(self):
        return [step for (step,) in self.sql("SELECT step FROM syzygy.history ORDER BY seq")]

    def start_vote(self, *more, party="eu", quorum=1):
        return self.site.start(*self.app.vote_command(party, "v2", *more, quorum=quorum), name="vote")

    def until_sleeping(self):
        query = "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'"
        wait_until("the slow step runs", lambda: self.sql(query).fetchall())

    def start_slow_run(self, *more, quorum=1):
        self.sql("SELECT pg_advisory_lock(7)")
        voter = self.start_vote(*more, quorum=quorum)
        self.until_sleeping()
        return voter

    def finish_slow_step(self):
        self.sql("SELECT pg_advisory_unlock(7)")

    def follow(self, text, start):
        """Runs the command in `text` that begins with `start`."""
        words = shlex.split(next(line[line.index(start) :] for line in text.splitlines() if start in line), comments=True)
        self.exits(0, syzygy(*(word.replace("...", "checked") for word in words[1:])))


class DuringARun(RollbackTest):
    def test_a_pause_stops_the_round_before_its_next_step(self):
        self.app.release("v2", "v1", m0002_slow=SLOW, m0003_fax=DROP_FAX)
        voter = self.start_slow_run(*BRIEFLY)
        self.exits(0, self.app.operate("presence", "gate", "--pause"))
        self.finish_slow_step()
        self.assertEqual(voter.wait(), 86, voter.output())
        self.assertEqual(self.applied(), ["0001", "0002"])
        self.exits(0, self.app.operate("presence", "gate", "--resume"))
        self.exits(0, self.app.vote("eu", "v2"))
        self.assertEqual(self.applied(), ["0001", "0002", "0003"])

    def test_no_gated_step_starts_without_the_daemon(self):
        self.app.release("v2", "v1", m0002_slow=SLOW, m0003_fax=DROP_FAX)
        voter = self.start_slow_run(*BRIEFLY, "--connect-timeout", "4s")
        self.daemon.kill()
        self.finish_slow_step()
        self.assertEqual(voter.wait(), 69, voter.output())
        self.assertEqual(self.applied(), ["0001", "0002"])

    def test_a_backfill_yields_to_a_rollback_and_its_dependent_waits_for_an_operator(self):
        app = self.app
        app.release("v2", "v1", m0002_fee=FILL_FEE, m0003_fee="-- syzygy:stage post-deploy\nALTER TABLE parcels DROP COLUMN fee;")
        self.exits(0, app.pre_deploy("eu", "v2"))
        app.pod("eu", "v2")
        self.sql("CREATE TABLE busy AS SELECT true AS yes")
        voter = self.start_vote("--pause-when", "SELECT yes FROM busy")
        wait_until("the backfill waits", lambda: "waiting:" in voter.output())
        self.exits(0, app.run("can-deploy", "--release", "v1"))
        old = app.pod("eu", "v1")
        self.assertEqual(self.applied(), ["0001"])

        self.sql("UPDATE busy SET yes = false")
        old.stop(signal.SIGTERM)
        self.site.until("--confirm-backfill")
        self.assertEqual(self.applied(), ["0001", "0002"])
        self.follow(self.site.status(), "syzygy presence gate --confirm-backfill")
        self.assertEqual(voter.wait(), 0, voter.output())
        self.assertEqual(self.applied(), ["0001", "0002", "0003"])


class AfterAnOutage(RollbackTest):
    def test_a_drop_waits_for_an_instance_that_started_unreported(self):
        app = self.app
        app.release("v2", "v1", m0002_fax=DROP_FAX)
        app.pod("eu", "v2").stop(signal.SIGTERM)
        self.daemon.kill()
        old = app.pod("eu", "v1", [*app.connection, "--start-within", "100ms"])
        old.popen.send_signal(signal.SIGSTOP)
        self.daemon.start()
        self.assertIn("have not had time to report", self.exits(86, app.vote("eu", "v2", *BRIEFLY)).err)
        old.popen.send_signal(signal.SIGCONT)
        self.site.until("1 instance of v1")
        self.assertEqual(self.applied(), ["0001"])


class AfterALostApplier(RollbackTest):
    def setUp(self):
        super().setUp()
        self.app.release("v2", "v1", m0002_slow=SLOW + "\n" + DROP_FAX)
        self.exits(0, self.app.vote("us", "v2", quorum=2))
        self.start_slow_run("--lease", LEASE, quorum=2).stop(signal.SIGKILL)
        self.sql(
            "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity "
            "WHERE datname = current_database() AND usename = current_user AND pid <> pg_backend_pid()"
        )
        self.finish_slow_step()

    def test_the_retried_vote_applies_the_step(self):
        self.exits(0, self.app.vote("eu", "v2", quorum=2))
        self.assertEqual(self.applied(), ["0001", "0002"])

    def test_the_next_release_applies_the_step(self):
        app = self.app
        app.release("v3", "v2", m0003_notes="-- syzygy:depends none\nCREATE TABLE notes (id int);")
        self.site.until("RECOVERING")
        self.assertIn("is unknown", self.exits(86, app.run("can-deploy", "--release", "v1")).out)
        app.pod("us", "v1").stop(signal.SIGTERM)
        app.pod("eu", "v2")
        self.exits(0, app.pre_deploy("us", "v3"))
        self.exits(0, app.vote("us", "v3", "--deployed", quorum=2))
        self.assertEqual(self.applied(), ["0001", "0003", "0002"])


class ReleaseChecks(RollbackTest):
    def checks(self):
        """The exit codes for v1, from the daemon and from the database."""
        database = [*self.app.directory("v1"), "--database", self.site.database]
        return [self.app.run("can-deploy", *flags).code for flags in (["--release", "v1"], database)]

    def test_an_accepted_checksum_stays_valid(self):
        app = self.app
        database = ["--database", self.site.database]
        for release in ("v2", "v3"):
            app.release(release, "v1", m0001_parcels=f"{PARCELS}\n-- As of {release}.")
            self.exits(0, syzygy("history", "accept", "0001", "--reason", "a comment", *database, *app.directory(release)))
        for release in ("v3", "v2", "v1"):
            self.exits(0, app.wait(release, *database, "--fail-on-incompatible"))
            self.exits(0, app.pre_deploy("eu", release))
        self.assertEqual(self.checks(), [0, 0])
        app.release("v4", "v1", m0001_parcels=PARCELS + "\n-- Never accepted.")
        self.exits(65, app.wait("v4", *database))

    def test_a_release_can_run_without_an_applied_backfill(self):
        self.app.release("v2", "v1", m0002_fee=FILL_FEE)
        self.exits(0, self.app.vote("eu", "v2"))
        self.assertEqual(self.checks(), [0, 0])

    def test_the_advice_of_can_deploy_works_for_both_checks(self):
        self.app.release("v2", "v1", m0002_fax=DROP_FAX)
        self.exits(0, self.app.vote("eu", "v2"))
        self.assertEqual(self.checks(), [65, 65])
        refusal = json.loads(self.app.run("can-deploy", "--release", "v1", "--output", "json").out)
        self.follow(refusal["message"], "syzygy presence compatible")
        self.assertEqual(self.checks(), [0, 0])

    def test_a_strict_wait_fails_if_it_cannot_check(self):
        self.exits(86, self.app.run("wait", "--plan-hash", "abc", "--fail-on-incompatible", *BRIEFLY))
