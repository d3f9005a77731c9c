"""Finds the tables and columns that a release has taken back, and whose values are still only in a copy.

It reads only the migration files and the database, so that every region and every retry gets the same answer.
"""

from typing import Any, Dict, Iterator, List, NamedTuple, Tuple

from django.db.migrations.loader import MigrationLoader

from ..daemon.round_rules import EXIT_PLAN
from ..database.dropped.store import Restorable
from ..errors import SyzygyError
from ..operations import CreateIfMissing

# A table that does not exist yet gets the schema in which CREATE TABLE would put it.
_RESOLVE = """
SELECT coalesce(nspname, parts[cardinality(parts) - 1]::name, current_schema()), parts[cardinality(parts)]::name
FROM parse_ident(%(table)s) parts LEFT JOIN (pg_class c JOIN pg_namespace n ON n.oid = relnamespace) ON c.oid = to_regclass(%(table)s)
"""


class NotRestored(SyzygyError):
    code = EXIT_PLAN


class TakenBack(NamedTuple):
    copy: Restorable
    may_be_deployed: bool  # 0.5.0 has applied its migration, and has only warned


def taken_back(connection: Any, unrestored: List[Restorable]) -> List[TakenBack]:
    """Those that an applied migration of this release has brought back, in the same order."""
    if not unrestored:
        return []
    loader = MigrationLoader(connection, ignore_no_migrations=True)
    found: Dict[Restorable, Any] = {}  # with its migration
    for key in loader.graph.nodes.keys() & loader.applied_migrations.keys():
        found.update((copy, loader.graph.nodes[key]) for copy in _copies_for(loader, key, unrestored) if _exists(connection, copy))
    return [TakenBack(copy, not _is_noted(copy, found[copy])) for copy in unrestored if copy in found]


def taken_back_by(connection: Any, migration: Any, unrestored: List[Restorable]) -> List[Restorable]:
    """Those that the migration is about to bring back."""
    loader = MigrationLoader(connection, ignore_no_migrations=True)
    key = (migration.app_label, migration.name)
    return list(_copies_for(loader, key, unrestored)) if key in loader.graph.nodes else []


def _copies_for(loader: Any, key: Tuple[str, str], unrestored: List[Restorable]) -> Iterator[Restorable]:
    for operation in loader.graph.nodes[key].operations:
        removed_by = operation.removed_by if isinstance(operation, CreateIfMissing) else ()
        copies = [copy for copy in unrestored if copy.migration in removed_by]
        for table, column in _objects(loader.project_state(key), key[0], operation) if copies else ():
            resolved = _resolved(loader.connection, table)
            yield from (copy for copy in copies if copy.table == resolved and column in ("", copy.column))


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


def _resolved(connection: Any, table: str) -> Tuple[str, ...]:
    """Its schema and name. Another tenant's table has the same name, and copies of its own."""
    with connection.cursor() as cursor:
        cursor.execute(_RESOLVE, {"table": connection.ops.quote_name(table)})
        return tuple(cursor.fetchone())


def _exists(connection: Any, copy: Restorable) -> bool:
    """False once a later migration has removed its table again."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT 1 FROM pg_tables WHERE schemaname = %s AND tablename = %s", copy.table)
        return bool(cursor.fetchall())
