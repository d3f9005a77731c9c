"""How far a loop has come. A stored cursor commits with each batch, and stays until Django's history changes for its migration.

If it were deleted when its loop ends, a kill just before Django records the migration would change every row twice.
"""

import inspect
from typing import Any, List, NamedTuple, Optional, Sequence

from django.db import DEFAULT_DB_ALIAS, connections, transaction
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.recorder import MigrationRecorder
from django.db.models.signals import post_delete, post_save

from ...analysis.loop_form import LoopRefused, loops_in
from ...analysis.python.functions import name_of
from ...errors import SyzygyError
from ..own_tables import COLUMNS, ROW_CURSORS, require_unpublished
from ..table_access import may_read, require_read

TABLE = ROW_CURSORS
RESTORED = "restored"  # what ``syzygy dropped restore`` writes into begun_with
_OF_MIGRATION = "WHERE app = %s AND name = %s"
_OF_LOOP = f"{_OF_MIGRATION} AND operation = %s"


class Place(NamedTuple):
    """Keys are in their serialized form."""

    last_key: str  # of the table when the loop began, so that inserts cannot keep it running
    reached_key: Optional[str] = None
    passed: int = 0  # the number of rows up to reached_key, whether or not they matched


class Cursor:
    """Stores nothing. That suffices for a test that calls the operation itself."""

    def open(self, start: Place) -> Place:
        """Returns where an earlier run has stopped, or else `start`."""
        return start

    def move(self, before: Place, after: Place) -> None:
        """In the batch's transaction. Raises if another process has moved the cursor, so that no row is changed twice without a fence."""


class StoredCursor(Cursor):
    def __init__(self, connection: Any, migration: Any, operation: Any, backward: bool) -> None:
        self._connection, self._migration, self._backward = connection, migration, backward
        self._function = name_of(operation.reverse_code if backward else operation.code)
        self._history = MigrationRecorder(connection).migration_qs
        model = operation.model_label(migration.app_label)
        of_model = [loop for loop in loops_in(migration.operations) if loop.model_label(migration.app_label) == model]
        self._model, self._prefix = model, f"{'down' if backward else 'up'} {model} "
        self._loop_names = [f"{self._prefix}{index + 1} of {len(of_model)}" for index in range(len(of_model))]
        self._key = (migration.app_label, migration.name, self._loop_names[of_model.index(operation)])

    def open(self, start: Place) -> Place:
        if not _has_table(self._connection):
            require_unpublished(self._connection, TABLE)
            _query(self._connection, f"CREATE TABLE IF NOT EXISTS {TABLE} ({COLUMNS[TABLE]})")
        self._refuse_begun_part()
        self._refuse_renumbered()
        circumstances = self._circumstances()
        stored = _query(self._connection, f"SELECT begun_with, last_key, reached_key, passed FROM {TABLE} {_OF_LOOP}", self._key)
        for begun_with, *fields in stored:
            place = Place(*fields)
            if place.passed:
                if begun_with == RESTORED:
                    raise self._restored()
                if begun_with not in (None, circumstances):
                    raise self._outdated(place)
                return place
        with transaction.atomic(using=self._connection.alias):
            _query(self._connection, f"DELETE FROM {TABLE} {_OF_LOOP} AND passed = 0", self._key)
            _query(self._connection, f"INSERT INTO {TABLE} VALUES (%s, %s, %s, %s, %s, %s, %s)", [*self._key, circumstances, *start])
            if self._is_finished():  # since this process has planned
                raise self._overtaken()
        return start

    def move(self, before: Place, after: Place) -> None:
        with self._connection.cursor() as cursor:
            cursor.execute(
                f"UPDATE {TABLE} SET reached_key = %s, passed = %s {_OF_LOOP} AND passed = %s AND COALESCE(begun_with, '') <> %s",
                [after.reached_key, after.passed, *self._key, before.passed, RESTORED],
            )
            if cursor.rowcount != 1:
                raise self._overtaken()

    def _is_finished(self) -> bool:
        """The record of a squashed migration proves nothing: it remains when its parts are reverted."""
        migration = self._migration
        return not migration.replaces and self._history.filter(app=migration.app_label, name=migration.name).exists() != self._backward

    def _circumstances(self) -> str:
        """A dependency gets a new record if it is reverted and applied again, which may have discarded the loop's work."""
        records = (record.pk for app, name in self._migration.dependencies for record in self._history.filter(app=app, name=name))
        return f"{self._function} after {max(records, default=0)}"

    def _refuse_begun_part(self) -> None:
        for app, name in self._migration.replaces:
            if _query(self._connection, f"SELECT 1 FROM {TABLE} {_OF_MIGRATION} AND passed > 0", [app, name]):
                raise LoopRefused(
                    f"{self._migration} replaces {app}.{name}, which has changed only some of its rows in this database\n"
                    "hint: Finish that migration with a release that does not have the squashed one."
                )

    def _refuse_renumbered(self) -> None:
        """The loops over one model are told apart by position. If a finished one were deleted, the next would count as finished."""
        begun = _query(self._connection, f"SELECT operation FROM {TABLE} {_OF_MIGRATION} AND passed > 0", self._key[:2])
        if any(name.startswith(self._prefix) and name not in self._loop_names for (name,) in begun):
            raise LoopRefused(
                f"{self._migration} was interrupted, and a loop over {self._model} has been added or removed since then\n"
                "hint: Put its operations back as they were. To skip a loop, replace its function with migrations.RunPython.noop; "
                "add a new loop in another migration."
            )

    def _outdated(self, place: Place) -> LoopRefused:
        where = _OF_LOOP % tuple(f"'{part}'" for part in self._key)
        return LoopRefused(
            f"{self._migration} was interrupted after {place.passed:,} rows, and it is not known whether those need {self._function}()\n"
            "detail: The loop now calls another function, or a dependency of the migration was changed or reverted.\n"
            f"hint: To start again at the first row, run this SQL, and then migrate: DELETE FROM {TABLE} {where}\n"
            f"hint: To change only the remaining rows, run this instead: UPDATE {TABLE} SET begun_with = NULL {where}"
        )

    def _restored(self) -> LoopRefused:
        """A restore covers every loop of the migration."""
        where = _OF_MIGRATION % tuple(f"'{part}'" for part in self._key[:2])
        return LoopRefused(
            f"{self._migration} was interrupted, and syzygy dropped restore has put back rows that it had changed\n"
            "detail: Resuming would skip those rows. Starting again also changes the rows that the restore has skipped.\n"
            f"hint: To start again at the first row, run this SQL, and then migrate: DELETE FROM {TABLE} {where}\n"
            f"hint: To change only the remaining rows, run this instead: UPDATE {TABLE} SET begun_with = NULL {where}"
        )

    def _overtaken(self) -> SyzygyError:
        return SyzygyError(
            f"another process has run batches of {self._migration}, or is restoring its rows; rerun this command when it has ended"
        )


def refuse_interrupted_revert(connection: Any, applied: Sequence[Any], applies: bool = True) -> None:
    """Django's history still shows such a migration as applied, although some of its rows are reverted."""
    with_loops = {(migration.app_label, migration.name): migration for migration in applied if loops_in(migration.operations)}
    if not with_loops or not _has_table(connection):
        return
    if not applies and not may_read(connection, TABLE):
        return
    require_read(connection, TABLE)
    for app, name, passed in _query(
        connection, f"SELECT app, name, passed FROM {TABLE} WHERE operation LIKE %s AND passed > 0", ["down %"]
    ):
        if (app, name) in with_loops:
            raise LoopRefused(
                f"the revert of {app}.{name} was interrupted after {passed:,} rows, so only some rows have its change\n"
                f"{_finishing_revert(connection, with_loops[app, name])}"
            )


def _finishing_revert(connection: Any, migration: Any) -> str:
    """The hint. Django reverts every migration that follows its target, also on another branch."""
    app = migration.app_label
    previous = max((key[1] for key in migration.dependencies if key[0] == app), default=None)
    database = "" if connection.alias == DEFAULT_DB_ALIAS else f" --database={connection.alias}"
    plan = MigrationExecutor(connection).migration_plan([(app, previous)])
    reverted = [one for one, backward in plan if backward and one.app_label == app]
    others = [one for one in reverted if one != migration and (app, migration.name) not in one.replaces]
    if not others:
        return f"hint: Finish the revert, and then rerun this command to apply it again: manage.py migrate {app} {previous or 'zero'}{database}"
    last = others[0].name  # Django would revert it first, so no applied migration of the app follows it
    return (
        f"detail: Migrating to {previous or 'zero'} would also revert {', '.join(map(str, others))}.\n"
        f'hint: Add ("{app}", "{last}") to the dependencies of {migration} until the revert is finished. When asked, choose to change '
        f"only the remaining rows. Finish the revert, and then rerun this command to apply it again: manage.py migrate {app} {last}{database}"
    )


def running_migration(operation: Any) -> Any:
    """The migration for which an executor has called the operation, or None.

    Django does not pass it, and the executor may be Django's own, in which this package has no hook. So it is taken from the stack.
    """
    frame = inspect.currentframe()
    while frame is not None:
        if frame.f_code.co_name in ("apply_migration", "unapply_migration") and isinstance(frame.f_locals.get("self"), MigrationExecutor):
            migration = frame.f_locals.get("migration")
            return migration if operation in loops_in(getattr(migration, "operations", [])) else None
        frame = frame.f_back
    return None


def follow_history() -> None:
    """From now on, a migration's cursors are deleted once it is recorded as applied or as reverted, even by ``--fake``."""
    for signal in (post_save, post_delete):
        signal.connect(_delete_cursors, sender=MigrationRecorder.Migration)


def _delete_cursors(instance: Any, using: str, **_: Any) -> None:
    if _has_table(connections[using]):
        _query(connections[using], f"DELETE FROM {TABLE} {_OF_MIGRATION}", [instance.app, instance.name])


def _has_table(connection: Any) -> bool:
    if connection.vendor != "postgresql":
        return TABLE in connection.introspection.table_names()
    # A tenant's search path also has the shared schema, whose cursors are not the tenant's.
    return bool(_query(connection, "SELECT 1 FROM pg_catalog.pg_tables WHERE schemaname = current_schema() AND tablename = %s", [TABLE]))


def _query(connection: Any, sql: str, params: Sequence[object] = ()) -> List[Any]:
    with connection.cursor() as cursor:
        cursor.execute(sql, params)
        return list(cursor.fetchall()) if cursor.description else []
