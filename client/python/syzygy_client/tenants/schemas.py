"""Lists the tenants, reads their histories, and points a connection at one of them."""

import json
from contextlib import contextmanager, suppress
from typing import Any, Dict, FrozenSet, Iterator, List, NamedTuple, Optional, Sequence, Set

from django.apps import apps
from django.conf import settings
from django.db import DatabaseError, InterfaceError, ProgrammingError, transaction
from django_tenants import utils
from django_tenants.routers import TenantSyncRouter

from ..daemon.http_client import printable
from ..database.backends import state_of
from ..database.fence import Name
from ..database.first_deployment import SCHEMAS_PER_QUERY
from ..errors import ConfigurationError

History = FrozenSet[Name]

UNDEFINED_COLUMN = "42703"
UNDEFINED = ("42P01", UNDEFINED_COLUMN, "3F000")  # table, column, schema
READS_MAX = 5  # of histories whose schemas are being dropped meanwhile

_HISTORY = "SELECT {number}, (SELECT json_agg(ARRAY[app, name] ORDER BY app, name)::text FROM {schema}.django_migrations)"


class Tenant(NamedTuple):
    schema: str
    type: str = ""  # with HAS_MULTI_TYPE_TENANTS

    def __str__(self) -> str:
        return printable(self.schema)

    def application(self, of_lead: str) -> str:
        """The name of its fence and its copies, as the ``syzygy`` program forms it."""
        return f"tenant://{self.schema}" if self.schema == of_lead else self.schema


def public() -> Tenant:
    return Tenant(utils.get_public_schema_name())


def quoted(name: str) -> str:
    """For :func:`query`."""
    return '"' + name.replace('"', '""').replace("%", "%%") + '"'


def query(connection: Any, sql: str, *params: object) -> List[Any]:
    with connection.cursor() as cursor:
        cursor.execute(sql, list(params))
        return list(cursor.fetchall()) if cursor.description else []


@contextmanager
def inside(connection: Any, tenant: Tenant) -> Iterator[None]:
    """Django's cursors set the search path. Opening one sets it also for the statements that bypass them."""
    before = connection.tenant, connection.include_public_schema
    connection.set_schema(tenant.schema, tenant_type=tenant.type)
    try:
        connection.cursor().close()
        yield
    finally:
        connection.set_tenant(*before)
        if connection.connection is not None:
            with suppress(DatabaseError, InterfaceError):
                connection.cursor().close()


def _is_listed(label: str, names: Sequence[str]) -> bool:
    """A squashed migration may replace those of an app that is no longer installed."""
    return label in apps.app_configs and bool(TenantSyncRouter().app_in_list(label, names))


def is_shared_app(label: str) -> bool:
    shared = utils.get_tenant_types()[public().schema]["APPS"] if utils.has_multi_type_tenants() else settings.SHARED_APPS
    return _is_listed(label, shared)


def is_tenant_app(label: str) -> bool:
    if not utils.has_multi_type_tenants():
        return _is_listed(label, settings.TENANT_APPS)
    types = utils.get_tenant_types()
    return any(_is_listed(label, types[name]["APPS"]) for name in types if name != public().schema)


def registered(**conditions: str) -> List[Tenant]:
    """The rows that ``migrate_schemas`` would visit. A row is committed before its schema is created."""
    alias = utils.get_tenant_database_alias()
    fields = ["schema_name", *([utils.get_multi_type_database_field_name()] if utils.has_multi_type_tenants() else [])]
    rows = utils.get_tenant_model().objects.using(alias).filter(**conditions).exclude(schema_name=public().schema)
    with transaction.atomic(using=alias):
        return [Tenant(*row) for row in rows.order_by(*utils.get_tenant_migration_order() or ["pk"]).values_list(*fields)]


def list_tenants(connection: Any, may_be_early: bool = False) -> List[Tenant]:
    """Those that have a schema. `may_be_early`: the migrations of the tenant model may be pending, and then nothing can be listed."""
    try:
        tenants = registered()
    except ProgrammingError as error:
        if may_be_early and state_of(error) in UNDEFINED:
            return []
        raise
    existing = {name for (name,) in query(connection, "SELECT nspname FROM pg_catalog.pg_namespace")}
    return [tenant for tenant in tenants if tenant.schema in existing]


def app_needed_for_listing() -> str:
    """That of the tenant model, if it has rows, and its manager or their order uses a column that does not exist yet."""
    try:
        registered()
    except ProgrammingError as error:
        model = utils.get_tenant_model()
        if state_of(error) == UNDEFINED_COLUMN and model._base_manager.using(utils.get_tenant_database_alias()).exists():
            return str(model._meta.app_label)
    return ""


def exists(connection: Any, schema: str) -> bool:
    return bool(query(connection, "SELECT 1 FROM pg_catalog.pg_namespace WHERE nspname = %s", schema))


def is_deleted(connection: Any, tenant: Tenant) -> bool:
    """Whether its schema or its row is gone. By default, deleting the row leaves the schema."""
    with suppress(ProgrammingError):  # the migrations of the tenant model are pending
        if not registered(schema_name=tenant.schema):
            return True
    return not exists(connection, tenant.schema)


def tenant_named(connection: Any, schema: str) -> Tenant:
    """As with ``migrate_schemas --schema``, it needs a row only for its type."""
    found: Optional[Tenant] = next(iter(registered(schema_name=schema)), None) if utils.has_multi_type_tenants() else Tenant(schema)
    if found is None or not exists(connection, schema):
        raise ConfigurationError(
            f'no tenant has the schema "{printable(schema)}"; correct --schema, or run manage.py create_missing_schemas'
        )
    return found


def having_table(connection: Any, table: str, schemas: Sequence[str]) -> Set[str]:
    sql = "SELECT schemaname FROM pg_catalog.pg_tables WHERE tablename = %s AND schemaname = ANY (%s::name[])"
    return {name for (name,) in query(connection, sql, table, list(schemas))}


def history_of(connection: Any, tenant: Tenant) -> History:
    return histories(connection, [tenant])[tenant]


def histories(connection: Any, tenants: Sequence[Tenant]) -> Dict[Tenant, History]:
    found: Dict[Tenant, History] = dict.fromkeys(tenants, frozenset())
    for start in range(0, len(tenants), SCHEMAS_PER_QUERY):
        for reads in range(1, READS_MAX + 1):
            try:
                found.update(_read(connection, tenants[start : start + SCHEMAS_PER_QUERY]))
                break
            except DatabaseError as error:
                if state_of(error) not in UNDEFINED or reads == READS_MAX or connection.in_atomic_block:
                    raise
    return found


def _read(connection: Any, tenants: Sequence[Tenant]) -> Dict[Tenant, History]:
    """Most histories are equal, so each is sent once."""
    recording = having_table(connection, "django_migrations", [tenant.schema for tenant in tenants])
    parts = [_HISTORY.format(number=number, schema=quoted(schema)) for number, (schema, _) in enumerate(tenants) if schema in recording]
    sql = f"SELECT history, array_agg(number) FROM ({' UNION ALL '.join(parts)}) AS tenants (number, history) GROUP BY history"
    found: Dict[Tenant, History] = {}
    for text, numbers in query(connection, sql) if parts else ():
        history = frozenset((app, name) for app, name in json.loads(text or "[]"))
        found.update((tenants[number], history) for number in numbers)
    return found
