"""A restart of the daemon needs no operator, a lost store raises an alert, and an operator can run what the messages print."""

import contextlib
import os
import pty
import re
import shlex
import signal
import subprocess
import tempfile
import unittest
import urllib.request
from pathlib import Path

from ..support.daemon import Daemon, post_json
from ..support.processes import BOUND, wait_until
from ..support.regions import DROP_FAX, PARCELS, Shop
from ..support.site import Site


class Incidents(unittest.TestCase):
    def begin(self, *flags, **keys):
        self.daemon = self.enterContext(contextlib.closing(Daemon(*flags)))
        self.shop = Shop(self.enterContext(contextlib.closing(Site(self.daemon))))
        self.shop.release("v1", m0001_parcels=PARCELS)
        self.shop.configure("v1", **{"regions": ["eu", "us"], **keys})
        self.shop.release("v2", "v1", m0002_fax=DROP_FAX)
        self.cli("migrate", "--pre-deploy", "--quorum", "1", release="v1")

    def cli(self, *words, region="eu", release="v2", code=0, **env):
        ended = self.shop.run(region, release, *words, **env)
        self.assertEqual(ended.code, code, ended.out + ended.err)
        return ended.out + ended.err

    def stop_during_an_outage(self, instance, seconds):
        wait_until("it has reported", self.shop.running)
        self.daemon.kill()
        instance.popen.send_signal(signal.SIGTERM)
        with self.assertRaises(subprocess.TimeoutExpired):
            instance.popen.wait(seconds)
        self.daemon.start()
        instance.wait()
        self.assertEqual(self.shop.running(), [], instance.output())

    def test_run_reports_its_end_across_a_restart(self):
        self.begin()
        self.stop_during_an_outage(self.shop.instance("eu", "v1"), 2.5)

    def test_a_sidecar_reports_its_end_across_a_longer_restart(self):
        self.begin()
        self.stop_during_an_outage(self.shop.start("eu", "v1", "sidecar"), 11)

    def test_a_sidecar_under_a_kubelet_reports_its_end_until_it_is_killed(self):
        self.begin()
        sidecar = self.shop.start("eu", "v1", "sidecar", KUBERNETES_SERVICE_HOST="127.0.0.1")
        wait_until("it has reported", lambda: "may start" in sidecar.output())
        self.daemon.kill()
        sidecar.popen.terminate()
        wait_until("it passes the usual limit", lambda: "grace period" in sidecar.output() or not sidecar.running())
        self.daemon.start()
        self.assertEqual((sidecar.wait(), self.shop.running()), (0, []), sidecar.output())

    def test_a_sidecar_reports_an_exit_that_came_before_its_signal(self):
        self.begin()
        name = f"app-{os.getpid()}"
        application = self.enterContext(subprocess.Popen([name], executable="cat", stdin=subprocess.PIPE))
        sidecar = self.shop.start("eu", "v1", "sidecar", "--process", name)
        wait_until("it has reported", lambda: "may start" in sidecar.output())
        self.daemon.kill()
        application.communicate()
        wait_until("it gives up", lambda: "could not report that" in sidecar.output())
        self.daemon.start()
        sidecar.stop(signal.SIGTERM)
        self.assertEqual(self.shop.running(), [], sidecar.output())

    def test_the_daemon_has_a_default_expiry(self):
        self.begin("--presence-lease", "1s", "--expire-after", "1s")
        self.shop.instance("eu", "v1").stop(signal.SIGKILL)
        wait_until("it expires", lambda: not self.shop.running())
        self.assertIn("expiry:", self.cli("presence"))
        self.assertNotIn("expiry:", self.cli("presence", "gate", "--expire-after", "0", "--reason", "long partitions"))

    def test_status_names_the_host_and_command_of_a_silent_instance(self):
        self.begin("--presence-lease", "1s")
        worker = {"party": "eu", "release": "v1", "instance": "i1", "host": "node-7 (manage.py rqworker)"}
        post_json(f"{self.daemon.url}/v1/targets/{self.shop.site.target}/presences", worker)
        for region in ("eu", "us"):
            self.cli("migrate", "--pre-deploy", region=region)
            self.cli("migrate", "--post-deploy", "--deployed", region=region)
        wait_until("it is silent", lambda: "Last heard from: node-7 (manage.py rqworker)." in self.cli("status"))

    def test_after_a_lost_store_votes_wait_for_one_command_that_leaves_other_pauses(self):
        def vote():
            return [self.cli("migrate", "--post-deploy", "--deployed", region=region) for region in ("eu", "us")][-1]

        self.begin("--presence-lease", "1s")
        self.cli("presence", "gate", "--pause", "--reason", "incident")
        self.daemon.empty_store()
        self.daemon.start()
        self.cli("presence", "gate", "--pause", "--target", "another", "--reason", "incident")
        self.assertIn("The pause began when the daemon's store was lost or restored", vote())
        self.assertIn("Action required", self.cli("status"))
        self.cli("presence", "gate", "--pause", "--store-lost", "--reason", "checked", code=2)
        self.cli("presence", "gate", "--resume", "--store-lost", "--target", "another", "--reason", "checked", code=2)
        self.assertIn("resumed 1 target", self.cli("presence", "gate", "--resume", "--store-lost", "--reason", "checked"))
        wait_until("the drop runs", lambda: "is pending (0002)" not in vote())
        self.assertIn("paused: ", self.cli("presence", "--target", "another"))

    def test_after_a_lost_store_a_plain_quorum_passes(self):
        self.begin("--presence-lease", "1s", regions=None, dir="migrations")
        self.daemon.empty_store()
        self.daemon.start()
        self.assertIn("applied", self.cli("migrate", "--post-deploy", "--quorum", "1"))

    def test_a_lost_store_is_an_alert_until_an_operator_decides(self):
        def alerts():
            with urllib.request.urlopen(f"{self.daemon.url}/metrics", timeout=BOUND) as answer:
                return b"syzygy_target_store_lost{" in answer.read()

        self.begin()
        self.assertFalse(alerts())
        self.daemon.empty_store()
        self.daemon.start()
        self.cli("migrate", "--post-deploy", "--deployed")
        wait_until("the alert fires", alerts)
        self.assertIn("a pause and other settings of the release gate may be gone", self.cli("status"))
        self.cli("presence", "gate", "--pause", "--reason", "store lost")
        wait_until("the alert ends", lambda: not alerts())

    def test_an_operator_confirms_a_crash_with_the_pipelines_command(self):
        tokens = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for role in ("party", "operator"):
            add = [os.environ["SYZYGYD"], "token", "add", role, "--role", role, "--targets", "*", "--token-file", tokens / "all"]
            (tokens / role).write_bytes(subprocess.run(add, capture_output=True, check=True).stdout)
        self.begin("--token-file", f"{tokens}/all", "--presence-lease", "2s", token_file=f"{tokens}/party", hold="1h")
        self.shop.instance("us", "v1").stop(signal.SIGKILL)
        self.shop.instance("eu", "v1").stop(signal.SIGTERM)
        wait_until("it is silent", lambda: "silent since" in self.cli("presence"))
        for region in ("eu", "us"):
            self.cli("migrate", "--pre-deploy", region=region)
            said = self.cli("migrate", "--post-deploy", "--deployed", "--token-file", f"{tokens}/party", region=region)
        self.assertNotIn("--token-file", said)
        self.assertRegex(self.cli("status", "--token-file", f"{tokens}/operator"), r"Next step\n.*confirm-gone us.*/operator\n\n")
        command = shlex.split(re.search("syzygy (presence confirm-gone.*)", said)[1].replace("...", "gone"))
        self.assertIn("(role party,", self.cli(*command, code=77))
        self.assertIn("hold: a silent instance of v1 was confirmed gone", self.cli(*command, SYZYGY_TOKEN_FILE=f"{tokens}/operator"))

    def test_a_missing_reason_is_asked_for_only_in_a_terminal(self):
        self.begin()
        pause = ["presence", "gate", "--pause"]
        advice = self.cli(*pause, code=2)
        self.assertNotIn("syzygy.toml", advice)
        self.assertIn("paused:", self.cli(*pause, *shlex.split(advice.partition("for example:")[2])))
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        for typed, code in ((b"\n", 2), (b"...\n", 2), (b"errors in us\n", 0)):
            os.write(ours, typed)
            ended = subprocess.run(
                [os.environ["SYZYGY"], *pause],
                cwd=self.shop.checkout("v1"),
                stdin=theirs,
                stdout=subprocess.PIPE,
                stderr=theirs,
                timeout=BOUND,
            )
            self.assertEqual(ended.returncode, code)
        self.assertIn(b": errors in us)", ended.stdout)


if __name__ == "__main__":
    unittest.main()
