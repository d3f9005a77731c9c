"""Writes one table's values as old and new code would, and remembers the last write that was acknowledged for each row.

Each period of a deployment has rows of its own. They start as a value, as NULL or as no row, and go through every sequence of two writes
by the code that runs then. So a write that restores an earlier value, or that changes only another column, always occurs. Each moment
within a step also has rows of its own, at both ends of the key range, so that a backfill has passed one of them.
"""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from enum import Flag, auto
from itertools import count, product

import psycopg

from ..split_oracle.results import Violation
from .changes import FIRST, SECOND, Change
from .places import Place, SideTable

_LABEL = "label"  # as a write: it leaves the value alone
_ABSENT = "absent"
_SHOWN_LOSSES = 3
_MOMENTS_MAX = 80  # at which a write succeeds
_FIRST_MOMENT_ID = 10_001
# How a row starts, and what is written to it.
_MOMENT_WRITES = ((FIRST, SECOND), (FIRST, None), (None, FIRST), (_ABSENT, FIRST), (_ABSENT, _LABEL))


class Writers(Flag):
    NONE = 0
    EXISTING = auto()  # the rows from before the first deployment
    OLD = auto()
    NEW = auto()
    RUNNING = OLD | NEW
    ALL = EXISTING | RUNNING


@dataclass(frozen=True)
class Code:
    name: str
    places: tuple[Place, ...]  # it writes the value to each
    writers: Writers


Write = tuple[Code, str | None]


def codes_of(change: Change) -> dict[str, Code]:
    """Earlier code writes the existing rows. Oldest code runs only if there is an earlier release."""
    source = (change.source,) if change.source else ()
    target = (change.target,) if change.target and not change.is_archived else ()
    old = source + target if change.writes_both else source
    if change.entrance:
        source = old = target = (change.entrance,)
    codes = (
        Code("earlier", source, Writers.EXISTING),
        Code("oldest", source, Writers.OLD),
        Code("old", old, Writers.OLD),
        Code("new", target, Writers.NEW),
    )
    return {code.name: code for code in codes}


def _rows_of(moment: int) -> dict[int, tuple[str | None, str | None]]:
    numbered = enumerate(_MOMENT_WRITES, moment * len(_MOMENT_WRITES))
    return {id: write for number, write in numbered for id in (-number, _FIRST_MOMENT_ID + number)}


def _unless(excused: Writers, writes: dict[int, Write]) -> dict[int, str | None]:
    return {id: value for id, (code, value) in writes.items() if code.writers not in excused}


class Ledger:
    def __init__(self, connection: psycopg.Connection, change: Change, periods: Iterable[tuple[str, ...]]) -> None:
        """`periods` names the code that runs in each. Inserts the rows that exist beforehand."""
        self._connection, self._change = connection, change
        self._values: dict[int, Write] = {}
        self._labels: dict[int, Write] = {}
        self._histories: dict[int, list[str]] = defaultdict(list)
        self.writes = self.rejected = 0
        codes, ids = codes_of(change), count(1)
        self._codes = codes
        self._moments: list[str] = []
        self._periods: dict[tuple[str, ...], dict[int, tuple[Write, ...]]] = defaultdict(dict)
        starts = {id: start for moment in range(_MOMENTS_MAX) for id, (start, _) in _rows_of(moment).items()}
        for names in periods:
            writes = [(codes[name], value) for name in names for value in ((FIRST, SECOND, None) if codes[name].places else ()) + (_LABEL,)]
            for start, length in product((FIRST, None, _ABSENT), range(3)):
                for sequence, id in zip(product(writes, repeat=length), ids, strict=False):
                    self._periods[names][id] = sequence
                    starts[id] = start
        self._write({id: (codes["earlier"], start if change.source else _LABEL) for id, start in starts.items() if start != _ABSENT})

    def run_moment(self, name: str, when: str) -> None:
        """The applier is stopped, so a write that meets one of its locks could only run at a later moment, and is left out."""
        if len(self._moments) == _MOMENTS_MAX:
            raise Violation("the ledger has no rows for further moments", "\n".join(self._moments))
        code, before = self._codes[name], self.writes
        self._write({id: (code, value if code.places else _LABEL) for id, (_, value) in _rows_of(len(self._moments)).items()}, f" ({when})")
        if self.writes > before:
            self._moments.append(when)

    def run_period(self, *names: str) -> None:
        sequences = self._periods.pop(names)
        for turn in range(2):
            self._write({id: sequence[turn] for id, sequence in sequences.items() if turn < len(sequence)})

    def losses(self, excused: Writers, place: Place | None) -> list[str]:
        """`place` must have the values now."""
        losses = self._differences("label", self._change.owner, _unless(excused, self._labels))
        if not place:
            return losses
        values = {id: value for id, value in _unless(excused, self._values).items() if value or place.keeps_nulls}
        return losses + self._differences(place.read(), place.table, values)

    def migrate(self) -> None:
        """After the last stage, the release's data change has applied once to whatever new code has not written."""
        for id, (code, value) in self._values.items():
            if code.writers is not Writers.NEW:
                self._values[id] = (code, self._change.migrated.get(value, value))

    def _differences(self, expression: str, table: str, expected: dict[int, str | None]) -> list[str]:
        if not expected:
            return []
        try:
            found = dict(self._connection.execute(f"SELECT id, {expression} FROM {table}").fetchall())
        except psycopg.errors.ProgrammingError as error:
            return [f"{expression} of {table} cannot be read: {error.diag.message_primary}"]
        lost = sorted((id for id in expected if found.get(id) != expected[id]), key=lambda id: len(self._histories[id]))
        examples = list(dict.fromkeys(f"  after {', '.join(self._histories[id])}, it is {found.get(id)}" for id in lost))[:_SHOWN_LOSSES]
        return [f"{expression} of {table} is wrong in {len(lost)} of {len(expected)} rows", *examples] if lost else []

    def _write(self, writes: dict[int, Write], when: str = "") -> None:
        """Rows that get the same write share a transaction."""
        groups: dict[tuple[Write, bool], list[int]] = defaultdict(list)
        for id, write in writes.items():
            groups[write, id in self._values].append(id)
        for ((code, value), exists), ids in groups.items():
            try:
                self._connection.execute(self._statements(code, value, ids, exists))
            except psycopg.errors.LockNotAvailable:
                continue
            except psycopg.errors.ProgrammingError:  # the author's stages deny this code its table or column
                self.rejected += len(ids)
                continue
            self.writes += len(ids)
            for id in ids:
                self._histories[id].append(f"{code.name} code {'sets' if exists else 'inserts'} {value}{when}")
                self._values.setdefault(id, (code, self._change.default))
                if value == _LABEL:
                    self._labels[id] = (code, code.name)
                else:
                    self._values[id] = (code, value)

    def _statements(self, code: Code, value: str | None, ids: list[int], exists: bool) -> str:
        owner, listed = self._change.owner, ", ".join(map(str, ids))
        literal = "NULL::text" if value is None else f"'{value}'::text"
        places = () if value == _LABEL else code.places
        columns = [place for place in places if not isinstance(place, SideTable)]
        statements = [place.write(literal, listed) for place in places if isinstance(place, SideTable)]
        stored = {"label": f"'{code.name}'"} if value == _LABEL else {place.name: place.stored(literal) for place in columns}
        if not exists:
            stored |= {place.name: place.inserted(literal) for place in columns}
            names, values = ", ".join(["id", *stored]), ", ".join(["id", *stored.values()])
            statements.insert(0, f"INSERT INTO {owner} ({names}) SELECT {values} FROM unnest(ARRAY[{listed}]) AS id;")
        elif stored:
            statements.insert(0, f"UPDATE {owner} SET {', '.join(map(' = '.join, stored.items()))} WHERE id IN ({listed});")
        return " ".join(statements)
