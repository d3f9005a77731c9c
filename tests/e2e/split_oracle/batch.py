"""Runs many cases, in one process or several."""

import subprocess
from concurrent.futures import ProcessPoolExecutor

import psycopg

from .cases import generate_case
from .compare import Difference
from .servers import Servers
from .trial import Result, Verdict, run_case

# A PostgreSQL backend gets slower with every trigger function that it has ever run, so long runs start fresh servers.
_CASES_PER_SERVER = 250


def run_cases(seed: int, count: int, jobs: int = 1, kinds: str = "") -> list[Result]:
    """Cases 0 to count - 1, or those of them whose kind starts with `kinds`. The results do not depend on `jobs`."""
    size = min(_CASES_PER_SERVER, -(-count // jobs))
    shares = [range(first, min(first + size, count)) for first in range(0, count, size)]
    if jobs == 1:
        return [result for share in shares for result in _run_share(seed, share, kinds)]
    with ProcessPoolExecutor(jobs) as pool:
        futures = [pool.submit(_run_share, seed, share, kinds) for share in shares]
        return [result for future in futures for result in future.result()]


def _run_share(seed: int, numbers: range, kinds: str) -> list[Result]:
    results = []
    servers = Servers()
    try:
        for case in (generate_case(seed, number) for number in numbers):
            if not case.change.kind.startswith(kinds):
                continue
            try:
                results.append(run_case(servers, case))
            except (AssertionError, psycopg.Error, subprocess.TimeoutExpired) as error:
                # One such case must fail a long run without discarding it. The servers are in an unknown state now.
                difference = Difference("case cannot run", f"{type(error).__name__}: {error}")
                results.append(Result(case.number, case.change.kind, False, Verdict.DIFFERENT, differences=[difference]))
                servers.close()
                servers = Servers()
    finally:
        servers.close()
    return results
