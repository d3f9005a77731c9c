"""The table. Every outcome in it is run by a test module of this folder, which takes one group of rows."""

from typing import NamedTuple

from . import changes, conditions, tenants
from .changes import Change
from .conditions import Condition
from .scene import Outcome

HOLDS, GIVES_UP, BLOCKS, ABORTS, MISLEADS = Outcome


class Row(NamedTuple):
    """An applier holds in a condition if it holds in all rows that have its `name`."""

    name: str
    condition: Condition
    change: Change
    cli: Outcome
    django: Outcome
    psql: Outcome
    plain_django: Outcome
    reason: str = ""  # why an applier does not hold
    variant: str = ""  # tells the rows of one condition apart
    is_ordinary: bool = True  # the condition counts towards the minimum that each applier must hold in
    since: int = 0  # the first major version of PostgreSQL that has the condition
    has_tenants: bool = False  # the tools are those of tenant_tools.py


def _row(name: str, condition: Condition, change: Change, *outcomes: Outcome, **more: object) -> Row:
    name, _, variant = name.partition(": ")
    return Row(name, condition, change, *outcomes, variant=variant, **more)


def _further(name: str, condition: Condition, change: Change, *outcomes: Outcome, **more: object) -> Row:
    return _row(name, condition, change, *outcomes, is_ordinary=False, **more)


def _of_tenants(name: str, condition: Condition, change: Change, *outcomes: Outcome, **more: object) -> Row:
    return _further(name, condition, change, *outcomes, has_tenants=True, **more)


# The outcomes are those of the CLI, the Django package, psql and plain Django.
# fmt: off
VACUUM = [
    _row("autovacuum and a new column", conditions.autovacuum, changes.COLUMN, HOLDS, HOLDS, HOLDS, HOLDS),
    _row("autovacuum and a weak lock: validation", conditions.autovacuum, changes.VALIDATION, HOLDS, HOLDS, HOLDS, HOLDS),
    _row("autovacuum and a weak lock: comment", conditions.autovacuum, changes.COMMENT, HOLDS, HOLDS, HOLDS, HOLDS),
    _row("anti-wraparound vacuum", conditions.wraparound_vacuum, changes.COLUMN, HOLDS, HOLDS, BLOCKS, BLOCKS),
]

UPGRADES = [
    _row("lock upgrade between statements", conditions.requests_read_and_then_write, changes.UPGRADE, HOLDS, HOLDS, ABORTS, ABORTS),
    _row("lock upgrade in one string", conditions.requests_read_and_then_write, changes.UPGRADE_IN_ONE_STRING, HOLDS, HOLDS, ABORTS, ABORTS),
    _row("lock upgrade with a DO block: inside", conditions.requests_read_and_then_write, changes.UPGRADE_IN_A_BLOCK, HOLDS, HOLDS, ABORTS, ABORTS),
    _row("lock upgrade with a DO block: after", conditions.requests_read_and_then_write, changes.UPGRADE_AFTER_A_BLOCK, HOLDS, HOLDS, ABORTS, ABORTS),
    _row("lock upgrade with a DO block: after a handler", conditions.requests_read_and_then_write, changes.UPGRADE_AFTER_A_HANDLER,
         HOLDS, HOLDS, ABORTS, ABORTS),
    _further("a DO block skips the branch that would lock", conditions.endless_report, changes.SKIPPED_BRANCH, HOLDS, HOLDS, HOLDS, HOLDS),
]

TRAFFIC = [
    _row("a table that is never idle", conditions.never_idle, changes.COLUMN, HOLDS, HOLDS, HOLDS, HOLDS),
    _row("pg_dump", conditions.pg_dump, changes.COLUMN, HOLDS, HOLDS, BLOCKS, BLOCKS),
    _row("two tables in the opposite order: two statements", conditions.opposite_order, changes.TWO_TABLES, HOLDS, HOLDS, ABORTS, ABORTS),
    _row("two tables in the opposite order: one string", conditions.opposite_order, changes.TWO_TABLES_IN_ONE_STRING, HOLDS, HOLDS, ABORTS, ABORTS),
    _row("eight partitions that are never idle", conditions.busy_partitions, changes.PARTITIONED_COLUMN, GIVES_UP, GIVES_UP, BLOCKS, BLOCKS,
         reason="A session waits for one partition at a time, and both appliers let all partitions share one lock timeout."),
]

SETTINGS = [
    _row("idle timeouts", conditions.idle_timeouts, changes.COLUMN, HOLDS, HOLDS, BLOCKS, BLOCKS),
    _row("statement_timeout or lock_timeout: index", conditions.statement_timeout, changes.INDEX, HOLDS, HOLDS, GIVES_UP, GIVES_UP),
    _row("statement_timeout or lock_timeout: backfill", conditions.statement_timeout, changes.BACKFILL, HOLDS, HOLDS, GIVES_UP, GIVES_UP),
    _row("statement_timeout or lock_timeout: handwritten index", conditions.lock_timeout, changes.CONCURRENT_INDEX, HOLDS, HOLDS, GIVES_UP, GIVES_UP),
    _further("a proxy that keeps the session", conditions.statement_timeout_behind_a_proxy, changes.INDEX, HOLDS, HOLDS, GIVES_UP, GIVES_UP),
    _row("transaction_timeout: index", conditions.transaction_timeout, changes.INDEX, HOLDS, HOLDS, GIVES_UP, GIVES_UP, since=17),
    _row("transaction_timeout: backfill", conditions.transaction_timeout, changes.BACKFILL, HOLDS, HOLDS, GIVES_UP, GIVES_UP, since=17),
    _further("transaction_timeout and a slow migration without steps", conditions.transaction_timeout, changes.UPDATE,
             HOLDS, GIVES_UP, GIVES_UP, GIVES_UP, since=17,
             reason="Django's own operations keep the settings of their connection, which a team may rely on to limit a migration."),
    _row("repeatable read: update", conditions.repeatable_read, changes.UPDATE, HOLDS, HOLDS, GIVES_UP, GIVES_UP),
    _row("repeatable read: backfill", conditions.repeatable_read, changes.BACKFILL, HOLDS, HOLDS, GIVES_UP, GIVES_UP),
    _row("connection limit", conditions.connection_limit, changes.COLUMN, HOLDS, GIVES_UP, GIVES_UP, GIVES_UP,
         reason="The CLI connects again. Django's connection belongs to the project, so migrate exits 66 without applying anything."),
    _further("no privilege for the fence", conditions.no_privilege_for_the_fence, changes.COLUMN, GIVES_UP, HOLDS, BLOCKS, BLOCKS,
             reason="The CLI keeps its history in the schema syzygy. Django has its own, and runs without the fence."),
]

INTERRUPTIONS = [
    _row("SIGTERM: lock wait", conditions.sigterm_in_a_lock_wait, changes.COLUMN, HOLDS, HOLDS, HOLDS, HOLDS),
    _row("SIGTERM: statement", conditions.sigterm, changes.COLUMN_THEN_GATE, HOLDS, HOLDS, HOLDS, HOLDS),
    _row("SIGTERM: index", conditions.sigterm, changes.INDEX, HOLDS, HOLDS, HOLDS, HOLDS),
    _row("SIGTERM: backfill", conditions.sigterm, changes.BACKFILL, HOLDS, HOLDS, HOLDS, HOLDS),
    _row("SIGTERM in a handwritten concurrent index", conditions.sigterm, changes.TWO_CONCURRENT_INDEXES, HOLDS, HOLDS, GIVES_UP, GIVES_UP),
    _row("absent synchronous standby: reads", conditions.absent_standby, changes.GATE_THEN_COLUMN, HOLDS, HOLDS, BLOCKS, BLOCKS),
    _row("absent synchronous standby: SIGTERM", conditions.sigterm_without_standby, changes.GATE_THEN_COLUMN, HOLDS, HOLDS, GIVES_UP, HOLDS),
    _row("frozen in a transaction", conditions.frozen_in_a_transaction, changes.COLUMN_THEN_GATE, HOLDS, HOLDS, BLOCKS, BLOCKS),
    _row("frozen in an index", conditions.frozen_in_an_index, changes.INDEX, HOLDS, HOLDS, BLOCKS, BLOCKS),
]

SCHEMAS = [
    _row("a generated unique index fails", conditions.duplicates, changes.UNIQUE, HOLDS, HOLDS, HOLDS, HOLDS),
    _row("a handwritten unique index fails: duplicates", conditions.duplicates, changes.CONCURRENT_UNIQUE, HOLDS, HOLDS, MISLEADS, MISLEADS),
    _row("a handwritten unique index fails: leftover", conditions.invalid_index, changes.CONCURRENT_UNIQUE, HOLDS, HOLDS, MISLEADS, MISLEADS),
    _further("a foreign key fails its validation", conditions.missing_parent, changes.FOREIGN_KEY, HOLDS, HOLDS, HOLDS, HOLDS),
    _row("a partitioned table: column", conditions.quiet, changes.PARTITIONED_COLUMN, HOLDS, HOLDS, HOLDS, HOLDS),
    _row("a partitioned table: type", conditions.quiet, changes.PARTITIONED_TYPE, HOLDS, HOLDS, HOLDS, HOLDS),
    _row("an index on a partitioned table", conditions.writes_during_build, changes.PARTITIONED_INDEX, HOLDS, HOLDS, BLOCKS, BLOCKS),
]

TENANTS = [
    _of_tenants("a function with a fixed path", tenants.refused_for_a_marker, tenants.FIXED_PATH, GIVES_UP, GIVES_UP, MISLEADS, MISLEADS,
                reason="Both appliers refuse a function that would use the tables of `public` in every tenant."),
    _of_tenants("a test of the catalog: by name", tenants.refused_for_a_marker, tenants.TEST_BY_NAME, GIVES_UP, GIVES_UP, MISLEADS, MISLEADS,
                reason="Both appliers refuse a block that would change only the first tenant."),
    _of_tenants("a test of the catalog: in the own schema", conditions.quiet, tenants.TEST_IN_OWN_SCHEMA, HOLDS, HOLDS, HOLDS, HOLDS),
    _of_tenants("a tenant without a schema: nothing pending", tenants.listed_after_the_release, tenants.COLUMN, HOLDS, HOLDS, GIVES_UP, GIVES_UP),
    _of_tenants("a tenant without a schema: a migration", tenants.listed_before_the_release, tenants.COLUMN, GIVES_UP, HOLDS, GIVES_UP, GIVES_UP,
                reason="The CLI takes every listed tenant to be in use. django-tenants commits a tenant's row before it creates the schema."),
    _of_tenants("a tenant is deleted during a release", tenants.deleted_during_the_release, tenants.COLUMN, HOLDS, HOLDS, GIVES_UP, GIVES_UP),
    _of_tenants("a tenant waits for a lock: in a release", tenants.lock_wait_in_a_release, tenants.COLUMN, HOLDS, HOLDS, BLOCKS, BLOCKS),
    _of_tenants("a tenant waits for a lock: catching up", tenants.lock_wait_while_catching_up, tenants.COLUMN, HOLDS, HOLDS, BLOCKS, BLOCKS),
    _of_tenants("a deleted tenant has a copy", tenants.deleted_after_a_drop, tenants.DROP, HOLDS, HOLDS, HOLDS, HOLDS),
]
# fmt: on

ROWS = [*VACUUM, *UPGRADES, *TRAFFIC, *SETTINGS, *INTERRUPTIONS, *SCHEMAS, *TENANTS]
