"""What was changed without a copy, and why."""

import shlex
from typing import Dict, Iterable, List, NamedTuple, Sequence

from ...daemon.coded_message import coded
from ...daemon.http_client import printable
from ..dropped.config import KEEP_CHANGED, Config
from ..dropped.problems import NotKept, advice_to_raise_limit

LOCK, LIMIT, DISCARDED = "lock", "limit", "discarded"  # "gap cause"


class Gap(NamedTuple):
    reason: str
    table: str = ""  # empty if it concerns the whole migration
    cause: str = ""

    def stops(self, config: Config) -> bool:
        """One that waiting or a higher limit would close always does."""
        return self.cause in (LOCK, LIMIT) or (config.requires_changes and self.cause != DISCARDED)

    def __str__(self) -> str:
        return printable(f"not all changed rows{self.table and f' of {self.table}'} are kept: {self.reason}")

    def to_json(self) -> Dict[str, str]:
        return {name: value for name, value in self._asdict().items() if value}


OUTSIDE_TRANSACTION = Gap("the migration can change rows outside a transaction")
LOOSE_FILL = Gap("AlterField replaces NULLs with the default outside a transaction")
ENDED_TRANSACTION = Gap("the migration ends its transaction by itself")
SETS_ISOLATION = Gap("one script both sets the isolation level and changes rows")
CALLERS_TRANSACTION = Gap("migrate was called inside a transaction")
UNSEEN_WRITE = Gap("a transaction of the migration wrote rows before it could be watched")
ADDED_COLUMNS = Gap("the keeping triggers could not be extended to new columns")
PURGED = Gap("the copy was purged while the migration ran")

_REMEDIES = {
    OUTSIDE_TRANSACTION: "Change the rows in an atomic migration, or with ForEachRow.",
    LOOSE_FILL: "Move that AlterField into an atomic migration.",
    ENDED_TRANSACTION: "Change the rows in a migration that has no COMMIT or ROLLBACK.",
    SETS_ISOLATION: "Put SET TRANSACTION into a RunSQL of its own.",
}


def gaps_in(found: Iterable[Dict[str, str]]) -> List[Gap]:
    return [Gap(gap["reason"], gap.get("table", ""), gap.get("cause", "")) for gap in found]


def refusal(migration: str, gaps: Sequence[Gap], config: Config, is_halfway: bool = False) -> NotKept:
    causes = printable("; ".join(f"{gap.table}: {gap.reason}" if gap.table else gap.reason for gap in gaps))
    advice = _advice(gaps, config)
    if is_halfway:
        advice = f"It has atomic = False, so whatever it did before that has been committed; undo that before you rerun it. {advice}"
    return NotKept(
        f"{migration} was stopped, because the rows that it changes could not all be kept: {causes}",
        advice,
        coded("COPY_FAILED", object=", ".join(gap.table for gap in gaps if gap.table), cause=gaps[0].reason),
    )


def _advice(gaps: Sequence[Gap], config: Config) -> str:
    causes = {gap.cause for gap in gaps}
    if not causes <= {LOCK, LIMIT}:
        remedy = _REMEDIES.get(gaps[0], "Remove the cause and rerun this command.")
        return f'{remedy} To go on without a complete copy, set {KEEP_CHANGED} = "try", or no_copy = True in the class of this migration.'
    remedies = ["End the transaction that holds the lock, and rerun this command."] if LOCK in causes else []
    remedies += [advice_to_raise_limit(config.limit)] if LIMIT in causes else []
    tables = shlex.quote(printable(",".join(gap.table for gap in gaps)))
    return f"{' '.join(remedies)} To go on without this copy, pass --discard-dropped {tables}"
