"""The management commands of other apps that ours would hide. Django takes each command from the first installed app that has it."""

import os
from argparse import ArgumentError
from importlib import import_module
from typing import Any, List, Optional

from django.apps import apps
from django.conf import settings
from django.core import checks
from django.core.management import find_commands, get_commands
from django.core.management.commands import migrate as django_migrate

from ..errors import ConfigurationError
from ..settings import ROUNDS
from .tenants_backend import is_of_django_tenants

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
    "--rehearse",
)


def command_class(app: str, name: str) -> Any:
    return import_module(f"{app}.management.commands.{name}").Command


def _hidden(name: str) -> List[str]:
    """The apps listed after ours that also have this command, if Django uses ours."""
    if get_commands().get(name) != APP:
        return []
    return [app.name for app in apps.get_app_configs() if app.name != APP and name in find_commands(os.path.join(app.path, "management"))]


def _chained(name: str) -> Optional[str]:
    """The app whose command Django would use without this app, unless ours is built on it."""
    hidden = _hidden(name)
    return hidden[0] if hidden and hidden[0] not in _BUILT_ON else None


def _combined(name: str, ours: Any) -> Any:
    """A class that also includes the chained command. None if that does not extend Django's."""
    app = _chained(name)
    return combine(command_class(app, name) if app else ours, ours, name)


def combine(theirs: Any, ours: Any, name: str) -> Any:
    if issubclass(theirs, ours):
        return theirs
    if issubclass(ours, theirs):  # it only re-exports one of our bases
        return ours
    if issubclass(theirs, command_class("django.core", name)):  # its super().handle() then reaches ours
        return type("Command", (theirs, ours), {"__module__": theirs.__module__})
    return None


def _of_tenants() -> Any:
    """The migrate command of django-tenants, or a subclass, if it comes next. It calls ours."""
    following = next((app for app in _hidden("migrate") if app not in _BUILT_ON), None)
    command = command_class(following, "migrate") if following else None
    return command if command and is_of_django_tenants(command) else None


def migrate_command(ours: Any) -> Any:
    """The class that `manage.py migrate` runs."""
    if of_tenants := _of_tenants():
        return of_tenants
    app = _chained("migrate") or APP
    return _combined("migrate", ours) or _refusing_our_options(app, command_class(app, "migrate"))


def makemigrations_command(ours: Any) -> Any:
    """The class that `manage.py makemigrations` runs. A command that cannot be combined with ours stays hidden, and ``check`` says so."""
    combined = _combined("makemigrations", ours) or ours
    try:
        if combined is not ours:
            combined().create_parser("", "makemigrations")
    except ArgumentError:  # both have an option of the same name
        return ours
    return combined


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
    chained = _chained("migrate")
    configured = hasattr(settings, ROUNDS) or os.environ.get("SYZYGY_TARGET")
    if chained and configured and not _of_tenants() and not issubclass(command_class(chained, "migrate"), django_migrate.Command):
        found.append(
            checks.Warning(
                f'migrate is the command of "{chained}", which does not extend Django\'s: it has no quorum and no release gate.',
                hint=f"Run it in one region, or derive it from {APP}.management.commands.migrate.Command.",
                id="syzygy_client.W003",
            )
        )
    return found + hidden_commands("migrate")


def hidden_commands(name: str) -> List[checks.CheckMessage]:
    """It imports the other apps' commands, and a makemigrations module may patch Django. So only that command asks about its own name."""
    return [
        checks.Warning(
            f'The {name} command of "{app}" is hidden by that of "{APP}", and does not run.',
            hint=f'List "{app}" before "{APP}" in INSTALLED_APPS, and derive its command from {APP}.management.commands.{name}.Command.',
            id="syzygy_client.W004",
        )
        for app in _hidden(name)
        if app not in _BUILT_ON and not _is_included(app, name)
    ]


def _is_included(app: str, name: str) -> bool:
    ours, theirs = command_class(APP, name), command_class(app, name)
    return issubclass(ours, theirs) or isinstance(ours(), theirs)
