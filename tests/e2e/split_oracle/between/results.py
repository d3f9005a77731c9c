"""The outcome of each case: its log, the limits that a run must keep, and the comparison of two programs."""

import enum
import json
import math
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

_CAUGHT_SHARE_MAX = 0.005
_STEPS_SHARE = 0.43  # measured; the other files need no steps, or have a question that no flag answers
_KEPT_SHARE_MIN = 0.95


class Shipment(enum.StrEnum):
    """The best way in which `check --strict` accepts the file."""

    STEPS = "as steps"  # and without an ignore comment
    AS_WRITTEN = "as written"  # likewise
    IGNORING = "with an ignore comment"
    STOPPED = "stopped"


class Failure(enum.StrEnum):
    CAUGHT = "steps fail, and check --scratch stops them"
    MISSED = "steps fail"
    CRASH = "split or check crashes"


@dataclass(frozen=True)
class Result:
    seed: int
    number: int
    shipment: Shipment
    gaps: list[str]  # the kinds of object that have one under any accepted answers
    failures: list[Failure]

    def line(self) -> str:
        return json.dumps(asdict(self))


def read_log(path: Path) -> list[Result]:
    records = map(json.loads, path.read_text().splitlines())
    return [
        Result(record["seed"], record["number"], Shipment(record["shipment"]), record["gaps"], list(map(Failure, record["failures"])))
        for record in records
    ]


def summary(results: Sequence[Result]) -> Iterator[str]:
    shipments, gaps = Counter(result.shipment for result in results), Counter(kind for result in results for kind in result.gaps)
    yield f"{len(results)} files: " + ", ".join(f"{shipments[shipment]} {shipment}" for shipment in Shipment)
    yield f"files with a gap: {sum(bool(result.gaps) for result in results)}"
    yield from (f"{failure}: {count}" for failure, count in Counter(failure for result in results for failure in result.failures).items())
    if gaps:
        yield "gaps by kind: " + ", ".join(f"{kind} {count}" for kind, count in gaps.most_common())


def missed_limits(results: Sequence[Result]) -> Iterator[str]:
    """The two shares get a margin of three standard deviations, so that any seed can pass."""
    if numbers := [result.number for result in results if result.gaps]:
        yield f"accepted steps have a gap: cases {numbers}"
    for failure in Failure:
        tolerated = len(results) * _CAUGHT_SHARE_MAX if failure is Failure.CAUGHT else 0
        numbers = [result.number for result in results if failure in result.failures]
        if len(numbers) > tolerated + 3 * math.sqrt(tolerated):
            yield f"{failure}: cases {numbers}"
    expected, shipped = len(results) * _STEPS_SHARE, sum(result.shipment is Shipment.STEPS for result in results)
    if shipped < expected - 3 * math.sqrt(expected * (1 - _STEPS_SHARE)):
        yield f"only {shipped} of {len(results)} files ship as steps"


def compare(old: Sequence[Result], new: Sequence[Result]) -> tuple[list[str], bool]:
    """Of the cases in both logs: a report, and whether enough of those that shipped as steps still do."""
    now = {(result.seed, result.number): result for result in new}
    pairs = [(result, now[result.seed, result.number]) for result in old if (result.seed, result.number) in now]
    lines, holds = [], bool(pairs)
    for title, had_gap in (("with a gap", True), ("without a gap", False)):
        accepted = [(before, after) for before, after in pairs if before.shipment is not Shipment.STOPPED and bool(before.gaps) == had_gap]
        split = [after for before, after in accepted if before.shipment is Shipment.STEPS]
        kept = sum(result.shipment is Shipment.STEPS for result in split)
        holds = holds and kept >= _KEPT_SHARE_MIN * len(split)
        lines += [f"accepted {title}: {len(accepted)}, of which {len(split)} as steps; {kept} still are ({kept / max(len(split), 1):.1%})"]
        for was in Shipment:
            for shipment in Shipment:
                numbers = [after.number for before, after in accepted if (before.shipment, after.shipment) == (was, shipment)]
                lines += [f"  {was}, now {shipment}: cases {numbers}"] if numbers and was is not shipment else []
    gained = [after.number for before, after in pairs if before.shipment is Shipment.STOPPED and after.shipment is not Shipment.STOPPED]
    return [*lines, f"stopped, now accepted: {len(gained)}"], holds
