"""Lets ``migrate --ignore-gate`` run the operations that a deployment adds for old code, without keeping their effect.

A development database then meets what production will meet. Each operation is rolled back at once, because the run may stop after any
migration, and in a release with downtime a kept ON DELETE action would change what a later data migration deletes.
"""

from typing import Any, Callable

from django.db import DatabaseError, OperationalError, transaction
from django.db.migrations.operations.base import Operation
from django.db.migrations.state import ProjectState

from ...base.patching import replaced
from ...database.backends import is_lock_timeout, state_of
from ...database.fence import words_of
from ...database.own_tables import WouldBePublished
from ...online.migration import is_appended, run_deferred_sql

LOCK_TIMEOUT = "50ms"  # it may lock tables that the migration leaves alone, and their writers queue behind it
_STATES_OF_APPLIER = ("", "08", "40", "57")  # it handles a lost connection, a serialization failure and a cancellation


class Trial(Operation):
    """PostgreSQL only. If the operation fails, that is a warning, because a release with downtime does not need it.

    If a table is busy, the operation is skipped.
    """

    def __init__(self, operation: Any, warn: Callable[[str], None]) -> None:
        self._operation, self._warn = operation, warn
        self.follows_online_steps = is_appended(operation)

    def state_forwards(self, app_label: str, state: ProjectState) -> None:
        """There is nothing to do."""

    def database_forwards(self, app_label: str, schema_editor: Any, from_state: ProjectState, to_state: ProjectState) -> None:
        if schema_editor.collect_sql:
            return
        if self.follows_online_steps:  # it would run Django's deferred statements, which must not be rolled back
            run_deferred_sql(schema_editor)
        connection = schema_editor.connection
        try:
            # The applier's wrappers would retry a lock until it is free. Nothing here commits, so the fence does not need them.
            with replaced(connection, "execute_wrappers", []), transaction.atomic(using=connection.alias):
                with connection.cursor() as cursor:
                    cursor.execute(f"SET LOCAL lock_timeout = '{LOCK_TIMEOUT}'")
                self._operation.database_forwards(app_label, schema_editor, from_state, to_state)
                transaction.set_rollback(True, using=connection.alias)
        except (DatabaseError, WouldBePublished) as error:
            if is_lock_timeout(error):
                return
            if isinstance(error, OperationalError) and state_of(error)[:2] in _STATES_OF_APPLIER:
                raise
            why = words_of(error) if isinstance(error, DatabaseError) else str(error)
            self._warn(f"while old code runs, migrate would fail at this migration of {app_label}: {why}")
