"""The executor that completes :class:`Online`: it prepares each planned migration, and keeps the positions in step with Django's history."""

import warnings
from typing import Any, Callable, Optional, Set, Type

from django.db import transaction
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState

from ..base.patching import replaced
from ..online.in_tests import tests_steps
from ..online.migration import Online, verify
from ..online.position import ALL_DONE, may_read_positions
from .executor import DjangoPlan
from .skipped_steps import check_finishing
from .unfinished_steps import Unfinished, key_of, replaced_by


def with_online_steps(
    base: Type[MigrationExecutor], verifies: bool, has_tenants: bool, warn: Callable[[str], None] = warnings.warn, only_reads: bool = False
) -> Type[MigrationExecutor]:
    """Use one class for a whole command, which is a first deployment if the database was empty when it first planned."""

    class WithOnlineSteps(base):
        apps_in_use: Optional[Set[str]] = None
        warned: Set[str] = set()  # a command plans several times

        def migration_plan(self, targets: Any, clean_start: bool = False) -> DjangoPlan:
            plan: DjangoPlan = super().migration_plan(targets, clean_start=clean_start)
            if clean_start:
                return plan
            if WithOnlineSteps.apps_in_use is None:
                WithOnlineSteps.apps_in_use = {app for app, _ in self.loader.applied_migrations}
            for migration, backward in plan:
                if isinstance(migration, Online):
                    self._prepare(migration, backward, WithOnlineSteps.apps_in_use)
            if verifies and self.connection.vendor == "postgresql" and self._uses_positions():
                self._check_steps(plan)
            return [(migration, backward) for migration, backward in plan if backward or not self._is_implied(migration)]

        def _uses_positions(self) -> bool:
            return not only_reads or may_read_positions(self.connection)

        def _check_steps(self, plan: DjangoPlan) -> None:
            if plan:
                Unfinished(self.loader, self.connection).check(plan)
            if any(backward for _, backward in plan):
                return
            for text in check_finishing(self.loader, self.connection, plan):
                if text not in self.warned:
                    self.warned.add(text)
                    warn(text)

        def _prepare(self, migration: Online, backward: bool, apps_in_use: Set[str]) -> None:
            app = migration.app_label
            migration.is_first_deployment = not apps_in_use and not tests_steps(migration, self.connection)
            migration.finishes_itself = app not in apps_in_use and (app, migration.finished_by) not in self.loader.graph.nodes
            migration.resumable = self.connection.vendor == "postgresql" and not backward
            migration.atomic = not migration.resumable
            if verifies and migration.resumable:
                verify(migration)

        def _is_implied(self, migration: Any) -> bool:
            """Whether it only finishes a migration that this database has applied as written."""
            if not isinstance(migration, Online) or not migration.finishes or migration.operations:
                return False
            if has_tenants:  # they have steps left even if the public schema has none, so it must pass the gate
                return False
            parents = self.loader.graph.node_map[key_of(migration)].parents
            if any(parent.key not in self.loader.applied_migrations for parent in parents):
                return False
            if self.connection.vendor != "postgresql":
                return True
            # Without the positions, it is pending, as Django's history says.
            return self._uses_positions() and migration.position(self.connection, migration.finishes).read() is None

        def migrate(self, targets: Any, plan: Any = None, *args: Any, **named: Any) -> ProjectState:
            reverted = [migration for migration, backward in plan or () if backward]
            keys = {key for migration in reverted for key in (key_of(migration), *replaced_by(self.loader, migration))}
            for migration in (one for one in reverted if isinstance(one, Online)):
                migration.is_reverted_with_finished = (migration.app_label, migration.finishes) in keys
            for key, migration in () if reverted else self.loader.graph.nodes.items():
                is_due = key not in self.loader.applied_migrations and self._is_implied(migration)
                if is_due and key not in self.recorder.applied_migrations():  # another process may have finished it
                    self.recorder.record_applied(*key)
            return super().migrate(targets, plan, *args, **named)

        def apply_migration(self, state: ProjectState, migration: Any, fake: bool = False, fake_initial: bool = False) -> ProjectState:
            if not isinstance(migration, Online) or self.connection.vendor != "postgresql":
                return super().apply_migration(state, migration, fake=fake, fake_initial=fake_initial)
            with replaced(self, "record_migration", _ending_positions(self.record_migration, migration, self.connection)):
                return super().apply_migration(state, migration, fake=fake, fake_initial=fake_initial)

        def unapply_migration(self, state: ProjectState, migration: Any, fake: bool = False) -> ProjectState:
            if not fake and self.connection.vendor == "postgresql":
                Unfinished(self.loader, self.connection).clear_before_reverting(migration)
            return super().unapply_migration(state, migration, fake=fake)

    return WithOnlineSteps


def _ending_positions(record: Callable[..., None], migration: Online, connection: Any) -> Callable[..., None]:
    """Wraps the executor's record_migration, whose arguments differ between versions of Django."""

    def record_and_end(*args: Any, **named: Any) -> None:
        with transaction.atomic(using=connection.alias):
            record(*args, **named)
            for name in filter(None, (migration.finishes, migration.name)):
                position = migration.position(connection, name)
                reached = position.read()
                if reached and (name != migration.name or not migration.finished_by or reached.done == ALL_DONE):
                    position.move(reached, None)

    return record_and_end
