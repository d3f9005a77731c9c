"""Prisma: a generated client for each release, and the schema engine's migrations, except for renames and changes to data.

The CLI would download its native schema engine, so the WebAssembly build of that engine stands in for `prisma migrate`.
"""

import shlex
from pathlib import Path

from tests.e2e.support import tools

from .. import schema as s
from ..checkout import Checkout
from ..release import Migration
from . import sql
from .node import NodeProject
from .project import compile_models

_E2E = shlex.quote(str(Path(__file__).parents[2] / "e2e"))
_SCHEMA = "prisma/schema.prisma"
_HEADER = 'generator client {\n  provider = "prisma-client-js"\n  output = "../client"\n}\ndatasource db {\n  provider = "postgresql"\n}\n'
_TYPES = {
    "text": "String",
    "integer": "Int",
    "bigint": "BigInt",
    "numeric": "Decimal",
    "boolean": "Boolean",
    "jsonb": "Json",
    "version": "Int @default(0)",
    "timestamp": "DateTime @updatedAt",
}
_NODE = "node --liftoff-only"  # these processes end before optimised WebAssembly would repay its compilation
_GENERATE = f"CHECKPOINT_DISABLE=1 PRISMA_SCHEMA_ENGINE_BINARY=/bin/true {_NODE} node_modules/.bin/prisma generate --no-hints"


class Prisma(NodeProject):
    name = "prisma"
    title = "Prisma"
    migrate = f'{_NODE} {_E2E}/format_oracle/prisma.mjs prisma/migrations "$DATABASE_URL"'

    def packages(self) -> str:
        return tools.prisma_client()

    def server(self) -> list[str]:
        return [*_NODE.split(), "server.js"]

    def build(self, directory: Path) -> Checkout:
        image = super().build(directory)
        compile_models(image, _SCHEMA, _GENERATE, "client")
        return image

    def write_models(self, schema: s.Schema) -> None:
        path = self.checkout.root / _SCHEMA
        self.checkout.write("../previous.prisma", path.read_text() if path.exists() else _HEADER)
        enums = [_block(f"enum {one.name}", list(one.labels)) for table in schema.values() for one in table.enums]
        path.write_text("".join([_HEADER, *enums, *(_model(table, schema) for table in schema.values())]))

    def write_migration(self, migration: Migration, schema: s.Schema) -> None:
        if migration.by_hand or migration.has(s.RenameColumn | s.RenameTable):
            text = sql.script(migration)
        else:
            text = self.checkout.must(f'{_NODE} {_E2E}/capture/prisma_diff.mjs ../previous.prisma {_SCHEMA} "$DATABASE_URL"')
            text += sql.script(
                Migration(*(one for one in migration.operations if isinstance(one, s.AddCheck)))
            )  # Prisma has no syntax for it
        self.checkout.write(f"prisma/migrations/2025010100{self.number:02}00_change/migration.sql", text)


def _model(table: s.Table, schema: s.Schema) -> str:
    lines = [f"id {_TYPES[table.id_type]} @id @default(autoincrement())"]
    for column in table.columns:
        default = f' @default("{column.default}")' if column.default else ""
        lines.append(f"{column.name} {column.name if column.labels else _TYPES[column.type]}{'?' if column.null else ''}{default}")
        if column.references:
            lines.append(
                f"parent {schema[column.references].model} @relation(fields: [{column.name}], references: [id], onDelete: Cascade)"
            )
    lines += [f"{child.name} {child.model}[]" for child in schema.values() if any(one.references == table.name for one in child.columns)]
    lines += [f"@@index([{name}])" for name in table.indexed]
    if table.unique:
        lines.append(f"@@unique([{', '.join(table.unique)}])")
    return _block(f"model {table.model}", [*lines, f'@@map("{table.name}")'])


def _block(heading: str, lines: list[str]) -> str:
    return f"{heading} {{\n" + "".join(f"  {line}\n" for line in lines) + "}\n"
