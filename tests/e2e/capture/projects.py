"""A small project for each tool, with the same migrations in that tool's language."""

import functools
import os
import shlex
import subprocess
import sys
import textwrap
from pathlib import Path

from tests.frameworks.preload import preloaded

from ..support import tools
from ..support.processes import BOUND
from ..support.rails import rails_environment
from ..support.site import Ended

# Those that are programs, and the reason that capture must give.
PROGRAMS = {"rebuild": "it reads table accounts", "top_up": "depends on a row count", "api_key": "it generates values"}


class Project:
    name = ""
    history = ""  # a query for the IDs in its table
    starts_on_newer_history = True
    code: dict[str, str] = {}

    def __init__(self, root: Path) -> None:
        self.root = root

    def create(self) -> None:
        """Everything but the migrations and syzygy.toml."""
        raise NotImplementedError

    def write(self, number: int, name: str, code: str = "") -> None:
        raise NotImplementedError

    def migrate_command(self) -> list[str]:
        """What the application runs at its start-up."""
        raise NotImplementedError

    def environment(self) -> dict[str, str]:
        return {}

    def put(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(textwrap.dedent(text).lstrip("\n"))

    def run(self, command: list[str], database: str, **env: str) -> Ended:
        environment = {**os.environ, **self.environment(), "DATABASE_URL": database, **env}
        done = subprocess.run(command, cwd=self.root, env=environment, capture_output=True, text=True, timeout=2 * BOUND)
        return Ended(done.returncode, done.stdout, done.stderr)

    def migrate(self, database: str) -> Ended:
        return self.run(self.migrate_command(), database)

    def syzygy(self, *arguments: str, database: str = "", **env: str) -> Ended:
        return self.run([os.environ["SYZYGY"], *arguments], database, **env)

    def files(self, pattern: str = "*") -> list[Path]:
        return sorted((self.root / "sql-migrations").glob(pattern))

    def configure(self, line: str) -> None:
        """Adds a top-level key to syzygy.toml."""
        path = self.root / "syzygy.toml"
        path.write_text(f"{line}\n{path.read_text()}")


@functools.cache
def _forked_alembic() -> Path:
    """A directory for PATH, whose `alembic` has already imported its libraries. A capture starts it four times."""
    libraries = ("alembic.config", "asyncio", "psycopg", "sqlalchemy.orm", "sqlalchemy.dialects.postgresql")
    python = preloaded("python", *libraries, PYTHONPATH=tools.alembic()) / "python"
    script = python.with_name("bin") / "alembic"
    script.parent.mkdir()
    script.write_text(f'#!/bin/sh\nexec {shlex.join([str(python), f"{tools.alembic()}/bin/alembic"])} "$@"\n')
    script.chmod(0o755)
    return script.parent


class Alembic(Project):
    name = "alembic"
    is_forked = True  # then it is no child of syzygy, and gets no signal from it
    history = "SELECT version_num FROM alembic_version"
    starts_on_newer_history = False
    engine = """
        with sa.create_engine(os.environ["DATABASE_URL"]).connect() as connection:
            migrate(connection)
        """
    code = {
        "accounts": """
            op.create_table("accounts", sa.Column("id", sa.Integer, primary_key=True), sa.Column("name", sa.Text),
                            sa.Column("fax", sa.Text), sa.Column("balance", sa.Integer))""",
        "colour": """
            op.add_column("accounts", sa.Column("colour", sa.Text, server_default="red"))""",
        "seed": """
            op.get_bind().execute(sa.text("UPDATE accounts SET name = name || :suffix, fax = encode(:bytes, 'hex') WHERE balance > :least"),
                                  {"suffix": "'s \\\\ $1", "bytes": b"\\x00\\xff", "least": 1})""",
        "rebuild": """
            rows = op.get_bind().execute(sa.text("SELECT id, name, fax, balance FROM accounts")).all()
            op.execute("DELETE FROM accounts")
            for row in rows:
                op.get_bind().execute(sa.text("INSERT INTO accounts VALUES (:id, upper(:name), :fax, :balance)"), row._asdict())""",
        "top_up": """
            while op.get_bind().execute(sa.text("UPDATE accounts SET balance = balance + 1 WHERE balance < 3")).rowcount > 0:
                pass""",
        "api_key": """
            op.execute("CREATE TABLE keys (key text)")
            op.execute(f"INSERT INTO keys VALUES ('{uuid.uuid4()}')")""",
        "bonus": """
            for row in op.get_bind().execute(sa.text("SELECT id FROM accounts")).all():
                op.execute(f"UPDATE accounts SET balance = balance + 100 WHERE id = {row.id}")""",
        "drop_fax": """
            op.drop_column("accounts", "fax")""",
    }

    def create(self) -> None:
        self.put("alembic.ini", "[alembic]\nscript_location = alembic\n")
        (self.root / "alembic" / "versions").mkdir(parents=True, exist_ok=True)
        start = """
            import asyncio, os
            import sqlalchemy as sa
            from alembic import context

            def migrate(connection):
                context.configure(connection=connection)
                with context.begin_transaction():
                    context.run_migrations()
            """
        self.put("alembic/env.py", textwrap.dedent(start) + textwrap.dedent(self.engine))

    def write(self, number: int, name: str, code: str = "", parents: object = ...) -> None:
        if parents is ...:
            parents = f"r{number - 1}" if number > 1 else None
        body = textwrap.indent(textwrap.dedent(code or self.code[name]).strip("\n"), "    ")
        header = f"import os, uuid\nimport sqlalchemy as sa\nfrom alembic import op\nrevision = 'r{number}'\ndown_revision = {parents!r}\n"
        self.put(f"alembic/versions/r{number}_{name}.py", f"{header}def upgrade():\n{body}\ndef downgrade():\n    pass\n")

    def migrate_command(self) -> list[str]:
        return ["alembic", "upgrade", "heads"]

    def environment(self) -> dict[str, str]:
        commands = _forked_alembic() if self.is_forked else f"{tools.alembic()}/bin"
        return {"PYTHONPATH": tools.alembic(), "PATH": f"{commands}:{os.environ['PATH']}", "PYTHONDONTWRITEBYTECODE": "1"}


class AsyncAlembic(Alembic):
    """asyncpg sends every parameter in binary, and ignores PGAPPNAME and PGOPTIONS."""

    name = "alembic-asyncpg"
    engine = """
        from sqlalchemy.ext.asyncio import create_async_engine

        async def main():
            engine = create_async_engine(os.environ["DATABASE_URL"].replace("postgresql:", "postgresql+asyncpg:"))
            async with engine.connect() as connection:
                await connection.run_sync(migrate)
            await engine.dispose()

        asyncio.run(main())
        """


class Rails(Project):
    name = "rails"
    history = "SELECT version FROM schema_migrations ORDER BY 1"
    code = {
        "accounts": "create_table(:accounts, id: :serial) { |t| t.text :name; t.text :fax; t.integer :balance }",
        "colour": 'add_column :accounts, :colour, :text, default: "red"',
        "seed": """account.where("balance > ?", 1).update_all(["name = name || ?", "'s \\\\ $1"])""",
        "rebuild": """
            rows = account.all.map(&:attributes)
            account.delete_all
            rows.each { |row| account.create!(row.merge("name" => row["name"].upcase)) }""",
        "top_up": 'nil while account.where("balance < 3").update_all("balance = balance + 1") > 0',
        "api_key": """
            execute "CREATE TABLE keys (key text)"
            execute "INSERT INTO keys VALUES ('#{SecureRandom.uuid}')" """,
        "bonus": "account.find_each { |one| one.increment!(:balance, 100) }",
        "drop_fax": "remove_column :accounts, :fax",
    }

    def create(self) -> None:
        self.put(
            "bin/rails", '#!/usr/bin/env ruby\nAPP_PATH = File.expand_path("../config/application", __dir__)\nrequire "rails/commands"\n'
        )
        (self.root / "bin/rails").chmod(0o755)
        self.put("Rakefile", 'require_relative "config/application"\nRails.application.load_tasks\n')
        self.put("config.ru", "")
        self.put("config/database.yml", "development:\n  adapter: postgresql\nproduction:\n  adapter: postgresql\n")
        self.put("config/environment.rb", 'require_relative "application"\nRails.application.initialize!\n')
        application = """
            require "rails"
            require "active_record/railtie"
            class Shop < Rails::Application
              config.load_defaults 7.2
              config.eager_load = false
            end
            """
        self.put("config/application.rb", application)
        (self.root / "db/migrate").mkdir(parents=True, exist_ok=True)

    def write(self, number: int, name: str, code: str = "") -> None:
        model = 'def account = @account ||= Class.new(ActiveRecord::Base) { self.table_name = "accounts" }'
        text = (
            f"class {name.title().replace('_', '')} < ActiveRecord::Migration[7.2]\n{model}\ndef up\n{code or self.code[name]}\nend\nend\n"
        )
        self.put(f"db/migrate/2024010100000{number}_{name}.rb", text)

    def migrate_command(self) -> list[str]:
        return ["bin/rails", "db:migrate"]

    def environment(self) -> dict[str, str]:
        return rails_environment()


class NodeProject(Project):
    def create(self) -> None:
        self.put("package.json", "{}")
        (self.root / "node_modules").symlink_to(tools.node_orms())
        (self.root / "migrations").mkdir()

    def environment(self) -> dict[str, str]:
        return {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}  # the virtual environment has node


class Knex(NodeProject):
    name = "knex"
    history = "SELECT name FROM knex_migrations ORDER BY id"
    starts_on_newer_history = False
    code = {
        "accounts": 'await db.schema.createTable("accounts", (t) => { t.increments(); t.text("name"); t.text("fax"); t.integer("balance"); });',
        "colour": 'await db.schema.alterTable("accounts", (t) => t.text("colour").defaultTo("red"));',
        "seed": """await db("accounts").where("balance", ">", 1)
            .update({ name: db.raw("name || ?", ["'s \\\\ $1"]), fax: db.raw("encode(?, 'hex')", [Buffer.from([0, 255])]) });""",
        "rebuild": """
            const rows = await db("accounts");
            await db("accounts").del();
            for (const row of rows) await db("accounts").insert({ ...row, name: row.name.toUpperCase() });""",
        "top_up": 'while ((await db("accounts").where("balance", "<", 3).increment("balance")) > 0);',
        "api_key": 'await db.raw("CREATE TABLE keys (key text)"); await db("keys").insert({ key: crypto.randomUUID() });',
        "bonus": 'for (const { id } of await db("accounts")) await db("accounts").where({ id }).increment("balance", 100);',
        "drop_fax": 'await db.schema.alterTable("accounts", (t) => t.dropColumn("fax"));',
    }

    def create(self) -> None:
        super().create()
        self.configure_knex("")

    def configure_knex(self, migrations: str) -> None:
        settings = f'client: "pg", connection: process.env.DATABASE_URL, migrations: {{ {migrations} }}'
        self.put("knexfile.js", f"module.exports = {{ {settings} }};\n")

    def write(self, number: int, name: str, code: str = "") -> None:
        text = f"exports.up = async (db) => {{\n{code or self.code[name]}\n}};\nexports.down = async () => {{}};\n"
        self.put(f"migrations/2024010100000{number}_{name}.js", text)

    def migrate_command(self) -> list[str]:
        return ["node_modules/.bin/knex", "migrate:latest"]


class TypeOrm(NodeProject):
    name = "typeorm"
    history = "SELECT name, timestamp FROM migrations ORDER BY id"
    code = {
        "accounts": """await db.createTable(new Table({ name: "accounts", columns: [
            { name: "id", type: "int", isPrimary: true, isGenerated: true, generationStrategy: "increment" },
            ...[["name", "text"], ["fax", "text"], ["balance", "int"]].map(([name, type]) => ({ name, type, isNullable: true }))] }));""",
        "colour": """await db.addColumn("accounts", new TableColumn({ name: "colour", type: "text", isNullable: true, default: "'red'" }));""",
        "seed": """await db.query("UPDATE accounts SET name = name || $1 WHERE balance > $2", ["'s \\\\ $1", 1]);""",
        "rebuild": """
            const rows = await db.query("SELECT * FROM accounts");
            await db.query("DELETE FROM accounts");
            for (const row of rows) await db.query("INSERT INTO accounts VALUES ($1, upper($2), $3, $4)", [row.id, row.name, row.fax, row.balance]);""",
        "top_up": 'while ((await db.query("UPDATE accounts SET balance = balance + 1 WHERE balance < 3"))[1] > 0);',
        "api_key": 'await db.query("CREATE TABLE keys (key text)"); await db.query("INSERT INTO keys VALUES ($1)", [crypto.randomUUID()]);',
        "bonus": """
            for (const { id } of await db.query("SELECT id FROM accounts"))
              await db.query("UPDATE accounts SET balance = balance + 100 WHERE id = $1", [id]);""",
        "drop_fax": 'await db.dropColumn("accounts", "fax");',
    }

    def create(self) -> None:
        super().create()
        source = """
            const { DataSource } = require("typeorm");
            const entity = new (require("typeorm").EntitySchema)({ name: "unused", columns: { id: { type: "uuid", primary: true, generated: "uuid" } } });
            exports.source = new DataSource({ type: "postgres", url: process.env.DATABASE_URL, entities: [entity], migrations: ["migrations/*.js"] });
            """
        self.put("data-source.js", source)  # the entity makes TypeORM create an extension whenever it connects

    def write(self, number: int, name: str, code: str = "") -> None:
        title = f"{name}_170000000000{number}"
        header = 'const { Table, TableColumn } = require("typeorm");\n'
        body = f"exports.{title} = class {title} {{\nasync up(db) {{\n{code or self.code[name]}\n}}\nasync down() {{}}\n}};\n"
        self.put(f"migrations/170000000000{number}-{name}.js", header + body)

    def migrate_command(self) -> list[str]:
        return ["node_modules/.bin/typeorm", "migration:run", "-d", "data-source.js"]


def chosen() -> list[type[Project]]:
    """SYZYGY_CAPTURE_TOOLS is "all", or names separated by spaces."""
    names = os.environ.get("SYZYGY_CAPTURE_TOOLS", "alembic").split()
    return [one for one in (Alembic, AsyncAlembic, Rails, Knex, TypeOrm) if one.name in names or "all" in names]
