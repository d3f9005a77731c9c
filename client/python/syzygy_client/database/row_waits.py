"""The transaction of a batch, which gives way when the application has locked a row that it needs."""

import time
from typing import Any, Callable, TypeVar

from django.db import DatabaseError, transaction

from ..base.patching import replaced
from .activity import TablesMissed, activity_of
from .backends import SERIALIZATION_FAILURE, is_lock_timeout, state_of

LIMIT_ROW_WAIT = "SET LOCAL lock_timeout = '100ms'"  # below deadlock_timeout, so that the batch gives way and not the application
ROW_WAITS_MAX = 1500  # for one batch, which is five minutes with the pauses; then the migration fails
ROW_PAUSE_SECONDS = 0.1
T = TypeVar("T")


def commit_batch(connection: Any, attempt: Callable[[], T], on_conflict: Callable[[], None] = lambda: None) -> T:
    """Runs `attempt` in a transaction, and again after a conflict. On PostgreSQL, it must begin with LIMIT_ROW_WAIT."""
    waits = 0
    while True:
        try:
            with replaced(activity_of(connection), "is_batch", not connection.in_atomic_block), transaction.atomic(using=connection.alias):
                return attempt()
        except TablesMissed:
            continue
        except DatabaseError as error:
            waits += 1
            if waits > ROW_WAITS_MAX or not (is_lock_timeout(error) or state_of(error) == SERIALIZATION_FAILURE):
                raise
        on_conflict()
        time.sleep(ROW_PAUSE_SECONDS)
