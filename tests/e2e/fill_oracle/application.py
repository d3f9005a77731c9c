"""Old and new code, and the ledger of what they have written."""

from collections.abc import Callable
from enum import Enum, auto
from random import Random
from typing import Any

import psycopg

from .kinds import CHOSEN_TOTALS, DELETED, Kind, Row, Total
from .tables import KEY_COLUMNS, TENANTS, key_values

Connection = psycopg.Connection[Any]

_PADDING = "repeat('x', 1800)"  # four such rows fill a page, and PostgreSQL would compress a longer one
_DEAD_ROWS = 120
_ROLLOUT_ROWS = 60
_SHOWN_ROWS = 5


class Code(Enum):
    OLD = auto()
    NEW = auto()


class Application:
    """A method that returns SQL has entered it in the ledger, so the caller must commit it."""

    def __init__(self, kind: Kind, connection: Connection, random: Random, rows: int) -> None:
        self._kind, self._connection, self._random = kind, connection, random
        self._ledger = {id: Row(id, kind.any_price(random)) for id in range(1, rows + 1)}
        self._first_prices = {row.id: row.price for row in self._ledger.values()}
        self._unused = random.sample(list(self._ledger.values()), rows)
        self._changes_keys = not kind.needs_stable_keys and random.choice((False, True))

    def load(self) -> None:
        """Dead rows take up the first pages, so that a VACUUM can later make room behind a backfill."""
        execute = self._connection.execute
        with self._connection.transaction(force_rollback=True):
            execute(
                f"INSERT INTO items ({KEY_COLUMNS}, padding) SELECT {key_values('n')}, {_PADDING} FROM generate_series(1, {_DEAD_ROWS}) n"
            )
        prices = f"unnest(ARRAY{list(self._first_prices.values())}) WITH ORDINALITY AS prices (price, n)"
        execute(f"INSERT INTO items ({KEY_COLUMNS}, price) SELECT {key_values('n')}, price FROM {prices}")
        execute(f"{self._kind.load}; ANALYZE items")

    def take(self, count: int) -> list[Row]:
        """Rows that no other writer has, so that writers never wait for each other."""
        return [self._unused.pop() for _ in range(count)]

    def take_from_one_partition(self, count: int) -> list[Row]:
        tenant = self._random.randrange(TENANTS)
        places = [place for place, row in enumerate(self._unused) if row.id % TENANTS == tenant]
        return [self._unused.pop(place) for place in reversed(places[-count:])]

    def insert(self, code: Code) -> str:
        row = Row(len(self._ledger) + 1, self._kind.any_price(self._random))
        self._ledger[row.id] = row
        return self._kind.old_insert(row) if code is Code.OLD else self._kind.new_insert(row, self._random.choice(CHOSEN_TOTALS))

    def update(self, code: Code, row: Row) -> str:
        if code is Code.OLD:
            return self._kind.old_update(row, self._kind.any_price(self._random))
        return self._kind.new_update(row, self._random.choice(CHOSEN_TOTALS))

    def delete(self, code: Code, row: Row) -> str:
        row.total = DELETED
        return f"DELETE FROM {self._table_of(code)} WHERE id = {row.id}"

    def visit(self, code: Code, *rows: Row) -> str:
        """Changes columns that the migration does not use, and makes each row too wide for its page."""
        for row in rows:
            row.visits += 1
        ids = ", ".join(str(row.id) for row in rows)
        new_key = "code = md5(code), " if self._changes_keys else ""
        return f"UPDATE {self._table_of(code)} SET {new_key}visits = visits + 1, padding = {_PADDING} WHERE id IN ({ids})"

    def roll_out(self) -> None:
        """Both releases insert rows, and then take turns on some of those and on older ones."""
        for code in [*Code] * _ROLLOUT_ROWS:
            self._connection.execute(self.insert(code))
        inserted = list(self._ledger.values())[-2 * _ROLLOUT_ROWS :]
        for row in self.take(_ROLLOUT_ROWS) + inserted[:_ROLLOUT_ROWS]:
            for code in self._random.choices([*Code], k=self._random.randint(1, 3)):
                self._connection.execute(self._random.choice((self.update, self.update, self.visit))(code, row))
        for code in Code:
            self._connection.execute(self.delete(code, *self.take(1)))
        self._unused += inserted  # the post-deploy stage has work to do on these, so its writers take them first

    def compare_after_pre_deploy(self) -> None:
        self._compare("after the pre-deploy stage", lambda row: self._kind.after_pre_deploy(row, self._first_prices.get(row.id)))

    def compare_after_rollout(self) -> None:
        self._compare("between the stages", lambda row: {row.total})

    def compare_after_post_deploy(self) -> None:
        self._compare("after the post-deploy stage", lambda row: {self._kind.after_post_deploy(row)}, self._kind.keeps_price)

    def _compare(self, moment: str, totals_of: Callable[[Row], set[Total]], has_price: bool = True) -> None:
        """Where a row may have either of two totals, the ledger keeps the one that it has."""
        totals = self._read(Code.NEW, self._kind.total_sql)
        prices = self._read(Code.OLD, self._kind.price_sql) if has_price and self._kind.price_sql else None
        wrong = []
        for row in self._ledger.values():
            allowed = {DELETED} if row.total == DELETED else totals_of(row)
            absent = (DELETED, row.visits)
            row.total, visits = totals.get(row.id, absent)
            if row.total not in allowed or visits != row.visits:
                wrong.append(f"row {row.id}: new code reads (total, visits) {totals.get(row.id)}, not ({allowed}, {row.visits})")
            elif prices is not None and prices.get(row.id) != (expected := None if row.total == DELETED else (row.price, row.visits)):
                wrong.append(f"row {row.id}: old code reads (price, visits) {prices.get(row.id)}, not {expected}")
        assert not wrong, "\n".join([f"{moment}, {len(wrong)} of {len(self._ledger)} rows differ from the ledger", *wrong[:_SHOWN_ROWS]])
        self._unused = [row for row in self._unused if row.total != DELETED]

    def _read(self, code: Code, value: str) -> dict[int, tuple[Total, int]]:
        rows = self._connection.execute(f"SELECT id, {value}, visits FROM {self._table_of(code)}").fetchall()
        found = {id: (value, visits) for id, value, visits in rows}
        assert len(found) == len(rows) and found.keys() <= self._ledger.keys(), "the table has a row that the application did not insert"
        return found

    def _table_of(self, code: Code) -> str:
        return "items" if code is Code.OLD else self._kind.new_table
