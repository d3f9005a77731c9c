"""Stops a command at a chosen message, with a relay before each server. The command is not changed, and no table is locked."""

import re
import signal
import threading
from collections.abc import Sequence
from dataclasses import dataclass

from ..support.processes import BOUND, Process, wait_until
from ..support.relay import Chunk, Relay
from ..tenants.fleet import Fleet
from .releases import BONUS


@dataclass(frozen=True)
class Breakpoint:
    description: str
    patterns: tuple[str, ...]  # that one request must all contain
    later: int = 0  # further round trips that pass, on any connection
    executed: bool = False  # whether the reply is held back, or else the request


def _literal(text: str) -> str:
    return re.escape("'" + text.replace("'", "''") + "'")


def at_commit(fleet: Fleet, schema: str, step: str, executed: bool, later: int = 0) -> Breakpoint:
    """The request that records the step, or its revert."""
    record = rf"insert into \S+history\b[^;]*?{_literal(fleet.application_of(schema))}, {_literal(step)},"
    moment = f"{later} round trips after" if later else "after" if executed else "before"
    return Breakpoint(f"{moment} the commit of {step} in {schema}", (record,), later=later, executed=executed)


def at_second_batch(tenant: str, executed: bool) -> Breakpoint:
    patterns = (rf'-- UPDATE users SET points = points \+ {BONUS} +WHERE \S*"id" >', _literal(tenant))  # the first has no lower bound
    return Breakpoint(f"{'after' if executed else 'before'} the second batch in {tenant}", patterns, executed=executed)


class StoppedCommand:
    """Starts the command. The constructor returns once it has reached the breakpoint; close() ends it."""

    def __init__(self, fleet: Fleet, point: Breakpoint, release: str, region: str, arguments: Sequence[str]) -> None:
        self._point = point
        self._lock = threading.Lock()
        self._requests: dict[tuple[int, int], str] = {}  # the unanswered text, by server and connection
        self._has_matched, self._round_trips_left = False, point.later
        self._chosen: tuple[int, int] | None = None
        self._reached, self._released, self._answered = (threading.Event() for _ in range(3))
        ports = {int(port) for url in fleet.env.values() for port in re.findall(r":(\d+)/", url)}
        self._relays = {port: Relay(port, observer=lambda chunk, port=port: self._observe(port, chunk)) for port in ports}
        env = {name: re.sub(r":(\d+)/", lambda port: f":{self._relays[int(port[1])].port}/", url) for name, url in fleet.env.items()}
        self.process: Process = fleet.start(release, *arguments, region=region, **env)
        try:
            wait_until(f"the command is {point.description}", lambda: self._reached.is_set() or not self.process.running(), 2 * BOUND)
            assert self._reached.is_set(), f"the command was never {point.description}:\n{self.process.output()}"
        except BaseException:
            self.close()
            raise

    def _observe(self, port: int, chunk: Chunk) -> None:
        with self._lock:
            if (port, chunk.connection) == self._chosen and not chunk.is_request:
                self._answered.set()
            if self._reached.is_set() or not self._stops_at((port, chunk.connection), chunk):
                return
            self._reached.set()
        self._released.wait()

    def _stops_at(self, connection: tuple[int, int], chunk: Chunk) -> bool:
        if not chunk.is_request:
            self._requests.pop(connection, None)
            return connection == self._chosen and chunk.ends_reply
        if self._chosen or not chunk.round_trip:
            return False
        before = self._requests.get(connection, "")
        self._requests[connection] = before + chunk.data.decode(errors="replace")
        if not self._has_matched:
            self._has_matched = all(re.search(pattern, self._requests[connection]) for pattern in self._point.patterns)
        elif not before:
            self._round_trips_left -= 1
        if not self._has_matched or self._round_trips_left:
            return False
        self._chosen = connection
        return not self._point.executed

    def freeze(self) -> None:
        """Until now, it has kept renewing its lease."""
        self.process.popen.send_signal(signal.SIGSTOP)

    def deliver(self) -> None:
        """Lets the server answer the request of a command that stays frozen."""
        self._released.set()
        assert self._answered.wait(BOUND), "the server does not answer the delayed request"

    def resume(self) -> None:
        self._released.set()
        self.process.popen.send_signal(signal.SIGCONT)

    def close(self) -> None:
        """Kills the command. A message that is still held back is lost."""
        self.process.stop(signal.SIGKILL)
        for relay in self._relays.values():
            relay.close()
        self._released.set()
