"""A tenant's fence. A process takes it, and only then reads the lead, so one that was frozen cannot act on what it read before."""

from contextlib import contextmanager, suppress
from typing import Callable, Iterator, Optional

from django.db import transaction

from ..daemon.plan import UP, Step
from ..daemon.round_state import Claim
from ..database.applier_wait import Patience
from ..database.backends import Postgres
from ..database.fence import Busy, Changed, Prerequisite, Target
from ..database.heartbeat import beating
from ..errors import SyzygyError
from .lead import Lead
from .schemas import History, Tenant


class TenantTarget(Target):
    """Use it while the connection is in the tenant's schema. Processes take turns; a round's claim stays in the lead."""

    def __init__(self, lead: Lead, tenant: Tenant, say: Callable[[str], None]) -> None:
        db = Postgres(lead.connection, tenant.application(lead.rounds.application))
        db.lease = lead.db.lease
        super().__init__(db, lead.name, lead.names, lambda blocked: say(blocked.note), lead.patience)
        self._lead, self._tenant, self._claim = lead, tenant, lead.applier.claim
        self.ahead: History = frozenset()  # as in Goal

    def enter(self, step: Step, claim: Optional[Claim], prerequisite: Prerequisite, who: str, fake: bool = False) -> Claim:
        held = super().enter(step, claim, prerequisite, who, fake)
        own, replaced = self._names(step.id)
        last = (replaced or (own,))[-1]
        if last not in self.ahead and self._lead.has(last) != (step.direction == UP):
            raise Changed(f"{step.id} has been {'reverted' if step.direction == UP else 'applied'} in the public schema")
        return held

    def _hold(self, claim: Optional[Claim]) -> Claim:
        held = super()._hold(claim)
        if self._db.execute("select pg_catalog.current_schema()")[0][0] != self._tenant.schema:  # names would resolve in the public schema
            raise SyzygyError("its schema no longer exists, or this role may not use it")
        self._lead.require_claim()
        return held

    def take_step_lock(self, patience: Optional[Patience] = None) -> None:
        """A round also takes the lead's, so that the next applier waits for this one, or terminates it."""
        if self._claim:
            self._lead.target.take_step_lock(patience)
            self._lead.db.show_election(lasting=True)
        super().take_step_lock(patience)

    def release_step_lock(self) -> None:
        if self._claim:
            self._lead.target.release_step_lock()
        super().release_step_lock()

    @contextmanager
    def at_rest(self) -> Iterator[None]:
        """A transaction during which no migration runs in the tenant. It changes no timeout, so it may be part of a request's."""
        wait = self.wait(f"the migration that another process runs in tenant {self._tenant}", self._lead.brief_patience)
        while True:
            with suppress(Busy), transaction.atomic(using=self._db.connection.alias):
                self._hold(None)
                if not self._db.step_lock_free(exclusive=True):
                    raise Busy
                yield
                return
            wait.pause()

    @contextmanager
    def alone(self) -> Iterator[None]:
        """Keeps other callers waiting, without a transaction. A pooler cannot hold the lock."""
        if self.fences_outside():
            yield
            return
        self._db.read_settings()
        with self.at_rest():
            self._db.execute(f"select {self._lead.db.idle_limit()}")
            self.take_step_lock()
        try:
            with beating(self._db, self._db.lease):
                yield
        finally:
            self.release_step_lock()
