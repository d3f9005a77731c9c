"""TypeORM: entity schemas, from which migration:generate writes every migration that changes no data and renames no table."""

import json
from typing import Any

from tests.e2e.support import tools

from .. import schema as s
from ..checkout import Checkout
from ..release import Migration
from . import sql
from .node import NodeProject
from .project import CapturedProject

_AUTOMATIC = {"version": {"type": "integer", "version": True}, "timestamp": {"type": "timestamp", "updateDate": True}}


class TypeOrm(NodeProject, CapturedProject):
    name = "typeorm"
    title = "TypeORM"
    migrate = "typeorm migration:run -d data-source.js"
    history_tables = "migrations*"
    read_as_strings = ("numeric", "bigint")

    def __init__(self, checkout: Checkout) -> None:
        super().__init__(checkout)
        self._enum_names: dict[str, str] = {}  # by column

    def packages(self) -> str:
        return tools.node_orms()

    def write_models(self, schema: s.Schema) -> None:
        entities = [_entity(table, schema) for table in schema.values()]
        for entity in entities:
            self._keep_enum_names(entity)
        self.checkout.write("entities.json", json.dumps(entities, indent=2))

    def _keep_enum_names(self, entity: dict[str, Any]) -> None:
        """After the table's rename, as docs/capture.md prescribes."""
        for name, column in entity["columns"].items():
            default = f"{entity['tableName']}_{name}_enum"
            if "enum" in column and self._enum_names.setdefault(name, default) != default:
                column["enumName"] = self._enum_names[name]

    def write_migration(self, migration: Migration, schema: s.Schema) -> None:
        timestamp = 1735689600000 + self.number
        if not migration.by_hand and not migration.has(s.RenameTable):
            self.checkout.must(f"typeorm migration:generate migrations/Change -d data-source.js --outputJs --timestamp {timestamp}")
            return
        body = "".join(f"    await queryRunner.query(`{statement}`);\n" for statement in sql.statements(migration))
        text = f"module.exports = class Change{timestamp} {{\n  async up(queryRunner) {{\n{body}  }}\n  async down() {{}}\n}};"
        self.checkout.write(f"migrations/{timestamp}-Change.js", text)


def _entity(table: s.Table, schema: s.Schema) -> dict[str, Any]:
    """The keys have PostgreSQL's default names, so that the generator recognises those that were created by hand."""
    return {
        "name": table.model,
        "tableName": table.name,
        "columns": {"id": {"type": table.id_type, "primary": True, "generated": True}, **{one.name: _column(one) for one in table.columns}},
        "indices": [{"columns": [name]} for name in table.indexed],
        "checks": [{"expression": f"{name} >= 0"} for name in table.non_negative],
        "uniques": [{"name": table.unique_name, "columns": table.unique}] if table.unique else [],
        "foreignKeys": [
            {
                "name": f"{table.name}_{one.name}_fkey",
                "target": schema[one.references].model,
                "columnNames": [one.name],
                "referencedColumnNames": ["id"],
                "onDelete": "CASCADE",
            }
            for one in table.columns
            if one.references
        ],
    }


def _column(column: s.Column) -> dict[str, Any]:
    options = {"type": column.type, "nullable": column.null, "default": column.default, "enum": column.labels}
    return {name: value for name, value in options.items() if value} | _AUTOMATIC.get(column.type, {})
