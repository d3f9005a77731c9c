"""Rounds of `manage.py migrate` in which a migration fails, or a process is killed, stopped or blocked."""

import os
import re
import signal
import subprocess
import sys
import time

from ..support.daemon import Daemon
from ..support.processes import Process, wait_until
from .rounds import RoundsCase
from .shop import FILL, HOLD, INITIAL, PARTIES, STEPS, Shop


class FailuresTest(RoundsCase):
    def test_the_applier_is_killed_and_its_statement_goes_on_in_the_server(self) -> None:
        shop = self.shop()
        clusters = shop.together(SHOP_SQL=HOLD)
        dead = shop.applier(clusters)
        clusters.pop(dead).stop(signal.SIGKILL)
        shop.release()
        wait_until("another takes over", lambda: any("elected: this process applies" in process.output() for process in clusters.values()))
        self.ended(shop, clusters)
        self.assertEqual(shop.recorded(), list(STEPS))
        self.assertEqual(shop.fills(), 1)
        self.assertNotIn("Applying shop.0001_initial", "".join(process.output() for process in clusters.values()), "it goes on at step 2")

    def test_the_applier_gets_sigterm(self) -> None:
        self.daemon = Daemon("--lease", "5m", "--lock-delay", "1s", "--kill-after", "500ms")  # the takeover must not wait for the lease
        self.addCleanup(self.daemon.close)
        for before in ((), ("unshare", "--pid", "--fork", "--kill-child", *([] if os.getuid() == 0 else ["--user", "--map-root-user"]))):
            with self.subTest(as_process_1=bool(before)):
                shop = self.shop()
                clusters = shop.together(SHOP_SQL=HOLD, before=before)
                gone = clusters.pop(shop.applier(clusters))
                os.kill(self.python_of(gone), signal.SIGTERM)
                self.assertEqual(gone.wait(), 143, gone.output())
                shop.release()
                wait_until(
                    "another takes over", lambda: any("elected: this process applies" in process.output() for process in clusters.values())
                )
                self.assertNotIn("Traceback", gone.output())
                self.ended(shop, clusters)
                self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def python_of(self, process: Process) -> int:
        """The process itself, or the one that unshare has begun."""
        pid = process.popen.pid
        with open(f"/proc/{pid}/comm") as file:
            if file.read().strip() != "unshare":
                return pid
        with open(f"/proc/{pid}/task/{pid}/children") as file:
            return int(file.read().split()[0])

    def test_an_operator_severs_a_running_round(self) -> None:
        shop = self.shop()
        clusters = shop.together(SHOP_SQL="SELECT pg_sleep(3600)")
        shop.applier(clusters)
        sever = [os.environ["SYZYGY"], "sever", "--target", shop.target, "--daemon", self.daemon.grpc, "--reason", "wrong image"]
        subprocess.run(sever, check=True, capture_output=True, timeout=60)
        self.ended(shop, clusters, 83)
        for process in clusters.values():
            self.assertIn("wrong image", process.output())
        self.assertEqual(shop.recorded(), ["0001_initial"])
        self.assertEqual(shop.fills(), 0)

    def test_who_waits_leaves_at_once_on_sigterm(self) -> None:
        shop = self.shop()
        waiting = shop.together(parties=PARTIES[:2])
        shop.waits(waiting["eu-west"], "2 of 3 here")
        waiting["us-east"].popen.send_signal(signal.SIGTERM)
        self.assertEqual(waiting["us-east"].wait(), 143)
        shop.waits(waiting["eu-west"], "1 of 3 here: eu-west")

    def test_a_failure_is_told_with_its_migration_and_reason_and_the_next_attempt_succeeds(self) -> None:
        shop = self.shop()
        clusters = shop.together(SHOP_SQL="SELECT 1 / 0")
        codes = sorted(process.wait() for process in clusters.values())
        self.assertEqual(codes, [1, 80, 80], shop.said())
        for process in clusters.values():
            if process.wait() == 80:
                self.assertRegex(process.output(), r"failed in [a-z-]+ at step shop\.0002_fill: .*division by zero")
                self.assertNotIn("Traceback", process.output())
        self.assertEqual(shop.recorded(), ["0001_initial"])
        self.ended(shop, shop.together())
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_a_pod_restarts_before_during_and_after(self) -> None:
        shop = self.shop()
        for _ in range(2):  # before: it counts once
            pod = shop.migrate("eu-west")
            shop.waits(pod, "1 of 3 here: eu-west")
            pod.stop(signal.SIGKILL)
        clusters = shop.together(SHOP_SQL=HOLD)
        applier = shop.applier(clusters)
        waiting = next(party for party in PARTIES if party != applier)
        clusters.pop(waiting).stop(signal.SIGKILL)
        again = shop.migrate(waiting)
        shop.waits(again, "step 2 of 4")
        shop.release()
        self.ended(shop, [*clusters.values(), again, shop.migrate(waiting)])
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_who_waits_outlives_its_idle_connection(self) -> None:
        """Of two who have lost theirs one takes over, and one hears of it."""
        shop = self.shop()
        clusters = shop.together(SHOP_SQL="SELECT pg_sleep(60) FROM syzygy.fence WHERE token = 1")
        applier = clusters.pop(shop.applier(clusters))
        for process in clusters.values():
            shop.waits(process, "step 2 of 4")
        shop.query("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle'")
        applier.stop(signal.SIGTERM)
        self.ended(shop, clusters)
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_the_daemon_is_killed_while_they_wait_and_while_one_applies(self) -> None:
        daemon = Daemon()
        self.addCleanup(daemon.close)
        shop = Shop(daemon, self.postgres)
        self.addCleanup(shop.close)
        clusters = shop.together(parties=PARTIES[:2], SHOP_SQL=HOLD)
        for process in clusters.values():
            shop.waits(process, "2 of 3 here")
        daemon.kill()
        daemon.start()
        clusters.update(shop.together(parties=PARTIES[2:], SHOP_SQL=HOLD))
        shop.applier(clusters)
        daemon.kill()
        time.sleep(0.5)  # it stays away for a while: what is tested
        daemon.start()
        shop.release()
        self.ended(shop, clusters)
        self.assertEqual((shop.recorded(), shop.fills()), (list(STEPS), 1))

    def test_outside_a_transaction_killed(self) -> None:
        """The outcome is unknown, so the migration is neither repeated nor reported as applied until an operator decides."""
        shop = self.shop({"0001_initial": INITIAL, "0002_fill!": FILL})
        clusters = shop.together(SHOP_SQL=HOLD)
        clusters.pop(shop.applier(clusters)).stop(signal.SIGKILL)
        shop.release()
        self.ended(shop, clusters, 84)
        self.assertIn("shop.0002_fill", clusters.popitem()[1].output())
        self.ended(shop, shop.together(), 84)
        alone = shop.migrate("eu-west", quorum=0)
        self.assertEqual(alone.wait(), 84, alone.output())
        self.assertEqual((shop.recorded(), shop.fills()), (["0001_initial"], 1))
        # What the message advises works as it is printed.
        self.assertIn("manage.py migrate --fake shop 0002_fill", alone.output())
        self.assertEqual(shop.migrate("eu-west", "--fake", "shop", "0002_fill", quorum=0).wait(), 0, shop.said())
        resolve = subprocess.run(
            [os.environ["SYZYGY"], "resolve", "--target", shop.target, "--daemon", self.daemon.grpc, "--reason", "looked: the row is there", "--as", "succeeded",
             "--attest-stopped", "--database", f"postgresql://postgres@127.0.0.1:{self.postgres.port}/{shop.database}"],
            capture_output=True, text=True, timeout=60,
        )  # fmt: skip
        self.assertEqual(resolve.returncode, 0, resolve.stdout + resolve.stderr)
        self.ended(shop, shop.together())
        self.assertEqual((shop.recorded(), shop.fills()), (["0001_initial", "0002_fill"], 1))

    def test_outside_a_transaction_resolved_as_the_round_advises(self) -> None:
        shop = self.shop({"0001_initial": INITIAL, "0002_fill!": FILL, "0003_size": STEPS["0003_size"]})
        clusters = shop.together(SHOP_SQL=HOLD)
        clusters.pop(shop.applier(clusters)).stop(signal.SIGKILL)
        shop.release()
        self.ended(shop, clusters, 84)
        (advice,) = re.findall(r"If it is complete: +python (.*)", clusters.popitem()[1].output())
        subprocess.run(
            [sys.executable, *advice.split()], cwd=shop.scratch.path, env=shop.environment("eu-west"), check=True, capture_output=True
        )
        self.ended(shop, shop.together())
        self.assertEqual((shop.recorded(), shop.fills()), (["0001_initial", "0002_fill", "0003_size"], 1))

    def test_status_advises_the_command_of_django(self) -> None:
        shop = self.shop({"0001_initial": INITIAL, "0002_fill!": FILL})
        clusters = shop.together(SHOP_SQL=HOLD)
        clusters.pop(shop.applier(clusters)).stop(signal.SIGKILL)
        shop.release()
        self.ended(shop, clusters, 84)
        status = [os.environ["SYZYGY"], "status", "--target", shop.target, "--daemon", self.daemon.grpc]
        (advice,) = re.findall(r"python (manage.py \w+)", subprocess.run(status, capture_output=True, text=True, timeout=60).stdout)
        shown = subprocess.run(
            [sys.executable, *advice.split()], cwd=shop.scratch.path, env=shop.environment("eu-west"), capture_output=True, text=True
        )
        self.assertIn("syzygyresolve shop.0002_fill --as succeeded", shown.stderr)

    def test_the_program_does_not_record_a_migration_that_django_would_repeat(self) -> None:
        shop = self.shop({"0001_initial": INITIAL, "0002_fill!": FILL})
        clusters = shop.together(SHOP_SQL=HOLD)
        clusters.pop(shop.applier(clusters)).stop(signal.SIGKILL)
        shop.release()
        self.ended(shop, clusters, 84)
        resolve = subprocess.run(
            [os.environ["SYZYGY"], "resolve", "--target", shop.target, "--daemon", self.daemon.grpc, "--reason", "the row is there",
             "--as", "succeeded", "--attest-stopped", "--database", f"postgresql://postgres@127.0.0.1:{self.postgres.port}/{shop.database}"],
            capture_output=True, text=True, timeout=60,
        )  # fmt: skip
        self.assertEqual(resolve.returncode, 2, resolve.stderr)
        (advice,) = re.findall(r"instead, run: python (.*)", resolve.stderr)
        subprocess.run(
            [sys.executable, *advice.split()], cwd=shop.scratch.path, env=shop.environment("eu-west"), check=True, capture_output=True
        )
        self.ended(shop, shop.together())
        self.assertEqual((shop.recorded(), shop.fills()), (["0001_initial", "0002_fill"], 1))

    def test_outside_a_transaction_stopped(self) -> None:
        """A pod that is evicted and starts again does not run the first half a second time, until an operator allows it."""
        shop = self.shop({"0001_initial": INITIAL, "0002_fill!": FILL})
        clusters = shop.together(SHOP_SQL="SELECT pg_sleep(60)")
        clusters.pop(shop.applier(clusters)).stop(signal.SIGTERM)
        self.ended(shop, [shop.migrate("eu-west", quorum=0), *clusters.values()], 84)
        self.assertEqual(shop.fills(), 1)
        url = f"postgresql://postgres@127.0.0.1:{self.postgres.port}/{shop.database}"
        repair = [os.environ["SYZYGY"], "history", "repair", "shop.0002_fill", "--database", url, "--reason", "it may run again"]
        subprocess.run(repair, check=True, stdout=subprocess.DEVNULL, timeout=60)
        self.ended(shop, [shop.migrate("eu-west", quorum=0)])

    def test_a_stale_applier_that_comes_back_changes_nothing(self) -> None:
        shop = self.shop()
        clusters = shop.together(SHOP_SQL=HOLD, SYZYGY_ON_BLOCKED="terminate")
        stale = clusters.pop(shop.applier(clusters))
        stale.popen.send_signal(signal.SIGSTOP)
        shop.release()
        self.ended(shop, clusters)
        before = shop.recorded()
        stale.popen.send_signal(signal.SIGCONT)
        self.assertEqual(stale.wait(), 0, stale.output())  # it hears what became of the round
        self.assertEqual((shop.recorded(), shop.fills()), (before, 1))
        self.assertEqual(before, list(STEPS))
