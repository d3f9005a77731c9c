"""The names of 0.6.0 that the package no longer uses."""

import threading
from typing import AbstractSet, Any, Callable, Iterator, List, Optional, Sequence, Tuple

from ..analysis.sql.table_locks import TableLock, upgrades

BEATS_PER_LEASE = 4
BRIEF_SHARE = 0.1
MISSED_ROWS = "A pre-deploy fill misses the rows that old code writes afterwards, which get the default."  # 0.6.0 added unsafe advice


def upgraded_tables(held: AbstractSet[TableLock], wanted: Sequence[TableLock]) -> List[str]:
    """The tables that are locked against writes, and are now to be locked against reads too."""
    return sorted({lock.name for lock in upgrades(held, wanted)})


def misordered(inference: Any, release: AbstractSet[Tuple[str, str]]) -> Iterator[Tuple[Tuple[str, str], Tuple[str, str]]]:
    """The pre-deploy migrations of a release that wait for a post-deploy one of it, each with that one."""
    from ..applying.pre_deploy import foresee  # the other names work without Django

    return iter(foresee(inference, release).blocked.items())


def allowing_both(old: Any, new: Any) -> Any:
    """The new CHECK, loosened to accept what the old one accepts."""
    from ..analysis.stage.conditions import Condition, accepting_either
    from ..analysis.stage.constraints import condition_of

    return accepting_either([Condition(condition_of(old), frozenset())], [Condition(condition_of(new), frozenset())], new.name)


def is_tighter(old: Any, new: Any) -> bool:
    """Whether the new CHECK is known to accept nothing that the old one rejects."""
    from ..analysis.stage.constraints import condition_of, implies

    return implies(condition_of(new), condition_of(old))


class Heartbeat:
    """Calls `beat` every `interval` seconds between `with` and its end, but never while another thread holds :attr:`quiet`."""

    def __init__(self, beat: Optional[Callable[[], None]], interval: float) -> None:
        self._beat, self._interval = beat, interval
        self._stopped = threading.Event()
        self.quiet = threading.RLock()

    def __enter__(self) -> "Heartbeat":
        if self._beat is not None:
            threading.Thread(target=self._run, args=(self._beat,), name="syzygy heartbeat", daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        with self.quiet:  # waits for a beat in progress
            pass

    def _run(self, beat: Callable[[], None]) -> None:
        while not self._stopped.wait(self._interval):
            with self.quiet:
                if not self._stopped.is_set():
                    beat()
