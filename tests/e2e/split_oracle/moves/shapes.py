"""The ways in which a value moves to new columns."""

from collections.abc import Callable
from dataclasses import dataclass
from itertools import product

Value = tuple[str, ...] | None  # the logical value, in parts that a release may write separately


@dataclass(frozen=True)
class Column:
    name: str  # as SQL
    type: str
    spell: Callable[[tuple[str, ...]], str] = lambda parts: parts[0]
    parts: tuple[int, ...] = (0,)  # those that it holds
    forward: str = ""  # of a new column
    key: str = ""  # the JSON key that holds the value; `spell` gives the key's value
    fallback: str = "NULL"  # what old code makes of a missing key

    def text(self, value: Value) -> str | None:
        return None if value is None else self.spell(value)

    def stored(self, value: Value) -> str | None:
        return f'{{"{self.key}": "{self.text(value)}", "other": 1}}' if self.key else self.text(value)

    @property
    def read(self) -> str:
        return f"coalesce({self.name} ->> '{self.key}', {self.fallback})" if self.key else f"{self.name}::text"


@dataclass(frozen=True)
class Shape:
    kind: str
    old: tuple[Column, ...]
    new: tuple[Column, ...]
    values: tuple[tuple[str, ...], ...]
    reverses: tuple[str, ...] = ()  # without any, `split` must find the way back
    types: str = ""  # that the migration creates first
    fill: str = ""  # the answer about an input that stays

    @property
    def source_stays(self) -> bool:
        return bool(self.old[0].key)

    @property
    def allows_null(self) -> bool:
        """NULL has no parts, and a missing key never clears a value."""
        return len(self.values[0]) == 1 and not self.source_stays


def _single(*values: str) -> tuple[tuple[str, ...], ...]:
    return tuple((value,) for value in values)


def _part(name: str, number: int, forward: str = "") -> Column:
    return Column(name, "text", lambda parts: parts[number], (number,), forward)


_NAMES = tuple(product(("Ada", "Bo"), ("King", "Li")))
_UUIDS = _single(*(f"00000000-0000-0000-0000-00000000000{digit}" for digit in "12a"))

SHAPES = (
    Shape(
        "enum",
        (Column("status", "text"),),
        (Column("state", "phase", forward="status::phase"),),
        _single("new", "paid", "sent"),
        types="CREATE TYPE phase AS ENUM ('new', 'paid', 'sent');\n",
    ),
    Shape("copy", (Column('"Old Note"', "varchar(20)"),), (Column("loop", "text", forward='"Old Note"'),), _single("a", "A", "it's")),
    Shape("bigint", (Column("quantity", "int"),), (Column("amount", "bigint", forward="quantity"),), _single("0", "1", "-7")),
    Shape("uuid", (Column("token", "text"),), (Column("ticket", "uuid", forward="CAST(token AS uuid)"),), _UUIDS),
    Shape(
        "cents",
        (Column("price", "numeric(10,2)", lambda parts: f"{int(parts[0]) / 100:.2f}"),),
        (Column("total", "bigint", forward="price * 100"),),
        _single("0", "950", "1001"),
        ("price = total / 100.0",),
    ),
    Shape(
        "flag",
        (Column("hidden", "bool", lambda parts: "false" if parts[0] == "shown" else "true"),),
        (Column("display", "text", forward="CASE WHEN hidden THEN 'gone' WHEN NOT hidden THEN 'shown' END"),),
        _single("shown", "gone"),
        ("items.hidden = items.display = 'gone'",),
    ),
    # The model knows neither the other input nor the time, so these values do not depend on them.
    *(
        Shape(
            f"flag_{kind}",
            (Column("hidden", "bool", lambda parts: "false" if parts[0] == "shown" else "true"),),
            (Column("display", "text", forward=f"CASE WHEN hidden AND {holds} THEN 'gone' WHEN NOT hidden THEN 'shown' END"),),
            _single("shown", "gone"),
            ("hidden = display = 'gone'",),
            fill=fill,
        )
        for kind, holds, fill in (
            ("follow", "coalesce(memo, 0) >= 0", "follow"),
            ("once", "coalesce(memo, 0) >= 0", "once"),
            ("clock", "now() > 'epoch'", ""),
        )
    ),
    Shape(
        "divide",
        (Column("name", "text", " ".join, (0, 1)),),
        (_part("given", 0, "split_part(name, ' ', 1)"), _part("family", 1, "split_part(name, ' ', 2)")),
        _NAMES,
        ("name = given || ' ' || family",),
    ),
    Shape(
        "join",
        (_part("given", 0), _part("family", 1)),
        (Column("name", "text", " ".join, (0, 1), "given || ' ' || family"),),
        _NAMES,
        ("given = split_part(name, ' ', 1)", "family = split_part(name, ' ', 2)"),
    ),
    Shape(
        "key",
        (Column("settings", "jsonb", key="locale"),),
        (Column("locale", "text", forward="settings ->> 'locale'"),),
        _single("en", "de", "fr"),
        ("settings = jsonb_set(settings, '{locale}', to_jsonb(locale))",),
    ),
    Shape(
        "key_with_fallback",
        (Column("settings", "jsonb", key="locale", fallback="'en'"),),
        (Column("locale", "text", forward="coalesce(settings ->> 'locale', 'en')"),),
        _single("en", "de", "fr"),
        ("settings = settings || jsonb_build_object('locale', locale)",),
    ),
)
