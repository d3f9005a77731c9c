"""Divides the migrations that ``makemigrations`` detected into pre-deploy migrations, followed by post-deploy migrations.

Post-deploy operations move behind all others, and keep their order. Ambiguous operations stay in the pre-deploy migrations, where the
system check reports them.
"""

from typing import Any, Dict, List, NamedTuple, Set, Tuple

from django.db import migrations
from django.db.migrations.autodetector import MigrationAutodetector
from django.db.migrations.state import ProjectState

from . import Stage
from .config import Key
from .fields import column
from .halves import split_addition, split_removal
from .operations import Judge, model_of
from .verdict import Kind, combine

Changes = Dict[str, List[Any]]  # new migrations by app, in order


class CannotSplit(Exception):
    """An operation that has to run before the deployment needs one that has to run after it."""


class _Parts(NamedTuple):
    original: Any
    early: List[Any]
    late: List[Any]
    ambiguous: bool  # one of the early operations is


def split(changes: Changes, state: ProjectState, connection: Any, name: str = "") -> Changes:
    """`state` is the one before the changes, and `name` that of ``--name``. Neither `changes` nor `state` is modified.

    A returned migration has a ``stage`` attribute if its stage cannot be inferred from the migration alone.
    """
    ordered = _in_order(changes)
    final = state.clone()
    for migration in ordered:
        migration.mutate_state(final, preserve=False)
    parts = _divide(ordered, Judge(state.clone(), connection), final)
    result = _assemble(parts, name)
    state = state.clone()
    for migration, stage in result:
        judge = Judge(state, connection)
        inferred = combine([judge.apply(migration.app_label, operation) for operation in migration.operations])
        if stage and inferred.kind not in (Kind[stage.name], Kind.EITHER) and not migration.initial:
            migration.stage = stage  # it changes a model that an earlier one of these migrations creates
    if state.models != final.models:
        raise CannotSplit("running the post-deploy operations last would produce different models")
    return {app: [migration for migration, _ in result if migration.app_label == app] for app in changes}


def _key(migration: Any) -> Key:
    return migration.app_label, migration.name


def _in_order(changes: Changes) -> List[Any]:
    waiting = {_key(migration): migration for app in sorted(changes) for migration in changes[app]}
    ordered: List[Any] = []
    while waiting:
        ready = [key for key, migration in waiting.items() if not any(tuple(one) in waiting for one in migration.dependencies)]
        if not ready:
            raise CannotSplit("the new migrations would have a circular dependency")
        ordered += [waiting.pop(key) for key in ready]
    return ordered


def _divide(ordered: List[Any], judge: Judge, final: ProjectState) -> List[_Parts]:
    parts: List[_Parts] = []
    postponed: Dict[Tuple[str, ...], Any] = {}  # the operations that have moved, by what they change
    for migration in ordered:
        app = migration.app_label
        early: List[Any] = []
        late: List[Any] = []
        ambiguous = False
        for operation in (half for whole in migration.operations for half in halves_of(app, whole, judge, final)):
            subjects = _subjects(app, operation, judge.state)
            kind = judge.apply(app, operation).kind
            needed = next((postponed[one] for one in sorted(subjects) if one in postponed), None)
            if kind is Kind.POST_DEPLOY:
                late.append(operation)
                postponed.update(dict.fromkeys(subjects, operation))
            elif needed:
                raise CannotSplit(f'"{operation.describe()}" must follow "{needed.describe()}", which is post-deploy')
            else:
                early.append(operation)
                ambiguous |= kind is Kind.AMBIGUOUS
        parts.append(_Parts(migration, early, late, ambiguous))
    return parts


def halves_of(app: str, operation: Any, judge: Judge, final: ProjectState) -> List[Any]:
    model = (app, model_of(operation))
    if model in judge.new_models or model not in final.models:  # only one of the two releases writes to the table
        return [operation]
    if type(operation) is migrations.AddField:
        return split_addition(operation)
    if type(operation) is migrations.RemoveField:
        return split_removal(operation, judge.state.models[model].fields[operation.name])
    return [operation]


def _subjects(app: str, operation: Any, state: ProjectState) -> Set[Tuple[str, ...]]:
    """The names that the operation takes or frees. Two operations that share one must keep their order."""
    model = model_of(operation) or ""
    known = state.models.get((app, model))
    if isinstance(operation, (migrations.CreateModel, migrations.DeleteModel, migrations.AlterModelTable)):
        options = getattr(operation, "options", known.options if known else {})
        table = getattr(operation, "table", options.get("db_table")) or f"{app}_{model}"
        indexes = (*options.get("indexes", ()), *options.get("constraints", ()))
        bases = (base.lower().split(".") for base in getattr(operation, "bases", ()) if isinstance(base, str))
        inherited = (("field", *base, name) for base in bases for name, _ in operation.fields)  # must be gone from the parent
        return {("model", app, model), ("relation", table), *(("relation", one.name) for one in indexes), *inherited}
    subjects: Set[Tuple[str, ...]] = set()
    if isinstance(operation, (migrations.RemoveIndex, migrations.RemoveConstraint, migrations.RenameField)):
        subjects.add(("indexed fields", app, model))  # an index refers to its fields by name
    if isinstance(operation, migrations.operations.fields.FieldOperation):
        fields = (operation.field, known.fields.get(operation.name) if known else None)
        columns = (column(field, operation.name) for field in fields if field is not None)
        subjects.update(("field", app, model, name) for name in (operation.name, getattr(operation, "new_name", None), *columns) if name)
    if isinstance(operation, migrations.operations.models.IndexOperation):
        named = getattr(operation, "index", None) or getattr(operation, "constraint", None) or operation
        subjects.update(("relation", name) for name in (getattr(named, "name", None), getattr(named, "new_name", None)) if name)
    return subjects


def _assemble(parts: List[_Parts], name: str) -> List[Tuple[Any, Any]]:
    """The migrations in order, each with its stage, or None if that is ambiguous."""
    result: List[Tuple[Any, Any]] = []
    latest: Dict[str, Any] = {}  # by app
    numbers: Dict[str, int] = {}
    replacements: Dict[Key, List[Any]] = {}  # the dependencies that take the place of one on an original migration
    for stage in Stage:
        for original, early, late, ambiguous in parts:
            app, operations = original.app_label, early if stage is Stage.PRE_DEPLOY else late
            number = numbers.setdefault(app, MigrationAutodetector.parse_number(original.name) or 1)
            needs = [one for needed in original.dependencies for one in replacements.get(tuple(needed), [needed])]
            if app in latest:
                needs = [_key(latest[app]), *(one for one in needs if one[0] != app)]
            needs = list(dict.fromkeys(needs))
            if not operations and (late or stage is Stage.POST_DEPLOY):
                replacements[_key(original)] = needs
                continue
            migration = migrations.Migration("", app)
            migration.operations, migration.dependencies = operations, needs
            migration.initial = original.initial if stage is Stage.PRE_DEPLOY else None
            migration.name = f"{number:04}_{name or migration.suggest_name()[:100]}"
            numbers[app], latest[app], replacements[_key(original)] = number + 1, migration, [_key(migration)]
            result.append((migration, None if ambiguous and stage is Stage.PRE_DEPLOY else stage))
    return result
