"""Keeps a table that an installed package removes, as :mod:`.removed_columns` keeps a column: that of a model, or of a many-to-many field.

Old code reads it whenever it deletes a row that the table refers to. Its comment marks it, and names its app. Its foreign keys stay, and
:mod:`.delete_actions` makes them follow new code's deletes. PostgreSQL only.
"""

from typing import Any, Dict, Iterable, List, Optional

from django.db import migrations
from django.db.migrations.state import ProjectState

from ...analysis.on_delete import tables
from ...analysis.stage.operations import has_table
from ...online.footprints import footprint

COLUMN_MARK = "syzygy: removed by its package, and kept until the deployment is over"
MARK = f"{COLUMN_MARK}; app "

_MARKED = """
SELECT c.relname, d.description FROM pg_catalog.pg_description d
JOIN pg_catalog.pg_class c ON c.oid = d.objoid AND d.classoid = 'pg_catalog.pg_class'::regclass
WHERE d.objsubid = 0 AND starts_with(d.description, %s) AND pg_catalog.pg_table_is_visible(c.oid) ORDER BY 1
"""


def can_keep_table(app: str, removal: Any, old: ProjectState, later: Iterable[Any]) -> bool:
    """Whether no later operation takes the name of the table, or of one of its indexes. `later` has pairs of an app and an operation."""
    if isinstance(removal, migrations.DeleteModel) and not has_table(old.models[app, removal.name_lower].options):
        return False
    names = {subject for subject in footprint(app, removal, old).changes if subject[0] == "relation"}
    return all(names.isdisjoint(footprint(other, operation, ProjectState()).changes) for other, operation in later)


def kept_tables(connection: Any) -> Dict[str, str]:
    """Each with its app."""
    if connection.vendor != "postgresql":
        return {}
    with connection.cursor() as cursor:
        cursor.execute(_MARKED, [MARK])
        return {table: comment[len(MARK) :] for table, comment in cursor.fetchall()}


def due_tables(connection: Any, loader: Any) -> List[str]:
    """The statements that drop them. A release that still has the model leaves its table, and so does a project without the app."""
    used = tables(loader.project_state().apps)
    due = (table for table, app in kept_tables(connection).items() if app in loader.migrated_apps and table not in used)
    return [str(connection.SchemaEditorClass.sql_delete_table % {"table": connection.ops.quote_name(table)}) for table in due]


def keep_table(editor: Any, app: str, model: Any) -> None:
    _comment(editor, model, MARK + app)


def reuse_table(editor: Any, model: Any) -> bool:
    """For a revert. False if the table is no longer kept."""
    is_kept = model._meta.db_table in kept_tables(editor.connection)
    if is_kept:
        _comment(editor, model, getattr(model._meta, "db_table_comment", None) or None)
    return is_kept


def join_model(field: Any) -> Any:
    """None unless Django has created the field's table."""
    through = field.remote_field.through if field.many_to_many else None
    return through if through and through._meta.auto_created else None


class KeptModel(migrations.DeleteModel):
    def database_forwards(self, app_label: str, schema_editor: Any, from_state: ProjectState, to_state: ProjectState) -> None:
        model = from_state.apps.get_model(app_label, self.name)
        for stored in _with_join_models(model) if self.allow_migrate_model(schema_editor.connection.alias, model) else ():
            keep_table(schema_editor, app_label, stored)

    def database_backwards(self, app_label: str, schema_editor: Any, from_state: ProjectState, to_state: ProjectState) -> None:
        model = to_state.apps.get_model(app_label, self.name)
        if not (self.allow_migrate_model(schema_editor.connection.alias, model) and reuse_table(schema_editor, model)):
            super().database_backwards(app_label, schema_editor, from_state, to_state)
            return
        for stored in _with_join_models(model)[1:]:
            reuse_table(schema_editor, stored)


def _with_join_models(model: Any) -> List[Any]:
    return [model, *filter(None, map(join_model, model._meta.local_many_to_many))]


def _comment(editor: Any, model: Any, text: Optional[str]) -> None:
    editor.execute(f"COMMENT ON TABLE {editor.quote_name(model._meta.db_table)} IS {editor.quote_value(text)}", None)
