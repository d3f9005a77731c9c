"""Extends a generated table with a trigger or policy that reads the column which a change is about."""

from dataclasses import dataclass
from random import Random

from .datatypes import INTEGER
from .tables import APPLICATION, AUDIT_TABLE, REVISION, Column, Table

_COLUMN = "<column>"


@dataclass(frozen=True)
class Guard:
    """Its statements have a placeholder for the column."""

    kind: str
    drop: str
    create: str
    function: str = ""  # CREATE OR REPLACE FUNCTION, for a trigger

    def create_for(self, column: str) -> str:
        return self.create.replace(_COLUMN, column)

    def function_for(self, column: str) -> list[str]:
        return [self.function.replace(_COLUMN, column)] if self.function else []


def add_guard(rng: Random, table: Table, column: str) -> Guard:
    """`column` is SQL."""
    guard = rng.choice((_computing, _computing, _stamping, _stamping, _auditing, _policy))(table, column)
    table.statements += [*guard.function_for(column), guard.create_for(column)]
    if guard.kind in ("stamping", "auditing") and rng.random() < 0.15:
        table.statements.append(f"ALTER TABLE {table.sql} ENABLE ALWAYS TRIGGER guard")
    return guard


def _trigger(kind: str, table: Table, event: str, body: str) -> Guard:
    return Guard(
        kind,
        f"DROP TRIGGER guard ON {table.sql}",
        f"CREATE TRIGGER guard {event} ON {table.sql} FOR EACH ROW EXECUTE FUNCTION guard()",
        f"CREATE OR REPLACE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body}; RETURN NEW; END $$",
    )


def _add_counter(table: Table, name: str) -> None:
    table.columns.append(Column(name, INTEGER, default="0"))
    table.statements += [
        f"ALTER TABLE {table.sql} ADD COLUMN {name} int DEFAULT 0",
        f"GRANT SELECT ({name}), INSERT ({name}), UPDATE ({name}) ON {table.sql} TO {APPLICATION}",
    ]


def _computing(table: Table, column: str) -> Guard:
    table.features.append("computing_trigger")
    _add_counter(table, "missing")
    table.statements.append(f"UPDATE {table.sql} SET missing = ({column} IS NULL)::int")
    return _trigger("computing", table, "BEFORE INSERT OR UPDATE", f"NEW.missing := (NEW.{_COLUMN} IS NULL)::int")


def _stamping(table: Table, column: str) -> Guard:
    """As for updated_at, but every firing shows."""
    table.features.append("revision_trigger")
    _add_counter(table, REVISION)
    return _trigger("stamping", table, "BEFORE UPDATE", f"NEW.{REVISION} := OLD.{REVISION} + 1 + (NEW.{_COLUMN} IS NULL)::int")


def _auditing(table: Table, column: str) -> Guard:
    table.features.append("audit_trigger")
    table.statements += [f"CREATE TABLE {AUDIT_TABLE} (id int)", f"GRANT INSERT ON {AUDIT_TABLE} TO {APPLICATION}"]
    log = f"IF NEW.{_COLUMN} IS NOT NULL THEN INSERT INTO public.{AUDIT_TABLE} VALUES (NEW.id); END IF"
    return _trigger("auditing", table, "AFTER UPDATE", log)


def _policy(table: Table, column: str) -> Guard:
    table.features.append("row_security")
    table.statements.append(f"ALTER TABLE {table.sql} ENABLE ROW LEVEL SECURITY")
    create = f"CREATE POLICY guard ON {table.sql} USING ({_COLUMN} IS NOT NULL OR id > 2)"
    return Guard("policy", f"DROP POLICY guard ON {table.sql}", create)
