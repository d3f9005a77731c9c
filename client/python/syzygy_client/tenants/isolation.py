"""Keeps what a migration leaves in one schema from reaching the next. Django's own operations leave nothing, so they need none of this."""

from contextlib import contextmanager, suppress
from typing import Any, Iterator

from django.db import DatabaseError, migrations
from django.db.migrations.state import ProjectState

from ..analysis.forecast import is_plain_sql
from ..analysis.migration_sql import flat
from ..database.step_guard import is_guarded


def runs_code(migration: Any) -> bool:
    """Such code may cache rows in the model classes, so it must not get those of another tenant."""
    return not all(is_plain_sql(operation) for _, operation in flat(migration.operations))


def may_change_session(migration: Any) -> bool:
    """As with a temporary table, or SET."""
    return runs_code(migration) or any(isinstance(operation, migrations.RunSQL) for _, operation in flat(migration.operations))


def renew_session(connection: Any) -> None:
    """As in django-tenants, except within the caller's transaction."""
    if connection.in_atomic_block or not connection.autocommit or is_guarded(connection):
        return
    connection.close()
    with suppress(DatabaseError):  # the next statement reports it
        connection.cursor().close()  # sets the search path


@contextmanager
def own_session(connection: Any, is_needed: bool) -> Iterator[None]:
    try:
        yield
    finally:
        if is_needed:
            renew_session(connection)


def forget_content_types(state: ProjectState) -> None:
    """Their IDs differ between tenants, and the clones of a state share the manager that caches them."""
    with suppress(LookupError):
        for manager in state.apps.get_model("contenttypes", "ContentType")._meta.managers:
            manager.clear_cache()
