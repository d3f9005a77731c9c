"""What ``migrate`` keeps in the database while two releases run: column defaults, removed columns and tables, and ON DELETE actions. No migration file contains them."""

from functools import partial
from typing import Any, Callable, List, Optional, Type

from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState

from ...base.patching import replaced
from .defaults import drop_kept_defaults, has_kept_defaults, keeping_defaults, kept_columns, with_kept_defaults
from .delete_actions import drop_kept_actions, has_kept_actions, keeping_actions
from .removed_columns import drop_kept_removals, has_kept_removals, keeping_removals, kept_in_place_of
from .trial import Trial


def keeping(base: Type[MigrationExecutor], warn: Optional[Callable[[str], None]]) -> Type[MigrationExecutor]:
    """An executor for migrations that are applied while old code may be running."""
    return keeping_removals(keeping_actions(keeping_defaults(base), warn), warn)


def trying_to_keep(base: Type[MigrationExecutor], warn: Callable[[str], None]) -> Type[MigrationExecutor]:
    """Like :func:`keeping`, but each added operation is a :class:`~.trial.Trial`, so nothing is kept. PostgreSQL only."""
    trial = partial(Trial, warn=warn)

    class TryingToKeep(keeping_actions(base, None, trial)):  # type: ignore[misc]
        def migrate(self, *args: Any, **named: Any) -> ProjectState:
            self.old_state = self._create_project_state(with_applied_migrations=True)
            return super().migrate(*args, **named)

        def apply_migration(self, state: ProjectState, migration: Any, fake: bool = False, fake_initial: bool = False) -> ProjectState:
            operations: List[Any] = []
            for operation in with_kept_defaults(migration, self.old_state, trial):
                kept = kept_in_place_of(self, migration, operation)
                operations += [trial(kept), operation] if kept else [operation]
            with replaced(migration, "operations", operations):
                return super().apply_migration(state, migration, fake=fake, fake_initial=fake_initial)

    return TryingToKeep


def has_kept(connection: Any) -> bool:
    return has_kept_defaults(connection) or has_kept_removals(connection) or has_kept_actions(connection)


def drop_kept(connection: Any) -> None:
    """Requires that no migration is pending, and that old code has stopped."""
    if kept_columns(connection):
        drop_kept_defaults(connection)
    if has_kept_removals(connection):  # first, because their keys would keep other actions in place
        drop_kept_removals(connection)
    if has_kept_actions(connection):
        drop_kept_actions(connection)
