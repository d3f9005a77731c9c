"""Decides the steps of one migration. Nothing is written."""

import re
from dataclasses import dataclass, field, replace
from typing import Any, List, Sequence

from django.db import migrations
from django.db.migrations.state import ProjectState

from ..forecast import is_plain_sql, uses_transaction
from ..lint.sql import flat
from ..plan import POST_DEPLOY, PRE_DEPLOY
from ..statements import statements
from ..table_locks import may_scan, table_locks
from .django_sql import PLACEHOLDER, DjangoSql, OperationSql, as_written, down_of, simplified
from .engine import Engine, Lock, Refused, Split, SqlFile
from .migration import is_written_atomic
from .names import mentions
from .recipes import steps_of
from .steps_file import Step, StepsFile

_REMOVALS = (migrations.RemoveConstraint, migrations.RemoveIndex, migrations.AlterUniqueTogether)


@dataclass
class Planned:
    """`file` has no steps if the migration needs none, or if none would help."""

    file: StepsFile = field(default_factory=StepsFile)
    stage: str = ""  # of the steps that are not deferred, if the program chose it
    notes: List[str] = field(default_factory=list)
    locks: List[Lock] = field(default_factory=list)  # that remain
    refusals: List[str] = field(default_factory=list)  # why some operations stay as Django writes them

    @property
    def is_deferred(self) -> bool:
        return any(step.deferred for step in self.file.steps)


def supports_steps(connection: Any) -> bool:
    """A backend without transactions, such as django-pg-zero-downtime-migrations, avoids locks in its own way."""
    return bool(connection.vendor == "postgresql") and uses_transaction(connection, True)


def obstacle(migration: Any) -> str:
    """Why the migration cannot have steps, and what to do; continues "because ...". Empty if it can."""
    if not is_written_atomic(migration):
        return "it sets atomic = False, and so manages its own transactions"
    for _, operation in flat(migration.operations):
        if not is_plain_sql(operation):
            return f"{type(operation).__name__} runs its own code or transactions. Move that operation to a migration of its own"
    return ""


class Planner:
    """For one migration, and the state before it. Raises :class:`Refused`, or :class:`Failed` if the program cannot be run."""

    def __init__(self, migration: Any, state: ProjectState, connection: Any, engine: Engine) -> None:
        if why := obstacle(migration):
            raise Refused(why)
        self._state, self._engine, self._sql = state, engine, DjangoSql(connection)
        try:
            self._parts = self._sql.of(migration.app_label, migration.operations, state)
        except Exception as error:  # of any field or operation
            raise Refused(f"its SQL cannot be generated ({type(error).__name__}: {error})") from None
        self._schema = ""
        self._planned = Planned()

    def may_block(self) -> bool:
        """A quick test that needs no program. It is also true for some statements that are harmless."""
        texts = [one for sql in as_written(self._parts) for one in statements(sql)]
        created = {name for one in texts for name in re.findall(r"^CREATE TABLE (\S+)", one)}
        existing = [one for one in texts if not any(lock.table in created for lock in table_locks([one])[:1])]
        return any(may_scan(one) or re.match(r"(?i)DROP INDEX |ALTER TABLE .* DEFAULT .*\(", one) for one in existing)

    def within(self, stage: str, bridged: Sequence[Any] = ()) -> Planned:
        """All steps run in the migration's own stage, except those that end the column renames in `bridged`."""
        self._begin()
        renaming = [group for group in _independent(self._parts) if any(part.operation in bridged for part in group)]
        others = [part for part in self._parts if not any(part is one for group in renaming for one in group)]
        needless = any(part.needless for part in others)
        locks = self._engine.locks(self._schema, ["\n".join(simplified(others))]) if others else []
        if not (renaming or needless or any(lock.is_error for lock in locks)):
            return Planned()
        try:
            self._add(others, self._flattened(others, stage))
        except Refused:
            for group in _independent(others):
                self._add_or_keep(group, stage)
        for group in renaming:
            self._add(group, self._split(group, PRE_DEPLOY, bridges=True), defers=True)
        if not (renaming or needless) and self._planned.locks == locks:
            self._planned.file.steps = []
        return self._end()

    def across(self, answer: str) -> Planned:
        """The program chooses the stage of each step. `answer` is the stage for what it asks about."""
        self._begin()
        split = self._split(self._parts, answer, bridges=True)
        stages = {file.stage for file in split.files}
        if not stages <= {PRE_DEPLOY, POST_DEPLOY}:
            raise Refused("its stage cannot be inferred; choose one with --stage pre_deploy or --stage post_deploy")
        self._add(self._parts, split, defers=len(stages) == 2)
        self._planned.stage = PRE_DEPLOY if PRE_DEPLOY in stages else POST_DEPLOY
        return self._end()

    def _begin(self) -> None:
        written = "\n".join([*as_written(self._parts), down_of(self._parts) or ""])
        if "\r" in written or re.search(r"--\s*syzygy:(?!ignore)", written):
            raise Refused("its SQL contains a carriage return or a marker of SQL files")
        try:
            self._schema = self._sql.schema(self._state)
        except Exception as error:  # of any field
            raise Refused(f"the SQL of the existing tables cannot be generated ({type(error).__name__}: {error})") from None

    def _end(self) -> Planned:
        file = self._planned.file
        file.steps.sort(key=lambda step: step.deferred)
        if any(step.deferred and PLACEHOLDER in step.sql for step in file.steps):
            raise Refused("a callable default would have to be written after the deployment. Move that field to a migration of its own")
        text = "\n".join(f"{step.sql}\n{step.down or ''}" for step in file.steps)
        file.names = [name for name in self._sql.names.values() if name.name in text and mentions(text, name.name)]
        file.locks = sorted({lock.rule for lock in self._planned.locks})
        return self._planned

    def _flattened(self, parts: Sequence[OperationSql], stage: str) -> Split:
        """The program offers some recipes for only one answer. The order of its files is right for either."""
        try:
            return self._split(parts, stage or PRE_DEPLOY)
        except Refused:
            return self._split(parts, PRE_DEPLOY if stage == POST_DEPLOY else POST_DEPLOY)

    def _split(self, parts: Sequence[OperationSql], stage: str, bridges: bool = False) -> Split:
        up, down = "\n".join(simplified(parts)), down_of(parts)
        if not up:
            return Split([], [])
        try:
            return self._engine.split(self._schema, up, down, stage, bridges)
        except Refused:
            if down is None:
                raise
            return self._engine.split(self._schema, up, None, stage, bridges)  # only the down migration may be in the way

    def _add_or_keep(self, parts: Sequence[OperationSql], stage: str) -> None:
        try:
            self._add(parts, self._flattened(parts, stage))
        except Refused as refusal:
            down = down_of(parts)
            text = "\n".join([*as_written(parts), *([] if down is None else ["-- syzygy:down", down])])
            self._planned.refusals.append(str(refusal))
            self._add(parts, Split([SqlFile(text, stage, True)], []))

    def _add(self, parts: Sequence[OperationSql], split: Split, defers: bool = False) -> None:
        """Changes nothing if it raises."""
        title = " ".join("; ".join(part.operation.describe() for part in parts).split())
        steps: List[Step] = []
        for file in split.files:
            steps += (replace(step, deferred=defers and file.stage == POST_DEPLOY) for step in steps_of(file, title))
        self._planned.file.steps += steps
        self._planned.notes += split.notes
        self._planned.locks += self._engine.locks(self._schema, [file.text for file in split.files]) if split.files else []
        self._schema = "\n".join([self._schema, *simplified(parts)]) if not defers else self._schema


def _independent(parts: Sequence[OperationSql]) -> List[List[OperationSql]]:
    """Groups that can run in any order. Removals go last, so that a key is in force until its replacement is."""
    groups: List[List[int]] = []
    for number, part in enumerate(parts):
        joined = [group for group in groups if any(_depend(part, parts[one]) for one in group)]
        groups = [group for group in groups if group not in joined] + [sorted([number, *(one for group in joined for one in group)])]
    groups.sort(key=lambda group: (any(isinstance(parts[one].operation, _REMOVALS) for one in group), group))
    return [[parts[one] for one in group] for group in groups]


def _depend(one: OperationSql, other: OperationSql) -> bool:
    """RunSQL may depend on anything."""
    return not (one.footprint.changes and other.footprint.changes) or one.footprint.conflicts(other.footprint)
