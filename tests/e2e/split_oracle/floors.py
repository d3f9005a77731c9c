"""Minimum results of a run. A `split` that refuses everything, asks about everything or changes nothing violates no contract."""

import math
from collections.abc import Callable
from functools import partial

from .results import Result, Verdict

# Each is several points from what a long run measures.
_COMPLETED_SHARE = 0.65
_UNSTOPPED_SHARE = 0.94
_BOTH_RELEASES_SHARE = 0.5
_ONLINE_SHARE = 0.85


def missed_floors(results: list[Result], standard_errors: int = 0) -> list[str]:
    """For an unfiltered run of at least a few dozen cases. With a fresh seed, allow for chance with `standard_errors`."""
    share = partial(_share, standard_errors=standard_errors)
    possible = [result for result in results if not result.original_fails]
    measured = [result for result in results if result.measured]
    return [
        *share("complete", possible, lambda result: result.verdict is Verdict.COMPLETED, _COMPLETED_SHARE),
        *share("avoid a needless stop", possible, lambda result: result.verdict is not Verdict.STOPPED, _UNSTOPPED_SHARE),
        *share("run both releases without a waiver", possible, lambda result: result.both_releases_ran, _BOTH_RELEASES_SHARE),
        *share("are split without a blocking scan or rewrite", measured, lambda result: not result.blocking, _ONLINE_SHARE),
        *(f"case {result.number} ({result.kind}) is an everyday change, but {fault}" for result in possible if (fault := _fault(result))),
    ]


def _share(what: str, results: list[Result], holds: Callable[[Result], bool], floor: float, standard_errors: int) -> list[str]:
    count = max(len(results), 1)
    share = sum(map(holds, results)) / count
    floor -= standard_errors * math.sqrt(floor * (1 - floor) / count)
    return [f"only {share:.0%} of {len(results)} cases {what}; the floor is {floor:.0%}"] if share < floor else []


def _fault(result: Result) -> str:
    if not result.everyday:
        return ""
    if result.verdict in (Verdict.REFUSED, Verdict.STOPPED):
        return f"was {result.verdict.value}: {result.message}"
    return "needs a waiver" if result.waived else result.blocking
