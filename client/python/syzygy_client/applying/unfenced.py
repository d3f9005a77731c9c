"""The short lock waits for a role that may not use the fence."""

from contextlib import suppress
from typing import Any, Callable, Type

from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState

from ..analysis.forecast import expected_locks, is_repeatable, uses_transaction
from ..analysis.sql.statements import is_plain_query, statements
from ..daemon.progress import Progress
from ..database.backends import Postgres
from ..database.lock_wait import Call, LockWait, StartOver
from ..settings import RoundSettings
from .executor import without_apps


def waiting_for_locks(base: Type[MigrationExecutor], settings: RoundSettings, warn: Callable[[str], None]) -> Type[MigrationExecutor]:
    class WaitingForLocks(base):
        def apply_migration(self, state: ProjectState, migration: Any, fake: bool = False, fake_initial: bool = False) -> ProjectState:
            apply = super().apply_migration
            return self._waiting(migration, False, fake, state, lambda state: apply(state, migration, fake=fake, fake_initial=fake_initial))

        def unapply_migration(self, state: ProjectState, migration: Any, fake: bool = False) -> ProjectState:
            unapply = super().unapply_migration
            return self._waiting(migration, True, fake, state, lambda state: unapply(state, migration, fake=fake))

        def _waiting(
            self, migration: Any, backward: bool, fake: bool, state: ProjectState, run: Callable[[ProjectState], Any]
        ) -> ProjectState:
            connection = self.connection
            if fake or connection.vendor != "postgresql" or not settings.lock_timeout:
                return run(state)

            def tell(progress: Progress) -> None:
                if progress.note:
                    warn(f"{migration}: {progress.note}")

            def statement(execute: Callable[..., Any], sql: Any, params: Any, many: bool, context: Any) -> Any:
                if many:
                    return execute(sql, params, many, context)
                text = db.text_of(sql)
                return locks.run(Call(execute, sql, params, context, text), () if is_plain_query(text) else statements(text))

            db, atomic = Postgres(connection, settings.application), uses_transaction(connection, migration.atomic)
            expected = expected_locks(migration, backward, state, connection) if atomic else []
            locks = LockWait(db, settings.lock_timeout, settings.lock_patience, expected, atomic and is_repeatable(migration), tell)
            before = without_apps(state)  # applying a migration changes the state, even if it fails
            while True:
                locks.before_attempt()
                with suppress(StartOver), connection.execute_wrapper(statement):
                    return run(state)
                state = without_apps(before)

    return WaitingForLocks
