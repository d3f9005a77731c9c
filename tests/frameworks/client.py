"""A user of the application. It alone writes its rows, so the ledger knows the order of their writes although clients overlap."""

import itertools
import logging
import random
import threading
from collections import defaultdict
from collections.abc import Collection, Iterable
from datetime import UTC, datetime, timedelta
from typing import Any

from . import seeds
from .cell import Cell
from .instance import Instance, RequestFailed
from .ledger import Ledger, Row, stored, wrong_types
from .schema import UPSERT_KEY, Column, Table

_DATE_PRECISION = timedelta(milliseconds=1)  # of JavaScript


class Workload:
    """What the clients share. Its attributes are assigned only while no request runs."""

    def __init__(self, read_as_strings: Collection[str]) -> None:
        self.ledger = Ledger()
        self.cell = Cell()  # receives the counts
        self.entity = ""  # what the requests are about
        self.locks_rows = False  # whether code that saves whole rows locks them, as the manual prescribes during a backfill
        self._read_as_strings = read_as_strings
        self._mutex = threading.Lock()
        self._running = 0
        self._numbers = itertools.count(seeds.IDS.stop)
        self._turns = defaultdict(itertools.count)

    def send(self, instance: Instance, steps: list[Row]) -> list[Any]:
        """Empty if the request failed."""
        action = steps[0]["action"]
        results, errors = [], []
        with instance.busy:
            with self._mutex:
                self.cell.requests += 1
                self.cell.overlapping += self._running > 0
                self._running += 1
            try:
                results = instance.request([{**step, "locks": self.locks_rows} for step in steps])
            except RequestFailed as error:
                logging.info("%s failed %s: %s", instance.release, steps, error)
                errors.append(f"{instance.release}, {action}: {error}")
            with self._mutex:
                self._running -= 1
                self.cell.errors.update(errors)
                self.cell.writes += not errors and action not in ("read", "load")
        return results

    def judge(self, instance: Instance, table: Table, row_id: int, row: Row | None) -> None:
        with self._mutex:
            self.cell.wrong.update(self.ledger.differences(table, row_id, row))
            self.cell.mistyped.update(f"{instance.release}, read: {text}" for text in wrong_types(table, row or {}, self._read_as_strings))

    def next_value(self, instance: Instance, column: Column) -> Any:
        with self._mutex:
            return seeds.nth_value(column, next(self._turns[instance.release, column.fact] if seeds.choices_of(column) else self._numbers))

    def tables(self, instance: Instance) -> list[Table]:
        """Those that are written, starting with the entity's own."""
        return [table for table in instance.schema.values() if table.entity == self.entity and not table.query]

    def columns(self, instance: Instance) -> dict[str, Column]:
        """One for each fact."""
        return {column.fact: column for table in self.tables(instance) for column in table.values}


class Client:
    def __init__(self, workload: Workload, seeded_ids: Iterable[int], choices: random.Random) -> None:
        self._workload = workload
        self._ledger = workload.ledger
        self._random = choices
        self._ids: dict[str, list[int]] = defaultdict(list(seeded_ids).copy)  # by entity

    def round(self, writer: Instance, other: Instance) -> None:
        """Sends every kind of request to `writer`. Each instance reads what the other one has written."""
        for action, minimal, change in (("insert", False, self.update), ("insert", True, self.update), ("upsert", False, self.upsert)):
            if row_id := self._create(writer, action, minimal):
                self.read(other, row_id)
                change(other, row_id)
                self.read(writer, row_id)
        row_id = self._any_id()
        self.read(writer, row_id)
        self.update(writer, row_id)
        self.read(other, row_id)
        self._delete(writer, self._any_id())

    def any_request(self, instances: list[Instance]) -> None:
        instance = self._random.choice(instances)
        if self._random.random() < 0.2:
            self._create(instance, "insert", minimal=self._random.random() < 0.5)
        else:
            (request,) = self._random.choices((self.read, self.update, self.upsert, self._delete), weights=(2, 3, 2, 1))
            request(instance, self._any_id())

    def read(self, instance: Instance, row_id: int) -> None:
        tables = [table for table in instance.schema.values() if table.entity == self._entity]
        if rows := self._workload.send(instance, [_step("read", table, row_id, {}) for table in tables]):
            for table, row in zip(tables, rows, strict=True):
                self._workload.judge(instance, table, row_id, row)

    def load(self, instance: Instance, row_id: int) -> None:
        """The instance keeps the entity for its next update of this row."""
        self._workload.send(instance, [_step("load", self._workload.tables(instance)[0], row_id, {})])

    def update(self, instance: Instance, row_id: int, facts: Row | None = None) -> None:
        facts = facts or self._some_facts(instance)
        tables, time = self._workload.tables(instance), _now()
        steps = [_step("update", table, row_id, facts) for table in tables]
        if self._workload.send(instance, [step for step in steps if step["values"]]):
            self._ledger.update(self._entity, row_id, facts)
            if _has_new_value(tables[0], facts):
                self._ledger.advance(self._entity, row_id, time, versions=1)

    def upsert(self, instance: Instance, row_id: int) -> None:
        self._ledger.update(self._entity, row_id, self.send_upsert(instance, row_id))

    def send_upsert(self, instance: Instance, row_id: int) -> Row:
        """Of an existing row. Returns the acknowledged facts, which the caller enters in the ledger."""
        facts = self._new_facts(instance) | {UPSERT_KEY: self._ledger.value(self._entity, row_id, UPSERT_KEY)}
        own, *children = self._workload.tables(instance)
        steps, time = [_step("upsert", own, None, facts), *(_step("update", table, row_id, facts) for table in children)], _now()
        if not self._workload.send(instance, steps):
            return {}
        self._ledger.advance(self._entity, row_id, time, versions=0)  # few frameworks count an upsert
        return facts

    def _create(self, instance: Instance, action: str, minimal: bool) -> int | None:
        columns = self._workload.columns(instance).values()
        defaults = {column.fact: column.default for column in columns if minimal and (column.default or seeds.takes_null(column))}
        facts, time = self._new_facts(instance, without=defaults), _now()
        own, *children = self._workload.tables(instance)
        results = self._workload.send(
            instance, [_step(action, own, None, facts), *(_step("insert", table, None, facts) for table in children)]
        )
        if not results:
            return None
        if results[0] is None or int(results[0]) in self._ledger.ids(self._entity):
            self._workload.cell.wrong.add(f"an {action} of {instance.release} returned no new ID")
            return None
        row_id = int(results[0])
        self._ledger.insert(self._entity, row_id, facts, defaults, time)
        self._ids[self._entity].append(row_id)
        return row_id

    def _delete(self, instance: Instance, row_id: int) -> None:
        step = _step("delete", self._workload.tables(instance)[0], row_id, {})
        if row_id not in seeds.PERMANENT_IDS and self._workload.send(instance, [step]):
            self._ledger.delete(self._entity, row_id)
            self._ids[self._entity].remove(row_id)

    @property
    def _entity(self) -> str:
        return self._workload.entity

    def _any_id(self) -> int:
        """Often a recent one, because the other release may have inserted it."""
        ids = self._ids[self._entity]
        return self._random.choice(ids if self._random.random() < 0.6 else ids[-10:])

    def _new_facts(self, instance: Instance, without: Collection[str] = ()) -> Row:
        columns = self._workload.columns(instance)
        return {fact: self._workload.next_value(instance, column) for fact, column in columns.items() if fact not in without}

    def _some_facts(self, instance: Instance) -> Row:
        columns = [column for column in self._workload.columns(instance).values() if column.name != UPSERT_KEY]
        return {
            column.fact: None if seeds.takes_null(column) and self._random.random() < 0.25 else self._workload.next_value(instance, column)
            for column in self._random.sample(columns, (len(columns) + 1) // 2)
        }


def _has_new_value(table: Table, facts: Row) -> bool:
    """Otherwise the row may be unchanged, and an ORM then sends no UPDATE."""
    return any(facts.get(column.fact) is not None and not seeds.choices_of(column) for column in table.values)


def _now() -> datetime:
    return datetime.now(UTC) - _DATE_PRECISION


def _step(action: str, table: Table, row_id: int | None, facts: Row) -> Row:
    values = {column.name: stored(column, facts[column.fact]) for column in table.values if column.fact in facts}
    return {"action": action, "model": table.model, "key": UPSERT_KEY if action == "upsert" else table.key, "id": row_id, "values": values}
