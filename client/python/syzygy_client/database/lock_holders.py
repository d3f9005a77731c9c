"""The sessions that hold the table locks which a migration needs, and how autovacuum is made to yield. lock_wait.sql has the statements."""

import re
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, Collection, Dict, List, NamedTuple, Optional, Sequence, Set

from ..analysis.sql.table_locks import CONFLICTS, TableLock
from ..daemon.http_client import printable
from .backends import IDLE, Postgres, lifted
from .shared_statements import RESULT, block, statement


@dataclass(frozen=True)
class Holder:
    """A row of the statement "holders"."""

    transaction: str
    table: str
    pid: int
    application: str = ""
    state: str = ""
    seconds: Optional[int] = None  # of its transaction; None if this role may not see that
    prepared: str = ""
    autovacuum: bool = False
    waits_for_us: bool = False
    wanted: int = 0  # the index of the lock that it is in the way of
    prevents_wraparound: bool = False

    def __str__(self) -> str:
        age = "" if self.seconds is None else f"for {self.seconds} s"
        if not self.pid:
            return printable(f"the prepared transaction {self.prepared} ({age})")
        name = "autovacuum" if self.autovacuum else self.application or "no application_name"
        state = "to prevent wraparound" if self.prevents_wraparound else self.state
        return printable(f"session {self.pid} ({', '.join(part for part in (name, state, age) if part)})")


class _Vacuum(NamedTuple):
    """A row of the statement "vacuumed tables"."""

    transaction: str
    relation: int
    table: str
    pid: int
    names: List[str]


def wanted_tables(locks: Sequence[TableLock], nowait: Collection[str] = ()) -> List[Dict[str, Any]]:
    """The argument of the statement "wanted tables". `nowait` has the names of tables."""
    return [{**vars(lock), "n": n, "conflicts": CONFLICTS[lock.mode], "nowait": lock.name in nowait} for n, lock in enumerate(locks)]


class Holders:
    """For one migration. Except for :attr:`are_visible`, it requires that this role may see the locks of other sessions."""

    def __init__(self, db: Postgres) -> None:
        self._db = db
        # By the transaction of each vacuum that was asked to yield: the result of "interrupt autovacuum".
        self._interrupted: Dict[str, int] = {}
        self._guessed: Set[int] = set()  # the relations whose vacuum was interrupted although the statement does not name them

    @cached_property
    def are_visible(self) -> bool:
        return self._db.fact("may look", lambda: bool(self._db.value(statement("may look"))))

    def of(self, locks: Sequence[TableLock]) -> List[Holder]:
        rows = self._read(statement("holders", wanted_tables(locks))) if locks else []
        holders = {row[0]: Holder(*row) for row in rows}.values()
        return [replace(holder, prevents_wraparound=self._interrupted.get(holder.transaction) == 0) for holder in holders]

    def are_blocked_by_us(self) -> bool:
        return bool(self._db.value(statement("blocks others")))

    def can_interrupt(self, holder: Holder) -> bool:
        return holder.autovacuum and holder.transaction not in self._interrupted

    def wait_to_displace(self, holder: Holder) -> int:
        """For a vacuum of a table that this role may not LOCK: the milliseconds for which the statement itself must queue. Otherwise 0."""
        return self._interrupted.get(holder.transaction, 0)

    def interrupt(self, vacuums: Sequence[Holder], locks: Sequence[TableLock]) -> None:
        """Takes about deadlock_timeout for each vacuum, and blocks no query."""
        relations = [relation for (relation,) in self._read(statement("wanted relations", wanted_tables(locks)))]
        self._interrupt([vacuum.transaction for vacuum in vacuums], relations)

    def interrupt_unforeseen(self, sql: str, is_opaque: bool) -> List[Holder]:
        """After `sql` has timed out on a lock that its first words do not show, as of a COMMENT, of a TOAST table, or of dynamic SQL.

        Interrupts the vacuums of the tables that it names. With `is_opaque`, also those of other tables, but only once for each table.
        Returns the vacuums of named tables that prevent wraparound."""

        def is_named(vacuum: _Vacuum) -> bool:
            return any(re.search(rf"(?i)(?<![\w$]){re.escape(name)}(?![\w$])", sql) for name in vacuum.names)

        untried = [vacuum for vacuum in self._vacuums() if vacuum.transaction not in self._interrupted]
        suspects = list(filter(is_named, untried))
        if is_opaque and not suspects:
            suspects = [vacuum for vacuum in untried if vacuum.relation not in self._guessed]
            self._guessed.update(vacuum.relation for vacuum in suspects)
        if suspects:
            self._interrupt([vacuum.transaction for vacuum in suspects], [vacuum.relation for vacuum in suspects])
        staying = (vacuum for vacuum in self._vacuums() if is_named(vacuum) and self._interrupted.get(vacuum.transaction) == 0)
        return [Holder(vacuum.transaction, vacuum.table, vacuum.pid, autovacuum=True, prevents_wraparound=True) for vacuum in staying]

    def _vacuums(self) -> List[_Vacuum]:
        return [_Vacuum(*row) for row in self._read(statement("vacuumed tables"))]

    def _interrupt(self, transactions: Sequence[str], relations: Sequence[int]) -> None:
        is_inside = self._db.in_transaction()
        begin, undo = ("savepoint syzygy_lock", "rollback to syzygy_lock; release syzygy_lock") if is_inside else ("begin", "rollback")
        timeouts = ["statement_timeout"] if is_inside else ["statement_timeout", "transaction_timeout"]
        try:
            result = self._db.value(f"{begin}; {lifted(timeouts)}; {block('interrupt autovacuum', {'relations': relations})}; {RESULT}")
        finally:
            if not self._db.is_closed():
                self._db.raw(undo)
        self._interrupted.update(dict.fromkeys(transactions, int(result)))

    def _read(self, sql: str) -> List[Sequence[Any]]:
        # A transaction sees pg_stat_activity as it first read it.
        refresh = "select pg_catalog.pg_stat_clear_snapshot(); " if self._db.transaction_state() != IDLE else ""
        return self._db.raw(refresh + sql, fetch=True)
