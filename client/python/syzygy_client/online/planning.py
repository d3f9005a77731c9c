"""Decides the steps of one migration. Nothing is written."""

import itertools
import re
from dataclasses import dataclass, field, replace
from typing import Any, Callable, Dict, List, Optional, Sequence

from django.db import migrations
from django.db.migrations.state import ProjectState

from ..analysis.forecast import is_plain_sql, uses_transaction
from ..analysis.migration_sql import flat
from ..analysis.sql.statements import statements
from ..analysis.sql.table_locks import may_scan, table_locks
from ..analysis.stage.constraints import condition_of
from ..analysis.stage.fields import null_note
from ..analysis.stage.operations import model_of
from ..analysis.steps.step import Kind, Step
from ..daemon.plan import POST_DEPLOY, PRE_DEPLOY
from .binding import Binding, digest
from .copies import copies_back
from .django_sql import PLACEHOLDER, DjangoSql, OperationSql, as_written, down_of, replaced_indexes, simplified
from .engine import Engine, Lock, Refused, Split, SqlFile
from .live import undeclared
from .messages import notes_within
from .migration import is_written_atomic
from .names import mentions
from .recipes import steps_of
from .steps_file import StepsFile

_REMOVALS = (migrations.RemoveConstraint, migrations.RemoveIndex, migrations.AlterUniqueTogether)
_DROP = re.compile(r'(?m)^(?=(?:ALTER TABLE \S+ DROP COLUMN|DROP TABLE) ")')  # as Django writes it
# Not copy-loses-writes or one-way-copy, which would also turn recipes off.
_DECLARATION = "-- syzygy:ignore dropped-data, fill-loses-writes because syzygy-client judges it\n"


@dataclass
class Planned:
    """`file` has no steps if the migration needs none, or if none would help."""

    file: StepsFile = field(default_factory=StepsFile)
    stage: str = ""  # of the steps that are not deferred, if the program chose it
    notes: List[str] = field(default_factory=list)
    locks: List[Lock] = field(default_factory=list)  # that remain
    refusals: List[str] = field(default_factory=list)  # why some operations stay as Django writes them
    fold: Callable[[str], str] = str  # moves the guards of a file of format 2 to its end
    binding: Optional[Binding] = None

    @property
    def is_deferred(self) -> bool:
        return any(step.deferred for step in self.file.steps)


def supports_steps(connection: Any) -> bool:
    """A backend without transactions, such as django-pg-zero-downtime-migrations, avoids locks in its own way."""
    return bool(connection.vendor == "postgresql") and uses_transaction(connection, True)


def obstacle(migration: Any) -> str:
    """Why the migration cannot have steps, and what to do. Empty if it can."""
    if not is_written_atomic(migration):
        return "it sets atomic = False, and so manages its own transactions"
    for _, operation in flat(migration.operations):
        if not is_plain_sql(operation) or any(base.__name__ == "CreateExtension" for base in type(operation).__mro__):
            return (
                f"{type(operation).__name__} runs its own code or transactions. If it only fills a column, replace it with a RunSQL "
                "that has one UPDATE. Otherwise move it to a migration of its own"
            )
    return ""


class Planner:
    """For one migration, and the state before it. Raises :class:`Refused`, or :class:`Failed` if the program cannot be run.

    The database is read only with `inspects`.
    """

    def __init__(self, migration: Any, state: ProjectState, connection: Any, engine: Engine, inspects: bool = False) -> None:
        if why := obstacle(migration):
            raise Refused(why)
        self._state, self._engine, self._sql = state, engine, DjangoSql(connection)
        try:
            self._parts = self._sql.of(migration.app_label, migration.operations, state)
            self._planned = Planned(fold=engine.fold, binding=Binding(digest(migration, state), inspects))
        except Exception as error:  # of any field or operation
            raise Refused(f"its SQL cannot be generated ({type(error).__name__}: {error})") from None
        self._inspected = connection if inspects else None
        self._schema = ""
        self._has_one_stage = False  # which answers every question of the program
        self._stage = ""  # if it has one stage

    def may_block(self) -> bool:
        """A quick test that needs no program. It is also true for some statements that are harmless."""
        texts = [one for sql in as_written(self._parts) for one in statements(sql)]
        created = {name for one in texts for name in re.findall(r"^CREATE TABLE (\S+)", one)}
        existing = [one for one in texts if not any(lock.table in created for lock in table_locks([one])[:1])]
        return any(may_scan(one) or re.match(r"(?i)DROP INDEX |ALTER TABLE .* DEFAULT .*\(", one) for one in existing)

    def within(self, stage: str, bridged: Sequence[Any] = ()) -> Planned:
        """All steps run in the migration's own stage, except those that end the column renames in `bridged`."""
        self._has_one_stage, self._stage = True, stage
        self._begin()
        renaming = _by_model([group for group in _independent(self._parts) if any(part.operation in bridged for part in group)])
        others = [part for part in self._parts if not any(part is one for group in renaming for one in group)]
        needless = any(part.needless for part in others)
        locks = self._engine.locks(self._schema, ["\n".join(simplified(others))]) if others else []
        if not (renaming or needless or any(lock.is_error for lock in locks)):
            return Planned()
        # The program offers some recipes for only one answer. The order of its files is right for either.
        answers = (POST_DEPLOY, PRE_DEPLOY) if stage == POST_DEPLOY else (PRE_DEPLOY, POST_DEPLOY)
        try:
            self._add(others, self._together(others, answers))
        except Refused:
            for group in [others] if _fills_under_removed_check(others) else _independent(others):
                self._add_or_keep(group, answers)
        for group in renaming:
            self._add(group, self._together(group, [PRE_DEPLOY], bridges=True), defers=True)
        if not (renaming or needless) and self._planned.locks == locks:
            self._planned.file.steps = []
        elif not self._planned.file.steps:
            self._planned.file.steps = [Step(Kind.TRANSACTION, "Keep the foreign keys that Django would drop and validate again", "", "")]
        return self._end()

    def across(self, answer: str) -> Planned:
        """The program chooses the stage of each step. `answer` is the stage for what it asks about."""
        self._begin()
        split = self._together(self._parts, [answer], bridges=True)
        stages = {file.stage for file in split.files}
        if not stages <= {PRE_DEPLOY, POST_DEPLOY}:
            raise Refused("its stage cannot be inferred; choose one with --stage pre_deploy or --stage post_deploy")
        self._add(self._parts, split, defers=len(stages) == 2)
        self._planned.stage = PRE_DEPLOY if PRE_DEPLOY in stages else POST_DEPLOY
        return self._end()

    def _begin(self) -> None:
        written = "\n".join([*as_written(self._parts), down_of(self._parts, {}) or ""])
        if "\r" in written or re.search(r"--\s*syzygy:(?!ignore)", written):
            raise Refused("its SQL contains a carriage return or a marker of SQL files")
        for label in (label for part in self._parts for label in part.repeated):
            raise Refused(
                f"all rows would get the same default in the unique field {label}. Add the field with null=True and no default, give each "
                "row its own value with a ForEachRow in a post-deploy migration, and only then make the field required"
            )
        try:
            self._schema = self._sql.schema(self._state)
        except Exception as error:  # of any field
            raise Refused(f"the SQL of the existing tables cannot be generated ({type(error).__name__}: {error})") from None
        if self._inspected:
            self._schema += "\n" + undeclared(self._inspected, self._sql.names.values())

    def _end(self) -> Planned:
        file = self._planned.file
        file.steps.sort(key=lambda step: step.deferred)
        if any(step.deferred and PLACEHOLDER in step.sql for step in file.steps):
            raise Refused("a callable default would have to be written after the deployment. Move that field to a migration of its own")
        text = "\n".join(f"{step.sql}\n{step.down or ''}" for step in file.steps)
        file.names = [name for name in self._sql.names.values() if name.name in text and mentions(text, name.name)]
        if self._planned.is_deferred or POST_DEPLOY in (self._stage, self._planned.stage):
            self._planned.notes += (null_note(label) for part in self._parts for label in part.required)
        file.locks = sorted({lock.rule for lock in self._planned.locks})
        return self._planned

    def _together(self, parts: Sequence[OperationSql], answers: Sequence[str], bridges: bool = False) -> Split:
        if why := _fills_under_removed_check(parts):
            raise Refused(why)
        up, down = "\n".join(simplified(parts)), down_of(parts, replaced_indexes(parts))
        return _with_index_names(self._split(self._schema, up, down, answers, bridges), parts) if up else Split([], [])

    def _one_by_one(self, parts: Sequence[OperationSql], answers: Sequence[str]) -> Split:
        """Keeps Django's order. The program refuses some sequences only because it would order them by stage."""
        result, earlier = Split([], []), [self._schema]
        for sql in simplified(parts):
            split = self._split("\n".join(earlier), sql, None, answers, False)
            result = Split(result.files + split.files, result.notes + split.notes)
            earlier.append(sql)
        return _with_index_names(result, parts)

    def _split(self, schema: str, up: str, down: Optional[str], answers: Sequence[str], bridges: bool) -> Split:
        """Tries each answer, and also without the down migration, which may be the only obstacle.

        So may the program's question about a drop. This package asks that itself, and an operation cannot carry a comment in SQL.
        """
        refusals = []
        for answer, undo in itertools.product(answers, dict.fromkeys([down, None])):
            try:
                return self._engine.split(schema, up, undo, answer, bridges, self._has_one_stage)
            except Refused as refusal:
                refusals.append(refusal)
        if _DROP.search(up) and _DECLARATION not in up:
            try:
                split = self._split(schema, _DROP.sub(_DECLARATION, up), down, answers, bridges)
            except Refused as obstacle:
                # Advice that only removes that obstacle would lead to the loss.
                raise (refusals[-1] if refusals[-1].is_about_copy else obstacle) from None
            if not any(copies_back(file.text) for file in split.files):  # such steps count as proof that nothing is lost
                return split._replace(files=[file._replace(text=file.text.replace(_DECLARATION, "")) for file in split.files])
        raise refusals[-1]

    def _add_or_keep(self, parts: Sequence[OperationSql], answers: Sequence[str]) -> None:
        replaces = any(_may_succeed(later, earlier) for earlier, later in itertools.combinations(parts, 2) if _drops_not_null(earlier))
        drops_constraint = any(" DROP CONSTRAINT " in sql for sql in as_written(parts))
        needs_transaction = replaces or drops_constraint or not all(part.footprint.changes for part in parts)
        ways: List[Callable[..., Split]] = [self._together] if needs_transaction else [self._together, self._one_by_one]
        for way in ways:
            try:
                return self._add(parts, way(parts, answers))
            except Refused as refusal:
                why = str(refusal)
        down = down_of(parts, {})
        text = "\n".join([*as_written(parts), *([] if down is None else ["-- syzygy:down", down])])
        self._planned.refusals.append(why)
        self._add(parts, Split([SqlFile(text, "", True)], []))

    def _add(self, parts: Sequence[OperationSql], split: Split, defers: bool = False) -> None:
        """Changes nothing if it raises."""
        title = " ".join("; ".join(part.operation.describe() for part in parts).split())
        files = [(file, steps_of(file, title)) for file in split.files]
        for file, steps in files:
            self._planned.file.steps += (replace(step, deferred=defers and file.stage == POST_DEPLOY) for step in steps)
        unbatched = [text for file, steps in files for text in _unbatched(file, steps)]
        self._planned.notes += notes_within(self._stage, split.notes) if self._has_one_stage and not defers else split.notes
        self._planned.locks += self._engine.locks(self._schema, unbatched) if unbatched else []
        if not defers:
            self._schema = "\n".join([self._schema, *simplified(parts)])


def _fills_under_removed_check(parts: Sequence[OperationSql]) -> str:
    """Why the parts need one transaction, or "". Steps keep a replaced constraint in force, and fill one column at a time."""
    for number, removal in enumerate(parts):
        if isinstance(removal.operation, migrations.RemoveConstraint):
            later = (part for part in parts[number:] if part.required and any(sql.startswith("UPDATE ") for sql in part.now))
            fills = [part.operation for part in later if model_of(part.operation) == model_of(removal.operation)]
            filled = [fill.name for fill in fills if any(subject[-1] == fill.name for subject in removal.footprint.uses)]
            if len(filled) > 1:
                return (
                    f"constraint {removal.operation.name} could reject a row between the fills of {' and '.join(filled)}. To avoid the lock, "
                    "fill those fields together in a post-deploy migration, and make them required without a default"
                )
    return ""


def _unbatched(file: SqlFile, steps: Sequence[Step]) -> List[str]:
    """What the linter must judge of the file. It does not know that a backfill runs in batches."""
    others = [step.sql for step in steps if step.kind is not Kind.BACKFILL]
    return [file.text] if others and len(others) == len(steps) else others


def _with_index_names(split: Split, parts: Sequence[OperationSql]) -> Split:
    renames = [
        SqlFile(f"ALTER INDEX {temporary} RENAME TO {name};\n-- syzygy:down\nALTER INDEX {name} RENAME TO {temporary};", POST_DEPLOY, True)
        for name, temporary in replaced_indexes(parts).items()
    ]
    return Split(split.files + renames, split.notes)


def _independent(parts: Sequence[OperationSql]) -> List[List[OperationSql]]:
    """Groups that can run in any order. Removals go last, so that a key is in force until its replacement is."""
    groups: List[List[int]] = []
    for number, part in enumerate(parts):
        joined = [group for group in groups if any(_depend(part, parts[one]) for one in group)]
        groups = [group for group in groups if group not in joined] + [sorted([number, *(one for group in joined for one in group)])]
    groups.sort(key=lambda group: (any(isinstance(parts[one].operation, _REMOVALS) for one in group), group))
    return [[parts[one] for one in group] for group in groups]


def _by_model(groups: Sequence[List[OperationSql]]) -> List[List[OperationSql]]:
    """Joins the renames of one table, because an index on several of its renamed columns needs one copy with all the new names."""
    joined: Dict[Optional[str], List[OperationSql]] = {}
    for group in groups:
        joined.setdefault(model_of(group[0].operation), []).extend(group)
    return list(joined.values())


def _depend(one: OperationSql, other: OperationSql) -> bool:
    """RunSQL may depend on anything."""
    is_unknown = not (one.footprint.changes and other.footprint.changes)
    return is_unknown or one.footprint.conflicts(other.footprint) or _may_succeed(one, other) or _may_succeed(other, one)


def _drops_not_null(part: OperationSql) -> bool:
    return any(" DROP NOT NULL" in sql for sql in part.now)


def _may_succeed(addition: OperationSql, removal: OperationSql) -> bool:
    """Whether a new CHECK may replace a condition that the other operation removes. The program must then see both."""
    if condition_of(getattr(addition.operation, "constraint", None)) is None or model_of(addition.operation) != model_of(removal.operation):
        return False
    checked = {subject[-1] for subject in addition.footprint.uses if subject[0] == "field"}
    if isinstance(removal.operation, migrations.AlterField):
        return removal.operation.name in checked
    return isinstance(removal.operation, migrations.RemoveConstraint) and any(subject[-1] in checked for subject in removal.footprint.uses)
