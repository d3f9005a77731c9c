"""Visits the tenants one by one. All are tried, and then the failures are raised together."""

import time
from typing import Callable, Dict, List, Sequence

from ..applying.tenant_failures import TenantsFailed, counted
from ..daemon.progress import Progress
from ..database.fence import FencedOut
from ..errors import Unavailable
from .errors import Paused
from .files import Goal
from .lead import Lead
from .schemas import Tenant, histories, is_deleted
from .signals import Signals
from .status import REVERT_WORK, Counts, Status
from .visit import Visit

PROGRESS_SECONDS = 10.0
CATCHING_UP = "catching up with the public schema"


class Sweeper:
    def __init__(self, lead: Lead) -> None:
        self._lead = lead
        self.signals, self.status = Signals(lead), Status(lead.rounds.link, lead.name)

    def visit(self, tenant: Tenant) -> Visit:
        return Visit(self._lead, self.signals, tenant, status=self.status)

    def behind(self, tenants: Sequence[Tenant], goal: Goal) -> List[Tenant]:
        found = histories(self._lead.connection, tenants)
        unmet = {history for history in set(found.values()) if not goal.is_met_by(history)}
        return [tenant for tenant in tenants if found[tenant] in unmet]

    def reach(self, tenants: Sequence[Tenant], current_goal: Callable[[], Goal], step: str = "", work: str = "") -> None:
        """Raises :class:`TenantsFailed` or :class:`Paused`."""
        goal, status = current_goal(), self.status
        behind = self.behind(tenants, goal)
        if not behind:
            return
        status.update(Counts(len(tenants), len(behind), (), step, work))
        said_at = time.monotonic()

        def say() -> None:
            verb = "reverted" if work == REVERT_WORK else "applied" if step else "done"
            self._lead.say(f"{step or CATCHING_UP}: {verb} in {len(tenants) - status.counts.behind:,} of {counted(len(tenants))}")

        def migrate(visit: Visit) -> None:
            nonlocal said_at
            visit.reach(goal, current_goal)
            status.update(status.counts._replace(behind=status.counts.behind - 1))
            if time.monotonic() > said_at + PROGRESS_SECONDS:
                said_at = time.monotonic()
                say()

        def count_failure(name: str) -> None:
            status.update(status.counts._replace(failed=(*status.counts.failed, name)))

        try:
            self.each(behind, migrate, step or CATCHING_UP, len(tenants), count_failure)
        finally:
            say()

    def each(
        self,
        tenants: Sequence[Tenant],
        act: Callable[[Visit], None],
        work: str,
        total: int,
        on_failure: Callable[[str], None] = lambda _: None,
    ) -> None:
        failures: Dict[str, BaseException] = {}
        paused = None
        for tenant in tenants:
            try:
                act(self.visit(tenant))
            except (FencedOut, Unavailable):  # they concern the whole run
                raise
            except Paused as error:  # another tenant may lack only pre-deploy migrations
                paused = error
            except Exception as error:
                self._lead.target.wake()
                self._lead.require_claim()  # its successor may have terminated this session
                if not is_deleted(self._lead.connection, tenant):
                    failures[str(tenant)] = error
                    on_failure(str(tenant))
            finally:
                self.status.show(str(tenant), Progress())
        if failures:
            failed = TenantsFailed(work, failures, total, withholds=bool(self._lead.options.get("rehearse")))
            raise failed from failed.first
        if paused:
            raise paused
