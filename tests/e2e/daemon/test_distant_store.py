"""A start and a list cost a few round trips to a shared store, however many records it has."""

import re
import threading
import time
import unittest
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from ..support.daemon import Daemon, join_alone, post_json
from ..support.postgres import Postgres
from ..support.processes import wait_until
from ..support.redis import Redis
from ..support.relay import Relay
from ..support.site import syzygy

TARGETS = 150  # more than one batch
PROBE_SECONDS = 3  # within which doctor expects a daemon to answer


def create_idle_targets(daemon):
    pin = {"request": {"incarnation": "ci", "sequence": 1}, "pin": {"quorum": {"parties": 1}}, "actor": "ci", "reason": "a preview"}
    for number in range(TARGETS):
        post_json(f"{daemon.url}/v1/targets/target-{number}/set", pin)


def http_status(url):
    try:
        with urllib.request.urlopen(url, timeout=60) as answer:
            return answer.status
    except urllib.error.HTTPError as refusal:
        return refusal.code


def open_connections(daemon):
    with urllib.request.urlopen(f"{daemon.url}/metrics", timeout=60) as answer:
        return int(re.search(rb"^syzygy_connections (\d+)", answer.read(), re.M)[1])


class DistantStore(unittest.TestCase):
    def test_status_does_not_ask_for_each_target(self):
        names = [f"target-{number:03}" for number in range(TARGETS)]
        for server in (Redis, Postgres):
            chunks = []
            with (
                self.subTest(server.__name__),
                closing(server()) as store,
                closing(Relay(store.port, observer=chunks.append)) as relay,
                closing(Daemon(store=store.url.replace(f":{store.port}", f":{relay.port}"))) as daemon,
            ):
                for name in names:
                    join_alone(daemon.url, name)
                chunks.clear()
                listed = syzygy("status", "--daemon", daemon.grpc)
                requests = sum(chunk.is_request for chunk in chunks)
                self.assertEqual([line.split()[0] for line in listed.out.splitlines() if line.startswith("target-")], names)
                self.assertLess(requests, TARGETS / 3)  # the daemon also polls meanwhile

    def test_doctor_does_not_take_a_slow_list_for_a_dead_daemon(self):
        def delay_whole_lists(chunk):
            if b"target-0" in chunk.data and b"target-2" in chunk.data:
                time.sleep(PROBE_SECONDS + 0.5)

        with closing(Daemon()) as daemon, closing(Relay(int(daemon.grpc.rpartition(":")[2]), observer=delay_whole_lists)) as relay:
            for number in range(3):
                join_alone(daemon.url, f"target-{number}")
            said = syzygy("doctor", "--daemon", f"127.0.0.1:{relay.port}").out
        self.assertIn("target target-2: Waiting for 2 more regions", said)

    def test_a_starting_daemon_is_live_and_does_not_ask_for_each_target(self):
        requests, may_read = [], threading.Event()

        def hold_records(chunk):
            if chunk.is_request:
                requests.append(chunk.data)
            if b"HMGET" in chunk.data and b"t/target-" in chunk.data:
                may_read.wait()

        may_read.set()
        with (
            closing(Redis()) as store,
            closing(Relay(store.port, observer=hold_records)) as relay,
            closing(Daemon(store=store.url.replace(f":{store.port}", f":{relay.port}"))) as daemon,
            ThreadPoolExecutor() as pool,
        ):
            create_idle_targets(daemon)
            daemon.kill()
            may_read.clear()
            requests.clear()
            started = pool.submit(daemon.start)
            try:
                wait_until("the daemon reads its targets", lambda: any(b"t/target-" in data for data in requests))
                answers = [http_status(f"{daemon.url}/{path}") for path in ("livez", "readyz", "v1/targets", "v1/targets/target-1")]
            finally:
                may_read.set()
            started.result()
            self.assertEqual(answers, [200, 503, 503, 503])
            self.assertLess(len(requests), TARGETS / 2)
            self.assertEqual(http_status(f"{daemon.url}/readyz"), 200)

    def test_no_list_is_refused_when_many_dashboards_connect_at_once(self):
        lists = 400
        flowing = threading.Event()
        flowing.set()
        with (
            closing(Redis()) as store,
            closing(Relay(store.port, observer=lambda _: flowing.wait())) as relay,
            closing(Daemon(store=store.url.replace(f":{store.port}", f":{relay.port}"))) as daemon,
            ThreadPoolExecutor(lists) as pool,
        ):
            join_alone(daemon.url, "orders")
            flowing.clear()
            try:
                answers = [pool.submit(http_status, f"{daemon.url}/v1/targets") for _ in range(lists)]
                wait_until("all have asked", lambda: sum(answer.done() for answer in answers) + open_connections(daemon) > lists)
            finally:
                flowing.set()
            self.assertEqual({answer.result() for answer in answers}, {200})


if __name__ == "__main__":
    unittest.main()
