"""What the constraints and indexes of a model state involve and imply."""

import operator
from decimal import Decimal
from typing import Any, FrozenSet, Iterator, NamedTuple, Optional, Set, Tuple

from django.db.models import CheckConstraint, Q, UniqueConstraint

_BOUNDS = {"gt": operator.ge, "gte": operator.ge, "lt": operator.le, "lte": operator.le}


class UniqueKey(NamedTuple):
    fields: FrozenSet[str]
    condition: Any = None
    nulls_distinct: bool = True
    is_deferrable: bool = False  # it accepts duplicates for a moment, and serves no upsert

    def implies(self, other: "UniqueKey") -> bool:
        covers_rows = self.condition is None or self.condition == other.condition
        is_as_strict = self.nulls_distinct <= other.nulls_distinct and self.is_deferrable <= other.is_deferrable
        return self.fields <= other.fields and covers_rows and is_as_strict

    def is_only_on(self, name: str) -> bool:
        """Whether no two rows can keep the same value in that field."""
        return self.fields == {name} and self.condition is None


def key_of(constraint: Any) -> Optional[UniqueKey]:
    """None for other kinds of constraints, and for one on expressions."""
    if not isinstance(constraint, UniqueConstraint) or not constraint.fields:
        return None
    nulls_distinct = getattr(constraint, "nulls_distinct", None) is not False
    return UniqueKey(frozenset(constraint.fields), constraint.condition, nulls_distinct, constraint.deferrable is not None)


def is_key(constraint: Any) -> bool:
    """Whether it compares rows. Importing ExclusionConstraint would need a driver."""
    return isinstance(constraint, UniqueConstraint) or any(base.__name__ == "ExclusionConstraint" for base in type(constraint).__mro__)


def together(model: Any, option: str = "unique_together") -> Set[Tuple[str, ...]]:
    """After RenameField, Django keeps the option as lists."""
    return {tuple(names) for names in model.options.get(option) or ()}


def unique_keys(model: Any) -> Iterator[UniqueKey]:
    yield from (UniqueKey(frozenset([name])) for name, field in model.fields.items() if field.unique)
    yield from (UniqueKey(frozenset(names)) for names in together(model))
    yield from filter(None, map(key_of, model.options.get("constraints", ())))


def named(model: Any, name: str) -> Any:
    """The constraint or index of that name, or None. `model` may be None."""
    options = model.options if model else {}
    return next((one for one in (*options.get("constraints", ()), *options.get("indexes", ())) if one.name == name), None)


def mentioned_names(value: Any) -> Set[str]:
    """Every name that may be a field in a constraint, an index or an expression. String constants are included."""
    if isinstance(value, str):
        name = value.lstrip("-").partition("__")[0]
        return {name, name[:-3]} if name.endswith("_id") else {name}
    if isinstance(value, (list, tuple, set, frozenset)):
        return {name for one in value for name in mentioned_names(one)}
    if isinstance(value, Q):
        return mentioned_names(value.children)
    if hasattr(value, "deconstruct") and not isinstance(value, type):
        *_, arguments, keywords = value.deconstruct()
        return mentioned_names([*arguments, *keywords, *(one for name, one in keywords.items() if name != "name")])
    return set()


def involved_fields(constraint: Any, model: Any) -> Set[str]:
    return mentioned_names(constraint) & set(model.fields)


def condition_of(constraint: Any) -> Any:
    """None unless it is a CHECK. Django 5.1 renamed the attribute."""
    return vars(constraint).get("condition", vars(constraint).get("check")) if isinstance(constraint, CheckConstraint) else None


def implies(one: Any, other: Any) -> bool:
    """Whether every row that passes the first condition is known to pass the second."""
    if one == other:
        return True
    if _joins(one, Q.OR):
        return all(implies(child, other) for child in one.children)
    if _joins(other, Q.AND):
        return all(implies(one, child) for child in other.children)
    if _joins(one, Q.AND) and any(implies(child, other) for child in one.children):
        return True
    if _joins(other, Q.OR):
        return any(implies(one, child) for child in other.children)
    return isinstance(one, tuple) and isinstance(other, tuple) and _lookup_implies(*one, *other)


def _joins(condition: Any, connector: str) -> bool:
    return isinstance(condition, Q) and not condition.negated and condition.connector == connector


def _lookup_implies(lookup: str, value: Any, other_lookup: str, other_value: Any) -> bool:
    path, _, kind = other_lookup.rpartition("__")
    if kind == "in" and isinstance(other_value, (list, tuple, set)):
        values = value if lookup == other_lookup else [value] if lookup in (path, f"{path}__exact") else None
        return isinstance(values, (list, tuple, set)) and all(one in other_value for one in values)
    numbers = all(isinstance(one, (int, float, Decimal)) for one in (value, other_value))
    return lookup == other_lookup and kind in _BOUNDS and numbers and bool(_BOUNDS[kind](value, other_value))
