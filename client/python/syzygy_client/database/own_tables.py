"""The tables that ``migrate`` creates beside django_migrations, and the check that they do not stop a logical subscriber.

Their names, schema and logging must stay as they are: a client, also that of 0.8.0, takes a missing row for a finished migration.
"""

import os
from typing import Any, Dict, Set, Tuple

from django.conf import settings

from ..daemon.round_rules import EXIT_PLAN
from ..errors import ConfigurationError, SyzygyError

SUBSCRIBERS_READY = "SYZYGY_SUBSCRIBERS_READY"

STEPS = "syzygy_steps"
ROW_CURSORS = "syzygy_row_cursors"
KEPT_DEFAULTS = "syzygy_kept_defaults"
BEGUN_REMOVALS = "syzygy_begun_removals"
POSTPONED_OPERATIONS = "syzygy_postponed_operations"

COLUMNS: Dict[str, str] = {
    STEPS: "app text, name text, checksum text NOT NULL, done integer NOT NULL, begun boolean NOT NULL, PRIMARY KEY (app, name)",
    ROW_CURSORS: (
        "app varchar(255), name varchar(255), operation varchar(255), begun_with text, "
        "last_key text NOT NULL, reached_key text, passed bigint NOT NULL, PRIMARY KEY (app, name, operation)"
    ),
    KEPT_DEFAULTS: "table_name varchar(255) NOT NULL, column_name varchar(255) NOT NULL, PRIMARY KEY (table_name, column_name)",
    BEGUN_REMOVALS: "app varchar(255) NOT NULL, name varchar(255) NOT NULL",
    POSTPONED_OPERATIONS: "app varchar(255), name varchar(255), PRIMARY KEY (app, name)",
}

_PUBLICATIONS = """
SELECT pg_catalog.quote_ident(pubname), pg_catalog.quote_ident(current_schema()),
  EXISTS (SELECT FROM pg_catalog.pg_tables WHERE schemaname = current_schema() AND tablename = %s)
FROM pg_catalog.pg_publication p WHERE (pubinsert OR pubupdate OR pubdelete) AND (puballtables OR {of_schema}) ORDER BY 1
"""
_OF_SCHEMA = """p.oid IN (SELECT pnpubid FROM pg_catalog.pg_publication_namespace
  JOIN pg_catalog.pg_namespace n ON n.oid = pnnspid WHERE nspname = current_schema())"""

# Alias, schema and table. The subscribers have coped with these, so a run that drops an empty one and creates it again does not stop halfway.
_already_published: Set[Tuple[str, str, str]] = set()


class WouldBePublished(SyzygyError):
    code = EXIT_PLAN


def require_unpublished(connection: Any, table: str) -> None:
    """Raises :class:`WouldBePublished` if creating the table in the current schema would send its rows to subscribers that may lack it."""
    if connection.vendor != "postgresql" or _are_subscribers_ready():
        return
    with connection.cursor() as cursor:
        cursor.execute(_PUBLICATIONS.format(of_schema=_OF_SCHEMA if connection.pg_version >= 150000 else "false"), [table])
        publications = cursor.fetchall()
    if not publications:
        return
    _, schema, exists = publications[0]
    if exists:
        _already_published.add((connection.alias, schema, table))
    if (connection.alias, schema, table) in _already_published:
        return
    names = ", ".join(name for name, _, _ in publications)
    statements = "".join(f"\nCREATE TABLE IF NOT EXISTS {schema}.{name} ({columns});" for name, columns in COLUMNS.items())
    raise WouldBePublished(
        f"migrate needs the table {schema}.{table} for its progress, and the publication {names} would publish it\n"
        "detail: A logical subscriber that lacks a published table stops replicating.\n"
        f"hint: Run these statements on every subscriber, then set {SUBSCRIBERS_READY} = True and rerun this command:{statements}"
    )


def _are_subscribers_ready() -> bool:
    value = getattr(settings, SUBSCRIBERS_READY, None)
    if value is None:
        given = os.environ.get(SUBSCRIBERS_READY) or "false"
        value = {"1": True, "true": True, "0": False, "false": False}.get(given.lower(), given)
    if not isinstance(value, bool):
        raise ConfigurationError(f"{SUBSCRIBERS_READY} must be True or False, not {value!r}")
    return value
