"""What a migration's operations reveal before they run: whether it may be run twice, and which tables it will lock. No operation is executed."""

import re
from typing import Any, Iterator, List, Sequence

from django.db import migrations, router
from django.db.migrations import Migration
from django.db.migrations.state import ProjectState

from .sql.statements import controls_transaction, handles_errors, statements
from .sql.table_locks import ACCESS_EXCLUSIVE, SHARE, SHARE_ROW_EXCLUSIVE, TableLock, table_locks

_SQL_ONLY_PACKAGES = ("django", "syzygy", "syzygy_client")  # apart from RunPython, their operations only send SQL
_PURE_DEFAULTS = ("builtins", "datetime", "decimal", "django", "uuid")
_REPEATABLE_INDEX_CHANGE = re.compile(r"(?i)CREATE (?:UNIQUE )?INDEX CONCURRENTLY (?!ON )|DROP INDEX CONCURRENTLY IF EXISTS ")
_WITHOUT_WRITES = (  # AlterField may replace NULLs
    *(migrations.CreateModel, migrations.DeleteModel, migrations.AddField, migrations.RemoveField, migrations.RenameField),
    *(migrations.AddIndex, migrations.RemoveIndex, migrations.AddConstraint, migrations.RemoveConstraint, migrations.AlterModelOptions),
)


def uses_transaction(connection: Any, atomic: bool) -> bool:
    """A backend may run even an atomic migration without one."""
    return bool(connection.schema_editor(atomic=atomic).atomic_migration)


def is_repeatable(migration: Migration) -> bool:
    """True if a rollback undoes all of it: it calls no code of the project, and leaves its transaction alone."""
    return not _has_own_methods(migration) and all(_is_repeatable(operation) for operation in _flattened(migration.operations))


def writes_no_rows(migration: Migration) -> bool:
    """True if it sends nothing but DDL, in either direction."""
    return is_repeatable(migration) and all(type(operation) in _WITHOUT_WRITES for operation in _flattened(migration.operations))


def _has_own_methods(migration: Migration) -> bool:
    return type(migration).apply is not Migration.apply or type(migration).unapply is not Migration.unapply


def _is_repeatable(operation: Any) -> bool:
    default = getattr(getattr(operation, "field", None), "default", None)
    return is_plain_sql(operation) and (not callable(default) or _package(default) in _PURE_DEFAULTS)


def is_plain_sql(operation: Any) -> bool:
    """True if it only sends SQL, within the migration's transaction."""
    if isinstance(operation, migrations.RunPython) or not is_built_in(type(operation)):
        return False
    if isinstance(operation, migrations.RunSQL):
        texts = [(sql, statements(sql)) for sql in (*scripts(operation.sql), *scripts(operation.reverse_sql))]
        return not any(controls_transaction(parts) or handles_errors(sql, parts) for sql, parts in texts)
    return True


def only_changes_indexes(migration: Migration, backward: bool) -> bool:
    """True if it only builds and drops indexes concurrently, in a way that can be repeated. See :mod:`..database.concurrent_indexes`."""
    changes = [change for operation in _flattened(migration.operations) for change in _index_changes(operation, backward)]
    return not _has_own_methods(migration) and bool(changes) and all(changes)


def _index_changes(operation: Any, backward: bool) -> Iterator[bool]:
    """For each of its statements that is not a SET, whether it is such a change."""
    if not is_built_in(type(operation)):
        yield False
    elif isinstance(operation, migrations.RunSQL):
        parts = (one for sql in scripts(operation.reverse_sql if backward else operation.sql) for one in statements(sql))
        yield from (bool(_REPEATABLE_INDEX_CHANGE.match(one)) for one in parts if not re.match(r"(?i)(?:RE)?SET ", one))
    else:  # their module needs the driver of PostgreSQL
        yield any(base.__name__ in ("AddIndexConcurrently", "RemoveIndexConcurrently") for base in type(operation).__mro__)


def is_built_in(operation_class: Any) -> bool:
    """Whether its database methods are those of Django or of a Syzygy package."""
    methods = (getattr(operation_class, name, None) for name in ("database_forwards", "database_backwards"))
    return all(_package(method) in _SQL_ONLY_PACKAGES for method in methods)


def _package(function: Any) -> str:
    return str(getattr(function, "__module__", None) or "builtins").partition(".")[0]


def _flattened(operations: Sequence[Any]) -> Iterator[Any]:
    for operation in operations:
        if type(operation) is migrations.SeparateDatabaseAndState:
            yield from _flattened(operation.database_operations)
        else:
            yield operation


def scripts(sql: Any) -> List[str]:
    """The texts in an argument of RunSQL."""
    items = sql if isinstance(sql, (list, tuple)) else [sql or ""]
    return [str(item[0] if isinstance(item, (list, tuple)) else item) for item in items]


def expected_locks(migration: Migration, backward: bool, before: ProjectState, connection: Any) -> List[TableLock]:
    """The strong locks on existing tables that the migration certainly needs; it may need more. `before` is the state without the migration."""
    forecast = _Forecast(migration.app_label, migration.mutate_state(before) if backward else before, backward, connection)
    return list(dict.fromkeys(lock for operation in _flattened(migration.operations) for lock in forecast.locks(operation)))


class _Forecast:
    def __init__(self, app: str, state: ProjectState, backward: bool, connection: Any) -> None:
        self._app, self._state, self._backward, self._connection = app, state, backward, connection

    def locks(self, operation: Any) -> Iterator[TableLock]:
        if _package(type(operation).database_forwards) != "django":
            return
        if isinstance(operation, migrations.RunSQL):
            if router.allow_migrate(self._connection.alias, self._app, **operation.hints):
                for sql in scripts(operation.reverse_sql if self._backward else operation.sql):
                    yield from table_locks(statements(sql))
            return
        model = self._model(getattr(operation, "model_name", None) or getattr(operation, "name", None))
        if model is None or not operation.allow_migrate_model(self._connection.alias, model):
            return
        table = self._table(model)
        if self._acts_as(operation, migrations.DeleteModel, migrations.CreateModel):
            yield TableLock(table, ACCESS_EXCLUSIVE, "all")
        elif self._acts_as(operation, migrations.AddIndex, migrations.RemoveIndex) or self._acts_as(
            operation, migrations.AddConstraint, migrations.RemoveConstraint
        ):
            yield TableLock(table, SHARE)
        elif isinstance(operation, (migrations.AddIndex, migrations.RemoveIndex, migrations.AddConstraint, migrations.RemoveConstraint)):
            yield TableLock(table, ACCESS_EXCLUSIVE)
        elif isinstance(operation, (migrations.AddField, migrations.RemoveField, migrations.RenameField, migrations.AlterField)):
            yield from self._field_locks(operation, model, table)

    def _acts_as(self, operation: Any, forwards: type, backwards: type) -> bool:
        """Does it have the effect of `forwards` in this direction?"""
        return isinstance(operation, backwards if self._backward else forwards)

    def _field_locks(self, operation: Any, model: Any, table: str) -> Iterator[TableLock]:
        name = getattr(operation, "new_name", operation.name) if self._backward else operation.name
        old = next((field for field in model._meta.local_concrete_fields if field.name == name), None)
        new = operation.field
        if self._acts_as(operation, migrations.RemoveField, migrations.AddField):
            if old is not None:
                yield TableLock(table, ACCESS_EXCLUSIVE, "column", old.column)
        elif isinstance(operation, migrations.RenameField):
            if old is not None and not old.db_column:
                yield TableLock(table, ACCESS_EXCLUSIVE)
        elif isinstance(operation, migrations.AlterField):
            if old is not None and self._alters_column(old, new):
                yield TableLock(table, ACCESS_EXCLUSIVE)
        elif new is not None and not new.many_to_many:
            yield TableLock(table, ACCESS_EXCLUSIVE)
            other = self._model(new.remote_field.model) if getattr(new, "db_constraint", False) else None
            if other is not None:
                yield TableLock(self._table(other), SHARE_ROW_EXCLUSIVE)

    def _alters_column(self, old: Any, new: Any) -> bool:
        if (old.null, old.unique) != (new.null, new.unique):
            return True
        plain = not (old.is_relation or new.is_relation) and _package(type(new)) == "django"  # others may need their model for a type
        return plain and old.db_type(self._connection) != new.db_type(self._connection)

    def _model(self, name: object) -> Any:
        """None if the migration itself creates it."""
        if not isinstance(name, str):
            return None
        app, _, model = name.rpartition(".")
        key = (app or self._app, model.lower())
        return self._state.apps.get_model(*key) if key in self._state.models else None

    def _table(self, model: Any) -> str:
        return str(self._connection.ops.quote_name(model._meta.db_table))
