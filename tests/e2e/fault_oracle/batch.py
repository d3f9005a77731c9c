"""Runs many cases in parallel processes, and summarizes them."""

import multiprocessing
import os
from collections import Counter
from collections.abc import Iterator
from contextlib import closing
from functools import partial

from ..support.processes import BOUND
from ..support.replication import Image
from .cases import Case, Fault, Route, cases_of
from .plans import PLANS
from .trial import Result, round_trips_to_test, run_case

# Each case keeps its ports, and so some file descriptors, until its process ends.
_CASES_PER_PROCESS = 50
# Longer than all the bounded waits of one case. A pool never reports the task of a process that was killed.
_RESULT_SECONDS = 20 * BOUND


class Batch:
    def __init__(self, jobs: int) -> None:
        self._image = Image()
        # A ProcessPoolExecutor does not replace the processes that reach their limit, and hangs (Python 3.11).
        self._pool = multiprocessing.get_context("spawn").Pool(jobs, maxtasksperchild=_CASES_PER_PROCESS)

    def matrix(self, seed: int, kinds: tuple[str, ...] = tuple(PLANS), routes: tuple[Route, ...] = tuple(Route)) -> list[Case]:
        """Every case. The number of round trips is measured, so the matrix follows the applier when it changes."""
        measured = {
            (kind, route): self._pool.apply_async(round_trips_to_test, (self._image.data, kind, route))
            for kind in kinds
            for route in routes
        }
        return [case for (kind, route), trips in measured.items() for case in cases_of(kind, route, trips.get(_RESULT_SECONDS), seed)]

    def run(self, cases: list[Case]) -> Iterator[Result]:
        """Yields the results as they finish."""
        yield from self._run_together([case for case in cases if case.kind != "large"])
        # These compute instead of waiting. With too little CPU, the applier times out before it reaches the fault.
        large, cores = [case for case in cases if case.kind == "large"], len(os.sched_getaffinity(0))
        for first in range(0, len(large), cores):
            yield from self._run_together(large[first : first + cores])

    def _run_together(self, cases: list[Case]) -> Iterator[Result]:
        results = self._pool.imap_unordered(partial(run_case, self._image.data), cases)
        unfinished = {case.name for case in cases}
        for _ in cases:
            try:
                result = results.next(_RESULT_SECONDS)
            except multiprocessing.TimeoutError:
                raise AssertionError(f"a worker hangs or was killed; no result for {', '.join(sorted(unfinished))}") from None
            unfinished.discard(result.case.name)
            yield result

    def close(self) -> None:
        with closing(self._image):
            self._pool.terminate()


def describe(result: Result) -> str:
    case = result.case
    circumstances = [f"{party} exit {code}" for party, code in result.exit_codes.items()]
    circumstances += [f"standby lost {case.loss.name.lower()}"] if case.fault is Fault.FAILOVER else []
    circumstances += [] if result.injected else ["point not reached"]
    lines = [f"{'FAILED' if result.violations else 'ok'} {case.name} ({', '.join(circumstances)}; {result.seconds:.0f} s)"]
    lines += [f"  {rule}{': ' if detail else ''}{detail}" for rule, detail in result.violations.items()]
    lines += [f"  replay: python -m tests.e2e.fault_oracle --seed {case.seed} --replay {case.name}"] if result.violations else []
    return "\n".join(lines)


def summarize(results: list[Result]) -> str:
    lines = [f"{'fault':<10}{'cases':>7}{'injected':>10}{'failed':>8}  exit codes of the applier"]
    for fault in Fault:
        group = [result for result in results if result.case.fault is fault]
        codes = Counter(result.exit_codes["applier"] for result in group if "applier" in result.exit_codes)
        injected, failed = sum(result.injected for result in group), sum(bool(result.violations) for result in group)
        lines.append(
            f"{fault:<10}{len(group):>7}{injected:>10}{failed:>8}  {', '.join(f'{code}: {codes[code]}' for code in sorted(codes))}"
        )
    rules = Counter(rule for result in results for rule in result.violations)
    return "\n".join(lines + [f"{count:>6}  {rule}" for rule, count in rules.most_common()])
