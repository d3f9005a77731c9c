"""What the applier is doing, as values. The daemon acts on the typed fields of ``StepProgress``, and displays the coded note."""

from dataclasses import dataclass
from typing import Any, Callable, ContextManager, Optional

from ..base.patching import replaced
from .http_client import Message

RUNNING = "KIND_RUNNING"
LOCK_WAIT = "KIND_LOCK_WAIT"
RECONNECTING = "KIND_RECONNECTING"
_LISTENERS = "syzygy_listeners"  # an attribute of a migration while it runs
LONG_WAIT_SECONDS = 10.0  # the daemon asks for an operator once a lock wait is reported to have lasted this long


@dataclass(frozen=True)
class Progress:
    """The fields from `blocker_pid` to `waited` belong to LOCK_WAIT. Times are in seconds."""

    note: str = ""
    kind: str = RUNNING
    blocker_pid: int = 0  # 0: not visible, or not to be terminated
    blocker: str = ""
    attempt: int = 0  # attempts that have timed out
    retry_in: float = 0.0
    waited: float = 0.0
    coded_note: Optional[Message] = None

    def to_json(self) -> Message:
        fields: Message = {"note": self.note, "kind": self.kind}
        if self.coded_note:
            fields["codedNote"] = self.coded_note
        if self.blocker:
            fields["blocker"] = {"pid": self.blocker_pid, "holder": self.blocker}
        if self.attempt:
            fields["attempt"] = self.attempt
        if self.retry_in:
            fields["retryIn"] = f"{self.retry_in:.3f}s"
        if self.waited:
            fields["waited"] = f"{self.waited:.3f}s"
        return fields


def listening(migration: Any, listener: Callable[[Progress], None]) -> ContextManager[None]:
    """Meanwhile, `listener` gets what the migration's operations announce."""
    return replaced(migration, _LISTENERS, (*getattr(migration, _LISTENERS, ()), listener))


def announce(migration: Any, progress: Progress) -> None:
    for listener in getattr(migration, _LISTENERS, ()):
        listener(progress)
