"""The daemon's plain barrier: N parties enter and all are released. No applier is elected."""

import time
from dataclasses import dataclass
from typing import Callable, Dict, Optional, Tuple

from ..settings import Endpoint, Settings
from .http_client import Daemon, Message, Trouble, no_answer, printable, segment

WAITING = "BARRIER_STATE_WAITING"
OPEN = "BARRIER_STATE_OPEN"
SEVERED = "BARRIER_STATE_SEVERED"

LEAVE_SECONDS = 2.0  # the timeout of a leave request


@dataclass(frozen=True)
class Answer:
    """The daemon's state of one generation of a barrier."""

    generation: int
    state: str
    present: int
    quorum: int
    completed_by_you: bool
    reason: str


class BarrierClient:
    """Uses the first daemon that responds. Thread-safe, because each call opens its own connection."""

    def __init__(
        self,
        settings: Settings,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self._settings = settings
        self._daemon = Daemon(settings, clock, sleep, "about a barrier")

    def enter(self, namespace: str, quorum: int, party: str, incarnation: str, lease: float = 0.0) -> Answer:
        """Enters the barrier, and retries until the configured timeout if no daemon responds. A lease of 0 selects the daemon's default."""
        body: Message = {"quorum": quorum, "party": party, "incarnation": incarnation}
        if lease:
            body["lease"] = f"{lease:.3f}s"
        return self._persist(namespace, "enter", body, "could not enter the barrier")

    def sever(self, namespace: str, quorum: int, party: str, incarnation: str, reason: str) -> Answer:
        """Aborts the barrier for all parties. Retries like :meth:`enter`."""
        body: Message = {"quorum": quorum, "party": party, "incarnation": incarnation, "reason": reason}
        what = "could not abort the barrier, so the other regions wait until their --quorum-timeout"
        return self._persist(namespace, "sever", body, what)

    def ask(self, namespace: str, generation: int, incarnation: str, wait: Optional[float] = None) -> Optional[Answer]:
        """The state of the generation, after one long poll. None if no daemon answers."""
        wait = self._settings.wait if wait is None else min(wait, self._settings.wait)
        body: Message = {"generation": str(generation), "incarnation": incarnation, "wait": f"{wait:.3f}s"}
        try:
            return _answer(*self._daemon.ask(_path(namespace, "await"), body, wait))
        except Trouble as trouble:
            self._daemon.note_silence(trouble)
            return None

    def leave(self, namespace: str, incarnation: str) -> None:
        """Withdraws an entry, without retrying; if that fails, its lease expires."""
        try:
            self._daemon.ask(_path(namespace, "leave"), {"incarnation": incarnation}, patience=LEAVE_SECONDS)
        except Exception:  # the process is exiting, and this error must not hide the reason
            pass

    def _persist(self, namespace: str, verb: str, body: Message, what: str) -> Answer:
        started = self._daemon.clock()

        def until() -> Tuple[float, float]:
            patience = self._settings.timeout if self._daemon.answered else self._settings.connect_timeout
            return started + patience, patience

        return _answer(*self._daemon.insist(_path(namespace, verb), body, what, until, self._settings.timeout))


def _path(namespace: str, verb: str) -> str:
    return f"/v1/barriers/{segment(namespace)}/{verb}"


def _answer(endpoint: Endpoint, fields: Dict[str, object]) -> Answer:
    try:
        answer: Optional[Answer] = Answer(
            generation=int(str(fields.get("generation", 0))),
            state=str(fields.get("state")),
            present=int(str(fields.get("present", 0))),
            quorum=int(str(fields.get("quorum", 0))),
            completed_by_you=fields.get("completedByYou", False) is True,
            reason=printable(str(fields.get("reason", ""))),
        )
    except ValueError:
        answer = None
    if answer is None or answer.generation < 1 or answer.state not in (WAITING, OPEN, SEVERED):
        raise no_answer(endpoint, "about a barrier", str(fields).encode())
    return answer
