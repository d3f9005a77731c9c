"""The removals whose release has begun with their post-deploy copies.

After its pre-deploy stage, such a release leaves the same migrations pending as two releases of which the second must wait. This record
tells them apart, so that a retry or another region is not refused halfway. A later pre-deploy stage drops the table.
"""

from typing import AbstractSet, Any, Set

from ..analysis.stage.config import Key
from ..database.own_tables import BEGUN_REMOVALS, COLUMNS, require_unpublished
from ..database.table_access import may_read, require_read

TABLE = BEGUN_REMOVALS


def begun_removals(connection: Any) -> Set[Key]:
    with connection.cursor() as cursor:
        if TABLE not in connection.introspection.table_names(cursor):
            return set()
        require_read(connection, TABLE)
        cursor.execute(f"SELECT app, name FROM {TABLE}")
        return {(app, name) for app, name in cursor.fetchall()}


def may_read_removals(connection: Any) -> bool:
    return may_read(connection, TABLE)


def record_removals(connection: Any, keys: AbstractSet[Key]) -> None:
    """`keys` are all that are pending."""
    known = begun_removals(connection)
    with connection.cursor() as cursor:
        if keys - known:
            require_unpublished(connection, TABLE)
            cursor.execute(f"CREATE TABLE IF NOT EXISTS {TABLE} ({COLUMNS[TABLE]})")
            cursor.executemany(f"INSERT INTO {TABLE} VALUES (%s, %s)", sorted(keys - known))
        elif known and not keys:
            cursor.execute(f"DROP TABLE IF EXISTS {TABLE}")
