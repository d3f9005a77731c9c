"""Go with pgx and goose: queries that name their columns and scan them into the types that sqlc generates, and migrations in SQL."""

import json
import subprocess
from pathlib import Path

from tests.e2e.support import tools

from ..release import Migration
from ..schema import Column, Schema, Table
from . import sql
from .project import APPS, Project


class Go(Project):
    name = "go"
    title = "Go"
    migrate = 'goose -dir migrations postgres "$DATABASE_URL" up'
    read_as_strings = ()

    def install(self, root: Path) -> dict[str, str]:
        version = subprocess.check_output([f"{tools.tools()}/goose", "-version"], text=True).split()[-1]
        return {"PATH": f"{tools.go_module(APPS / self.name)}:{tools.tools()}", "GOOSE_VERSION": version.lstrip("v")}

    def server(self) -> list[str]:
        return ["shop"]

    def write_models(self, schema: Schema) -> None:
        self.checkout.write("models.json", json.dumps({table.model: _model(table) for table in schema.values()}, indent=2))

    def write_migration(self, migration: Migration, schema: Schema) -> None:
        self.checkout.write(f"migrations/{self.number:05}_change.sql", f"-- +goose Up\n{sql.script(migration)}")


def _model(table: Table) -> dict[str, object]:
    columns = (Column("id", table.id_type), *table.columns)
    return {"table": table.name, "columns": [{"name": column.name, "type": column.type, "null": column.null} for column in columns]}
