"""Signals that end what the main thread does, at once: also as process 1 of a container, where SIGTERM does nothing by itself, and in the
middle of a statement, where a driver written in C hears of none."""

import signal
import socket
import threading
from types import FrameType
from typing import Any, Callable, Dict, Optional

LISTENED = ("SIGTERM", "SIGINT")
PATIENCE_SECONDS = 0.5  # for the main thread to hear by itself


class Interrupted(KeyboardInterrupt):
    """`signal` is 0 where it was another thread's word. A KeyboardInterrupt, because psycopg then cancels the statement in the server."""

    def __init__(self, number: int, why: str) -> None:
        self.signal = number
        self.why = why
        super().__init__(why)


class Interrupts:
    """Listens between `with` and its end. `cancel` stops a statement that the main thread waits for; another thread calls it.

    The first signal raises :class:`Interrupted` in the main thread; what follows then is the cleaning up, which the next one leaves alone and
    the third ends. In a command that another thread runs there are no signals, and nothing is listened to."""

    def __init__(self, cancel: Callable[[], None]) -> None:
        self._cancel = cancel
        self._before: Dict[int, Any] = {}
        self._heard = 0
        self._signal = 0
        self._why = ""
        self._holding = 0
        self._main = threading.get_ident()
        self._listens = threading.current_thread() is threading.main_thread()
        self._raised = threading.Event()
        self._ours: Optional[socket.socket] = None
        self._theirs: Optional[socket.socket] = None
        self._wakeup_before = -1

    @property
    def heard(self) -> bool:
        return self._heard > 0

    def __enter__(self) -> "Interrupts":
        if not self._listens:
            return self
        for name in LISTENED:
            number = getattr(signal, name)
            if signal.getsignal(number) is not signal.SIG_IGN:  # as nohup leaves it
                self._before[number] = signal.signal(number, self._hear)
        self._ours, self._theirs = socket.socketpair()
        self._theirs.setblocking(False)
        self._wakeup_before = signal.set_wakeup_fd(self._theirs.fileno(), warn_on_full_buffer=False)
        threading.Thread(target=self._watch, args=(self._ours,), name="syzygy signals", daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        if not self._listens:
            return
        signal.set_wakeup_fd(self._wakeup_before)
        for number, handler in self._before.items():
            signal.signal(number, handler if handler is not None else signal.SIG_DFL)
        self._raised.set()
        if self._theirs is not None:
            self._theirs.close()  # the thread reads the end, and closes its side

    def interrupt(self, why: str) -> None:
        """Another thread's word: what the main thread runs must end."""
        self._why = self._why or why
        if self._listens and hasattr(signal, "pthread_kill"):
            signal.pthread_kill(self._main, signal.SIGTERM)

    def go_on(self) -> None:
        """What was interrupted has been dealt with, and the next signal raises again."""
        self._heard = 0
        self._raised.clear()

    def hold(self) -> "_Held":
        """What must not be cut in two: a signal that comes meanwhile is heard, and raises nothing."""
        return _Held(self)

    def raise_held(self) -> None:
        """Raises for a signal that arrived during :meth:`hold`. For a command that has more to do afterwards."""
        if self._heard:
            raise Interrupted(self._signal, f"stopped by {signal.Signals(self._signal).name}")

    def _hear(self, number: int, _: Optional[FrameType]) -> None:
        why, self._why = self._why, ""
        self._raised.set()
        if why and self._holding:
            return  # what was to end has ended
        self._heard, self._signal = self._heard + 1, number
        if (self._heard == 1 and not self._holding) or self._heard > 2:
            raise Interrupted(0 if why else number, why or f"stopped by {signal.Signals(number).name}")

    def _watch(self, ours: socket.socket) -> None:
        with ours:
            while ours.recv(64):
                while not self._raised.wait(PATIENCE_SECONDS):
                    try:
                        self._cancel()
                    except Exception:  # a connection that is just being closed
                        pass


class _Held:
    def __init__(self, interrupts: Interrupts) -> None:
        self._interrupts = interrupts

    def __enter__(self) -> None:
        self._interrupts._holding += 1

    def __exit__(self, *_: object) -> None:
        self._interrupts._holding -= 1
