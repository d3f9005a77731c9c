"""The servers and runs of one case. Nothing is shared between cases.

applier -> relay -> [PgBouncer] -> address -> primary, or the standby after a failover
"""

from collections.abc import Callable
from contextlib import ExitStack, closing
from typing import Any

import psycopg

from ..support.daemon import Daemon
from ..support.pooler import Pooler
from ..support.processes import BOUND, Process
from ..support.relay import Chunk, Relay
from ..support.replication import Server, Standby
from ..support.site import Site
from .cases import Route
from .plans import Phase, Plan

LEASE_SECONDS = 1  # the shortest that the daemon accepts
# Keeps the messages of one pipeline from being counted as several round trips.
_ROUND_TRIP_SECONDS = 0.01
_DAEMON_FLAGS = ("--kill-after", "500ms", "--lock-delay", "1s", "--decline", "500ms", "--lease-unfenced", "4s")
_SHORT_CONNECT = "?connect_timeout=3"
_SHORT_WAITS = ("--lease", f"{LEASE_SECONDS}s", "--lock-patience", "5s", "--connect-timeout", "5s")
# With a generous time budget, the number of batches hardly depends on the machine's load.
_SMALL_BATCHES = ("--batch-rows", "24", "--batch-time", "100ms")


class Deployment:
    """Applies the plan's setup at construction. Belongs to one thread, whose end would kill the servers."""

    def __init__(self, image: str, plan: Plan, route: Route, observer: Callable[[Chunk], None], with_standby: bool = False) -> None:
        self.plan = plan
        with ExitStack() as stack:
            self.server = stack.enter_context(closing(Server(image)))
            self.standby = stack.enter_context(closing(Standby(self.server))) if with_standby else None
            self.site = stack.enter_context(closing(Site(stack.enter_context(closing(Daemon(*_DAEMON_FLAGS))), self.server)))
            self._database = self.site.database.rsplit("/", 1)[1]
            self._set_up()
            self._address = stack.enter_context(closing(Relay(self.server.port)))
            self._port = stack.enter_context(closing(Pooler(self._address))).port if route is Route.POOLED else self._address.port
            self.relay = stack.enter_context(closing(Relay(self._port, _ROUND_TRIP_SECONDS, observer)))
            self._stack = stack.pop_all()

    def _set_up(self) -> None:
        self.site.write(**{f"m{id}_setup": text for id, text in self.plan.setup.items()})
        ended = self.site.alone()
        assert ended.code == 0, ended.err
        if not self.plan.reverts:
            self.site.write(**{f"m{step.id}_step": step.text for step in self.plan.steps})
        if self.plan.phase is Phase.WORKER:
            ended = self.site.alone("--to", self.plan.steps[1].id)
            assert ended.code == 0, ended.err

    def connect(self) -> "psycopg.Connection[Any]":
        """A direct connection to the current primary."""
        return self.server.connect(self._database)

    def start_applier(self, *flags: str) -> Process:
        return self._start("applier", self._url(self.relay.port) + _SHORT_CONNECT, 10, *_SHORT_WAITS, *flags)

    def start_successor(self) -> Process:
        return self._start("successor", self._url(self._port) + _SHORT_CONNECT, 10, *_SHORT_WAITS)

    def start_undisturbed(self) -> Process:
        """Has the default lease, which a loaded machine does not miss."""
        return self._start("applier", self._url(self.relay.port), BOUND)

    def start_worker(self) -> Process:
        return self._work("worker", self._url(self._port))

    def start_remaining_steps(self) -> Process:
        return self._migrate("applier", self._url(self._port), BOUND)

    def resolve(self, outcome: str) -> int:
        where = ("--target", self.site.target, "--daemon", self.site.daemon.grpc, "--database", self._url(self._port))
        return self.site.start("resolve", *where, "--attest-stopped", "--as", outcome, "--reason", "inspected", name="resolve").wait()

    def crash(self) -> None:
        self.server.crash()
        self.relay.cut()

    def promote_standby(self) -> None:
        assert self.standby
        self.standby.promote()
        self.server = self.standby
        self._address.destination = self.standby.port

    def close(self) -> None:
        self._stack.close()

    def _url(self, port: int) -> str:
        return f"postgresql://postgres@127.0.0.1:{port}/{self._database}"

    def _start(self, party: str, url: str, timeout_seconds: float, *flags: str) -> Process:
        """Starts the command under test."""
        match self.plan.phase:
            case Phase.WORKER:
                return self._work(party, url, *flags)
            case Phase.QUEUE:
                flags += ("--to", self.plan.steps[1].id)
            case Phase.INLINE:
                flags += _SMALL_BATCHES
        return self._migrate(party, url, timeout_seconds, *flags)

    def _work(self, party: str, url: str, *flags: str) -> Process:
        return self.site.start("backfill", "run", "--database", url, *_SMALL_BATCHES, *flags, name=party)

    def _migrate(self, party: str, url: str, timeout_seconds: float, *flags: str) -> Process:
        direction = ("--revert-to", "0001") if self.plan.reverts else ()
        where = ("--database", url, "--dir", self.site.dir, "--timeout", f"{timeout_seconds:g}s")
        return self.site.start("migrate", *self.site.common(party, quorum=1), *where, *direction, *flags, name=party)
