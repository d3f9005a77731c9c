"""A daemon whose store has collected many idle targets, as with a preview environment for each pull request."""

import http.client
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from pathlib import Path

from figures import Bench, Failed
from servers import Daemon, Postgres, run, until

sys.path.append(str(Path(__file__).resolve().parents[2]))  # for the support of the end-to-end tests

TARGETS = 10_000
MIGRATIONS = 200
ORIGINAL = "pr-00000"
GOAL_MB = 150
ROUND_TRIP_MS = 70
GOAL_START_SECONDS = 15
DASHBOARDS, LISTED_TARGETS = 200, 300
DASHBOARD_LISTS = ("/v1/targets?pageSize=1000", "/v1/barriers?pageSize=1000", "/v1/activity?pageSize=1000")

# A record contains its target's name, which is replaced by one of the same length.
COPY_ORIGINAL = """
INSERT INTO {schema}.record
SELECT convert_to('t/' || name, 'UTF8'), epoch, counter, commit_id, revision,
       decode(replace(encode(bytes, 'hex'), encode('{original}', 'hex'), encode(convert_to(name, 'UTF8'), 'hex')), 'hex')
FROM {schema}.record, (SELECT 'pr-' || to_char(n, 'FM00000') AS name FROM generate_series(1, {copies}) n) names
WHERE key = 't/{original}'
"""


def idle_memory(bench: Bench) -> None:
    targets = bench.times(TARGETS)
    with Postgres(bench, fsync=False) as server:
        for kind in ("idle", "archived"):
            store = _fill_store(bench, server, kind, targets, MIGRATIONS)
            name = f"peak memory with {targets} {kind} targets of {MIGRATIONS} migrations, after a list"
            megabytes = bench.medians(name, {"syzygy": partial(_peak_after_list, bench, store, targets)}, ours=["syzygy"])["syzygy"]
            bench.line(name, f"{megabytes:.0f} MB", goal=f"≤ {GOAL_MB} MB", met=megabytes <= GOAL_MB)


def distant_start(bench: Bench) -> None:
    from tests.e2e.support.relay import Relay

    targets = bench.times(TARGETS)
    name = f"start with {targets} small targets, {ROUND_TRIP_MS} ms from PostgreSQL"
    with Postgres(bench, fsync=False) as server, closing(Relay(server.port, ROUND_TRIP_MS / 1000)) as relay:
        store = _fill_store(bench, server, "idle", targets, migrations=1).replace(f":{server.port}/", f":{relay.port}/")
        seconds = bench.medians(name, {"syzygy": partial(_start, bench, store)}, ours=["syzygy"])["syzygy"]
    bench.line(name, f"{seconds:.1f} s", goal=f"≤ {GOAL_START_SECONDS} s", met=seconds <= GOAL_START_SECONDS)


def dashboards(bench: Bench) -> None:
    name = f"{DASHBOARDS} dashboards connect at once, {LISTED_TARGETS} targets"
    with Postgres(bench, fsync=False) as server:
        store = _fill_store(bench, server, "idle", LISTED_TARGETS, MIGRATIONS)
        seen = bench.medians(name, {"syzygy": partial(_connect_dashboards, bench, store)}, ours=["syzygy"])["syzygy"]
    bench.line(name, f"{seen['refused']:.0f} lists refused", f"all served in {seen['seconds']:.1f} s", "none refused", seen["refused"] == 0)


def _fill_store(bench: Bench, server: Postgres, kind: str, targets: int, migrations: int) -> str:
    """Migrates one target, and copies its record. Returns the URL of the store, whose schema is named `kind`."""
    directory = bench.directory / f"{kind}-migrations"
    directory.mkdir()
    for number in range(migrations):
        (directory / f"{20260101000000 + number}_create_table_{number}.sql").write_text(
            f"CREATE TABLE t{number} (id bigint PRIMARY KEY);\n"
        )
    psql = partial(run, server.bin / "psql", "--no-psqlrc", server.url, "--command")
    psql(f"CREATE DATABASE {kind}")
    store = f"{server.url}?schema={kind}"
    with Daemon(bench, "filling", "--linger", "1s", store=store) as daemon:
        database = f"{server.url.rpartition('/')[0]}/{kind}"
        where = "--dir", directory, "--database", database, "--daemon", daemon.grpc, "--target", ORIGINAL
        run(bench.syzygy, "migrate", *where, "--quorum", 1, "--region", "eu", "--release", "v1")
        until(lambda: '"rounds"' not in (daemon.get(f"/v1/targets/{ORIGINAL}") or ""), "the round retires")
        if kind == "archived":
            run(bench.syzygy, "target", "archive", ORIGINAL, "--daemon", daemon.grpc)
    psql(COPY_ORIGINAL.format(schema=kind, original=ORIGINAL, copies=targets - 1))
    return store


def _peak_after_list(bench: Bench, store: str, targets: int) -> float:
    with Daemon(bench, "idle", store=store) as daemon:
        if run(bench.syzygy, "target", "list", "--all", "--daemon", daemon.grpc).count("\npr-") < targets - 1:
            raise Failed(f"fewer than {targets} targets were listed")
        peak = re.findall(r"VmHWM:\s+(\d+) kB", Path(f"/proc/{daemon.pid}/status").read_text())
    return int(peak[0]) / 1024


def _start(bench: Bench, store: str) -> float:
    began = time.monotonic()
    with Daemon(bench, "distant", store=store):
        return time.monotonic() - began


def _connect_dashboards(bench: Bench, store: str) -> dict[str, float]:
    """Each sends the lists with which a dashboard begins, as after a restart of the daemon."""

    def is_refused(path: str) -> bool:
        with closing(http.client.HTTPConnection(daemon.http, timeout=300)) as connection:
            connection.request("GET", path)
            answer = connection.getresponse()
            answer.read()
            return answer.status != 200

    requests = DASHBOARD_LISTS * DASHBOARDS
    with Daemon(bench, "listed", store=store) as daemon, ThreadPoolExecutor(len(requests)) as pool:
        began = time.monotonic()
        refused = sum(pool.map(is_refused, requests))
        return {"refused": refused, "seconds": time.monotonic() - began}
