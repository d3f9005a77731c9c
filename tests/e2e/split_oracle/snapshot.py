"""Reads the schema, privileges and rows of a database, as text and without object ids or column positions."""

import psycopg

Row = dict[str, str | None]
Rows = dict[str, list[Row]]  # by unqualified table name; a parent does not include its children's rows
Catalog = dict[tuple[str, str], str]  # (aspect, object) -> definition

_SCHEMAS = "(SELECT oid FROM pg_namespace WHERE nspname NOT IN ('syzygy', 'syzygy_dropped') AND NOT starts_with(nspname, 'pg_'))"
FIRST_USER_OID = 16384  # lets the queries skip the system's objects by index


def _acl(expression: str) -> str:
    return f"(SELECT string_agg(item::text, ' ' ORDER BY item::text) FROM unnest({expression}) AS item)"


_CATALOG = f"""
WITH relation AS MATERIALIZED (
  SELECT *, oid::regclass::text AS name FROM pg_class WHERE oid >= {FIRST_USER_OID} AND relnamespace IN {_SCHEMAS}
)
SELECT aspect, name, value FROM relation, LATERAL (VALUES
    ('relation', concat_ws(' ', relkind, relpersistence, relowner::regrole, reloptions, relreplident, pg_get_expr(relpartbound, oid))),
    ('row security', CASE WHEN relrowsecurity OR relforcerowsecurity THEN concat(relrowsecurity, relforcerowsecurity) END),
    ('privileges', {_acl("nullif(relacl, CASE relkind WHEN 'S' THEN acldefault('s', relowner) ELSE acldefault('r', relowner) END)")}),
    ('view', CASE WHEN relkind = 'v' THEN pg_get_viewdef(oid) END)
  ) AS property (aspect, value) WHERE relkind NOT IN ('i', 'I') AND value IS NOT NULL
UNION ALL
SELECT aspect, name || '.' || attname, value
  FROM relation JOIN pg_attribute ON attrelid = relation.oid AND attrelid >= {FIRST_USER_OID} AND attnum > 0 AND NOT attisdropped,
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
  FROM relation JOIN pg_constraint AS c ON conrelid = relation.oid AND conrelid >= {FIRST_USER_OID}
UNION ALL
SELECT 'index', name, concat_ws(' ', pg_get_indexdef(oid), indisvalid, indisclustered, indisreplident)
  FROM relation JOIN pg_index ON indexrelid = oid AND indexrelid >= {FIRST_USER_OID}
UNION ALL
SELECT 'sequence settings', name, concat_ws(' ', seqtypid::regtype, seqstart, seqincrement, seqmin, seqmax, seqcache, seqcycle)
  FROM relation JOIN pg_sequence ON seqrelid = oid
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
  FROM pg_proc WHERE oid >= {FIRST_USER_OID} AND pronamespace IN {_SCHEMAS}
UNION ALL
SELECT 'type', oid::regtype::text, concat(typtype, ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = pg_type.oid ORDER BY enumsortorder))
  FROM pg_type WHERE oid >= {FIRST_USER_OID} AND typnamespace IN {_SCHEMAS} AND typtype IN ('d', 'e')
UNION ALL
SELECT 'comment', pg_describe_object(classoid, objoid, objsubid), description FROM pg_description WHERE objoid >= {FIRST_USER_OID}
  AND (pg_identify_object(classoid, objoid, objsubid)).schema IS DISTINCT FROM 'syzygy_dropped'
"""
_TABLES = f"""
SELECT relname AS name, oid::regclass::text AS sql FROM pg_class WHERE oid >= {FIRST_USER_OID} AND relnamespace IN {_SCHEMAS} AND relkind = 'r'
"""
_OUTPUT_FORMAT = "SET LOCAL TimeZone = 'UTC'; SET LOCAL DateStyle = 'ISO, MDY'"


def prepare(connection: psycopg.Connection) -> None:
    """Once for each connection: planning the catalog query takes longer than running it."""
    connection.execute(f"PREPARE read_catalog AS {_CATALOG}; PREPARE list_tables AS {_TABLES}")


def read_catalog(connection: psycopg.Connection) -> Catalog:
    return {
        (str(row["aspect"]), str(row["name"])): str(row["value"]) for row in query(connection, f"{_OUTPUT_FORMAT}; EXECUTE read_catalog")
    }


def list_tables(connection: psycopg.Connection) -> dict[str, str]:
    """For each unqualified name, the name to use in SQL."""
    return {str(table["name"]): str(table["sql"]) for table in query(connection, "EXECUTE list_tables")}


def read_rows(connection: psycopg.Connection) -> Rows:
    """The connection must be a superuser's, which row security does not limit."""
    tables = list_tables(connection)
    return {name: query(connection, f"{_OUTPUT_FORMAT}; SELECT * FROM ONLY {sql} ORDER BY id") for name, sql in tables.items()}


def query(connection: psycopg.Connection, sql: str) -> list[Row]:
    """The result of the last statement as the server prints it. Python's types would hide the difference between 1.0 and 1.00."""
    result = connection.pgconn.exec_(sql.encode())
    if result.status == psycopg.pq.ExecStatus.FATAL_ERROR:
        raise psycopg.errors.error_from_result(result)
    names = [(result.fname(field) or b"").decode() for field in range(result.nfields)]
    rows = ([result.get_value(row, field) for field in range(result.nfields)] for row in range(result.ntuples))
    return [{name: None if value is None else bytes(value).decode() for name, value in zip(names, row, strict=True)} for row in rows]
