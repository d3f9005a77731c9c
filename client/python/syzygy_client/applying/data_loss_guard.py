"""The executor that stops a migration on PostgreSQL before it loses data silently. See :mod:`..database.casts` and :mod:`..database.row_security`."""

from contextlib import ExitStack, contextmanager
from typing import Any, Iterator, Optional, Type

from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState

from ..base.editor_rollback import with_rollback
from ..base.key_defaults import with_keys_as_defaults
from ..base.patching import replaced
from ..database.casts import without_truncation
from ..database.first_deployment import application_tables
from ..database.row_security import refusing_filtered_rows


def protecting_rows(base: Type[MigrationExecutor]) -> Type[MigrationExecutor]:
    """Use one class for a whole command. If the database was empty when it first planned, there are no rows to protect."""

    class Protecting(base):
        is_needed: Optional[bool] = None

        def migration_plan(self, targets: Any, clean_start: bool = False) -> Any:
            if Protecting.is_needed is None:
                is_supported = self.connection.vendor == "postgresql"
                Protecting.is_needed = is_supported and bool(self.loader.applied_migrations or application_tables(self.connection))
            return super().migration_plan(targets, clean_start=clean_start)

        def apply_migration(self, state: ProjectState, migration: Any, fake: bool = False, fake_initial: bool = False) -> ProjectState:
            with self._protected(migration):
                return super().apply_migration(state, migration, fake=fake, fake_initial=fake_initial)

        def unapply_migration(self, state: ProjectState, migration: Any, fake: bool = False) -> ProjectState:
            with self._protected(migration):
                return super().unapply_migration(state, migration, fake=fake)

        @contextmanager
        def _protected(self, migration: Any) -> Iterator[None]:
            with ExitStack() as stack:
                editor = with_rollback(with_keys_as_defaults(self.connection.SchemaEditorClass))
                stack.enter_context(
                    replaced(self.connection, "SchemaEditorClass", without_truncation(editor) if Protecting.is_needed else editor)
                )
                if Protecting.is_needed:
                    stack.enter_context(refusing_filtered_rows(migration, self.connection))
                yield

    return Protecting
