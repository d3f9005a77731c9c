"""The requests of a release, and the rows that one tenant must have after those that were acknowledged."""

import random
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from .releases import BONUS, OLD_ROWS, Release

Rows = list[tuple[Any, ...]]
Execute = Callable[[str], Rows]


@dataclass
class Row:
    values: dict[str, str]  # by the column's first name; a missing value is NULL
    points: int = 0


class Ledger:
    """Each method raises AssertionError if the database answers with other values. Not thread-safe."""

    def __init__(self, tenant: str) -> None:
        self.tenant = tenant
        self.rows: dict[int, Row] = {}
        self.backfills = 0  # that have finished since the old rows were inserted
        self._last_id = OLD_ROWS

    def insert_old_rows(self, release: Release, execute: Execute, rng: random.Random) -> None:
        """Requires that no backfill is pending."""
        if 1 not in self.rows:
            self.backfills = 0
            self._insert(list(range(1, OLD_ROWS + 1)), release, execute, rng)

    def insert(self, release: Release, execute: Execute, rng: random.Random) -> None:
        self._last_id += 1
        self._insert([self._last_id], release, execute, rng)

    def _insert(self, keys: list[int], release: Release, execute: Execute, rng: random.Random) -> None:
        rows = {key: Row({field: _value(release, rng) for field in release.columns}) for key in keys}
        values = ", ".join(repr((key, 0, *row.values.values())) for key, row in rows.items())
        self.rows.update(rows)
        self._compare(release, keys, execute(f"INSERT INTO users ({_columns(release)}) VALUES {values} RETURNING {_columns(release)}"))

    def update(self, release: Release, execute: Execute, rng: random.Random) -> None:
        """Reads the row first, because the write would hide a wrong value."""
        key = rng.choice(list(self.rows))
        self._compare(release, [key], execute(f"SELECT {_columns(release)} FROM users WHERE id = {key}"))
        values = {field: _value(release, rng) for field in release.columns if rng.random() < 0.7}
        assignments = "".join(f", {release.columns[field]} = '{value}'" for field, value in values.items())
        self.rows[key].values.update(values)
        self.rows[key].points += 1
        statement = f"UPDATE users SET points = points + 1{assignments} WHERE id = {key} RETURNING {_columns(release)}"
        self._compare(release, [key], execute(statement))

    def read_all(self, release: Release, execute: Execute) -> None:
        self._compare(release, sorted(self.rows), execute(f"SELECT {_columns(release)} FROM users ORDER BY id"))

    def check_backfills(self, execute: Execute) -> None:
        for key, times in execute(f"SELECT id, points / {BONUS} FROM users"):
            expected = self.backfills if key <= OLD_ROWS else 0
            assert times == expected, f"backfills have changed row {key} of {self.tenant} {times} times instead of {expected}"

    def _compare(self, release: Release, keys: list[int], found: Rows) -> None:
        assert [row[0] for row in found] == keys, f"{self.tenant} has lost or gained the rows {set(keys) ^ {row[0] for row in found}}"
        for key, points, *values in found:
            read = [points % BONUS, *values]
            expected = [self.rows[key].points, *map(self.rows[key].values.get, release.columns)]
            assert read == expected, f"{release.name} reads {read} in row {key} of {self.tenant} instead of {expected}"


def _columns(release: Release) -> str:
    return ", ".join(["id", "points", *release.columns.values()])


def _value(release: Release, rng: random.Random) -> str:
    return f"{release.name}-{rng.getrandbits(32):x}"
