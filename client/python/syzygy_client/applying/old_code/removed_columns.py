"""Keeps a column that an installed package removes until the deployment is over, if the user has made that migration pre-deploy.

A package's migrations cannot be reordered, so the removal may have to precede an addition that new code needs. The column becomes nullable,
and its comment marks it. A later ``migrate`` drops it. The executors here also serve :mod:`.removed_tables`. PostgreSQL only.
"""

from typing import Any, Callable, List, Optional, Tuple, Type

from django.db import migrations
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.state import ProjectState

from ...analysis.stage.config import Config, Key, is_third_party
from ...analysis.stage.fields import column as column_of
from ...analysis.stage.operations import model_of
from ...analysis.stage.verdict import Kind
from ...base.patching import replaced
from .removed_tables import COLUMN_MARK, KeptModel, can_keep_table, due_tables, join_model, keep_table, kept_tables, reuse_table

MARK = COLUMN_MARK

_REMOVALS = (migrations.RemoveField, migrations.DeleteModel)
_MARKED = """
SELECT c.relname, a.attname FROM pg_catalog.pg_description d
JOIN pg_catalog.pg_class c ON c.oid = d.objoid AND d.classoid = 'pg_catalog.pg_class'::regclass
JOIN pg_catalog.pg_attribute a ON (a.attrelid, a.attnum) = (d.objoid, d.objsubid)
WHERE d.description = %s AND pg_catalog.pg_table_is_visible(c.oid) ORDER BY 1, 2
"""


def can_keep(graph: Any, key: Key, operation: Any, old: ProjectState) -> bool:
    """Whether the operation removes a column or table of old code, whose name no operation takes afterwards."""
    model = old.models.get((key[0], model_of(operation))) if type(operation) in _REMOVALS else None
    if model is None:
        return False
    own = graph.nodes[key].operations
    rest = own[own.index(operation) + 1 :]
    later = [(key[0], one) for one in rest] + [
        (other[0], one) for other in graph.backwards_plan(key)[:-1] for one in graph.nodes[other].operations
    ]
    if isinstance(operation, migrations.DeleteModel):
        return can_keep_table(key[0], operation, old, later)
    field = model.fields.get(operation.name)
    is_model_deleted = any(isinstance(one, migrations.DeleteModel) and one.name_lower == model.name_lower for one in rest)
    if field is None or (field.primary_key and not is_model_deleted):
        return False
    if field.many_to_many:
        return can_keep_table(key[0], operation, old, later)
    return not any(column_of(field, operation.name) in _columns_taken(one, model.name_lower) for _, one in later)


def is_made_pre_deploy(connection: Any, key: Key) -> bool:
    """Whether the removals of this migration are kept."""
    override = Config().override(key) if connection.vendor == "postgresql" and is_third_party(key[0]) else None
    return override is not None and override.kind is Kind.PRE_DEPLOY


def keeping_removals(base: Type[MigrationExecutor], warn: Optional[Callable[[str], None]]) -> Type[MigrationExecutor]:
    """`base` derives from that of :func:`~.defaults.keeping_defaults`, which provides the old state."""

    class KeepingRemovedColumns(base):
        keeps_removals = True

        def apply_migration(self, state: ProjectState, migration: Any, fake: bool = False, fake_initial: bool = False) -> ProjectState:
            operations = migration.operations if fake else operations_as_run(self, migration)
            models = [one.name_lower for one in operations if isinstance(one, KeptModel)]
            fields = [f"{model_of(one)}.{one.name}" for one in operations if isinstance(one, _Kept) and model_of(one) not in models]
            if fields and warn:
                warn(f"{migration} keeps {', '.join(fields)} until the post-deploy stage. Old code reads None there from new code's rows")
            with replaced(migration, "operations", operations):
                return super().apply_migration(state, migration, fake=fake, fake_initial=fake_initial)

    return KeepingRemovedColumns


def operations_as_run(executor: Any, migration: Any) -> List[Any]:
    """With the removals replaced that this executor keeps."""
    if not getattr(executor, "keeps_removals", False):
        return list(migration.operations)
    return [kept_in_place_of(executor, migration, one) or one for one in migration.operations]


def kept_in_place_of(executor: Any, migration: Any, operation: Any) -> Any:
    """What a deployment runs instead of this operation of the migration, or None. The executor has the attribute `old_state`."""
    key = (migration.app_label, migration.name)
    if type(operation) not in _REMOVALS or not is_made_pre_deploy(executor.connection, key):
        return None
    return _keeping(operation) if can_keep(executor.loader.graph, key, operation, executor.old_state) else None


def _keeping(removal: Any) -> Any:
    return KeptModel(removal.name) if isinstance(removal, migrations.DeleteModel) else _Kept(removal.model_name, removal.name)


def restoring_removals(base: Type[MigrationExecutor]) -> Type[MigrationExecutor]:
    """An executor whose reverts reuse a kept column or table, with its values."""

    class Restoring(base):
        def unapply_migration(self, state: ProjectState, migration: Any, fake: bool = False) -> ProjectState:
            operations = migration.operations
            if has_kept_removals(self.connection):
                operations = [_keeping(one) if type(one) in _REMOVALS else one for one in operations]
            with replaced(migration, "operations", operations):
                return super().unapply_migration(state, migration, fake=fake)

    return Restoring


def has_kept_removals(connection: Any) -> bool:
    return bool(kept_removals(connection) or kept_tables(connection))


def kept_removals(connection: Any) -> List[Tuple[str, str]]:
    """Tables and columns."""
    if connection.vendor != "postgresql":
        return []
    with connection.cursor() as cursor:
        cursor.execute(_MARKED, [MARK])
        return [(table, column) for table, column in cursor.fetchall()]


def drop_kept_removals(connection: Any) -> None:
    """Requires that no migration is pending."""
    with connection.schema_editor() as editor:
        for statement in due_removals(connection):
            editor.execute(statement, None)


def due_removals(connection: Any) -> List[str]:
    """The statements that drop the kept columns and tables. A release that still has the field, as after a rollback, leaves its column."""
    if not has_kept_removals(connection):
        return []
    kept, loader = kept_removals(connection), MigrationLoader(connection)
    models = loader.project_state().apps.get_models()
    columns = {
        model._meta.db_table: {field.column for field in model._meta.local_concrete_fields} for model in models if not model._meta.proxy
    }
    template, quote = connection.SchemaEditorClass.sql_delete_column, connection.ops.quote_name
    due = ((table, column) for table, column in kept if table in columns and column not in columns[table])
    return [str(template % {"table": quote(table), "column": quote(column)}) for table, column in due] + due_tables(connection, loader)


def _columns_taken(operation: Any, model: str) -> Tuple[object, ...]:
    if not isinstance(operation, migrations.operations.fields.FieldOperation) or operation.model_name_lower != model:
        return ()
    if isinstance(operation, migrations.RenameField):
        return operation.new_name, f"{operation.new_name}_id"
    return () if operation.field is None else (column_of(operation.field, operation.name),)


class _Kept(migrations.RemoveField):
    def database_forwards(self, app_label: str, schema_editor: Any, from_state: ProjectState, to_state: ProjectState) -> None:
        model = from_state.apps.get_model(app_label, self.model_name)
        field = model._meta.get_field(self.name)
        if not self.allow_migrate_model(schema_editor.connection.alias, model):
            return
        if join_model(field):
            keep_table(schema_editor, app_label, join_model(field))
        elif field.concrete and not field.many_to_many:
            _alter(schema_editor, field, "SET NOT NULL" if field.primary_key else "DROP NOT NULL", MARK)

    def database_backwards(self, app_label: str, schema_editor: Any, from_state: ProjectState, to_state: ProjectState) -> None:
        field = to_state.apps.get_model(app_label, self.model_name)._meta.get_field(self.name)
        if join_model(field) and reuse_table(schema_editor, join_model(field)):
            return
        if (field.model._meta.db_table, field.column) not in kept_removals(schema_editor.connection):
            super().database_backwards(app_label, schema_editor, from_state, to_state)
            return
        if not field.null:  # as when Django adds the column again
            table, column = schema_editor.quote_name(field.model._meta.db_table), schema_editor.quote_name(field.column)
            schema_editor.execute(f"UPDATE {table} SET {column} = %s WHERE {column} IS NULL", [schema_editor.effective_default(field)])
            schema_editor.execute("SET CONSTRAINTS ALL IMMEDIATE")
        _alter(schema_editor, field, "DROP NOT NULL" if field.null else "SET NOT NULL", getattr(field, "db_comment", None))


def _alter(editor: Any, field: Any, change: str, comment: Optional[str]) -> None:
    table, column = editor.quote_name(field.model._meta.db_table), editor.quote_name(field.column)
    editor.execute(f"ALTER TABLE {table} ALTER COLUMN {column} {change}", None)
    editor.execute(f"COMMENT ON COLUMN {table}.{column} IS {editor.quote_value(comment)}", None)
