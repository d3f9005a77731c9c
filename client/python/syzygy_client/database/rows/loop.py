"""Calls a function for each row of a table, in the order of its primary key, and in short transactions that lock their rows.

The keys are read a window at a time, without locks. So memory is constant, and no row stays locked during the search for the next match.

On PostgreSQL, only the end of a window waits for the disk and the replicas. A crash loses a batch together with its cursor, so it runs again.
"""

import time
from functools import partial
from itertools import takewhile
from types import SimpleNamespace
from typing import Any, Callable, List, NamedTuple, Optional, Set, Tuple

from django.db.models import Q, QuerySet

from ..activity import activity_of
from ..row_waits import LIMIT_ROW_WAIT, commit_batch
from .cursor import Cursor, Place
from .report import Reporter

BATCH_SECONDS = 0.02  # after which a batch starts no further row; a writer waits for that, the read and the commit
SLOW_BATCH_ROWS, SLOW_BATCH_SECONDS = 5, 0.1  # slow rows share a transaction up to both limits, or each would pay for its own
BATCH_ROWS_MAX = 250  # limits the time of the read
WINDOW_ROWS = 2000


class _Candidate(NamedTuple):
    key: Any
    number: int  # among all rows, from 1


class Loop:
    def __init__(
        self, connection: Any, model: Any, change: Callable[[Any], object], where: Optional[Q], cursor: Cursor, reporter: Reporter
    ) -> None:
        self._connection, self._change, self._where, self._cursor, self._reporter = connection, change, where, cursor, reporter
        self._key_field = model._meta.pk
        self._rows = QuerySet(model, using=connection.alias).order_by("pk")  # a manager may hide rows
        self._keys = self._rows.values_list("pk", flat=True)
        self._matching = self._keys.filter(where or Q()).order_by().distinct()  # with an order, distinct() truncates a composite key
        self._tunes_transactions = connection.vendor == "postgresql" and not connection.in_atomic_block
        self._size = 1

    def run(self) -> None:
        last_key = self._keys.last()
        if last_key is None:
            return
        place = self._cursor.open(Place(self._serialized(last_key)))
        activity_of(self._connection).is_resumed |= place.passed > 0
        with self._reporter.running(place.passed):
            while window := list(self._remaining(self._keys, place)[:WINDOW_ROWS]):
                wanted = self._remaining(self._matching, place).filter(pk__lte=window[-1]) if self._where else window
                place = self._pass_window(place, window, set(wanted))

    def _remaining(self, keys: QuerySet, place: Place) -> QuerySet:
        keys = keys.filter(pk__lte=self._key_field.to_python(place.last_key))
        return keys if place.reached_key is None else keys.filter(pk__gt=self._key_field.to_python(place.reached_key))

    def _pass_window(self, place: Place, window: List[Any], wanted: Set[Any]) -> Place:
        end = self._after(place, _Candidate(window[-1], place.passed + len(window)))
        candidates = [_Candidate(key, number) for number, key in enumerate(window, place.passed + 1) if key in wanted]
        while candidates:
            place, count = commit_batch(self._connection, partial(self._batch, place, candidates), self._give_way)
            del candidates[:count]
            self._reporter.advanced(place.passed)
        commit_batch(self._connection, partial(self._cursor.move, place, end))  # also if it is there: this commit makes the window durable
        self._reporter.advanced(end.passed)
        return end

    def _batch(self, place: Place, candidates: List[_Candidate]) -> Tuple[Place, int]:
        """Returns the new place, and how many of the candidates are done."""
        self._begin(place)
        rows = self._lock([candidate.key for candidate in candidates[: self._size]])
        began = time.monotonic()  # only now, or a slow connection would shrink every batch to one row
        count = 0
        for row in rows:
            if row is not None:
                self._change(row)
            count += 1
            if count >= fitting_rows(count, time.monotonic() - began):
                break
        self._size = next_size(self._size, count, time.monotonic() - began)
        reached = self._after(place, candidates[count - 1]) if count else place
        self._cursor.move(place, reached)
        return reached, count

    def _begin(self, place: Place) -> None:
        if self._tunes_transactions:
            with self._connection.cursor() as cursor:
                cursor.execute(f"{LIMIT_ROW_WAIT}; SET LOCAL synchronous_commit = off")
        elif not self._connection.features.has_select_for_update:
            self._cursor.move(place, place)  # SQLite locks the database at the first write, which must precede the read

    def _lock(self, keys: List[Any]) -> List[Any]:
        """The rows of the leading keys, with None for a row that is gone or no longer matches.

        Only a batch of one row waits for a lock, because it blocks no other writer meanwhile. A larger one ends before a locked row.
        """
        features = self._connection.features
        skips = len(keys) > 1 and features.has_select_for_update_skip_locked
        locking = self._rows.select_for_update(skip_locked=skips, no_key=features.has_select_for_no_key_update)
        rows = {row.pk: row for row in locking.filter(pk__in=keys)}
        if skips:
            keys = list(takewhile(rows.__contains__, keys))
        # A separate query, because a join in the condition would repeat rows, and lock those of other tables.
        matching = set(self._matching.filter(pk__in=keys) if self._where else keys)
        return [rows.get(key) if key in matching else None for key in keys]

    def _give_way(self) -> None:
        self._size = 1
        self._reporter.waiting()

    def _after(self, place: Place, candidate: _Candidate) -> Place:
        return Place(place.last_key, self._serialized(candidate.key), candidate.number)

    def _serialized(self, key: Any) -> str:
        return str(self._key_field.value_to_string(SimpleNamespace(**{self._key_field.attname: key})))


def next_size(size: int, count: int, seconds: float) -> int:
    """How many rows to lock next, after a batch has tried to lock `size` rows, and finished `count` of them in that time."""
    return max(1, min(round(fitting_rows(count, seconds)), 2 * size, BATCH_ROWS_MAX))


def fitting_rows(count: int, seconds: float) -> float:
    """How many rows fit into a batch, if `count` rows have taken that time."""
    per_second = count / max(seconds, 1e-6)
    return max(per_second * BATCH_SECONDS, min(per_second * SLOW_BATCH_SECONDS, SLOW_BATCH_ROWS))
