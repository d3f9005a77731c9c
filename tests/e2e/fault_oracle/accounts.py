"""A table to backfill, an application that changes it meanwhile, and the oracle for its rows.

The backfill adds 1 to each balance. The application deposits multiples of 1,000, opens and closes accounts and changes their keys. It writes a
journal in the same transaction, so a crash or a failover keeps the two consistent, and replaying the journal predicts every row.
"""

import itertools
import time
from dataclasses import dataclass
from random import Random
from typing import Any

import psycopg

from .application import Application

ROWS = 100
_SPACING = 10  # between the initial keys. The application uses the keys in between.
_DEPOSIT = 1000
_ROWS_PER_DEPOSIT = 4
_HOLD_SECONDS = 0.02  # so that batches meet locked rows

SETUP = f"""
CREATE TABLE accounts (id int PRIMARY KEY, number int NOT NULL, balance int NOT NULL DEFAULT 0) WITH (fillfactor = 50);
INSERT INTO accounts SELECT n * {_SPACING}, n FROM generate_series(1, {ROWS}) n ORDER BY md5(n::text);
CREATE TABLE journal (entry serial, action text, id int, number int);
"""
BACKFILL = "UPDATE accounts SET balance = balance + 1;\n"
# Makes a batch in the middle sleep while it holds its row locks. Needs the function pause().
PAUSE = f"""
ALTER TABLE accounts ADD CHECK (number <> {ROWS // 2 + 1} OR current_setting('application_name') = '{Application.NAME}' OR pause()) NOT VALID;
"""
# How often the backfill has changed the rows that existed at the start and kept their keys: at least, and at most.
EFFECTS = tuple(f"SELECT {bound}(balance % {_DEPOSIT}) FROM accounts WHERE id = number * {_SPACING}" for bound in ("min", "max"))


class Teller:
    """Each call is one transaction of the application."""

    def __init__(self, seed: str) -> None:
        self._random = Random(seed)
        self._numbers = itertools.count(10 * ROWS)

    def __call__(self, connection: "psycopg.Connection[Any]") -> None:
        chosen = ", ".join(str(_SPACING * number) for number in self._random.sample(range(1, ROWS + 1), _ROWS_PER_DEPOSIT))
        old, new = _SPACING * self._random.randint(1, ROWS), _SPACING * self._random.randint(-9, ROWS + 9) + self._random.randint(1, 9)
        statements = {
            "deposit": f"UPDATE accounts SET balance = balance + {_DEPOSIT} WHERE id IN ({chosen})",
            "open": f"INSERT INTO accounts VALUES ({new}, {next(self._numbers)}) ON CONFLICT DO NOTHING",
            "close": f"DELETE FROM accounts WHERE id = {old} AND id % {4 * _SPACING} = 0",  # most rows must remain
            "move": f"UPDATE accounts SET id = {new} WHERE id = {old} AND id % {4 * _SPACING} = 0 AND {new} NOT IN (SELECT id FROM accounts)",
        }
        with connection.transaction():
            for action in ("deposit", self._random.choice(list(statements))):
                connection.execute(
                    f"WITH changed AS ({statements[action]} RETURNING id, number) "
                    f"INSERT INTO journal (action, id, number) SELECT '{action}', * FROM changed"
                )
            time.sleep(_HOLD_SECONDS)


@dataclass
class _Account:
    id: int
    deposited: int = 0
    is_initial: bool = False
    has_moved: bool = False


def wrong_rows(connection: "psycopg.Connection[Any]", is_complete: bool) -> list[str]:
    """Compares every row with the journal. Call it in a REPEATABLE READ transaction. `is_complete` is what the history claims."""
    expected = _replay(connection.execute("SELECT action, id, number FROM journal ORDER BY entry").fetchall())
    wrong = []
    for id, number, balance in connection.execute("SELECT id, number, balance FROM accounts ORDER BY id"):
        account = expected.pop(number, None)
        deposits, changes = divmod(balance, _DEPOSIT)
        if account is None or account.id != id:
            wrong.append(f"row {id} should not exist")
        elif deposits * _DEPOSIT != account.deposited:
            wrong.append(f"row {id} has the balance {balance} after deposits of {account.deposited}")
        elif not account.has_moved and not (is_complete and account.is_initial) <= changes <= 1:
            wrong.append(f"row {id} was backfilled {changes} times")
    return wrong + [f"row {account.id} is missing" for account in expected.values()]


def _replay(journal: list[tuple[str, int, int]]) -> dict[int, _Account]:
    accounts = {number: _Account(number * _SPACING, is_initial=True) for number in range(1, ROWS + 1)}
    for action, id, number in journal:
        match action:
            case "deposit":
                accounts[number].deposited += _DEPOSIT
            case "open":
                accounts[number] = _Account(id)
            case "close":
                del accounts[number]
            case "move":
                accounts[number].id, accounts[number].has_moved = id, True
    return accounts
