"""The base of the commands that repair a target."""

import os
from typing import Any, Optional

from django.core.management.base import BaseCommand, CommandParser
from django.db import DEFAULT_DB_ALIAS
from django.db.utils import DatabaseError, InterfaceError

from ..applying.migrating import configured
from ..applying.recovery import Operator
from ..daemon.round_rules import EXIT_DATABASE
from ..database.fence import words_of
from ..errors import ConfigurationError, RoundEnded
from ..settings import ROUNDS, RoundSettings


class OperatorCommand(BaseCommand):
    requires_system_checks = ()  # a repair must not depend on them

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("--database", default=DEFAULT_DB_ALIAS, help="The database alias [default].")
        parser.add_argument("--reason", default="no reason given", help="For the audit log.")

    def handle(self, *args: Any, **options: Any) -> None:
        try:
            self.repair(configured(os.environ), options)
        except (DatabaseError, InterfaceError) as error:
            raise RoundEnded(f"the database {options['database']}: {words_of(error)}", EXIT_DATABASE) from error

    def operator(self, rounds: Optional[RoundSettings], options: Any) -> Operator:
        if rounds is None:
            raise ConfigurationError(f"this command needs the target that migrate uses: set {ROUNDS}, or SYZYGY_TARGET")
        return Operator(rounds, options, self.say)

    def say(self, text: str) -> None:
        self.stdout.write(f"syzygy: {text}")

    def repair(self, rounds: Optional[RoundSettings], options: Any) -> None:
        raise NotImplementedError
