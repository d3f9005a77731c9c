"""The stage of each operation, from the operation and the migration state before it. No model is rendered and no query is run.

The rules are those of SQL migrations (docs/stages.md): old code must survive pre-deploy changes, and new code must work both before and
after post-deploy changes. RunSQL is judged in :mod:`...judging.run_sql`.

These stages are part of plan hashes, and must stay as in 0.8.0. A newly known danger belongs in :mod:`...judging.reviewer`.
"""

import dis
import inspect
from contextlib import suppress
from typing import Any, Callable, Iterable, Iterator, List, Optional, Set, Tuple

from django.db import migrations
from django.db.migrations.state import ProjectState
from django.db.models import NOT_PROVIDED, CheckConstraint

from ...errors import ConfigurationError
from .config import parse_stage
from .constraints import together
from .fields import alterations, column, db_default, judge_addition
from .verdict import EITHER, Verdict, ambiguous, combine, given, post, pre

# By class name: some exist only in newer versions of Django, and importing those of django.contrib.postgres needs a driver.
NO_EFFECT = {
    "AlterConstraint", "AlterModelManagers", "AlterModelOptions", "AlterModelTableComment", "IgnoreMigration", "PostponeOperations",
    "RenameIndex",
}  # fmt: skip
NAMED_OBJECTS = {
    "CreateCollation": (pre, "creates collation"),
    "CreateExtension": (pre, "creates extension"),
    "RemoveCollation": (post, "removes collation"),
    "ValidateConstraint": (post, "validates constraint"),
}
_WITHOUT_EFFECT = {"RESUME", "NOP", "LOAD_CONST", "RETURN_CONST", "RETURN_VALUE"}  # bytecode


def model_of(operation: Any) -> Optional[str]:
    """The lower-case name of the model that the operation changes, if it changes exactly one."""
    if isinstance(operation, migrations.RenameModel):
        return str(operation.old_name_lower)
    name = operation.name if isinstance(operation, migrations.operations.models.ModelOperation) else getattr(operation, "model_name", None)
    return name.lower() if isinstance(name, str) else None


def advance(state: ProjectState, app: str, operation: Any) -> None:
    operation.state_forwards(app, state)
    state.__dict__.pop("apps", None)  # if a custom operation rendered the models, every later one would render them again


def replay(state: ProjectState, app: str, operation: Any) -> None:
    """:func:`advance` for an existing migration. If the operation does not fit the state, Django reports that when it needs the state."""
    with suppress(Exception):
        advance(state, app, operation)


class Judge:
    """Judges, in order, operations that are released together, and applies each to `state`."""

    def __init__(self, state: ProjectState, connection: Any, new_models: Iterable[Tuple[str, str]] = ()) -> None:
        self.state, self._connection = state, connection
        self.new_models = set(new_models)  # unknown to old code
        self.unknown: List[str] = []  # about each operation that may do anything; continues "it ..."
        self.failed = False  # judging an operation raised an exception
        self._null_fields: Set[Tuple[str, str, str]] = set()  # new, and NULL in every row that old code writes
        self._removed_indexes: Set[str] = set()

    def apply(self, app: str, operation: Any) -> Verdict:
        (verdict,) = self._guarded(operation, lambda: [self._judge(app, operation, self.state)])
        replay(self.state, app, operation)
        return verdict

    def _guarded(self, operation: Any, judge: Callable[[], Iterable[Verdict]]) -> List[Verdict]:
        """Fields and operations are arbitrary code, and Django accepts arguments that it does not document, such as max_length="30"."""
        try:
            return list(judge())
        except ConfigurationError:
            raise
        except Exception as error:
            self.failed = True
            return [self._unknown(f"contains {type(operation).__name__}, which could not be analysed ({type(error).__name__}: {error})")]

    def _unknown(self, why: str) -> Verdict:
        self.unknown.append(why)
        return ambiguous(why)

    def _judge(self, app: str, operation: Any, state: ProjectState) -> Verdict:
        if getattr(operation, "stage", None) is not None:
            name = type(operation).__name__
            return given(parse_stage(operation.stage, f"the stage of {name}"), f"contains {name}, which declares its stage")
        if isinstance(operation, migrations.SeparateDatabaseAndState):
            return self._judge_separate(app, operation, state)
        if isinstance(operation, migrations.RunPython):
            if operation.code is migrations.RunPython.noop:
                return EITHER
            return (ambiguous if is_empty_function(operation.code) else self._unknown)("runs Python code, whose effect cannot be inferred")
        classes = {base.__name__ for base in type(operation).__mro__}
        if isinstance(operation, migrations.RunSQL) or classes & NO_EFFECT:
            return EITHER
        for name in classes.intersection(NAMED_OBJECTS):
            stage, action = NAMED_OBJECTS[name]
            return stage(f"{action} {operation.name}")
        model = model_of(operation) or ""
        if isinstance(operation, migrations.CreateModel):
            self.new_models.add((app, model))
            return pre(f"creates model {model}", "late-addition") if has_table(operation.options) else EITHER
        if (app, model) in self.new_models:
            if isinstance(operation, migrations.RenameModel):
                self.new_models.add((app, operation.new_name_lower))
            return pre(f"changes the new model {model}", "late-addition")
        verdict = None
        if (app, model) in state.models:
            verdict = self._judge_change(app, model, operation, state) if has_table(state.models[app, model].options) else EITHER
        return verdict or self._unknown(f"contains {type(operation).__name__}, whose effect cannot be inferred")

    def _judge_separate(self, app: str, operation: Any, state: ProjectState) -> Verdict:
        verdicts = []
        state = state.clone() if operation.database_operations else state
        for inner in operation.database_operations:
            verdicts.append(self._judge(app, inner, state))
            inner.state_forwards(app, state)
        return combine(verdicts)

    def _judge_change(self, app: str, model: str, operation: Any, state: ProjectState) -> Optional[Verdict]:
        """For an operation on a table that old code uses. None if the operation is not known."""
        options = state.models[app, model].options
        if isinstance(operation, migrations.operations.fields.FieldOperation):
            return self._judge_field(app, model, operation, state.models[app, model].fields.get(operation.name))
        if isinstance(operation, migrations.DeleteModel):
            return post(f"deletes model {model}", "drop-table")
        if isinstance(operation, migrations.RenameModel):
            return _judge_model_rename(app, model, state)
        if isinstance(operation, migrations.AlterModelTable):
            default = f"{app}_{model}"
            return (
                EITHER
                if (operation.table or default) == (options.get("db_table") or default)
                else _renames(f"the table of {model}", "rename-table")
            )
        if isinstance(operation, migrations.AddIndex):
            name = operation.index.name
            return post(f"replaces index {name}") if name in self._removed_indexes else pre(f"adds index {name}")
        if isinstance(operation, migrations.RemoveIndex):
            self._removed_indexes.add(operation.name)
            return post(f"removes index {operation.name}")
        if isinstance(operation, migrations.AddConstraint):
            constraint = operation.constraint
            on_null = any((app, model, name) in self._null_fields for name in getattr(constraint, "fields", ()))
            satisfied = on_null and getattr(constraint, "nulls_distinct", None) is not False
            why, rule = f"adds constraint {constraint.name}", "new-check" if isinstance(constraint, CheckConstraint) else "new-unique"
            return pre(why) if satisfied else post(why, rule)
        if isinstance(operation, migrations.RemoveConstraint):
            return post(f"removes constraint {operation.name}")
        if isinstance(operation, (migrations.AlterUniqueTogether, migrations.AlterIndexTogether)):
            old, new = together(state.models[app, model], operation.option_name), set(operation.option_value or ())
            only_indexes = old < new and isinstance(operation, migrations.AlterIndexTogether)
            return EITHER if old == new else (pre if only_indexes else post)(f"changes {operation.option_name} of {model}")
        if isinstance(operation, migrations.AlterOrderWithRespectTo):
            if bool(operation.order_with_respect_to) == bool(options.get("order_with_respect_to")):
                return EITHER
            action, rule = ("adds", "add-not-null-column") if operation.order_with_respect_to else ("removes", "drop-not-null-column")
            return ambiguous(f"{action} the NOT NULL column _order of {model}", rule)
        return None

    def _judge_field(self, app: str, model: str, operation: Any, old: Any) -> Optional[Verdict]:
        label = f"{model}.{operation.name}"
        if isinstance(operation, migrations.AddField):
            field = operation.field
            if field.null and not field.has_default() and db_default(field) is NOT_PROVIDED:
                self._null_fields.add((app, model, operation.name))
            return judge_addition(field, label)
        if isinstance(operation, migrations.RemoveField):
            return post(f"removes field {label}", "drop-column")
        if isinstance(operation, migrations.AlterField) and old is not None:
            return combine(alterations(old, operation.field, operation.name, label, self._connection).values())
        if isinstance(operation, migrations.RenameField) and old is not None:
            moves_table = old.many_to_many and not (old.db_table or old.remote_field.through)
            keeps_names = column(old, operation.old_name) == column(old, operation.new_name) and not moves_table
            return EITHER if keeps_names else _renames(f"field {label}", "rename-column")
        return None


def is_empty_function(code: Any) -> bool:
    """Whether the function only returns a constant. Packages leave such functions in place of a data migration that they have retired."""
    return inspect.isfunction(code) and all(one.opname in _WITHOUT_EFFECT for one in dis.get_instructions(code))


def _renames(what: str, rule: str) -> Verdict:
    return ambiguous(f"renames {what}, and old and new code need different names", rule)


def has_table(options: Any) -> bool:
    return bool(options.get("managed", True) and not options.get("proxy"))


def _judge_model_rename(app: str, model: str, state: ProjectState) -> Verdict:
    joins, verdict = list(_join_columns(app, model, state)), _renames(f"model {model}", "rename-table")
    if not joins:
        return EITHER if state.models[app, model].options.get("db_table") else verdict
    return verdict._replace(
        advice=f"The obstacle is a many-to-many relation: even with db_table, Django renames {', and '.join(joins)}. To keep both releases "
        "working, undo the rename and delete its generated migrations (any manual edits would be lost, so keep a copy). Give each such "
        "field an explicit through model whose db_table and db_column keep those names, run makemigrations --no-split, and wrap the new "
        "operations in migrations.SeparateDatabaseAndState(state_operations=[...]). Then rename the model, and keep its table in "
        "db_table."
    )


def _join_columns(app: str, model: str, state: ProjectState) -> Iterator[str]:
    """Describes the columns of automatic through tables that are named after the model."""
    for key, owner in state.models.items():
        for name, field in owner.fields.items():
            if not field.many_to_many or field.remote_field.through:
                continue
            target = str(field.remote_field.model).lower()
            ends = [key == (app, model), target in (model, f"{app}.{model}")]
            if any(ends):
                table = field.db_table or f"{owner.options.get('db_table') or '_'.join(key)}_{name}"
                is_recursive = all(ends) or target == "self"
                columns = f"columns from_{model}_id and to_{model}_id" if is_recursive else f"column {model}_id"
                yield f"{columns} of the join table {table} (field {key[1]}.{name})"
