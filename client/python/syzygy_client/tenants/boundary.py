"""Finds the SQL of a tenant app's migration that runs without an error, but whose effect leaves or skips a tenant."""

import re
from typing import Any, NamedTuple, Optional, Tuple

from django.db import migrations

from ..analysis.forecast import scripts
from ..analysis.migration_sql import flat
from ..analysis.sql.schema_choice import fixed_path_of_routine, searches_all_schemas
from ..analysis.sql.statements import statement_texts
from ..daemon.http_client import printable
from .schemas import is_tenant_app, public

MARKER = "-- syzygy:allow-shared"
ACCEPTING = f"If that is intended, also for every future tenant, add this line to the SQL: {MARKER}"


class Crossing(NamedTuple):
    problem: str
    fix: str
    operation: int


def silent_crossing(migration: Any) -> Optional[Crossing]:
    """The first one in a RunSQL that lacks the marker."""
    if not is_tenant_app(migration.app_label):
        return None
    for number, operation in flat(migration.operations):
        texts = scripts(operation.sql) if isinstance(operation, migrations.RunSQL) else []
        if any(re.search(rf"(?m){MARKER}\s*$", text) for text in texts):
            continue
        for statement in (statement for text in texts for statement in statement_texts(text)):
            if schema := fixed_path_of_routine(statement):
                return Crossing(
                    f"a routine has a fixed search_path, so in every tenant it would use the tables of schema {printable(schema)}",
                    "Give it the clause SET search_path FROM CURRENT instead, which keeps the path of each tenant",
                    number,
                )
            if searches_all_schemas(statement, {public().schema, "public"}):
                return Crossing(
                    "its SQL searches the catalog, where it may find another tenant's object and skip its own change",
                    "Compare the object's schema with current_schema(), or find the object with to_regclass() or to_regtype()",
                    number,
                )
    return None


def as_finding(migration: Any) -> Optional[Tuple[int, str, str]]:
    """For the linter: the operation, the message and the advice."""
    crossing = silent_crossing(migration)
    return (crossing.operation, crossing.problem, f"{crossing.fix}. {ACCEPTING}") if crossing else None
