"""The Django app and its system checks."""

import os
from typing import Any, List

from django.apps import AppConfig
from django.conf import settings
from django.core import checks
from django.core.management import get_commands, load_command_class

from . import serving
from .base import other_commands, tenants_backend
from .errors import ConfigurationError
from .judging.checks import check_stages
from .settings import ROUNDS


class SyzygyClientConfig(AppConfig):
    name = "syzygy_client"
    verbose_name = "Syzygy"

    def ready(self) -> None:
        checks.register(check_order)
        checks.register(check_stages, "migrations")
        checks.register(other_commands.check_hidden_commands)
        checks.register(check_presence, deploy=True)
        if self.apps.is_installed(tenants_backend.APP):
            from .tenants import hooks

            hooks.install()
        if serving.asked(os.environ):
            serving.watch()


def check_order(**_: Any) -> List[checks.CheckMessage]:
    """Django takes a command from the first app that has it."""
    first = get_commands()["migrate"]
    if not hasattr(settings, ROUNDS) or first == "syzygy_client":
        return []
    command = load_command_class(first, "migrate")
    if isinstance(command, other_commands.command_class("syzygy_client", "migrate")) or tenants_backend.is_of_django_tenants(type(command)):
        return []
    return [
        checks.Warning(
            f'INSTALLED_APPS names "{first}" before "syzygy_client": migrate is that app\'s command, so SYZYGY has no effect.',
            hint='Put "syzygy_client" first, or derive that command from syzygy_client.management.commands.migrate.Command.',
            id="syzygy_client.W001",
        )
    ]


def check_presence(**_: Any) -> List[checks.CheckMessage]:
    """The application starts despite such an error, so it would otherwise go unnoticed."""
    try:
        found = serving.wanted(os.environ)
        if found is not None:
            found.attended()
    except ConfigurationError as error:
        return [
            checks.Warning(
                f"This release cannot be reported to the release gate: {error}",
                hint="Correct the setting and restart the application.",
                id="syzygy_client.W002",
            )
        ]
    return []
