"""The form of a migration with ForEachRow. It is repeated from its start after an interruption, which only such operations tolerate."""

from typing import Any, List

from ..daemon.round_rules import EXIT_PLAN
from ..errors import SyzygyError

FORM = "Put ForEachRow into a migration that has atomic = False, one stage, and no other kind of operation."


class LoopRefused(SyzygyError):
    code = EXIT_PLAN


def is_loop(operation: Any) -> bool:
    return bool(getattr(operation, "loops_over_rows", False))


def loops_in(operations: List[Any]) -> List[Any]:
    """Including those in a SeparateDatabaseAndState."""
    loops = []
    for operation in operations:
        loops += [operation] if is_loop(operation) else loops_in(getattr(operation, "database_operations", []))
    return loops


def is_resumable(migration: Any) -> bool:
    return bool(loops_in(migration.operations)) and not _fault(migration)


def why_malformed(migration: Any) -> str:
    """Continues "the migration ...". A squashed migration is for new databases, and may have any form."""
    return _fault(migration) if loops_in(migration.operations) and not migration.replaces else ""


def require_form(migration: Any) -> None:
    if why := why_malformed(migration):
        raise LoopRefused(f"{migration} {why}\nhint: {FORM}")


def _fault(migration: Any) -> str:
    for operation in migration.operations:
        kind = type(operation).__name__
        if not is_loop(operation) and kind != "IgnoreMigration":
            return f"has both ForEachRow and {kind}, which would run again when the loop resumes"
    return "has ForEachRow without atomic = False, so its rows would stay locked until the end" if migration.atomic else ""
