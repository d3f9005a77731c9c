"""``manage.py syzygyrebind``: ``syzygy target rebind`` over Django's connection."""

from typing import Any, Optional

from syzygy_client.management.repair import OperatorCommand
from syzygy_client.settings import RoundSettings


class Command(OperatorCommand):
    help = (
        "Binds the configured target to this database, after the database was recreated or copied, or the target renamed. Ends all votes."
    )

    def repair(self, rounds: Optional[RoundSettings], options: Any) -> None:
        self.operator(rounds, options).rebind()
