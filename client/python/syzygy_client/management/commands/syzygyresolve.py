"""``manage.py syzygyresolve``: ends the state in which ``migrate`` exits 84."""

from typing import Any, Optional

from django.core.management.base import CommandParser
from django.db import connections

from syzygy_client.applying.recovery import FAILED, SUCCEEDED
from syzygy_client.base.tenants_backend import add_schema_option, has_tenants
from syzygy_client.management.repair import OperatorCommand
from syzygy_client.settings import RoundSettings, without_target


class Command(OperatorCommand):
    help = "Records how an interrupted migration ended, and resolves its round. First complete or undo the migration by hand."

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("migration", nargs="?", help="As migrate names it, e.g. shop.0007_note.")
        parser.add_argument(
            "--as", dest="verdict", choices=(SUCCEEDED, FAILED), help="succeeded: it is complete. failed: it may run again from its start."
        )
        add_schema_option(parser, "The tenant in which it was interrupted.")
        super().add_arguments(parser)

    def repair(self, rounds: Optional[RoundSettings], options: Any) -> None:
        if has_tenants(connections[options["database"]]):
            from syzygy_client.tenants.repairs import resolve

            return resolve(rounds or without_target(), options, self.say)
        self.operator(rounds, options).resolve(options["migration"], options["verdict"])
