"""Sends requests to the running instances, one at a time, and checks each reply against the ledger."""

import itertools
import logging
import random
from collections import defaultdict
from typing import Any

from .cell import Cell
from .database import Database
from .instance import Instance, RequestFailed
from .ledger import Ledger, Row, stored
from .schema import Column, Schema, Table

PERMANENT_IDS = (1, 2, 3, 4)  # never deleted, so that they pass through every change, and foreign keys can refer to them
_ROWS_KEPT = 16


class Traffic:
    def __init__(self, seed: int) -> None:
        self.instances: list[Instance] = []
        self.ledger = Ledger()
        self.cell = Cell()  # receives the counts
        self.entity = ""  # what the requests are about
        self._random = random.Random(seed)
        self._numbers = itertools.count(100)
        self._turns = defaultdict(itertools.count)

    def round(self) -> None:
        """Each instance inserts a full and a minimal row, which the next one reads and updates. It also updates and deletes older rows."""
        for writer, other in zip(self.instances, self.instances[1:] + self.instances[:1], strict=True):
            for minimal in (False, True):
                if row_id := self._insert(writer, minimal):
                    self._read(other, row_id)
                    self._update(other, row_id)
                    self._read(writer, row_id)
            if row_id := self._any_id():
                self._read(writer, row_id)
                self._update(writer, row_id)
                self._read(other, row_id)
            self._delete(writer)
            if len(self.ledger.ids(self.entity)) > _ROWS_KEPT:
                self._delete(writer)

    def one_request(self) -> None:
        """For the time during which a migration runs."""
        instance = self._random.choice(self.instances)
        if self._random.random() < 0.6:
            self._random.choice((self._read, self._update))(instance, self._any_id())
        elif len(self.ledger.ids(self.entity)) > _ROWS_KEPT:
            self._delete(instance)
        else:
            self._insert(instance, minimal=self._random.random() < 0.5)

    def audit(self, database: Database, schema: Schema) -> None:
        """Compares every stored row with the ledger, without the framework."""
        for table in schema.values():
            rows = database.rows(table)
            for row in rows:
                self.cell.lost.update(self.ledger.differences(table, row[table.key], row))
            for row_id in set(self.ledger.ids(table.entity)) - {row[table.key] for row in rows}:
                self.cell.lost.update(self.ledger.differences(table, row_id, None))

    def _insert(self, instance: Instance, minimal: bool) -> int | None:
        columns = self._columns(instance)
        defaults = {one.fact: one.default for one in columns if minimal and (one.default or _takes_null(one))}
        facts = {one.fact: self._value(instance, one) for one in columns if one.fact not in defaults}
        results = self._write(instance, [_step("insert", table, None, facts) for table in self._tables(instance)])
        if not results:
            return None
        if results[0] is None:
            self.cell.wrong.add(f"an insert of {instance.release} returned no ID")
            return None
        self.ledger.insert(self.entity, int(results[0]), facts, defaults)
        return int(results[0])

    def _read(self, instance: Instance, row_id: int) -> None:
        tables = [table for table in instance.schema.values() if table.entity == self.entity]
        if rows := self._send(instance, [_step("read", table, row_id, {}) for table in tables]):
            for table, row in zip(tables, rows, strict=True):
                self.cell.wrong.update(self.ledger.differences(table, row_id, row))

    def _update(self, instance: Instance, row_id: int) -> None:
        columns = self._columns(instance)
        facts = {
            one.fact: None if _takes_null(one) and self._random.random() < 0.25 else self._value(instance, one)
            for one in self._random.sample(columns, (len(columns) + 1) // 2)
        }
        steps = [_step("update", table, row_id, facts) for table in self._tables(instance)]
        if self._write(instance, [step for step in steps if step["values"]]):
            self.ledger.update(self.entity, row_id, facts)

    def _delete(self, instance: Instance) -> None:
        if ids := [one for one in self.ledger.ids(self.entity) if one not in PERMANENT_IDS]:
            row_id = self._random.choice(ids)
            if self._write(instance, [_step("delete", self._tables(instance)[0], row_id, {})]):
                self.ledger.delete(self.entity, row_id)

    def _write(self, instance: Instance, steps: list[Row]) -> list[Any]:
        results = self._send(instance, steps)
        self.cell.writes += bool(results)
        return results

    def _send(self, instance: Instance, steps: list[Row]) -> list[Any]:
        """Empty if the request failed."""
        self.cell.requests += 1
        try:
            return instance.request(steps)
        except RequestFailed as error:
            logging.info("%s failed %s: %s", instance.release, steps, error)
            self.cell.errors[f"{instance.release}, {steps[0]['action']}: {error}"] += 1
            return []

    def _any_id(self) -> int | None:
        return self._random.choice(self.ledger.ids(self.entity) or [None])

    def _tables(self, instance: Instance) -> list[Table]:
        """Those that are written."""
        return [table for table in instance.schema.values() if table.entity == self.entity and not table.query]

    def _columns(self, instance: Instance) -> list[Column]:
        """One for each fact."""
        return list({column.fact: column for table in self._tables(instance) for column in table.values}.values())

    def _value(self, instance: Instance, column: Column) -> Any:
        """Unique where the column allows that. Otherwise each release takes the choices in turn, starting with the newest."""
        if choices := column.choices or column.labels or ((False, True) if column.type == "boolean" else ()):
            return choices[-1 - next(self._turns[instance.release, column.fact]) % len(choices)]
        return f"{column.fact}-{next(self._numbers)}" if column.type == "text" else next(self._numbers)


def _takes_null(column: Column) -> bool:
    return column.null and not column.choices


def _step(action: str, table: Table, row_id: int | None, facts: Row) -> Row:
    values = {column.name: stored(column, facts[column.fact]) for column in table.values if column.fact in facts}
    return {"action": action, "model": table.model, "key": table.key, "id": row_id, "values": values}
