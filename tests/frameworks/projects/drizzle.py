"""Drizzle: drizzle-kit generates each migration, and the author rewrites those that also change data."""

from tests.e2e.support import tools

from .. import schema as s
from ..release import Migration
from ..terminal import converse
from . import sql
from .node import NodeProject

_ARROW_DOWN = "\x1b[B"
_KEYS = {"integer": "pg.serial()", "bigint": "pg.bigserial({ mode: 'number' })"}
_TYPES = {
    "bigint": "pg.bigint({ mode: 'number' })",
    "version": "pg.integer().default(0)",
    "timestamp": "pg.timestamp().defaultNow().$onUpdate(() => new Date())",
}


class Drizzle(NodeProject):
    name = "drizzle"
    title = "Drizzle"
    migrate = "drizzle-kit migrate"

    def packages(self) -> str:
        return tools.drizzle_kit()

    def write_models(self, schema: s.Schema) -> None:
        lines = ["const { sql } = require('drizzle-orm');", "const pg = require('drizzle-orm/pg-core');"]
        for table in schema.values():
            lines += [f"exports.{one.name} = pg.pgEnum('{one.name}', {list(one.labels)});" for one in table.enums]
            lines.append(_table(table, schema))
        self.checkout.write("schema.js", "\n".join(lines))

    def write_migration(self, migration: Migration, schema: s.Schema) -> None:
        name = f"change{self.number}"
        custom = "--custom" if all(isinstance(one, s.DataChange) for one in migration.operations) else ""
        choice = _ARROW_DOWN if migration.has(s.RenameColumn | s.RenameTable) else ""
        converse(self.checkout, f"drizzle-kit generate --name {name} {custom}", {"created or renamed": f"{choice}\r"})
        (path,) = self.checkout.root.glob(f"drizzle/*_{name}.sql")
        if migration.by_hand:
            path.write_text(sql.script(migration, "--> statement-breakpoint\n"))


def _table(table: s.Table, schema: s.Schema) -> str:
    columns = [f"id: {_KEYS[table.id_type]}.primaryKey()", *(f"{one.name}: {_column(one, schema)}" for one in table.columns)]
    extras = [f"pg.index().on(t.{name})" for name in table.indexed]
    extras += [f"pg.check('{name}_check', sql`${{t.{name}}} >= 0`)" for name in table.non_negative]
    if table.unique:
        extras.append(f"pg.unique('{table.unique_name}').on({', '.join(f't.{name}' for name in table.unique)})")
    return f"exports.{table.model} = pg.pgTable('{table.name}', {{ {', '.join(columns)} }}, (t) => [{', '.join(extras)}]);"


def _column(column: s.Column, schema: s.Schema) -> str:
    return (
        {"enum": f"exports.{column.name}()", **_TYPES}.get(column.type, f"pg.{column.type}()")
        + ("" if column.null else ".notNull()")
        + (f".default('{column.default}')" if column.default else "")
        + (f".references(() => exports.{schema[column.references].model}.id, {{ onDelete: 'cascade' }})" if column.references else "")
    )
