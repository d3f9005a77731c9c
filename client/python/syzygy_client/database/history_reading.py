"""Django lists all tables and reads its history twice for each plan. One reading serves a whole plan, and never a second one."""

from contextlib import contextmanager
from typing import Any, Dict, Iterator, Optional

from django.db.migrations.recorder import MigrationRecorder

from ..base.tenants_backend import has_tenants


@contextmanager
def reading_once(connection: Any) -> Iterator[None]:
    """It must enclose no wait, no fence and no code that records a migration."""
    original = MigrationRecorder.applied_migrations
    is_active = not has_tenants(connection)  # each schema has a history of its own
    history: Optional[Dict[Any, Any]] = None

    def applied_migrations(self: MigrationRecorder) -> Any:
        nonlocal history
        if not is_active or self.connection is not connection:
            return original(self)
        if history is None:
            history = original(self)
        return dict(history)  # the loader edits it

    MigrationRecorder.applied_migrations = applied_migrations
    try:
        yield
    finally:
        MigrationRecorder.applied_migrations, is_active = original, False  # another thread may have kept the replacement
