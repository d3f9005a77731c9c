"""``manage.py syzygysplit``: writes the online steps of existing migrations."""

from contextlib import nullcontext
from importlib import invalidate_caches
from typing import Any, ContextManager, Iterable, List, Mapping

from django.core.management.base import BaseCommand, CommandError, CommandParser
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.migrations.loader import MigrationLoader

from syzygy_client.analysis.stage.config import Key, is_third_party
from syzygy_client.authoring.step_conversion import Conversion, abandon
from syzygy_client.base.program import Failed
from syzygy_client.base.tenants_backend import add_schema_option, has_tenants
from syzygy_client.base.text_files import NotUtf8
from syzygy_client.daemon.plan import POST_DEPLOY, PRE_DEPLOY
from syzygy_client.daemon.round_rules import EXIT_PLAN
from syzygy_client.online.engine import Refused
from syzygy_client.online.planning import supports_steps


class Command(BaseCommand):
    help = "Writes the steps with which PostgreSQL applies a migration without blocking writes. Exit codes: 0 done, 2 error, 65 refused."
    requires_system_checks: List[str] = []

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("labels", nargs="+", metavar="APP.MIGRATION", help="The migrations, such as shop.0007.")
        parser.add_argument("--database", default=DEFAULT_DB_ALIAS, help="The alias of a PostgreSQL database, for --inspect and --abandon.")
        parser.add_argument(
            "--inspect", action="store_true", help="Read the triggers and indexes that the models do not declare from the database."
        )
        parser.add_argument(
            "--reverse",
            action="append",
            default=[],
            metavar="ASSIGNMENT",
            help='Copy new code\'s writes back to an old column during the deployment, as in "price = total / 100.0".',
        )
        parser.add_argument("--flag", action="append", default=[], help="Pass a flag to syzygy split, as in --flag=--allow-triggers.")
        parser.add_argument("--syzygy", default="", metavar="PROGRAM", help="The syzygy program [$SYZYGY, or syzygy on the PATH].")
        add_schema_option(parser, "The tenant that --inspect reads.")
        mode = parser.add_mutually_exclusive_group()
        mode.add_argument("--stage", choices=(PRE_DEPLOY, POST_DEPLOY), default="", help="The stage of a change that needs a decision.")
        mode.add_argument("--remove", action="store_true", help="Delete the steps, so that the migration runs as written.")
        mode.add_argument("--abandon", action="store_true", help="In the database, undo the steps of a migration that failed halfway.")

    def handle(self, *args: str, **options: Any) -> None:
        if options["database"] not in connections or not supports_steps(connections[options["database"]]):
            raise CommandError(
                f"steps need Django's PostgreSQL backend; choose another alias than {options['database']} with --database", returncode=2
            )
        connection = connections[options["database"]]
        loader = MigrationLoader(None)
        for key in [_find(loader, label) for label in options["labels"]]:
            if options["abandon"]:
                for line in _abandoning(loader.graph.nodes[key], connection, options):
                    self.stdout.write(line)
                continue
            invalidate_caches()  # the previous conversion may have added a migration
            flags = [*options["flag"], *(f"--reverse={assignment}" for assignment in options["reverse"])]
            conversion = Conversion(MigrationLoader(None), key, connection, options["syzygy"], flags, _command(key, options))
            try:
                with _inspected_schema(connection, key, options):
                    for line in conversion.remove() if options["remove"] else conversion.write(options["stage"], options["inspect"]):
                        self.stdout.write(line)
            except Refused as refusal:
                raise CommandError(f"{'.'.join(key)} was left unchanged.\ndetail: {refusal}", returncode=EXIT_PLAN) from None
            except Failed as error:
                raise CommandError(str(error), returncode=2) from None
            except NotUtf8 as error:
                raise CommandError(f"{error.filename}: {error.strerror}", returncode=2) from None
            for text in conversion.warnings:
                self.stderr.write(f"warning: {text}")


def _abandoning(migration: Any, connection: Any, options: Mapping[str, Any]) -> Iterable[str]:
    if not has_tenants(connection):
        return [abandon(migration, connection)]
    if options["schema_name"]:
        raise CommandError("--abandon covers all tenants; remove --schema", returncode=2)
    from syzygy_client.tenants.repairs import abandon_everywhere

    return abandon_everywhere(migration, connection)


def _inspected_schema(connection: Any, key: Key, options: Mapping[str, Any]) -> ContextManager[None]:
    if not (options["inspect"] and has_tenants(connection)):
        return nullcontext()
    from syzygy_client.tenants.repairs import inspecting

    return inspecting(connection, key[0], options["schema_name"])


def _command(key: Key, options: Mapping[str, Any]) -> List[str]:
    """This command for one migration, so that a fix can repeat it with a further answer."""
    words = ["manage.py", "syzygysplit", ".".join(key), *["--inspect"] * options["inspect"]]
    for name, default in (("database", DEFAULT_DB_ALIAS), ("syzygy", ""), ("stage", "")):
        words += [f"--{name}", options[name]] if options[name] != default else []
    words += [f"--schema={options['schema_name']}"] if options.get("schema_name") else []
    words += [word for assignment in options["reverse"] for word in ("--reverse", assignment)]
    return [*words, *(f"--flag={flag}" for flag in options["flag"])]


def _find(loader: MigrationLoader, label: str) -> Key:
    app, _, prefix = label.partition(".")
    found: List[Key] = sorted(key for key in loader.graph.nodes if prefix and key[0] == app and key[1].startswith(prefix))
    found = [(app, prefix)] if (app, prefix) in found else found
    if len(found) != 1:
        choices = f"several migrations: {', '.join(name for _, name in found)}" if found else "no migration; name one like shop.0007"
        raise CommandError(f"{label} matches {choices}", returncode=2)
    if is_third_party(app):
        raise CommandError(f"{label} belongs to an installed package, whose files cannot be changed", returncode=2)
    return found[0]
