"""Knex: a query builder without models, and migrations with its schema builder."""

import json

from tests.e2e.support import tools

from .. import schema as s
from ..release import Detour, Migration, Release
from . import sql
from .node import NodeProject
from .project import CapturedProject

_TYPES = {"text": "string", "bigint": "bigInteger", "numeric": "decimal", "version": "integer"}
_DEFAULTS = {"version": ".defaultTo(0)", "timestamp": ".defaultTo(knex.fn.now())"}
_NAME_COLUMNS = r"""
    echo '{ "namesColumns": true }' > style.json
    printf '[lint.severity]\nrows-written-back = "off"\n' >> syzygy.toml"""


class Knex(NodeProject, CapturedProject):
    name = "knex"
    title = "Knex"
    migrate = "knex migrate:latest"
    history_tables = "knex_migrations*"
    read_as_strings = ("numeric", "bigint")

    def packages(self) -> str:
        return tools.node_orms()

    def detour(self, release: Release) -> Detour:
        """The application writes back what it has read with *, until Syzygy asks about that."""
        return Detour("Columns named one release earlier", "rows-written-back", [Release(edit=_NAME_COLUMNS), release])

    def write_models(self, schema: s.Schema) -> None:
        self.checkout.write("tables.json", json.dumps({table.model: _description(table) for table in schema.values()}))

    def write_migration(self, migration: Migration, schema: s.Schema) -> None:
        body = "".join(f"  await {_statement(operation, schema)};\n" for operation in migration.operations)
        text = f"exports.up = async (knex) => {{\n{body}}};\nexports.down = async () => {{}};"
        self.checkout.write(f"migrations/2025010100{self.number:02}00_change.js", text)


def _description(table: s.Table) -> dict[str, object]:
    automatic = {kind: column.name for kind, column in table.automatic.items()}
    return {"name": table.name, "columns": ["id", *(column.name for column in table.columns)], **automatic}


def _statement(operation: s.Operation, schema: s.Schema) -> str:
    match operation:
        case s.Fill(table, column, value, only_nulls):
            condition = f".whereNull('{column}')" if only_nulls else ""
            assigned = f"knex.raw('{value.sql}')" if isinstance(value, s.Expression) else sql.expression(value)
            return f"knex('{table}'){condition}.update({{ {column}: {assigned} }})"
    return f"knex.schema.{_schema_call(operation, schema)}"


def _schema_call(operation: s.Operation, schema: s.Schema) -> str:
    match operation:
        case s.CreateTable(table):
            calls = ["bigIncrements()" if table.id_type == "bigint" else "increments()", *map(_column, table.columns)]
            calls += [f"unique({list(table.unique)})"] if table.unique else []
            return f"createTable('{table.name}', (t) => {{ {' '.join(f't.{call};' for call in calls)} }})"
        case s.RenameTable(table, name):
            return f"renameTable('{table}', '{name}')"
        case s.Sql() | s.AddLabel() | s.WidenKey():
            return f"raw({json.dumps(sql.statement(operation))})"
    return f"alterTable('{operation.table}', (t) => {{ t.{_alteration(operation, schema)}; }})"


def _alteration(operation: s.Operation, schema: s.Schema) -> str:
    match operation:
        case s.AddColumn(_, column):
            return _column(column)
        case s.DropColumn(_, column):
            return f"dropColumn('{column}')"
        case s.RenameColumn(_, column, name):
            return f"renameColumn('{column}', '{name}')"
        case s.SetNotNull(table, column) | s.SetDefault(table, column) | s.Widen(table, column):
            return f"{_column(schema[table].column(column))}.alter()"
        case s.AddIndex(_, column):
            return f"index('{column}')"
        case s.AddCheck(_, column):
            return f"check('{column} >= 0', [], '{column}_check')"
        case s.AddForeignKey(_, column, parent):
            return f"foreign('{column}').references('{parent}.id').onDelete('CASCADE')"
    raise ValueError(f"no JavaScript for {operation}")


def _column(column: s.Column) -> str:
    labels = f", {list(column.labels)}, {{ useNative: true, enumName: '{column.name}' }}" if column.labels else ""
    return (
        f"{_TYPES.get(column.type, column.type)}('{column.name}'{labels})"
        + ("" if column.null else ".notNullable()")
        + (f".defaultTo('{column.default}')" if column.default else _DEFAULTS.get(column.type, ""))
        + (f".references('{column.references}.id').onDelete('CASCADE')" if column.references else "")
    )
