"""How many tenants are behind: for ``syzygy status``, the dashboard and ``--output json``."""

import socket
import threading
from contextlib import suppress
from typing import NamedTuple, Optional, Tuple

from ..applying.tenant_failures import NAMES_MAX
from ..daemon.http_client import Daemon, Message, Trouble, segment
from ..daemon.progress import LOCK_WAIT, Progress
from ..errors import SyzygyError
from ..settings import Settings

PRE_DEPLOY_WORK, POST_DEPLOY_WORK, REVERT_WORK = "WORK_PRE_DEPLOY", "WORK_POST_DEPLOY", "WORK_REVERT"
REPORT_SECONDS = 2.0
UNCHANGED_REPORTS = 10  # that are skipped in a row; the daemon takes a long silence for the end of the process


class Counts(NamedTuple):
    total: int = 0
    behind: int = 0  # includes the failed
    failed: Tuple[str, ...] = ()
    step: str = ""
    work: str = ""
    wait: Optional[Message] = None  # the fields that describe a tenant's lock wait

    def to_json(self) -> Message:
        return {"total": self.total, "behind": self.behind, "failed": len(self.failed)}


class Status:
    """A thread of its own reports the latest counts. Errors are ignored, because the counts are only displayed."""

    def __init__(self, link: Settings, target: str) -> None:
        self._link, self._path = link, f"/v1/targets/{segment(target)}/activity"
        self._ended = threading.Event()
        self._thread: Optional[threading.Thread] = None
        self.counts = Counts()

    def update(self, counts: Counts) -> None:
        self.counts = counts
        if self._thread is None and self._link.party:
            self._thread = threading.Thread(target=self._report, name="syzygy tenants", daemon=True)
            self._thread.start()

    def show(self, tenant: str, progress: Progress) -> None:
        """Reports the beginning or the end of a lock wait, for a run that has no round to report it to."""
        blocker = {"blocker": {"pid": progress.blocker_pid, "holder": progress.blocker}} if progress.blocker else {}
        self.counts = self.counts._replace(wait={"waitingTenant": tenant, **blocker} if progress.kind == LOCK_WAIT else None)

    def close(self) -> None:
        self._ended.set()
        if self._thread:
            self._thread.join(2 * REPORT_SECONDS)

    def _report(self) -> None:
        sent, skipped = None, 0
        while True:
            has_ended, counts = self._ended.is_set(), self.counts
            skipped += 1
            is_idle = sent is None and not counts.behind  # its last report is enough
            if has_ended or (not is_idle and (counts != sent or skipped > UNCHANGED_REPORTS)):
                sent, skipped = counts, 0
                self._send(counts, has_ended)
            if has_ended:
                return
            self._ended.wait(REPORT_SECONDS)

    def _send(self, counts: Counts, has_ended: bool) -> None:
        tenants = {**counts.to_json(), "failedNames": counts.failed[:NAMES_MAX], "step": counts.step, "django": True, "ended": has_ended}
        if counts.work:
            tenants["work"] = counts.work
        body = {"party": self._link.party, "host": socket.gethostname(), "tenants": {**tenants, **(counts.wait or {})}}
        with suppress(Trouble, SyzygyError):
            Daemon(self._link).ask(self._path, body, patience=REPORT_SECONDS)
