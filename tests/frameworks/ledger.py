"""What every row must contain, given the acknowledged writes. Pure.

A fact is a value of a row under a name that does not change, whichever columns hold it in a release. A fact that neither a write nor
the release determines is not checked, such as a dropped column in the rows of new code. A row's version and date have only a lower
bound, because a migration may advance them too. Threads may use the ledger at once, each for its own rows.
"""

from collections import defaultdict
from collections.abc import Collection
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any

from .release import Release
from .schema import Column, Table

Row = dict[str, Any]

_NUMBERS = ("integer", "bigint", "numeric", "version")
_JSON_TYPES = {int: "number", float: "number", str: "string", bool: "boolean", dict: "map", list: "list"}
_USUAL_TYPES = {**dict.fromkeys(_NUMBERS, "number"), "boolean": "boolean", "jsonb": "map", "hstore": "map"}


def stored(column: Column, value: Any) -> Any:
    return None if value is None else column.encode(value)


def wrong_types(table: Table, found: Row, read_as_strings: Collection[str]) -> list[str]:
    """The values whose type the code would not get from its own schema. Its driver returns some types of column as strings."""
    problems = []
    for column in (Column("id", table.id_type), *table.columns):
        value = found.get(column.name)
        expected = "string" if column.type in read_as_strings else _USUAL_TYPES.get(column.type, "string")
        if value is not None and (actual := _JSON_TYPES[type(value)]) != expected:
            problems.append(f"the {column.type} {table.name}.{column.name} is a {actual}, expected a {expected}")
    return problems


class Ledger:
    def __init__(self) -> None:
        self._rows: dict[str, dict[int, dict[str, set[Any]]]] = defaultdict(dict)  # the possible values, by entity, ID and fact
        self._minimums: dict[tuple[str, int], Row] = {}  # of the automatic columns, by their type
        self._release = Release()

    def ids(self, entity: str) -> Collection[int]:
        return self._rows[entity].keys()

    def begin(self, entity: str, release: Release) -> None:
        self._release = release
        for row_id in self._rows[entity]:
            self.update(entity, row_id, release.existing)

    def finish(self, entity: str) -> None:
        for fact, (old, new) in self._release.replaced.items():
            for row in self._rows[entity].values():
                row[fact] = {new if value == old else value for value in row[fact]}
        self._release = Release()

    def insert(self, entity: str, row_id: int, facts: Row, defaults: Row, time: datetime) -> None:
        self._minimums[entity, row_id] = {"version": 0, "timestamp": time}
        self._rows[entity][row_id] = {fact: {value} for fact, value in defaults.items()} | self._release.omitted
        self.update(entity, row_id, facts)

    def update(self, entity: str, row_id: int, facts: Row) -> None:
        self._rows[entity][row_id].update({fact: {value} for fact, value in facts.items()})

    def advance(self, entity: str, row_id: int, time: datetime, versions: int) -> None:
        self._minimums[entity, row_id] = {"version": self._minimums[entity, row_id]["version"] + versions, "timestamp": time}

    def value(self, entity: str, row_id: int, fact: str) -> Any:
        (value,) = self._rows[entity][row_id][fact]
        return value

    def delete(self, entity: str, row_id: int) -> None:
        del self._rows[entity][row_id]

    def differences(self, table: Table, row_id: int, found: Row | None) -> list[str]:
        """How a row, or its absence, contradicts the writes. Only the columns that the code reads count."""
        where = f"row {row_id} of {table.name}"
        facts = self._rows[table.entity].get(row_id)
        if facts is None:
            return [f"{where} should not exist"] if found else []
        columns = [column for column in table.values if column.is_read and column.fact in facts]
        if found is None:
            return [f"{where} is missing"] if columns else []
        minimums = self._minimums[table.entity, row_id]
        outdated = [
            f"{where} has {column.name} = {value}, expected at least {minimums[kind]}"
            for kind, column in table.automatic.items()
            if (value := _value_of(column, found)) is None or value < minimums[kind]
        ]
        return outdated + [
            f"{where} has {column.name} = {found.get(column.name)}, expected {' or '.join(map(str, expected))}"
            for column in columns
            if _value_of(column, found) not in (expected := self._expected(column, facts[column.fact]))
        ]

    def _expected(self, column: Column, values: set[Any]) -> list[Any]:
        replacement = self._release.replaced.get(column.fact)
        if replacement and replacement[0] in values:
            values = values | {replacement[1]}
        return [stored(column, value) for value in values]


def _value_of(column: Column, row: Row) -> Any:
    """Whatever its type, which wrong_types() judges."""
    value = row.get(column.name)
    if not isinstance(value, str):
        return value
    if column.type == "timestamp":
        return datetime.fromisoformat(value).replace(tzinfo=UTC)  # the time zone of every process
    return Decimal(value) if column.type in _NUMBERS else value
