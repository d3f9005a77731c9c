"""Rewrites one generated operation as pieces that each fit one stage."""

import datetime
import uuid
from typing import Any, Callable, List, NamedTuple, Sequence

import django
from django.db import migrations
from django.db.models import DO_NOTHING, NOT_PROVIDED, DateTimeField
from django.db.models.functions import Now
from django.utils import timezone

from ..analysis.on_delete import cascades_in_database, is_protecting
from ..analysis.stage.constraints import UniqueKey, together
from ..analysis.stage.fields import (
    alterations,
    collides_if_omitted,
    db_default,
    has_shareable_default,
    implicit_default,
    is_required,
    is_text,
)
from ..analysis.stage.operations import has_table, model_of
from ..analysis.stage.verdict import Kind, Verdict, ambiguous, combine, post, pre
from ..database.column_defaults import per_row_sql, unique_default_sql
from ..judging.reviewer import Reviewer
from ..operations import DropDatabaseDefault, SetDatabaseDefault

HAS_DB_DEFAULT = django.VERSION >= (5, 0)
CONSTANT_CALLABLES = (bytes, dict, list, str)
# Other callables may generate secrets or identifiers, which the rows of new code must not share.
HARMLESS_CALLABLES = (*CONSTANT_CALLABLES, timezone.now, timezone.localdate, datetime.date.today, datetime.datetime.now)

# Gets "model.field". Returns a temporary default, None to make the column nullable, or NOT_PROVIDED if there is no answer.
AskDefault = Callable[[str], Any]


class Piece(NamedTuple):
    operation: Any
    verdict: Verdict


class Finish(migrations.SeparateDatabaseAndState):
    """Keeps the place of the post-deploy steps of a column rename among the other operations. It is never written."""

    def __init__(self, rename: Any) -> None:
        super().__init__(database_operations=[rename])
        self.rename = rename

    def describe(self) -> str:
        return f"Finish: {self.rename.describe()}"

    @property
    def migration_name_fragment(self) -> str:
        return f"finish_{self.rename.migration_name_fragment}"


def can_bridge(app: str, operation: Any, state: Any) -> bool:
    """For an operation that renames a column: whether a copy can serve the new name. Django groups by the primary key."""
    model = state.models.get((app, model_of(operation)))
    field = model.fields.get(operation.name) if model else None
    return field is not None and not (field.many_to_many or field.primary_key)


class Halves:
    """For the operations of one run of ``makemigrations``, in order. The caller advances the reviewer.

    With `online`, the pieces may be ones that work only with online steps. `early_keys` are the operations whose keys the author
    wants to add or drop before the deployment.
    """

    def __init__(
        self, reviewer: Reviewer, connection: Any, ask_default: AskDefault, online: bool = False, early_keys: Sequence[Any] = ()
    ) -> None:
        self._early_keys = early_keys
        self._reviewer, self._connection, self._ask_default, self._online = reviewer, connection, ask_default, online

    def of(self, app: str, operation: Any) -> List[Piece]:
        key = (app, model_of(operation))
        model = self._reviewer.state.models.get(key)
        in_use = model is not None and key not in self._reviewer.new_models and has_table(model.options)
        unknown_before = len(self._reviewer.unknown)
        verdicts = self._reviewer.verdicts(app, operation)
        whole = Piece(operation, combine(verdicts))
        if len(self._reviewer.unknown) > unknown_before:
            return [whole]
        if operation in self._early_keys and all(
            one.rule == "new-unique" or one.kind in (Kind.PRE_DEPLOY, Kind.EITHER) for one in verdicts
        ):
            return [Piece(operation, pre(whole.verdict.why, "late-addition"))]
        if self._online and self._only_renames_column(app, model, whole):
            why = f"renames the column of {key[1]}.{operation.name}"
            return [Piece(operation, pre(why, "late-addition")), Piece(Finish(operation), post(why, "drop-column"))]
        splitters = {
            migrations.AddField: self._add_field,
            migrations.AlterField: self._alter_field,
            migrations.RemoveField: self._remove_field,
            migrations.DeleteModel: self._delete_model,
            migrations.AlterUniqueTogether: self._alter_unique_together,
        }
        return splitters[type(operation)](model, whole) if in_use and type(operation) in splitters else [whole]

    def _only_renames_column(self, app: str, model: Any, whole: Piece) -> bool:
        operation = whole.operation
        if whole.verdict.rule != "rename-column" or not can_bridge(app, operation, self._reviewer.state):
            return False
        if isinstance(operation, migrations.RenameField):
            return True
        return list(alterations(model.fields[operation.name], operation.field, operation.name, "", self._connection)) == ["column"]

    def _add_field(self, model: Any, whole: Piece) -> List[Piece]:
        """Old code omits the column, so the database supplies the default until the post-deploy stage."""
        operation, field = whole.operation, whole.operation.field
        is_fillable = has_shareable_default(field) or (self._online and unique_default_sql(field))
        if field.many_to_many or getattr(field, "generated", False) or db_default(field) is not NOT_PROVIDED or not is_fillable:
            return [whole]
        table, name, default = operation.model_name, operation.name, implicit_default(field)
        adds, drops = pre(f"adds field {table}.{name}", "late-addition"), post(f"drops the default of {table}.{name}", "drop-default")
        optional = _with_db_default(field, default)
        if optional is None:
            set_default, drop_default = SetDatabaseDefault(table, name, default), DropDatabaseDefault(table, name, default)
            return [Piece(operation, adds), Piece(set_default, adds), Piece(drop_default, drops)]
        final = field if operation.preserve_default else _changed(field, default=NOT_PROVIDED)
        return [
            Piece(migrations.AddField(table, name, optional, operation.preserve_default), adds),
            Piece(migrations.AlterField(table, name, final), drops),
        ]

    def _alter_field(self, model: Any, whole: Piece) -> List[Piece]:
        """Between the stages, the column has the more permissive value of each attribute."""
        operation = whole.operation
        aspects = self._reviewer.of_alteration(model, operation)
        early, late = ([one for one in aspects.values() if one.kind is kind] for kind in (Kind.PRE_DEPLOY, Kind.POST_DEPLOY))
        unclear = [one for one in aspects.values() if one.kind is Kind.AMBIGUOUS]
        if early and unclear == [aspects.get("unique")] and model.fields[operation.name].unique and not operation.field.is_relation:
            # New code needs the other changes, however the question about the key is answered.
            keeping_key = migrations.AlterField(operation.model_name, operation.name, _changed(operation.field, _unique=True))
            return [*self._alter_field(model, whole._replace(operation=keeping_key)), Piece(operation, unclear[0])]
        if unclear or not early or not late:
            return [Piece(operation, _most_harmful(unclear or list(aspects.values())))]
        old, new = model.fields[operation.name], operation.field
        widens = "type" in aspects and aspects["type"].kind is Kind.PRE_DEPLOY
        between = {name: getattr(new if one.kind is Kind.PRE_DEPLOY else old, name) for name, one in aspects.items() if name != "type"}
        between["_unique"] = between.pop("unique", old.unique)
        between.setdefault("db_index", old.db_index)
        first = migrations.AlterField(operation.model_name, operation.name, _changed(new if widens else old, **between))
        return [Piece(first, _most_harmful(early)), Piece(operation, _most_harmful(late))]

    def _remove_field(self, model: Any, whole: Piece) -> List[Piece]:
        """New code omits the column, and deletes the rows that it refers to."""
        table, name = whole.operation.model_name, whole.operation.name
        field, label = model.fields[name], f"{table}.{name}"
        if not is_required(field) or self._reviewer.final_of(model) is None:
            return [*self._without_keys(model, name, whole), whole]
        if field.primary_key:
            return [Piece(whole.operation, ambiguous(f"removes the primary key {label}", "drop-not-null-column"))]
        unenforced = self._without_keys(model, name, whole)
        if unenforced:
            field = unenforced[0].operation.field
        default, allows = self._temporary_default(field, label), pre(f"lets new code omit {label}", "drop-not-null-column")
        if default is NOT_PROVIDED:
            allows = ambiguous(
                f"makes {label} nullable until its removal, because it has no default that rows can share: old code then reads None, "
                "which its model forbids",
                "drop-not-null-column",
            )
        optional = _changed(field, null=True) if default is None or default is NOT_PROVIDED else _with_db_default(field, default)
        if optional is not None:
            return [Piece(migrations.AlterField(table, name, optional), allows), whole]
        pieces = [*unenforced, Piece(SetDatabaseDefault(table, name, default), allows)]
        if self._connection.features.can_rollback_ddl:  # so that reverting the removal restores the default
            pieces.append(Piece(DropDatabaseDefault(table, name, default), whole.verdict))
        return [*pieces, whole]

    def _temporary_default(self, field: Any, label: str) -> Any:
        default = implicit_default(field)
        if default is uuid.uuid4 and per_row_sql(field, default, self._connection.vendor):
            return default
        if field.unique:
            return NOT_PROVIDED
        if has_shareable_default(field) and (not callable(default) or default in HARMLESS_CALLABLES):
            return default
        answer = self._ask_default(label)
        is_empty_by_default = is_text(field) and not field.has_default() and not field.choices
        return "" if answer is NOT_PROVIDED and is_empty_by_default else answer

    def _delete_model(self, model: Any, whole: Piece) -> List[Piece]:
        return [*(piece for name in model.fields for piece in self._without_keys(model, name, whole)), whole]

    def _without_keys(self, model: Any, name: str, removal: Piece) -> List[Piece]:
        """Drops the keys of a removed field that new code would notice. Those that old code relies on go only at the author's request."""
        old, label, is_requested = model.fields[name], f"{model.name_lower}.{name}", removal.operation in self._early_keys
        if self._reviewer.blocks_deletes(model, old) or (is_requested and (is_protecting(old) or cascades_in_database(old))):
            field, why = old.clone(), f"drops the foreign key constraint of {label}"
            (field.remote_field if field.many_to_many else field).db_constraint = False
            if cascades_in_database(old):
                field.remote_field.on_delete = DO_NOTHING
        elif is_requested and collides_if_omitted(old) and not old.one_to_one:
            field, why = _changed(old, _unique=False), f"drops the unique constraint of {label}"
        else:
            return []
        return [Piece(migrations.AlterField(model.name_lower, name, field), pre(why, "loosen-constraint"))]

    def _alter_unique_together(self, model: Any, whole: Piece) -> List[Piece]:
        """The keys whose removal needs a decision are removed first, on their own."""
        before, after = together(model), set(whole.operation.option_value or ())
        verdicts = {names: self._reviewer.of_removed_key(model, UniqueKey(frozenset(names))) for names in sorted(before - after)}
        unclear = [names for names, verdict in verdicts.items() if verdict.kind is Kind.AMBIGUOUS]
        if not unclear:
            return [whole]
        remaining = before.difference(unclear)
        first = Piece(migrations.AlterUniqueTogether(whole.operation.name, remaining), verdicts[unclear[0]])
        return [first] if remaining == after else [first, Piece(whole.operation, post(f"changes unique_together of {model.name_lower}"))]


def _most_harmful(verdicts: List[Verdict]) -> Verdict:
    return combine(sorted(verdicts, key=lambda verdict: not verdict.rule))


def _with_db_default(field: Any, default: Any) -> Any:
    """None if ``db_default`` cannot express the default, or the field's class does not support it."""
    if default is timezone.now and isinstance(field, DateTimeField):
        default = Now()
    elif callable(default) and default in CONSTANT_CALLABLES:
        default = default()
    if not HAS_DB_DEFAULT or callable(default):  # its value may differ between environments, and must not be written into a migration
        return None
    changed = _changed(field, db_default=default)
    return changed if db_default(changed.clone()) is not NOT_PROVIDED else None


def _changed(field: Any, **attributes: Any) -> Any:
    changed = field.clone()
    vars(changed).pop("unique", None)  # a cached property
    vars(changed).update(attributes)
    return changed
