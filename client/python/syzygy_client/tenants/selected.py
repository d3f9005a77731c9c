"""``migrate --schema NAME`` and ``--tenant``, which bring tenants level with the lead. django-tenants runs the first for a sign-up."""

from typing import AbstractSet, Any, ContextManager, List, Optional, Sequence, Set

from django.db import transaction

from ..applying.migrating import is_pre_deploy
from ..applying.observed.rehearsal import refuse_copy
from ..applying.pre_deploy import pending_stages
from ..base.patching import replaced
from ..daemon.plan import PRE_DEPLOY
from ..daemon.round_rules import EXIT_PLAN
from ..database.fence import Name
from ..database.step_guard import is_guarded
from ..errors import RoundEnded
from .files import Goal, GoalExecutor
from .lead import Lead, lead_history, require_files
from .schemas import Tenant, history_of, is_tenant_app, list_tenants
from .signals import Signals
from .sweep import Sweeper
from .visit import Visit

# Attributes of the connection.
_CREATED = "syzygy_created_schema"
_EXPECTED = "syzygy_expected_migrations"


def creating(connection: Any, schema: str) -> ContextManager[None]:
    return replaced(connection, _CREATED, schema)


def is_being_created(connection: Any, schema: str) -> bool:
    return getattr(connection, _CREATED, None) == schema


def expecting(lead: Lead, steps: Sequence[str]) -> ContextManager[None]:
    """A migration that creates a tenant may go on to fill its tables, so that tenant also gets these steps of the run."""
    return replaced(lead.connection, _EXPECTED, steps)


def migrate_one(lead: Lead, signals: Signals, tenant: Tenant) -> None:
    connection = lead.connection
    history = history_of(connection, tenant)
    is_new = is_being_created(connection, tenant.schema) or not history
    if is_new and history:  # django-tenants fakes the migrations of a clone, including those that its template lacks
        lead.options["fake"] = False
    if not (is_new or is_guarded(connection)):
        lead.prepare()
    visit, forced = Visit(lead, signals, tenant, is_new), _forced_goal(lead)
    expected = tuple(part for step in getattr(connection, _EXPECTED, ()) for part in lead.files.parts(lead.names(step)[0]))
    given: Set[Name] = set()

    def goal() -> Goal:
        if not lead.options.get("app_label"):
            require_files(lead.db, lead.files.known, tenant, history_of(connection, tenant))
        level = lead.goal()
        add = (*level.add, *(expected if is_new else ()))
        given.update(add if is_new else ())  # the lead may revert them before it can see this tenant
        return forced or Goal(add, level.remove | (given - set(add)))

    is_level = False
    while not is_level:
        visit.reach(goal(), goal)
        visit.send_signals()
        with transaction.atomic(using=connection.alias):
            lead.join_sign_ups()
            is_level = goal().is_met_by(history_of(connection, tenant))
    if not (forced or expected):
        lead.say(f"tenant {tenant} is level with the public schema")
        _mention_pending(lead, may_fail=not is_new)


def migrate_all(lead: Lead, sweeper: Sweeper) -> None:
    if lead.rounds.link.party:  # the sweep reports to the daemon
        refuse_copy(lead.connection, lead.options)
    lead.prepare()
    tenants, forced = list_tenants(lead.connection), _forced_goal(lead)
    sweeper.reach(tenants, lambda: forced or lead.goal())
    sweeper.each(tenants, Visit.send_signals, "post_migrate", len(tenants))
    if not forced:
        _mention_pending(lead, may_fail=not is_guarded(lead.connection))


def _forced_goal(lead: Lead) -> Optional[Goal]:
    """For an operator who names a migration at which the lead is not."""
    requested, options = lead.requested, lead.options
    if not options.get("migration_name") or requested.is_met_by(frozenset(lead_history(lead.connection))):
        return None
    if is_pre_deploy(options) or (lead.obeys_gate() and not options["fake"]):
        raise RoundEnded(
            f"the public schema is not at {options['app_label']} {options['migration_name']}, and stages and the gate follow its history; "
            "nothing was applied\nhint: To migrate all schemas, remove --schema and --tenant. To let tenants differ, pass --ignore-gate without --pre-deploy.",
            EXIT_PLAN,
        )
    return requested._replace(ahead=requested.remove.union(requested.add))


def needed_by_release(lead: Lead, lacking: AbstractSet[Name]) -> List[str]:
    """The pre-deploy migrations among those that tenants lack."""
    if not lacking:
        return []
    loader = GoalExecutor(lead.connection, None, lead.files, lead.files.known - lacking, Goal(())).loader
    stages = pending_stages(lead.connection, loader)
    return [step for step, stage in stages.items() if stage == PRE_DEPLOY and is_tenant_app(step.partition(".")[0])]


def _mention_pending(lead: Lead, may_fail: bool) -> None:
    history = set(lead_history(lead.connection))
    pending = [key for key in lead.requested.add if not lead.files.is_applied(key, history)]
    if may_fail and (needed := needed_by_release(lead, set(pending))):
        raise RoundEnded(
            f"{needed[0]} is pending in the public schema, and a tenant gets only what that schema has\n"
            f"hint: To apply it in all schemas, run: {lead.suggest('migrate', '--pre-deploy')}",
            EXIT_PLAN,
        )
    if pending:
        lead.say(f"still pending in all schemas: {', '.join(map('.'.join, pending))}")
