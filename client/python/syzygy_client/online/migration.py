"""The base class of migrations that have online steps."""

from contextlib import contextmanager
from importlib import import_module
from typing import Any, ContextManager, Iterator, List

from django.db import migrations, router, transaction
from django.db.migrations.state import ProjectState

from ..analysis.stage.operations import model_of
from ..analysis.steps.step import Step
from ..database.column_defaults import unique_default_sql
from ..database.dropped.forecast import Forecast, forecast_operations
from ..database.dropped.step import run_online_step
from .django_sql import PLACEHOLDER, default_literals
from .position import ALL_DONE, Position, Reached
from .runner import Runner
from .steps_file import StepsError, load


class Online(migrations.Migration):
    """A migration that PostgreSQL runs as the steps in ``NAME.steps.sql``. Everything else runs its operations.

    ``makemigrations`` and ``syzygysplit`` write the attributes.
    """

    steps = ""  # the checksum of the steps file, if there is one
    finished_by = ""  # the post-deploy migration of this app that runs the deferred steps
    finishes = ""  # the migration whose deferred steps this one runs first

    atomic = False  # the operations still run in one transaction
    # Set by the executor.
    is_first_deployment = False
    finishes_itself = False  # its app is new, and finished_by is gone, as after a squash
    resumable = False
    serves_both_releases = False  # a new tenant needs the steps even within the transaction that creates it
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
            return self._apply_as_written(project_state, schema_editor, position)
        if reached and reached.done == ALL_DONE:
            return self.mutate_state(project_state, preserve=False)
        runner = Runner(self, connection)
        has_defaults = any(PLACEHOLDER in step.sql for step in runner.file.steps)
        runner.advance(runner.file.immediate, default_literals(self, project_state, connection) if has_defaults else {})
        return self._apply_appended(project_state, schema_editor)

    def unapply(self, project_state: ProjectState, schema_editor: Any, collect_sql: bool = False) -> ProjectState:
        connection = schema_editor.connection
        with _in_transaction(schema_editor):
            if connection.vendor != "postgresql" or collect_sql:
                return super().unapply(project_state, schema_editor, collect_sql)
            if self.is_halfway(connection):
                Runner(self, connection).undo(0)
                return project_state
            position = self.position(connection)
            position.move(position.read(), None)
            super().unapply(project_state, schema_editor)
            if self.finishes and not self.is_reverted_with_finished and self.finished()._is_routed_to(project_state, connection):
                run_deferred_sql(schema_editor)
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
                f"{self} finishes {self.finishes}, which does not exist\n"
                f"hint: If that migration was renamed, correct finishes in {self}. If it was squashed, delete the line that sets finishes."
            ) from None
        return migration

    def position(self, connection: Any, name: str = "") -> Position:
        return Position(connection, self.app_label, name or self.name)

    def is_halfway(self, connection: Any) -> bool:
        """Whether some of its deferred steps have not run, so that a revert undoes its steps instead of its operations."""
        reached = self.position(connection).read()
        return bool(reached and self.finished_by and reached.done < len(load(self).steps))

    def _apply_as_written(self, state: ProjectState, editor: Any, position: Position) -> ProjectState:
        def attempt(guard: ContextManager[None]) -> ProjectState:
            with _in_transaction(editor), guard:
                position.move(None, Reached(self.steps, ALL_DONE, False))
                return super(Online, self).apply(state.clone(), editor)

        def forecast() -> Forecast:
            return forecast_operations(self.app_label, self.operations, False, state, editor.connection)

        return run_online_step(editor.connection, self, forecast, attempt)

    def _uses_steps(self, state: ProjectState, connection: Any) -> bool:
        """Whether to run the steps instead of the operations.

        Steps are skipped in the caller's transaction. Steps that only avoid locks are also skipped in a new database, and if ``migrate`` has
        rewritten the operations to keep a package's column or default.
        """
        fills = any(
            isinstance(one, (migrations.AddField, migrations.AlterField)) and unique_default_sql(one.field) for one in self.operations
        )
        is_rewritten = [one for one in self.operations if not is_appended(one)] != list(type(self).operations)
        is_useful = not self.finishes_itself if self.finished_by else fills or not (self.is_first_deployment or is_rewritten)
        can_run = connection.get_autocommit() or self.serves_both_releases
        return bool(self.steps and is_useful and can_run) and self._is_routed_to(state, connection)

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
        self.mutate_state(state, preserve=False)
        for operation in filter(is_appended, self.operations):
            with _in_transaction(editor):
                operation.database_forwards(self.app_label, editor, state, state)
        return state


def is_appended(operation: Any) -> bool:
    """Whether ``migrate`` has added it to keep both releases working. Such an operation can be repeated, and does not change the state."""
    return bool(getattr(operation, "follows_online_steps", False))


@contextmanager
def _in_transaction(editor: Any) -> Iterator[None]:
    if editor.atomic_migration or editor.collect_sql or not editor.connection.features.can_rollback_ddl:
        yield
        return
    with transaction.atomic(using=editor.connection.alias):
        yield
        run_deferred_sql(editor)


def run_deferred_sql(editor: Any) -> None:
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
