"""A store that stands still, or takes no writes: what pipelines, /readyz, /metrics and doctor say, and that all goes on afterwards."""

import os
import re
import shutil
import signal
import subprocess
import unittest
import urllib.error
import urllib.request
from typing import Any, List, Optional, Tuple

from ..support.daemon import Daemon
from ..support.postgres import SUPERUSER, Postgres
from ..support.processes import BOUND, Process, wait_until
from ..support.redis import Redis
from ..support.site import LEASE, PARTIES, Ended, Site, nobody, syzygy

USERS = "CREATE TABLE users (id int);"


def get(daemon: Daemon, path: str) -> Tuple[int, str]:
    try:
        with urllib.request.urlopen(daemon.url + path, timeout=30) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


class Trouble:
    store: Any
    url: str
    unanswered: str  # what is said of a store that stands still
    refusing: str  # and of one that takes no writes

    def setUp(self) -> None:
        self.make()
        self.addCleanup(self.store.close)  # type: ignore[attr-defined]
        self.daemon = Daemon("--lease", LEASE, store=self.url)
        self.addCleanup(self.daemon.close)  # type: ignore[attr-defined]
        self.site = Site(self.daemon)
        self.addCleanup(self.site.close)  # type: ignore[attr-defined]
        self.site.write(m0001_users=USERS)
        self.site.start(*self.site.migrate(PARTIES[0]), name=PARTIES[0])
        self.site.until("1 of 3 here")

    def make(self) -> None:
        raise NotImplementedError

    def stop_still(self) -> List[int]:
        """Stops its processes, and says which."""
        raise NotImplementedError

    def refuse_writes(self, on: bool) -> None:
        raise NotImplementedError

    def join(self) -> Ended:
        return syzygy(*self.site.migrate(PARTIES[1], "--timeout", "3s"))

    def start_to_wait(self, party: str, daemons: str = "") -> Process:
        """Returns once the run has said that it waits for the store."""
        command = self.site.migrate(party, "--connect-timeout", "2s")
        run = self.site.start(*(daemons if daemons and word == self.daemon.grpc else word for word in command), name=party)
        wait_until("the run waits for the store", lambda: "this command resumes when the store recovers" in run.output(), BOUND)
        return run

    def outlast_connect_timeout(self, run: Process) -> None:
        assert isinstance(self, unittest.TestCase)
        timed_out = self.join()  # its --timeout is longer than the run's --connect-timeout
        self.assertIn(timed_out.code, (69, 75), timed_out.err)
        self.assertRegex(timed_out.err, "timed out after 3.*the daemon is up, but the store")
        self.assertTrue(run.running(), run.output())

    def doctor(self) -> Ended:
        return syzygy(
            "doctor",
            *self.site.common(PARTIES[1], quorum=None),
            "--database",
            self.site.database,
            "--dir",
            self.site.dir,
            "--connect-timeout",
            "3s",
        )

    def until_not_ready(self, why: str, daemon: Optional[Daemon] = None) -> None:
        """And the very answer that says so says why."""
        assert isinstance(self, unittest.TestCase)

        def refusal() -> str:
            status, said = get(daemon or self.daemon, "/readyz")
            return said if status == 503 else ""

        self.assertRegex(wait_until("the daemon is not ready", refusal, BOUND), why)

    def all_goes_on(self) -> None:
        assert isinstance(self, unittest.TestCase)
        wait_until("the daemon is ready again", lambda: get(self.daemon, "/readyz")[0] == 200, BOUND)
        for party in PARTIES[len(self.site.runs) :]:
            self.site.start(*self.site.migrate(party), name=party)
        self.assertEqual([run.wait(BOUND) for run in self.site.runs.values()], [0, 0, 0], self.site.said())
        self.assertEqual(self.site.said().count("elected: this process applies"), 1, self.site.said())

    def test_it_stands_still(self) -> None:
        assert isinstance(self, unittest.TestCase)
        stopped = self.stop_still()
        try:
            self.until_not_ready(self.unanswered)
            self.assertEqual(get(self.daemon, "/livez")[0], 200, "nobody should restart a daemon for its store")
            metrics = get(self.daemon, "/metrics")[1]
            self.assertIn("syzygy_ready 0", metrics)
            self.assertRegex(metrics, r"(?m)^syzygy_store_errors_total [1-9]")
            joined = self.join()
            self.assertEqual(joined.code, 69, joined.err)
            self.assertIn("store cannot be reached", joined.err)
            waiting = self.site.runs[f"{PARTIES[0]}-0"]
            wait_until("who waits blames the store", lambda: "the daemon is up, but the store cannot be reached" in waiting.output())
            doctor = self.doctor()
            self.assertNotEqual(doctor.code, 0)
            self.assertRegex(
                doctor.out + doctor.err, "the daemon is up, but its store is unavailable: .*" + self.unanswered + "|no answer in time"
            )
            self.assertTrue(self.site.runs[f"{PARTIES[0]}-0"].running(), "who waits goes on waiting")
        finally:
            for process in reversed(stopped):
                os.kill(process, signal.SIGCONT)
        self.all_goes_on()

    def test_an_instance_starts_without_it(self) -> None:
        assert isinstance(self, unittest.TestCase)
        self.all_goes_on()
        site = self.site
        where = ("--target", site.target, "--daemon", self.daemon.grpc, "--release", "v1", "--dir", site.dir, "--database", site.database)
        stopped = self.stop_still()
        try:
            for started in (syzygy("wait", *where), syzygy("run", *where, "--party", PARTIES[0], "--", "true")):
                self.assertEqual(started.code, 0, started.err)
        finally:
            for process in reversed(stopped):
                os.kill(process, signal.SIGCONT)

    def test_it_takes_no_writes(self) -> None:
        assert isinstance(self, unittest.TestCase)
        self.refuse_writes(True)
        waiting = self.start_to_wait(PARTIES[1])
        self.outlast_connect_timeout(waiting)
        self.assertRegex(waiting.output(), self.refusing)
        wait_until("the daemon is not ready", lambda: get(self.daemon, "/readyz")[0] == 503, BOUND)
        self.assertRegex(get(self.daemon, "/readyz")[1], self.refusing)
        status = ("status", "--target", self.site.target, "--daemon", self.daemon.grpc)
        wait_until("status warns", lambda: "until the daemon's store recovers" in syzygy(*status).err)
        self.assertTrue(self.site.runs[f"{PARTIES[0]}-0"].running(), "who waits goes on waiting")
        self.refuse_writes(False)
        self.all_goes_on()


class RedisInTrouble(Trouble, unittest.TestCase):
    unanswered = "is not responding"
    refusing = "min-replicas-to-write"

    def make(self) -> None:
        self.store = Redis()
        self.url = self.store.url + "?timeout=1s"

    def stop_still(self) -> List[int]:
        os.kill(self.store.process.popen.pid, signal.SIGSTOP)
        return [self.store.process.popen.pid]

    def refuse_writes(self, on: bool) -> None:
        self.assertIn("+OK", self.store.ask("CONFIG", "SET", "min-replicas-to-write", "1" if on else "0"))

    def test_it_is_full(self) -> None:
        self.assertIn("+OK", self.store.ask("CONFIG", "SET", "maxmemory", "1"))
        waiting = self.start_to_wait(PARTIES[1], f"{nobody()},{self.daemon.grpc}")
        self.outlast_connect_timeout(waiting)
        self.assertRegex(waiting.output(), "maxmemory|memory")
        self.assertIn("+OK", self.store.ask("CONFIG", "SET", "maxmemory", "0"))
        self.all_goes_on()

    def test_with_nothing_pending_a_run_does_not_wait_for_it(self) -> None:
        self.all_goes_on()
        self.assertIn("+OK", self.store.ask("CONFIG", "SET", "maxmemory", "1"))
        run = syzygy(*self.site.migrate(PARTIES[0]))
        self.assertEqual(run.code, 0, run.err)

    def test_a_run_stops_waiting_once_the_daemon_is_gone_too(self) -> None:
        self.refuse_writes(True)
        waiting = self.start_to_wait(PARTIES[1])
        self.daemon.kill()
        self.assertEqual(waiting.wait(BOUND), 69, waiting.output())
        self.assertIn("No daemon answered", waiting.output())

    def test_a_vote_for_a_target_that_the_daemon_has_not_loaded_waits(self) -> None:
        site = Site(self.daemon)
        self.addCleanup(site.close)
        site.write(m0001_users="-- syzygy:stage post_deploy\n" + USERS)
        (stopped,) = self.stop_still()
        try:
            self.until_not_ready(self.unanswered)
            flags = ("--regions", "eu", "--release", "v1", "--post-deploy", "--deployed", "--connect-timeout", "2s")
            run = site.start(*site.migrate("eu", *flags, quorum=None), name="eu")
            wait_until("the run waits for the store", lambda: "this command resumes when the store recovers" in run.output(), BOUND)
        finally:
            os.kill(stopped, signal.SIGCONT)
        self.assertEqual(run.wait(BOUND), 0, run.output())

    def test_a_scheduled_run_with_nothing_pending_does_not_wait(self) -> None:
        self.all_goes_on()
        (stopped,) = self.stop_still()
        try:
            self.until_not_ready(self.unanswered)
            flags = ("--regions", "eu", "--release", "v1", "--post-deploy", "--connect-timeout", "2s")
            run = syzygy(*self.site.migrate("eu", *flags, quorum=None))
        finally:
            os.kill(stopped, signal.SIGCONT)
        self.assertEqual(run.code, 69, run.err)

    def test_it_is_emptied(self) -> None:
        """What is gone comes back with the pipelines: they gather anew, and the fence knows what was applied."""
        self.assertIn("+OK", self.store.ask("FLUSHALL"))
        self.all_goes_on()


class PostgresInTrouble(Trouble, unittest.TestCase):
    unanswered = "cannot be reached"
    refusing = "does not accept writes|is set to read-only|The store must be writable"

    def make(self) -> None:
        self.store = Postgres()
        self.url = self.store.url + "?timeout=1"

    def stop_still(self) -> List[int]:
        os.kill(self.store.pid, signal.SIGSTOP)  # first: then none of the others begins, or is forgotten
        children = subprocess.run(["pgrep", "-P", str(self.store.pid)], capture_output=True, text=True, check=True).stdout.split()
        for child in children:
            os.kill(int(child), signal.SIGSTOP)
        return [self.store.pid, *map(int, children)]

    def refuse_writes(self, on: bool) -> None:
        with self.store.connect("postgres", SUPERUSER) as connection:
            connection.execute("SET default_transaction_read_only = off")
            connection.execute(f"ALTER SYSTEM SET default_transaction_read_only = {'on' if on else 'off'}".encode())
            connection.execute("SELECT pg_reload_conf()")
        # It reads its settings when it comes to that; then all its sessions have been told, too.
        wait_until("it has heard of that", lambda: self.takes_no_writes() == on)

    def takes_no_writes(self) -> bool:
        with self.store.connect("postgres") as connection:
            return connection.execute("SHOW default_transaction_read_only").fetchone() == ("on",)

    def test_a_daemon_with_nothing_to_do_says_so_too(self) -> None:
        idle = Daemon(store=self.store.url + "?schema=another")
        self.addCleanup(idle.close)
        self.assertEqual(get(idle, "/readyz")[0], 200)
        self.refuse_writes(True)
        self.until_not_ready(self.refusing, idle)
        self.assertIn("syzygy_ready 0", get(idle, "/metrics")[1])
        self.refuse_writes(False)
        wait_until("the idle daemon is ready again", lambda: get(idle, "/readyz")[0] == 200, BOUND)

    def test_its_server_comes_back_as_a_replica(self) -> None:
        """As after a failover in which the address still leads to the old primary: everything can be read, and nothing written."""
        standby = os.path.join(self.store.data, "standby.signal")
        self.store.kill()
        with open(standby, "w", encoding="ascii"):
            pass
        os.chmod(standby, 0o644)
        if os.getuid() == 0:
            shutil.chown(standby, "postgres", "postgres")
        self.store.start()
        wait_until("the daemon says why it is not ready", lambda: re.search(self.refusing, get(self.daemon, "/readyz")[1]), BOUND)
        joined = self.join()
        self.assertIn(joined.code, (69, 75), joined.err)
        self.store.administer("SELECT pg_promote()")
        self.all_goes_on()

    def test_it_is_dropped(self) -> None:
        """A daemon that runs does not make another one in its place; one that starts does, and what waits gathers anew."""
        with self.store.connect("postgres") as connection:
            connection.execute("DROP SCHEMA syzygy CASCADE")
        self.until_not_ready("The store's schema is missing")
        self.daemon.kill()
        self.daemon.start()
        self.all_goes_on()


if __name__ == "__main__":
    unittest.main()
