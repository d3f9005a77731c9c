"""What a delete must do between the stages, computed from the rows and from the relations of the applied migrations."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from django.db import IntegrityError, connection, models, transaction
from django.db.migrations.loader import MigrationLoader

Row = tuple[str, int]  # table, primary key
ROWS_PER_MODEL = 5  # the newest, each deleted on its own


class Reference(NamedTuple):
    row: Row
    column: str
    target: Row
    on_delete: Any


def check_deletes(deleting: Any, newest: Any, was_warned: bool) -> None:
    """Deletes rows with the models of one release, and rolls back. `was_warned`: makemigrations has said that old code's deletes can fail."""
    applied = _applied_models()
    references, rows = list(_references(applied)), _rows(applied)
    own, new = _columns(deleting), _columns(newest)
    new_tables = {table for table, _ in new}
    in_python = [one for one in references if (one.row[0], one.column) in own]
    cascading = [one for one in references if (one.row[0], one.column) in own | new or one.row[0] not in new_tables]
    for model in deleting.get_models():
        mine = sorted(row for row in rows if row[0] == model._meta.db_table)
        for chosen in (mine, *([row] for row in mine[-ROWS_PER_MODEL:])):
            doomed = _cascade(chosen, cascading)
            protecting = {one.row for one in references if one.target in doomed and _forbids(one, doomed)}
            left = _rows_after_delete(model, chosen, applied)
            if left is None:
                seen = _cascade(chosen, in_python)  # a cascade that this release does not know cannot lift its RESTRICT
                is_restricted = any(one.target in seen and _forbids(one, seen) for one in in_python)
                assert protecting or is_restricted or (was_warned and deleting is not newest), f"the permitted delete of {chosen} fails"
                continue
            assert rows - left <= doomed, f"deleting {chosen} also deletes {rows - left - doomed}"
            assert protecting & (rows - left) <= _cascade(chosen, in_python), f"deleting {chosen} deletes the protecting {protecting}"
            orphans = [one for one in references if one.row in left & doomed and one.row[0] in new_tables and one.target not in left]
            assert not [one for one in orphans if (one.row[0], one.column) in new], f"deleting {chosen} leaves {orphans}"


def _forbids(reference: Reference, doomed: set[Row]) -> bool:
    return reference.on_delete is models.PROTECT or (reference.on_delete is models.RESTRICT and reference.row not in doomed)


def _cascade(chosen: list[Row], references: list[Reference]) -> set[Row]:
    doomed = set(chosen)
    while more := {one.row for one in references if one.on_delete is models.CASCADE and one.target in doomed} - doomed:
        doomed |= more
    return doomed


def _rows_after_delete(model: Any, chosen: list[Row], applied: list[Any]) -> set[Row] | None:
    """None if the delete fails."""
    try:
        with transaction.atomic():
            model.objects.filter(pk__in=[key for _, key in chosen]).delete()
            connection.check_constraints()
            left = _rows(applied)
            transaction.set_rollback(True)
            return left
    except IntegrityError:
        return None


def _applied_models() -> list[Any]:
    loader = MigrationLoader(connection)
    return loader.project_state(list(loader.applied_migrations)).apps.get_models(include_auto_created=True)


def _columns(registry: Any) -> set[tuple[str, str]]:
    return {
        (model._meta.db_table, field.column) for model in registry.get_models(include_auto_created=True) for field in model._meta.fields
    }


def _rows(applied: list[Any]) -> set[Row]:
    with connection.cursor() as cursor:
        cursor.execute(" UNION ALL ".join(f"SELECT '{model._meta.db_table}', id FROM {model._meta.db_table}" for model in applied))
        return set(cursor.fetchall())


def _references(applied: list[Any]) -> Iterator[Reference]:
    for model in applied:
        for field in (one for one in model._meta.fields if one.is_relation):
            for key, value in model.objects.exclude(**{field.attname: None}).values_list("pk", field.attname):
                target = (field.related_model._meta.db_table, value)
                yield Reference((model._meta.db_table, key), field.column, target, field.remote_field.on_delete)
