"""What was changed without a copy, and why."""

from typing import Dict, Iterable, List, NamedTuple, Sequence

from ...daemon.coded_message import coded
from ...daemon.http_client import printable
from ..dropped.config import KEEP_CHANGED, LIMIT
from ..dropped.problems import NotKept


class Gap(NamedTuple):
    reason: str
    table: str = ""  # empty if it concerns the whole migration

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
    return [Gap(gap["reason"], gap.get("table", "")) for gap in found]


def refusal(migration: str, gaps: Sequence[Gap], is_halfway: bool = False) -> NotKept:
    causes = printable("; ".join(f"{gap.table}: {gap.reason}" if gap.table else gap.reason for gap in gaps))
    remedy = _REMEDIES.get(gaps[0], f"Remove the cause and rerun this command; {LIMIT} sets the size limit.")
    if is_halfway:
        remedy = f"It has atomic = False, so whatever it did before that has been committed; undo that before you rerun it. {remedy}"
    return NotKept(
        f"{migration} was stopped, because the rows that it changes could not all be kept: {causes}",
        f'{remedy} To go on without a complete copy, set {KEEP_CHANGED} = "try", or no_copy = True in the class of this migration.',
        coded("COPY_FAILED", object=", ".join(gap.table for gap in gaps if gap.table), cause=gaps[0].reason),
    )
