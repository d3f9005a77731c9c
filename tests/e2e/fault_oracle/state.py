"""What the steps have done to the database, and what the history says about them."""

from dataclasses import dataclass
from typing import Any

import psycopg

from ..support.processes import BOUND
from .plans import Plan, Step


@dataclass(frozen=True)
class StepState:
    step: Step
    effects: list[int]
    recorded: bool

    @property
    def complete(self) -> bool:
        return all(self.effects)

    @property
    def untouched(self) -> bool:
        return not any(self.effects)

    def __str__(self) -> str:
        return f"{self.step.id}: effects {self.effects}, {'recorded' if self.recorded else 'not recorded'}"


def read_state(connection: "psycopg.Connection[Any]", plan: Plan) -> list[StepState]:
    """Reads one snapshot, because a step may commit meanwhile."""
    with connection.transaction():
        connection.execute(f"SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SET LOCAL lock_timeout = '{BOUND:g}s'")
        applied = {step for (step,) in connection.execute("SELECT step FROM syzygy.history WHERE direction = 'up' AND reverted_by IS NULL")}
        return [
            StepState(step, [connection.execute(effect).fetchall()[0][0] for effect in step.effects], (step.id in applied) != plan.reverts)
            for step in plan.steps
        ]


def is_finished(state: list[StepState]) -> bool:
    return all(step.complete and step.recorded for step in state)


def broken_rules(state: list[StepState]) -> list[str]:
    """The rules that hold at every moment."""
    broken = []
    for index, step in enumerate(state):
        if max(step.effects) > 1:
            broken.append("a step ran twice")
        if step.recorded and not step.complete:
            broken.append("a step is recorded without its effects")
        if step.step.transactional and not step.recorded and not step.untouched:
            broken.append("a transactional step has effects but is not recorded")
        if (step.recorded or not step.untouched) and not is_finished(state[:index]):
            broken.append("a step ran after a gap")
    return broken
