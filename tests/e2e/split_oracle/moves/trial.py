"""Takes one case through its release, and compares what each release reads with the model."""

import random
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass, replace

import psycopg

from ..cases import Migrator
from ..migrations import File, run_statements, steps_in
from ..pipeline import Refusal, stages_of
from ..results import Trace, Violation
from ..servers import Database, server_error, start_postgres
from ..snapshot import query
from ..tables import OWNER, literal, quote
from ..workspace import CHANGE_FILE, SETUP_FILE, STEPS_FILE, Workspace
from .cases import Case
from .shapes import Column, Value

_MIGRATOR = Migrator(OWNER, "UTC", "ISO", skips_triggers=False)
_IDS = range(1, 5)
_WRITES_PER_PHASE = 12
_CASES_PER_SERVER = 250  # as in batch.py
_CHECK_VIOLATION = "23514"

Assignments = dict[str, str | None]  # text by the column's SQL name


@dataclass(frozen=True)
class Code:
    """One release of the application."""

    name: str
    columns: tuple[Column, ...]
    is_new: bool

    def assignments(self, value: Value) -> Assignments:
        return {column.name: column.stored(value) for column in self.columns}


@dataclass(frozen=True)
class Row:
    value: Value
    part: int = 0


def _set(assignments: Mapping[str, str | None]) -> str:
    return ", ".join(f"{name} = {literal(text)}" for name, text in assignments.items())


def _insert(assignments: Mapping[str, str | None], updated: Sequence[str] = ()) -> str:
    sql = f"INSERT INTO items ({', '.join(assignments)}) VALUES ({', '.join(map(literal, assignments.values()))})"
    upsert = ", ".join(f"{name} = excluded.{name}" for name in updated)
    return f"{sql} ON CONFLICT (id, part) DO UPDATE SET {upsert}" if updated else sql


class Trial:
    """`rows` is the model."""

    def __init__(self, database: Database, case: Case, trace: Trace) -> None:
        self._database, self._case, self._trace = database, case, trace
        self._rng = random.Random(f"move writes {case.seed} {case.number}")
        self._old, self._new = Code("old code", case.shape.old, False), Code("new code", case.shape.new, True)
        self._rows: dict[int, Row] = {}
        self._triggers_run = case.has_trigger

    def run(self, pre_deploy: Sequence[File], post_deploy: Sequence[File]) -> None:
        old, new = self._old, self._new
        self._database.clear()
        self._apply(File(SETUP_FILE, self._case.setup))
        self._work([old], [old])
        for step in pre_deploy:
            key = self._rng.choice(list(self._rows) or [0])
            read_before = self._whole_row(key)
            self._apply(step)
            if read_before and self._case.copies_back:  # so that a case without the reverse fails only for lack of it
                self._execute(old, f"UPDATE items SET {_set(read_before)} WHERE id = {key}")
            self._work([old], [old], 3)
        self._work([old, new], [old, new], 2 * _WRITES_PER_PHASE)
        self._work([new], [old, new])
        self._work([old], [old, new])  # the rollback
        self._work([old, new], [old, new], 2 * _WRITES_PER_PHASE)
        self._write_both_sides()
        self._triggers_run = False  # `seen` is about to come from the new columns
        for step in post_deploy:
            self._apply(step)
            self._work([new], [new], 3)
        names = "SELECT tgname FROM pg_trigger UNION SELECT proname FROM pg_proc UNION SELECT attname FROM pg_attribute"
        if left := query(self._database.client, f"SELECT * FROM ({names}) AS names (name) WHERE name ~ 'syzygy_'"):
            raise Violation("a helper remains", str(left))

    def _apply(self, file: File) -> None:
        self._trace(f"==== {file.name}")
        if failure := run_statements(self._database, _MIGRATOR, file):
            raise Violation("a step fails", f"{file.name}: {failure.message}")

    def _work(self, writers: Sequence[Code], readers: Sequence[Code], writes: int = _WRITES_PER_PHASE) -> None:
        for _ in range(writes):
            code = self._rng.choice(writers)
            sql = self._next_write(code)
            self._execute(code, sql)
            self._compare(readers, f"{code.name}: {sql}")

    def _execute(self, code: Code, sql: str) -> None:
        self._trace(f"{code.name}: {sql}")
        try:
            query(self._database.client, sql)
        except psycopg.Error as error:
            raise Violation(f"{code.name}: a write fails", f"{sql}: {server_error(error)}") from None

    def _compare(self, readers: Sequence[Code], after: str) -> None:
        for code in readers:
            reads = ", ".join(f"{column.read} AS c{number}" for number, column in enumerate(code.columns))
            found = {int(str(row.pop("id"))): list(row.values()) for row in query(self._database.client, f"SELECT id, {reads} FROM items")}
            expected = {key: [column.text(row.value) for column in code.columns] for key, row in self._rows.items()}
            if found != expected:
                raise Violation(f"{code.name}: wrong values", f"after {after}\nit reads {found}, not {expected}")
        # The key that a write has left out is put back after the table's triggers.
        if self._triggers_run and not self._case.shape.source_stays:
            current = ", ".join(column.read for column in self._old.columns)
            if stale := query(self._database.client, f"SELECT id FROM items WHERE seen <> concat({current})"):
                raise Violation("a trigger sees an outdated value", f"after {after}\nin {stale}")

    def _whole_row(self, key: int) -> Assignments:
        """With the columns that the application does not know."""
        rows = query(self._database.client, f"SELECT * FROM items WHERE id = {key}")
        return {quote(name): text for row in rows for name, text in row.items()}

    # Each of these returns a statement, and changes the model as that must.

    def _next_write(self, code: Code) -> str:
        key = self._rng.choice(_IDS)
        if key not in self._rows:
            return self._add(code, key)
        writes = [self._update, self._update, self._save, self._save, self._upsert, self._echo, self._leave_alone]
        return self._rng.choice(writes)(code, key)

    def _may_omit(self, code: Code) -> bool:
        case = self._case
        default = case.new_default if code.is_new else case.old_default
        return default is not None or (not case.required and case.old_default is None)

    def _add(self, code: Code, key: int) -> str:
        value = self._rng.choice(self._case.values)
        assignments = code.assignments(value)
        if self._may_omit(code) and self._rng.random() < 0.3:
            value, assignments = self._case.new_default if code.is_new else self._case.old_default, {}
        elif code.is_new and self._case.shape.source_stays and (not self._case.old_default or self._rng.random() < 0.5):
            assignments[self._old.columns[0].name] = "{}"
        self._rows[key] = Row(value)
        return _insert({"id": str(key), **assignments}, ["memo", *assignments] if self._rng.random() < 0.3 else [])

    def _change(self, code: Code, key: int) -> Assignments:
        """Of one of its columns, often to the value that it has."""
        column, row, value = self._rng.choice(code.columns), self._rows[key], self._rng.choice(self._case.values)
        if value is not None and row.value is not None:
            value = tuple(part if number in column.parts else row.value[number] for number, part in enumerate(value))
        self._rows[key] = replace(row, value=value)
        return {column.name: column.stored(value)}

    def _update(self, code: Code, key: int) -> str:
        assignments = self._change(code, key)
        if self._rng.random() < 0.2:
            self._rows[key] = replace(self._rows[key], part=1 - self._rows[key].part)
            assignments["part"] = str(self._rows[key].part)
        return f"UPDATE items SET {_set(assignments)} WHERE id = {key}"

    def _known_columns(self, code: Code, key: int) -> Assignments:
        """All that an ORM saves."""
        source = self._old.assignments(self._rows[key].value) if self._case.shape.source_stays else {}
        if self._rng.random() < 0.6:
            self._change(code, key)
        elif code.is_new and source:  # it has saved this object before, so the key in its document may be outdated
            source = self._old.assignments(self._rng.choice(self._case.values))
        return {"memo": str(self._rng.randrange(3)), **source, **code.assignments(self._rows[key].value)}

    def _save(self, code: Code, key: int) -> str:
        return f"UPDATE items SET {_set(self._known_columns(code, key))} WHERE id = {key}"

    def _upsert(self, code: Code, key: int) -> str:
        assignments = self._known_columns(code, key)
        return _insert({"id": str(key), "part": str(self._rows[key].part), **assignments}, list(assignments))

    def _echo(self, code: Code, key: int) -> str:
        """Writes back the result of SELECT *."""
        assignments = self._whole_row(key)
        if self._rng.random() < 0.7:
            assignments |= {quote(name.strip('"')): text for name, text in self._change(code, key).items()}
        if self._rng.random() < 0.5:
            return _insert(assignments, list(assignments))
        return f"UPDATE items SET {_set(assignments)} WHERE id = {key}"

    def _leave_alone(self, code: Code, key: int) -> str:
        if self._rng.random() < 0.4:
            del self._rows[key]
            return f"DELETE FROM items WHERE id = {key}"
        document = f", {self._old.columns[0].name} = '{{}}'" if code.is_new and self._case.shape.source_stays else ""
        return f"UPDATE items SET memo = 9{document} WHERE id = {key}"

    def _write_both_sides(self) -> None:
        """Values that disagree are rejected."""
        values = self._case.shape.values
        for key, row in self._rows.items():
            others = [value for value in values if value not in (row.value, self._case.old_default)]
            if len(others) < 2:
                continue
            for_old, for_new = self._rng.sample(others, 2)
            both = self._old.assignments(for_old) | self._new.assignments(for_new)
            statements = [_insert({"id": "9", **both})] if self._differ_beyond_defaults(for_old, for_new) else []
            if len(self._old.columns) == 1:  # otherwise the changed parts may agree
                statements.append(f"UPDATE items SET {_set(both)} WHERE id = {key}")
            for sql in statements:
                self._require_rejection(sql)

    def _differ_beyond_defaults(self, for_old: Value, for_new: Value) -> bool:
        """A value that equals its column's default is not a write. Nor is one whose default has a quote, which is not compared."""
        default = self._case.old_default
        if default is not None and "'" in "".join(default):
            return False
        return any(column.text(for_old) not in (column.text(for_new), column.text(default)) for column in self._old.columns)

    def _require_rejection(self, sql: str) -> None:
        self._trace(f"both: {sql}")
        try:
            query(self._database.client, sql)
        except psycopg.Error as error:
            if server_error(error).sqlstate == _CHECK_VIOLATION:
                return
        raise Violation("a contradiction is not rejected", sql)


def _steps_of(workspace: Workspace, case: Case, trace: Trace) -> tuple[list[File], list[File]]:
    """`check` must accept them without an answer."""
    ended, files = workspace.split({SETUP_FILE: case.setup, CHANGE_FILE: case.change}, *case.flags)
    trace(f"{case.setup}\n{case.change}\n==== syzygy split {case.flags}: exit {ended.code}\n{ended.err.strip()}")
    if ended.code != 0:
        raise Violation("split fails", ended.err.strip())
    if isinstance(report := stages_of(workspace.check(files)), Refusal):
        raise Violation("check rejects what split accepts", report.message)
    return steps_in(STEPS_FILE, files[STEPS_FILE], "pre_deploy"), steps_in(STEPS_FILE, files[STEPS_FILE], "post_deploy")


def violations(cases: Sequence[Case], trace: Trace = lambda text: None) -> Iterator[tuple[Case, Violation]]:
    for first in range(0, len(cases), _CASES_PER_SERVER):
        with ExitStack() as stack:
            workspace = stack.enter_context(closing(Workspace()))
            database = stack.enter_context(closing(Database(stack.enter_context(closing(start_postgres(""))), "subject")))
            for case in cases[first : first + _CASES_PER_SERVER]:
                try:
                    Trial(database, case, trace).run(*_steps_of(workspace, case, trace))
                except Violation as violation:
                    yield case, violation
