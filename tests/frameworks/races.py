"""Orders of events that overlapping clients would meet only by chance. Each is forced, on a seeded row that no other request writes."""

import random
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager

from tests.e2e.support.processes import wait_until

from .client import Client
from .instance import Instance
from .ledger import Row
from .seeds import RACE_IDS
from .traffic import Traffic


class Races:
    """The moments of a rollout at which a race can be forced. This class forces none."""

    @contextmanager
    def across_stage(self, instance: Instance) -> Iterator[None]:
        yield

    def between_stages(self, old: Instance, new: Instance) -> None:
        pass


class ForcedRaces(Races):
    def __init__(self, traffic: Traffic, fact: str) -> None:
        self._workload = traffic.workload
        self._database = traffic.database
        self._client = Client(traffic.workload, RACE_IDS, random.Random(0))
        self._ids = iter(RACE_IDS)
        self._fact = fact

    @contextmanager
    def across_stage(self, instance: Instance) -> Iterator[None]:
        """Loads an entity before the stage's first step, without a lock, and saves it after the last one."""
        row_id = next(self._ids)
        self._client.load(instance, row_id)
        yield
        value = self._workload.next_value(instance, self._workload.columns(instance)[self._fact])
        self._client.update(instance, row_id, {self._fact: value})

    def between_stages(self, old: Instance, new: Instance) -> None:
        self._collide(old, new)
        self._collide(new, old)

    def _collide(self, first: Instance, second: Instance) -> None:
        """Two upserts queue for one row, so the second one changes a version of it that its snapshot lacks."""
        row_id = next(self._ids)
        upserts: list[Future[Row]] = []
        with ThreadPoolExecutor(2) as threads, self._database.locking(self._workload.tables(first)[0], row_id):
            for instance in (first, second):
                upserts.append(threads.submit(self._client.send_upsert, instance, row_id))
                wait_until(
                    "the upsert waits for the row, or one has failed",
                    lambda: self._database.blocked_requests() == len(upserts) or any(upsert.done() for upsert in upserts),
                )
        for upsert in upserts:
            self._workload.ledger.update(self._workload.entity, row_id, upsert.result())
        for instance in (first, second):
            self._client.read(instance, row_id)
