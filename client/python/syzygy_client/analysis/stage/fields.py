"""The stage of adding or altering one field. Fields are those of a migration state: they are not bound to a model."""

import copy
from typing import Any, Dict, Iterator, Optional, Tuple

from django.db.models import NOT_PROVIDED, Field, PositiveBigIntegerField, PositiveIntegerField, PositiveSmallIntegerField, Value
from django.utils import timezone

from .verdict import EITHER, Verdict, ambiguous, post, pre

INFINITY = float("inf")
INTEGER_BITS = {
    "SmallIntegerField": 16, "PositiveSmallIntegerField": 16, "SmallAutoField": 16,
    "IntegerField": 32, "PositiveIntegerField": 32, "AutoField": 32,
    "BigIntegerField": 64, "PositiveBigIntegerField": 64, "BigAutoField": 64,
}  # fmt: skip
TEXT_TYPES = ("CharField", "SlugField", "FileField", "FilePathField", "TextField")
_RANDOM_FUNCTIONS = ("RandomUUID", "UUID4", "UUID7")  # by class name, because older versions of Django lack some


def db_default(field: Any) -> Any:
    """NOT_PROVIDED if the field has none, as always before Django 5.0. A NULL default counts as none."""
    value = getattr(field, "db_default", NOT_PROVIDED)
    return NOT_PROVIDED if value is None or (isinstance(value, Value) and value.value is None) else value


def is_required(field: Any) -> bool:
    """Whether an INSERT that omits the field's column fails."""
    filled = db_default(field) is not NOT_PROVIDED or getattr(field, "generated", False) or _internal_type(field).endswith("AutoField")
    return not (field.null or field.many_to_many or filled or column(field, "field") is None)


def column(field: Any, name: str) -> Optional[str]:
    """None for a field that has no column."""
    named = copy.copy(field)
    named.name = name
    found: Optional[str] = None if field.many_to_many else named.get_attname_column()[1]
    return found


def is_text(field: Any) -> bool:
    return _internal_type(field) in TEXT_TYPES


def is_number(field: Any) -> bool:
    return _internal_type(field) in (*INTEGER_BITS, "DecimalField", "FloatField")


def is_positive(field: Any) -> bool:
    """Whether its column has a CHECK that rejects negative numbers."""
    return isinstance(field, (PositiveSmallIntegerField, PositiveIntegerField, PositiveBigIntegerField))


def implicit_default(field: Any) -> Any:
    """What Django writes into existing rows when it adds the field: a value, a callable or NOT_PROVIDED."""
    if field.has_default():
        return field.default
    if getattr(field, "auto_now", False) or getattr(field, "auto_now_add", False):
        return timezone.now
    if field.blank and field.empty_strings_allowed and not field.null:
        return b"" if field.get_internal_type() == "BinaryField" else ""
    return NOT_PROVIDED


def has_shareable_default(field: Any) -> bool:
    """Whether the database can give the field's default to any number of rows."""
    default = implicit_default(field)
    return default is not NOT_PROVIDED and default is not None and not field.unique


def collides_if_omitted(field: Any) -> bool:
    """Whether the field is unique, and the database may give the same value to two rows that omit it."""
    default = db_default(field)
    may_repeat = default is not NOT_PROVIDED and type(default).__name__ not in _RANDOM_FUNCTIONS
    return bool(field.unique and not field.primary_key and (may_repeat or getattr(field, "generated", False)))


def null_note(label: str) -> str:
    """For a field that becomes required after the deployment."""
    return f"old code can store NULL in {label}, so new code can read None from that field until the post-deploy stage"


def judge_addition(field: Any, label: str) -> Verdict:
    if is_required(field):
        why = f"adds NOT NULL field {label} without db_default, which new code needs and old code cannot fill"
        return ambiguous(why, "add-not-null-column")
    default = db_default(field)
    if field.unique and default is not NOT_PROVIDED and (isinstance(default, Value) or not hasattr(default, "resolve_expression")):
        return ambiguous(f"adds unique field {label} with a constant db_default, which old code would insert repeatedly", "new-unique")
    return pre(f"adds field {label}", "late-addition")


def alterations(old: Any, new: Any, name: str, label: str, connection: Any) -> Dict[str, Verdict]:
    """A verdict for each aspect that changes: "column", "type", or the name of an attribute."""
    return {aspect: verdict for aspect, verdict in _changes(old, new, name, label, connection) if verdict is not EITHER}


def _changes(old: Any, new: Any, name: str, label: str, connection: Any) -> Iterator[Tuple[str, Verdict]]:
    if column(old, name) != column(new, name):
        yield "column", ambiguous(f"renames the column of {label}, and old and new code need different names", "rename-column")
    if old.primary_key != new.primary_key:
        yield "primary_key", ambiguous(f"changes whether {label} is the primary key", "new-unique")
    if old.is_relation or new.is_relation:
        if _relation(old) != _relation(new):
            yield "type", ambiguous(f"changes the relation {label}", "new-foreign-key")
    else:
        yield "type", _type_change(old, new, label, connection)
    if old.many_to_many:
        return
    if old.null != new.null:
        yield "null", pre(f"makes {label} nullable", "loosen-constraint") if new.null else post(f"makes {label} NOT NULL", "set-not-null")
    if db_default(old) != db_default(new):
        dropped = db_default(new) is NOT_PROVIDED
        yield "db_default", post(f"drops the db_default of {label}", "drop-default") if dropped else pre(f"sets the db_default of {label}")
    if old.unique != new.unique:
        yield "unique", post(f"{'adds' if new.unique else 'drops'} the unique constraint of {label}", "new-unique")
    elif old.db_index != new.db_index and not new.unique:
        yield "db_index", pre(f"adds an index on {label}") if new.db_index else post(f"drops the index on {label}")
    enforced = getattr(new, "db_constraint", False)
    if getattr(old, "db_constraint", False) != enforced:
        yield "db_constraint", post(f"{'adds' if enforced else 'drops'} the foreign key constraint of {label}", "new-foreign-key")


def changes_only_action(old: Any, new: Any) -> bool:
    """Whether a relation keeps its target, and the database gets another action for deletes."""
    if not (old.is_relation and new.is_relation):
        return False
    (old_many, old_action, *old_target), (new_many, new_action, *new_target) = _relation(old), _relation(new)
    return (old_many, old_target) == (new_many, new_target) and old_action != new_action


def _relation(field: Any) -> Tuple[Any, ...]:
    arguments = field.deconstruct()[3]
    in_database = getattr(arguments.get("on_delete"), "operation", None)  # DB_CASCADE and the like, since Django 6.1
    names = (str(arguments.get(name, "")).lower() for name in ("to", "to_field", "through", "db_table"))
    return (bool(field.many_to_many), in_database, *names)


def _type_change(old: Any, new: Any, label: str, connection: Any) -> Verdict:
    if getattr(old, "db_collation", None) != getattr(new, "db_collation", None):
        return ambiguous(f"changes the collation of {label}", "change-type")
    (old_family, old_limits), (new_family, new_limits) = _capacity(old), _capacity(new)
    if old_family and old_family == new_family:
        if old_limits == new_limits:
            return EITHER
        if all(before <= after for before, after in zip(old_limits, new_limits)):
            return pre(f"widens {label}", "late-type-change")
        if all(before >= after for before, after in zip(old_limits, new_limits)):
            return post(f"narrows {label}", "narrow-type")
    elif _internal_type(old) == _internal_type(new) and _same_column_type(old, new, connection):
        return EITHER
    return ambiguous(f"changes the type of {label}", "change-type")


def _same_column_type(old: Any, new: Any, connection: Any) -> bool:
    """For fields of one internal type. MySQL's backend needs a connection to name a type, so the common case avoids it."""
    standard = all(type(field).db_type is Field.db_type for field in (old, new)) and old.max_length == new.max_length
    return (standard and _internal_type(old) not in ("", "DecimalField")) or bool(old.db_type(connection) == new.db_type(connection))


def _capacity(field: Any) -> Tuple[str, Tuple[float, ...]]:
    """A family of types, and limits that grow with the set of values that the column accepts. The family is empty if it is not known."""
    owner = next(base for base in type(field).__mro__ if "db_type" in vars(base))
    kind = _internal_type(field)
    if not owner.__module__.startswith("django.db.models."):  # a custom column type
        return "", ()
    if kind in INTEGER_BITS:
        return "auto" if kind.endswith("AutoField") else "integer", (INTEGER_BITS[kind], not kind.startswith("Positive"))
    if kind in TEXT_TYPES:
        return "text", (INFINITY if kind == "TextField" or field.max_length is None else field.max_length,)
    if kind == "DecimalField" and field.max_digits is not None:
        return "decimal", (field.max_digits - field.decimal_places, field.decimal_places)
    return "", ()


def _internal_type(field: Any) -> str:
    """Empty for a custom field that declares none: Django would answer with the name of its class."""
    return "" if type(field).get_internal_type is Field.get_internal_type else str(field.get_internal_type())
