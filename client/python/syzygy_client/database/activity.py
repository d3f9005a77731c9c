"""What this package's loops and steps tell those who observe the migration on their connection."""

from dataclasses import dataclass
from typing import Any, ContextManager

from ..base.patching import replaced

_CURRENT = "syzygy_activity"  # an attribute of the connection


class TablesMissed(Exception):
    """A transaction has changed rows that were not kept. Roll it back and run it again; they are then kept."""


@dataclass
class Activity:
    is_resumed: bool = False  # an earlier run has done part of the work
    is_batch: bool = False  # the current transaction runs again after TablesMissed
    is_generated: bool = False  # the current step writes only what ``syzygy split`` has added


def observing(connection: Any) -> ContextManager[None]:
    return replaced(connection, _CURRENT, Activity())


def is_observed(connection: Any) -> bool:
    return hasattr(connection, _CURRENT)


def activity_of(connection: Any) -> Activity:
    return getattr(connection, _CURRENT, None) or Activity()
