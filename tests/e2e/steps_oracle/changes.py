"""The changes to one column of the table `items`. Every column holds small positive numbers."""

from collections.abc import Callable
from typing import NamedTuple

FIRST = """CREATE TABLE items (id int PRIMARY KEY, a int NOT NULL, b int, c int NOT NULL, d int);
INSERT INTO items SELECT n, n, n + 10, n + 20, n + 30 FROM generate_series(1, 5) AS n;
"""


class Column(NamedTuple):
    name: str
    type: str
    required: bool
    indexes: list[str]


class Change(NamedTuple):
    up: str
    down: str = ""  # empty: it cannot be reverted without a loss

    def file(self) -> str:
        return f"-- +goose Up\n{self.up}" + (f"-- +goose Down\n{self.down}" if self.down else "")


# From the column and an unused number. None: it does not apply to that column.
Kind = Callable[[Column, int], Change | None]


def _alter(*commands: str) -> str:
    return "".join(f"ALTER TABLE items {command};\n" for command in commands)


def _drop(column: Column) -> str:
    return "-- syzygy:ignore dropped-data because it is unused\n" + _alter(f"DROP COLUMN {column.name}")


def _other_type(column: Column) -> str:
    return "bigint" if column.type == "integer" else "integer"


def index(column: Column, number: int) -> Change:
    return Change(f"CREATE INDEX i{number} ON items ({column.name});\n", f"DROP INDEX i{number};\n")


def drop_index(column: Column, number: int) -> Change | None:
    return Change(f"DROP INDEX {column.indexes[0]};\n") if column.indexes else None


def check(column: Column, number: int) -> Change:
    return Change(_alter(f"ADD CONSTRAINT k{number} CHECK ({column.name} IS DISTINCT FROM 0)"), _alter(f"DROP CONSTRAINT k{number}"))


def toggle_null(column: Column, number: int) -> Change:
    there, back = ("DROP", "SET") if column.required else ("SET", "DROP")
    return Change(_alter(f"ALTER COLUMN {column.name} {there} NOT NULL"), _alter(f"ALTER COLUMN {column.name} {back} NOT NULL"))


def widen(column: Column, number: int) -> Change | None:
    return Change(_alter(f"ALTER COLUMN {column.name} TYPE bigint")) if column.type == "integer" else None


def convert(column: Column, number: int) -> Change:
    """Running it twice, or not at all, shows in the rows."""
    name, other = column.name, _other_type(column)
    return Change(
        _alter(f"ALTER COLUMN {name} TYPE {other} USING {name} + {number}"),
        _alter(f"ALTER COLUMN {name} TYPE {column.type} USING {name} - {number}"),
    )


def rename(column: Column, number: int) -> Change:
    return Change(_alter(f"RENAME COLUMN {column.name} TO r{number}"), _alter(f"RENAME COLUMN r{number} TO {column.name}"))


def add(column: Column, number: int) -> Change:
    return Change(_alter(f"ADD COLUMN n{number} int NOT NULL DEFAULT {number}"), _alter(f"DROP COLUMN n{number}"))


def replace(column: Column, number: int) -> Change:
    return Change(_alter(f"ADD COLUMN n{number} {_other_type(column)} NOT NULL DEFAULT {number}") + _drop(column))


def index_and_drop(column: Column, number: int) -> Change:
    return Change(f"CREATE INDEX i{number} ON items (id);\n" + _drop(column))


# These have steps in both stages, so they stay half finished during a deployment.
STAGED: list[Kind] = [convert, convert, rename, rename, replace, index_and_drop]
# These keep the column's name, and so can be merged before any other change of it.
BESIDE: list[Kind] = [index, index, drop_index, check, toggle_null, toggle_null, widen]
ANY: list[Kind] = [*STAGED, *BESIDE, add]
