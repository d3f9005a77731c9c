"""Runs several clients at once against the running instances, and checks the stored rows against their ledger."""

import random
import threading
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import UTC, datetime

from . import seeds
from .client import Client, Workload
from .database import Database
from .instance import Instance
from .schema import Table

_CLIENTS = 3  # as many as there are instances while one is replaced
_PAUSE_SECONDS = 0.05  # between a client's requests while a migration runs
_SEEDED_AT = datetime(2020, 1, 1, tzinfo=UTC)


class Traffic:
    def __init__(self, workload: Workload, database: Database, seed: int) -> None:
        self.instances: list[Instance] = []
        self.workload = workload
        self.database = database
        ids = [row_id for row_id in seeds.IDS if row_id not in seeds.RACE_IDS]
        self._clients = [Client(workload, ids[number::_CLIENTS], random.Random(f"{seed}.{number}")) for number in range(_CLIENTS)]

    def seed(self, table: Table) -> None:
        automatic = {table.automatic["version"].name: 0, table.automatic["timestamp"].name: _SEEDED_AT}
        rows = {row_id: seeds.facts_of(table, row_id) for row_id in seeds.IDS}
        self.database.load(table, [{"id": row_id, **facts, **automatic} for row_id, facts in rows.items()])
        for row_id, facts in rows.items():
            self.workload.ledger.insert(table.entity, row_id, facts, {}, _SEEDED_AT)

    def round(self) -> None:
        """Every instance gets every kind of request, however fast the machine is."""
        with ThreadPoolExecutor(_CLIENTS) as threads:
            list(threads.map(Client.round, self._clients, self.instances, self.instances[1:] + self.instances[:1]))

    @contextmanager
    def running(self) -> Iterator[None]:
        """Sends random requests until the block ends. The instances must not change meanwhile."""
        ended = threading.Event()

        def keep_sending(client: Client) -> None:
            while not ended.wait(_PAUSE_SECONDS):
                client.any_request(self.instances)

        with ThreadPoolExecutor(_CLIENTS) as threads:
            outcomes = threads.map(keep_sending, self._clients)
            try:
                yield
            finally:
                ended.set()
            list(outcomes)

    def audit(self, tables: Iterable[Table]) -> None:
        """Compares every stored row with the ledger, without the framework."""
        ledger, lost = self.workload.ledger, self.workload.cell.lost
        for table in tables:
            rows = self.database.rows(table)
            for row in rows:
                lost.update(ledger.differences(table, row[table.key], row))
            for row_id in set(ledger.ids(table.entity)) - {row[table.key] for row in rows}:
                lost.update(ledger.differences(table, row_id, None))
