"""The tenants' part of a ``migrate`` command. The command treats the public schema like any database, and calls this around its work."""

import sys
from contextlib import contextmanager, suppress
from typing import Any, Dict, Iterator, List, Set

from django.db.migrations.state import ProjectState

from ..applying.executor import LeadStep
from ..applying.migrating import is_pre_deploy, voting
from ..applying.run_mode import RunMode
from ..applying.tenant_failures import counted, named
from ..base.patching import replaced
from ..daemon.round_rules import EXIT_GATE, EXIT_NO_QUORUM, EXIT_PLAN
from ..database.fence import Name
from ..database.step_guard import is_guarded
from ..errors import ConfigurationError, RoundEnded
from . import selected
from .errors import Paused
from .files import Goal
from .lead import Applier, Lead, because_it_lacks, lead_history, of_later_releases
from .leftovers import Leftovers
from .notes import Note
from .order import Passage
from .schemas import Tenant, histories, inside, is_shared_app, is_tenant_app, list_tenants, public, query, registered, tenant_named
from .status import Counts
from .sweep import Sweeper


class Fleet:
    def __init__(self, lead: Lead) -> None:
        self._lead, self._options, self._connection = lead, lead.options, lead.connection
        self._sweeper = Sweeper(lead)
        self.leftovers = Leftovers(lead, self._sweeper)
        self.is_level = False  # as this command has left all tenants
        current = self._connection.schema_name
        self._schema = self._options.get("schema_name") or ("" if current == public().schema else current)
        self._is_shared_only = bool(self._options.get("shared") and not self._options.get("tenant")) or self._schema == public().schema

    @contextmanager
    def running(self) -> Iterator[None]:
        connection = self._connection
        # django-tenants 3.9 sets the search path on the driver's cursor, so a lost connection would raise the driver's exception.
        open_cursor = connection.wrap_database_errors(connection._cursor)
        try:
            with replaced(connection, "_cursor", open_cursor), inside(connection, public()):
                yield
        finally:
            self._sweeper.status.close()

    def counts(self) -> Dict[str, Any]:
        return self._sweeper.status.counts.to_json()

    def skips_lead(self) -> bool:
        """``--tenant`` includes the lead as long as that only records migrations there."""
        if self._is_shared_only or self._options.get("shared"):
            return False
        return bool(self._schema or (self._options.get("tenant") and any(is_shared_app(app) for app, _ in self._lead_changes())))

    def migrate_selected(self) -> None:
        if voting(self._options) or (self._options.get("quorum") or 1) > 1:
            raise ConfigurationError("a round covers the public schema and all tenants; remove --schema and --tenant")
        if self._schema:
            selected.migrate_one(self._lead, self._sweeper.signals, tenant_named(self._connection, self._schema))
        else:
            selected.migrate_all(self._lead, self._sweeper)

    @contextmanager
    def following(self) -> Iterator[None]:
        """Encloses the lead's run. A failing tenant must not prevent a vote, so tenants catch up only before a migration, and at the end."""
        self._lead.prepare()
        self._include_tenants_if_gated()
        self._refuse_lead_without_history()
        try:
            yield
        except RoundEnded as ended:
            if ended.code in (EXIT_GATE, EXIT_NO_QUORUM):
                with suppress(Paused):
                    self._finish()
            raise
        self._finish()

    def step(self, step: LeadStep) -> ProjectState:
        lead = self._lead
        lead.db.lease = step.lease
        with replaced(lead, "applier", Applier(step.claim, step.guards_old_code, step.tell)), selected.expecting(lead, step.ungated):
            if self._is_shared_only:
                return step.run(step.state)
            step.ask_gate()
            self._catch_up(list_tenants(self._connection, may_be_early=True))
            return Passage(lead, self._sweeper, step).run()

    def conclude(self) -> None:
        """Does for the tenants what the command has last done for the lead."""
        options = self._options
        mode = RunMode.of(options)
        if is_guarded(self._connection):
            return
        if mode.only_reads:  # one restored tenant must not keep all instances from starting
            tenants = list_tenants(self._connection, may_be_early=True)
            if behind := self._sweeper.behind(tenants, self._lead.goal()):
                self._lead.warn_once(f"behind the public schema: {named(list(map(str, behind)))}. The next migrate catches them up")
            if mode.checks and not self._may_stay_behind(behind):
                sys.exit(1)
        if not mode.looks_only:
            self.leftovers.require_restores(is_pre_deploy(options))
        if not mode.only_reads:
            if is_pre_deploy(options):
                self.leftovers.warn_about_pending()
            if options["migration_name"]:
                self.leftovers.warn_about_renamed()
            self.leftovers.remove_expired()

    def hint_for_lacking(self, loader: Any, step: str) -> str:
        """Empty for a shared app. A restore would not help a tenant that had no values, and so has no copy."""
        app = step.partition(".")[0]
        leaves = loader.graph.leaf_nodes(app)
        if not (leaves and is_tenant_app(app)):
            return ""
        revert = self._lead.suggest("migrate", *leaves[0], "--pre-deploy")
        return f"\nhint: To revert it in all tenants instead, run this from the release that has it: {revert}"

    def _lead_changes(self) -> Set[Name]:
        requested, history = self._lead.requested, set(lead_history(self._connection))
        return {key for key in requested.add if not self._lead.files.is_applied(key, history)} | (requested.remove & history)

    def _include_tenants_if_gated(self) -> None:
        """The daemon and ``--wait`` would take the lead's history for that of the tenants."""
        if not self._is_shared_only or self._options["fake"] or not (self._lead.has_gate() or is_pre_deploy(self._options)):
            return
        if any(is_tenant_app(app) for app, _ in self._lead_changes() & self._lead.requested.remove):
            raise ConfigurationError(
                "a tenant app cannot be reverted in the public schema alone. To revert it in every tenant too, remove --shared and --schema"
            )
        self._is_shared_only = False
        self._lead.say("the tenants are migrated too, because the history of the public schema answers for them")

    def _refuse_lead_without_history(self) -> None:
        """An app without history counts as unused, so --pre-deploy would also run its removals."""
        lead = self._lead
        new_apps = {app for app, _ in lead.requested.add} - {app for app, _ in lead_history(self._connection)}
        if not (new_apps and is_pre_deploy(self._options)):
            return
        found = histories(self._connection, list_tenants(self._connection, may_be_early=True))
        applied = set().union(*set(found.values()))
        latest = {app: name for app, name in lead.requested.add if app in new_apps and (app, name) in applied}
        was_begun = f"SELECT 1 FROM {lead.db.names()['schema']}history WHERE application <> %s AND starts_with(step, %s) LIMIT 1"
        for app, name in latest.items():
            if not query(self._connection, was_begun, lead.db.application, f"{app}."):  # by an interrupted run
                raise RoundEnded(
                    f"a tenant has applied {app}.{name}, but the public schema has no history of {app}; nothing was applied\n"
                    f"hint: Bring the public schema level first: {lead.suggest('migrate', app, name, '--shared', '--ignore-gate')}",
                    EXIT_PLAN,
                )

    def _catch_up(self, tenants: List[Tenant]) -> None:
        self._settle_reverts()
        self._sweeper.reach(tenants, self._lead.goal)

    def _settle_reverts(self) -> None:
        """Applying a half-reverted removal again would drop the values that have been restored since."""
        lead = self._lead
        noted = lead.notes.read(Note.REVERTING)
        applied = set(lead_history(self._connection)) if noted else set()
        for key in (key for key in lead.requested.add if ".".join(key) in noted):
            if key in applied and not self._options.get("ignore_gate"):
                raise RoundEnded(
                    f"the revert of {'.'.join(key)} has not reached every tenant; nothing else was applied\n"
                    "hint: If no process is reverting it, rerun the command that began the revert.\n"
                    f"hint: To apply it to all tenants again instead, run: {lead.suggest('migrate', *key, '--ignore-gate')}",
                    EXIT_PLAN,
                )
            lead.notes.remove(Note.REVERTING, [".".join(key)])

    def _finish(self) -> None:
        if self._is_shared_only:
            return
        self._lead.target.wake()
        tenants = list_tenants(self._connection, may_be_early=bool(self._options.get("app_label")))
        try:
            self._catch_up(tenants)
        except Paused as paused:
            if not self._may_stay_behind(tenants):
                raise
            self._lead.say(str(paused))
        else:
            self._report_level(tenants)
        self._send_signals(tenants)

    def _may_stay_behind(self, tenants: List[Tenant]) -> bool:
        """Whether this command would also exit 0 if the lead lacked what they lack."""
        if not is_pre_deploy(self._options):
            return bool(self._options.get("exits_when_pending"))
        goal = set(self._lead.goal().add)
        return not selected.needed_by_release(
            self._lead, {key for found in histories(self._connection, tenants).values() for key in goal - found}
        )

    def _report_level(self, tenants: List[Tenant]) -> None:
        lead = self._lead
        if self._options.get("app_label"):  # it has not compared the other apps
            return
        later = of_later_releases(lead.db, lead.files.known)
        behind = self._sweeper.behind(tenants, Goal(tuple(later))) if later else []
        if later:
            lead.warn_once(f"this release can create a tenant only as a clone, {because_it_lacks(later[0])}")
        if behind:
            lead.warn_once(f"lacking the migrations of a later release: {named(list(map(str, behind)))}. Run migrate from that release")
        else:
            lead.say(f"{counted(len(tenants))} {'is' if len(tenants) == 1 else 'are'} level with the public schema")
        if without_schema := sorted(map(str, set(registered()) - set(tenants))):
            lead.warn_once(
                f"no schema yet: {named(without_schema)}. Unless it is being created, run: {lead.suggest('create_missing_schemas')}"
            )
        self._sweeper.status.update(Counts(len(tenants), len(behind)))
        self.is_level = not behind

    def _send_signals(self, tenants: List[Tenant]) -> None:
        due = self._lead.notes.read(Note.SIGNAL_DUE)
        to_all = self._options.get("tenant") or self._sweeper.signals.have_work_without_migrations()
        chosen = [tenant for tenant in tenants if to_all or tenant.schema in due]
        self._sweeper.each(chosen, lambda visit: visit.send_signals(only_if_due=not to_all), "post_migrate", len(tenants))
