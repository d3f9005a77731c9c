"""What an application can learn about its table from the catalog."""

import json
from dataclasses import dataclass

import psycopg

from .snapshot import FIRST_USER_OID, query
from .tables import delimit, literal


@dataclass(frozen=True)
class Attribute:
    name: str
    type: str  # pg_type.typname; of the base type for a domain
    modifier: int  # pg_attribute.atttypmod
    labels: tuple[str, ...]  # of an enum
    nullable: bool
    has_default: bool
    generated: bool  # the database computes it


@dataclass(frozen=True)
class Key:
    columns: tuple[str, ...]
    constraint: str  # empty for a unique index
    primary: bool
    index: str  # as SQL


@dataclass(frozen=True)
class Schema:
    namespace: str
    table: str
    columns: tuple[Attribute, ...]  # in the order of SELECT *
    keys: tuple[Key, ...]
    parents: tuple[str, ...]  # tables that it references
    functions: tuple[str, ...]  # those without arguments

    @property
    def names(self) -> list[str]:
        return [column.name for column in self.columns]


_DESCRIBE = """
SELECT json_build_object(
  'columns', (SELECT json_agg(json_build_array(attname, base.typname, atttypmod,
      ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = base.oid ORDER BY enumsortorder),
      NOT (attnotnull OR own.typnotnull), atthasdef OR own.typdefault IS NOT NULL,
      attidentity <> '' OR attgenerated <> '' OR pg_get_serial_sequence($1::text, attname) IS NOT NULL) ORDER BY attnum)
    FROM pg_attribute JOIN pg_type AS own ON own.oid = atttypid JOIN pg_type AS base ON base.oid = coalesce(nullif(own.typbasetype, 0), own.oid)
    WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped),
  'keys', ARRAY(SELECT json_build_array(
      ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = $1 AND attnum = ANY (indkey[0:indnkeyatts - 1]) ORDER BY attnum),
      coalesce((SELECT conname FROM pg_constraint WHERE conindid = indexrelid AND conrelid = $1 AND contype IN ('p', 'u')), ''), indisprimary,
      indexrelid::regclass::text)
    FROM pg_index WHERE indrelid = $1 AND indisunique AND indimmediate ORDER BY indexrelid::regclass::text),
  'parents', ARRAY(SELECT DISTINCT confrelid::regclass::text FROM pg_constraint WHERE conrelid = $1 AND contype = 'f'),
  'functions', ARRAY(SELECT proname FROM pg_proc WHERE oid >= {first} AND pronamespace = to_regnamespace('public')
    AND pronargs = 0 AND prorettype <> 'trigger'::regtype ORDER BY 1)
) AS description
"""


def prepare(connection: psycopg.Connection) -> None:
    connection.execute(f"PREPARE describe_table (regclass) AS {_DESCRIBE.format(first=FIRST_USER_OID)}")


def read_schema(connection: psycopg.Connection, namespace: str, table: str) -> Schema:
    (row,) = query(connection, f"EXECUTE describe_table ({literal(f'{delimit(namespace)}.{delimit(table)}')})")
    found = json.loads(row["description"] or "")
    columns = tuple(
        Attribute(name, type_name, modifier, tuple(labels), *flags) for name, type_name, modifier, labels, *flags in found["columns"]
    )
    keys = tuple(Key(tuple(names), *others) for names, *others in found["keys"])
    return Schema(namespace, table, columns, keys, tuple(found["parents"]), tuple(found["functions"]))
