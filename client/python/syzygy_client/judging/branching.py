"""Lets a handwritten migration branch off before the waiting ones that it does not need, so that it can be pre-deploy.

The rule is that of generated migrations: two operations can run in either order unless their footprints conflict. Code can also read the
rows that other code writes, so two pieces of code keep their order unless they name different models.
"""

from typing import AbstractSet, Any, Callable, Dict, FrozenSet, Iterable, Iterator, List, NamedTuple, Optional, Set, Tuple

from django.db import migrations
from django.db.migrations.autodetector import MigrationAutodetector
from django.db.migrations.state import ProjectState
from django.db.migrations.utils import resolve_relation
from django.db.models import DO_NOTHING, NOT_PROVIDED, SET_NULL

from ..analysis.on_delete import PROTECTING
from ..analysis.python.row_writes import RowWrites
from ..analysis.stage.config import Key
from ..analysis.stage.constraints import is_key, mentioned_names, named, together
from ..analysis.stage.fields import alterations, db_default
from ..analysis.stage.operations import model_of, replay
from ..daemon.plan import POST_DEPLOY
from ..online.footprints import Footprint, online_footprint
from ..operations import DropDatabaseDefault
from .data_code import row_writes
from .inference import Inference
from .waiting import deferred, unfinished_footprints

_REMOVALS = (migrations.RemoveField, migrations.DeleteModel, migrations.RemoveIndex)


class Rewiring(NamedTuple):
    """An edit of one migration's dependencies."""

    key: Key
    old: Key
    new: List[Key]

    def advice(self) -> str:
        return f"In {'.'.join(self.key)}, replace the dependency {shown_dependencies([self.old])} with {shown_dependencies(self.new)}."


class _Work(NamedTuple):
    """Of one operation."""

    footprint: Footprint
    models: FrozenSet[Key]  # that its code names
    only_drops_rule: bool = False  # a default or a key, so code that names its field does not depend on it
    only_removes: bool = False
    added_keys: FrozenSet[str] = frozenset()  # their fields
    dropped_keys: FrozenSet[str] = frozenset()
    constrains: FrozenSet[Key] = frozenset()  # the model whose existing rows must satisfy it
    changes_deletes: bool = False  # until it has run, delete() still follows a relation
    model: Optional[Key] = None  # that it changes
    writes: Optional[RowWrites] = None  # of its code; None if they are not known

    def precedes(self, later: "_Work") -> bool:
        """Whether this waiting operation must run first."""
        if self.dropped_keys and self._may_reject(later):
            return True
        if self.only_drops_rule:
            return self.footprint.conflicts(later.footprint._replace(words=frozenset()))
        if self.changes_deletes and "delete" in later.footprint.words:  # a cascade can begin at any model
            return True
        if not self.added_keys.isdisjoint(later.footprint.words):  # an upsert needs the new key
            return True
        if self.footprint.words and later.constrains and (not self.models or later.constrains <= self.models):
            return True  # the code may repair the rows that the constraint would reject
        is_code_after_code = bool(self.footprint.words and later.footprint.words)
        have_other_rows = bool(self.models and later.models) and self.models.isdisjoint(later.models)
        return self.footprint.conflicts(later.footprint) or (is_code_after_code and not have_other_rows)

    def _may_reject(self, code: "_Work") -> bool:
        """Whether a key that this operation drops may reject a row of that code."""
        names_key = not self.dropped_keys.isdisjoint(code.footprint.words)
        if code.writes is None:
            return names_key
        return not self.dropped_keys.isdisjoint(code.writes.assigned) or (code.writes.inserts and (names_key or self.model in code.models))


class Branching:
    def __init__(self, inference: Inference) -> None:
        self._inference, self._graph = inference, inference.graph
        self._waiting = deferred(inference)
        self._work: Dict[Key, List[_Work]] = {key: [] for key in self._graph.nodes}
        state = inference.empty_state()
        for migration in inference.ordered:
            key = app, _ = migration.app_label, migration.name
            is_judged = not (inference.config.is_historical(key) or inference.has_failed(key))
            finishing = (app, getattr(migration, "finished_by", ""))
            if is_judged and finishing in self._work:
                unfinished = unfinished_footprints(migration, state, inference.connection)
                self._work[finishing] += (_Work(touched, _models_named(touched.words, state)) for touched in unfinished)
            for operation in migration.operations:
                if is_judged:
                    self._work[key].append(self._work_of(app, operation, state))
                replay(state, app, operation)

    def branched(self, empty: Any) -> Tuple[List[Any], List[Key]]:
        """The migrations to write for the one of ``--empty``, and those that it now avoids.

        Its operations are not known yet, so it passes only removals. It could not rely on those as it could on a new key, or on copied rows.
        """
        leaves = list(map(tuple, empty.dependencies))
        needs, avoided = self._before(leaves, lambda key: all(work.only_removes for work in self._work[key]))
        if not avoided:
            return [empty], []
        empty.dependencies = needs
        merge = merge_of(empty, [*leaves, (empty.app_label, empty.name)])
        vars(merge).update(stage=POST_DEPLOY, generated_stage=POST_DEPLOY)
        return [empty, merge], avoided

    def rewirings(self, key: Key) -> List[Rewiring]:
        """The edits by which this migration, and those that follow it, avoid the waiting migrations that they do not need."""
        later = self._graph.backwards_plan(key)
        if any(map(self._inference.has_failed, later)):
            return []
        found = []
        for parent in sorted(node.key for node in self._graph.node_map[key].parents):
            needs, avoided = self._before([parent], lambda waiting: not any(self._precedes(waiting, one) for one in later))
            found += [Rewiring(key, parent, needs)] if avoided else []
        return found

    def advice(self, key: Key, blocker: Key, pending: AbstractSet[Key] = frozenset()) -> str:
        """How an existing pre-deploy migration can avoid `blocker`. Empty if it cannot, or would wait for another among `pending`."""
        behind = set(self._graph.backwards_plan(blocker))
        edits: List[Rewiring] = []
        # An earlier pre-deploy migration that it depends on may be behind the blocker too.
        for early in sorted(behind.intersection(self._graph.forwards_plan(key)) - self._waiting.keys()):
            waiting = {node.key for node in self._graph.node_map[early].parents} & behind & self._waiting.keys()
            avoiding = [edit for edit in self.rewirings(early) if edit.old in waiting and behind.isdisjoint(edit.new)]
            if len(avoiding) < len(waiting):
                return ""
            edits += avoiding
        if not edits or any(new in pending and new in self._waiting for edit in edits for new in edit.new):
            return ""
        return (
            f"{'.'.join(key)} uses nothing that {'.'.join(blocker)} changes, so it can run first. {' '.join(edit.advice() for edit in edits)} "
            "After the edit, run: python manage.py makemigrations --merge"
        )

    def overtaken(self, key: Key, pending: AbstractSet[Key]) -> List[Key]:
        """The waiting migrations among `pending` that this one may need, although neither depends on the other."""
        ordered = {*self._graph.forwards_plan(key), *self._graph.backwards_plan(key)}
        beside = sorted(pending & self._waiting.keys() - ordered)
        return [waiting for waiting in beside if waiting[0] == key[0] and self._precedes(waiting, key)]

    def _precedes(self, waiting: Key, later: Key) -> bool:
        return any(first.precedes(second) for first in self._work[waiting] for second in self._work[later])

    def _before(self, keys: Iterable[Key], is_unneeded: Callable[[Key], bool]) -> Tuple[List[Key], List[Key]]:
        """The dependencies to use instead of `keys`, and the migrations with work that those avoid."""
        todo, found = list(keys), set()
        passed: Set[Key] = set()
        while todo:
            key = todo.pop()
            if key not in passed and self._is_passable(key) and is_unneeded(key):
                passed.add(key)
                todo += (parent.key for parent in self._graph.node_map[key].parents)
            elif key not in passed:
                found.add(key)
        implied = {earlier for key in found for earlier in self._graph.forwards_plan(key)[:-1] if earlier[0] == key[0]}
        return sorted(found - implied), sorted(key for key in passed - implied if self._work[key])

    def _is_passable(self, key: Key) -> bool:
        migration, parents = self._graph.nodes[key], self._graph.node_map[key].parents
        is_unwritten = not self._work[key] and len(parents) < 2  # neither a merge nor the end of online steps
        is_first = not any(parent.key[0] == key[0] for parent in parents)
        return key in self._waiting and not (is_unwritten or is_first or migration.replaces or self._inference.has_failed(key))

    def _work_of(self, app: str, operation: Any, state: ProjectState) -> _Work:
        touched = online_footprint(app, operation, state, self._inference.connection)
        label = (app, model_of(operation) or "")
        model = state.models.get(label)
        dropped = self._dropped_rules(model, operation)
        changes_deletes = model is not None and _changes_deletes(model, operation)
        added_keys, dropped_keys = _key_fields(model, operation) if model else (set(), set())
        is_constraint = isinstance(operation, migrations.AddConstraint) or bool(added_keys)
        return _Work(
            touched,
            _models_named(touched.words, state),
            only_drops_rule=bool(dropped),
            only_removes=dropped == {"db_default"} or (isinstance(operation, _REMOVALS) and not changes_deletes),
            added_keys=frozenset(map(str.lower, added_keys)),
            dropped_keys=frozenset(map(str.lower, dropped_keys)),
            constrains=frozenset([label] if is_constraint else ()),
            changes_deletes=changes_deletes,
            model=label,
            writes=row_writes(operation) if touched.words else None,
        )

    def _dropped_rules(self, model: Any, operation: Any) -> Set[str]:
        """Which of "db_default" and "unique" the operation takes from a field. Empty if it does anything else."""
        if type(operation) is not migrations.AlterField or model is None or operation.name not in model.fields:
            return {"db_default"} if isinstance(operation, DropDatabaseDefault) else set()
        new = operation.field
        found = set(alterations(model.fields[operation.name], new, operation.name, "", self._inference.connection))
        lacked = {aspect for aspect, has in (("db_default", db_default(new) is not NOT_PROVIDED), ("unique", new.unique)) if not has}
        return found if found <= lacked and not _changes_deletes(model, operation) else set()


def merge_of(branch: Any, leaves: List[Key]) -> Any:
    """The migration that joins the leaves of the branch's app."""
    latest = max(MigrationAutodetector.parse_number(name) or 0 for _, name in leaves)
    merge = migrations.Migration(f"{latest + 1:04}_merge_{branch.name.partition('_')[2] or branch.name}"[:100], branch.app_label)
    merge.dependencies = leaves
    return merge


def shown_dependencies(keys: Iterable[Key]) -> str:
    return ", ".join(f'("{app}", "{name}")' for app, name in keys)


def _key_fields(model: Any, operation: Any) -> Tuple[Set[str], Set[str]]:
    """The fields of the keys that the operation adds, and of those that it drops."""

    def of(constraint: Any) -> Set[str]:
        if not is_key(constraint):
            return set()
        return mentioned_names([getattr(constraint, "fields", ()), constraint.expressions, constraint.condition]) & set(model.fields)

    if isinstance(operation, migrations.AlterUniqueTogether):
        before, after = together(model), set(operation.option_value or ())
        return mentioned_names(after - before), mentioned_names(before - after)
    if isinstance(operation, migrations.RemoveConstraint):
        return set(), of(named(model, operation.name))
    old = model.fields.get(operation.name) if isinstance(operation, migrations.AlterField) else None
    if old is not None and old.unique != operation.field.unique:
        return (set(), {operation.name}) if old.unique else ({operation.name}, set())
    return of(getattr(operation, "constraint", None)), set()


def _changes_deletes(model: Any, operation: Any) -> bool:
    """Whether it ends an on_delete that destroys or protects rows. Those of a deleted model are lost anyway."""
    if isinstance(operation, migrations.DeleteModel):
        return any(_on_delete(field) in PROTECTING for field in model.fields.values())
    old = model.fields.get(operation.name) if isinstance(operation, (migrations.RemoveField, migrations.AlterField)) else None
    return old is not None and _on_delete(old) not in (None, DO_NOTHING, SET_NULL, _on_delete(operation.field))


def _on_delete(field: Any) -> Any:
    return getattr(getattr(field, "remote_field", None), "on_delete", None)


def _models_named(words: AbstractSet[str], state: ProjectState) -> FrozenSet[Key]:
    return frozenset(label for model in state.models.values() for label in _reached(model, words)) if words else frozenset()


def _reached(model: Any, words: AbstractSet[str]) -> Iterator[Key]:
    """The model, if code with these words names it or follows a relation to it, and the models to which it follows one from there."""
    app, name = model.app_label, model.name_lower
    relations = {field_name: field for field_name, field in model.fields.items() if field.is_relation}
    table = model.options.get("db_table") or f"{app}_{name}"
    reverse_names = (str(field.remote_field.related_name).lower() for field in relations.values() if field.remote_field.related_name)
    if not words.isdisjoint([name, f"{name}_set", table.lower(), *reverse_names]):
        yield app, name
    for field_name, field in relations.items():
        if field_name.lower() in words:
            yield resolve_relation(field.remote_field.model, app, name)
