"""How long it takes from the last party until all are released, beside etcd."""

import contextlib
import json
import os
import subprocess
import time

from figures import Bench, Failed, ms, percentile, times_of
from servers import STORES, Daemon, Etcd, Process, environment, free_port, until


def _barrier_percentiles(bench: Bench, parties: int, rounds: int) -> dict[int, dict[str, float]]:
    """The p50 and p99 of each kind of server. barrier_bench alternates between them."""
    settle = 4_000 + 600 * parties  # microseconds, in which the others are counted
    with (
        Daemon(bench, "barrier") as daemon,
        Etcd(bench, "etcd") as etcd,
        Process(bench.program("barrier_bench"), "serve-floor", bench.directory / "floor", parties, stdout=subprocess.PIPE) as floor,
        Process(bench.program("barrier_bench"), "serve-grpc", stdout=subprocess.PIPE) as grpc,
    ):
        floors = [] if bench.page else [f"floor=127.0.0.1:{floor.line()}", f"grpc=127.0.0.1:{grpc.line()}"]
        done = subprocess.run(
            [
                bench.program("barrier_bench"),
                "measure",
                *("--parties", str(parties)),
                *("--rounds", str(bench.times(rounds))),
                *("--settle-us", str(settle)),
                *floors,
                f"etcd=127.0.0.1:{etcd.port}",
                f"syzygy={daemon.grpc}",
            ],
            env=environment(),
            stdout=subprocess.PIPE,
            check=False,
        )
    if done.returncode != 0:
        raise Failed("barrier_bench failed")
    samples = json.loads(done.stdout)
    return {share: {kind: percentile(values, share) for kind, values in samples.items()} for share in (50, 99)}


def barrier(bench: Bench, parties: int, rounds: int) -> None:
    servers = {"all": lambda: _barrier_percentiles(bench, parties, rounds)}
    p50, p99 = bench.medians(f"barrier {parties}", servers, ours=servers)["all"].values()
    for kind, what in (("floor", "TCP and one fdatasync"), ("grpc", "gRPC, no store"), ("etcd", "etcd 3.4")):
        if kind in p50:
            bench.line(f"barrier of {parties}: {what}", ms(p50[kind]), ms(p99[kind]))
    bound = p50["etcd"] if bench.page else 3 * (p50["floor"] + p50["grpc"])
    met = p50["syzygy"] <= min(bound, p50["etcd"]) and p99["syzygy"] <= p99["etcd"]
    bench.line(f"barrier of {parties}: **Syzygy**", ms(p50["syzygy"]), ms(p99["syzygy"]), f"etcd's, and p50 ≤ {ms(bound)}", met)
    bench.line(f"barrier of {parties}: against etcd", times_of(p50["syzygy"], p50["etcd"]), times_of(p99["syzygy"], p99["etcd"]))


def whole_round(bench: Bench, parties: int, rounds: int) -> None:
    samples = []
    with Daemon(bench, "round") as daemon:
        target = f"bench-round-{parties}"
        for n in range(bench.times(rounds)):

            def command(party: int, n: int = n) -> list[str]:
                return [
                    str(bench.syzygy),
                    "exec",
                    *("--daemon", daemon.grpc),
                    *("--target", target),
                    *("--plan-hash", f"{n:064x}"),
                    *("--party", f"party-{party}"),
                    *("--quorum", str(parties)),
                    "--",
                    "/bin/true",
                ]

            def start(party: int) -> int:
                words = command(party)
                return os.posix_spawn(
                    words[0],
                    words,
                    environment(),
                    file_actions=[
                        (os.POSIX_SPAWN_OPEN, 1, "/dev/null", os.O_WRONLY, 0),
                        (os.POSIX_SPAWN_OPEN, 2, str(daemon.root / "err"), os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600),
                    ],
                )

            def present(n: int = n) -> bool:
                found = json.loads(daemon.get(f"/v1/targets/{target}") or "{}").get("target", {}).get("rounds", [])
                return bool(found) and found[0]["state"].endswith("GATHERING") and found[0]["present"] == parties - 1

            waiting = [start(party) for party in range(1, parties)]
            until(present, f"{parties - 1} of {parties} wait")
            time.sleep(0.02)
            began = time.monotonic_ns()
            waiting.append(start(0))
            for pid in waiting:
                if os.waitpid(pid, 0)[1] != 0:
                    raise Failed("syzygy exec failed: " + (daemon.root / "err").read_text()[-1000:])
            samples.append(time.monotonic_ns() - began)
    bench.raw[f"round {parties}"] = samples
    bench.line(
        f"round of {parties}: `syzygy exec -- true`, from the last process's start",
        ms(percentile(samples, 50)),
        ms(percentile(samples, 99)),
    )


def replicated_barrier(bench: Bench, parties: int, rounds: int) -> None:
    """Each party by way of another daemon; etcd's by way of another member."""
    with contextlib.ExitStack() as stack:
        addresses, counted = {}, {}
        for kind, name in (("Redis, AOF always", "redis"), ("PostgreSQL", "postgres")):
            store = stack.enter_context(STORES[kind](bench))
            daemons = [stack.enter_context(Daemon(bench, f"{name}-{n}", store=store.url)) for n in range(3)]
            addresses[f"syzygy:{name}"] = ",".join(daemon.grpc for daemon in daemons)
            counted[kind] = daemons
        one = stack.enter_context(Etcd(bench, "alone"))
        addresses["etcd:etcd1"] = f"127.0.0.1:{one.port}"
        peers = [free_port() for _ in range(3)]
        cluster = ",".join(f"member{n}=http://127.0.0.1:{peer}" for n, peer in enumerate(peers))
        members = [stack.enter_context(Etcd(bench, f"member{n}", peer, cluster)) for n, peer in enumerate(peers)]
        for member in members:
            member.ready()
        addresses["etcd:etcd3"] = ",".join(f"127.0.0.1:{member.port}" for member in members)
        names = ("syzygy_commits_total", "syzygy_commit_conflicts_total")

        def counts() -> dict[str, list[float]]:
            return {kind: [sum(d.metric(name) for d in daemons) for name in names] for kind, daemons in counted.items()}

        before = counts()
        done = subprocess.run(
            [
                bench.program("barrier_bench"),
                "measure",
                *("--parties", str(parties)),
                *("--rounds", str(bench.times(rounds))),
                "--settle-us",
                str(8_000 + 600 * parties),
                *(f"{kind}={where}" for kind, where in addresses.items()),
            ],
            env=environment(),
            stdout=subprocess.PIPE,
            check=False,
        )
        calls = {kind: [now - was for now, was in zip(each, before[kind], strict=True)] for kind, each in counts().items()}
    if done.returncode != 0:
        raise Failed("barrier_bench failed")
    samples = json.loads(done.stdout)
    bench.raw[f"replicas barrier {parties}"] = samples | {"commits": calls}
    for kind, what in (("etcd1", "etcd, one member"), ("etcd3", "etcd, three members")):
        bench.line(f"barrier of {parties}: {what}", *(ms(percentile(samples[kind], share)) for share in (50, 99)))
    for kind, what in (("redis", "Redis, AOF always"), ("postgres", "PostgreSQL")):
        met = all(percentile(samples[kind], share) <= percentile(samples["etcd3"], share) for share in (50, 99))
        bench.line(
            f"barrier of {parties} through three daemons on {what}",
            *(ms(percentile(samples[kind], share)) for share in (50, 99)),
            "etcd's of three members",
            met,
        )
    total = bench.times(rounds) + max(3, bench.times(rounds) // 20)
    for kind, (commits, conflicts) in calls.items():
        bench.line(
            f"calls of a commit for each of these barriers of {parties}, {kind}",
            f"{commits / total:.1f}",
            f"{conflicts / total:.1f} of them in conflict",
        )
