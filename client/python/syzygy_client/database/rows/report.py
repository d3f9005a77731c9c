"""The progress of a loop. It gives counts and never a key, which is row data."""

import time
from contextlib import contextmanager
from typing import Any, Iterator

from ...daemon.coded_message import coded
from ...daemon.progress import Progress, announce
from ..backends import estimated_rows

REPORT_SECONDS = 5.0


class Reporter:
    def __init__(self, connection: Any, model: Any, migration: Any) -> None:
        self._connection, self._model, self._migration = connection, model, migration
        self._passed = self._estimate = 0
        self._reported_at = time.monotonic()

    @contextmanager
    def running(self, passed: int) -> Iterator[None]:
        self._passed, self._estimate = passed, self._estimated_rows()
        if passed:
            self._report(f"resuming after {self._rows}")
        try:
            yield
        except Exception:
            if self._passed and not self._connection.in_atomic_block:
                self._report(f"stopped after {self._rows}, whose changes are committed; the next run resumes there")
            raise
        self._report(f"finished {self._rows}")

    def advanced(self, passed: int) -> None:
        self._passed = passed
        if self._is_due:
            self._report(f"{self._rows} done" + (f" (about {self._percent} %)" if self._percent else ""))

    def waiting(self) -> None:
        if self._is_due:
            self._report(f"{self._rows} done; waiting for a lock that another transaction holds")

    @property
    def _is_due(self) -> bool:
        return time.monotonic() - self._reported_at >= REPORT_SECONDS

    @property
    def _rows(self) -> str:
        return f"{self._passed:,} row{'s' * (self._passed != 1)} of {self._model._meta.db_table}"

    @property
    def _percent(self) -> int:
        """0 if it is not known."""
        return 100 * self._passed // self._estimate if self._passed < self._estimate else 0

    def _report(self, note: str) -> None:
        self._reported_at = time.monotonic()
        announce(self._migration, Progress(note, coded_note=coded("STATEMENT_RUNNING", percent=self._percent or "")))

    def _estimated_rows(self) -> int:
        """A count could exceed the role's statement timeout."""
        if self._connection.vendor != "postgresql":
            return 0
        return estimated_rows(self._connection, self._connection.ops.quote_name(self._model._meta.db_table))
