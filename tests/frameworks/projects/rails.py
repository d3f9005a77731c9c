"""Rails: models without a list of columns, and migrations in its own language. The author works in development."""

import shutil
import textwrap
from pathlib import Path

from tests.e2e.support.rails import rails_environment

from .. import schema as s
from ..checkout import Checkout
from ..preload import preloaded
from ..release import Migration
from . import sql
from .project import CapturedProject

_LIBRARIES = str(Path(__file__).parents[1] / "preload" / "rails.rb")
_TYPES = {"text": "string", "numeric": "decimal", "version": "integer, default: 0", "timestamp": "datetime"}


class Rails(CapturedProject):
    name = "rails"
    title = "Rails"
    inspects_schema = True
    migrate = "bin/rails db:migrate"
    history_tables = "schema_migrations"

    def install(self, root: Path) -> dict[str, str]:
        variables = rails_environment()
        return {**variables, "PATH": str(preloaded("ruby", _LIBRARIES, **variables))}

    def server(self) -> list[str]:
        return ["ruby", "server.rb"]

    def build(self, directory: Path) -> Checkout:
        return super().build(directory).with_variables(RAILS_ENV="production", SECRET_KEY_BASE_DUMMY="1")

    def write_models(self, schema: s.Schema) -> None:
        shutil.rmtree(self.checkout.root / "app/models", ignore_errors=True)
        for table in schema.values():
            body = [f"  validates :{one.name}, presence: true\n" for one in table.columns if one.default]
            body += [f"  enum :{one.name}, {list(one.labels)}.index_by(&:itself)\n" for one in table.enums]
            self.checkout.write(f"app/models/{table.model.lower()}.rb", f"class {table.model} < ActiveRecord::Base\n{''.join(body)}end")

    def write_migration(self, migration: Migration, schema: s.Schema) -> None:
        body = textwrap.indent("\n".join(_statement(operation, schema) for operation in migration.operations), "    ")
        mode = "  disable_ddl_transaction!\n" if any(map(_commits, migration.operations)) else ""
        text = f"class Change{self.number} < ActiveRecord::Migration[7.2]\n{mode}  def up\n{body}\n  end\nend"
        self.checkout.write(f"db/migrate/2025010100{self.number:02}00_change{self.number}.rb", text)


def _commits(operation: s.Operation) -> bool:
    match operation:
        case s.Loop(locks_batches=True) | s.Program(is_atomic=False):
            return True
    return False


def _statement(operation: s.Operation, schema: s.Schema) -> str:
    match operation:
        case s.CreateTable(table):
            return _create_table(table)
        case s.RenameTable(table, name):
            return f"rename_table :{table}, :{name}"
        case s.WidenKey(table):
            return f"change_column :{table}, :id, :bigint"
        case s.AddColumn(table, column):
            return f"add_column :{table}, {_definition(column)}"
        case s.DropColumn(table, column):
            return f"remove_column :{table}, :{column}"
        case s.RenameColumn(table, column, name):
            return f"rename_column :{table}, :{column}, :{name}"
        case s.SetNotNull(table, column):
            return f"change_column :{table}, {_definition(schema[table].column(column))}"
        case s.SetDefault(table, column, value):
            return f"change_column_default :{table}, :{column}, '{value}'"
        case s.Widen(table, column):
            return f"change_column :{table}, :{column}, :bigint"
        case s.AddLabel(_, column, label):
            return f"add_enum_value :{column}, '{label}'"
        case s.AddIndex(table, column):
            return f"add_index :{table}, :{column}"
        case s.AddCheck(table, column):
            return f"add_check_constraint :{table}, '{column} >= 0'"
        case s.AddForeignKey(table, _, parent):
            return f"add_foreign_key :{table}, :{parent}, on_delete: :cascade"
        case s.Fill():
            return _fill(operation, schema[operation.table].model)
        case s.Sql(text):
            return f'execute "{text}"'
        case s.Loop():
            return _loop(operation)
        case s.Program(text):
            return text
    raise ValueError(f"no Ruby for {operation}")


def _fill(fill: s.Fill, model: str) -> str:
    rows = f"{model}.where({fill.column}: nil)" if fill.only_nulls else model
    value = sql.expression(fill.value)
    assignment = f'"{fill.column} = {value}"' if isinstance(fill.value, s.Expression) else f"{fill.column}: {value}"
    return f"{model}.reset_column_information\n{rows}.update_all({assignment})"


def _loop(loop: s.Loop) -> str:
    value = f"row.{loop.column} == '{loop.old}' ? '{loop.new}' : row.{loop.column}"
    change = f"{{ |row| row.update_columns({loop.column}: {value}) }}"
    batches = f"in_batches(of: {loop.batch_rows}) {{ |batch| model.transaction {{ batch.lock.each {change} }} }}"
    rows = batches if loop.locks_batches else f"find_each {change}"
    return f"model = '{loop.table}'.classify.constantize\nmodel.reset_column_information\nmodel.{rows}"


def _create_table(table: s.Table) -> str:
    lines = [f"create_enum :{one.name}, {list(one.labels)}" for one in table.enums]
    lines.append(f"create_table :{table.name}{', id: :serial' if table.id_type == 'integer' else ''} do |t|")
    lines += [f"  t.column {_definition(one)}" for one in table.columns]
    lines += [f"  t.foreign_key :{one.references}, on_delete: :cascade" for one in table.columns if one.references]
    if table.unique:
        lines.append(f"  t.index {list(table.unique)}, unique: true")
    return "\n".join([*lines, "end"])


def _definition(column: s.Column) -> str:
    return (
        f":{column.name}, :{_TYPES.get(column.type, column.type)}"
        + (f", enum_type: :{column.name}" if column.labels else "")
        + ("" if column.null else ", null: false")
        + (f", default: '{column.default}'" if column.default else "")
    )
