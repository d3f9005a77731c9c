"""The stage of adding or altering one field. Fields are those of a migration state: they are not bound to a model."""

import copy
from typing import Any, Iterator, Optional, Tuple

from django.db.models import NOT_PROVIDED, Field, Value

from .verdict import EITHER, Verdict, ambiguous, combine, post, pre

INFINITY = float("inf")
INTEGER_BITS = {
    "SmallIntegerField": 16, "PositiveSmallIntegerField": 16, "SmallAutoField": 16,
    "IntegerField": 32, "PositiveIntegerField": 32, "AutoField": 32,
    "BigIntegerField": 64, "PositiveBigIntegerField": 64, "BigAutoField": 64,
}  # fmt: skip
TEXT_TYPES = ("CharField", "SlugField", "FileField", "FilePathField", "TextField")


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


def judge_addition(field: Any, label: str) -> Verdict:
    if is_required(field):
        return ambiguous(f"adds NOT NULL field {label} without db_default, which new code needs and old code cannot fill")
    default = db_default(field)
    if field.unique and default is not NOT_PROVIDED and (isinstance(default, Value) or not hasattr(default, "resolve_expression")):
        return ambiguous(f"adds unique field {label} with a constant db_default, which old code would insert repeatedly")
    return pre(f"adds field {label}")


def judge_alteration(old: Any, new: Any, name: str, label: str, connection: Any) -> Verdict:
    return combine(_changes(old, new, name, label, connection))


def _changes(old: Any, new: Any, name: str, label: str, connection: Any) -> Iterator[Verdict]:
    if column(old, name) != column(new, name):
        yield ambiguous(f"renames the column of {label}, and old and new code need different names")
    if old.primary_key != new.primary_key:
        yield ambiguous(f"changes whether {label} is the primary key")
    if old.is_relation or new.is_relation:
        if _relation(old) != _relation(new):
            yield ambiguous(f"changes the relation {label}")
    else:
        yield _type_change(old, new, label, connection)
    if old.many_to_many:
        return
    if old.null != new.null:
        yield pre(f"makes {label} nullable") if new.null else post(f"makes {label} NOT NULL")
    if db_default(old) != db_default(new):
        yield post(f"drops the db_default of {label}") if db_default(new) is NOT_PROVIDED else pre(f"sets the db_default of {label}")
    if old.unique != new.unique:
        yield post(f"{'adds' if new.unique else 'drops'} the unique constraint of {label}")
    elif old.db_index != new.db_index and not new.unique:
        yield pre(f"adds an index on {label}") if new.db_index else post(f"drops the index on {label}")
    if getattr(old, "db_constraint", False) != getattr(new, "db_constraint", False):
        yield post(f"{'adds' if getattr(new, 'db_constraint', False) else 'drops'} the foreign key constraint of {label}")


def _relation(field: Any) -> Tuple[Any, ...]:
    arguments = field.deconstruct()[3]
    in_database = getattr(arguments.get("on_delete"), "operation", None)  # DB_CASCADE and the like, since Django 6.1
    names = (str(arguments.get(name, "")).lower() for name in ("to", "to_field", "through", "db_table"))
    return (bool(field.many_to_many), in_database, *names)


def _type_change(old: Any, new: Any, label: str, connection: Any) -> Verdict:
    if getattr(old, "db_collation", None) != getattr(new, "db_collation", None):
        return ambiguous(f"changes the collation of {label}")
    (old_family, old_limits), (new_family, new_limits) = _capacity(old), _capacity(new)
    if old_family and old_family == new_family:
        if old_limits == new_limits:
            return EITHER
        if all(before <= after for before, after in zip(old_limits, new_limits)):
            return pre(f"widens {label}")
        if all(before >= after for before, after in zip(old_limits, new_limits)):
            return post(f"narrows {label}")
    elif _internal_type(old) == _internal_type(new) and old.db_type(connection) == new.db_type(connection):
        return EITHER
    return ambiguous(f"changes the type of {label}")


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
