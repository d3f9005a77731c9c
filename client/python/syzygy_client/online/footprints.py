"""What an operation changes and uses. Two operations can run in either order unless their footprints conflict."""

import inspect
import re
from typing import Any, FrozenSet, Iterator, NamedTuple, Set, Tuple

from django.db import migrations
from django.db.migrations.state import ProjectState
from django.db.migrations.utils import resolve_relation

from ..analysis.stage.constraints import mentioned_names, named, together
from ..analysis.stage.fields import alterations, column, is_text
from ..analysis.stage.operations import model_of
from ..analysis.stage.verdict import Kind
from ..operations import DatabaseDefault, IgnoreMigration, PostponeOperations

Subject = Tuple[str, ...]  # its kind first, and its name last


class Footprint(NamedTuple):
    changes: FrozenSet[Subject] = frozenset()
    uses: FrozenSet[Subject] = frozenset()
    words: FrozenSet[str] = frozenset()  # of SQL or Python code, which may use whatever it names

    def conflicts(self, other: "Footprint") -> bool:
        return self._disturbs(other) or other._disturbs(self)

    def _disturbs(self, other: "Footprint") -> bool:
        return any(one in other.changes or one in other.uses or one[-1].lower() in other.words for one in self.changes)


def footprint(app: str, operation: Any, state: ProjectState) -> Footprint:
    """`state` is the one before the operation."""
    inner = [*getattr(operation, "database_operations", ()), *getattr(operation, "state_operations", ())]
    parts = [_of_one(app, operation, state), *(footprint(app, one, state) for one in inner)]
    return Footprint(*(frozenset().union(*sets) for sets in zip(*parts)))


def online_footprint(app: str, operation: Any, state: ProjectState, connection: Any) -> Footprint:
    """Online steps change a type by copying the column with its indexes and constraints, which must be those that they were written for."""
    plain, model = footprint(app, operation, state), state.models.get((app, model_of(operation)))
    old = model.fields.get(operation.name) if model and isinstance(operation, migrations.AlterField) else None
    try:
        change = alterations(old, operation.field, operation.name, "", connection).get("type") if old else None
    except Exception:  # a field that cannot be analysed
        return plain
    if change is None or (change.kind is Kind.PRE_DEPLOY and is_text(old)):
        return plain
    return plain._replace(changes=plain.changes | {("field", app, operation.model_name_lower, operation.name)})


def _of_one(app: str, operation: Any, state: ProjectState) -> Footprint:
    if isinstance(operation, (migrations.SeparateDatabaseAndState, IgnoreMigration, PostponeOperations)):
        return Footprint()
    name = model_of(operation) or ""
    model = state.models.get((app, name))
    changes, uses = set(_changed(app, name, operation, model)), {("model", app, name), *_used(app, name, operation, model)}
    changes.update(("key", app, name, one) for one in _with_changed_key(operation, model))
    return Footprint(frozenset(changes), frozenset(uses), frozenset() if changes else _words(operation))


def _changed(app: str, name: str, operation: Any, model: Any) -> Iterator[Subject]:
    """Nothing for an operation that is not known."""
    options = getattr(operation, "options", None) or (model.options if model else {})
    if isinstance(operation, (migrations.CreateModel, migrations.DeleteModel, migrations.RenameModel, migrations.AlterModelTable)):
        names = {name, getattr(operation, "new_name_lower", name)}
        tables = {options.get("db_table") or f"{app}_{one}" for one in names} | {getattr(operation, "table", None)}
        indexes = (one.name for one in (*options.get("indexes", ()), *options.get("constraints", ())))
        yield from (("model", app, one) for one in names)
        yield from (("relation", one) for one in (*tables, *indexes) if one)
    elif isinstance(operation, (migrations.operations.fields.FieldOperation, DatabaseDefault)):
        yield from _changed_by_field(app, name, operation, model)
    elif isinstance(operation, migrations.operations.models.IndexOperation):
        index = getattr(operation, "index", None) or getattr(operation, "constraint", None) or operation
        yield from (("relation", one) for one in (getattr(index, key, None) for key in ("name", "old_name", "new_name")) if one)
    elif isinstance(operation, migrations.operations.models.ModelOperation):
        yield "option", app, name, type(operation).__name__
        if isinstance(operation, migrations.AlterModelOptions) and model and _is_managed(operation) != _is_managed(model):
            yield "model", app, name


def _with_changed_key(operation: Any, model: Any) -> Set[str]:
    """The fields that gain or lose a key of their own. Django cannot tell unique=True from a unique_together of one field."""
    if model and isinstance(operation, migrations.AlterUniqueTogether):
        return {names[0] for names in together(model) ^ set(operation.option_value or ()) if len(names) == 1}
    old = model.fields.get(operation.name) if model and isinstance(operation, migrations.AlterField) else None
    return {operation.name} if old is not None and old.unique != operation.field.unique else set()


def _is_managed(owner: Any) -> bool:
    return bool(owner.options.get("managed", True))


def _changed_by_field(app: str, name: str, operation: Any, model: Any) -> Iterator[Subject]:
    names = {operation.name, getattr(operation, "new_name", operation.name)}
    fields = [one for one in (getattr(operation, "field", None), model.fields.get(operation.name) if model else None) if one is not None]
    yield from (("definition", app, name, one) for one in names)
    yield from (("definition", app, name, one) for one in {column(field, one) for field in fields for one in names} if one)
    if not isinstance(operation, (migrations.AlterField, DatabaseDefault)):
        yield from (("field", app, name, one) for one in names)
        tables = (field.db_table or f"{app}_{name}_{one}" for field in fields if field.many_to_many for one in names)
        yield from (("relation", table) for table in tables)


def _used(app: str, name: str, operation: Any, model: Any) -> Iterator[Subject]:
    if isinstance(operation, migrations.CreateModel):
        fields = [field for _, field in operation.fields]
        for base in (resolve_relation(one, app) for one in operation.bases if isinstance(one, str)):
            yield ("model", *base)
            yield from (("field", *base, one) for one, _ in operation.fields)  # must be gone from the parent
    elif isinstance(operation, migrations.operations.fields.FieldOperation):
        fields = [one for one in (operation.field, model.fields.get(operation.name) if model else None) if one is not None]
    else:
        fields = list(model.fields.values()) if model and isinstance(operation, migrations.DeleteModel) else []
    for field in fields:
        targets = (field.remote_field.model, getattr(field.remote_field, "through", None)) if field.is_relation else ()
        yield from (("model", *resolve_relation(target, app, name)) for target in targets if target)
    mentioned = _mentioned(operation, model) | mentioned_names([getattr(field, "expression", None) for field in fields])
    yield from (("field", app, name, one) for one in mentioned)


def _mentioned(operation: Any, model: Any) -> Set[str]:
    """The fields in the indexes, constraints and options that the operation adds or removes."""
    if isinstance(operation, (migrations.RemoveIndex, migrations.RemoveConstraint)):
        return mentioned_names(named(model, operation.name))
    before = model.options.get(getattr(operation, "option_name", None)) if model and hasattr(operation, "option_value") else None
    attributes = ("index", "constraint", "option_value", "order_with_respect_to", "old_fields")
    return mentioned_names([before, *(getattr(operation, one, None) for one in attributes)])


def _words(operation: Any) -> FrozenSet[str]:
    text = repr(vars(operation))
    if isinstance(operation, migrations.RunPython):
        try:
            text = inspect.getsource(inspect.getmodule(operation.code) or operation.code)
        except (OSError, TypeError):
            pass  # without its source, it is assumed to use only the historical models
    return frozenset(re.findall(r"\w+", text.lower()))
