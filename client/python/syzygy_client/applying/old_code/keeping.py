"""What ``migrate`` keeps in the database while two releases run: column defaults, removed columns and ON DELETE actions. No migration file contains them."""

from typing import Any, Callable, Optional, Type

from django.db.migrations.executor import MigrationExecutor

from .defaults import drop_kept_defaults, has_kept_defaults, keeping_defaults, kept_columns
from .delete_actions import drop_kept_actions, has_kept_actions, keeping_actions
from .removed_columns import drop_kept_removals, keeping_removals, kept_removals


def keeping(base: Type[MigrationExecutor], warn: Optional[Callable[[str], None]]) -> Type[MigrationExecutor]:
    """An executor for migrations that are applied while old code may be running."""
    return keeping_removals(keeping_actions(keeping_defaults(base), warn), warn)


def has_kept(connection: Any) -> bool:
    return has_kept_defaults(connection) or bool(kept_removals(connection)) or has_kept_actions(connection)


def drop_kept(connection: Any) -> None:
    """Requires that no migration is pending, and that old code has stopped."""
    if kept_columns(connection):
        drop_kept_defaults(connection)
    if has_kept_actions(connection):
        drop_kept_actions(connection)
    if kept_removals(connection):
        drop_kept_removals(connection)
