"""Reports to the daemon the instances that cannot do so themselves, and that show their release in the database instead.

The daemon decides whether they hold a step. The rules are those of the ``syzygy`` command: PROTOCOL.md, "Unreported instances".
"""

import time
from contextlib import suppress
from typing import Callable, Dict, List, NamedTuple, Optional, Set

from ..errors import SyzygyError
from .http_client import Daemon, Message, Trouble, printable, segment

RELAYED_PREFIX = "via-database-"
TAKEOVER_SECONDS = 15.0  # a release whose lock has been free for this long has stopped
POLL_SECONDS = 2.0
ASK_SECONDS = 2.0  # for the calls that no step depends on


class Shown(NamedTuple):
    """The unreported instances of one release in one region."""

    id: str
    region: str
    release: str
    connection: str


class InstanceRelay:
    """`look` returns None if the database cannot show instances, and raises SyzygyError if it cannot be read."""

    def __init__(
        self,
        daemon: Daemon,
        target: str,
        look: Callable[[], Optional[List[Shown]]],
        say: Callable[[str], None],
        warn: Callable[[str], None],
    ) -> None:
        self._daemon, self._look, self._say, self._warn = daemon, look, say, warn
        self._path = f"/v1/targets/{segment(target)}/presences"
        self._missing_since: Dict[str, float] = {}  # by instance
        self._warned: Set[Shown] = set()
        self._follow_at = 0.0

    def begin(self, pre_deploy: bool) -> None:
        """Before a run. Any other than a pre-deploy one also ends the reports of releases that have stopped. Best effort."""
        with suppress(Trouble, SyzygyError):
            if pre_deploy:
                self.report(self._send)
            elif self._reconcile():
                self._say("checking whether an instance that could not report has stopped")
                while self._reconcile():
                    time.sleep(POLL_SECONDS)

    def follow(self) -> None:
        """While instances hold the run's round. The same without a wait."""
        if time.monotonic() >= self._follow_at:
            with suppress(Trouble, SyzygyError):
                self._reconcile()
            self._follow_at = time.monotonic() + POLL_SECONDS

    def report(self, send: Callable[[Message], object]) -> Optional[Set[str]]:
        """Returns the IDs that it has reported. If it raises, a gated step must not start."""
        shown = self._look()
        if shown is None:
            return None
        for one in shown:
            if one not in self._warned:
                self._warned.add(one)
                self._warn(
                    printable(f"release {one.release} is running in {one.region} without reporting to the daemon: {one.connection}")
                    + ". It holds the post-deploy migrations that it lacks; its log says why it cannot report"
                )
            self._missing_since.pop(RELAYED_PREFIX + one.id, None)
            send({"instance": RELAYED_PREFIX + one.id, "party": one.region, "release": one.release, "host": one.connection})
        return {RELAYED_PREFIX + one.id for one in shown}

    def _reconcile(self) -> bool:
        """Returns whether a release that is no longer shown may still get another holder."""
        missing_before, self._missing_since = self._missing_since, {}  # it counts as missing only while every look has succeeded
        reported = self.report(self._send)
        if reported is None:
            return False
        _, page = self._daemon.ask(f"{self._path}?afterInstance={RELAYED_PREFIX}&pageSize=1000", patience=ASK_SECONDS)
        now = time.monotonic()
        for known in page.get("instances", []):
            instance = str(known["instance"])
            if not instance.startswith(RELAYED_PREFIX) or instance in reported:
                continue
            since = missing_before.get(instance, now)
            if now - since < TAKEOVER_SECONDS:
                self._missing_since[instance] = since
            else:
                self._send({"instance": instance, "party": known["party"], "release": known["release"], "ended": True})
        return bool(self._missing_since)

    def _send(self, report: Message) -> None:
        self._daemon.ask(self._path, report, patience=ASK_SECONDS)
