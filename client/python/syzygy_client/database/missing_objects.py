"""Finds and creates the tables and columns that the migration state has, and that a database has dropped."""

from typing import Any, Iterator, List, Mapping, Sequence, Set, Tuple

from django.db import migrations, router
from django.db.backends.utils import strip_quotes
from django.db.migrations.state import ProjectState
from django.db.models import NOT_PROVIDED

from ..analysis.stage.constraints import mentioned_names, together
from ..analysis.stage.fields import db_default, is_required
from .column_defaults import per_row_sql, set_default


def missing_in(connection: Any, state: ProjectState) -> List[str]:
    """Each as TABLE or TABLE.COLUMN."""
    found: List[str] = []
    for model in state.apps.get_models(include_auto_created=True):
        meta = model._meta
        if meta.can_migrate(connection) and router.allow_migrate_model(connection.alias, model):
            columns = _columns(connection, meta.db_table)
            lacked = [f"{meta.db_table}.{one.column}" for one in meta.local_concrete_fields if one.column not in columns]
            found += map(_shown, lacked if columns else [meta.db_table])
    return found


def create_missing(editor: Any, state: ProjectState, model: Any, fields: Sequence[str], defaults: Mapping[str, Any]) -> List[str]:
    """Without `fields`, for the whole model. Returns what it has created, each as TABLE or TABLE.COLUMN."""
    meta = model._meta
    columns = _columns(editor.connection, meta.db_table)
    joins = {one.name: one.m2m_db_table() for one in meta.local_many_to_many if one.remote_field.through._meta.auto_created}
    if not columns and not fields:
        editor.create_model(model)
        return [_shown(table) for table in (meta.db_table, *joins.values())]
    missing = {one.name: f"{meta.db_table}.{one.column}" for one in meta.local_concrete_fields if one.column not in columns}
    missing.update((name, table) for name, table in joins.items() if not _columns(editor.connection, table))
    missing = {name: stored for name, stored in missing.items() if name in fields or not fields}
    declared = state.models[meta.app_label, meta.model_name]
    distinct = [name for name in missing if name in defaults and meta.get_field(name).unique]  # Django would give all rows one value
    changes = list(_changes(declared, list(missing), {name: defaults[name] for name in defaults.keys() - distinct}))
    before = state.clone()  # SQLite rebuilds a table from the state, which must not have a column before the table does
    for removal, _ in reversed(changes):
        removal.state_forwards(meta.app_label, before)
    operations = [addition for _, addition in changes]
    for name in distinct:
        operations += [
            _fill(editor, meta.get_field(name), defaults[name]),
            migrations.AlterField(declared.name, name, declared.fields[name]),
        ]
    migrations.SeparateDatabaseAndState(operations).database_forwards(meta.app_label, editor, before, state)
    for name in missing.keys() & defaults.keys():
        set_default(editor, model, meta.get_field(name), defaults[name])
    return [_shown(stored) for stored in missing.values()]


def _fill(editor: Any, field: Any, default: Any) -> Any:
    meta, value = field.model._meta, per_row_sql(field, default, editor.connection.vendor) or "NULL"
    sql = f"UPDATE {editor.quote_name(meta.db_table)} SET {editor.quote_name(field.column)} = {value}"
    return migrations.RunSQL([sql], hints={"model_name": meta.model_name})


def _changes(model: Any, names: List[str], defaults: Mapping[str, Any]) -> Iterator[Tuple[Any, Any]]:
    """For the fields and then for what is built on them: the operation that removes each from the state, and the one that adds it."""
    for name in names:
        yield migrations.RemoveField(model.name, name), migrations.AddField(model.name, name, _loosened(model.fields[name], name, defaults))
    for option, remove, add in (
        ("indexes", migrations.RemoveIndex, migrations.AddIndex),
        ("constraints", migrations.RemoveConstraint, migrations.AddConstraint),
    ):
        for one in model.options.get(option, ()):
            if mentioned_names(one).intersection(names):
                yield remove(model.name, one.name), add(model.name, one)
    others = {key for key in together(model) if set(key).isdisjoint(names)}
    if others != together(model):
        yield migrations.AlterUniqueTogether(model.name, others), migrations.AlterUniqueTogether(model.name, together(model))


def _loosened(field: Any, name: str, defaults: Mapping[str, Any]) -> Any:
    """Existing rows get NULL or the database's default, because a restore takes any other value for the application's."""
    loosened = field.clone()
    loosened.default = defaults.get(name, NOT_PROVIDED)
    if name not in defaults and db_default(field) is NOT_PROVIDED:
        loosened.null = field.null or is_required(field)
        vars(loosened).update((flag, False) for flag in ("auto_now", "auto_now_add") if hasattr(field, flag))
    return loosened


def _columns(connection: Any, table: str) -> Set[str]:
    """Empty if the table does not exist. On PostgreSQL it takes no lock."""
    with connection.cursor() as cursor:
        if connection.vendor == "postgresql":
            cursor.execute("SELECT attname FROM pg_attribute WHERE attrelid = to_regclass(%s)", [connection.ops.quote_name(table)])
            return {name for (name,) in cursor.fetchall()}
        if table.lower() not in map(str.lower, connection.introspection.table_names(cursor)):
            return set()
        return {one.name for one in connection.introspection.get_table_description(cursor, table)}


def _shown(name: str) -> str:
    return ".".join(map(strip_quotes, name.split(".")))
