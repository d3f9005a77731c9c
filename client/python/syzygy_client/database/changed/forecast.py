"""The tables that a migration seems to change, from its SQL and the names in its functions. None of it is run.

Arming a table is easiest before the migration has locked anything for which the application waits. A false match costs two brief locks.
"""

from contextlib import suppress
from typing import Any, Dict, Iterator, List, NamedTuple

from django.db import migrations, models, router
from django.db.migrations.state import ProjectState

from ...analysis.forecast import is_built_in, scripts
from ...analysis.loop_form import is_loop
from ...analysis.migration_sql import flat
from ...analysis.sql.writes import Intent, Write, intent_of
from .code_writes import writes_of


class Forecast(NamedTuple):
    intent: Intent
    scripts: List[str]
    runs_code: bool  # of the project
    has_loose_code: bool  # that has no transaction unless the migration has one
    has_loose_fill: bool = False  # Django's own UPDATE of a field that becomes required, in a migration with atomic = False


def forecast(migration: Any, backward: bool, state: ProjectState, connection: Any) -> Forecast:
    texts: List[str] = []
    writes: List[Write] = []
    method = getattr(type(migration), "unapply" if backward else "apply")
    runs_code = has_loose_code = not method.__module__.startswith(("django.", "syzygy_client."))
    for _, operation in flat(migration.operations):
        if not is_built_in(type(operation)):
            runs_code = has_loose_code = True
        elif isinstance(operation, migrations.RunSQL) and router.allow_migrate(connection.alias, migration.app_label, **operation.hints):
            texts += scripts(operation.reverse_sql if backward else operation.sql)
        elif isinstance(operation, migrations.RunPython):
            code = operation.reverse_code if backward else operation.code
            if code in (None, migrations.RunPython.noop) or renames_content_type(operation):
                continue
            runs_code = True
            has_loose_code |= not (operation.atomic or is_loop(operation))
            writes += writes_of(code, [operation.model_label(migration.app_label)] if is_loop(operation) else [], state, connection)
    intents = [intent_of(text) for text in texts]
    writes += (write for intent in intents for write in intent.writes)
    whole = Intent(tuple(dict.fromkeys(writes)), tuple(code for intent in intents for code in intent.code))
    is_loose = not (migration.atomic or getattr(migration, "resumable", False))
    has_loose_fill = is_loose and _fills_nulls(migration.operations, migration.app_label, backward, state, connection.alias)
    return Forecast(whole, texts, runs_code, has_loose_code, has_loose_fill)


def added_columns(operations: List[Any], app: str, state: ProjectState, connection: Any) -> Iterator[Dict[str, str]]:
    """As "fresh" of the statement "arm table". `state` follows the operations."""
    for operation in operations:
        with suppress(LookupError):
            if isinstance(operation, migrations.AddField):
                meta = state.apps.get_model(app, operation.model_name)._meta
                columns = {field.name: field.column for field in meta.local_concrete_fields}
                yield {"table": connection.ops.quote_name(meta.db_table), "column": columns[operation.name]}


def renames_content_type(operation: Any) -> bool:
    """Django adds such a RunPython to each RenameModel. It has a transaction."""
    return type(operation).__module__.startswith("django.contrib.contenttypes.management")


def _fills_nulls(operations: List[Any], app: str, backward: bool, state: ProjectState, alias: str) -> bool:
    """Whether an AlterField makes a field with a default required, for which Django sends an UPDATE."""
    if not any(isinstance(operation, migrations.AlterField) for _, operation in flat(operations)):
        return False
    state = ProjectState({key: model.clone() for key, model in state.models.items()}, state.real_apps)  # renders no model
    for operation in operations:
        if isinstance(operation, migrations.SeparateDatabaseAndState):
            if _fills_nulls(operation.database_operations, app, backward, state, alias):
                return True
        elif isinstance(operation, migrations.AlterField) and router.allow_migrate(alias, app, model_name=operation.model_name_lower):
            model = state.models[app, operation.model_name_lower]
            old, new = (operation.field, model.fields[operation.name]) if backward else (model.fields[operation.name], operation.field)
            has_default = new.has_default() or getattr(new, "db_default", models.NOT_PROVIDED) is not models.NOT_PROVIDED
            if old.null and not new.null and has_default and model.options.get("managed", True):
                return True
        operation.state_forwards(app, state)
    return False
