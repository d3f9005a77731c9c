"""`syzygy status` of many targets, while the daemon's store is in another region."""

import sys
import time
from contextlib import closing
from functools import partial
from pathlib import Path

from figures import Bench, Failed
from servers import STORES, Daemon, Postgres, Redis, run

sys.path.append(str(Path(__file__).resolve().parents[2]))  # for the support of the end-to-end tests

TARGETS = 300
ROUND_TRIP_MS = 70
GOAL_SECONDS = 2


def distant_status(bench: Bench) -> None:
    targets = bench.times(TARGETS)
    for kind, server in STORES.items():
        name = f"`status` of {targets} targets, {ROUND_TRIP_MS} ms from {kind}"
        seconds = bench.medians(name, {"syzygy": partial(_status, bench, server, targets)}, ours=["syzygy"])["syzygy"]
        bench.line(name, f"{seconds:.2f} s", goal=f"≤ {GOAL_SECONDS} s", met=seconds <= GOAL_SECONDS)


def _status(bench: Bench, server: type[Redis | Postgres], targets: int) -> float:
    """Returns seconds. The daemon is started here, so that an earlier release is measured with its own."""
    from tests.e2e.support.daemon import join_alone
    from tests.e2e.support.relay import Relay

    with (
        server(bench) as store,
        closing(Relay(store.port)) as relay,
        Daemon(bench, "distant", store=store.url.replace(f":{store.port}/", f":{relay.port}/")) as daemon,
    ):
        for number in range(targets):
            join_alone(f"http://{daemon.http}", f"target-{number}")
        relay.set_round_trip(ROUND_TRIP_MS / 1000)
        began = time.monotonic()
        listed = run(bench.syzygy, "status", "--daemon", daemon.grpc, "--connect-timeout", "10m")
        seconds = time.monotonic() - began
        relay.set_round_trip(0)
    if listed.count("target-") < targets:
        raise Failed(f"status listed fewer than {targets} targets")
    return seconds
