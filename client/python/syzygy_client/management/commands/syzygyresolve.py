"""``manage.py syzygyresolve``: ends the state in which ``migrate`` exits 84."""

from typing import Any

from django.core.management.base import CommandParser

from syzygy_client.management.repair import OperatorCommand
from syzygy_client.recovery import FAILED, SUCCEEDED, Operator


class Command(OperatorCommand):
    help = "Records how an interrupted migration ended, and resolves its round. First complete or undo the migration by hand."

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("migration", nargs="?", help="As migrate names it, e.g. shop.0007_note.")
        parser.add_argument(
            "--as", dest="verdict", choices=(SUCCEEDED, FAILED), help="succeeded: it is complete. failed: it may run again from its start."
        )
        super().add_arguments(parser)

    def repair(self, operator: Operator, options: Any) -> None:
        operator.resolve(options["migration"], options["verdict"])
