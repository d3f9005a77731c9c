"""Sends a tenant the signals that ``migrate_schemas`` would send it."""

import threading
import weakref
from importlib import import_module
from typing import Any, Dict, Optional

from django.apps import apps
from django.core.management.commands import migrate as django_migrate
from django.core.management.sql import emit_post_migrate_signal, emit_pre_migrate_signal
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ModelState, ProjectState
from django.db.models.signals import post_migrate
from django.dispatch import Signal
from django.utils.module_loading import module_has_submodule
from django_tenants import signals
from django_tenants.migration_executors.base import run_migrations
from django_tenants.signals import schema_migrated
from django_tenants.utils import get_tenant_base_migrate_command_class

from ..applying.executor import DjangoPlan, idle
from ..base import other_commands
from ..base.patching import replaced
from .isolation import forget_content_types
from .lead import Lead
from .schemas import Tenant

schema_pre_migration = getattr(signals, "schema_pre_migration", Signal())  # django-tenants 3.6 lacks it
_patching = threading.RLock()  # sign-ups run in a server's threads


def custom_command() -> Optional[Any]:
    """The class that TENANT_BASE_MIGRATE_COMMAND names, if it is the project's own."""
    chosen = get_tenant_base_migrate_command_class()
    return None if chosen in (django_migrate.Command, other_commands.command_class(other_commands.APP, "migrate")) else chosen


def announce_start(tenant: Tenant) -> None:
    schema_pre_migration.send(run_migrations, schema_name=tenant.schema)


def announce_end(tenant: Tenant) -> None:
    schema_migrated.send(run_migrations, schema_name=tenant.schema)


class Signals:
    def __init__(self, lead: Lead) -> None:
        self._lead = lead
        self._plans: Dict[Tenant, DjangoPlan] = {}
        for app in apps.get_app_configs():  # as Django's command does, so that their receivers are connected
            if module_has_submodule(app.module, "management"):
                import_module(".management", app.name)

    def have_work_without_migrations(self) -> bool:
        """Django's own receivers only follow the migrations. Others may install triggers, views or groups from the current code."""
        entries = (entry[1] for signal in (post_migrate, schema_pre_migration, schema_migrated) for entry in signal.receivers)
        receivers = filter(None, (entry() if isinstance(entry, weakref.ref) else entry for entry in entries))
        return self._needs_command() or any(not getattr(receiver, "__module__", "").startswith("django.contrib.") for receiver in receivers)

    def start(self, tenant: Tenant) -> None:
        if tenant not in self._plans:
            self._plans[tenant] = []
            announce_start(tenant)

    def before(self, tenant: Tenant, plan: DjangoPlan, state: ProjectState) -> None:
        """Receivers may add operations to the plan's migrations, as that of contenttypes does."""
        self._plans[tenant] += [step for step in plan if step not in self._plans[tenant]]
        forget_content_types(state)
        emit_pre_migrate_signal(*self._arguments(), stdout=self._lead.command.stdout, apps=state.apps, plan=plan)

    def after(self, tenant: Tenant, state: ProjectState) -> None:
        if self._needs_command():
            self._run_command()
        else:
            if not self._plans[tenant]:
                self.before(tenant, [], state)
            forget_content_types(state)
            emit_post_migrate_signal(*self._arguments(), stdout=self._lead.command.stdout, apps=_completed(state), plan=self._plans[tenant])
        del self._plans[tenant]

    def _arguments(self) -> Any:
        options = self._lead.options
        return options["verbosity"], options["interactive"], options["database"]

    def _needs_command(self) -> bool:
        return bool(custom_command() or self._lead.options.get("run_syncdb"))

    def _run_command(self) -> None:
        outer = self._lead.command
        command = (custom_command() or django_migrate.Command)(stdout=outer.stdout._out, stderr=outer.stderr._out)
        with _patching, replaced(django_migrate, "MigrationExecutor", idle(MigrationExecutor)):
            command.execute(**{**self._lead.options, "skip_checks": True, "only_signals": True})


def _completed(state: ProjectState) -> Any:
    """Its models. Those of apps without migrations are first rendered without their relations."""
    registry = state.apps
    keys = [(model.app_label, model.name_lower) for model in registry.real_models]
    for key in keys:
        registry.unregister_model(*key)
    registry.render_multiple([ModelState.from_model(apps.get_model(*key)) for key in keys])
    return registry
