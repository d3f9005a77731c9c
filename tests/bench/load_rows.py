"""What thousands of parties and instances cost the daemon and its store."""

import contextlib
import json
import resource
import subprocess
import time

from figures import Bench, Failed, ms, percentile
from servers import STORES, Daemon, Postgres, Process, Redis, environment, until


def waiters(bench: Bench, kind: str, seconds: float, kilobytes: int) -> None:
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    count = 10_000
    if hard < count + 1_000:
        count = (hard - 1_000) // 1_000 * 1_000
    if count < 1_000:
        raise Failed(f"ulimit -n is {hard}: too few descriptors")
    samples, memory = [], []
    for n in range(bench.times(5)):
        with Daemon(bench, f"waiters-{kind}-{n}") as daemon:
            daemon.get("/metrics")
            before = daemon.resident()
            address = daemon.http if kind == "http" else daemon.grpc
            with Process(bench.program("waiters_bench"), kind, address, count, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as load:
                if load.line() != "waiting":
                    raise Failed("waiters_bench failed")
                gauge = "syzygy_http_parked_requests" if kind == "http" else "syzygy_grpc_parked"
                until(lambda d=daemon, g=gauge: d.metric(g) >= count - count // 1_000, "all wait")
                daemon.settle()
                memory.append((daemon.resident() - before) / count)
                load.child.stdin.write("\n")
                load.child.stdin.flush()
                samples.append(json.loads(load.line())["released_ns"])
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
    bench.raw[f"waiters {kind}"] = {"released": samples, "bytes": memory, "waiters": count}
    name = "HTTP" if kind == "http" else "gRPC, a connection each"
    took, each = percentile(samples, 50), percentile(memory, 50)
    bench.line(
        f"{count:,} waiters released: {name}",
        ms(took),
        f"{ms(max(samples))} (worst of {len(samples)})",
        f"p50 ≤ {seconds} s",
        took <= seconds * 1e9,
    )
    bench.line(f"{count:,} waiters, memory of each: {name}", f"{each / 1000:.1f} kB", "", f"≤ {kilobytes} kB", each <= kilobytes * 1000)


def replicas(bench: Bench, stack: contextlib.ExitStack, kind: str) -> tuple[Redis | Postgres, list[Daemon]]:
    """A server of that kind, and three daemons on it."""
    store = stack.enter_context(STORES[kind](bench))
    return store, [stack.enter_context(Daemon(bench, f"replica-{n}", store=store.url)) for n in range(3)]


def contention(bench: Bench) -> None:
    for kind in STORES:
        with contextlib.ExitStack() as stack:
            _, daemons = replicas(bench, stack, kind)
            done = subprocess.run(
                [bench.program("load_bench"), "rush", ",".join(d.grpc for d in daemons), "1000", "100"],
                env=environment(),
                stdout=subprocess.PIPE,
                check=False,
            )
            if done.returncode != 0:
                raise Failed("load_bench failed")
            counts = [daemon.attempts() for daemon in daemons]
        latencies = json.loads(done.stdout)["latencies"]
        total = {bound: sum(each[bound] for each in counts) for bound in counts[0]}
        most = min(bound for bound, count in total.items() if count >= 0.99 * max(total.values()))
        bench.raw[f"contention {kind}"] = {"latencies": latencies, "attempts": {str(k): v for k, v in total.items()}}
        bench.line(
            f"1,000 parties join 100 targets at once through three daemons on {kind}: attempts at a commit",
            f"{total[1.0] / max(total.values()):.0%} at the first",
            f"p99 {most:.0f}",
            "p99 ≤ 5",
            most <= 5,
        )


def waiting(bench: Bench) -> None:
    parties, seconds = 999, 10 if bench.quick else 28  # about six periods of the heartbeats
    for kind in STORES:
        with contextlib.ExitStack() as stack:
            store, daemons = replicas(bench, stack, kind)
            load = stack.enter_context(
                Process(bench.program("load_bench"), "wait", ",".join(d.grpc for d in daemons), parties, parties, stdout=subprocess.PIPE)
            )
            if load.line() != "ready":
                raise Failed("load_bench failed")
            time.sleep(6 if bench.quick else 12)
            renewed = [sum(daemon.metric("syzygy_renewals_total") for daemon in daemons)]
            before, began = store.calls(), time.monotonic()
            time.sleep(seconds)
            calls, wall = store.calls() - before - 1, time.monotonic() - began  # one is the counting itself
            renewed.append(sum(daemon.metric("syzygy_renewals_total") for daemon in daemons))
            if load.child.poll() is not None:
                raise Failed("load_bench ended")
        rate = calls / wall
        bench.raw[f"waiting {kind}"] = {"calls_per_second": rate, "seconds": wall}
        bench.line(
            f"{parties} parties of one target wait through three daemons on {kind}: calls of the store",
            f"{rate:.1f} /s",
            f"{(renewed[1] - renewed[0]) / wall:.0f} heartbeats /s",
            "< 10 /s",
            rate < 10,
        )


def crowd(bench: Bench) -> None:
    parties = 300 if bench.quick else 999
    with Daemon(bench, "crowd") as daemon:
        done = subprocess.run(
            [bench.program("load_bench"), "crowd", daemon.grpc, str(parties)], env=environment(), stdout=subprocess.PIPE, check=False
        )
        commits, gaps = daemon.metric("syzygy_commits_total"), daemon.metric("syzygy_grpc_gaps_total")
    if done.returncode != 0:
        raise Failed("load_bench failed")
    result = bench.raw["crowd"] = json.loads(done.stdout) | {"commits": commits, "gaps": gaps}
    bench.line(
        f"{parties} parties join and watch one target at once: until each has seen all",
        ms(result["seen_ns"]),
        f"{result['updates'] / parties:.1f} updates of {result['bytes'] / result['updates'] / 1000:.0f} kB each, {commits:.0f} commits",
    )


def _join(bench: Bench) -> dict[str, float]:
    with Daemon(bench, "joins") as daemon:
        done = subprocess.run(
            [bench.program("load_bench"), "joins", daemon.grpc, "1" if bench.quick else "5"],
            env=environment(),
            stdout=subprocess.PIPE,
            check=False,
        )
    if done.returncode != 0:
        raise Failed("load_bench failed")
    result = json.loads(done.stdout)
    return {"seconds_per_join": result["seconds"] / result["joins"], "p99": percentile(result["latencies"], 99)}


def joins(bench: Bench) -> None:
    result = bench.medians("joins", {"syzygy": lambda: _join(bench)}, ours=["syzygy"])["syzygy"]
    rate = 1 / result["seconds_per_join"]
    bench.line(
        "joins of 1,000 targets, acknowledged as durable",
        f"{rate:,.0f} /s",
        f"{ms(result['p99'])} each (256 in flight)",
        "≥ 5,000 /s",
        rate >= 5_000,
    )


def idle(bench: Bench) -> None:
    parties, seconds = 1_000, 5 if bench.quick else 30
    with (
        Daemon(bench, "idle") as daemon,
        Process(bench.program("load_bench"), "wait", daemon.grpc, parties, 10, stdout=subprocess.PIPE) as load,
    ):
        if load.line() != "ready":
            raise Failed("load_bench failed")
        time.sleep(1 if bench.quick else 15)  # the heartbeats have found their pace
        names = ("syzygy_renewals_total", "syzygy_commits_total", "syzygy_grpc_calls_total")
        before, began, counted = daemon.processor_seconds(), time.monotonic(), [daemon.metric(n) for n in names]
        time.sleep(seconds)
        wall = time.monotonic() - began
        used = daemon.processor_seconds() - before
        rates = {name: (daemon.metric(name) - was) / wall for name, was in zip(names, counted, strict=True)}
        if load.child.poll() is not None:
            raise Failed("load_bench ended")
    share = 100 * used / wall
    bench.raw["idle"] = {"percent": share, "seconds": wall, "per_second": rates}
    bench.line(
        f"{parties:,} parties wait (connection, watch, heartbeat each): the daemon's processor",
        f"{share:.2f} % of a core",
        f"{rates[names[0]]:.0f} heartbeats, {rates[names[1]]:.1f} commits /s",
        "< 2 %",
        share < 2,
    )


def presences(bench: Bench) -> None:
    """The application's instances, each with a connection and a heartbeat every 30 s."""
    instances, seconds = 1_000 if bench.quick else 10_000, 10 if bench.quick else 60
    with (
        Daemon(bench, "presences") as daemon,
        Process(bench.program("presence_bench"), daemon.grpc, instances, stdout=subprocess.PIPE) as load,
    ):
        if load.line() != "ready":
            raise Failed("presence_bench failed")
        before, began, commits = daemon.processor_seconds(), time.monotonic(), daemon.metric("syzygy_commits_total")
        time.sleep(seconds)
        wall = time.monotonic() - began
        share = 100 * (daemon.processor_seconds() - before) / wall
        commits = (daemon.metric("syzygy_commits_total") - commits) / wall
        resident = daemon.resident()
    bench.raw["presences"] = {"percent": share, "seconds": wall, "commits_per_second": commits, "resident": resident}
    bench.line(
        f"{instances:,} instances say which release they run: the daemon's processor",
        f"{share:.2f} % of a core",
        f"{commits:.2f} commits /s",
        "< 5 %",
        share < 5,
    )
