"""The values that an application writes, and how it uses what it reads."""

from dataclasses import dataclass
from random import Random
from typing import Protocol

from .schemas import Attribute
from .tables import Column, literal

_VARHDRSZ = 4  # PostgreSQL adds this to a type's length or precision


@dataclass(frozen=True)
class _Family:
    ordinary: tuple[str, ...]
    edges: tuple[str, ...] = ()
    use: str = "{c}"  # an expression that needs this type; NULL for NULL


def _integer(bits: int) -> _Family:
    return _Family(("1", "2", "3"), (str(2 ** (bits - 1) - 1), str(-(2 ** (bits - 1))), "0"), "{c} * 1")


_TEXT = _Family(("a", "Bc"), ("", " x ", "\\N", "ß" * 40), "length({c})")
_JSON = _Family(('{"a": 2}', "[1]"), ("null", '{"b":1,  "a":1e2}'), "{c} ->> 'a'")
_MOMENT = _Family(("2025-03-04 05:06:07+00",), ("infinity", "2025-10-26 00:30:00.999999+00"), "isfinite({c})")
_ANY_ARRAY, _ANY_SCALAR = _Family(("{}",)), _Family(("", "1", "empty", "10:00", "10.0.0.1"))  # tried until one fits
_FAMILIES = {
    "int2": _integer(16),
    "int4": _integer(32),
    "int8": _integer(64),
    "numeric": _Family(("1", "2"), ("0.000000000000000000001", "1" + "0" * 30), "{c} * 1"),
    "float4": _Family(("0.5", "2"), ("3e38", "1e-37"), "{c} > 1"),
    "float8": _Family(("0.5", "2"), ("1e308", "0.1234567890123456"), "{c} > 1"),
    "text": _TEXT,
    "varchar": _TEXT,
    "bpchar": _TEXT,
    "bool": _Family(("true", "false"), use="NOT {c}"),
    "json": _JSON,
    "jsonb": _JSON,
    "date": _Family(("2025-03-04",), ("infinity", "0001-01-01"), "{c} + 1"),
    "timestamp": _MOMENT,
    "timestamptz": _MOMENT,
    "interval": _Family(("3 days",), ("1 microsecond", "-100 years")),
    "uuid": _Family(tuple(f"00000000-0000-4000-8000-0000000001{n:02}" for n in range(50)), ("ffffffff-ffff-ffff-ffff-ffffffffffff",)),
    "bytea": _Family(("xyz",), ("", "\\x00"), "length({c})"),
    "point": _Family(("(3,4)",), use="{c}[1]"),
    "_int4": _Family(("{4}",), ("{}", "{2147483647,NULL}"), "{c}[1]"),
    "_int8": _Family(("{4}",), ("{}", "{9223372036854775807,NULL}"), "{c}[1]"),
    "_text": _Family(("{c}",), ("{}", '{"",NULL}'), "{c}[1]"),
    "_varchar": _Family(("{c}",), ("{}", '{"",NULL}'), "{c}[1]"),
}


def _family(column: Attribute) -> _Family:
    if column.labels:
        return _Family(column.labels, column.labels[-1:])
    family = _FAMILIES.get(column.type, _ANY_ARRAY if column.type.startswith("_") else _ANY_SCALAR)
    size = column.modifier - _VARHDRSZ
    if size >= 0 and column.type in ("varchar", "bpchar"):
        return _Family(family.ordinary, ("", "ß" * size), family.use)
    if size >= 0 and column.type == "numeric":
        precision, scale = size >> 16, size & 0xFFFF
        return _Family(family.ordinary, (f"{'9' * precision}e-{scale}", f"1e-{scale}"), family.use)
    return family


def use_of(column: Attribute, name: str) -> str:
    return _family(column).use.format(c=name)


def any_value(rng: Random, column: Attribute, unusual: float) -> str:
    """An SQL literal. `unusual` is the chance of NULL or of a value at the edge of the type."""
    family = _family(column)
    edges = [*family.edges, *[None] * column.nullable]
    return literal(rng.choice(edges if edges and rng.random() < unusual else family.ordinary))


class ValueSource(Protocol):
    def pick(self, rng: Random, column: Attribute, row: int) -> str:
        """An SQL literal. `row` is distinct for each statement."""


class Values:
    """`known` has the columns whose contents the case describes, such as text that holds numbers. For others there is only the type."""

    def __init__(self, known: dict[str, Column], with_edges: set[str]) -> None:
        self._known, self._with_edges = known, with_edges

    def pick(self, rng: Random, column: Attribute, row: int) -> str:
        if column.name == "id":
            return str(row)
        known = self._known.get(column.name)
        if known is None:
            return any_value(rng, column, unusual=0.5)
        if column.name in self._with_edges and rng.random() < 0.1:
            return any_value(rng, column, unusual=1)
        value = known.value(rng, row)
        return value if column.nullable or value != "NULL" else any_value(rng, column, unusual=0)
