"""Keeps a plan from repeating or skipping the steps that a database has begun.

A position is right only for the steps file that wrote it, and for the tables that those steps found. A squash or ``syzygysplit --remove``
replaces the first, and a revert changes the second.
"""

from typing import Any, List, Tuple

from django.db import transaction

from ..online.migration import Online
from ..online.position import Position, positions
from ..online.runner import Runner, begun_otherwise, cannot_undo
from ..online.steps_file import StepsError
from .executor import DjangoPlan, names_of

Key = Tuple[str, str]


def key_of(migration: Any) -> Key:
    return migration.app_label, migration.name


def replaced_by(loader: Any, migration: Any) -> Tuple[Key, ...]:
    return names_of(loader.disk_migrations, str(migration))[1]


class Unfinished:
    """The migrations that have a position in a PostgreSQL database, at the time of construction."""

    def __init__(self, loader: Any, connection: Any) -> None:
        self._loader, self._connection = loader, connection
        self._positions = positions(connection)

    def check(self, plan: DjangoPlan) -> None:
        """Raises :class:`StepsError`."""
        to_divide = [key_of(one) for one, _ in plan if isinstance(one, Online) and not one.finishes_itself]
        for migration, backward in plan:
            if backward:
                self._check_revert(migration)
            elif key_of(migration) in self._positions and not isinstance(migration, Online):
                raise begun_otherwise(migration, self._connection)
            elif migration.replaces:
                self._check_squash(migration, to_divide)

    def clear_before_reverting(self, migration: Any) -> None:
        """Undoes the steps that build on the migration, and ends the positions that its revert makes meaningless."""
        for later in self._begun_after(migration):
            Runner(later, self._connection).undo(0)
        app, own = migration.app_label, key_of(migration)
        is_first = all(parent.key[0] != app for parent in self._loader.graph.node_map[own].parents)
        for key in self._positions:
            is_unknown = key[0] == app and key not in self._loader.disk_migrations
            if key in replaced_by(self._loader, migration) or (is_first and is_unknown):
                with transaction.atomic(using=self._connection.alias):
                    position = Position(self._connection, *key)
                    position.move(position.read(), None)

    def _check_squash(self, squash: Any, to_divide: List[Key]) -> None:
        replaced = replaced_by(self._loader, squash)
        begun = [f"would repeat the steps of {'.'.join(key)} that this database has run" for key in self._positions if key in replaced]
        skipped = [
            f"would skip the post-deploy steps of {'.'.join(key)}"
            for key in (*self._positions, *to_divide)
            if self._finishing(key) in replaced
        ]
        if begun or skipped:
            raise StepsError(
                f"{squash} {(begun + skipped)[0]}; nothing was applied\n"
                f"hint: Remove {squash} from this release, and rerun migrate. Squash only what every database has applied, and do not "
                "start at a migration that has finishes."
            )

    def _check_revert(self, migration: Any) -> None:
        for later in self._begun_after(migration):
            if not (getattr(later, "steps", "") and Runner(later, self._connection).can_undo(0)):
                raise cannot_undo(later)
        for key in replaced_by(self._loader, migration):
            finishing = self._finishing(key)
            if key in self._positions and finishing[1] and finishing not in self._loader.applied_migrations:
                raise cannot_undo(self._loader.disk_migrations[key])

    def _begun_after(self, migration: Any) -> List[Any]:
        """The migrations that depend on it and have failed halfway. Django does not revert them, because they are not recorded."""
        graph = self._loader.graph
        begun = [key for key in self._positions if key in graph.nodes and key not in self._loader.applied_migrations]
        return [graph.nodes[key] for key in begun if key_of(migration) in graph.forwards_plan(key)]

    def _finishing(self, key: Key) -> Key:
        """Its name is empty if the migration has no post-deploy steps."""
        return key[0], getattr(self._loader.disk_migrations.get(key), "finished_by", "")
