"""What a model state requires of each row: its CHECK constraints, NOT NULL, and the CHECK of a positive field."""

from typing import Any, FrozenSet, Iterable, List, NamedTuple

import django
from django.db.models import CheckConstraint, F, Func, Q

from .constraints import condition_of, implies, mentioned_names
from .fields import column, is_positive


class Condition(NamedTuple):
    test: Any  # a Q, or an expression
    fields: FrozenSet[str]
    name: str = ""  # empty unless it is a CheckConstraint

    def renamed(self, old: str, new: str) -> "Condition":
        """After a RenameField. An expression of an unknown kind keeps the old name; see :meth:`names`."""
        if old not in self.fields:
            return self
        return Condition(_renamed(self.test, old, new), self.fields - {old} | {new}, self.name)

    def names(self, field: str) -> bool:
        return field in mentioned_names(self.test)

    @property
    def has_negation(self) -> bool:
        return any(getattr(part, "negated", False) for part in Q(self.test).flatten())


def conditions(model: Any) -> List[Condition]:
    """`model` may be None."""
    found = []
    for constraint in model.options.get("constraints", ()) if model else ():
        if (test := condition_of(constraint)) is not None:
            # Raw SQL names no field that we can see, so it may concern any.
            found.append(Condition(test, frozenset(mentioned_names(test) & set(model.fields) or model.fields), constraint.name))
    for name, field in model.fields.items() if model else ():
        if not field.null and column(field, name) is not None:
            found.append(Condition(Q((f"{name}__isnull", False)), frozenset([name])))
        if is_positive(field):
            found.append(Condition(Q((f"{name}__gte", 0)), frozenset([name])))
    return found


def without(some: Iterable[Condition], others: List[Condition]) -> List[Condition]:
    return [condition for condition in some if not any((condition.test, condition.name) == (one.test, one.name) for one in others)]


def ensure(some: Iterable[Condition], others: Iterable[Condition]) -> bool:
    """Whether every row that passes `some` is known to pass `others`."""
    return implies(_all_of(some), _all_of(others))


def accepting_either(old: Iterable[Condition], new: Iterable[Condition], name: str) -> Any:
    """The CHECK that rejects only the rows which both reject."""
    keyword = "condition" if django.VERSION >= (5, 1) else "check"
    return CheckConstraint(name=name, **{keyword: _all_of(old) | _all_of(new)})


def _all_of(some: Iterable[Condition]) -> Any:
    return Q(*(condition.test for condition in some))


def _renamed(value: Any, old: str, new: str) -> Any:
    def lookup(path: str) -> str:
        first, separator, rest = path.partition("__")
        return {old: new, f"{old}_id": f"{new}_id"}.get(first, first) + separator + rest

    def child(one: Any) -> Any:
        return (lookup(one[0]), _renamed(one[1], old, new)) if isinstance(one, tuple) else _renamed(one, old, new)

    if isinstance(value, Q):
        return Q(*map(child, value.children), _connector=value.connector, _negated=value.negated)
    if type(value) is F:
        return F(lookup(value.name))
    if type(value) in (list, tuple):
        return type(value)(_renamed(one, old, new) for one in value)
    if not (hasattr(value, "resolve_expression") and hasattr(value, "_constructor_args")):
        return value
    arguments, keywords = value._constructor_args
    takes_names = isinstance(value, Func)  # as in Length("title")
    return type(value)(*(lookup(one) if takes_names and isinstance(one, str) else _renamed(one, old, new) for one in arguments), **keywords)
