"""What whoever is on call meets: each screen says why it waits, and what it advises is typed as it stands printed."""

import contextlib
import json
import os
import re
import signal
import socket
import ssl
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request
from typing import List

from ..support.daemon import Daemon
from ..support.processes import BOUND, SLOWNESS, ScratchDirectory, wait_until
from ..support.site import LEASE, CliTest, Ended, Site, syzygy

USERS = "CREATE TABLE users (id int);"
MORE = "CREATE TABLE more (id int);"


def typed(command: str) -> Ended:
    """By a shell, where syzygy is found by its name."""
    with tempfile.TemporaryDirectory() as path:
        os.symlink(os.environ["SYZYGY"], os.path.join(path, "syzygy"))
        done = subprocess.run(
            ["bash", "-c", command.replace('--reason "..."', '--reason "a test"')],  # the placeholder itself is refused
            capture_output=True,
            text=True,
            timeout=BOUND,
            cwd="/",
            env={**os.environ, "PATH": f"{path}:{os.environ['PATH']}"},
        )
    return Ended(done.returncode, done.stdout, done.stderr)


def advised(text: str) -> List[str]:
    """The commands that a screen says behind "...: syzygy"."""
    return [match.strip() for match in re.findall(r": (syzygy (?:target|resolve|status)[^\n]*)", text)]


class OnCall(CliTest):
    def two_wait(self) -> Site:
        """All three applied something together; for the next release ap-south does not come."""
        site = self.site(m0001_users=USERS)
        self.assertEqual(site.together(), [0, 0, 0], site.said())
        site.write(m0002_more=MORE)
        for party in ("eu-west", "us-east"):
            site.start(*site.migrate(party), name=f"waits-{party}")
        site.until("2 of 3 here")
        return site

    def finished(self, site: Site) -> None:
        for name, run in site.runs.items():
            if name.startswith("waits-"):
                self.assertEqual(run.wait(BOUND), 0, site.said())

    def test_a_typo_in_an_excuse_applies_nothing(self) -> None:
        site = self.two_wait()
        excuse = ("--for", "2h", "--reason", "region down", "--daemon", self.daemon.grpc)
        run = syzygy("target", "excuse", site.target, "ap-suoth", *excuse)
        self.assertEqual(run.code, 2, run)
        self.assertIn("the closest name is ap-south", run.err)
        self.assertIn("--new-name", run.err)
        self.assertIn("2 of 3 here", site.status())
        self.assertNotIn("more", self.tables(site))
        self.assertEqual(syzygy("target", "excuse", site.target, "ap-south", *excuse).code, 0)
        self.finished(site)

    def test_the_missing_party_is_named_and_the_command_works(self) -> None:
        for screen in ("status", "doctor"):
            with self.subTest(screen):
                site = self.two_wait()
                said = site.status() if screen == "status" else syzygy("doctor", "--target", site.target, "--daemon", self.daemon.grpc).out
                self.assertRegex(said, r"Waiting for ap-south\.(\n  -)? Times out at ")
                command = re.search(r"(syzygy target excuse [^#\n]*)", said)
                assert command is not None, said
                run = typed(command[1])
                self.assertEqual(run.code, 0, (command[1], run))
                self.finished(site)

    def test_each_screen_warns_before_a_region_is_skipped_for_a_drop(self) -> None:
        site = self.site(m0001_users=USERS)
        self.assertEqual(site.together(), [0, 0, 0], site.said())
        site.write(m0002_drop="DROP TABLE users;")
        site.start(*site.migrate("eu-west"), name="waits-eu-west")
        site.until("1 of 3 here")
        log = syzygy(*site.migrate("us-east", "--timeout", f"{2 * SLOWNESS}s")).err
        doctor = syzygy("doctor", "--target", site.target, "--daemon", self.daemon.grpc).out
        for said in (log, site.status(), doctor):
            (offer,) = [line for line in said.splitlines() if "target excuse" in line]  # none for us-east, which came
            self.assertIn("Migration 0002 can break old code in a region that is skipped. Only if no old code runs in ap-south", offer)
        self.assertIn("us-east joined and stopped waiting", site.status())

    def test_an_offer_before_the_deployment_warns_of_the_next_stage(self) -> None:
        site = self.site(m0001_users=USERS)
        self.assertEqual(site.together(), [0, 0, 0], site.said())
        site.write(m0002_more=MORE, m0003_drop="DROP TABLE users;")
        for party in ("eu-west", "us-east"):
            site.start(*site.migrate(party, "--pre-deploy"), name=f"waits-{party}")
        site.until("2 of 3 here")
        (offer,) = [line for line in site.status().splitlines() if "target excuse" in line]
        self.assertIn("can break old code in a region that is skipped. Only if no old code runs in ap-south", offer)

    def test_a_frozen_applier_that_blocks_its_successor_requires_action(self) -> None:
        site = self.site(True, m0001_slow="-- syzygy:no-transaction\n-- syzygy:stage pre_deploy\nSELECT pg_sleep(600);")
        frozen = site.start(*site.migrate("eu-west", "--lease", LEASE, quorum=1), name="frozen")
        with self.postgres.connect("postgres") as observer:
            sleeping = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
            (pid,) = wait_until("the step runs", lambda: observer.execute(sleeping).fetchone())
            frozen.popen.send_signal(signal.SIGSTOP)
            site.start(*site.migrate("us-east", quorum=1), name="next")
            site.until(f"pg_terminate_backend({pid})")
            site.until("Action required")
            with urllib.request.urlopen(f"{self.daemon.url}/metrics", timeout=BOUND) as metrics:
                self.assertIn(f'syzygy_target_action_required{{target="{site.target}"}} 1', metrics.read().decode())
            self.site(m0001_users=USERS, target="a-quiet-target").alone()
            listed = [line.split()[0] for line in syzygy("status", "--daemon", self.daemon.grpc).out.splitlines()]
            self.assertLess(listed.index(site.target), listed.index("a-quiet-target"))
            observer.execute("SELECT pg_terminate_backend(%s)", [pid])

    def test_the_pipelines_log_says_it_too(self) -> None:
        site = self.two_wait()
        run = next(run for name, run in site.runs.items() if name.startswith("waits-"))
        wait_until("the log says why", lambda: "Waiting for ap-south" in run.output(), BOUND)
        self.assertEqual(typed(advised(run.output())[0]).code, 0, run.output())
        self.finished(site)

    def test_a_lock_is_told_on_each_screen_with_what_ends_it(self) -> None:
        for statement in ("ALTER TABLE session ADD note text;", "-- syzygy:no-transaction\nCREATE INDEX CONCURRENTLY i ON session (id);"):
            site = self.site(True, m0001_session="CREATE TABLE session (id int);")
            self.assertEqual(site.alone().code, 0)
            site.write(m0002_more=statement)
            with self.subTest(statement), contextlib.closing(self.postgres.connect(site.database.rsplit("/", 1)[1])) as forgotten:
                forgotten.execute("BEGIN; INSERT INTO session VALUES (1)")
                run = site.start(*site.migrate("eu-west", quorum=1), name="waits-eu-west")
                cause = f"eu-west is applying 0002_more (1 of 1) and is waiting for a lock held by session {forgotten.info.backend_pid} "
                site.until(cause)
                self.assertIn(cause, syzygy("doctor", "--target", site.target, "--daemon", self.daemon.grpc).out)
                command = wait_until("the log says what to type", lambda: re.findall(r": (psql .*)\n", run.output()))[0]
                self.assertEqual(typed(command.replace("DATABASE-URL", site.database)).code, 0, command)
                self.finished(site)

    def test_the_pipeline_that_takes_over_says_who_was_lost(self) -> None:
        daemon = self.enterContext(contextlib.closing(Daemon("--lease", LEASE)))
        site = self.enterContext(contextlib.closing(Site(daemon)))
        site.write(m0001_users=USERS)
        heir = site.start(*site.migrate("eu-west", quorum=2), name="eu-west")
        wait_until("the heir waits", lambda: "1 of 2 here" in heir.output())
        self.assertNotEqual(syzygy(*site.migrate("us-east", quorum=2), env={"SYZYGY_KILL_AT": "applier.before_step"}).code, 0)
        self.assertEqual(heir.wait(), 0, heir.output())
        self.assertRegex(heir.output(), "the applier was lost: .*us-east")

    def test_the_daemon_has_the_appliers_hint(self) -> None:
        table = "CREATE TABLE t (n int); INSERT INTO t VALUES (0); ALTER TABLE t ADD CONSTRAINT c CHECK (n > 0) NOT VALID;"
        site = self.site(True, m0001_table=table, m0002_validate="ALTER TABLE t VALIDATE CONSTRAINT c;")
        self.assertEqual(site.alone().code, 80)
        self.assertRegex(site.status(), "hint: The constraint remains NOT VALID .* ALTER TABLE t DROP CONSTRAINT c;")

    def test_region_after_region_the_missing_are_named_and_a_vote_ends_on_its_day(self) -> None:
        site = self.site(m0001_users=USERS)
        self.assertEqual(site.together(), [0, 0, 0], site.said())
        site.write(m0002_more=MORE, m0003_drop="DROP TABLE users;")
        self.assertEqual(site.alone("--pre-deploy").code, 0)
        self.assertIn("ap-south and us-east are missing", syzygy(*site.migrate("eu-west", "--post-deploy", "--vote")).err)
        self.assertEqual(syzygy(*site.migrate("us-east", "--pre-deploy", quorum=1)).code, 0)
        self.assertRegex(
            site.status(), r"Waiting for votes from ap-south, us-east\.(?s:.*)The first vote expires at \d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC"
        )

    def test_watching_everything_shows_the_present_at_once(self) -> None:
        site = self.two_wait()
        watch = site.start("status", "--watch", "--daemon", self.daemon.grpc, name="watch")
        wait_until("the present is there", lambda: site.target in watch.output(), BOUND)

    def test_a_duration_beyond_the_limit_names_it(self) -> None:
        run = syzygy("target", "excuse", "t", "p", "--for", "31d", "--reason", "x")
        self.assertEqual(run.code, 2)
        self.assertIn("30 days", run.err)

    def test_a_lost_command_is_resolved_as_advised(self) -> None:
        daemon = Daemon("--lease", f"{SLOWNESS}s", "--lease-unfenced", f"{SLOWNESS}s", "--lock-delay", "1s", "--kill-after", "500ms")
        self.addCleanup(daemon.close)
        site = Site(daemon)
        self.addCleanup(site.close)
        lost = site.start("exec", *site.common("ap-south", 1), "--plan-hash", "v1", "--", "sleep", "300", name="lost")
        site.until("ap-south is applying")
        lost.stop(signal.SIGKILL)
        found = site.start("exec", *site.common("us-east", 1), "--plan-hash", "v1", "--", "true", name="found")
        self.assertEqual(found.wait(BOUND), 84, site.said())
        said = syzygy("doctor", "--daemon", daemon.grpc)
        self.assertEqual(said.code, 1, said)
        for text in (said.out, site.status(), found.output()):
            self.assertIn("The outcome of the run by ap-south (host ", text)
        command = re.search(r"(syzygy resolve [^#\n]*)", said.out)
        assert command is not None, said
        resolved = typed(command[1])
        self.assertEqual(resolved.code, 0, (command[1], resolved))
        self.assertIn("SUCCEEDED", resolved.out)


class Secrets(unittest.TestCase):
    """Certificate and tokens are read again while the daemon serves."""

    def setUp(self) -> None:
        self.scratch = ScratchDirectory("secrets")
        self.addCleanup(self.scratch.close)
        self.cert, self.key, self.token = (os.path.join(self.scratch.path, name) for name in ("tls.crt", "tls.key", "token"))
        self.renew(30)
        self.tokens("first-0123456789abcdef")
        self.daemon = Daemon("--tls-cert", self.cert, "--tls-key", self.key, "--token-file", self.token)
        self.addCleanup(self.daemon.close)

    def renew(self, days: int) -> None:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", self.key, "-out", self.cert,
                        "-days", str(days), "-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1"], check=True, capture_output=True)  # fmt: skip

    def tokens(self, *tokens: str) -> None:
        with open(self.token, "w", encoding="utf-8") as file:
            file.write("\n".join(tokens) + "\n")

    def served(self, address: str) -> str:
        host, port = address.split(":")
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.set_alpn_protocols(["h2"] if address == self.daemon.grpc else ["http/1.1"])
        with socket.create_connection((host, int(port)), timeout=BOUND) as plain, context.wrap_socket(plain) as secure:
            return ssl.DER_cert_to_PEM_cert(secure.getpeercert(True) or b"").strip()

    def file(self) -> str:
        with open(self.cert, encoding="utf-8") as file:
            return file.read().strip()

    def accepts(self, token: str) -> bool:
        request = urllib.request.Request(f"{self.daemon.url}/v1/targets", headers={"Authorization": f"Bearer {token}"})
        try:
            with urllib.request.urlopen(request, timeout=BOUND, context=ssl.create_default_context(cafile=self.cert)):
                return True
        except urllib.error.HTTPError as error:
            self.assertEqual(error.code, 401)
            return False

    def test_a_renewed_certificate_is_served_by_both_ports(self) -> None:
        for address in (self.daemon.http, self.daemon.grpc):
            self.assertEqual(self.served(address), self.file())
        self.renew(5)
        for address in (self.daemon.http, self.daemon.grpc):
            wait_until(f"{address} serves the new one", lambda: self.served(address) == self.file(), BOUND)
        wait_until("the log warns of its end", lambda: "expires soon" in self.daemon.log(), BOUND)
        run = syzygy("doctor", "--daemon", self.daemon.grpc, "--ca-file", self.cert, "--token-file", self.token, "--output", "json")
        ends = [finding for finding in json.loads(run.out)["findings"] if "its certificate expires on" in finding["cause"]]
        self.assertEqual(len(ends), 1, run)

    def test_what_the_alerts_ask_for_is_served(self) -> None:
        with open(
            os.path.join(os.path.dirname(__file__), "..", "..", "..", "deploy", "prometheus", "syzygy.rules.yml"), encoding="utf-8"
        ) as file:
            asked = set(re.findall(r"\b(syzygy_[a-z_]+)", file.read()))
        request = urllib.request.Request(f"{self.daemon.url}/metrics", headers={"Authorization": "Bearer first-0123456789abcdef"})
        with urllib.request.urlopen(request, timeout=BOUND, context=ssl.create_default_context(cafile=self.cert)) as answer:
            served = set(re.findall(r"^(?:# TYPE )?(syzygy_[a-z_]+)", answer.read().decode(), re.MULTILINE))
        self.assertGreater(len(asked), 6)
        self.assertEqual(asked - served, set())

    def test_halves_of_a_pair_are_not_taken(self) -> None:
        before = self.file()
        with open(self.key, "w", encoding="utf-8") as file:
            file.write("no key\n")
        self.daemon.process.popen.send_signal(signal.SIGHUP)
        wait_until("it says so", lambda: "keeping the previous certificate" in self.daemon.log(), BOUND)
        self.assertEqual(self.served(self.daemon.http), before)

    def test_two_tokens_are_valid_while_one_replaces_the_other(self) -> None:
        first, second = "first-0123456789abcdef", "second-0123456789abcdef"
        self.assertFalse(self.accepts(second))
        self.tokens(second, first)
        self.daemon.process.popen.send_signal(signal.SIGHUP)
        wait_until("both are valid", lambda: self.accepts(second), BOUND)
        self.assertTrue(self.accepts(first))
        self.assertEqual(syzygy("status", "--daemon", self.daemon.grpc, "--ca-file", self.cert, "--token-file", self.token).code, 0)
        self.tokens(second)
        wait_until("the first is over", lambda: not self.accepts(first), BOUND)
        self.assertTrue(self.accepts(second))


if __name__ == "__main__":
    unittest.main()
