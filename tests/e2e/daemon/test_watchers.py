"""Watchers learn of a lost store, an unsafe setting and a revoked token without asking, and `status --watch` says when it is stale."""

import contextlib
import json
import os
import signal
import unittest
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from ..dashboard.api import Api, new_request
from ..support.daemon import Daemon, get_json
from ..support.processes import BOUND, Process, ScratchDirectory, wait_until
from ..support.redis import Redis
from ..support.site import syzygy
from ..support.token_file import TokenFile


class WatcherTest(unittest.TestCase):
    def start(self, *flags):
        self.redis = self.enterContext(contextlib.closing(Redis()))
        self.daemon = self.enterContext(contextlib.closing(Daemon(*flags, store=self.redis.url)))
        self.api = Api(self.daemon.url)

    def watch(self, *flags):
        log = os.path.join(self.enterContext(contextlib.closing(ScratchDirectory("watch"))).path, "log")
        process = Process([os.environ["SYZYGY"], "status", "--watch", "--daemon", self.daemon.grpc, *flags], log)
        self.addCleanup(process.stop, signal.SIGKILL)
        return process

    def prints(self, watch, *texts):
        """In this order."""

        def has_all():
            rest = watch.output()
            return all(text in rest and (rest := rest[rest.index(text) + len(text) :]) is not None for text in texts)

        try:
            wait_until(f"the watch prints {texts}", has_all)
        except AssertionError as error:
            raise AssertionError(f"{error}:\n{watch.output()}") from None

    def open(self, path, token=""):
        request = urllib.request.Request(self.daemon.url + path, headers={"Authorization": f"Bearer {token}"} if token else {})
        return self.enterContext(urllib.request.urlopen(request, timeout=BOUND))


def events(stream):
    return (json.loads(line.removeprefix(b"data:")) for line in stream if line.startswith(b"data:"))


class Store(WatcherTest):
    def setUp(self):
        self.start()
        self.api.run_alone("orders", "0001")

    def test_an_emptied_store_is_noticed_without_a_request(self):
        names = {f"other-{number}" for number in range(12)}  # so that every thread of the engine has one
        for name in names:
            self.api.run_alone(name, "0001")
        self.api.set_gate("never-migrated", pause=True)
        names |= {"orders", "never-migrated"}
        stream = events(self.open("/v1/watch"))
        self.redis.ask("FLUSHALL")
        while names:
            target = next(stream)["target"]
            if target.get("storeLost"):
                self.assertTrue(target["paused"])  # by the daemon, as a precaution
                names.discard(target["name"])

    def test_an_archived_target_does_not_return_after_a_loss(self):
        self.api.post("/v1/targets/orders/set", {"request": new_request(), "actor": "Ada", "reason": "retired", "archive": True})
        stream = events(self.open("/v1/watch"))
        self.redis.ask("FLUSHALL")
        self.assertEqual(next(event["target"]["name"] for event in stream if "gone" in event["target"]), "orders")
        self.assertNotIn("targets", get_json(f"{self.daemon.url}/v1/targets"))

    def test_heartbeats_come_only_on_request_and_say_when_to_reload(self):
        for path in ("/v1/watch", "/v1/targets/orders/watch"):
            with self.subTest(path):
                beats = (event["heartbeat"] for event in events(self.open(f"{path}?heartbeats=true")) if "heartbeat" in event)
                self.assertTrue(next(beats)["reload"])
                next(beat for beat in beats if "reload" not in beat)
                self.redis.kill()
                next(beat for beat in beats if "notReady" in beat)
                self.redis.start()
                self.assertTrue(next(beat for beat in beats if "notReady" not in beat)["reload"])
        with self.assertRaises(urllib.error.HTTPError) as refused:
            self.open("/v1/watch?heartbeats=1s")
        self.assertEqual(json.load(refused.exception)["reason"], "FLAG_INVALID")

    def test_a_later_change_to_an_evicting_policy_is_a_warning(self):
        watch = self.watch()
        self.prints(watch, "SUCCEEDED")
        self.redis.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        warning = "maxmemory-policy allkeys-lru"
        self.prints(watch, warning)
        wait_until("it is logged", lambda: warning in self.daemon.log())
        self.assertIn(warning, self.open("/readyz").read().decode())
        for flags in ((), ("--target", "orders")):
            self.assertIn(warning, syzygy("status", "--daemon", self.daemon.grpc, *flags).err)
        self.api.run_alone("orders", "0002")
        self.redis.ask("CONFIG", "SET", "maxmemory-policy", "volatile-lru")
        wait_until("the warning ends", lambda: "storeWarning" not in get_json(f"{self.daemon.url}/v1/targets"))

    def both_watches(self):
        watches = (self.watch(), self.watch("--target", "orders"))
        for watch in watches:
            self.prints(watch, "Applied by eu")
        return watches

    def test_status_is_stale_while_the_daemon_hangs(self):
        watches = self.both_watches()
        self.daemon.process.popen.send_signal(signal.SIGSTOP)
        self.addCleanup(self.daemon.process.popen.send_signal, signal.SIGCONT)
        for watch in watches:
            self.prints(watch, "the status is stale", "no answer in time")
        self.daemon.process.popen.send_signal(signal.SIGCONT)
        for watch in watches:
            self.prints(watch, "the status is current again")

    def test_status_is_stale_while_the_store_is_down(self):
        watches = self.both_watches()
        self.redis.kill()
        for watch in watches:
            self.prints(watch, "the status is stale; the daemon is not ready")
        self.redis.start()
        for watch in watches:
            self.prints(watch, "the status is current again")

    def test_status_reports_a_lost_target_and_its_new_revisions(self):
        everything, one = self.both_watches()
        self.api.run_alone("orders", "0002")
        self.prints(everything, "up to 0002")  # so each has read its first heartbeat, and knows the store's epoch
        self.prints(one, "-> SUCCEEDED")
        self.daemon.kill()
        self.redis.ask("FLUSHALL")
        self.daemon.start()
        self.prints(everything, "GONE")
        self.prints(one, "orders: Gone")
        self.api.run_alone("orders", "0002", "syntax error")
        for watch in (everything, one):
            self.prints(watch, "store was emptied or replaced")
            self.prints(watch, "FAILED")

    def test_status_reports_a_backfill_that_fails(self):
        watches = self.both_watches()
        backfill = {"id": "0001", "table": "orders", "background": True, "state": "STATE_FAILED", "reason": "division by zero"}
        self.api.post("/v1/targets/orders/activity", {"party": "eu", "backfills": [backfill]})
        for watch in watches:
            self.prints(watch, "BACKFILL", "division by zero")
            self.assertEqual(watch.output().count("division by zero"), 1)


class Access(WatcherTest):
    def setUp(self):
        self.tokens = self.enterContext(contextlib.closing(TokenFile()))
        self.admin, self.viewer = (self.tokens.add(role, role) for role in ("admin", "viewer"))
        self.start("--token-file", self.tokens.path)
        self.api = Api(self.daemon.url, self.admin)
        for target in ("orders", "billing"):
            self.api.run_alone(target, "0001")

    def watch_as(self, name, *flags):
        watch = self.watch("--token-file", self.tokens.client_file(name), *flags)
        self.prints(watch, "Applied by eu")
        return watch

    def status_of_long_poll(self):
        try:
            return self.open("/v1/targets/orders?revision=1000&wait=20s", self.viewer).status
        except urllib.error.HTTPError as error:
            return error.code

    def test_a_removed_token_ends_its_watches_and_no_others(self):
        streams = [self.open(path, self.viewer) for path in ("/v1/watch", "/v1/targets/orders/watch")]
        watches = [self.watch_as("viewer"), self.watch_as("viewer", "--target", "orders")]
        other_stream, other_watch = self.open("/v1/watch", self.admin), self.watch_as("admin")
        long_poll = self.enterContext(ThreadPoolExecutor()).submit(self.status_of_long_poll)
        wait_until("the request waits", lambda: self.api.metric("syzygy_http_parked_requests") == 1)
        self.tokens.remove("viewer")
        self.assertEqual(long_poll.result(), 401)
        for stream in streams:
            stream.read()  # to its end
        for watch in watches:
            self.assertEqual(watch.wait(), 77, watch.output())
            self.assertIn("revoked", watch.output())
        self.api.run_alone("payroll", "0001")
        self.assertEqual(next(events(other_stream))["target"]["name"], "payroll")
        self.prints(other_watch, "payroll")
        self.assertNotIn("stale", other_watch.output())

    def test_a_token_that_loses_a_target_keeps_only_the_others(self):
        stream = self.open("/v1/watch", self.viewer)
        everything, lost, kept = (self.watch_as("viewer", *flags) for flags in ((), ("--target", "orders"), ("--target", "billing")))
        self.tokens.set_targets("viewer", "billing")
        stream.read()
        self.assertEqual(lost.wait(), 77, lost.output())
        self.prints(everything, "GONE")
        for target in ("orders", "billing"):
            self.api.run_alone(target, f"0002_{target}")
        for watch in (everything, kept):
            self.prints(watch, "0002_billing" if watch is everything else "SUCCEEDED")
            self.assertNotIn("0002_orders", watch.output())


if __name__ == "__main__":
    unittest.main()
