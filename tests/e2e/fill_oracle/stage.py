"""Runs one stage beside writers, each of which keeps its transaction open until the applier waits for it.

The query of --pause-when waits for an advisory lock, which stops each backfill after it has measured the table and before its first batch.
Rows then move beyond the last page that it knows, and autovacuum visits the table. When the backfill first waits for a writer, more rows
move to pages that it has passed.
"""

import os
import signal
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from ..support import autovacuum
from ..support.processes import BOUND, Process
from .application import Application, Code, Connection
from .kinds import Row

_PAUSE_WHEN = "SELECT pg_advisory_xact_lock_shared(1) IS NULL"
_BLOCKERS = "SELECT unnest(pg_blocking_pids(pid)) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'"
_POLL_SECONDS = 0.005  # a batch waits 20 ms for a row before it retries
_MOVED_ROWS = 24
_MOVES = 60  # of each row in one transaction, which adds more pages than the last batch can reach beyond the table's end


@dataclass
class Conflicts:
    """What the writers have forced."""

    backfills: int = 0
    waits: int = 0
    moved_ahead: int = 0
    moved_back: int = 0


class Stage:
    def __init__(self, application: Application, code: Code, connect: Callable[[], Connection], conflicts: Conflicts) -> None:
        self._application, self._code, self._connect, self._conflicts = application, code, connect, conflicts
        self._stack = ExitStack()
        self._control = self._stack.enter_context(connect())
        self._writers: dict[int, Connection] = {}  # by process ID; each has an open transaction
        self._held_again: dict[int, list[Row]] = {}  # the rows that a writer locks once more after its first commit
        self.backfills: set[int] = set()  # for each, the number of steps before it
        self._moves_back = False

    def run(self, root: Path, *flags: str) -> None:
        with self._stack:
            self._control.execute("SELECT pg_advisory_lock(1)")
            self._hold(self._each_write())
            command = ["env", "--chdir", str(root), os.environ["SYZYGY"], "migrate", "--local", "--pause-when", _PAUSE_WHEN, *flags]
            applier = Process([*command, "--lock-timeout", "200ms"], str(root / "migrate.log"))
            self._stack.callback(applier.stop, signal.SIGKILL)
            self._follow(applier)
            assert applier.wait() == 0, f"migrate {flags[0]} exits {applier.wait()}\n{applier.output()}"
            self._commit(*self._writers)

    def _follow(self, applier: Process) -> None:
        deadline, earlier = time.monotonic() + 3 * BOUND, (0, 0)
        while applier.running():
            blockers = {pid for (pid,) in self._control.execute(_BLOCKERS)}
            output = applier.output()
            assert time.monotonic() < deadline, f"the stage does not end\n{output}"
            # The applier waits for a table outside the lock queue, where only its output shows it.
            steps, table_waits = output.count("syzygy: applied "), output.count("no queries are blocked")
            if (steps, table_waits) != earlier:
                earlier = (steps, table_waits)
                self._commit(*self._writers)
            if self._control.info.backend_pid in blockers:
                self._on_pause(steps)
            elif awaited := blockers & self._writers.keys():
                self._on_wait(awaited)
            time.sleep(_POLL_SECONDS)

    def _on_pause(self, steps: int) -> None:
        if steps not in self.backfills:
            self.backfills.add(steps)
            self._conflicts.backfills += 1
            self._control.execute(self._each_write())
            self._hold(self._each_write())
            for row in self._application.take(3):
                self._hold(self._application.update(self._code, row))
            self._move_and_hold(_MOVES)
            self._moves_back = True
            vacuumed = autovacuum.vacuumed(self._control)
            assert any(table.startswith("items") for table in vacuumed), f"autovacuum has visited only {vacuumed}"
        self._control.execute("SELECT pg_advisory_unlock(1); SELECT pg_advisory_lock(1)")

    def _on_wait(self, awaited: set[int]) -> None:
        if self._moves_back:  # the writers stay open, because by the end of this the applier may have stopped waiting
            self._moves_back = False
            self._control.execute("VACUUM (TRUNCATE false, INDEX_CLEANUP on) items")
            self._move_and_hold(1)
        else:
            self._conflicts.waits += len(awaited)
            for pid in awaited:
                if rows := self._held_again.pop(pid, None):  # so that the applier's next statement finds only locked rows
                    self._writers[pid].execute(f"COMMIT; BEGIN; {self._application.visit(self._code, *rows)}")
                else:
                    self._commit(pid)

    def _each_write(self) -> str:
        application = self._application
        changes = (change(self._code, *application.take(1)) for change in (application.update, application.visit, application.delete))
        return "; ".join([application.insert(self._code), *changes])

    def _move_and_hold(self, moves: int) -> None:
        """One writer holds all the rows, so that a statement which finds them by position changes none."""
        rows = self._application.take_from_one_partition(_MOVED_ROWS)
        before = self._pages_of(rows)
        self._control.execute("; ".join(self._application.visit(self._code, *rows) for _ in range(moves)))
        for id, page in self._pages_of(rows).items():
            self._conflicts.moved_ahead += page > before[id]
            self._conflicts.moved_back += page < before[id]
        writer = self._hold(self._application.visit(self._code, *rows))
        self._held_again[writer] = rows

    def _pages_of(self, rows: list[Row]) -> dict[int, float]:
        query = "SELECT id, (ctid::text::point)[0] FROM items WHERE id = ANY (%s)"
        return dict(self._control.execute(query, [[row.id for row in rows]]).fetchall())

    def _hold(self, sql: str) -> int:
        writer = self._stack.enter_context(self._connect())
        writer.execute(f"BEGIN; {sql}")
        self._writers[writer.info.backend_pid] = writer
        return writer.info.backend_pid

    def _commit(self, *pids: int) -> None:
        for pid in pids:
            self._writers.pop(pid).execute("COMMIT")
