"""One region after another: votes, pods that wait, instances that report, and the release gate, with real processes.

Run by ctest (e2e_gate_regions) through in_venv.py. $SYZYGYD and $SYZYGY name the binaries.
"""

import json
import os
import signal
import socket
import sqlite3
import subprocess
import unittest
from contextlib import closing
from typing import List, Optional

from tests.e2e.support.daemon import Daemon, get_json
from tests.e2e.support.processes import BOUND, Process, free_port, wait_until
from tests.e2e.support.site import PARTIES, CliTest, Ended, Site, nobody, syzygy

USERS = "CREATE TABLE users (id int, email text);"
PHONE = "ALTER TABLE users ADD COLUMN phone text;"
DROP = "ALTER TABLE users DROP COLUMN email;"
ALL = {"m0001_users": USERS, "m0002_phone": PHONE, "m0003_drop": DROP}


def wait(site: Site, *more: str, daemon: Optional[str] = None) -> List[str]:
    return ["wait", "--target", site.target, "--daemon", daemon or site.daemon.grpc, "--dir", site.dir, "--dialect", "sqlite", *more]


class WaitTest(CliTest):
    def test_a_pod_waits_until_what_its_image_needs_stands(self) -> None:
        site = self.site(**ALL)
        pods = [site.start(*wait(site, "--pre-deploy"), name=f"pod{i}") for i in range(3)]
        everything = site.start(*wait(site), name="everything")
        for pod in pods:
            wait_until("it says for whom", lambda p=pod: "waiting for the first syzygy migrate" in p.output())
        self.assertEqual(site.alone("--to", "0001").code, 0)
        wait_until("it says for what", lambda: "waiting for 0002" in pods[0].output())
        self.assertTrue(pods[0].running())
        self.assertEqual(site.alone("--pre-deploy").code, 0)
        self.assertEqual([pod.wait(BOUND) for pod in pods], [0, 0, 0])
        self.assertTrue(everything.running(), everything.output())
        self.assertEqual(site.alone("--post-deploy").code, 0)
        self.assertEqual(everything.wait(BOUND), 0)

    def test_with_a_database_it_needs_no_daemon(self) -> None:
        site = self.site(**ALL)
        self.assertEqual(site.alone().code, 0)
        down = syzygy(*wait(site, "--database", site.database, daemon=nobody()))
        self.assertEqual((down.code, "nothing to wait for" in down.err), (0, True), down.err)
        alone = syzygy(*wait(site, "--connect-timeout", "500ms", daemon=nobody()))
        self.assertEqual(alone.code, 69, alone.err)

    def test_without_a_daemon_it_looks_into_the_database_until_they_stand(self) -> None:
        site = self.site(**ALL)
        pod = site.start(*wait(site, "--database", site.database, daemon=nobody()), name="pod")
        wait_until("it says so", lambda: "checking the database instead" in pod.output())
        self.assertEqual(site.alone().code, 0)
        self.assertEqual(pod.wait(BOUND), 0, pod.output())

    def test_an_old_image_is_told_of_the_newer_schema(self) -> None:
        site = self.site(**ALL)
        self.assertEqual(site.alone().code, 0)
        os.remove(os.path.join(site.dir, "0003_drop.sql"))
        for more in ([], ["--database", site.database]):
            self.assertEqual(syzygy(*wait(site, *more)).code, 65)
            ended = syzygy(*wait(site, *more, "--allow-incompatible"))
            self.assertEqual(ended.code, 0, ended.err)
            self.assertIn("newer than this image: it has 0003", ended.err)

    def test_a_failure_is_waited_out_or_told(self) -> None:
        site = self.site(m0001_users=USERS, m0002_bad="INSERT INTO lost VALUES (1);")
        waits = site.start(*wait(site), name="waits")
        fails = site.start(*wait(site, "--on-failure", "fail"), name="fails")
        self.assertEqual(syzygy(*site.migrate("eu-west", quorum=1)).code, 80)
        self.assertEqual(fails.wait(BOUND), 80, fails.output())
        wait_until("the other waits for the next attempt", lambda: "waiting for the next attempt" in waits.output())
        with closing(sqlite3.connect(site.path("target.db"))) as database:  # a changed file would not match the waiting image
            database.execute("CREATE TABLE lost (id int)")
        self.assertEqual(site.alone().code, 0)
        self.assertEqual(waits.wait(BOUND), 0, waits.output())

    def test_who_gives_up_says_what_it_waited_for(self) -> None:
        site = self.site(**ALL)
        nobody_came = syzygy(*wait(site, "--timeout", "300ms"))
        self.assertEqual((nobody_came.code, "no syzygy migrate has run" in nobody_came.err), (81, True), nobody_came.err)
        site.start(*site.migrate("eu-west"), name="eu")
        site.until("1 of 3")
        gathers = syzygy(*wait(site, "--timeout", "1s"))
        self.assertEqual((gathers.code, "1 of 3 here: eu-west" in gathers.err), (81, True), gathers.err)

    def test_steps_as_django_prints_them(self) -> None:
        site = self.site(**ALL)
        self.assertEqual(site.alone("--to", "0002").code, 0)

        def steps(text: str, *more: str) -> Ended:
            command = [
                os.environ["SYZYGY"],
                "wait",
                "--target",
                site.target,
                "--daemon",
                site.daemon.grpc,
                "--steps-file",
                "-",
                "--timeout",
                "300ms",
                *more,
            ]
            done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=BOUND, cwd="/")
            return Ended(done.returncode, done.stdout, done.stderr)

        self.assertEqual(steps("Planned operations:\n  No planned migration operations.\n").code, 0)
        self.assertEqual(steps("[X]  0001\n[ ]  0002\n").code, 0)
        self.assertEqual(steps("Planned operations:\n0003\n    Raw SQL\n").code, 81)
        self.assertEqual(steps("").code, 2, "Django has failed before it printed a plan")
        self.assertEqual(steps("Traceback (most recent call last):\n").code, 2)

    def test_what_another_tool_ran(self) -> None:
        site = self.site()
        run = ["--target", site.target, "--daemon", site.daemon.grpc, "--plan-hash", "build-7", "--pre-deploy"]
        pod = site.start("wait", *run, name="pod")
        self.assertEqual(syzygy("exec", *run, "--party", "eu-west", "--quorum", "1", "--", "true").code, 0)
        self.assertEqual(pod.wait(BOUND), 0, pod.output())
        self.assertEqual(syzygy("wait", *run).code, 0)

    def test_a_pod_of_the_release_before_knows_what_another_tool_ran_for_it(self) -> None:
        forgetful = Daemon("--linger", "100ms")
        self.addCleanup(forgetful.close)
        target = ["--target", "orders", "--daemon", forgetful.grpc, "--pre-deploy"]
        for build in ("build-7", "build-8"):
            self.assertEqual(syzygy("exec", *target, "--plan-hash", build, "--party", "eu-west", "--quorum", "1", "--", "true").code, 0)
        wait_until("the rounds are history", lambda: not get_json(f"{forgetful.url}/v1/targets/orders")["target"].get("rounds"))
        old = syzygy("wait", *target, "--plan-hash", "build-7")
        self.assertEqual((old.code, "newer than this image: it has build-8" in old.err), (0, True), old.err)
        never = syzygy("wait", *target, "--plan-hash", "build-9", "--timeout", "300ms")
        self.assertEqual((never.code, "build-9 is pending" in never.err), (81, True), never.err)


class Gated(CliTest):
    """With a daemon of its own for which instances are silent soon."""

    def up(self, site: Site, party: str, release: str, *more: str) -> Process:
        ready = site.path(f"ready-{party}-{release}")
        sidecar = site.start(
            "sidecar",
            "--target",
            site.target,
            "--daemon",
            site.daemon.grpc,
            "--party",
            party,
            "--release",
            release,
            "--probe-file",
            ready,
            *more,
            name=f"{party}-{release}",
        )
        wait_until("the application may start", lambda: os.path.exists(ready))
        return sidecar

    def presence(self, site: Site, *more: str) -> Ended:
        return syzygy("presence", *more, "--target", site.target, "--daemon", site.daemon.grpc)


class VoteTest(Gated):
    def vote(self, site: Site, party: str, *more: str, quorum: int = 3) -> List[str]:
        return site.migrate(party, "--post-deploy", "--vote", "--release", "v2", *more, quorum=quorum)

    def test_region_after_region(self) -> None:
        site = self.site(**ALL)
        self.assertEqual(site.alone("--to", "0001").code, 0)
        for party in PARTIES:  # no quorum is needed for what old code survives
            self.assertEqual(syzygy(*site.migrate(party, "--pre-deploy", quorum=1)).code, 0)
        first = syzygy(*self.vote(site, "eu-west"))
        self.assertEqual((first.code, "voted, 1 of 3: eu-west has voted" in first.err), (0, True), first.err)
        second = syzygy(*self.vote(site, "us-east"))
        self.assertEqual((second.code, "voted, 2 of 3: eu-west and us-east have voted" in second.err), (0, True), second.err)
        self.daemon.kill()  # votes survive that
        self.daemon.start()
        last = syzygy(*self.vote(site, "ap-south"))
        self.assertEqual(last.code, 0, last.err)
        self.assertIn("applied 0003_drop", last.err)
        self.assertEqual(syzygy(*wait(site, "--post-deploy")).code, 0)

    def test_an_approval_and_its_withdrawal(self) -> None:
        site = self.site(**ALL)
        self.assertEqual(site.alone("--to", "0002").code, 0)
        waits = site.start(*site.migrate("eu-west", quorum=2), name="eu")
        site.until("1 of 2")
        plan = json.loads(syzygy("status", "--target", site.target, "--daemon", site.daemon.grpc, "--output", "json").out)["rounds"][0][
            "planHash"
        ]
        dba = ["vote", "--target", site.target, "--daemon", site.daemon.grpc, "--party", "dba"]
        self.assertEqual(syzygy(*dba, "--plan-hash", "0" * 8).code, 2)
        self.assertEqual(syzygy(*dba).code, 2)
        self.assertNotEqual(syzygy(*dba, "--withdraw").code, 0)
        self.assertTrue(waits.running())
        voted = syzygy(*dba, "--plan-hash", plan[:8], "--reason", "reviewed")
        self.assertEqual((voted.code, "voted, 2 of 2" in voted.out), (0, True), voted.out + voted.err)
        self.assertEqual(waits.wait(BOUND), 0, waits.output())

    def test_the_gate_holds_the_last_one_until_old_code_is_gone(self) -> None:
        site = self.site(**ALL)
        self.assertEqual(site.alone("--to", "0002").code, 0)
        old, new = self.up(site, "eu-west", "v1"), self.up(site, "eu-west", "v2")
        nameless = syzygy(*site.migrate("eu-west", "--post-deploy", quorum=1))
        self.assertEqual((nameless.code, "--release" in nameless.err), (2, True), nameless.err)
        early = syzygy(*self.vote(site, "eu-west", "--timeout", "1s", quorum=1))
        self.assertEqual(early.code, 86, early.err)
        self.assertIn("The vote is kept", early.err)
        self.assertRegex(early.err, rf"Waiting for the rollout in eu-west to finish\.\n[^\n]*: syzygy presence --target {site.target} ")
        self.assertNotIn("--open", early.err)
        last = site.start(*self.vote(site, "eu-west", "--hold", "1s", quorum=1), name="last")
        site.until("gate")
        self.assertIn("v1", self.presence(site).out)
        old.stop(signal.SIGTERM)
        self.assertEqual(old.popen.returncode, 0)
        self.assertEqual(last.wait(BOUND), 0, last.output())
        late = self.up(site, "eu-west", "v1", "--start-within", "1s")
        wait_until("an old release is told", lambda: "incompatible with the schema" in late.output())
        self.assertNotIn("may start", late.output())
        new.stop(signal.SIGTERM)

    def test_an_unattended_run_waits_for_a_confirmation_until_a_previous_release_has_reported(self) -> None:
        site = self.site(**ALL)
        self.assertEqual(site.alone("--to", "0002").code, 0)
        first = self.up(site, "eu-west", "v2")
        unattended = self.vote(site, "eu-west", "--unattended", "--timeout", "1s", quorum=1)
        held = syzygy(*unattended)
        self.assertEqual(held.code, 86, held.err)
        self.assertIn("syzygy presence confirm-gone --unreported", held.err)
        self.daemon.kill()
        self.daemon.start()
        self.assertEqual(syzygy(*unattended).code, 86)
        self.assertEqual(self.presence(site, "confirm-gone", "--reason", "checked").code, 2)
        self.assertEqual(self.presence(site, "confirm-gone", "--unreported", "--reason", "checked").code, 0)
        applied = syzygy(*self.vote(site, "eu-west", "--unattended", quorum=1))
        self.assertEqual((applied.code, "applied 0003_drop" in applied.err), (0, True), applied.err)

        site.write(m0004_drop="ALTER TABLE users DROP COLUMN phone;")
        self.up(site, "eu-west", "v3")
        first.stop(signal.SIGTERM)
        later = syzygy(*site.migrate("eu-west", "--post-deploy", "--vote", "--release", "v3", "--unattended", quorum=1))
        self.assertEqual((later.code, "applied 0004_drop" in later.err), (0, True), later.err)


def named(pid: int) -> str:
    with open(f"/proc/{pid}/comm") as file:
        return file.read().strip()


class SidecarTest(Gated):
    def running(self, site: Site) -> List[str]:
        said = self.presence(site, "--output", "json")
        if said.code:  # nobody has come with that target yet
            return [said.err]
        return [f"{one['party']} {one['release']} {one['live']}" for one in json.loads(said.out)["running"]]

    def start(self, site: Site, *more: str, daemon: Optional[str] = None) -> Process:
        return site.start(
            "sidecar",
            "--target",
            site.target,
            "--daemon",
            daemon or site.daemon.grpc,
            "--party",
            "eu-west",
            "--release",
            "v1",
            *more,
            name="sidecar",
        )

    def test_it_tells_the_end_of_the_application_process(self) -> None:
        site = self.site()
        pid_file, program = site.path("orders.pid"), site.path("orders-server")
        os.symlink("/bin/sleep", program)
        for more in (["--pid-file", pid_file], ["--process", "orders-server"]):
            with self.subTest(more[0]):
                sidecar = self.start(site, *more)
                wait_until("it is reported before it runs", lambda: self.running(site) == ["eu-west v1 1"])
                application = Process([program, "1000"], site.path("application.log"))
                with open(pid_file, "w") as file:
                    file.write(str(application.popen.pid))
                wait_until("it has its name", lambda: named(application.popen.pid) == "orders-server")  # a moment after exec
                os.kill(sidecar.popen.pid, signal.SIGTERM)
                wait_until(
                    "it stays for the end", lambda: "waiting for the application to exit" in sidecar.output() or not sidecar.running()
                )
                self.assertEqual(self.running(site), ["eu-west v1 1"], sidecar.output())
                application.stop(signal.SIGKILL)
                self.assertEqual(sidecar.wait(BOUND), 0, sidecar.output())
                self.assertEqual(self.running(site), [])

    def test_the_next_in_its_place_says_that_it_ended(self) -> None:
        site = self.site()
        place = ["--instance-file", site.path("instance")]
        first = self.start(site, *place)
        wait_until("it is reported", lambda: self.running(site) == ["eu-west v1 1"])
        first.stop(signal.SIGKILL)
        second = self.start(site, *place)
        wait_until("it is reported", lambda: "reported" in second.output())
        self.assertEqual(self.running(site), ["eu-west v1 1"], "one, not two")
        second.stop(signal.SIGTERM)
        self.assertEqual(self.running(site), [])
        self.assertFalse(os.path.exists(site.path("instance")))

    def test_a_lost_daemon_stops_nothing(self) -> None:
        site = self.site()
        port = free_port()
        sidecar = self.start(site, "--start-within", "1s", "--probe-port", str(port), "--probe-file", site.path("ready"), daemon=nobody())
        wait_until("the application may start", lambda: os.path.exists(site.path("ready")))
        with socket.create_connection(("127.0.0.1", port), timeout=BOUND) as probe:
            probe.sendall(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")
            self.assertTrue(probe.recv(100).startswith(b"HTTP/1.1 200"))
        self.assertTrue(sidecar.running())
        sidecar.stop(signal.SIGTERM)
        self.assertEqual(sidecar.popen.returncode, 0, sidecar.output())

    def test_what_an_operator_says(self) -> None:
        site = self.site()
        sidecar = self.start(site)
        wait_until("it is reported", lambda: self.running(site) == ["eu-west v1 1"])
        live = self.presence(site, "confirm-gone", "eu-west", "--reason", "looked")
        self.assertEqual((live.code, "so it may be running" in live.err), (82, True), live.err)
        self.assertEqual(self.presence(site, "gate").code, 2)
        self.assertEqual(self.presence(site, "gate", "--mode", "warn").code, 2, "without a reason")
        warn = self.presence(site, "gate", "--mode", "warn", "--reason", "first week")
        self.assertIn("warn: old code is reported, but does not block migrations (first week)", warn.out)
        self.assertEqual(self.presence(site, "gate", "--mode", "enforce", "--reason", "settled").code, 0)
        unknown = self.presence(site, "exempt", "ap-south", "--for", "1h", "--reason", "no pods there")
        self.assertEqual((unknown.code, "--new-name" in unknown.err), (2, True), unknown.err)
        exempt = self.presence(site, "exempt", "ap-south", "--new-name", "--for", "1h", "--reason", "no pods there")
        self.assertIn("ap-south is exempt from reporting until", exempt.out)
        self.assertNotIn("ap-south", self.presence(site, "exempt", "ap-south", "--end", "--reason", "pods there").out)
        sidecar.stop(signal.SIGKILL)
        self.assertEqual(self.presence(site, "forget", "eu-west", "--reason", "a mistake").code, 0)
        self.assertEqual(self.running(site), [])


if __name__ == "__main__":
    unittest.main()
