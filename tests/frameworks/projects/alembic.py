"""SQLAlchemy with Alembic: declarative models, and revisions with the operations that autogenerate proposes."""

import textwrap
from pathlib import Path

from tests.e2e.support import tools

from .. import schema as s
from ..preload import preloaded
from ..release import Migration
from . import sql
from .project import CapturedProject

_LIBRARIES = ("alembic.config", "psycopg", "sqlalchemy.orm", "sqlalchemy.dialects.postgresql")
_IMPORTS = "import sqlalchemy as sa\nfrom sqlalchemy.dialects.postgresql import JSONB\n"
_TYPES = {
    "text": "sa.Text",
    "integer": "sa.Integer",
    "bigint": "sa.BigInteger",
    "numeric": "sa.Numeric",
    "boolean": "sa.Boolean",
    "jsonb": "JSONB",
}
_AUTOMATIC = {
    "version": "sa.Integer, nullable=False, server_default='0'",
    "timestamp": "sa.DateTime(timezone=True), nullable=False, server_default=sa.func.now(), onupdate=sa.func.now()",
}
_LOOP = """batch = op.get_bind()
for row in batch.execute(sa.text("SELECT * FROM {loop.table}")).all():
    {change}"""
_LOCKED_LOOP = """with op.get_context().autocommit_block():
    rows = sa.text("SELECT * FROM {loop.table} WHERE id BETWEEN :a AND :b FOR UPDATE")
    for ids in op.get_bind().scalars(sa.text("SELECT id FROM {loop.table} ORDER BY id")).partitions({loop.batch_rows}):
        with op.get_bind().engine.begin() as batch:
            for row in batch.execute(rows, dict(a=ids[0], b=ids[-1])).all():
                {change}"""


class Alembic(CapturedProject):
    name = "sqlalchemy"
    title = "SQLAlchemy"
    migrate = "alembic upgrade head"
    history_tables = "alembic_version"

    def install(self, root: Path) -> dict[str, str]:
        return {"PYTHONPATH": tools.alembic(), "PATH": f"{root}/bin:{preloaded('python', *_LIBRARIES, PYTHONPATH=tools.alembic())}"}

    def server(self) -> list[str]:
        return ["python", "server.py"]

    def write_models(self, schema: s.Schema) -> None:
        text = f"{_IMPORTS}from sqlalchemy.orm import DeclarativeBase\n\nclass Base(DeclarativeBase):\n    pass\n"
        for table in schema.values():
            text += f"\nclass {table.model}(Base):\n    __tablename__ = '{table.name}'\n"
            text += "".join(f"    {name} = {column}\n" for name, column in _columns(table).items())
            if version := table.automatic.get("version"):
                text += f"    __mapper_args__ = {{'version_id_col': {version.name}}}\n"
        self.checkout.write("models.py", text)

    def write_migration(self, migration: Migration, schema: s.Schema) -> None:
        parent = max((path.name.partition("_")[0] for path in self.checkout.root.glob("migrations/versions/*.py")), default=None)
        body = textwrap.indent("\n".join(map(_statement, migration.operations)), "    ")
        text = f"{_IMPORTS}from alembic import op\n\nrevision = 'r{self.number:02}'\ndown_revision = {parent!r}\n\ndef upgrade():\n{body}"
        self.checkout.write(f"migrations/versions/r{self.number:02}_change.py", text)


def _statement(operation: s.Operation) -> str:
    match operation:
        case s.CreateTable(table):
            unique = [f"sa.UniqueConstraint{table.unique}"] if table.unique else []
            return f"op.create_table('{table.name}', {', '.join([*_columns(table).values(), *unique])})"
        case s.RenameTable(table, name):
            return f"op.rename_table('{table}', '{name}')"
        case s.WidenKey(table):
            return _statement(s.Widen(table, "id"))
        case s.AddColumn(table, column):
            return f"op.add_column('{table}', {_column(column)})"
        case s.DropColumn(table, column):
            return f"op.drop_column('{table}', '{column}')"
        case s.RenameColumn(table, column, name):
            return f"op.alter_column('{table}', '{column}', new_column_name='{name}')"
        case s.SetNotNull(table, column):
            return f"op.alter_column('{table}', '{column}', nullable=False)"
        case s.SetDefault(table, column, value):
            return f"op.alter_column('{table}', '{column}', server_default='{value}')"
        case s.Widen(table, column):
            return f"op.alter_column('{table}', '{column}', existing_type=sa.Integer, type_=sa.BigInteger)"
        case s.AddIndex(table, column):
            return f"op.create_index('ix_{table}_{column}', '{table}', ['{column}'])"
        case s.AddCheck(table, column):
            return f"op.create_check_constraint('{column}_check', '{table}', '{column} >= 0')"
        case s.AddForeignKey(table, column, parent):
            return f"op.create_foreign_key(None, '{table}', '{parent}', ['{column}'], ['id'], ondelete='CASCADE')"
        case s.Loop():
            return _loop(operation)
    return f"op.execute({sql.statement(operation)!r})"


def _loop(loop: s.Loop) -> str:
    update = f"sa.text('UPDATE {loop.table} SET {loop.column} = :value WHERE id = :id')"
    value = f"{loop.new!r} if row.{loop.column} == {loop.old!r} else row.{loop.column}"
    change = f"batch.execute({update}, dict(id=row.id, value={value}))"
    return (_LOCKED_LOOP if loop.locks_batches else _LOOP).format(loop=loop, change=change)


def _columns(table: s.Table) -> dict[str, str]:
    return {"id": f"sa.Column('id', {_TYPES[table.id_type]}, primary_key=True)", **{one.name: _column(one) for one in table.columns}}


def _column(column: s.Column) -> str:
    if column.is_automatic:
        return f"sa.Column('{column.name}', {_AUTOMATIC[column.type]})"
    kind = f"sa.Enum(*{column.labels}, name='{column.name}')" if column.labels else _TYPES[column.type]
    key = f", sa.ForeignKey('{column.references}.id', ondelete='CASCADE')" if column.references else ""
    return f"sa.Column('{column.name}', {kind}{key}, nullable={column.null}, server_default={column.default!r})"
