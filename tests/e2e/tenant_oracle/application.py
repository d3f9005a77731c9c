"""The running instances, and their traffic: a steady trickle, and a burst in every tenant on request."""

import random
import sys
import threading
from multiprocessing.connection import Client
from pathlib import Path

from ..support.processes import wait_until
from ..tenants.fleet import Fleet
from .instance import RECONNECT
from .ledger import Execute, Ledger, Rows
from .releases import Release

PAUSE_SECONDS = 0.04


class Instance:
    def __init__(self, fleet: Fleet, release: Release, region: str) -> None:
        self._fleet, self.release, self.region = fleet, release, region
        address = fleet.site.path(f"{len(fleet.site.runs)}.socket")
        program = str(Path(__file__).with_name("instance.py"))
        self._process = fleet.start(release.name, "run", "--", sys.executable, program, address, region=region)
        wait_until(f"{release.name} starts in {region}", lambda: "serving" in self._process.output() or not self._process.running())
        assert self._process.running(), f"{release.name} does not start in {region}:\n{self._process.output()}"
        self._socket = Client(address)

    def execute(self, tenant: str, statement: str) -> Rows:
        self._socket.send((self._fleet.databases[tenant].url, tenant, statement))
        answer: Rows | str = self._socket.recv()
        assert not isinstance(answer, str), f"a request of {self.release.name} has failed in {tenant}: {answer}"
        return answer

    def reconnect(self) -> None:
        self._socket.send(RECONNECT)

    def stop(self) -> None:
        with self._socket:
            self._socket.send(None)
        assert self._process.wait() == 0, self._process.output()


class Application:
    """Its requests run one at a time, beside the migrations. Hold `lock` to use a ledger."""

    def __init__(self, fleet: Fleet, seed: int) -> None:
        self._fleet = fleet
        self._rng = random.Random(seed)
        self.lock = threading.Lock()
        self.instances: list[Instance] = []
        self.ledgers: dict[str, Ledger] = {}  # of the tenants that are open for requests
        self.requests = 0
        self._failure: Exception | None = None
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._trickle, daemon=True)
        self._thread.start()

    def start(self, release: Release, region: str) -> Instance:
        instance = Instance(self._fleet, release, region)
        with self.lock:
            self.instances.append(instance)
        self.burst()
        return instance

    def stop(self, instance: Instance) -> None:
        with self.lock:
            self.instances.remove(instance)
        instance.stop()

    def roll_out(self, release: Release, region: str) -> None:
        replaced = [instance for instance in self.instances if instance.region == region]
        self.start(release, region)
        for instance in replaced:
            self.stop(instance)

    def open_tenant(self, ledger: Ledger) -> None:
        with self.lock:
            self._burst_in(ledger)
            self.ledgers[ledger.tenant] = ledger

    def close_tenant(self, tenant: str) -> Ledger:
        with self.lock:
            return self.ledgers.pop(tenant)

    def reconnect(self) -> None:
        """After the restart of a server."""
        with self.lock:
            for instance in self.instances:
                instance.reconnect()

    def insert_old_rows(self) -> None:
        with self.lock:
            for ledger in self.ledgers.values():
                ledger.insert_old_rows(self.instances[0].release, self._through(self.instances[0], ledger), self._rng)

    def burst(self) -> None:
        """Also raises the failure of a background request."""
        with self.lock:
            if self._failure:
                raise self._failure
            for ledger in self.ledgers.values():
                self._burst_in(ledger)

    def _burst_in(self, ledger: Ledger) -> None:
        for instance in self.instances:
            for request in (ledger.insert, ledger.update):
                request(instance.release, self._through(instance, ledger), self._rng)

    def _trickle(self) -> None:
        while not self._closed.wait(PAUSE_SECONDS):
            with self.lock:
                if not self.ledgers:
                    continue
                instance, ledger = self._rng.choice(self.instances), self._rng.choice(list(self.ledgers.values()))
                request = ledger.insert if self._rng.random() < 0.1 else ledger.update
                try:
                    request(instance.release, self._through(instance, ledger), self._rng)
                except Exception as failure:
                    self._failure = failure
                    return

    def _through(self, instance: Instance, ledger: Ledger) -> Execute:
        self.requests += 1
        return lambda statement: instance.execute(ledger.tenant, statement)

    def close(self) -> None:
        self._closed.set()
        self._thread.join()
        for instance in self.instances:
            instance.stop()
