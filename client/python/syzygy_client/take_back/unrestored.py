"""Finds the tables and columns that a release has taken back, and whose values are still only in a copy.

It reads only the migration files and the database, so that every region and every retry gets the same answer.
"""

from typing import Any, Dict, Iterator, List, NamedTuple, Optional, Tuple

from django.db.migrations.loader import MigrationLoader

from ..dropped.store import Restorable
from ..errors import SyzygyError
from ..operations import CreateIfMissing
from ..rules import EXIT_PLAN

_RESOLVE = "SELECT nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid = to_regclass(%s)"


class NotRestored(SyzygyError):
    code = EXIT_PLAN


class TakenBack(NamedTuple):
    copy: Restorable
    may_be_deployed: bool  # an earlier client has applied its migration, and has only warned


def taken_back(connection: Any, unrestored: List[Restorable]) -> List[TakenBack]:
    """Those that an applied migration of this release has brought back, in the same order."""
    if not unrestored:
        return []
    loader = MigrationLoader(connection, ignore_no_migrations=True)
    found: Dict[Restorable, Any] = {}  # with its migration
    for key in loader.graph.nodes.keys() & loader.applied_migrations.keys():
        migration = loader.graph.nodes[key]
        for operation in migration.operations:
            removed_by = operation.removed_by if isinstance(operation, CreateIfMissing) else ()
            copies = [copy for copy in unrestored if copy.migration in removed_by]
            for table, column in _objects(loader.project_state(key), key[0], operation) if copies else ():
                resolved = _resolved(connection, table)
                found.update((copy, migration) for copy in copies if copy.table == resolved and column in ("", copy.column))
    return [TakenBack(copy, not _is_noted(copy, found[copy])) for copy in unrestored if copy in found]


def _is_noted(copy: Restorable, migration: Any) -> bool:
    return any(name in copy.take_backs for name in (str(migration), *map(".".join, migration.replaces)))


def _objects(state: Any, app: str, operation: CreateIfMissing) -> Iterator[Tuple[str, str]]:
    """As (table, column). The column is empty for a whole table."""
    if (app, operation.model_name.lower()) not in state.models:  # a squashed migration has removed it again
        return
    meta = state.apps.get_model(app, operation.model_name)._meta
    if not operation.fields:
        yield meta.db_table, ""
    yield from ((meta.db_table, field.column) for field in meta.local_concrete_fields if field.name in operation.fields)
    yield from ((field.m2m_db_table(), "") for field in meta.local_many_to_many if field.name in operation.fields or not operation.fields)


def _resolved(connection: Any, table: str) -> Optional[Tuple[str, ...]]:
    """Its schema and name. Another tenant's table has the same name, and copies of its own."""
    with connection.cursor() as cursor:
        cursor.execute(_RESOLVE, [connection.ops.quote_name(table)])
        return next(map(tuple, cursor.fetchall()), None)
