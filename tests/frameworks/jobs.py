"""The parts of a run. Each has its own PostgreSQL server, so they can run in separate processes."""

import logging
import re
import textwrap
from collections import deque
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass

from tests.e2e.support.postgres import Postgres
from tests.e2e.support.tools import InstallError

from . import planted
from .cell import Cell
from .changes import CHANGES
from .checkout import Failed
from .limits import limit_of
from .projects import PROJECTS
from .results import Result
from .trial import Trial

_PROBLEMS_SHOWN = 5


@dataclass(frozen=True)
class Job:
    framework: str
    mode: str
    changes: Sequence[str]  # empty for all
    seed: int
    is_verbose: bool

    def run(self) -> Result | None:
        """None after an error, which must not discard the work of the other jobs."""
        logging.basicConfig(level=logging.INFO if self.is_verbose else logging.WARNING, format="%(message)s")
        try:
            with closing(Postgres()) as server:
                return self._plant_all(server) if self.mode == "planted" else self._ship_all(server)
        except (Failed, InstallError) as failure:
            print(f"error: could not set up {self.framework}: {failure}", flush=True)
        except Exception:
            logging.exception("error: the suite itself failed with %s", self.framework)
        return None

    def failure(self, result: Result | None) -> str:
        """Empty if the result is as it should be."""
        if result is None:
            return "the run did not finish"
        cells = result["cells"].values()
        if self.mode == "planted":
            return "" if all(cell["noticed"] for cell in cells) else "a planted fault went unnoticed"
        if self.mode == "control":
            return "" if self.changes or any(cell["failed"] for cell in cells) else "no request failed, so the application proves nothing"
        return "" if all(cell["passed"] or cell["limit"] for cell in cells) else "a change failed"

    def _ship_all(self, server: Postgres) -> Result:
        """Starts from the first release again after a change that has done lasting damage."""
        with_syzygy = self.mode == "syzygy"
        remaining = deque(change for change in CHANGES if change.runs_in(self.framework, with_syzygy) and self._includes(change.name))
        versions, cells = {}, {}
        while remaining:
            with closing(Trial(PROJECTS[self.framework], server, with_syzygy, self.seed, planted.Sabotage())) as trial:
                versions = trial.versions
                while remaining and not trial.is_broken:
                    change = remaining.popleft()
                    cell = trial.ship(change, is_last=not remaining)
                    limit = limit_of(self.framework, change.name, cell) if with_syzygy else ""
                    verdict = "fails" if cell.problems else "passes"
                    self._print(change.name, "limit" if limit else verdict, cell, in_full=with_syzygy and not limit)
                    cells[change.name] = {**cell.summary(), "limit": limit}
        return {**versions, "cells": cells}

    def _plant_all(self, server: Postgres) -> Result:
        changes = {change.name: change for change in CHANGES}
        cells = {}
        for fault in (fault for fault in planted.FAULTS if self._includes(fault.change)):
            with closing(Trial(PROJECTS[self.framework], server, True, self.seed, fault.sabotage)) as trial:
                cell = trial.ship(changes[fault.change], is_last=False)
            is_noticed = any(re.search(fault.symptom, problem) for problem in cell.problems)
            self._print(fault.name, "noticed" if is_noticed else "missed", cell, in_full=not is_noticed)
            cells[fault.name] = {**cell.summary(), "noticed": is_noticed}
        return {"cells": cells}

    def _includes(self, change: str) -> bool:
        return not self.changes or change in self.changes

    def _print(self, name: str, verdict: str, cell: Cell, in_full: bool) -> None:
        label = f"{self.framework} {self.mode} {name}"
        counts = "{requests} requests, {failed} failed, {writes} writes, {lost} lost, {wrong} wrong, {mistyped} mistyped"
        lines = [f"{label:<34} {verdict:<7} {'; '.join([counts.format(**cell.summary()), *cell.detours, *cell.answers])}"]
        for problem in cell.problems[: _PROBLEMS_SHOWN if in_full else 1]:
            lines.append(textwrap.indent(problem if in_full else textwrap.shorten(problem, 200), "    "))
        print("\n".join(lines), flush=True)
