"""The executor that refuses a malformed loop before anything is applied, lets the fence resume a loop, and prints its progress."""

from typing import Any, Callable, ContextManager, Type

from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState

from ..analysis.loop_form import is_resumable, require_form
from ..daemon.progress import listening
from ..database.rows.cursor import refuse_interrupted_revert


def with_row_loops(base: Type[MigrationExecutor], say: Callable[[str], None], only_reads: bool = False) -> Type[MigrationExecutor]:
    def printing(migration: Any) -> ContextManager[None]:
        return listening(migration, lambda progress: say(f"{migration}: {progress.note}"))

    class WithRowLoops(base):
        def migration_plan(self, targets: Any, clean_start: bool = False) -> Any:
            plan = super().migration_plan(targets, clean_start=clean_start)
            if not clean_start and not any(backward for _, backward in plan):
                applied = [migration for key, migration in self.loader.disk_migrations.items() if key in self.loader.applied_migrations]
                refuse_interrupted_revert(self.connection, applied, applies=bool(plan) and not only_reads)
            for migration, _ in () if clean_start else plan:
                require_form(migration)
                if is_resumable(migration):
                    migration.resumable = self.connection.vendor != "mysql"  # whose tables need not be transactional
            return plan

        def apply_migration(self, state: ProjectState, migration: Any, fake: bool = False, fake_initial: bool = False) -> ProjectState:
            with printing(migration):
                return super().apply_migration(state, migration, fake=fake, fake_initial=fake_initial)

        def unapply_migration(self, state: ProjectState, migration: Any, fake: bool = False) -> ProjectState:
            with printing(migration):
                return super().unapply_migration(state, migration, fake=fake)

    return WithRowLoops
