"""Why tenants are not migrated."""

from ..applying.tenant_failures import TenantsFailed
from ..daemon.round_rules import EXIT_GATE, EXIT_PLAN
from ..errors import SyzygyError

__all__ = ["Paused", "ReleaseTooOld", "TenantsFailed"]


class ReleaseTooOld(SyzygyError):
    """A new tenant needs a migration of a later release. Saving it has left nothing behind."""

    code = EXIT_PLAN


class Paused(SyzygyError):
    code = EXIT_GATE

    def __init__(self, step: str) -> None:
        super().__init__(f"the release gate is paused, so some tenants still lack {step}. Resume the gate, then rerun this command")
