"""The wait for another applier. It polls, holds no lock meanwhile, and has a deadline."""

import random
import time
from typing import Any, Callable, Mapping, NamedTuple, Optional

from ..daemon.round_rules import EXIT_ELSEWHERE
from ..errors import RoundEnded
from ..settings import RoundSettings
from .backends import Blocker

POLL_SECONDS = 0.25


class Patience(NamedTuple):
    """Times are in seconds."""

    seconds: float = RoundSettings.lock_patience  # 0: the wait has no deadline
    while_working: float = 0.0  # a longer limit, as long as the other applier is not seen to be frozen
    terminates: bool = False  # the session of a frozen applier is ended


def patience_of(rounds: RoundSettings, options: Mapping[str, Any]) -> Patience:
    """Regions often run the same migration at once, and one region's index build must not fail the pipelines of the others."""
    return Patience(rounds.lock_patience, float(options.get("quorum_timeout") or 0), rounds.on_blocked == "terminate")


class WaitExpired(RoundEnded):
    """Another process is still in the way."""


class Wait:
    """Paces one polling loop. `look` returns the session that is in the way, or None if there is none at the moment."""

    def __init__(self, obstacle: str, patience: Patience, look: Callable[[], Optional[Blocker]] = lambda: None) -> None:
        self._obstacle, self._patience, self._look = obstacle, patience, look
        self._began: Optional[float] = None

    def pause(self) -> None:
        """Call it after each attempt that has failed. Raises :class:`WaitExpired`."""
        if self._began is None:
            self._began = time.monotonic()
        blocker, patience = self._look(), self._patience
        is_extended = (blocker is None or blocker.is_working) and patience.while_working > patience.seconds
        limit = patience.while_working if is_extended else patience.seconds
        if patience.seconds and time.monotonic() - self._began > limit:
            raise WaitExpired(self._expiry(limit, "--quorum-timeout" if is_extended else "SYZYGY_LOCK_PATIENCE", blocker), EXIT_ELSEWHERE)
        time.sleep(POLL_SECONDS * random.uniform(0.5, 1.5))  # two processes that poll in step could exclude each other

    def _expiry(self, limit: float, setting: str, blocker: Optional[Blocker]) -> str:
        summary = f"timed out after {limit:g} s waiting for {self._obstacle}"
        if blocker and blocker.is_frozen:
            return (
                f"{summary}\ndetail: Its process has stopped responding, and {blocker.session} still holds the fence.\n"
                "hint: To end that session and take over, rerun this command with SYZYGY_ON_BLOCKED=terminate."
            )
        where = f", in {blocker.session}" if blocker else ""
        return f"{summary}{where}. Try again once it has ended, or raise {setting}"
