"""Runs many cases, in one process or several."""

import subprocess
from collections.abc import Callable, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack, closing
from dataclasses import dataclass

import psycopg

from .cases import generate_case
from .results import Result, Verdict
from .servers import Servers
from .trial import run_case
from .workspace import Workspace

# A PostgreSQL backend gets slower with every trigger function that it has ever run, so long runs start fresh servers.
_CASES_PER_SERVER = 250


@dataclass(frozen=True)
class Batch:
    seed: int
    kinds: str = ""  # skips the cases whose kind does not start with this
    installations: Sequence[str] = ("",)  # bin directories of PostgreSQL, each of which runs every case; empty for the default

    def run(self, numbers: Sequence[int], jobs: int = 1, progress: Callable[[list[Result]], None] = lambda results: None) -> list[Result]:
        """The results do not depend on `jobs`. `progress` receives those so far, from time to time."""
        size = min(_CASES_PER_SERVER, -(-len(numbers) // jobs))
        shares = [numbers[first : first + size] for first in range(0, len(numbers), size)]
        results: list[Result] = []
        with ExitStack() as stack:
            each = map if jobs == 1 else stack.enter_context(ProcessPoolExecutor(jobs)).map
            for share in each(self._run_share, shares):
                results += share
                progress(results)
        return results

    def _run_share(self, numbers: Sequence[int]) -> list[Result]:
        results = []
        with ExitStack() as stack:
            workspace = stack.enter_context(closing(Workspace()))
            running = [stack.enter_context(closing(Servers(workspace, path))) for path in self.installations]
            for case in (generate_case(self.seed, number) for number in numbers):
                for index, servers in enumerate(running if case.change.kind.startswith(self.kinds) else []):
                    try:
                        results.append(run_case(servers, case))
                    except (AssertionError, psycopg.Error, subprocess.TimeoutExpired) as error:
                        # One such case must fail a long run without discarding it. The server is in an unknown state now.
                        result = Result(case.number, case.change.kind, servers.version, everyday=False, verdict=Verdict.VIOLATED)
                        result.aspect, result.message = "case cannot run", f"{type(error).__name__}: {error}"
                        results.append(result)
                        servers.close()
                        running[index] = stack.enter_context(closing(Servers(workspace, self.installations[index])))
        return results
