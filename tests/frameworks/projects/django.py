"""Django: makemigrations writes what it can, and syzygy_client takes the place of the syzygy commands."""

import compileall
import os
import re
import shlex
from dataclasses import replace
from pathlib import Path

from tests.e2e.django.fork_server import PRELOADED
from tests.e2e.support.daemon import Daemon

from .. import schema as s
from ..checkout import Checkout
from ..preload import preloaded
from ..questions import Refused, subject_of
from ..release import Detour, Migration, Release
from ..terminal import converse
from . import sql
from .project import Project

_CLIENT = os.environ.get("SYZYGY_TEST_CLIENT") or str(Path(__file__).parents[3] / "client" / "python")
_MANAGE = "python -m django"
_LIBRARIES = (*PRELOADED, "django.core.management.commands.makemigrations", "django.core.wsgi")
_FIELDS = {
    "text": "CharField(max_length=100, ",
    "enum": "CharField(max_length=20, ",
    "integer": "IntegerField(",
    "bigint": "BigIntegerField(",
    "numeric": "DecimalField(max_digits=12, decimal_places=2, ",
    "boolean": "BooleanField(",
    "jsonb": "JSONField(",
    "version": "IntegerField(default=0",
    "timestamp": "DateTimeField(auto_now=True",
}
_LOOP = """from syzygy_client.operations import ForEachRow

def change(apps, row):
    if row.{loop.column} == {loop.old!r}:
        row.{loop.column} = {loop.new!r}
    row.save()

def change_all(apps, schema_editor):
    for row in apps.get_model("shop", "{model}").objects.all():
        change(apps, row)

"""


class Django(Project):
    name = "django"
    title = "Django"
    inspects_schema = True
    migrate = f"{_MANAGE} migrate --settings settings"
    pre_deploy = f"{_MANAGE} migrate --pre-deploy"
    deployed = f"{_MANAGE} migrate --deployed"
    wrapper = ()

    def install(self, root: Path) -> dict[str, str]:
        compileall.compile_dir(f"{_CLIENT}/syzygy_client", quiet=2)
        return {
            "PYTHONPATH": _CLIENT,
            "DJANGO_SETTINGS_MODULE": "settings",
            "PATH": str(preloaded("python", *_LIBRARIES, PYTHONPATH=_CLIENT)),
        }

    def server(self) -> list[str]:
        return ["python", "server.py"]

    def adopt(self, daemon: Daemon) -> None:
        self.checkout = self.checkout.with_variables(DJANGO_SETTINGS_MODULE="settings_with_syzygy", DAEMON_URL=daemon.url)

    def write(self, release: Release, schema: s.Schema) -> None:
        self._answers = release.answers
        self._given: list[str] = []
        self._to_split: list[str] = []
        super().write(release, schema)

    def write_models(self, schema: s.Schema) -> None:
        self.checkout.write(
            "shop/models.py", "\n\n".join(["from django.db import models", *(_model(one, schema) for one in schema.values())])
        )

    def write_migration(self, migration: Migration, schema: s.Schema) -> None:
        name = f"change{self.number}"
        if not migration.by_hand:
            self._generate(name)
            return
        self.checkout.must(f"{_MANAGE} makemigrations shop --empty --name {name}")
        path = min(self.checkout.root.glob(f"shop/migrations/*_{name}.py"))  # a merge may follow it
        head = path.read_text().partition("    operations = ")[0].replace("import migrations", "import migrations, models")
        stage = '    stage = "post_deploy"\n' if migration.marker else ""
        path.write_text(_completed(head + stage, migration, schema))
        if not migration.marker:
            self._to_split.append(path.stem)

    def prepare(self, release: Release) -> list[str]:
        for name in self._to_split:
            self._split(name)
        code, output = self.checkout.run(f"{_MANAGE} check; {_MANAGE} syzygylint --since main")
        if code != 0:
            raise Refused(output)
        return self._given

    def detour(self, release: Release) -> Detour | None:
        if not any(migration.has(s.Fill) for migration in release.migrations):
            return None
        return Detour("Fill in SQL", "RunSQL", [replace(release, migrations=[_with_sql(migration) for migration in release.migrations])])

    def create_schema(self, image: Checkout) -> None:
        """From the models, because Syzygy has written the migrations."""
        image.must(f"""
            psql -X "$DATABASE_URL" -c 'DROP OWNED BY CURRENT_USER'
            {_MANAGE} migrate --run-syncdb --settings settings_without_migrations""")

    def _generate(self, name: str) -> None:
        replies = {r"\[y/N\] $": "y\n", r"Rename the column.*\s+Select an option: $": "2\n", r"Select an option: $": "1\n"}
        for answer in self._answers:
            if subject_of(answer) == "--default":
                replies[r">>> $"] = shlex.split(answer)[1].partition("=")[2] + "\n"
        output = converse(self.checkout, f"{_MANAGE} makemigrations shop --name {name}", replies)
        if "Select an option" in output:
            self._given.append("makemigrations")
        for undecided in re.findall(r"shop\.(\w+) needs a decision", output):
            if "--stage post_deploy" not in self._answers:
                raise Refused(output)
            with open(self.checkout.root / f"shop/migrations/{undecided}.py", "a") as file:
                file.write('    stage = "post_deploy"\n')
            self._given.append("stage")
            self._to_split.append(undecided)  # as syzygylint then advises

    def _split(self, name: str) -> None:
        command = f"{_MANAGE} syzygysplit shop.{name}"
        while (outcome := self.checkout.run(command)).code != 0 or "cannot ship yet" in outcome.output:
            answer = next((one for one in self._answers if subject_of(one) in outcome.output and subject_of(one) not in self._given), None)
            if not answer:
                raise Refused(outcome.output)
            self._given.append(subject_of(answer))
            command += f" {answer}" if subject_of(answer) in ("--reverse", "--stage") else f" --flag={answer.replace(' ', '=', 1)}"


def _with_sql(migration: Migration) -> Migration:
    operations = [s.Sql(sql.statement(operation)) if isinstance(operation, s.Fill) else operation for operation in migration.operations]
    return Migration(*operations, marker=migration.marker)


def _fill_function(fill: s.Fill, schema: s.Schema) -> str:
    condition = f".filter({fill.column}__isnull=True)" if fill.only_nulls else ""
    value = fill.value.django if isinstance(fill.value, s.Expression) else fill.value
    rows = f"apps.get_model('shop', '{schema[fill.table].model}').objects{condition}"
    return f"def fill_{fill.column}(apps, schema_editor):\n    {rows}.update({fill.column}={value})\n\n\n"


def _completed(head: str, migration: Migration, schema: s.Schema) -> str:
    """`head` is the migration's file up to its operations."""
    match migration.operations:
        case [s.Loop() as loop]:
            model = schema[loop.table].model
            call = f"ForEachRow('{model}', change" if loop.locks_batches else "migrations.RunPython(change_all"
            body = f"    atomic = {not loop.locks_batches}\n    operations = [{call}, migrations.RunPython.noop)]\n"
            return _LOOP.format(loop=loop, model=model) + head + body
    operations = "".join(f"        migrations.{_operation(one, schema)},\n" for one in migration.operations)
    functions = "".join(_fill_function(operation, schema) for operation in migration.operations if isinstance(operation, s.Fill))
    head = head.replace("class Migration", f"{functions}class Migration")
    return f"{head}    operations = [\n{operations}    ]\n"


def _model(table: s.Table, schema: s.Schema) -> str:
    fields = "".join(f"    {name} = {field}\n" for name, field in _fields(table, schema).items())
    options = "".join(f"        {name} = {value}\n" for name, value in _options(table).items())
    return f"class {table.model}(models.Model):\n{fields}\n    class Meta:\n{options}"


def _fields(table: s.Table, schema: s.Schema) -> dict[str, str]:
    key = f"models.{'Big' if table.id_type == 'bigint' else ''}AutoField(primary_key=True)"
    return {"id": key, **{column.name: _field(column, schema) for column in table.columns}}


def _options(table: s.Table) -> dict[str, str]:
    indexes = [f"models.Index(fields=['{one}'], name='{table.name}_{one}')" for one in table.indexed]
    constraints = [f"models.CheckConstraint(condition=models.Q({one}__gte=0), name='{one}_check')" for one in table.non_negative]
    if table.unique:
        constraints.append(f"models.UniqueConstraint(fields={table.unique}, name='{table.unique_name}')")
    return {"db_table": repr(table.name), "indexes": f"[{', '.join(indexes)}]", "constraints": f"[{', '.join(constraints)}]"}


def _field(column: s.Column, schema: s.Schema) -> str:
    if column.references:
        return f"models.ForeignKey('shop.{schema[column.references].model}', models.CASCADE, related_name='+', db_column='{column.name}')"
    options = {"null": column.null, "default": column.default, "choices": [(label, label) for label in column.labels]}
    return f"models.{_FIELDS[column.type]}{', '.join(f'{name}={value!r}' for name, value in options.items() if value)})"


def _operation(operation: s.Operation, schema: s.Schema) -> str:
    match operation:
        case s.CreateTable(table):
            fields = ", ".join(f"('{name}', {field})" for name, field in _fields(table, schema).items())
            options = ", ".join(f"'{name}': {value}" for name, value in _options(table).items())
            return f"CreateModel('{table.model}', [{fields}], {{{options}}})"
        case s.AddColumn(table, column):
            return f"AddField('{schema[table].model}', '{column.name}', {_field(column, schema)})"
        case s.SetNotNull(table, column):
            return f"AlterField('{schema[table].model}', '{column}', {_field(schema[table].column(column), schema)})"
        case s.DropColumn(table, column):
            return f"RemoveField('{schema[table].model}', '{column}')"
        case s.Fill(_, column):
            return f"RunPython(fill_{column}, migrations.RunPython.noop)"
        case s.Sql(text):
            return f"RunSQL({text!r}, migrations.RunSQL.noop)"
        case s.Program(text):
            return f"RunPython(lambda apps, schema_editor: {text}, migrations.RunPython.noop)"
    raise ValueError(f"makemigrations writes {operation}")
