"""Runs the operations that have moved out of a removal's file exactly once.

Django's history does not say which version of a file ran. So the emptied file leaves a row here, and the migration that has its operations
deletes that row. If the file is applied and there is no row, those operations have run, and their migration counts as applied.
"""

from typing import Any, Iterator, List, Set, Type

from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState

from ..analysis.stage.config import Key
from .own_tables import COLUMNS, POSTPONED_OPERATIONS, require_unpublished
from .table_access import may_read, require_read

TABLE = POSTPONED_OPERATIONS


def postponed(connection: Any) -> Set[Key]:
    """The emptied migrations whose operations are still to run."""
    with connection.cursor() as cursor:
        if TABLE not in connection.introspection.table_names(cursor):
            return set()
        require_read(connection, TABLE)
        cursor.execute(f"SELECT app, name FROM {TABLE}")
        return {(app, name) for app, name in cursor.fetchall()}


def set_postponed(connection: Any, key: Key, is_postponed: bool) -> None:
    if (key in postponed(connection)) == is_postponed:
        return
    with connection.cursor() as cursor:
        if is_postponed:
            require_unpublished(connection, TABLE)
            cursor.execute(f"CREATE TABLE IF NOT EXISTS {TABLE} ({COLUMNS[TABLE]})")
            cursor.execute(f"INSERT INTO {TABLE} VALUES (%s, %s)", key)
        else:
            cursor.execute(f"DELETE FROM {TABLE} WHERE app = %s AND name = %s", key)


def origins(migration: Any) -> Set[Key]:
    """The migration from which its operations have moved, if any."""
    return {(migration.app_label, one.migration) for one in migration.operations if getattr(one, "finishes_postponed", False)}


def skipping_finished(base: Type[MigrationExecutor], only_reads: bool = False) -> Type[MigrationExecutor]:
    """They count as applied from the start, because the state of every pending migration must describe the tables as they are."""

    class Skipping(base):
        def __init__(self, *args: Any, **named: Any) -> None:
            super().__init__(*args, **named)
            self.finished: List[Key] = []
            if only_reads and not may_read(self.connection, TABLE):  # they are pending, as Django's history says
                return
            while more := list(_finished(self.loader)):
                self.loader.applied_migrations.update((key, self.recorder.Migration(app=key[0], name=key[1])) for key in more)
                self.finished += more

        def migrate(self, *args: Any, **named: Any) -> ProjectState:
            for key in self.finished:
                if key not in self.recorder.applied_migrations():  # another process may have recorded it
                    self.recorder.record_applied(*key)
            return super().migrate(*args, **named)

    return Skipping


def _finished(loader: Any) -> Iterator[Key]:
    applied = loader.applied_migrations
    for key, migration in loader.graph.nodes.items():
        if key not in applied and not migration.replaces and (emptied := origins(migration)):
            needed = emptied.union(parent.key for parent in loader.graph.node_map[key].parents)
            if needed.issubset(applied) and emptied.isdisjoint(postponed(loader.connection)):
                yield key
