"""Runs many releases on one server."""

from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import closing

from ..split_oracle.results import Trace
from ..support.postgres import Postgres
from .releases import generate_release
from .trial import Outcome, try_release

UNASKED_MIN = 2 / 3  # of the sound releases; a program that asks about everything loses nothing either


def outcomes(seed: int, numbers: Iterable[int], trace: Trace = lambda line: None, fixes_max: int | None = None) -> Iterator[Outcome]:
    with closing(Postgres()) as postgres:
        for number in numbers:
            yield try_release(generate_release(seed, number), postgres, trace, fixes_max)


def describe(outcome: Outcome, seed: int) -> str:
    release, violation = outcome.release, outcome.violation
    what = f"{violation.aspect}\n{violation.detail.rstrip()}" if violation else f"asked: {', '.join(outcome.questions)}"
    return f"release {release.number} ({release.kind}): {what}\nTo see it: python -m tests.e2e.drop_oracle --seed {seed} --replay {release.number}\n"


def unasked(results: list[Outcome]) -> list[Outcome]:
    return [outcome for outcome in results if not outcome.questions]


def asks_too_often(results: list[Outcome]) -> bool:
    sound = [outcome for outcome in results if outcome.release.is_sound]
    return len(unasked(sound)) < UNASKED_MIN * len(sound)


def summary(results: list[Outcome]) -> str:
    def row(name: str, some: list[Outcome]) -> str:
        fixes, deployments = (sum(one.counts[key] for one in some) for key in ("fixes", "deployments"))
        return f"{name:26}{len(some):>9}{len(unasked(some)):>9}{fixes:>9}{deployments:>9}{sum(bool(one.violation) for one in some):>9}"

    kinds = sorted({(not outcome.release.is_sound, outcome.release.kind) for outcome in results})
    questions = Counter(question for outcome in results for question in outcome.questions)
    counts = sum((outcome.counts for outcome in results), Counter())
    return "\n".join(
        [
            f"{'kind':26}{'releases':>9}{'unasked':>9}{'fixes':>9}{'deployed':>9}{'violated':>9}",
            *(row(kind, [outcome for outcome in results if outcome.release.kind == kind]) for _, kind in kinds),
            row("all", results),
            f"{counts['writes']} writes were acknowledged, {counts['within']} of them within a step's transaction, and {counts['rejected']} rejected",
            f"{counts['stated']} losses occurred as stated, and migrate stopped {counts['stopped']} deployments",
            f"{sum(len(one.unfollowed) for one in results)} fixes in prose were not followed, and {counts['unfinished']} drafts never passed",
            f"questions: {', '.join(f'{question} {count}' for question, count in questions.most_common())}",
        ]
    )
