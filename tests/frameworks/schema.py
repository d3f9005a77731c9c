"""An application's models, and the operations that change them, independent of any framework. Pure."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from typing import Any

UPSERT_KEY = "code"  # a unique column of each entity's first table


@dataclass(frozen=True)
class Column:
    name: str
    type: str  # text, integer, bigint, numeric, boolean, jsonb, hstore, version, timestamp, or enum, whose type is named after the column
    null: bool = False
    default: str | None = None
    labels: tuple[str, ...] = ()  # of an enum
    references: str = ""  # a table; deletes cascade

    # How the code uses the column.
    holds: str = ""  # the ledger's name for the value, if that is not the column's
    encode: Callable[[Any], Any] = lambda value: value  # from the ledger's value to the column's
    choices: tuple[Any, ...] = ()  # the only values that are written
    is_read: bool = True

    @property
    def fact(self) -> str:
        return self.holds or self.name

    @property
    def is_automatic(self) -> bool:
        """Whether the application advances it with each update: the row's version, and the time of its last change."""
        return self.type in ("version", "timestamp")


@dataclass(frozen=True)
class Table:
    name: str
    model: str
    entity: str  # the ledger's name for a row, which no rename changes
    columns: tuple[Column, ...]  # without the generated primary key, id
    id_type: str = "bigint"
    key: str = "id"  # in a table that extends another's entity, the foreign key to that table
    unique: tuple[str, ...] = ()  # the columns of one constraint
    indexed: tuple[str, ...] = ()
    non_negative: tuple[str, ...] = ()
    query: str = ""  # of a view, which the code only reads; creating it again replaces it
    renamed_from: str = ""

    def column(self, name: str) -> Column:
        return next(column for column in self.columns if column.name == name)

    @property
    def values(self) -> list[Column]:
        """The columns that requests assign."""
        return [column for column in self.columns if column.name != self.key and not column.is_automatic]

    @property
    def automatic(self) -> dict[str, Column]:
        """By type."""
        return {column.type: column for column in self.columns if column.is_automatic}

    @property
    def unique_name(self) -> str:
        """As PostgreSQL chooses it."""
        return "_".join([self.renamed_from or self.name, *self.unique, "key"])

    @property
    def enums(self) -> list[Column]:
        return [column for column in self.columns if column.labels]


Schema = dict[str, Table]


@dataclass(frozen=True)
class CreateTable:
    table: Table


@dataclass(frozen=True)
class RenameTable:
    table: str
    to: str
    model: str


@dataclass(frozen=True)
class WidenKey:
    table: str


@dataclass(frozen=True)
class AddColumn:
    table: str
    column: Column


@dataclass(frozen=True)
class _OnColumn:
    table: str
    column: str


class DropColumn(_OnColumn):
    pass


class SetNotNull(_OnColumn):
    pass


class Widen(_OnColumn):
    """From integer to bigint."""


class AddIndex(_OnColumn):
    pass


class AddCheck(_OnColumn):
    """That the column is not negative."""


@dataclass(frozen=True)
class RenameColumn(_OnColumn):
    to: str


@dataclass(frozen=True)
class SetDefault(_OnColumn):
    value: str


@dataclass(frozen=True)
class AddLabel(_OnColumn):
    label: str


@dataclass(frozen=True)
class AddForeignKey(_OnColumn):
    to: str


@dataclass(frozen=True)
class EditModel(_OnColumn):
    """Changes attributes of a Column in the code alone."""

    attributes: dict[str, Any]


@dataclass(frozen=True)
class Sql:
    text: str


@dataclass(frozen=True)
class Expression:
    sql: str
    django: str


@dataclass(frozen=True)
class Fill:
    """An UPDATE of one column, which each project writes with its query builder, if its migrations usually have one."""

    table: str
    column: str
    value: Expression | int | bool
    only_nulls: bool = False


@dataclass(frozen=True)
class Program:
    """A data migration in the framework's language."""

    text: str
    is_atomic: bool = True


@dataclass(frozen=True)
class Loop:
    """A data migration that reads every row, replaces one value of a column, and saves the row. Each project writes it in its language."""

    table: str
    column: str
    old: str
    new: str
    locks_batches: bool = False  # as Syzygy advises; otherwise as the framework's manual shows
    batch_rows: int = 50  # where the author chooses the size


DataChange = Sql | Fill | Program | Loop
Operation = CreateTable | RenameTable | WidenKey | AddColumn | _OnColumn | DataChange


def changed(schema: Schema, operations: Iterable[Operation]) -> Schema:
    for operation in operations:
        if isinstance(operation, CreateTable):
            schema = {**schema, operation.table.name: operation.table}
        elif not isinstance(operation, DataChange):
            tables = {**schema, operation.table: _changed_table(schema[operation.table], operation)}
            schema = {table.name: table for table in tables.values()}
    return schema


def _changed_table(table: Table, operation: Operation) -> Table:
    match operation:
        case RenameTable(_, name, model):
            return replace(table, name=name, model=model, renamed_from=table.name)
        case WidenKey():
            return replace(table, id_type="bigint")
        case AddColumn(_, column):
            return replace(table, columns=(*table.columns, column))
        case DropColumn(_, name):
            return replace(table, columns=tuple(column for column in table.columns if column.name != name))
        case AddIndex(_, name):
            return replace(table, indexed=(*table.indexed, name))
        case AddCheck(_, name):
            return replace(table, non_negative=(*table.non_negative, name))
    return replace(table, columns=tuple(_changed_column(one, operation) if one.name == operation.column else one for one in table.columns))


def _changed_column(column: Column, operation: Operation) -> Column:
    match operation:
        case SetNotNull():
            return replace(column, null=False)
        case Widen():
            return replace(column, type="bigint")
        case RenameColumn(to=name):
            return replace(column, name=name, holds=column.fact)
        case SetDefault(value=value):
            return replace(column, default=value)
        case AddLabel(label=label):
            return replace(column, labels=(*column.labels, label))
        case AddForeignKey(to=table):
            return replace(column, references=table)
        case EditModel(attributes=attributes):
            return replace(column, **attributes)
    raise ValueError(f"unknown operation {operation}")
