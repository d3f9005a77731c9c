"""A list costs a few round trips to a shared store, however many records it has."""

import unittest
from contextlib import closing

from ..support.daemon import Daemon, join_alone
from ..support.postgres import Postgres
from ..support.redis import Redis
from ..support.relay import Relay
from ..support.site import syzygy

TARGETS = 150  # more than one batch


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
