"""What runs in place of the methods of django-tenants that :mod:`.hooks` names."""

import os
from typing import Any, Callable, Dict, List, Mapping

from django.conf import settings
from django.core import mail
from django.core.management import call_command
from django.core.management.base import BaseCommand, CommandParser
from django.core.management.commands import migrate as django_migrate
from django.db import connections
from django_tenants import utils
from django_tenants.management.commands import SyncCommon

from ..applying.migrating import configured, is_pre_deploy
from ..applying.old_code import defaults
from ..applying.readiness import IS_PART_OF_CHECK, check_pending
from ..applying.run_mode import RunMode
from ..base import other_commands
from ..base.patching import replaced
from ..base.tenants_backend import has_tenants
from ..database import postponed_operations
from ..database.backends import Postgres
from ..database.dropped import config as dropped_config
from ..errors import ConfigurationError
from ..judging.checks import without_verdicts
from ..online import position
from ..settings import RoundSettings, without_target
from .lead import Lead, require_files
from .notes import Notes
from .schemas import Tenant, exists, having_table, history_of, inside, public, query, quoted, registered
from .selected import creating, is_being_created
from .signals import Signals, announce_end, announce_start, custom_command
from .visit import Visit

_BOOKKEEPING = ("django_migrations", position.TABLE, defaults.TABLE, postponed_operations.TABLE)


def is_led(connection: Any, options: Mapping[str, Any]) -> bool:
    """Whether the public schema leads. Otherwise django-tenants migrates as it does without this package."""
    if not has_tenants(connection):
        return False
    if RunMode.of(options).looks_only:
        return is_pre_deploy(options) and not options.get("prune")
    if any(options.get(action.dest, action.default) != action.default for action in _our_actions()):
        return True
    may_be_test = hasattr(mail, "outbox")  # the locmem backend also creates it in a server
    is_asked = not may_be_test and bool(configured(os.environ) or dropped_config.load({}).seconds)
    return is_asked or Notes(Postgres(connection, RoundSettings.application)).exists()


def _our_actions() -> List[Any]:
    """The options that Django's command lacks."""
    ours, djangos = CommandParser(), CommandParser()
    other_commands.command_class(other_commands.APP, "migrate")(no_color=True).add_arguments(ours)
    django_migrate.Command().add_arguments(djangos)
    known = {action.dest for action in djangos._actions}
    return [action for action in ours._actions if action.dest not in known]


def our_defaults() -> Dict[str, Any]:
    return {action.dest: action.default for action in _our_actions()}


def create_parser(original: Callable[..., Any], command: Any, *args: Any, **named: Any) -> Any:
    parser = original(command, *args, **named)
    for action in _our_actions():
        if not any(flag in parser._option_string_actions for flag in action.option_strings):
            parser._add_action(action)
    return parser


def check(original: Callable[..., Any], *args: Any, **named: Any) -> None:
    with without_verdicts():  # migrate judges the pending migrations itself
        original(*args, **named)


def handle(original: Callable[..., Any], command: Any, *args: Any, **options: Any) -> Any:
    if options.get("check_unapplied") and not options.get(IS_PART_OF_CHECK):
        return check_pending(lambda changed: handle(original, command, *args, **changed), options, configured(os.environ), command.stderr)
    connection = connections[options["database"]]
    if not is_led(connection, options):
        ours = our_defaults()
        return original(command, *args, **{name: value for name, value in options.items() if name not in ours})
    SyncCommon.handle(command, *args, **options)  # checks the selection of schemas
    is_of_lead = command.schema_name in (None, "", public().schema)
    executor = options.get("executor") or os.environ.get("EXECUTOR") or getattr(settings, "GET_EXECUTOR_FUNCTION", None)
    if is_of_lead and executor not in (None, "standard"):
        command.stderr.write(f"syzygy: warning: the executor {executor} is not used: tenants are migrated one at a time")
    connection.set_schema_to_public()
    if command.sync_public:
        announce_start(public())
    migrate = _lead_command() if command.sync_public else other_commands.command_class(other_commands.APP, "migrate")
    migrate(stdout=command.stdout._out, stderr=command.stderr._out).execute(*args, **options)
    if command.sync_public:
        announce_end(public())


def _lead_command() -> Any:
    ours = other_commands.command_class(other_commands.APP, "migrate")
    combined = other_commands.combine(custom_command() or ours, ours, "migrate")
    if combined is None:
        raise ConfigurationError("TENANT_BASE_MIGRATE_COMMAND does not extend Django's migrate command; derive it from that command")
    return combined


def _lead(connection: Any) -> Lead:
    return Lead(BaseCommand(), {"database": connection.alias, "verbosity": 0}, configured(os.environ) or without_target(), [])


def require_release(tenant: Any) -> None:
    """Raises :class:`~.errors.ReleaseTooOld` before anything is created. A clone gets the later migrations from its template."""
    connection = connections[utils.get_tenant_database_alias()]
    if not is_led(connection, {}) or exists(connection, tenant.schema_name):
        return
    template = utils.get_creation_fakes_migrations() and getattr(tenant, "get_base_schema", utils.get_tenant_base_schema)()
    lead = _lead(connection)
    if connection.get_autocommit():
        lead.target.prepare()  # names the privileges that this role lacks
    require_files(
        lead.db, lead.files.known, Tenant(tenant.schema_name), history_of(connection, Tenant(template)) if template else frozenset()
    )


def create_schema(original: Callable[..., Any], tenant: Any, *args: Any, **named: Any) -> Any:
    require_release(tenant)
    with creating(connections[utils.get_tenant_database_alias()], tenant.schema_name):
        return original(tenant, *args, **named)


def clone_schema(original: Callable[..., Any], cloner: Any, base_schema_name: str, new_schema_name: str, *args: Any, **named: Any) -> None:
    connection, template = connections[utils.get_tenant_database_alias()], Tenant(base_schema_name)
    if not is_led(connection, {}) or template == public() or not history_of(connection, template):
        original(cloner, base_schema_name, new_schema_name, *args, **named)
        return
    lead = _lead(connection)
    with Visit(lead, Signals(lead), template).at_rest(), inside(connection, public()):
        with replaced(connection, "commit", lambda: None):  # django-tenants 3.9 commits halfway, which it does not need
            original(cloner, base_schema_name, new_schema_name, *args, **named)
        _copy_bookkeeping(connection, base_schema_name, new_schema_name)
    if not is_being_created(connection, new_schema_name) and registered(schema_name=new_schema_name):  # as by clone_tenant
        with creating(connection, new_schema_name):
            call_command("migrate_schemas", schema_name=new_schema_name, interactive=False, verbosity=0)


def _copy_bookkeeping(connection: Any, template: str, clone: str) -> None:
    """A clone without data would not know which migrations and online steps its tables have had."""
    for table in _BOOKKEEPING:
        source, copy = f"{quoted(template)}.{table}", f"{quoted(clone)}.{table}"
        if not having_table(connection, table, [clone]) or query(connection, f"SELECT 1 FROM {copy} LIMIT 1"):
            continue
        if table == "django_migrations":  # its IDs come from the clone's sequence
            query(connection, f"INSERT INTO {copy} (app, name, applied) SELECT app, name, applied FROM {source} ORDER BY id")
        else:
            query(connection, f"INSERT INTO {copy} SELECT * FROM {source}")
