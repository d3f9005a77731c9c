"""Interrupts the main thread promptly on SIGTERM or SIGINT.

This also works as PID 1 of a container, where SIGTERM has no default action, and during a statement, where a C driver delays Python's
handlers.
"""

import signal
import socket
import threading
from contextlib import contextmanager
from types import FrameType
from typing import Any, Callable, Dict, Iterator, Optional

LISTENED = ("SIGTERM", "SIGINT")
PATIENCE_SECONDS = 0.5  # how long the main thread has to handle a signal before its statement is cancelled


class Interrupted(KeyboardInterrupt):
    """`signal` is 0 if another thread requested the interruption. On a KeyboardInterrupt, psycopg cancels the running statement."""

    def __init__(self, number: int, why: str) -> None:
        self.signal = number
        self.why = why
        super().__init__(why)


@contextmanager
def unmasked() -> Iterator[None]:
    """Raises an interruption that another error has replaced. Django's cleanup fails in that way after an interrupted COMMIT."""
    try:
        yield
    except Exception as error:
        cause = error.__context__
        while cause is not None and not isinstance(cause, Interrupted):
            cause = cause.__context__
        if cause is None:
            raise
        raise Interrupted(cause.signal, cause.why) from None


class Interrupts:
    """A context manager that handles the signals. A background thread calls `cancel` to stop a statement that blocks the main thread.

    The first signal raises :class:`Interrupted` in the main thread. The second is ignored so that the cleanup can finish, and the third
    raises again. Outside the main thread, no handler is installed.
    """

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
            if signal.getsignal(number) is not signal.SIG_IGN:  # a signal that the parent process ignores stays ignored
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
            self._theirs.close()  # the background thread sees end of file, and closes its socket

    def interrupt(self, why: str) -> None:
        """Interrupts the main thread. Called by another thread."""
        self._why = self._why or why
        if self._listens and hasattr(signal, "pthread_kill"):
            signal.pthread_kill(self._main, signal.SIGTERM)

    def go_on(self) -> None:
        """Call after handling an interruption, so that the next signal raises again."""
        self._heard = 0
        self._raised.clear()

    def hold(self) -> "_Held":
        """A context manager for a critical section, in which a signal is recorded instead of raised."""
        return _Held(self)

    def raise_held(self) -> None:
        """Raises for a signal that arrived during :meth:`hold`. For a command that has more to do afterwards."""
        if self._heard:
            raise Interrupted(self._signal, f"stopped by {signal.Signals(self._signal).name}")

    def _hear(self, number: int, _: Optional[FrameType]) -> None:
        why, self._why = self._why, ""
        self._raised.set()
        if why and self._holding:
            return  # the run that was to be stopped has already ended
        self._heard, self._signal = self._heard + 1, number
        if (self._heard == 1 and not self._holding) or self._heard > 2:
            raise Interrupted(0 if why else number, why or f"stopped by {signal.Signals(number).name}")

    def _watch(self, ours: socket.socket) -> None:
        with ours:
            while ours.recv(64):
                while not self._raised.wait(PATIENCE_SECONDS):
                    try:
                        self._cancel()
                    except Exception:  # the connection may be closing
                        pass


class _Held:
    def __init__(self, interrupts: Interrupts) -> None:
        self._interrupts = interrupts

    def __enter__(self) -> None:
        self._interrupts._holding += 1

    def __exit__(self, *_: object) -> None:
        self._interrupts._holding -= 1
