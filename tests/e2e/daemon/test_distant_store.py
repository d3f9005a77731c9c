"""A list costs a few round trips to a shared store, however many records it has."""

import json
import unittest
import urllib.request
from contextlib import closing

from ..support.daemon import Daemon
from ..support.postgres import Postgres
from ..support.processes import BOUND
from ..support.redis import Redis
from ..support.relay import Relay
from ..support.site import syzygy

TARGETS = 150  # more than one batch


def join(daemon, target):
    step = {"id": "0001", "direction": "DIRECTION_UP", "stage": "STAGE_PRE_DEPLOY", "content": "0" * 64}
    body = {
        "request": {"incarnation": "eu-1", "sequence": 1},
        "party": "eu",
        "quorum": {"parties": 3},
        "lease": "300s",
        "plan": {"stage": "STAGE_PRE_DEPLOY", "opaque": True, "steps": [step]},
    }
    request = urllib.request.Request(
        f"{daemon.url}/v1/targets/{target}/join", json.dumps(body).encode(), {"Content-Type": "application/json"}
    )
    urllib.request.urlopen(request, timeout=BOUND).close()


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
                    join(daemon, name)
                chunks.clear()
                listed = syzygy("status", "--daemon", daemon.grpc)
                requests = sum(chunk.is_request for chunk in chunks)
                self.assertEqual([line.split()[0] for line in listed.out.splitlines() if line.startswith("target-")], names)
                self.assertLess(requests, TARGETS / 3)  # the daemon also polls meanwhile


if __name__ == "__main__":
    unittest.main()
