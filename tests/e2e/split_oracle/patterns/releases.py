"""What old and new code write, and what each must then read."""

import itertools
import random
from typing import Any

import psycopg

from ..results import Trace, Violation
from .cases import EDITS, UPSERTS, Case

_WRITES = 6  # of each release at a time


def _literal(value: str | None) -> str:
    return "NULL" if value is None else f"'{value}'"


class Releases:
    def __init__(self, case: Case, connection: psycopg.Connection[Any], trace: Trace) -> None:
        self._case, self._connection, self._trace = case, connection, trace
        self._rng, self._numbers = random.Random(case.seed), itertools.count(1)
        self._old = list(case.moved) or ["fax"]
        self._new = list(case.moved.values())
        self._ledger: dict[int, list[str | None]] = {}
        self._labelled: set[int] = set()  # users whose contact has a value that only new code knows

    def run(self, *releases: str) -> None:
        for release in releases * _WRITES:
            self._write_as_new() if release == "new" and self._new else self._write_as_old()
            for reader in releases:
                self._compare(reader)
        self._execute(UPSERTS.format(n=next(self._numbers)))
        for name in self._case.edits if "new" in releases else ():
            if self._execute(EDITS[name].new_code.format(n=next(self._numbers))) != [(True,)]:
                raise Violation("new code: wrong result", name)

    def _execute(self, sql: str) -> list[Any]:
        self._trace(sql)
        try:
            cursor = self._connection.execute(sql, prepare=False)
        except psycopg.Error as error:
            raise Violation("a statement fails", f"{sql}\n{error}") from error
        while cursor.nextset():
            pass
        return cursor.fetchall() if cursor.description else []

    def _compare(self, release: str) -> None:
        if release == "new" and self._new:
            values = ", ".join(f"c.{name}::text" for name in self._new)
            rows = self._execute(f"SELECT u.id, {values} FROM users AS u FULL JOIN contacts AS c ON user_id = u.id")
            if {user for (user,) in self._execute("SELECT user_id FROM contacts WHERE label = 'kept'")} != self._labelled:
                raise Violation("new code: a row is lost", f"expected {self._labelled}")
        else:
            rows = self._execute(f"SELECT id, {', '.join(f'{name}::text' for name in self._old)} FROM users")
        if {user: values for user, *values in rows} != self._ledger:
            raise Violation(f"{release} code: wrong values", f"read {rows}, expected {self._ledger}")

    def _choose(self) -> tuple[int, int, list[str | None], str]:
        """An existing user, an unused ID, and values with their SQL."""
        values = [self._rng.choice([None, "1", "2"]) for _ in self._old]
        return self._rng.choice(list(self._ledger) or [0]), next(self._numbers), values, ", ".join(map(_literal, values))

    def _transfer(self, user: int, to: int | None) -> None:
        if to and user in self._labelled:
            self._labelled.add(to)
        self._labelled.discard(user)
        values = self._ledger.pop(user)
        if to:
            self._ledger[to] = values

    def _write_as_old(self) -> None:
        user, fresh, values, sql = self._choose()
        columns = ", ".join(self._old)
        match self._rng.choice(["insert", "insert", "update", "upsert", "key", "key and value", "delete"]) if user else "insert":
            case "insert":
                self._execute(f"INSERT INTO users (id, code, {columns}) VALUES ({fresh}, {fresh}, {sql}) ON CONFLICT (code) DO NOTHING")
                self._ledger[fresh] = values
            case "update":
                self._execute(f"UPDATE users SET {self._old[0]} = {_literal(values[0])} WHERE id = {user}")
                self._ledger[user][0] = values[0]
            case "upsert":
                self._execute(f"INSERT INTO users (id, code) VALUES ({user}, '') ON CONFLICT (id) DO UPDATE SET ({columns}) = ROW({sql})")
                self._ledger[user] = values
            case "key":
                self._execute(f"UPDATE users SET id = {fresh} WHERE id = {user}")
                self._transfer(user, fresh)
            case "key and value":
                self._execute(f"UPDATE users SET (id, {columns}) = ({fresh}, {sql}) WHERE id = {user}")
                self._ledger[user] = values
                self._transfer(user, fresh)
            case "delete":
                self._execute(f"DELETE FROM users WHERE id = {user}")
                self._transfer(user, None)

    def _write_as_new(self) -> None:
        user, fresh, values, sql = self._choose()
        columns, empty = ", ".join(self._new), [None] * len(values)
        parent = f"INSERT INTO users (id, code) VALUES ({fresh}, {fresh})"
        child = f"INSERT INTO contacts (user_id, {columns}, label) VALUES ({{}}, {sql}, 'kept')"
        match self._rng.choice(["insert", "save", "save", "reassign", "delete"]) if user else "insert":
            case "insert":
                form = self._rng.choice(["SET CONSTRAINTS ALL DEFERRED; {}; {}", "WITH first AS ({}) {}"])
                self._execute(form.format(*self._rng.sample([parent, child.format(fresh)], 2)))
                self._ledger[fresh] = values
                self._labelled.add(fresh)
            case "save":
                if not self._execute(f"UPDATE contacts SET ({columns}, label) = ({sql}, 'kept') WHERE user_id = {user} RETURNING 1"):
                    self._execute(child.format(user))
                self._ledger[user] = values
                self._labelled.add(user)
            case "reassign":
                self._execute(f"{parent}; UPDATE contacts SET user_id = {fresh} WHERE user_id = {user}")
                self._transfer(user, fresh)
                self._ledger[user] = empty
            case "delete":
                self._execute(f"DELETE FROM contacts WHERE user_id = {user}")
                self._transfer(user, None)
                self._ledger[user] = empty
