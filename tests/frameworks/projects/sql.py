"""Migrations as they are written by hand in SQL, with PostgreSQL's default names for constraints."""

from .. import schema as s
from ..release import Migration

_TYPES = {"version": "integer DEFAULT 0", "timestamp": "timestamptz DEFAULT now()"}


def script(migration: Migration, separator: str = "\n") -> str:
    marker = f"-- syzygy:{migration.marker}\n" if migration.marker else ""
    return marker + separator.join(f"{statement};" for statement in statements(migration))


def statements(migration: Migration) -> list[str]:
    enums = [column for one in migration.operations if isinstance(one, s.CreateTable) for column in one.table.enums]
    return [*(f"CREATE TYPE {one.name} AS ENUM {one.labels}" for one in enums), *map(statement, migration.operations)]


def statement(operation: s.Operation) -> str:
    match operation:
        case s.CreateTable(table):
            key = f"id {'bigserial' if table.id_type == 'bigint' else 'serial'} PRIMARY KEY"
            unique = [f"UNIQUE ({', '.join(table.unique)})"] if table.unique else []
            return f"CREATE TABLE {table.name} ({', '.join([key, *map(_definition, table.columns), *unique])})"
        case s.AddIndex(table, column):
            return f"CREATE INDEX {table}_{column}_idx ON {table} ({column})"
        case s.AddLabel(_, column, label):
            return f"ALTER TYPE {column} ADD VALUE '{label}'"
        case s.Fill(table, column, value, only_nulls):
            return f"UPDATE {table} SET {column} = {expression(value)}" + (f" WHERE {column} IS NULL" if only_nulls else "")
        case s.Sql(text):
            return text
    return f"ALTER TABLE {operation.table} {_alteration(operation)}"


def expression(value: s.Expression | int | bool) -> str:
    """Ruby and JavaScript spell these constants as SQL does."""
    return value.sql if isinstance(value, s.Expression) else str(value).lower()


def _alteration(operation: s.Operation) -> str:
    match operation:
        case s.RenameTable(_, name):
            return f"RENAME TO {name}"
        case s.WidenKey():
            return "ALTER COLUMN id TYPE bigint"
        case s.AddColumn(_, column):
            return f"ADD COLUMN {_definition(column)}"
        case s.DropColumn(_, column):
            return f"DROP COLUMN {column}"
        case s.RenameColumn(_, column, name):
            return f"RENAME COLUMN {column} TO {name}"
        case s.SetNotNull(_, column):
            return f"ALTER COLUMN {column} SET NOT NULL"
        case s.SetDefault(_, column, value):
            return f"ALTER COLUMN {column} SET DEFAULT '{value}'"
        case s.Widen(_, column):
            return f"ALTER COLUMN {column} TYPE bigint"
        case s.AddCheck(_, column):
            return f"ADD CHECK ({column} >= 0)"
        case s.AddForeignKey(_, column, parent):
            return f"ADD FOREIGN KEY ({column}) REFERENCES {parent} ON DELETE CASCADE"
    raise ValueError(f"no SQL for {operation}")


def _definition(column: s.Column) -> str:
    return (
        f"{column.name} {column.name if column.labels else _TYPES.get(column.type, column.type)}"
        + ("" if column.null else " NOT NULL")
        + (f" DEFAULT '{column.default}'" if column.default else "")
        + (f" REFERENCES {column.references} ON DELETE CASCADE" if column.references else "")
    )
