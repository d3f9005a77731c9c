"""A list costs a few round trips to a shared store, however many records it has."""

import time
import unittest
from contextlib import closing

from ..support.daemon import Daemon, join_alone
from ..support.postgres import Postgres
from ..support.redis import Redis
from ..support.relay import Relay
from ..support.site import syzygy

TARGETS = 150  # more than one batch
PROBE_SECONDS = 3  # within which doctor expects a daemon to answer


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

    def test_a_starting_daemon_finds_the_format_without_asking_for_each_target(self):
        chunks = []
        with (
            closing(Redis()) as store,
            closing(Relay(store.port, observer=chunks.append)) as relay,
            closing(Daemon(store=store.url.replace(f":{store.port}", f":{relay.port}"))) as daemon,
        ):
            for number in range(TARGETS):
                join_alone(daemon.url, f"target-{number}")
            daemon.kill()
            known = max(chunk.connection for chunk in chunks)
            daemon.start()
            requests = [chunk.data for chunk in chunks if chunk.is_request and chunk.connection > known]
            before_format = next(index for index, data in enumerate(requests) if b"store/format" in data)
            self.assertLess(before_format, TARGETS / 3)


if __name__ == "__main__":
    unittest.main()
