"""What migrations have left in the tenants: kept copies, and the keys, defaults and columns for old code.

One query finds the tenants that need attention, so that an idle run visits no other.
"""

from typing import List, Set

from ..applying.old_code import defaults, delete_actions, removed_columns
from ..applying.tenant_failures import named
from ..applying.unrestored import NotRestored
from ..database.dropped import config
from ..database.shared_statements import statement
from .lead import Lead, lead_history
from .notes import Note
from .schemas import Tenant, exists, having_table, list_tenants, query
from .sweep import Sweeper
from .visit import Visit

_KEEPING = """
SELECT nspname FROM pg_catalog.pg_namespace WHERE oid IN (
  SELECT connamespace FROM pg_catalog.pg_constraint WHERE contype = 'f' AND starts_with(conname, %s)
  UNION SELECT relnamespace FROM pg_catalog.pg_class WHERE relname = %s
  UNION SELECT relnamespace FROM pg_catalog.pg_description JOIN pg_catalog.pg_class c ON (c.oid, c.tableoid) = (objoid, classoid)
    WHERE starts_with(description, %s))
"""
_IS_TAKEN_BACK = "description ?| array['awaited', 'take_backs']"
_IS_NAMED_AFTER_SCHEMA = "description ->> 'application' in (description ->> 'schema', 'tenant://' || (description ->> 'schema'))"
_MAY_HAVE_EXPIRED = "description ? 'awaited' or to_timestamp((description ->> 'expires_at')::float8) <= now()"


class Leftovers:
    def __init__(self, lead: Lead, sweeper: Sweeper) -> None:
        self._lead, self._sweeper, self._connection = lead, sweeper, lead.connection

    def has_kept(self) -> bool:
        return bool(self._lead.notes.read(Note.KEEPING) or self._keeping())

    def drop_kept(self) -> None:
        """Requires that no migration is pending in any schema, and that old code has stopped."""
        self._lead.notes.remove(Note.KEEPING, map(".".join, self._lead.files.known))
        tenants = self._keeping()
        self._sweeper.each(tenants, Visit.drop_kept, "dropping them", len(tenants))

    def require_restores(self, is_pre_deploy: bool) -> None:
        refusals = []
        for tenant in self._with_copies(_IS_TAKEN_BACK):
            try:
                with self._sweeper.visit(tenant).keeper() as keeper:
                    keeper.require_restores(is_pre_deploy)
            except NotRestored as refusal:
                refusals.append(str(refusal))
        if refusals:
            raise NotRestored("\n".join(refusals))

    def warn_about_pending(self) -> None:
        lead = self._lead
        if config.load(lead.options).seconds and not lead.files.known.issubset(lead_history(self._connection)):
            for tenant in self._tenants():
                self._sweeper.visit(tenant).warn_about_pending()

    def warn_about_renamed(self) -> None:
        if former := [tenant for tenant in self._unlisted("not description ? 'restored'") if not exists(self._connection, tenant.schema)]:
            self._lead.warn_once(
                f"copies are kept for schemas that no longer exist: {named(list(map(str, former)))}. If one was renamed, no restore is "
                "offered for it. To find its copies before they expire, run: syzygy dropped --database URL"
            )

    def remove_expired(self) -> None:
        for tenant in [*self._with_copies(_MAY_HAVE_EXPIRED), *self._unlisted(_MAY_HAVE_EXPIRED)]:
            with self._sweeper.visit(tenant).keeper() as keeper:
                keeper.remove_expired()

    def _tenants(self) -> List[Tenant]:
        return list_tenants(self._connection, may_be_early=True)

    def _keeping(self) -> List[Tenant]:
        schemas = {name for (name,) in query(self._connection, _KEEPING, delete_actions.PREFIX, defaults.TABLE, removed_columns.MARK)}
        return [tenant for tenant in self._tenants() if tenant.schema in schemas] if schemas else []

    def _applications(self, condition: str) -> Set[str]:
        sql = f"select distinct description ->> 'application' from {statement('copies')} kept where {condition}"
        return {name for (name,) in self._lead.db.raw(sql, fetch=True)}

    def _with_copies(self, condition: str) -> List[Tenant]:
        names = self._applications(condition)
        return [tenant for tenant in self._tenants() if tenant.application(self._lead.db.application) in names] if names else []

    def _unlisted(self, condition: str) -> List[Tenant]:
        """The deleted or renamed tenants that have such copies. By default, deleting a tenant's row leaves its schema."""
        db = self._lead.db
        names = self._applications(f"({condition}) and {_IS_NAMED_AFTER_SCHEMA}") - {db.application}
        if names:
            names -= self._of_other_targets() | {tenant.application(db.application) for tenant in self._tenants()}
        schemas = sorted(name.replace("tenant://", "", 1) for name in names)
        migrated = having_table(self._connection, "django_migrations", schemas) if schemas else set()
        return [Tenant(schema) for schema in schemas if schema in migrated or not exists(self._connection, schema)]

    def _of_other_targets(self) -> Set[str]:
        """The copies of another application expire only when its own gate is not paused."""
        db = self._lead.db
        if not (db.has_ledger() and db.has_target_column()):
            return set()
        sql = f"SELECT application FROM {db.names()['schema']}fence WHERE target NOT IN ('', %s)"
        return {name for (name,) in query(self._connection, sql, self._lead.name)}
