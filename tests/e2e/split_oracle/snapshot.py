"""Reads the schema, privileges and rows of a database, as text and without object ids or column positions."""

from dataclasses import dataclass

import psycopg

from .tables import OTHER_SCHEMA

Row = dict[str, str | None]
Rows = dict[str, list[Row]]  # by unqualified table name; a parent does not include its children's rows

_SCHEMAS = f"(to_regnamespace('public')::oid, to_regnamespace('{OTHER_SCHEMA}')::oid)"
_FIRST_USER_OID = 16384  # lets the queries skip the system's objects by index


def _acl(expression: str) -> str:
    return f"(SELECT string_agg(item::text, ' ' ORDER BY item::text) FROM unnest({expression}) AS item)"


_CATALOG = f"""
WITH relation AS MATERIALIZED (
  SELECT *, oid::regclass::text AS name FROM pg_class WHERE oid >= {_FIRST_USER_OID} AND relnamespace IN {_SCHEMAS}
)
SELECT aspect, name, value FROM relation, LATERAL (VALUES
    ('relation', concat_ws(' ', relkind, relpersistence, relowner::regrole, reloptions, relreplident, pg_get_expr(relpartbound, oid))),
    ('row security', CASE WHEN relrowsecurity OR relforcerowsecurity THEN concat(relrowsecurity, relforcerowsecurity) END),
    ('privileges', {_acl("nullif(relacl, acldefault('r', relowner))")}),
    ('view', CASE WHEN relkind = 'v' THEN pg_get_viewdef(oid) END)
  ) AS property (aspect, value) WHERE relkind NOT IN ('i', 'I') AND value IS NOT NULL
UNION ALL
SELECT aspect, name || '.' || attname, value
  FROM relation JOIN pg_attribute ON attrelid = relation.oid AND attrelid >= {_FIRST_USER_OID} AND attnum > 0 AND NOT attisdropped,
  LATERAL (VALUES
    ('column', format_type(atttypid, atttypmod)),
    ('collation', nullif(attcollation, 0)::regcollation::text),
    ('not null', nullif(attnotnull, false)::text),
    ('default', (SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = attrelid AND adnum = attnum)),
    ('generation', nullif(concat(attidentity, attgenerated), '')),
    ('sequence', CASE WHEN atthasdef OR attidentity <> '' THEN pg_get_serial_sequence(name, attname) END),
    ('column settings', concat_ws(' ', attstorage, attcompression, nullif(attstattarget, -1),
      -- PostgreSQL 15.20 adds pg_attver, its own value, which changes with each ALTER TABLE. pg_dump omits it too.
      (SELECT array_agg(option) FROM unnest(attoptions) AS option WHERE NOT starts_with(option, 'pg_attver=')))),
    ('inheritance', CASE WHEN attinhcount > 0 THEN concat(attinhcount, attislocal) END),
    ('privileges', {_acl("attacl")})
  ) AS property (aspect, value) WHERE relkind NOT IN ('i', 'I', 'S') AND value IS NOT NULL
UNION ALL
SELECT 'constraint', name || '.' || conname, concat_ws(' ', pg_get_constraintdef(c.oid), convalidated, conislocal, coninhcount)
  FROM relation JOIN pg_constraint AS c ON conrelid = relation.oid AND conrelid >= {_FIRST_USER_OID}
UNION ALL
SELECT 'index', name, concat_ws(' ', pg_get_indexdef(oid), indisvalid, indisclustered, indisreplident)
  FROM relation JOIN pg_index ON indexrelid = oid AND indexrelid >= {_FIRST_USER_OID}
UNION ALL
SELECT 'inheritance', name, inhparent::regclass::text FROM relation JOIN pg_inherits ON inhrelid = oid
UNION ALL
SELECT 'trigger', name || '.' || tgname, concat_ws(' ', pg_get_triggerdef(t.oid), tgenabled)
  FROM relation JOIN pg_trigger AS t ON tgrelid = relation.oid AND NOT tgisinternal
UNION ALL
SELECT 'policy', name || '.' || polname,
    concat_ws(' ', polcmd, polpermissive, polroles::regrole[], pg_get_expr(polqual, polrelid), pg_get_expr(polwithcheck, polrelid))
  FROM relation JOIN pg_policy ON polrelid = relation.oid
UNION ALL
SELECT 'statistics', stxname::text, pg_get_statisticsobjdef_columns(oid) FROM pg_statistic_ext
UNION ALL
SELECT 'function', oid::regprocedure::text, concat_ws(' ', prosrc, proconfig, prosecdef, proacl)
  FROM pg_proc WHERE oid >= {_FIRST_USER_OID} AND pronamespace IN {_SCHEMAS}
UNION ALL
SELECT 'type', oid::regtype::text, typtype::text
  FROM pg_type WHERE oid >= {_FIRST_USER_OID} AND typnamespace IN {_SCHEMAS} AND typtype IN ('d', 'e')
UNION ALL
SELECT 'comment', pg_describe_object(classoid, objoid, objsubid), description FROM pg_description WHERE objoid >= {_FIRST_USER_OID}
"""
_TABLES = (
    f"SELECT relname, oid::regclass::text FROM pg_class WHERE oid >= {_FIRST_USER_OID} AND relnamespace IN {_SCHEMAS} AND relkind = 'r'"
)
_OUTPUT_FORMAT = "SET LOCAL TimeZone = 'UTC'; SET LOCAL DateStyle = 'ISO, MDY'"


@dataclass(frozen=True)
class Snapshot:
    schema: dict[tuple[str, str], str]  # (aspect, object) -> definition
    rows: Rows


def prepare(connection: psycopg.Connection) -> None:
    """Once for each connection: planning the catalog query takes longer than running it."""
    connection.execute(f"PREPARE read_catalog AS {_CATALOG}; PREPARE list_tables AS {_TABLES}")


def read_snapshot(connection: psycopg.Connection) -> Snapshot:
    """The connection must be a superuser's, which row security does not limit."""
    _, catalog = _query(connection, f"{_OUTPUT_FORMAT}; EXECUTE read_catalog")
    return Snapshot({(str(aspect), str(name)): str(value) for aspect, name, value in catalog}, read_rows(connection))


def read_rows(connection: psycopg.Connection) -> Rows:
    tables = {}
    for name, sql in _query(connection, "EXECUTE list_tables")[1]:
        columns, rows = _query(connection, f"{_OUTPUT_FORMAT}; SELECT * FROM ONLY {sql} ORDER BY id")
        tables[str(name)] = [dict(zip(columns, row, strict=True)) for row in rows]
    return tables


def _query(connection: psycopg.Connection, sql: str) -> tuple[list[str], list[list[str | None]]]:
    """The result of the last statement as the server prints it. Python's types would hide the difference between 1.0 and 1.00."""
    result = connection.pgconn.exec_(sql.encode())
    assert result.status == psycopg.pq.ExecStatus.TUPLES_OK, result.error_message.decode()
    fields = range(result.nfields)
    rows = [[result.get_value(row, field) for field in fields] for row in range(result.ntuples)]
    names = [(result.fname(field) or b"").decode() for field in fields]
    return names, [[None if value is None else bytes(value).decode() for value in row] for row in rows]
