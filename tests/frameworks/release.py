"""The terms in which changes.py describes a change: its releases, their author's answers, and their effect on the rows."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

from .schema import DataChange, Operation, Schema, changed


class Migration:
    def __init__(self, *operations: Operation, marker: str = "", by_hand: bool = False) -> None:
        self.operations = operations
        self.marker = marker  # the directive that the recipe prescribes, without "-- syzygy:"
        self.by_hand = by_hand or self.has(DataChange)  # no generator writes it from the models

    def has(self, kind: Any) -> bool:
        return any(isinstance(operation, kind) for operation in self.operations)


@dataclass(frozen=True)
class Release:
    migrations: Sequence[Migration] = ()
    code: Sequence[Operation] = ()  # changes to the models that need no migration
    edit: str = ""  # a shell script that changes other files
    answers: Sequence[str] = ()  # flags of split, or "ignore RULE"; each is given only after a question has offered it
    deploy_answer: str = ""  # a flag of the pre-deploy command, likewise
    hotfix: "Release | None" = None  # of the previous release; the second region deploys it while the first has this one

    # What the ledger expects besides the application's writes, by fact.
    existing: dict[str, Any] = field(default_factory=dict)  # the value of a new column in earlier rows
    omitted: dict[str, set[Any]] = field(default_factory=dict)  # the possible values after an insert that gives none
    replaced: dict[str, tuple[Any, Any]] = field(default_factory=dict)  # the first value becomes the second by the end

    @property
    def changes_rows(self) -> bool:
        return any(migration.has(DataChange) for migration in self.migrations)

    def after(self, schema: Schema) -> Schema:
        return changed(schema, [*(operation for one in self.migrations for operation in one.operations), *self.code])


@dataclass(frozen=True)
class Detour:
    """Another way to make a change, which is taken only if a refusal names it."""

    title: str
    advice: str  # a regular expression for the refusal
    releases: Sequence[Release]


@dataclass(frozen=True)
class Change:
    name: str
    title: str  # the heading in docs/recipes.md, if it has one
    entity: str
    releases: Sequence[Release]
    detour: Detour | None = None
    rolls_back: bool = False
    only: str = ""  # a framework
    races_on: str = ""  # the fact that the requests of races.py write; such a change has no control

    def runs_in(self, framework: str, with_syzygy: bool) -> bool:
        return self.only in ("", framework) and (with_syzygy or not self.races_on)
