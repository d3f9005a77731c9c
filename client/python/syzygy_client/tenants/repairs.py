"""The tenants' part of ``syzygyresolve`` and ``syzygysplit``."""

from contextlib import nullcontext
from dataclasses import replace
from typing import Any, Callable, ContextManager, Dict, Iterator, Optional

from django.db import connections

from ..applying.recovery import Operator, interruption_text
from ..applying.tenant_failures import named
from ..applying.unfinished_steps import key_of
from ..authoring.step_conversion import abandon
from ..database.backends import Postgres
from ..errors import ConfigurationError
from ..online import position
from ..online.steps_file import StepsError
from ..settings import RoundSettings
from .schemas import Tenant, having_table, histories, inside, is_tenant_app, list_tenants, public, query, tenant_named


def resolve(rounds: RoundSettings, options: Dict[str, Any], say: Callable[[str], None]) -> None:
    """Each schema may have got to another point, so a verdict covers one."""
    connection = connections[options["database"]]
    schema = options["schema_name"] or connection.schema_name

    def operator(tenant: Tenant) -> Operator:
        return Operator(replace(rounds, application=tenant.application(rounds.application)), {**options, "schema_name": tenant.schema}, say)

    if schema != public().schema:
        tenant = tenant_named(connection, schema)
        with inside(connection, tenant):
            return operator(tenant).resolve(options["migration"], options["verdict"], has_rounds=False)
    with inside(connection, public()):
        lead = Operator(rounds, options, say)
        texts = []
        for tenant in () if options["schema_name"] else _with_marks(connection, rounds):
            with inside(connection, tenant):
                marks = operator(tenant).open_marks()
            texts += [f"tenant {tenant}: {interruption_text(mark, {**options, 'schema_name': tenant.schema})}" for mark in marks]
        if texts:
            raise ConfigurationError("\n".join(texts))
        lead.resolve(options["migration"], options["verdict"], has_rounds=bool(rounds.link.endpoints))


def _with_marks(connection: Any, rounds: RoundSettings) -> Iterator[Tenant]:
    db = Postgres(connection, rounds.application)
    db.has_ledger()  # finds its schema
    marked = {name for (name,) in query(connection, f"SELECT application FROM {db.names()['schema']}begun WHERE failed = ''")}
    return (tenant for tenant in list_tenants(connection, may_be_early=True) if tenant.application(rounds.application) in marked)


def abandon_everywhere(migration: Any, connection: Any) -> Iterator[str]:
    with inside(connection, public()):
        yield f"[{public()}] {abandon(migration, connection)}"
        found = histories(connection, list_tenants(connection, may_be_early=True))
    begun = having_table(connection, position.TABLE, [tenant.schema for tenant in found])
    for tenant, history in found.items():
        if tenant.schema in begun and key_of(migration) not in history:
            with inside(connection, tenant):
                yield f"[{tenant}] {abandon(migration, connection)}"
    if complete := [str(tenant) for tenant, history in found.items() if key_of(migration) in history]:
        before = next((name for app, name in migration.dependencies if app == migration.app_label), "zero")
        raise StepsError(
            f"{migration} is completely applied in {named(complete)}\n"
            f"hint: To revert it there, run: python manage.py migrate {migration.app_label} {before} --pre-deploy"
        )


def inspecting(connection: Any, app: str, schema: Optional[str]) -> ContextManager[None]:
    if schema:
        return inside(connection, public() if schema == public().schema else tenant_named(connection, schema))
    if is_tenant_app(app) and connection.schema_name == public().schema:
        raise ConfigurationError(f"{app} has its tables in the tenants' schemas; name the one to inspect with --schema")
    return nullcontext()
