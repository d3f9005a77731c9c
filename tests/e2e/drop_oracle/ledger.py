"""Writes one table's values as old and new code would, and remembers the last write that was acknowledged for each row.

Each period of a deployment has rows of its own. They start as a value, as NULL or as no row, and go through every sequence of two writes
by the code that runs then. So a write that restores an earlier value, or that changes only another column, always occurs.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import count, product

import psycopg

from .changes import Change
from .places import Place, SideTable

_FIRST, _SECOND = "first", "second"
_LABEL = "label"  # as a write: it leaves the value alone
_ABSENT = "absent"
_SHOWN_LOSSES = 3


@dataclass(frozen=True)
class Code:
    name: str
    places: tuple[Place, ...]  # it writes the value to each


Write = tuple[Code, str | None]


def codes_of(change: Change) -> dict[str, Code]:
    """Oldest code runs only beside the earlier release."""
    source = (change.source,) if change.source else ()
    target = (change.target,) if change.target and not change.is_archived else ()
    old = source + target if change.earlier else source
    return {"oldest": Code("oldest", source), "old": Code("old", old), "new": Code("new", target)}


class Ledger:
    def __init__(self, connection: psycopg.Connection, change: Change, periods: Iterable[Sequence[str]]) -> None:
        """`periods` names the code that runs in each. Inserts the rows that exist beforehand."""
        self._connection, self._change = connection, change
        self._values: dict[int, str | None] = {}
        self._labels: dict[int, str | None] = {}
        self._histories: dict[int, list[str]] = defaultdict(list)
        self.writes = self.rejected = 0
        codes, ids = codes_of(change), count(1)
        self._periods: list[dict[int, tuple[Write, ...]]] = []
        first: dict[int, Write] = {}
        for names in periods:
            writes = [
                (codes[name], value) for name in names for value in ((_FIRST, _SECOND, None) if codes[name].places else ()) + (_LABEL,)
            ]
            self._periods.append({})
            for start, length in product((_FIRST, None, _ABSENT), range(3)):
                for sequence, id in zip(product(writes, repeat=length), ids, strict=False):
                    self._periods[-1][id] = sequence
                    if start != _ABSENT:
                        first[id] = (codes["oldest"], start if change.source else _LABEL)
        self._write(first)

    def run_period(self) -> None:
        sequences = self._periods.pop(0)
        for turn in range(2):
            self._write({id: sequence[turn] for id, sequence in sequences.items() if turn < len(sequence)})

    def losses(self) -> list[str]:
        """After the last stage."""
        owner, target = self._change.owner, self._change.target
        losses = self._differences("label", owner, self._labels)
        return losses + (self._differences(target.read(), target.table, self._values) if target else [])

    def _differences(self, expression: str, table: str, expected: dict[int, str | None]) -> list[str]:
        try:
            found = dict(self._connection.execute(f"SELECT id, {expression} FROM {table}").fetchall())
        except psycopg.errors.ProgrammingError as error:
            return [f"{expression} of {table} cannot be read: {error.diag.message_primary}"]
        lost = sorted((id for id in expected if found.get(id) != expected[id]), key=lambda id: len(self._histories[id]))
        examples = list(dict.fromkeys(f"  after {', '.join(self._histories[id])}, it is {found.get(id)}" for id in lost))[:_SHOWN_LOSSES]
        return [f"{expression} of {table} is wrong in {len(lost)} of {len(expected)} rows", *examples] if lost else []

    def _write(self, writes: dict[int, Write]) -> None:
        """Rows that get the same write share a transaction."""
        groups: dict[tuple[Write, bool], list[int]] = defaultdict(list)
        for id, write in writes.items():
            groups[write, id in self._values].append(id)
        for ((code, value), exists), ids in groups.items():
            try:
                self._connection.execute(self._statements(code, value, ids, exists))
            except psycopg.errors.ProgrammingError:  # the author's stages deny this code its table or column
                self.rejected += len(ids)
                continue
            self.writes += len(ids)
            for id in ids:
                self._histories[id].append(f"{code.name} code {'sets' if exists else 'inserts'} {value}")
                self._values.setdefault(id, None)
                if value == _LABEL:
                    self._labels[id] = code.name
                else:
                    self._values[id] = value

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
