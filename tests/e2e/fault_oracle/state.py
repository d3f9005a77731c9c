"""What the steps have done to the database, and what the history says about them."""

from dataclasses import dataclass, field
from typing import Any

import psycopg

from ..support.processes import BOUND
from . import accounts
from .plans import Plan, Step

_WRONG_ROWS_SHOWN = 5


@dataclass(frozen=True)
class StepState:
    step: Step
    effects: list[int]
    recorded: bool
    begun: bool
    wrong_rows: list[str] = field(default_factory=list)

    @property
    def complete(self) -> bool:
        return all(self.effects)

    @property
    def untouched(self) -> bool:
        return not any(self.effects)

    def __str__(self) -> str:
        facts = [f"effects {self.effects}", "recorded" if self.recorded else "not recorded", *self.wrong_rows[:_WRONG_ROWS_SHOWN]]
        return f"{self.step.id}: {', '.join(facts)}"


def read_state(connection: "psycopg.Connection[Any]", plan: Plan) -> list[StepState]:
    """Reads one snapshot, because a step may commit meanwhile."""
    with connection.transaction():
        connection.execute(f"SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SET LOCAL lock_timeout = '{BOUND:g}s'")
        applied = {step for (step,) in connection.execute("SELECT step FROM syzygy.history WHERE direction = 'up' AND reverted_by IS NULL")}
        begun = {step for (step,) in connection.execute("SELECT step FROM syzygy.begun")}
        return [
            StepState(
                step,
                [connection.execute(effect).fetchall()[0][0] for effect in step.effects],
                (step.id in applied) != plan.reverts,
                step.id in begun,
                accounts.wrong_rows(connection, step.id in applied) if plan.phase and step is plan.steps[1] else [],
            )
            for step in plan.steps
        ]


def is_finished(state: list[StepState]) -> bool:
    return all(step.complete and step.recorded for step in state)


def keeps_promise(state: list[StepState], plan: Plan) -> bool:
    """Whether exit 0 of the run under test is true."""
    return is_finished(state[: plan.promised]) and (state[1].recorded or state[1].begun)


def broken_rules(state: list[StepState]) -> list[str]:
    """The rules that hold at every moment."""
    broken = []
    for index, step in enumerate(state):
        if max(step.effects) > 1:
            broken.append("a step ran twice")
        if step.wrong_rows:
            broken.append("a row differs from the oracle")
        if step.recorded and not step.complete:
            broken.append("a step is recorded without its effects")
        if step.step.transactional and not step.recorded and not step.untouched:
            broken.append("a transactional step has effects but is not recorded")
        if (step.recorded or not step.untouched) and not is_finished(state[:index]):
            broken.append("a step ran after a gap")
    return broken
