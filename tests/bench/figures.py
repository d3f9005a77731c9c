"""What every row is given, and where it leaves its figures."""

import os
import statistics
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, is_dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

from programs import Programs, Release

MS = 1e6  # nanoseconds
RUNS = 3
TIMES_RELEASED = 1.1  # the goal for every figure

Figure = TypeVar("Figure")


class Failed(Exception):
    """A row could not be measured: no figure is printed for it."""


def percentile(samples: list[float], share: int) -> float:
    ordered = sorted(samples)
    return ordered[min(len(ordered) - 1, max(0, -(-len(ordered) * share // 100) - 1))]


def ms(nanoseconds: float) -> str:
    value = nanoseconds / MS
    return f"{value:.2f} ms" if value < 10 else f"{value:.1f} ms" if value < 100 else f"{value:.0f} ms"


def times_of(ours: float, theirs: float) -> str:
    return f"{ours / theirs:.3g} times" if theirs > 0 else "too short to compare"


def take_turns(tools: Mapping[str, Callable[[], Figure]], runs: int) -> dict[str, list[Figure]]:
    """The tools alternate, so that a slow minute of the machine, or a server that has no WAL files to reuse yet, costs each at most one run."""
    turns = [{tool: measure() for tool, measure in tools.items()} for _ in range(runs)]
    return {tool: [turn[tool] for turn in turns] for tool in tools}


def median(runs: list[Any]) -> Any:
    """Of numbers, or of each field of dataclasses or dictionaries. None if a run has no figure."""
    if None in runs:
        return None
    if is_dataclass(runs[0]):
        return replace(runs[0], **median([vars(run) for run in runs]))
    if isinstance(runs[0], dict):
        return {key: median([run[key] for run in runs]) for key in runs[0]}
    return statistics.median(runs)


def numbers_of(figures: Any, name: str) -> dict[str, float]:
    """The numbers in nested dataclasses and dictionaries, each named by its path."""
    fields = vars(figures) if is_dataclass(figures) else figures
    if not isinstance(fields, dict):
        return {name: figures}
    return {path: number for key, value in fields.items() for path, number in numbers_of(value, f"{name}, {key}").items()}


@dataclass
class Bench:
    build: Path
    programs: Programs
    directory: Path
    quick: bool
    only: str = ""
    page: bool = False  # only the lines of docs/performance.md, at its sizes
    runs: int = RUNS
    released: Release | None = None  # an earlier release to compare with
    raw: dict[str, Any] = field(default_factory=dict)
    lines: list[tuple[str, ...]] = field(default_factory=list)
    headline: str = ""  # a line for the README

    @property
    def syzygy(self) -> Path:
        return self.programs.links.syzygy

    def program(self, name: str) -> Path:
        program = self.build / "tests/bench" / name
        if not program.exists():
            raise Failed(f"{name} is not built")
        return program

    def times(self, wanted: int) -> int:
        return max(3, wanted // 10) if self.quick else wanted

    def rows(self, wanted: int) -> int:
        """The size of a table."""
        return int(os.environ.get("SYZYGY_BENCH_ROWS", self.times(wanted)))

    def medians(self, name: str, tools: Mapping[str, Callable[[], Figure]], ours: Iterable[str]) -> dict[str, Figure]:
        """Measures each tool `runs` times. --json has every run under `name`.

        The tools named in `ours` run Syzygy. Each also takes its turn with the earlier release, and every figure of the two is compared.
        """
        twins = {tool: f"{tool} of the earlier release" for tool in ours if self.released and tool in tools}
        earlier = {twin: partial(self._with_earlier_release, tools[tool]) for tool, twin in twins.items()}
        runs = self.raw[name] = take_turns({**tools, **earlier}, self.runs)
        medians = {tool: median(figures) for tool, figures in runs.items()}
        for tool, twin in twins.items():
            self._compare_releases(f"against the earlier release: {name}, {tool}", medians[tool], medians[twin])
        return {tool: medians[tool] for tool in tools}

    def _with_earlier_release(self, measure: Callable[[], Figure]) -> Figure:
        with self.programs.replaced_by(self.released):
            return measure()

    def _compare_releases(self, name: str, current: Any, earlier: Any) -> None:
        """Every figure is a cost, so that less is better."""
        now = numbers_of(current, name)
        for path, before in numbers_of(earlier, name).items():
            if before > 0:
                self.ratio(path, now[path], before, TIMES_RELEASED)

    def ratio(self, what: str, ours: float, theirs: float, limit: float | None = None) -> None:
        if limit is None:
            self.line(what, times_of(ours, theirs))
        else:
            self.line(what, times_of(ours, theirs), "", f"≤ {limit:g} times", ours <= limit * theirs)

    def wait(self, what: str, longest: float, took: float, limit: float | None = None) -> None:
        """The line of a migration under load. `limit` is the goal for the longest wait."""
        cells = what, f"longest wait {ms(longest)}", f"took {took / 1e9:.2f} s"
        if limit is None:
            self.line(*cells)
        else:
            self.line(*cells, f"≤ {ms(limit)}", longest <= limit)

    def line(self, what: str, p50: str = "", p99: str = "", goal: str = "", met: bool | None = None) -> None:
        verdict = "" if met is None else "met" if met else "**missed**"
        self.lines.append((what, p50, p99, goal, verdict))
        print(f"  {what}: {' / '.join(x for x in (p50, p99) if x)} {goal} {verdict}".rstrip(), flush=True)
