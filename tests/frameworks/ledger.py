"""What every row must contain, given the acknowledged writes. Pure.

A fact is a value of a row under a name that does not change, whichever columns hold it in a release. A fact that neither a write nor
the release determines is not checked, such as a dropped column in the rows of new code.
"""

from collections import defaultdict
from decimal import Decimal
from typing import Any

from .release import Release
from .schema import Column, Table

Row = dict[str, Any]


def stored(column: Column, value: Any) -> Any:
    return None if value is None else column.encode(value)


class Ledger:
    def __init__(self) -> None:
        self._rows: dict[str, dict[int, dict[str, set[Any]]]] = defaultdict(dict)  # the possible values, by entity, ID and fact
        self._release = Release()

    def ids(self, entity: str) -> list[int]:
        return list(self._rows[entity])

    def begin(self, entity: str, release: Release) -> None:
        self._release = release
        for row_id in self._rows[entity]:
            self.update(entity, row_id, release.existing)

    def finish(self, entity: str) -> None:
        for fact, (old, new) in self._release.replaced.items():
            for row in self._rows[entity].values():
                row[fact] = {new if value == old else value for value in row[fact]}
        self._release = Release()

    def insert(self, entity: str, row_id: int, facts: Row, defaults: Row) -> None:
        self._rows[entity][row_id] = {fact: {value} for fact, value in defaults.items()} | self._release.omitted
        self.update(entity, row_id, facts)

    def update(self, entity: str, row_id: int, facts: Row) -> None:
        self._rows[entity][row_id].update({fact: {value} for fact, value in facts.items()})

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
        return [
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
    value = row.get(column.name)
    # Several drivers return wide numbers as strings.
    return Decimal(value) if isinstance(value, str) and column.type in ("bigint", "numeric", "integer") else value
