"""Ten overlapping releases in three regions, with two rollbacks and a lost node, and without an operator.

Release N adds the column cN, uses only that column, and drops its predecessor's after the deployment. Each region is one release
behind the previous one. Run by ctest (e2e_gate_continuous_delivery) through in_venv.py. $SYZYGYD and $SYZYGY name the binaries.
"""

import contextlib
import json
import signal
import threading
import unittest

import psycopg

from ..support.daemon import Daemon
from ..support.postgres import Postgres
from ..support.processes import SLOWNESS, wait_until
from ..support.site import Site
from .test_releases import BRIEFLY, Project

REGIONS = ("eu", "us", "ap")
RELEASES = 10
ROLLED_BACK = {("eu", 4), ("us", 7)}  # rolled back to the previous release right after the vote
NODE_LOST = ("ap", 4)  # the old instance dies without a report
DRAINING = {("ap", 1), ("ap", 7), ("ap", 10)}  # the last vote arrives while the old instance is still serving
QUERY_INTERVAL = 0.05


class Instance:
    """An application instance that writes and reads its release's column until it is stopped, and its sidecar."""

    def __init__(self, app, region, number, failures):
        self.name = f"v{number} in {region}"
        self.queries = 0
        self.sidecar = app.pod(region, f"v{number}")
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._serve, args=(app.site.database, f"c{number}", failures))
        self._thread.start()
        self.await_query()

    def _serve(self, database, column, failures):
        with psycopg.connect(database, autocommit=True) as connection:
            while not self._stopping.is_set():
                try:
                    connection.execute(f"UPDATE items SET {column} = 1 RETURNING {column}").fetchall()
                except psycopg.Error as error:
                    failures.append(f"{self.name}: {error}")
                self.queries += 1
                self._stopping.wait(QUERY_INTERVAL)

    def await_query(self):
        before = self.queries
        wait_until(f"{self.name} runs a query", lambda: self.queries > before)

    def stop(self, how=signal.SIGTERM):
        self._stopping.set()
        self._thread.join()
        self.sidecar.stop(how)


class ContinuousDelivery(unittest.TestCase):
    def setUp(self):
        postgres = self.enterContext(contextlib.closing(Postgres()))
        daemon = self.enterContext(contextlib.closing(Daemon("--presence-lease", f"{2 * SLOWNESS}s")))
        self.app = Project(self.enterContext(contextlib.closing(Site(daemon, postgres))))
        self.app.release("v0", m0001_items="CREATE TABLE items (id int, c0 int); INSERT INTO items (id) VALUES (1);")
        for number in range(1, RELEASES + 1):
            files = {
                f"m{2 * number:04}_add": f"-- syzygy:depends 0001\nALTER TABLE items ADD COLUMN c{number} int;",
                f"m{2 * number + 1:04}_drop": f"ALTER TABLE items DROP COLUMN c{number - 1};",
            }
            self.app.release(f"v{number}", f"v{number - 1}", **files)
        self.failures = []
        self.instances = {}
        self.succeeds(self.app.operate("presence", "gate", "--expire-after", f"{2 * SLOWNESS}s"))
        for region in REGIONS:
            self.start(region, 0)

    def succeeds(self, ended):
        self.assertEqual(ended.code, 0, ended.out + ended.err)

    def columns(self):
        with psycopg.connect(self.app.site.database, autocommit=True) as connection:
            return [column.name for column in connection.execute("SELECT * FROM items LIMIT 0").description[1:]]

    def start(self, region, number):
        """Runs the pipeline until the new instance serves, and returns the one that it replaces."""
        release = f"v{number}"
        self.succeeds(self.app.pre_deploy(region, release))
        self.succeeds(self.app.wait(release, "--release", release, "--fail-on-incompatible"))
        old = self.instances.get(region)
        self.instances[region] = Instance(self.app, region, number, self.failures)
        self.addCleanup(self.instances[region].stop)
        return old

    def deploy(self, region, number):
        app, release = self.app, f"v{number}"
        old = self.start(region, number)
        if (region, number) in DRAINING:
            vote = app.site.start(*app.vote_command(region, release, quorum=len(REGIONS)), name="vote")
            wait_until("the vote waits at the gate", lambda: "release gate is closed" in vote.output() or not vote.running())
            old.await_query()
            self.assertIn(f"c{number - 1}", self.columns())
            old.stop()
            self.assertEqual(vote.wait(), 0, vote.output())
        elif (region, number) == NODE_LOST:
            old.stop(signal.SIGKILL)
            # Unless the lost instance has already expired, the next region's vote applies this drop as a prefix of its plan.
            ended = app.vote(region, release, *BRIEFLY, quorum=len(REGIONS))
            self.assertIn(ended.code, (0, 86), ended.err)
        else:
            old.stop()
            self.succeeds(app.vote(region, release, quorum=len(REGIONS)))

    def test_every_drop_runs_and_no_query_fails(self):
        for turn in range(1, RELEASES + len(REGIONS)):
            for lag, region in enumerate(REGIONS):
                number = turn - lag
                if not 1 <= number <= RELEASES:
                    continue
                self.deploy(region, number)
                if (region, number) in ROLLED_BACK:
                    self.succeeds(self.app.run("can-deploy", "--release", f"v{number - 1}"))
                    self.deploy(region, number - 1)
            self.assertEqual(self.failures, [])
            oldest = max(turn - len(REGIONS) + 1, 0)
            if (REGIONS[-1], oldest) != NODE_LOST:
                self.assertEqual(self.columns(), [f"c{number}" for number in range(oldest, min(turn, RELEASES) + 1)], f"turn {turn}")

        for instance in self.instances.values():
            instance.await_query()
        self.assertEqual(self.failures, [])
        self.assertEqual(self.columns(), [f"c{RELEASES}"])
        self.succeeds(self.app.run("doctor"))
        actions = [json.loads(line)["what"] for line in self.app.run("audit", "--output", "json").out.splitlines()]
        self.assertEqual([action for action in actions if action not in ("vote", "done")], ["gate"])


if __name__ == "__main__":
    unittest.main()
