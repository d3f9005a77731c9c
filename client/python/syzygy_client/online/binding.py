"""Binds the steps of a migration to the fields that they were written for, and finds the steps that a merge has made stale.

The binding is a comment in the steps file. Its digest covers only what a migration file states, and nothing
that Django, the database or the ``syzygy`` program derives from it. Users' repositories contain the digest: never change its facts.

Only the migration's own app counts. Another app's migration need not depend on this one, so the graph cannot tell which of them is later.
"""

import hashlib
import re
from typing import Any, Iterable, Iterator, List, NamedTuple, Optional, Sequence, Set, Tuple

from django.db import migrations
from django.db.migrations.operations.fields import FieldOperation
from django.db.migrations.operations.models import IndexOperation
from django.db.migrations.state import ProjectState
from django.db.migrations.utils import resolve_relation
from django.db.models import NOT_PROVIDED

from ..analysis.migration_sql import flat
from ..analysis.stage.config import Key, is_third_party
from ..analysis.stage.constraints import mentioned_names, named, together
from ..analysis.stage.fields import column, is_text
from ..analysis.stage.operations import model_of, replay
from ..base.text_files import read_text
from .steps_file import source_path, steps_path

RECENT_MIGRATIONS = 10  # a migration that this many follow in its app is taken to be deployed

_DIGITS = 12
_LINE = re.compile(r"(?m)^-- Tables: (\w+)( and a database)?")
_OF_TYPE = ("max_length", "max_digits", "decimal_places", "db_collation")
_OF_COLUMN = ("null", "primary_key", "unique", "db_index", "db_constraint")


class Binding(NamedTuple):
    digest: str
    inspected: bool  # the steps also know objects that only one database has


class StaleSteps(NamedTuple):
    migration: Any
    binding: Binding
    parallel: List[Key]  # the migrations of another branch that have changed its fields

    def message(self) -> str:
        cause = f"{' and '.join(map('.'.join, self.parallel))}, from another branch," if self.parallel else "an earlier migration"
        return f"the steps of {self.migration} were written for other tables: {cause} has changed a field that they use, or its indexes"

    def hint(self) -> str:
        start = f"{order_advice(self.migration, self.parallel)} Otherwise, to" if self.parallel else "To"
        return f"{start} write the steps again, run: manage.py syzygysplit {self.migration}{' --inspect' * self.binding.inspected}"


def order_advice(migration: Any, parallel: Sequence[Key]) -> str:
    names = " and ".join(map(".".join, parallel))
    return f'If {migration} is deployed already, add ("{migration.app_label}", "{last_part(migration)}") to the dependencies of {names}.'


def last_part(migration: Any) -> str:
    """The name of the migration that runs its last step."""
    return str(getattr(migration, "finished_by", "") or migration.name)


def with_binding(text: str, binding: Binding) -> str:
    """`text` is that of a steps file."""
    return text.replace("\n-- syzygy:", f"\n-- Tables: {binding.digest}{' and a database' * binding.inspected}\n-- syzygy:", 1)


def recorded_binding(migration: Any) -> Optional[Binding]:
    """None if it has no readable steps file, or if that is older than 0.3.0."""
    if not getattr(migration, "steps", ""):
        return None
    try:
        found = _LINE.search(read_text(steps_path(source_path(migration))))
    except OSError:
        return None
    return Binding(found[1], bool(found[2])) if found else None


def digest(migration: Any, state: ProjectState) -> str:
    """`state` is the one before the migration."""
    facts = {fact for _, operation in flat(migration.operations) for fact in _facts(migration.app_label, operation, state)}
    return hashlib.sha256("\n".join(sorted(facts)).encode()).hexdigest()[:_DIGITS]


def stale_steps(inference: Any, keys: Iterable[Key]) -> List[StaleSteps]:
    """Those of the project's recent migrations among `keys`. It replays the graph at most once, and again for each that is stale."""
    graph = inference.graph
    bindings = {key: recorded_binding(graph.nodes[key]) for key in keys if _may_be_pending(inference, key)}
    pending = {key: binding for key, binding in bindings.items() if binding}
    stale: List[StaleSteps] = []
    state = inference.empty_state()
    for position, migration in enumerate(inference.ordered if pending else ()):
        key = _key(migration)
        if key in pending:
            before = _after(state, _beside(graph, key, inference.ordered[position:]))
            if digest(migration, before) != pending[key].digest:
                stale.append(StaleSteps(migration, pending[key], parallel_changes(inference, key)))
        _apply(migration, state)
    return stale


def parallel_changes(inference: Any, key: Key) -> List[Key]:
    """The migrations that change the fields of this one, although neither depends on the other."""
    migration, beside = inference.graph.nodes[key], _beside(inference.graph, key, inference.ordered)
    if not beside:
        return []
    excluded = {*inference.graph.backwards_plan(key), *map(_key, beside)}
    state = _after(inference.empty_state(), [one for one in inference.ordered if _key(one) not in excluded])
    found: List[Key] = []
    for other in beside:
        before = digest(migration, state)
        _apply(other, state)
        if digest(migration, state) != before:
            found.append(_key(other))
    return found


def _key(migration: Any) -> Key:
    return migration.app_label, migration.name


def _may_be_pending(inference: Any, key: Key) -> bool:
    if not getattr(inference.graph.nodes[key], "steps", "") or is_third_party(key[0]) or inference.config.is_historical(key):
        return False
    return len([later for later in inference.graph.backwards_plan(key) if later[0] == key[0]]) <= RECENT_MIGRATIONS


def _beside(graph: Any, key: Key, candidates: Sequence[Any]) -> List[Any]:
    """Those of its app that neither depend on it, nor it on them."""
    related = {*graph.forwards_plan(key), *graph.backwards_plan(key)}
    return [one for one in candidates if one.app_label == key[0] and _key(one) not in related]


def _after(state: ProjectState, applied: Sequence[Any]) -> ProjectState:
    state = state.clone() if applied else state
    for migration in applied:
        _apply(migration, state)
    return state


def _apply(migration: Any, state: ProjectState) -> None:
    for operation in migration.operations:
        replay(state, migration.app_label, operation)


def _table(model: Any) -> str:
    return str(model.options.get("db_table") or f"{model.app_label}_{model.name_lower}")


def _facts(app: str, operation: Any, state: ProjectState) -> Iterator[str]:
    if isinstance(operation, migrations.RunSQL):
        yield from _facts_of_sql(app, set(re.findall(r"\w+", repr(operation.sql).replace("\\n", " ").lower())), state)
    model = state.models.get((app, model_of(operation)))
    if model is None:
        return
    yield _table(model)
    if isinstance(operation, FieldOperation):
        if operation.name in model.fields:
            yield _definition(model, operation.name)
            yield from _dependents(model, operation.name, state) if _copies_column(operation, model.fields[operation.name]) else ()
    elif isinstance(operation, (migrations.RemoveIndex, migrations.RemoveConstraint)):
        yield f"{operation.name} {'exists' if named(model, operation.name) else 'is missing'}"
    elif isinstance(operation, IndexOperation):
        yield from _columns(model, getattr(operation, "index", None) or getattr(operation, "constraint", None))
    elif isinstance(operation, migrations.AlterUniqueTogether):
        yield f"{_table(model)} unique {sorted(together(model))}"
        yield from _columns(model, operation.option_value)


def _facts_of_sql(app: str, words: Set[str], state: ProjectState) -> Iterator[str]:
    for model in (one for one in state.models.values() if one.app_label == app and _table(one).lower() in words):
        for name in (name for name, field in model.fields.items() if (column(field, name) or "").lower() in words):
            yield _definition(model, name)
            yield from _dependents(model, name, state) if words & {"type", "rename"} else ()


def _type(field: Any) -> Tuple[str, ...]:
    """The type of a relation is that of its target."""
    kind = "relation" if field.is_relation else field.get_internal_type()
    return (kind, *(f"{name}={getattr(field, name)}" for name in _OF_TYPE if getattr(field, name, None)))


def _definition(model: Any, name: str) -> str:
    field = model.fields[name]
    flags = [one for one in _OF_COLUMN if getattr(field, one, False)]
    flags += ["db_default"] * (getattr(field, "db_default", NOT_PROVIDED) is not NOT_PROVIDED)
    return " ".join([f"{_table(model)}.{column(field, name)}", *_type(field), *flags])


def _copies_column(operation: Any, old: Any) -> bool:
    """Whether its steps may rebuild the column's indexes and constraints."""
    if not isinstance(operation, migrations.AlterField):
        return isinstance(operation, migrations.RenameField)
    new = operation.field
    if column(old, operation.name) != column(new, operation.name):
        return True
    is_longer_text = is_text(old) and is_text(new) and (new.max_length is None or new.max_length > (old.max_length or new.max_length))
    return _type(old) != _type(new) and not is_longer_text


def _columns(model: Any, user: Any) -> List[str]:
    """Those that an index, a constraint or an option names."""
    return sorted(f"{_table(model)}.{column(model.fields[name], name)}" for name in mentioned_names(user) & model.fields.keys())


def _dependents(model: Any, name: str, state: ProjectState) -> Iterator[str]:
    for one in (*model.options.get("indexes", ()), *model.options.get("constraints", ())):
        if name in mentioned_names(one):
            yield f"{one.name} {type(one).__name__} on {' '.join(_columns(model, one))}"
    for option in ("unique_together", "index_together"):
        yield from (f"{option} on {' '.join(_columns(model, names))}" for names in together(model, option) if name in names)
    for other in (one for one in state.models.values() if one.app_label == model.app_label):
        for other_name, field in other.fields.items():
            if _refers_to(field, other, model, name):
                yield f"{_table(other)}.{other_name} refers to {_table(model)}.{name}"


def _refers_to(field: Any, owner: Any, model: Any, name: str) -> bool:
    target = getattr(field.remote_field, "model", None)
    if not target or resolve_relation(target, owner.app_label, owner.name_lower) != (model.app_label, model.name_lower):
        return False
    to_field = next(iter(getattr(field, "to_fields", ())), None)
    return bool(to_field == name if to_field else model.fields[name].primary_key)
