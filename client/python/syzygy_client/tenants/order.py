"""Takes the lead and the tenants through one migration, in the order that keeps the lead's history true for all of them."""

import re
from contextlib import contextmanager, suppress
from typing import Any, Iterator, List, Sequence

from django.db import migrations, router
from django.db.migrations.state import ProjectState

from ..analysis.forecast import is_repeatable, scripts
from ..analysis.migration_sql import flat
from ..analysis.on_delete import changes_relations
from ..analysis.sql.statements import statement_texts
from ..analysis.stage.config import is_third_party
from ..applying.executor import LeadStep, without_apps
from ..applying.tenant_failures import TenantsFailed
from ..applying.unfinished_steps import key_of
from ..base.patching import replaced
from ..daemon.plan import DOWN, PRE_DEPLOY
from ..daemon.round_rules import EXIT_PLAN
from ..errors import RoundEnded
from .boundary import ACCEPTING, silent_crossing
from .errors import Paused
from .files import Goal
from .isolation import may_change_session, renew_session
from .lead import Lead
from .notes import Note
from .schemas import Tenant, app_needed_for_listing, is_shared_app, is_tenant_app, list_tenants
from .status import POST_DEPLOY_WORK, PRE_DEPLOY_WORK, REVERT_WORK
from .sweep import Sweeper


class _NewTenant(Exception):
    """The lead has not recorded the migration, because a tenant may have missed it."""


class Passage:
    def __init__(self, lead: Lead, sweeper: Sweeper, step: LeadStep) -> None:
        self._lead, self._sweeper, self._step, self._migration = lead, sweeper, step, step.migration
        self._parts = lead.files.parts(key_of(step.migration))
        self._subjects = [".".join(part) for part in self._parts]
        self._reverts, self._permits_release = step.step.direction == DOWN, step.step.stage == PRE_DEPLOY
        self._work = REVERT_WORK if self._reverts else PRE_DEPLOY_WORK if self._permits_release else POST_DEPLOY_WORK

    def run(self) -> ProjectState:
        if not self._reverts:
            self._check_boundary()
            self._lead.stages[self._step.step.id] = self._step.step.stage
            self._note_keeping()
            app, notes = self._migration.app_label, self._lead.notes
            (notes.remove if is_tenant_app(app) else notes.add)(Note.ONLY_SHARED, [app])
        # Tenants only record a shared app's migration, and it may be needed to list them.
        if self._permits_release and is_tenant_app(self._migration.app_label):
            state = self._tenants_first()
        else:
            state = self._step.run(self._step.state)
        self._lead.notes.remove(Note.REVERTING, self._subjects)
        tenants = self._tenants()
        if tenants and may_change_session(self._migration):
            renew_session(self._lead.connection)
        with suppress(Paused):  # the gate stops the next migration
            self._sweeper.reach(tenants, self._lead.goal, self._step.step.id, self._work)
        return state

    def _tenants(self) -> List[Tenant]:
        return list_tenants(self._lead.connection, may_be_early=True)

    def _check_boundary(self) -> None:
        """Also covers the migrations after this one, so that a release is not refused halfway."""
        loader = self._step.executor.loader
        if self._lead.options["fake"] or self._lead.has_checked_boundary:
            return
        pending = (key for key in self._lead.requested.add if key not in loader.applied_migrations)
        for migration in dict.fromkeys([self._migration, *filter(None, map(loader.graph.nodes.get, pending))]):
            crossing = silent_crossing(migration)
            if crossing is None:
                continue
            # A first deployment replays migrations that a later one may repair, and those of an installed package cannot be edited.
            if loader.applied_migrations and not is_third_party(migration.app_label):
                raise RoundEnded(f"{migration} was not applied: {crossing.problem}\nhint: {crossing.fix}.\nhint: {ACCEPTING}", EXIT_PLAN)
            self._lead.warn_once(f"{migration}: {crossing.problem}. Unless a later migration corrects that, write one")
        self._lead.has_checked_boundary = True

    def _note_keeping(self) -> None:
        executor = self._step.executor
        if not (getattr(executor, "keeps_removals", False) and executor.loader.applied_migrations):
            return
        if is_third_party(self._migration.app_label) or changes_relations(self._step.state, executor.loader.project_state()):
            self._lead.notes.add(Note.KEEPING, self._subjects)

    def _tenants_first(self) -> ProjectState:
        state, before = self._step.state, without_apps(self._step.state)
        while True:
            tenants = self._revert_in_tenants() if self._reverts else self._apply_in_tenants()
            with suppress(_NewTenant), self._recording_only_for(tenants):
                state = self._step.run(state)
                break
            self._lead.say("a tenant is being created; migrating it first")
            self._lead.await_sign_ups()
            state = without_apps(before)
        if not self._is_repeatable():
            self._lead.await_sign_ups()
        return state

    def _apply_in_tenants(self) -> List[Tenant]:
        def goal() -> Goal:
            level = self._lead.goal()
            return Goal((*level.add, *self._parts), level.remove, frozenset(self._parts))

        tenants = self._tenants()
        if not tenants and (app := app_needed_for_listing()) not in ("", self._migration.app_label):
            raise RoundEnded(
                f"{self._migration} must reach the tenants first, but they cannot be listed until {app} is migrated\n"
                f"hint: Run this, and then rerun your command: {self._lead.suggest('migrate', app, '--pre-deploy')}",
                EXIT_PLAN,
            )
        if tenants and not self._lead.options["fake"]:
            self._create_extensions()
        self._sweeper.reach(tenants, goal, self._step.step.id, self._work)
        return tenants

    def _revert_in_tenants(self) -> List[Tenant]:
        lead, sweeper, step = self._lead, self._sweeper, self._step.step.id
        tenants, applied = list_tenants(lead.connection), Goal(self._parts)
        lead.notes.add(Note.REVERTING, self._subjects)
        try:
            sweeper.each(sweeper.behind(tenants, applied), lambda visit: visit.undo_begun(self._migration), step, len(tenants))
            sweeper.reach(tenants, lead.goal, step, self._work)
        except TenantsFailed:
            if not sweeper.behind(tenants, applied):  # as when the migration is irreversible
                lead.notes.remove(Note.REVERTING, self._subjects)
            raise
        return tenants

    def _is_repeatable(self) -> bool:
        """In the lead. Otherwise a tenant that has missed the migration gets it just after the lead."""
        migration = self._migration
        is_resumable = getattr(migration, "resumable", False)
        return not is_shared_app(migration.app_label) or is_resumable or (migration.atomic and is_repeatable(migration))

    @contextmanager
    def _recording_only_for(self, tenants: Sequence[Tenant]) -> Iterator[None]:
        recorder, name = self._step.executor.recorder, "record_unapplied" if self._reverts else "record_applied"
        record, lead = getattr(recorder, name), self._lead

        def checked(*key: str) -> None:
            with lead.db.writing():
                if key == self._parts[0] and not (lead.exclude_sign_ups() and set(tenants).issuperset(self._tenants())):
                    raise _NewTenant
                record(*key)

        with replaced(recorder, name, checked if self._is_repeatable() else record):
            yield

    def _create_extensions(self) -> None:
        """An extension exists once in a database. The first tenant would get it, and no other could use it."""
        lead = self._lead
        for statement in _extensions(self._migration, lead.connection):
            with lead.db.writing():
                lead.db.raw(f"select pg_catalog.set_config('syzygy.reason', 'an extension for all tenants', true); {statement}")


def _extensions(migration: Any, connection: Any) -> Iterator[str]:
    for _, operation in flat(migration.operations):
        if not router.allow_migrate(connection.alias, migration.app_label, **getattr(operation, "hints", {})):
            continue
        if any(base.__name__ == "CreateExtension" for base in type(operation).__mro__):
            yield f"CREATE EXTENSION IF NOT EXISTS {connection.ops.quote_name(operation.name)}"
        elif isinstance(operation, migrations.RunSQL):
            statements = (text for script in scripts(operation.sql) for text in statement_texts(script))
            yield from (text for text in statements if re.match(r"(?i)(?:\s|--.*\n)*CREATE\s+EXTENSION\s+IF\s+NOT\s+EXISTS\b", text))
