"""Runs a function before SIGTERM kills a process that has no handler of its own for it. ``atexit`` does not run then."""

import os
import signal
import socket
import threading
import time
from typing import Any, Callable

HANDLER_SECONDS = 0.5  # how long the main thread has to run the handler, which a C driver delays until its statement ends
POLL_SECONDS = 0.1  # between two looks for another handler


def before_termination(last_words: Callable[[], None]) -> None:
    """Has no effect if SIGTERM has a handler, or gets one later. Any thread may call `last_words`. A forked child is not affected."""
    is_main = threading.current_thread() is threading.main_thread()
    if is_main and os.name == "posix" and signal.getsignal(signal.SIGTERM) is signal.SIG_DFL:
        _Termination(last_words).install()


class _Termination:
    def __init__(self, last_words: Callable[[], None]) -> None:
        self._last_words = last_words
        self._ending = threading.RLock()  # never released, because the process ends
        self._reader, self._writer = socket.socketpair()
        self._forking = threading.local()

    def install(self) -> None:
        self._writer.setblocking(False)
        signal.signal(signal.SIGTERM, self._hear)
        _replace_wakeup(-1, self._writer.fileno())
        os.register_at_fork(before=self._block, after_in_parent=self._unblock, after_in_child=self._uninstall)
        threading.Thread(target=self._watch, name="syzygy termination", daemon=True).start()

    def _block(self) -> None:
        """Until the child has removed the wakeup descriptor, its SIGTERM would reach the parent's thread."""
        self._forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])

    def _unblock(self) -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, self._forking.mask)

    def _uninstall(self) -> None:
        if self._is_handler():
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
        _replace_wakeup(self._writer.fileno(), -1)
        self._writer.close()
        self._reader.close()
        self._unblock()

    def _is_handler(self) -> bool:
        return signal.getsignal(signal.SIGTERM) == self._hear

    def _hear(self, *_: Any) -> None:
        if not self._is_handler():  # a worker's own handler calls the one before it, and expects to continue
            return
        self._ending.acquire()
        self._last_words()
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        signal.raise_signal(signal.SIGTERM)
        os._exit(128 + signal.SIGTERM)  # PID 1 ignores the signal

    def _watch(self) -> None:
        """Ends the process if the main thread does not. It returns once it sees another handler: that one may restore ours when it
        gets the signal, which would then seem to be ours."""
        self._reader.settimeout(POLL_SECONDS)
        while self._is_handler():
            try:
                signals = self._reader.recv(64)
            except socket.timeout:
                continue
            if signal.SIGTERM in signals and self._is_handler():
                time.sleep(HANDLER_SECONDS)
                self._ending.acquire()
                self._last_words()
                os._exit(128 + signal.SIGTERM)


def _replace_wakeup(old: int, new: int) -> None:
    """Leaves any other descriptor, such as that of an event loop."""
    found = signal.set_wakeup_fd(new, warn_on_full_buffer=False)
    if found != old:
        signal.set_wakeup_fd(found)
