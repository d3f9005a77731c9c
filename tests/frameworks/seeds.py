"""The rows with which each table starts, and the values that a column takes. Pure."""

from typing import Any

from .schema import Column, Table

IDS = range(1, 3001)  # enough for several batches
PERMANENT_IDS = (1, 2, 3, 4)  # never deleted, so that foreign keys can refer to them
_WITH_NULLS = IDS[4::5]
RACE_IDS = _WITH_NULLS[::100]  # which ordinary clients leave alone


def facts_of(table: Table, row_id: int) -> dict[str, Any]:
    return {column.fact: None if takes_null(column) and row_id in _WITH_NULLS else nth_value(column, row_id) for column in table.values}


def nth_value(column: Column, number: int) -> Any:
    """Different for each number, unless the column has choices. Those are taken in turn, starting with the newest."""
    if choices := choices_of(column):
        return choices[-1 - number % len(choices)]
    return f"{column.fact}-{number}" if column.type == "text" else number


def choices_of(column: Column) -> tuple[Any, ...]:
    return column.choices or column.labels or ((False, True) if column.type == "boolean" else ())


def takes_null(column: Column) -> bool:
    return column.null and not column.choices
