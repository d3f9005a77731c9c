"""What an operation does to the old and the new release, given the whole model and the other changes.

:class:`~..analysis.stage.operations.Judge` looks at one operation, and its answers are part of plan hashes, so they never change. A danger that it does not
see is added here. These verdicts decide how new migrations are split; for an existing one they lead to a question or a refusal.
"""

from typing import Any, Dict, Iterable, Iterator, List, Optional, Set, Tuple

from django.db import migrations
from django.db.migrations.state import ProjectState
from django.db.migrations.utils import resolve_relation
from django.db.models import DO_NOTHING, NOT_PROVIDED

from ..analysis.on_delete import PROTECTING
from ..analysis.stage.conditions import Condition, conditions, ensure, without
from ..analysis.stage.constraints import UniqueKey, condition_of, key_of, named, together, unique_keys
from ..analysis.stage.fields import alterations, changes_only_action, db_default, has_shareable_default, is_required, judge_addition
from ..analysis.stage.operations import Judge, has_table, model_of
from ..analysis.stage.verdict import EITHER, Verdict, ambiguous, post, pre
from ..operations import DropDatabaseDefault, SetDatabaseDefault

FieldKey = Tuple[str, str, str]  # app, model, field


class Reviewer(Judge):
    """`final` is the state after the changes. In `keeping_apps`, ``migrate`` keeps the default of a new NOT NULL column."""

    def __init__(self, state: ProjectState, final: ProjectState, connection: Any, keeping_apps: Iterable[str] = ()) -> None:
        super().__init__(state, connection)
        self.final, self._keeping_apps = final, set(keeping_apps)
        self.new_fields: Set[FieldKey] = set()  # unknown to old code
        self._removed: Dict[Tuple[str, str], List[Condition]] = {}  # by model: what the current migration, or a package, removes
        self._defaults: Set[FieldKey] = set()  # from SetDatabaseDefault
        self._dropped_defaults: Set[FieldKey] = set()

    def begin(self, migration: Any) -> None:
        """Call before each migration. A default counts for the whole of the migrations that set and drop it."""

        def fields(kind: Any) -> Set[FieldKey]:
            return {(migration.app_label, one.model_name.lower(), one.name) for one in migration.operations if isinstance(one, kind)}

        self._defaults = self._defaults - self._dropped_defaults | fields(SetDatabaseDefault)
        self._dropped_defaults = fields(DropDatabaseDefault)
        self._removed = {model: removed for model, removed in self._removed.items() if model[0] in self._keeping_apps}

    def verdicts(self, app: str, operation: Any, state: Optional[ProjectState] = None) -> List[Verdict]:
        """One for each effect of the operation. The caller then applies it to the state."""
        return self._guarded(operation, lambda: self._verdicts(app, operation, state or self.state))

    def while_waiting(self, app: str, operation: Any) -> List[Verdict]:
        """How new code is affected by what a post-deploy operation has not removed yet."""
        return self._guarded(operation, lambda: self._while_waiting(app, operation))

    def _verdicts(self, app: str, operation: Any, state: ProjectState) -> List[Verdict]:
        key = (app, model_of(operation) or "")
        if getattr(operation, "stage", None) is None:
            if isinstance(operation, migrations.SeparateDatabaseAndState):
                return list(self._of_separate(app, operation, state))
            if key in state.models and key not in self.new_models and has_table(state.models[key].options):
                return self._of_change(state.models[key], operation) or [self._judge(app, operation, state)]
        return [self._judge(app, operation, state)]

    def _while_waiting(self, app: str, operation: Any) -> Iterator[Verdict]:
        model = self.state.models.get((app, model_of(operation)))
        if model is None or not has_table(model.options) or not isinstance(operation, (migrations.RemoveField, migrations.DeleteModel)):
            return
        for name in [operation.name] if isinstance(operation, migrations.RemoveField) else model.fields:
            label, field = f"{model.name_lower}.{name}", model.fields.get(name)
            if field and self.final_of(model) and is_required(field) and (app, model.name_lower, name) not in self._defaults:
                yield ambiguous(f"removes NOT NULL field {label}, and new code cannot insert until then", "drop-not-null-column")
            if field and self.blocks_deletes(model, field):
                yield ambiguous(
                    f"removes foreign key {label}, and until then new code cannot delete a row that it refers to", "loosen-constraint"
                )

    def final_of(self, model: Any) -> Any:
        """None if the changes delete the model."""
        return self.final.models.get((model.app_label, model.name_lower))

    def blocks_deletes(self, model: Any, field: Any) -> bool:
        """For a field that new code lacks. Django cascades in Python, along the keys that its models have. A protected row stays so."""
        if not field.is_relation or getattr(field.remote_field, "through", None) or field.remote_field.on_delete in PROTECTING:
            return False
        enforced = field.remote_field.db_constraint if field.many_to_many else getattr(field, "db_constraint", False)
        in_database = hasattr(field.remote_field.on_delete, "operation")  # DB_CASCADE and the like, since Django 6.1
        target = resolve_relation(field.remote_field.model, model.app_label, model.name_lower)
        return bool(enforced) and not in_database and (target in self.final.models or target[0] in self.final.real_apps)

    def _of_separate(self, app: str, operation: Any, state: ProjectState) -> Iterator[Verdict]:
        state = state.clone() if operation.database_operations else state
        for inner in operation.database_operations:
            yield from self.verdicts(app, inner, state)
            inner.state_forwards(app, state)

    def _of_change(self, model: Any, operation: Any) -> List[Verdict]:
        """Empty if the operation alone decides."""
        self._note_removed_conditions(model, operation)
        if isinstance(operation, migrations.operations.fields.FieldOperation):
            return self._of_field(model, operation)
        if isinstance(operation, migrations.RemoveConstraint) and named(model, operation.name):
            return [self._of_removed_constraint(model, named(model, operation.name))]
        if isinstance(operation, migrations.AddConstraint) and self._only_loosens(model, operation.constraint):
            return [pre(f"loosens constraint {operation.constraint.name}")]
        if isinstance(operation, migrations.AlterUniqueTogether):
            before, after = together(model), set(operation.option_value or ())
            removed = [self.of_removed_key(model, UniqueKey(frozenset(names))) for names in sorted(before - after)]
            return removed + [self._of_added_key(model, names) for names in sorted(after - before)]
        return []

    def _is_package(self, model: Any) -> bool:
        """A finding about a package's migration changes its stage, and so the plan hash. Such findings must stay as in 0.8.0."""
        return model.app_label in self._keeping_apps

    def _note_removed_conditions(self, model: Any, operation: Any) -> None:
        removed = self._removed.setdefault((model.app_label, model.name_lower), [])
        if isinstance(operation, migrations.RenameField):
            removed[:] = [condition.renamed(operation.name, operation.new_name) for condition in removed]
        elif isinstance(operation, migrations.RemoveConstraint):
            removed += (condition for condition in conditions(model) if condition.name == operation.name)
        elif isinstance(operation, (migrations.AddConstraint, migrations.AlterField)) and not self._is_package(model):
            removed += without(conditions(model), [*conditions(self.final_of(model)), *removed])

    def _only_loosens(self, model: Any, constraint: Any) -> bool:
        """Whether it is a CHECK that accepts whatever the removed conditions have accepted."""
        test, removed = condition_of(constraint), self._removed[model.app_label, model.name_lower]
        if self._is_package(model):
            removed = [condition for condition in removed if condition.name == constraint.name][-1:]
        return test is not None and bool(removed) and ensure(removed, [Condition(test, frozenset())])

    def _of_added_key(self, model: Any, names: Iterable[str]) -> Verdict:
        """Old code cannot violate a key with a column that it leaves NULL."""
        why = f"makes {_described(model, names)} unique"
        is_satisfied = any((model.app_label, model.name_lower, name) in self._null_fields for name in names)
        return pre(why) if is_satisfied else post(why, "new-unique")

    def _of_field(self, model: Any, operation: Any) -> List[Verdict]:
        key, label = (model.app_label, model.name_lower, operation.name), f"{model.name_lower}.{operation.name}"
        if isinstance(operation, migrations.AddField):
            self.new_fields.add(key)
        elif key not in self.new_fields:
            is_alteration = isinstance(operation, migrations.AlterField) and operation.name in model.fields
            return list(self.of_alteration(model, operation).values()) if is_alteration else []
        if isinstance(operation, migrations.RenameField):
            self.new_fields.add((*key[:2], operation.new_name))
        if operation.field is None:
            return [pre(f"changes the new field {label}")]
        kept = model.app_label in self._keeping_apps and has_shareable_default(operation.field)
        if kept or key in self._defaults:
            return [pre(f"adds field {label}", "late-addition")]
        return [] if isinstance(operation, migrations.AddField) else [judge_addition(operation.field, label)]

    def of_alteration(self, model: Any, operation: Any) -> Dict[str, Verdict]:
        """By aspect, as :func:`~..analysis.stage.fields.alterations`."""
        old, new, label = model.fields[operation.name], operation.field, f"{model.name_lower}.{operation.name}"
        found = alterations(old, new, operation.name, label, self._connection)
        if "unique" in found and old.unique:
            found["unique"] = self.of_removed_key(model, UniqueKey(frozenset([operation.name])))
        if "db_constraint" in found and getattr(old, "db_constraint", False):
            found["db_constraint"] = pre(f"drops the foreign key constraint of {label}", "loosen-constraint")
        if changes_only_action(old, new) and not self._is_package(model):
            found["type"] = _of_changed_action(old.remote_field.on_delete, new.remote_field.on_delete, label)
        places, new_places = (getattr(field, "decimal_places", None) for field in (old, new))
        if self._connection.vendor == "sqlite" and places is not None and places < (new_places or 0):
            why = "on SQLite old code rounds what new code wrote when it saves the row"
            found["type"] = ambiguous(f"adds decimal places to {label}, and {why}", "change-type")
        return found or {"type": EITHER}

    def of_removed_key(self, model: Any, key: UniqueKey) -> Verdict:
        final, what = self.final_of(model), f"drops the uniqueness of {_described(model, key.fields)}"
        if final is None or any(other.implies(key) for other in unique_keys(final)):
            return post(what)
        left_out = (model.fields[name] for name in key.fields if name in model.fields and name not in final.fields)
        if key.nulls_distinct and any(field.null and db_default(field) is NOT_PROVIDED for field in left_out):
            return post(what, "drop-unique")  # the rows of new code have NULL there
        return ambiguous(f"{what}: old code may rely on it, and new code may write duplicates", "drop-unique")

    def _of_removed_constraint(self, model: Any, old: Any) -> Verdict:
        key, final = key_of(old), self.final_of(model)
        if key:
            return self.of_removed_key(model, key)
        if final is None:
            return post(f"removes constraint {old.name}")
        if condition_of(old) is None:
            return ambiguous(f"removes constraint {old.name}: old code may rely on it, and new code may violate it", "drop-unique")
        removed = [condition for condition in conditions(model) if condition.name == old.name]
        if ensure(conditions(final), removed):
            return post(f"replaces constraint {old.name}")
        return pre(f"removes or loosens constraint {old.name}", "late-check-drop")


def _of_changed_action(old: Any, new: Any, label: str) -> Verdict:
    """Code that applies on_delete in Python never notices what the database would have done."""

    def acts_in_python(on_delete: Any) -> bool:
        return on_delete is not DO_NOTHING and not hasattr(on_delete, "operation")

    if acts_in_python(old):
        return pre(f"lets the database apply on_delete of {label}", "late-key-action")
    if acts_in_python(new):
        return post(f"stops the database from applying on_delete of {label}", "new-foreign-key")
    return ambiguous(f"changes what the database does with {label} on a delete", "new-foreign-key")


def _described(model: Any, names: Iterable[str]) -> str:
    return f"{model.name_lower} ({', '.join(sorted(names))})"
