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
from .plans import Plan

LEASE_SECONDS = 1  # the shortest that the daemon accepts
# Keeps the messages of one pipeline from being counted as several round trips.
_ROUND_TRIP_SECONDS = 0.01
_DAEMON_FLAGS = ("--kill-after", "500ms", "--lock-delay", "1s", "--decline", "500ms", "--lease-unfenced", "4s")
_SHORT_CONNECT = "?connect_timeout=3"
_SHORT_WAITS = ("--lease", f"{LEASE_SECONDS}s", "--timeout", "10s", "--lock-patience", "5s", "--connect-timeout", "5s")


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

    def connect(self) -> "psycopg.Connection[Any]":
        """A direct connection to the current primary."""
        return self.server.connect(self._database)

    def start_applier(self, *flags: str) -> Process:
        return self._migrate("applier", self._url(self.relay.port) + _SHORT_CONNECT, *_SHORT_WAITS, *flags)

    def start_successor(self) -> Process:
        return self._migrate("successor", self._url(self._port) + _SHORT_CONNECT, *_SHORT_WAITS)

    def start_undisturbed(self) -> Process:
        """Has the default lease, which a loaded machine does not miss."""
        return self._migrate("applier", self._url(self.relay.port), "--timeout", f"{BOUND:g}s")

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

    def _migrate(self, party: str, url: str, *flags: str) -> Process:
        direction = ("--revert-to", "0001") if self.plan.reverts else ()
        where = ("--database", url, "--dir", self.site.dir)
        return self.site.start("migrate", *self.site.common(party, quorum=1), *where, *direction, *flags, name=party)
