"""The base class of migrations that have online steps, and the executor that completes it."""

from contextlib import contextmanager
from importlib import import_module
from typing import Any, Iterator, List, Optional, Type

from django.db import migrations, router, transaction
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState

from ..database_defaults import unique_default_sql
from ..stages.operations import model_of
from .django_sql import PLACEHOLDER, default_literals
from .position import ALL_DONE, Position, Reached
from .runner import Runner
from .steps_file import Step, StepsError, load


class Online(migrations.Migration):
    """A migration that PostgreSQL runs as the steps in ``NAME.steps.sql``. Everything else, and a new database, runs its operations.

    ``makemigrations`` and ``syzygysplit`` write the attributes.
    """

    steps = ""  # the checksum of the steps file, if there is one
    finished_by = ""  # the post-deploy migration of this app that runs the deferred steps
    finishes = ""  # the migration whose deferred steps this one runs first

    atomic = False  # the operations still run in one transaction
    # Set by the executor.
    is_first_deployment = False
    resumable = False
    is_reverted_with_finished = False

    def apply(self, project_state: ProjectState, schema_editor: Any, collect_sql: bool = False) -> ProjectState:
        connection = schema_editor.connection
        if connection.vendor != "postgresql":
            with _in_transaction(schema_editor):
                return super().apply(project_state, schema_editor, collect_sql)
        if collect_sql:
            return self._show(project_state, schema_editor)
        if self.finishes and self.position(connection, self.finishes).read():
            earlier = Runner(self.finished(), connection)
            earlier.advance(len(earlier.file.steps), {})
        position = self.position(connection)
        reached = position.read()
        if reached is None and not self._uses_steps(project_state, connection):
            with _in_transaction(schema_editor):
                position.move(None, Reached(self.steps, ALL_DONE, False))
                return super().apply(project_state, schema_editor)
        if reached is None or reached.done != ALL_DONE:
            runner = Runner(self, connection)
            has_defaults = any(PLACEHOLDER in step.sql for step in runner.file.steps)
            runner.advance(runner.file.immediate, default_literals(self, project_state, connection) if has_defaults else {})
        return self._apply_appended(project_state, schema_editor)

    def unapply(self, project_state: ProjectState, schema_editor: Any, collect_sql: bool = False) -> ProjectState:
        connection = schema_editor.connection
        with _in_transaction(schema_editor):
            if connection.vendor != "postgresql" or collect_sql:
                return super().unapply(project_state, schema_editor, collect_sql)
            position = self.position(connection)
            reached = position.read()
            if reached and self.finished_by and reached.done < len(load(self).steps):
                Runner(self, connection).undo(0)
                return project_state
            position.move(reached, None)
            super().unapply(project_state, schema_editor)
            if self.finishes and not self.is_reverted_with_finished and self.finished()._is_routed_to(project_state, connection):
                _run_deferred_sql(schema_editor)
                earlier = Runner(self.finished(), connection)
                if earlier.can_undo(earlier.file.immediate):  # both releases work again
                    earlier.undo(earlier.file.immediate)
            return project_state

    def finished(self) -> "Online":
        """The migration that `finishes` names."""
        package = type(self).__module__.rpartition(".")[0]
        try:
            migration: Online = import_module(f"{package}.{self.finishes}").Migration(self.finishes, self.app_label)
        except ModuleNotFoundError:
            raise StepsError(
                f"{self} finishes {self.finishes}, which does not exist\nhint: If that migration was renamed, correct finishes in {self}."
            ) from None
        return migration

    def position(self, connection: Any, name: str = "") -> Position:
        return Position(connection, self.app_label, name or self.name)

    def _uses_steps(self, state: ProjectState, connection: Any) -> bool:
        """Steps cannot run in the caller's transaction. A new database needs them only where they do more than avoid locks."""
        fills = any(isinstance(one, migrations.AddField) and unique_default_sql(one.field) for one in self.operations)
        is_useful = bool(self.finished_by) or fills or not self.is_first_deployment
        return bool(self.steps and is_useful and connection.get_autocommit()) and self._is_routed_to(state, connection)

    def _is_routed_to(self, state: ProjectState, connection: Any) -> bool:
        """Whether the routers allow all of its operations in this database."""

        def is_allowed(operation: Any) -> bool:
            name = model_of(operation)
            if (self.app_label, name) in state.models:
                return bool(router.allow_migrate_model(connection.alias, state.apps.get_model(self.app_label, name)))
            hints = {"model_name": name} if name else getattr(operation, "hints", {})
            return bool(router.allow_migrate(connection.alias, self.app_label, **hints))

        return not router.routers or all(map(is_allowed, self.operations))

    def _show(self, state: ProjectState, editor: Any) -> ProjectState:
        """For ``sqlmigrate``."""
        steps: List[Step] = [step for step in load(self.finished()).steps if step.deferred] if self.finishes else []
        uses_steps = self._uses_steps(state, editor.connection)
        steps += [step for step in load(self).steps if not step.deferred] if uses_steps else []
        for step in steps:
            editor.collected_sql += ["--", f"-- {step.title} ({step.kind.value})", "--", step.sql]
        return self.mutate_state(state, preserve=False) if uses_steps else super().apply(state, editor, True)

    def _apply_appended(self, state: ProjectState, editor: Any) -> ProjectState:
        """``migrate`` appends operations that keep both releases working. They can be repeated, and do not change the state."""
        self.mutate_state(state, preserve=False)
        for operation in self.operations[len(type(self).operations) :]:
            with _in_transaction(editor):
                operation.database_forwards(self.app_label, editor, state, state)
        return state


@contextmanager
def _in_transaction(editor: Any) -> Iterator[None]:
    if editor.atomic_migration or editor.collect_sql or not editor.connection.features.can_rollback_ddl:
        yield
        return
    with transaction.atomic(using=editor.connection.alias):
        yield
        _run_deferred_sql(editor)


def _run_deferred_sql(editor: Any) -> None:
    while editor.deferred_sql:
        editor.execute(editor.deferred_sql.pop(0), None)


def is_written_atomic(migration: Any) -> bool:
    return bool(migration.atomic) or isinstance(migration, Online)


def verify(migration: Any) -> None:
    """Raises :class:`StepsError` if a steps file that the migration needs is missing or stale."""
    if isinstance(migration, Online):
        for one in [migration, migration.finished()] if migration.finishes else [migration]:
            if getattr(one, "steps", ""):
                load(one)


def with_online_steps(base: Type[MigrationExecutor], verifies: bool) -> Type[MigrationExecutor]:
    """Use one class for a whole command, which is a first deployment if the database was empty when it first planned."""

    class WithOnlineSteps(base):
        was_empty: Optional[bool] = None

        def migration_plan(self, targets: Any, clean_start: bool = False) -> Any:
            plan = super().migration_plan(targets, clean_start=clean_start)
            if clean_start:
                return plan
            if WithOnlineSteps.was_empty is None:
                WithOnlineSteps.was_empty = not self.loader.applied_migrations
            for migration, backward in plan:
                if isinstance(migration, Online):
                    migration.is_first_deployment = bool(WithOnlineSteps.was_empty)
                    migration.resumable = self.connection.vendor == "postgresql" and not backward
                    migration.atomic = not migration.resumable
                    if verifies and migration.resumable:
                        verify(migration)
            return [(migration, backward) for migration, backward in plan if backward or not self._is_implied(migration)]

        def _is_implied(self, migration: Any) -> bool:
            """Whether it only finishes a migration that this database has applied as written."""
            if not isinstance(migration, Online) or not migration.finishes or migration.operations:
                return False
            parents = self.loader.graph.node_map[migration.app_label, migration.name].parents
            if any(parent.key not in self.loader.applied_migrations for parent in parents):
                return False
            return self.connection.vendor != "postgresql" or migration.position(self.connection, migration.finishes).read() is None

        def migrate(self, targets: Any, plan: Any = None, *args: Any, **named: Any) -> ProjectState:
            reverted = {(migration.app_label, migration.name): migration for migration, backward in plan or () if backward}
            for migration in (one for one in reverted.values() if isinstance(one, Online)):
                migration.is_reverted_with_finished = (migration.app_label, migration.finishes) in reverted
            for key, migration in () if reverted else self.loader.graph.nodes.items():
                is_due = key not in self.loader.applied_migrations and self._is_implied(migration)
                if is_due and key not in self.recorder.applied_migrations():  # another process may have finished it
                    self.recorder.record_applied(*key)
            return super().migrate(targets, plan, *args, **named)

        def record_migration(self, migration: Any) -> None:
            if not isinstance(migration, Online) or self.connection.vendor != "postgresql":
                super().record_migration(migration)
                return
            with transaction.atomic(using=self.connection.alias):
                super().record_migration(migration)
                for name in filter(None, (migration.finishes, migration.name)):
                    position = migration.position(self.connection, name)
                    reached = position.read()
                    if reached and (name != migration.name or not migration.finished_by or reached.done == ALL_DONE):
                        position.move(reached, None)

    return WithOnlineSteps
