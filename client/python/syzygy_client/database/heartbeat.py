"""A thread that shows the server that this process is alive while its Python code computes.

A frozen process sends nothing. The server then ends its transaction, and another applier can tell that its session is lost.
"""

import threading
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import Callable, Iterator

from ..base.patching import replaced
from .backends import LEASE_SECONDS, Database

BEATS_PER_LIMIT = 4


@contextmanager
def beating(db: Database, limit: float) -> Iterator[None]:
    """`limit`: the seconds for which the session may be idle."""
    beat, stopped = db.heartbeat(), threading.Event()
    if beat is None:
        yield
        return

    def run(beat: Callable[[], None]) -> None:
        while not stopped.wait(min(limit, LEASE_SECONDS) / BEATS_PER_LIMIT):
            with db.quiet:
                if not stopped.is_set():
                    beat()

    def quietly(call: Callable[[], None]) -> None:
        with db.quiet:
            call()

    with ExitStack() as stack:
        for name in ("commit", "rollback", "close"):  # a beat just after one of these would begin another transaction
            stack.enter_context(replaced(db.connection, name, partial(quietly, getattr(db.connection, name))))
        stack.callback(quietly, stopped.set)
        threading.Thread(target=run, args=(beat,), name="syzygy heartbeat", daemon=True).start()
        yield
