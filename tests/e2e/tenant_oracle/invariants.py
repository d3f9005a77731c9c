"""What must hold at any moment, and after each release."""

import copy
import random
from collections import Counter

import psycopg

from ..tenants.fleet import Database, Fleet
from .application import Application
from .ledger import Rows
from .releases import Release

# Without the order of the columns, which a revert changes, and without the list of tenants, which a lead in `public` has.
_OBJECTS = """
WITH own (id) AS (SELECT oid FROM pg_namespace WHERE nspname = current_schema())
SELECT concat_ws(' ', attname, format_type(atttypid, atttypmod), attnotnull, atthasdef) FROM pg_attribute
  WHERE attrelid = 'users'::regclass AND attnum > 0 AND NOT attisdropped
UNION ALL SELECT pg_get_indexdef(indexrelid, 0, true) || ' ' || indisvalid FROM pg_index WHERE indrelid = 'users'::regclass
UNION ALL SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'users'::regclass
UNION ALL SELECT tgname FROM pg_trigger WHERE tgrelid = 'users'::regclass
UNION ALL SELECT relname FROM pg_class, own WHERE relnamespace = own.id AND relname NOT LIKE 'tenants%'
UNION ALL SELECT proname FROM pg_proc, own WHERE pronamespace = own.id
"""
_RUNS = "SELECT step FROM syzygy.history WHERE application = %s AND direction = 'up' AND NOT adopted"


def check_works_everywhere(fleet: Fleet, application: Application, release: Release) -> None:
    """Its writes are rolled back, because the release is not running."""
    with application.lock:
        for tenant, ledger in application.ledgers.items():
            with fleet.connect(tenant) as connection, connection.transaction(force_rollback=True):

                def execute(statement: str) -> Rows:
                    return connection.execute(statement).fetchall()

                scratch = copy.deepcopy(ledger)
                try:
                    scratch.insert(release, execute, random.Random(0))
                    scratch.update(release, execute, random.Random(0))
                    scratch.read_all(release, execute)
                except psycopg.Error as error:
                    raise AssertionError(f"{release.name} is approved, but fails in {tenant}: {error}") from None


def check_schemas(fleet: Fleet, empty: Database, migrations: list[str]) -> None:
    with empty.server.connect(empty.name) as connection, connection.transaction(force_rollback=True):
        for migration in migrations:
            connection.execute(migration.partition("-- syzygy:down")[0])
        expected = set(connection.execute(_OBJECTS))
    for schema in fleet.databases:
        found = set(fleet.sql(schema, _OBJECTS))
        assert found == expected, f"{schema} lacks {sorted(expected - found)}, and also has {sorted(found - expected)}"


def check_histories(fleet: Fleet, steps: list[str], undone: dict[str, Counter[str]]) -> None:
    """`undone` counts the runs that an operator has taken back in each schema."""
    for schema in fleet.databases:
        assert fleet.applied(schema) == steps, f"{schema} has applied {fleet.applied(schema)} instead of {steps}"
        runs = Counter(step for (step,) in fleet.sql(schema, _RUNS, fleet.application_of(schema)))
        expected = Counter(steps) + undone[schema]
        assert runs == expected, f"in {schema}, {list(runs - expected)} ran too often, and {list(expected - runs)} too rarely"
