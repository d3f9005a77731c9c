"""Knex: a query builder without models, and migrations with its schema builder."""

import json

from tests.e2e.support import tools

from .. import schema as s
from ..release import Migration
from . import sql
from .node import NodeProject
from .project import CapturedProject

_TYPES = {"text": "string", "bigint": "bigInteger", "numeric": "decimal"}


class Knex(NodeProject, CapturedProject):
    name = "knex"
    title = "Knex"
    migrate = "knex migrate:latest"
    history_tables = "knex_migrations*"

    def packages(self) -> str:
        return tools.node_orms()

    def write_models(self, schema: s.Schema) -> None:
        self.checkout.write("tables.json", json.dumps({table.model: table.name for table in schema.values()}))

    def write_migration(self, migration: Migration, schema: s.Schema) -> None:
        body = "".join(f"  await knex.schema.{_statement(one, schema)};\n" for one in migration.operations)
        text = f"exports.up = async (knex) => {{\n{body}}};\nexports.down = async () => {{}};"
        self.checkout.write(f"migrations/2025010100{self.number:02}00_change.js", text)


def _statement(operation: s.Operation, schema: s.Schema) -> str:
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
        case s.SetNotNull(_, column):
            return f"dropNullable('{column}')"
        case s.SetDefault(table, column) | s.Widen(table, column):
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
        + (f".defaultTo('{column.default}')" if column.default else "")
        + (f".references('{column.references}.id').onDelete('CASCADE')" if column.references else "")
    )
