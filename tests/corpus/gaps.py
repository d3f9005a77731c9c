"""Finds the steps after which the catalogue enforces less than it does both before and after their migration.

An object's *successors* are the objects that the migration adds to its table, in its family, with a column in common. Names never count.
After every step, an object or each of its successors must exist, and never both a trigger and its successor. This shares no code with
`syzygy check --scratch`, which applies the same rule.
"""

import enum
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

import psycopg

from tests.e2e.support.commits import observing_commits

# A key is its index, which a constraint may adopt later. `definition` has no name of the object, and a constraint that is NOT VALID is
# enforced already. The parts of a trigger are its events. A column has two parts, because a rename keeps its number, and a copy its name.
_OBJECTS = r"""
WITH found (family, identity, relation, name, definition, numbers, events) AS (
  SELECT 'key', 'index ' || indexrelid, indrelid, indexrelid::regclass::text, substring(pg_get_indexdef(indexrelid) FROM ' USING .*'),
      indkey::int2[] || ARRAY(SELECT refobjsubid::int2 FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = indexrelid AND refobjid = indrelid),
      0
    FROM pg_index WHERE (indisunique OR indisexclusion) AND indisvalid AND indrelid >= 16384
  UNION ALL SELECT CASE contype WHEN 'f' THEN 'reference' ELSE 'condition' END, 'constraint ' || oid, conrelid, conname::text,
      regexp_replace(pg_get_constraintdef(oid), ' NOT VALID$', ''), conkey, 0
    FROM pg_constraint WHERE contype IN ('f', 'c') AND conparentid = 0 AND conrelid >= 16384
  UNION ALL SELECT 'condition', format('not null %s %s', attrelid, attnum), attrelid, format('NOT NULL of %I', attname),
      format('CHECK ((%I IS NOT NULL))', attname), ARRAY[attnum], 0
    FROM pg_attribute WHERE attnotnull AND attnum > 0 AND NOT attisdropped AND attrelid >= 16384
  UNION ALL SELECT 'default', format('default %s %s', attrelid, attnum), attrelid, format('the default of %I', attname), attname::text, ARRAY[attnum], 0
    FROM pg_attribute WHERE (atthasdef OR attidentity <> '') AND attnum > 0 AND NOT attisdropped AND attrelid >= 16384
  UNION ALL SELECT 'trigger', 'trigger ' || oid, tgrelid, tgname::text, substring(pg_get_triggerdef(oid) FROM ' (?:BEFORE|AFTER) .*'), '{}', tgtype
    FROM pg_trigger WHERE NOT tgisinternal
)
SELECT coalesce(jsonb_agg(jsonb_build_array(family, identity, relation, relation::regclass::text, name, definition,
    ARRAY(SELECT unnest(ARRAY['number ' || attnum, 'name ' || attname]) FROM pg_attribute WHERE attrelid = relation AND attnum = ANY (numbers)
      UNION ALL SELECT 'event ' || event FROM unnest(ARRAY[4, 8, 16, 32]) AS event WHERE events & event <> 0))), '[]')
  FROM found JOIN pg_class ON pg_class.oid = relation WHERE relkind IN ('r', 'p') AND relnamespace::regnamespace::text !~ '^syzygy'
"""
# The definitions depend on the search path, which a migration may set.
_READER = f"CREATE FUNCTION syzygy.enforced() RETURNS jsonb LANGUAGE sql SET search_path = '' SET jit = off AS $sql${_OBJECTS}$sql$"


class Family(enum.Enum):
    KEY = "key"
    REFERENCE = "reference"
    CONDITION = "condition"
    DEFAULT = "default"
    TRIGGER = "trigger"


@dataclass(frozen=True)
class Enforced:
    family: Family
    identity: str  # survives a rename, but not a drop
    table_oid: str
    table: str
    name: str
    definition: str
    parts: frozenset[str]

    @property
    def meaning(self) -> tuple[Family, str, str]:
        return self.family, self.table_oid, self.definition

    def succeeds(self, old: "Enforced") -> bool:
        if self.table_oid != old.table_oid:
            return False
        if (old.family, self.family) == (Family.TRIGGER, Family.CONDITION):
            return self.identity.startswith("constraint ")  # a CHECK can replace a trigger that rejects rows
        return self.family is old.family and not self.parts.isdisjoint(old.parts)


class State:
    def __init__(self, rows: list[list[Any]]) -> None:
        self.objects = [Enforced(Family(family), *texts, frozenset(parts)) for family, *texts, parts in rows]
        self._known = {key: enforced for enforced in self.objects for key in (enforced.identity, enforced.meaning)}

    def equal_to(self, enforced: Enforced) -> Enforced | None:
        """The object itself, or else one with its definition."""
        return self._known.get(enforced.identity) or self._known.get(enforced.meaning)

    def __contains__(self, enforced: Enforced) -> bool:
        return self.equal_to(enforced) is not None


@dataclass(frozen=True)
class Gap:
    old: Enforced
    new: Enforced
    fault: str
    steps: list[int]

    def __str__(self) -> str:
        return f"{self.old.table}: {self.old.name} and its successor {self.new.name} {self.fault} after steps {self.steps}"


def gaps_in(before: State, states: Sequence[State]) -> Iterator[Gap]:
    """`states` has one for each step."""
    after = states[-1]
    added = [new for new in after.objects if new not in before]
    for old in before.objects:
        kept = after.equal_to(old)
        for new in [kept] if kept else [new for new in added if new.succeeds(old)]:
            if steps := [step for step, state in enumerate(states, 1) if old not in state and new not in state]:
                yield Gap(old, new, "are both missing", steps)
            are_rivals = not kept and new.family is Family.TRIGGER
            if steps := [step for step, state in enumerate(states, 1) if are_rivals and old in state and new in state]:
                yield Gap(old, new, "both fire", steps)


@contextmanager
def watching_for_gaps(url: str) -> Iterator[list[Gap]]:
    """The block applies all steps of one migration. Afterwards, the list has their gaps."""
    gaps: list[Gap] = []
    with psycopg.connect(url, autocommit=True) as connection:
        connection.execute(_READER)
        [(before,)] = connection.execute("SELECT syzygy.enforced()").fetchall()
        with observing_commits(url, "syzygy.enforced()") as states:
            yield gaps
        connection.execute("DROP FUNCTION syzygy.enforced()")
    gaps += gaps_in(State(before), [State(rows) for rows in states])
