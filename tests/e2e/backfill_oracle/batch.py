"""Runs many cases on one pair of servers, and summarizes them."""

import subprocess
from collections import Counter
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from ..support.daemon import Daemon
from ..support.postgres import Postgres
from .cases import generate_case
from .trial import Outcome, Result, Verdict, run_case


def run_cases(seed: int, numbers: Iterable[int], jobs: int) -> list[Result]:
    with closing(Daemon("--kill-after", "500ms", "--lock-delay", "1s")) as daemon, closing(Postgres()) as postgres:

        def run(number: int) -> Result:
            case = generate_case(seed, number)
            try:
                return run_case(daemon, postgres, case)
            except subprocess.TimeoutExpired as error:  # must fail a long run without discarding it
                return Result(case, Verdict.WRONG, str(error), Outcome(-1, repr(error.stderr)))

        with ThreadPoolExecutor(jobs) as pool:
            return list(pool.map(run, numbers))


def describe(result: Result, seed: int) -> str:
    replay = f"replay: python -m tests.e2e.backfill_oracle --seed {seed} --replay {result.case.number}"
    return f"==== {result.case}\n{result.outcome.output}{result.verdict}{': ' if result.detail else ''}{result.detail}\n{replay}\n"


def summarize(results: list[Result]) -> str:
    lines = [f"{'':<12}{'cases':>7}{'kills':>7}" + "".join(f"{verdict:>11}" for verdict in Verdict)]
    for label, on_postgres in (("PostgreSQL", True), ("SQLite", False)):
        group = [result for result in results if result.case.on_postgres == on_postgres]
        counts, kills = Counter(result.verdict for result in group), sum(result.outcome.kills for result in group)
        lines.append(f"{label:<12}{len(group):>7}{kills:>7}" + "".join(f"{counts[verdict]:>11}" for verdict in Verdict))
    return "\n".join(lines)
