"""The standbys that DATABASES names. One that replays a DROP stalls behind the queries that read the table, and then ends them."""

from contextlib import closing, suppress
from typing import List

from django.db import DatabaseError, InterfaceError, connections

from ..backends import Postgres
from ..shared_statements import statement

CONNECT_SECONDS = 5  # unless the alias has its own connect_timeout


def copies_in_use(primary: Postgres) -> List[str]:
    """By OID. Only a connection shows whether an alias is a standby, so one that cannot be reached is skipped."""
    if not primary.value(f"select {statement('standby count')}"):
        return []
    in_use: List[str] = []
    for alias in connections:
        if alias == primary.connection.alias or connections[alias].vendor != "postgresql":
            continue
        with suppress(DatabaseError, InterfaceError), closing(connections[alias].copy()) as other:
            other.settings_dict["OPTIONS"] = {"connect_timeout": CONNECT_SECONDS, **other.settings_dict["OPTIONS"]}
            other.settings_dict["OPTIONS"].pop("pool", None)  # a pool would outlast this connection, and keep its options
            in_use += (oid for (oid,) in Postgres(other, primary.application).raw(statement("copies in use"), fetch=True))
    return in_use
