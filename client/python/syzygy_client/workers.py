"""Finds the ``manage.py`` commands that keep running, as the workers of most task queues do, so that they report their release.

A command counts once it has run for DELAY_SECONDS, whether or not it has used the database: an idle worker may have no connection. Shorter
commands never reach the daemon, so they cannot leave a silent instance.
"""

import atexit
import os
import threading
import time
from contextlib import contextmanager, nullcontext
from typing import Any, Callable, Iterator, Mapping, Optional

from django.core.management.base import BaseCommand

from .base.termination import before_termination
from .daemon import presence

DELAY_SECONDS = 5.0

# By module name, also of a base class. A pipeline runs these from a release that is not deployed, or they serve development.
_UNREPORTED = frozenset(
    "check collectstatic compilemessages dbshell lintmigrations makemessages makemigrations migrate migrate_schemas optimizemigration "
    "runserver runserver_plus showmigrations sqlmigrate squashmigrations syzygylint syzygyrebind syzygyresolve syzygysplit test "
    "testserver".split()
)


def watch(begin: Callable[[str], None]) -> None:
    """`begin` starts the report, and gets the name of the command. Another thread calls it."""
    original = BaseCommand.execute
    countdown: Optional[_Countdown] = None

    def execute(command: BaseCommand, *args: Any, **options: Any) -> Any:
        nonlocal countdown
        is_reported = _is_reported(command, options)
        if countdown is None and is_reported and command._called_from_command_line:
            countdown = _Countdown(lambda: begin(f"manage.py {type(command).__module__.rpartition('.')[2]}"))
            atexit.register(countdown.leave)  # a report must not begin once its own handler could no longer run
            before_termination(countdown.leave)
        # A project's own deployment command must not pass for an instance while it waits in migrate.
        with countdown.suspended() if countdown and not is_reported else nullcontext():
            return original(command, *args, **options)

    BaseCommand.execute = execute


def _is_reported(command: BaseCommand, options: Mapping[str, Any]) -> bool:
    names = {base.__module__.rpartition(".")[2] for base in type(command).__mro__}
    is_prompt = any(name.startswith("shell") for name in names) and not options.get("command") and os.isatty(0)
    return bool(getattr(command, "reports_release", names.isdisjoint(_UNREPORTED) and not is_prompt))


class _Countdown:
    """Calls `begin` once, after the delay. A forked child continues the countdown, in case it outlives its parent."""

    def __init__(self, begin: Callable[[], None]) -> None:
        self._begin, self._is_over = begin, False
        self._due, self._suspensions = time.monotonic() + DELAY_SECONDS, 0
        self._lock = threading.RLock()  # prevents a fork or an exit while the report begins
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(
                before=lambda: self._lock.acquire(), after_in_parent=lambda: self._lock.release(), after_in_child=self._forked
            )
        self._start()

    @contextmanager
    def suspended(self) -> Iterator[None]:
        """The delay starts again afterwards."""
        with self._lock:
            self._suspensions += 1
        try:
            yield
        finally:
            with self._lock:
                self._due, self._suspensions = time.monotonic() + DELAY_SECONDS, self._suspensions - 1

    def leave(self) -> None:
        with self._lock:
            self._is_over = True
            presence.leave()

    def _forked(self) -> None:
        self._lock = threading.RLock()
        if not self._is_over:
            self._start()

    def _start(self) -> None:
        threading.Thread(target=self._run, name="syzygy command", daemon=True).start()

    def _run(self) -> None:
        while not self._is_over:
            time.sleep(DELAY_SECONDS if self._suspensions else max(self._due - time.monotonic(), 0.0))
            with self._lock:
                if not (self._is_over or self._suspensions) and time.monotonic() >= self._due:
                    self._is_over = True
                    self._begin()
