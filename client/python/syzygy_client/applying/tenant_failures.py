"""The error of a step that has failed in some tenants."""

from typing import Mapping, Sequence

from django.db import DatabaseError

from ..analysis.python.functions import place_in_migration
from ..database.backends import state_of
from ..errors import SyzygyError

NAMES_MAX = 20  # of tenants in one message


class TenantsFailed(SyzygyError):
    """All other tenants have been tried. The exit code is that of the first failure. `withholds`: omit texts that may quote a row."""

    def __init__(self, work: str, failures: Mapping[str, BaseException], total: int, withholds: bool) -> None:
        self.first = next(iter(failures.values()))
        self.code = getattr(self.first, "returncode", 1)
        self.summary = f"{work} failed in {len(failures)} of {counted(total)}: {named(list(failures))}"
        details = [f"tenant {name}: {_described(error, withholds)}" for name, error in list(failures.items())[:NAMES_MAX]]
        hint = f"hint: No later migration has run. Repair {named(list(failures))}, then rerun this command."
        super().__init__("\n".join([self.summary, *details, hint]))


def counted(tenants: int) -> str:
    return f"{tenants:,} tenant{'s' * (tenants != 1)}"


def named(names: Sequence[str]) -> str:
    return ", ".join(names[:NAMES_MAX]) + (f" and {len(names) - NAMES_MAX} more" if names[NAMES_MAX:] else "")


def _described(error: BaseException, withholds: bool) -> str:
    if isinstance(error, SyzygyError):
        return str(error)
    state, place = state_of(error), place_in_migration(error)
    kind = f"{type(error).__name__}{state and f' (SQLSTATE {state})'}{place and f' at {place}'}"
    if withholds:
        return kind
    detail = getattr(getattr(error.__cause__, "diag", None), "message_detail", None) if isinstance(error, DatabaseError) else None
    return f"{kind}: " + str(error).replace(f"\nDETAIL:  {detail}", "").strip()  # the server's detail quotes the row
