"""The answers to missed-writes, each with code to copy. Only the author knows which of them describes the migration.

A second run never comes first: after a copy, it restores what new code has deleted, and keeps what old code has deleted.
"""

import json
import textwrap
from typing import Any, Iterable, List

from ..analysis.loop_form import is_loop
from ..analysis.stage.config import Key
from ..online.migration import is_written_atomic
from .drops import Release
from .history import Change, History
from .missed_writes import Reading

_ADVICE = """\
Choose by what this code does, and replace the words in capitals.
1. If it computes a field that new code never chooses freely, let a PostgreSQL trigger keep that field current. {to_sql}
{sql}
   If SQL cannot compute the value, keep this code, add the comment of answer 4, and repeat the code for all rows, including the filled
   ones, in a new migration. New code can read outdated values until that migration has run:
{repeat}
2. If it copies rows or values that new code takes over, first ship a release that writes both places in one transaction, the source
   first, and still reads the source. In that release, replace this code with the migration below, which copies after the deployment
   and deletes the copies whose source is gone. Read the copy only in the next release:
{copy}
3. If it corrects values in place, let new code read both the old and the corrected form, and run this code after the deployment:
     stage = "post_deploy"
4. If the missed writes are harmless or repaired, run this code once, and add this comment to {name}:
     # {comment}"""

_TO_SQL = """Instead of
   this code, write the field's migration with makemigrations --no-split, add this operation below its AddField, and run the command:"""
_MIGRATION = """\
class Migration(migrations.Migration):
    stage = "post_deploy"
    atomic = {atomic}
    dependencies = {dependencies}
    operations = [{operations}]"""
_COPY_VALUES = """\
from django.db import migrations
from syzygy_client.operations import ForEachRow
def copy_value(apps, row):
    row.COPY_FIELD = row.SOURCE_FIELD
    row.save()
"""
_COPY_ROWS = """\
from django.db import migrations
from syzygy_client.operations import ForEachRow
# This deletes every row without a source. If that model also has rows that are not copies, exclude them with where= in its ForEachRow.
def delete_orphan(apps, copy):
    if not apps.get_model("{source}").objects.filter(SOURCE_KEY=copy.COPY_KEY).exists():
        copy.delete()
def copy_row(apps, source):
    apps.get_model("{target}").objects.update_or_create(COPY_KEY=source.SOURCE_KEY, defaults={{"COPY_FIELD": source.SOURCE_FIELD}})
"""
_NOOP = "migrations.RunPython.noop"


def advice_for(reading: Reading, history: History, release: Release, comment: str) -> str:
    """`comment` accepts the missed writes."""
    migration = release.graph.nodes[reading.key]
    fields = _new_fields(reading, history, release)
    is_ready = reading.is_sql and any(one.at.key == reading.key for one in fields)
    return _ADVICE.format(
        to_sql="Run:" if is_ready else _TO_SQL,
        sql=_indented(_split_command(reading.key) if is_ready else _as_sql(reading, fields)),
        repeat=_indented(_repeat(reading, migration, release.graph.leaf_nodes(reading.key[0]))),
        copy=_indented(_copy(reading, bool(fields), migration, release.graph.leaf_nodes(reading.key[0]))),
        name=migration,
        comment=comment,
    )


def _new_fields(reading: Reading, history: History, release: Release) -> List[Change]:
    """Those that the release adds to the models that the code reads."""
    added = [one for one in history.additions if one.stored.parent and release.has(one.at) and one.at.key[0] == reading.key[0]]
    return [one for one in added if ".".join(one.stored.table.model or ()) in reading.sources]


def _split_command(key: Key) -> str:
    return f"python manage.py syzygysplit {'.'.join(key)} --flag=--fill=follow"


def _as_sql(reading: Reading, fields: List[Change]) -> str:
    """A migration that is written again keeps its number, but not its name."""
    app, name = fields[0].at.key if fields else reading.key
    table = fields[0].stored.table.name if fields else "TABLE"
    column = fields[0].stored.name if len(fields) == 1 else "COLUMN"
    update = f'migrations.RunSQL("UPDATE {table} SET {column} = EXPRESSION", migrations.RunSQL.noop),'
    return f"{update}\n{_split_command((app, name.partition('_')[0]))}"


def _repeat(reading: Reading, migration: Any, leaves: List[Key]) -> str:
    is_plain_loop = is_loop(migration.operations[reading.operation])
    lines = [
        "from importlib import import_module",
        "from django.db import migrations",
        *["from syzygy_client.operations import ForEachRow"] * is_plain_loop,
        f'first = import_module("{type(migration).__module__}").Migration.operations[{reading.operation}]',
    ]
    operations = f"ForEachRow(first.model, first.code, {_NOOP})" if is_plain_loop else "first"  # without its where
    return "\n".join([*lines, _MIGRATION.format(atomic=is_written_atomic(migration), dependencies=_listed(leaves), operations=operations)])


def _copy(reading: Reading, has_new_fields: bool, migration: Any, leaves: List[Key]) -> str:
    models = [name for name in reading.sources if "." in name and name not in reading.targets]
    source = models[0] if len(models) == 1 else "APP.SOURCE_MODEL"
    target = reading.targets[0] if len(reading.targets) == 1 and "." in reading.targets[0] else "APP.COPY_MODEL"
    if has_new_fields and not reading.targets:
        code, loops = _COPY_VALUES, [(source, "copy_value")]
    else:
        code, loops = _COPY_ROWS.format(source=source, target=target), [(target, "delete_orphan"), (source, "copy_row")]
    operations = ", ".join(f'ForEachRow("{model}", {function}, {_NOOP})' for model, function in loops)
    dependencies = migration.dependencies if len(migration.operations) == 1 else leaves
    return code + _MIGRATION.format(atomic=False, dependencies=_listed(dependencies), operations=operations)


def _listed(keys: Iterable[Key]) -> str:
    return f"[{', '.join(f'({json.dumps(app)}, {json.dumps(name)})' for app, name in keys)}]"


def _indented(code: str) -> str:
    return textwrap.indent(code, " " * 5)
