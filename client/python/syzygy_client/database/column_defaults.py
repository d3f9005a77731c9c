"""Column defaults that Django's migration state does not know. They work on Django 4.2, and with values that ``db_default`` cannot express."""

import copy
import uuid
from contextlib import contextmanager
from typing import Any, Dict, Iterator, Optional

from django.db.models import Value
from django.utils import timezone

_NOW = {"postgresql": "statement_timestamp()", "sqlite": "(strftime('%Y-%m-%d %H:%M:%f', 'now'))"}
_UUID = {"postgresql": "gen_random_uuid()", "sqlite": "(lower(hex(randomblob(16))))"}


def per_row_sql(field: Any, default: Any, vendor: str) -> Optional[str]:
    """The expression with which the database computes this callable default for each row, if it can."""
    if default is timezone.now and field.get_internal_type() == "DateTimeField":
        return _NOW.get(vendor)
    return _UUID.get(vendor) if default is uuid.uuid4 and field.get_internal_type() == "UUIDField" else None


def per_row_unique_sql(field: Any) -> Optional[str]:
    """The expression with which PostgreSQL gives each existing row another value of the field's default, if it can."""
    is_used = field.default is uuid.uuid4 and not field.primary_key and not _has_db_default(field)
    return per_row_sql(field, field.default, "postgresql") if is_used else None


def unique_default_sql(field: Any) -> Optional[str]:
    """:func:`per_row_unique_sql`, if the field is unique."""
    return per_row_unique_sql(field) if is_unique(field) else None


def is_unique(field: Any) -> bool:
    """The constraints of its model count only if the field is bound to one."""
    options = getattr(getattr(field, "model", None), "_meta", None)
    keys = [*options.unique_together, *(one.fields for one in options.total_unique_constraints)] if options else []
    return bool(field.unique) or any(tuple(key) == (field.name,) for key in keys)


def fills_with_one_value(field: Any) -> bool:
    """Whether Django gives the same value to all rows when it adds the field, or to all NULLs when the field becomes required."""
    if _has_db_default(field):
        is_constant = isinstance(field.db_default, Value) or not hasattr(field.db_default, "resolve_expression")
        return is_constant and getattr(field.db_default, "value", field.db_default) is not None
    return field.default is not None if field.has_default() else bool(field.blank and field.empty_strings_allowed and not field.null)


def set_default(editor: Any, model: Any, field: Any, default: Any) -> None:
    """Any other callable is called once, as Django does to fill a new column."""
    expression = per_row_sql(field, default, editor.connection.vendor)
    filled = copy.copy(field)
    filled.default = default
    vars(filled).pop("_get_default", None)
    if editor.connection.vendor == "sqlite":
        _rebuild(editor, model, field, expression or editor.prepare_default(editor.effective_default(filled)))
    elif expression:
        _alter(editor, model, f"ALTER COLUMN {editor.quote_name(field.column)} SET DEFAULT {expression}", None)
    else:
        _alter(editor, model, *editor._alter_column_default_sql(model, None, filled))


def drop_default(editor: Any, model: Any, field: Any) -> None:
    if editor.connection.vendor == "sqlite":
        _rebuild(editor, model, field, None)
    else:
        template = editor.sql_alter_column_no_default_null if field.null else editor.sql_alter_column_no_default
        _alter(editor, model, template % {"column": editor.quote_name(field.column)}, None)


@contextmanager
def preserving_defaults(connection: Any) -> Iterator[None]:
    """Django alters a SQLite table by rebuilding it from the migration state, which would lose these defaults."""
    original = connection.SchemaEditorClass

    class Editor(original):  # type: ignore[misc, valid-type]
        def _remake_table(self, model: Any, *args: Any, **named: Any) -> None:
            with _with_defaults(self, _unknown_defaults(self, model)):
                super()._remake_table(model, *args, **named)

    connection.SchemaEditorClass = Editor if connection.vendor == "sqlite" else original
    try:
        yield
    finally:
        connection.SchemaEditorClass = original


def _alter(editor: Any, model: Any, changes: str, params: Any) -> None:
    editor.execute(editor.sql_alter_column % {"table": editor.quote_name(model._meta.db_table), "changes": changes}, params or None)


def _rebuild(editor: Any, model: Any, field: Any, default: Optional[str]) -> None:
    with _with_defaults(editor, {**_unknown_defaults(editor, model), field.column: default}):
        editor._remake_table(model)


def _unknown_defaults(editor: Any, model: Any) -> Dict[str, Optional[str]]:
    """By column of a SQLite table: the default that the database has, and the model lacks."""
    if editor.collect_sql:
        return {}
    known = {field.column for field in model._meta.local_concrete_fields if _has_db_default(field)}
    with editor.connection.cursor() as cursor:
        cursor.execute("SELECT name, dflt_value FROM pragma_table_info(%s) WHERE dflt_value IS NOT NULL", [model._meta.db_table])
        return {column: f"({default})" for column, default in cursor.fetchall() if column not in known}


def _has_db_default(field: Any) -> bool:
    return "db_default" in field.deconstruct()[3]


@contextmanager
def _with_defaults(editor: Any, defaults: Dict[str, Optional[str]]) -> Iterator[None]:
    """Adds the defaults to the tables that the editor creates. The outermost call decides."""
    if "column_sql" in vars(editor):
        yield
        return
    original = editor.column_sql

    def column_sql(model: Any, field: Any, include_default: bool = False) -> Any:
        sql, params = original(model, field, include_default)
        default = None if _has_db_default(field) else defaults.get(field.column)
        return (f"{sql} DEFAULT {default}" if sql and default else sql), params

    editor.column_sql = column_sql
    try:
        yield
    finally:
        del editor.column_sql
