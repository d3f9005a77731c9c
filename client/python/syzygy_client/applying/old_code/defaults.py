"""Keeps the database default of a NOT NULL column that an installed package adds, so that old code can insert until the deployment is over.

A package's migrations cannot be split, and an extra step would change the plan. The default is therefore set within the package's migration,
and listed in a table that exists only while it has rows. A later ``migrate`` drops the listed defaults, and no others.
"""

import copy
from typing import Any, Callable, Iterator, List, Sequence, Tuple, Type

from django.db import migrations
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.loader import MigrationLoader
from django.db.migrations.state import ProjectState

from ...analysis.migration_sql import flat
from ...analysis.stage.config import is_third_party
from ...analysis.stage.fields import has_shareable_default, implicit_default, is_required
from ...base.patching import replaced
from ...database.column_defaults import drop_default, preserving_defaults, set_default
from ...database.own_tables import COLUMNS, KEPT_DEFAULTS, require_unpublished
from ...database.table_access import may_read, require_read
from ...operations import DatabaseDefault

TABLE = KEPT_DEFAULTS

Column = Tuple[str, str]  # with its table


def keeping_defaults(base: Type[MigrationExecutor]) -> Type[MigrationExecutor]:
    class KeepingDefaults(base):
        def migrate(self, targets: Any, plan: Any = None, *args: Any, **named: Any) -> ProjectState:
            self.old_state = self._create_project_state(with_applied_migrations=True)
            forward = (migration for migration, backward in plan or () if not (backward or named.get("fake")))
            if any(isinstance(one, _Keep) for migration in forward for _, one in flat(with_kept_defaults(migration, self.old_state))):
                require_unpublished(self.connection, TABLE)
            with preserving_defaults(self.connection):
                return super().migrate(targets, plan, *args, **named)

        def apply_migration(self, state: ProjectState, migration: Any, fake: bool = False, fake_initial: bool = False) -> ProjectState:
            with replaced(migration, "operations", with_kept_defaults(migration, self.old_state)):
                return super().apply_migration(state, migration, fake=fake, fake_initial=fake_initial)

    return KeepingDefaults


def with_kept_defaults(migration: Any, old_state: ProjectState, wrap: Callable[[Any], Any] = lambda added: added) -> List[Any]:
    """The migration's operations, and those that keep its defaults. Each of the latter is passed through `wrap`."""
    if not is_third_party(migration.app_label) or _prefers_steps(migration, old_state):
        return list(migration.operations)
    return list(_with_keeping(migration.app_label, migration.operations, old_state, wrap))


def kept_columns(connection: Any) -> List[Column]:
    with connection.cursor() as cursor:
        if TABLE not in connection.introspection.table_names(cursor):
            return []
        require_read(connection, TABLE)
        cursor.execute(f"SELECT table_name, column_name FROM {TABLE} ORDER BY 1, 2")
        return [(table, column) for table, column in cursor.fetchall()]


def has_kept_defaults(connection: Any) -> bool:
    """A role that may not read the list leaves them to the role that applies migrations."""
    return TABLE in connection.introspection.table_names() and may_read(connection, TABLE) and bool(kept_columns(connection))


def drop_kept_defaults(connection: Any) -> None:
    """Requires that no migration is pending. A column that only a later release has keeps its default."""
    registry = MigrationLoader(connection).project_state().apps
    fields = {(model._meta.db_table, field.column): field for model in registry.get_models() for field in model._meta.local_concrete_fields}
    with connection.schema_editor() as editor:
        for column in kept_columns(connection):
            exists = _exists(connection, column)
            if exists and column not in fields:
                continue
            if exists and "db_default" not in fields[column].deconstruct()[3]:
                drop_default(editor, fields[column].model, fields[column])
            _forget(editor, column)
        if not kept_columns(connection):
            editor.execute(f"DROP TABLE IF EXISTS {TABLE}")


def _with_keeping(app: str, operations: Sequence[Any], old_state: ProjectState, wrap: Callable[[Any], Any]) -> Iterator[Any]:
    for operation in operations:
        if isinstance(operation, migrations.SeparateDatabaseAndState):
            operation = copy.copy(operation)
            operation.database_operations = list(_with_keeping(app, operation.database_operations, old_state, wrap))
        if not _may_be_omitted(app, operation, old_state):
            yield operation
            continue
        if isinstance(operation, migrations.AlterField):  # the default may not fit a new type
            yield wrap(_Release(operation.model_name, operation.name, None))
        yield operation
        if _has_default_to_keep(operation.field):
            yield wrap(_Keep(operation.model_name, operation.name, implicit_default(operation.field)))


def _prefers_steps(migration: Any, old_state: ProjectState) -> bool:
    """Rewritten operations run without online steps, which is worth it only for a new column that old code could not omit."""
    added = (one for one in migration.operations if isinstance(one, migrations.AddField))
    return bool(getattr(migration, "steps", "")) and not any(
        _may_be_omitted(migration.app_label, one, old_state) and _has_default_to_keep(one.field) for one in added
    )


def _has_default_to_keep(field: Any) -> bool:
    try:
        return is_required(field) and has_shareable_default(field)
    except Exception:  # a field that cannot be analysed without its model; the user has chosen its migration's stage
        return False


def _may_be_omitted(app: str, operation: Any, old_state: ProjectState) -> bool:
    """Whether the operation defines a column of a table that old code writes, and old code may not name that column."""
    if not isinstance(operation, (migrations.AddField, migrations.AlterField)) or (app, operation.model_name_lower) not in old_state.models:
        return False
    old = old_state.models[app, operation.model_name_lower].fields.get(operation.name)
    return old is None or bool(old.null)


class _Keep(DatabaseDefault):
    def forwards(self, editor: Any, model: Any, field: Any) -> None:
        set_default(editor, model, field, self.default)
        require_unpublished(editor.connection, TABLE)
        editor.execute(f"CREATE TABLE IF NOT EXISTS {TABLE} ({COLUMNS[TABLE]})")
        _forget(editor, (model._meta.db_table, field.column))
        editor.execute(f"INSERT INTO {TABLE} VALUES (%s, %s)", [model._meta.db_table, field.column])


class _Release(DatabaseDefault):
    def forwards(self, editor: Any, model: Any, field: Any) -> None:
        if (model._meta.db_table, field.column) in kept_columns(editor.connection):
            drop_default(editor, model, field)
            _forget(editor, (model._meta.db_table, field.column))


def _forget(editor: Any, column: Column) -> None:
    editor.execute(f"DELETE FROM {TABLE} WHERE table_name = %s AND column_name = %s", column)


def _exists(connection: Any, column: Column) -> bool:
    table, name = column
    with connection.cursor() as cursor:
        if table not in connection.introspection.table_names(cursor):
            return False
        return any(one.name == name for one in connection.introspection.get_table_description(cursor, table))
