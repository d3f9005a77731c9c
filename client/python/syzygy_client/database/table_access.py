"""Whether the role may read one of the tables that ``migrate`` creates beside django_migrations.

The application's role often may not, because such a table is newer than its grants. Plain Django needs only django_migrations, so a command
that applies nothing must work without these tables. A command that applies migrations must not guess their rows.
"""

from typing import Any, Optional, Tuple

from ..daemon.round_rules import EXIT_DATABASE
from ..errors import SyzygyError

_DENIED = """
SELECT current_user, pg_catalog.pg_get_userbyid(relowner) FROM pg_catalog.pg_class
WHERE oid = pg_catalog.to_regclass(%s) AND NOT pg_catalog.has_table_privilege(oid, 'SELECT')
"""


class ReadDenied(SyzygyError):
    code = EXIT_DATABASE


def may_read(connection: Any, table: str) -> bool:
    """Also true if the table does not exist."""
    return _denied(connection, table) is None


def require_read(connection: Any, table: str) -> None:
    """It does not advise a grant, because ``migrate`` also drops such a table, which only its owner may do."""
    if denied := _denied(connection, table):
        role, owner = denied
        raise ReadDenied(
            f"the role {role} may not read the table {table}, in which migrate records its progress\n"
            f"hint: Rerun this command as the table's owner, {owner}."
        )


def _denied(connection: Any, table: str) -> Optional[Tuple[str, str]]:
    """The role and the table's owner."""
    if connection.vendor != "postgresql":
        return None
    with connection.cursor() as cursor:
        cursor.execute(_DENIED, [table])
        return next(((role, owner) for role, owner in cursor.fetchall()), None)
