"""The management commands of other apps that ours would hide. Django takes each command from the first installed app that has it."""

import os
from importlib import import_module
from typing import Any, List, Optional

from django.apps import apps
from django.conf import settings
from django.core import checks
from django.core.management import find_commands, get_commands
from django.core.management.commands import migrate as django_migrate

from .errors import ConfigurationError
from .settings import ROUNDS

APP = "syzygy_client"
_BUILT_ON = ("syzygy", "django_migration_linter")  # our commands extend or replace theirs
_OUR_OPTIONS = (
    "--quorum",
    "--quorum-timeout",
    "--vote",
    "--vote-for",
    "--hold",
    "--release",
    "--pre-deploy",
    "--wait",
    "--ignore-gate",
    "--deployed",
)


def command_class(app: str, name: str) -> Any:
    return import_module(f"{app}.management.commands.{name}").Command


def _hidden(name: str) -> List[str]:
    """The apps listed after ours that also have this command, if Django uses ours."""
    if get_commands().get(name) != APP:
        return []
    return [app.name for app in apps.get_app_configs() if app.name != APP and name in find_commands(os.path.join(app.path, "management"))]


def migrate_command(ours: Any) -> Any:
    """The class that `manage.py migrate` runs: it includes the command that Django would use without this app."""
    hidden = _hidden("migrate")
    if not hidden or hidden[0] in _BUILT_ON:
        return ours
    theirs = command_class(hidden[0], "migrate")
    if issubclass(theirs, ours):
        return theirs
    if issubclass(ours, theirs):  # it only re-exports one of our bases
        return ours
    if issubclass(theirs, django_migrate.Command):  # its super().handle() then reaches ours
        return type("Command", (theirs, ours), {"__module__": theirs.__module__})
    return _refusing_our_options(hidden[0], theirs)


def _refusing_our_options(app: str, theirs: Any) -> Any:
    class Command(theirs):
        def add_arguments(self, parser: Any) -> None:
            super().add_arguments(parser)
            for option in _OUR_OPTIONS:
                if option not in parser._option_string_actions:
                    parser.add_argument(option, nargs="?", const=option, dest="syzygy_option", help=f"Not supported with {app}.")

        def handle(self, *args: Any, **options: Any) -> Any:
            if options.pop("syzygy_option", None) is not None:
                raise ConfigurationError(
                    f"the migrate command of {app} does not extend Django's, so it cannot use rounds, stages or the release gate. "
                    f"Run migrate in one region, without {', '.join(_OUR_OPTIONS)}"
                )
            return super().handle(*args, **options)

    return Command


def check_hidden_commands(**_: Any) -> List[checks.CheckMessage]:
    found = []
    migrate = _hidden("migrate")
    chained = migrate[0] if migrate and migrate[0] not in _BUILT_ON else None
    configured = hasattr(settings, ROUNDS) or os.environ.get("SYZYGY_TARGET")
    if chained and configured and not issubclass(command_class(chained, "migrate"), django_migrate.Command):
        found.append(
            checks.Warning(
                f'migrate is the command of "{chained}", which does not extend Django\'s: it has no quorum and no release gate.',
                hint="Run it in one region. With django-tenants, set TENANT_BASE_MIGRATE_COMMAND to "
                f'"{APP}.management.commands.migrate.Command" for the fence and the lock handling.',
                id="syzygy_client.W003",
            )
        )
    for name in ("migrate", "makemigrations"):
        for app in _hidden(name):
            if app not in _BUILT_ON and not _is_included(app, name, chained):
                found.append(
                    checks.Warning(
                        f'The {name} command of "{app}" is hidden by that of "{APP}", and does not run.',
                        hint=f'List "{app}" before "{APP}" in INSTALLED_APPS, and derive its command from '
                        f"{APP}.management.commands.{name}.Command.",
                        id="syzygy_client.W004",
                    )
                )
    return found


def _is_included(app: str, name: str, chained: Optional[str]) -> bool:
    running = [APP, chained] if name == "migrate" and chained else [APP]
    return any(issubclass(command_class(one, name), command_class(app, name)) for one in running)
