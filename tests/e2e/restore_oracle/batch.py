"""Runs many cases on one pair of servers, and summarizes them."""

from collections import Counter
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from ..support.daemon import Daemon
from ..support.replication import Image, Server
from .cases import generate_case
from .database import ROLES
from .trial import Result, run_case


def run_cases(seed: int, numbers: Iterable[int], jobs: int, keeps: bool = True) -> list[Result]:
    limits = ("max_replication_slots", "max_wal_senders", "max_logical_replication_workers", "max_worker_processes")
    settings = ("wal_level = logical", "wal_retrieve_retry_interval = 20ms", *(f"{limit} = {2 * jobs + 8}" for limit in limits))
    with (
        closing(Daemon("--kill-after", "500ms", "--lock-delay", "1s")) as daemon,
        closing(Image()) as image,
        closing(Server(image.data, *settings)) as postgres,
        ThreadPoolExecutor(jobs) as pool,
    ):
        postgres.administer(ROLES)
        return list(pool.map(lambda number: run_case(daemon, postgres, generate_case(seed, number), keeps), numbers))


def describe(result: Result) -> str:
    replay = f"replay: python -m tests.e2e.restore_oracle --seed {result.case.seed} --replay {result.case.number}"
    return f"==== {result.case}{result.transcript}{result.wrong or 'recovered'}\n{replay}\n"


def restored_features(results: list[Result]) -> Counter[str]:
    """The number of cases with each feature in which values were restored."""
    return Counter(feature for result in results if result.values for feature in result.case.features)


def summarize(results: list[Result]) -> str:
    def listed(counts: Counter[str]) -> str:
        return ", ".join(f"{name} {count}" for name, count in sorted(counts.items()))

    return (
        f"{len(results)} cases, {sum(bool(result.wrong) for result in results)} wrong, {sum(result.kills for result in results)} kills, "
        f"{sum(result.values for result in results)} values restored\n"
        f"cases with: {listed(restored_features(results))}\n"
        f"advice followed: {listed(sum((result.followed for result in results), Counter()))}"
    )
