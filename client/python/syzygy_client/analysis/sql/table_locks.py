"""Which tables a PostgreSQL statement locks against the application, and when to ask for such a lock. Pure: no database, no clock.

The counterpart of src/migration/effects, with which it shares tests/effects_vectors.txt. It recognises statements by their first words;
one that it misses still has a lock timeout.
"""

import re
from dataclasses import dataclass, field, replace
from typing import AbstractSet, Dict, Iterable, Iterator, List, Optional, Sequence, Set, Tuple

from .statements import is_block, items, possible_statements, statement_texts
from .statements import statements as statements_of

SHARE, SHARE_ROW_EXCLUSIVE, EXCLUSIVE, ACCESS_EXCLUSIVE = "SHARE", "SHARE ROW EXCLUSIVE", "EXCLUSIVE", "ACCESS EXCLUSIVE"
SHARE_UPDATE_EXCLUSIVE = "SHARE UPDATE EXCLUSIVE"  # the mode of a vacuum; it does not block the application
_WRITERS = ("RowExclusiveLock", "ShareUpdateExclusiveLock", "ShareRowExclusiveLock", "ExclusiveLock", "AccessExclusiveLock")
CONFLICTS = {  # as pg_locks names them
    SHARE_UPDATE_EXCLUSIVE: (*_WRITERS[1:], "ShareLock"),
    SHARE: _WRITERS,
    SHARE_ROW_EXCLUSIVE: (*_WRITERS, "ShareLock"),
    EXCLUSIVE: (*_WRITERS, "ShareLock", "RowShareLock"),
    ACCESS_EXCLUSIVE: (*_WRITERS, "ShareLock", "RowShareLock", "AccessShareLock"),
}

_WORD = r'(?:(?:"[^"]+")+|[^\W\d][\w$]*)'
_NAME = rf"{_WORD}(?:\.{_WORD})?"
_NAMES = rf"{_NAME}(?: ?, ?{_NAME})*"
_NOT_BLOCKING = (  # an action of ALTER TABLE
    rf"VALIDATE CONSTRAINT {_WORD}|(?:RE)?SET ?\([^)]*\)|ALTER (?:COLUMN )?{_WORD} (?:SET STATISTICS \S+|(?:RE)?SET ?\([^)]*\))"
    rf"|CLUSTER ON {_WORD}|SET WITHOUT CLUSTER"
    rf"|DETACH PARTITION {_NAME} (?:CONCURRENTLY|FINALIZE)|ATTACH PARTITION .*"
)
_BLOCKS_WRITES = rf"(?:ADD (?:CONSTRAINT {_WORD} )?FOREIGN KEY|(?:EN|DIS)ABLE (?:REPLICA |ALWAYS )?TRIGGER)\b"
_SIMPLE = (
    (rf"CREATE (?:UNIQUE )?INDEX (?!CONCURRENTLY )(?:IF NOT EXISTS )?(?:{_WORD} )?ON (?:ONLY )?({_NAME})", SHARE),
    (rf"CREATE (?:OR REPLACE )?(?:CONSTRAINT )?TRIGGER {_WORD} .*? ON ({_NAME})", SHARE_ROW_EXCLUSIVE),
    (rf"(?:(?:ALTER|DROP) TRIGGER|(?:CREATE|ALTER|DROP) POLICY) (?:IF EXISTS )?{_WORD} ON ({_NAME})", ACCESS_EXCLUSIVE),
    (rf"DROP (?:INDEX|VIEW|MATERIALIZED VIEW|SEQUENCE) (?!CONCURRENTLY )(?:IF EXISTS )?({_NAMES})", ACCESS_EXCLUSIVE),
    (rf"(?:CREATE OR REPLACE VIEW|REFRESH MATERIALIZED VIEW) (?!CONCURRENTLY )({_NAME})", ACCESS_EXCLUSIVE),
    (rf"ALTER (?:MATERIALIZED )?VIEW (?:IF EXISTS )?({_NAME})", ACCESS_EXCLUSIVE),
    (rf"ALTER SEQUENCE (?:IF EXISTS )?({_NAME}) (?:RENAME|OWNER|SET) ", ACCESS_EXCLUSIVE),
    (rf"ALTER SEQUENCE (?:IF EXISTS )?({_NAME}) (?!RENAME |OWNER |SET )", SHARE_ROW_EXCLUSIVE),
    (rf"(?:CREATE TABLE .*? PARTITION OF|ALTER TABLE .*? ATTACH PARTITION) ({_NAME})", ACCESS_EXCLUSIVE),
)
_CONFLICTS_WITH_VACUUM = (
    rf"ALTER TABLE (?:IF EXISTS )?(?:ONLY )?({_NAME}) ",
    rf"CREATE (?:UNIQUE )?INDEX CONCURRENTLY (?:IF NOT EXISTS )?(?:{_WORD} )?ON (?:ONLY )?({_NAME})",
    rf"DROP INDEX CONCURRENTLY (?:IF EXISTS )?({_NAME})",
    rf"REINDEX (?:INDEX|TABLE) CONCURRENTLY ({_NAME})",
)
_SPARES_PARTITIONS = (
    rf"(?:ALTER TABLE (?:IF EXISTS )?|LOCK (?:TABLE )?|TRUNCATE (?:TABLE )?|CREATE .*? ON )ONLY |CREATE TABLE .*? PARTITION OF "
    rf"|ALTER TABLE (?:IF EXISTS )?{_NAME} (?:RENAME TO|OWNER TO|SET SCHEMA|DETACH PARTITION|\w+ (?:FORCE )?ROW LEVEL) |\w+ POLICY "
)


@dataclass(frozen=True)
class TableLock:
    table: str  # as SQL spells it; an index stands for its table
    mode: str
    partners: str = ""  # also locked: the tables at the other end of "all" foreign keys, or of those of a "constraint" or "column"
    part: str = ""  # that constraint or column
    has_partitions: bool = field(default=True, compare=False)  # the statement locks the table's partitions too

    @property
    def is_strong(self) -> bool:
        return self.mode != SHARE_UPDATE_EXCLUSIVE

    @property
    def name(self) -> str:
        """The table, spelled in one way."""
        return re.sub(_WORD, lambda word: word[0] if word[0][0] == '"' else f'"{word[0].lower()}"', self.table)


@dataclass(frozen=True)
class LockRequest:
    """The locks of one string of SQL."""

    certain: Sequence[TableLock] = ()  # the strong locks outside DO blocks
    possible: Sequence[TableLock] = ()  # all strong locks, in the order of the statements, and with repetitions
    weak: Sequence[TableLock] = ()  # see vacuum_locks()
    has_block: bool = False
    start: int = 0  # the offset of the first statement that may take a strong lock
    leading: Sequence[TableLock] = ()  # the locks of that statement, unless it is a DO block

    @classmethod
    def exactly(cls, locks: Sequence[TableLock]) -> "LockRequest":
        return cls(certain=locks, possible=locks, leading=locks)

    @classmethod
    def of(cls, sql: str, statements: Sequence[str]) -> "LockRequest":
        has_block = any(map(is_block, statements))
        opened = list(possible_statements(sql)) if has_block else statements
        possible = [lock for statement in opened for lock in _locks_with_reach(statement)]
        request = cls(table_locks(statements), possible, vacuum_locks(statements), has_block)
        start = 0
        for text in statement_texts(sql) if possible else ():
            start = sql.index(text, start)
            if locks := table_locks(list(possible_statements(text))):
                is_certain = not any(map(is_block, statements_of(text)))
                return replace(request, start=start if sql[:start].strip() else 0, leading=locks if is_certain else ())
            start += len(text)
        return request


def table_locks(statements: Sequence[str]) -> Tuple[TableLock, ...]:
    """`statements`: from :func:`syzygy_client.analysis.sql.statements.statements`."""
    return tuple(dict.fromkeys(lock for statement in statements for lock in _locks_with_reach(statement)))


def vacuum_locks(statements: Sequence[str]) -> Tuple[TableLock, ...]:
    """The locks of the statements that block no query, but must wait for a vacuum."""
    weak = (one for one in statements if not table_locks([one]))
    matches = (re.match(pattern, one, re.I) for one in weak for pattern in _CONFLICTS_WITH_VACUUM)
    return tuple(dict.fromkeys(TableLock(found[1], SHARE_UPDATE_EXCLUSIVE) for found in matches if found))


def strongest_first(first: Sequence[TableLock], later: Iterable[TableLock]) -> List[TableLock]:
    """The locks to take before a statement, so that none is upgraded. Those are `first`, and then the upgrades within `later`."""
    weaker: Set[str] = set()
    stronger: Dict[str, TableLock] = {}
    for lock in (*first, *later):
        if lock.mode != ACCESS_EXCLUSIVE:
            weaker.add(lock.name)
        elif lock.name in weaker:
            stronger.setdefault(lock.name, lock)
    strengthened = (lock if lock.mode == ACCESS_EXCLUSIVE else stronger.get(lock.name, lock) for lock in first)
    return list(dict.fromkeys((*strengthened, *stronger.values())))


def upgrades(held: AbstractSet[TableLock], wanted: Sequence[TableLock]) -> List[TableLock]:
    """The locks against reads that are wanted on tables which are already locked against writes."""
    readable = {lock.name for lock in held} - {lock.name for lock in held if lock.mode == ACCESS_EXCLUSIVE}
    return [lock for lock in wanted if lock.mode == ACCESS_EXCLUSIVE and lock.name in readable]


def may_scan(statement: str) -> bool:
    """Whether it can read a whole table while it holds its first lock. A type change counts, although some need no rewrite."""
    altering = r"\b(?:SET NOT NULL|TYPE|UNIQUE|PRIMARY KEY|CHECK|EXCLUDE|FOREIGN KEY|STORED)\b|\bDEFAULT\b.*\bREFERENCES\b"
    words = re.sub(r'"[^"]*"', "_", statement)
    if re.match(r"ALTER TABLE ", words, re.I):
        return bool(re.search(altering, words, re.I)) and not re.search(r"\bNOT VALID\b|\bUSING INDEX\b", words, re.I)
    return bool(re.match(r"CREATE (?:UNIQUE )?INDEX (?!CONCURRENTLY )", words, re.I))


def _locks_with_reach(statement: str) -> Iterator[TableLock]:
    if statement[:6].upper() != "INSERT":  # a script may have a hundred thousand of those
        for lock in _locks(statement):
            yield replace(lock, has_partitions=not re.match(_SPARES_PARTITIONS, statement, re.I))


def _locks(statement: str) -> Iterator[TableLock]:
    for pattern, mode in _SIMPLE:
        if found := re.match(pattern, statement, re.I):
            yield from (TableLock(name, mode) for name in re.findall(_NAME, found[1]))
    if found := re.match(rf"(?:DROP TABLE (?:IF EXISTS )?|TRUNCATE (?:TABLE )?(?:ONLY )?)({_NAMES})", statement, re.I):
        yield from (TableLock(name, ACCESS_EXCLUSIVE, "all") for name in re.findall(_NAME, found[1]))
    if found := re.match(rf"LOCK (?:TABLE )?(?:ONLY )?({_NAMES})(?: IN ([A-Z ]+) MODE)?", statement, re.I):
        mode = (found[2] or ACCESS_EXCLUSIVE).upper()
        yield from (TableLock(name, mode) for name in re.findall(_NAME, found[1]) if mode in CONFLICTS and mode != SHARE_UPDATE_EXCLUSIVE)
    if found := re.match(rf"ALTER TABLE (?:IF EXISTS )?(?:ONLY )?({_NAME}) (.*)", statement, re.I):
        yield from _altered(found[1], found[2])
    if re.match(r"(?:ALTER|CREATE(?: UNLOGGED)?) TABLE ", statement, re.I):
        yield from (TableLock(name, SHARE_ROW_EXCLUSIVE) for name in re.findall(rf" REFERENCES ({_NAME})", statement, re.I))


def _altered(table: str, actions: str) -> Iterator[TableLock]:
    blocking = [action for action in items(actions) if not re.fullmatch(_NOT_BLOCKING, action, re.I)]
    if not blocking:
        return
    yield TableLock(table, SHARE_ROW_EXCLUSIVE if all(re.match(_BLOCKS_WRITES, one, re.I) for one in blocking) else ACCESS_EXCLUSIVE)
    for partners, pattern in (
        ("constraint", rf"DROP CONSTRAINT (?:IF EXISTS )?({_WORD})"),
        ("column", rf"DROP (?!CONSTRAINT )(?:COLUMN )?(?:IF EXISTS )?({_WORD})"),
        ("column", rf"ALTER (?:COLUMN )?({_WORD}) (?:SET DATA )?TYPE "),
    ):
        for word in re.findall(rf"(?:^|, ?){pattern}", actions, re.I):
            yield TableLock(table, ACCESS_EXCLUSIVE, partners, word[1:-1].replace('""', '"') if word[0] == '"' else word.lower())


class Approach:
    """When to ask for a lock, and for how long. Times are milliseconds, and `now` never goes back. tests/lock_vectors.txt specifies it."""

    FIRST_WAIT, SHORT_WAIT = 5, 20
    SHORT_WAITS = 6  # refusals before longer waits are tried
    BUSY_MAX = 2000  # how long to watch a table that is never free before queueing for it
    QUICK_PAUSE, STEADY_PAUSE = 10, 100

    def __init__(self, lock_timeout: int) -> None:
        self._lock_timeout = lock_timeout
        self._since: Dict[str, int] = {}  # by transaction: when it was first seen
        self._busy_since: Optional[int] = None
        self._looked = False
        self._refusals = 0
        self.in_vain = False  # a transaction has stayed for longer than the lock timeout

    def look(self, now: int, holders: Sequence[str]) -> Optional[int]:
        """How long to wait for the lock, given the transactions in the way. None: look again after :meth:`pause`."""
        self._since = {holder: self._since.get(holder, now) for holder in holders}
        longest = now - min(self._since.values(), default=now)
        first, self._looked = not self._looked, True
        self.in_vain = longest >= self._lock_timeout
        if self.in_vain:
            self._refusals, self._busy_since = 0, None
            return None
        if not holders or (longest == 0 and not first):  # transactions that have just begun will end as quickly
            self._busy_since = None
            return self._wait()
        if self._busy_since is None:
            self._busy_since = now
        if now - self._busy_since < self.BUSY_MAX:
            return None
        # Short transactions overlap without a gap, so only a place in the queue gets the lock.
        return max(self._wait(), min(self._lock_timeout, longest * 2))

    def refused(self) -> None:
        self._refusals += 1

    def pause(self) -> int:
        return self.STEADY_PAUSE if self.in_vain else self.QUICK_PAUSE

    def _wait(self) -> int:
        if self._refusals < self.SHORT_WAITS:
            return min(self._lock_timeout, self.SHORT_WAIT, self.FIRST_WAIT << min(self._refusals, 4))
        return min(self._lock_timeout, self.SHORT_WAIT << min(self._refusals - self.SHORT_WAITS + 1, 10))
