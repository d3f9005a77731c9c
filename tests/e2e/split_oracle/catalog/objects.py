"""The objects of the schema public, as the catalog describes them."""

from dataclasses import dataclass, field
from typing import Any

import psycopg

Connection = psycopg.Connection[tuple[Any, ...]]

_OBJECTS = r"""
WITH r AS (SELECT * FROM pg_class WHERE relnamespace = 'public'::regnamespace)
SELECT 'table', relname::text, relname::text, '', ARRAY[oid || '.0'] FROM r WHERE relkind = 'r'
UNION ALL SELECT 'column', relname, attname, format_type(atttypid, atttypmod) || CASE WHEN attnotnull THEN ' NOT NULL' ELSE '' END
    || coalesce(' GENERATED ALWAYS AS (' || pg_get_expr(adbin, adrelid) || ') STORED', ''), ARRAY[r.oid || '.' || attnum, d.oid || '.0']
  FROM r JOIN pg_attribute ON attrelid = r.oid LEFT JOIN pg_attrdef d ON (adrelid, adnum, attgenerated) = (r.oid, attnum, 's')
  WHERE relkind = 'r' AND attnum > 0 AND NOT attisdropped
UNION ALL SELECT 'default', relname, attname, pg_get_expr(adbin, adrelid), ARRAY[d.oid || '.0']
  FROM r JOIN pg_attrdef d ON adrelid = r.oid JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE attgenerated = ''
UNION ALL SELECT 'constraint', relname, conname, pg_get_constraintdef(c.oid),
    ARRAY[c.oid || '.0', CASE WHEN contype <> 'f' THEN conindid || '.0' END]
  FROM r JOIN pg_constraint c ON conrelid = r.oid WHERE contype <> 'n'
UNION ALL SELECT 'index', indrelid::regclass::text, relname, substring(pg_get_indexdef(oid) FROM ' USING btree (.*)')
    || CASE WHEN indisunique THEN ' UNIQUE' ELSE '' END || CASE WHEN indisvalid THEN '' ELSE ' INVALID' END, ARRAY[oid || '.0']
  FROM r JOIN pg_index ON indexrelid = oid WHERE oid NOT IN (SELECT conindid FROM pg_constraint WHERE contype <> 'f')
UNION ALL SELECT 'view', '', relname, pg_get_viewdef(r.oid), ARRAY[r.oid || '.0', w.oid || '.0']
  FROM r JOIN pg_rewrite w ON ev_class = r.oid
UNION ALL SELECT 'trigger', relname, tgname, substring(pg_get_triggerdef(t.oid) FROM 'CREATE TRIGGER \S+ (.*)'), ARRAY[t.oid || '.0']
  FROM r JOIN pg_trigger t ON tgrelid = r.oid WHERE NOT tgisinternal
UNION ALL SELECT 'function', '', proname, substring(pg_get_functiondef(oid) FROM '\(.*'), ARRAY[oid || '.0']
  FROM pg_proc WHERE pronamespace = 'public'::regnamespace
UNION ALL SELECT 'type', '', typname, string_agg(quote_literal(enumlabel), ', ' ORDER BY enumsortorder), ARRAY[t.oid || '.0']
  FROM pg_type t JOIN pg_enum ON enumtypid = t.oid WHERE typnamespace = 'public'::regnamespace GROUP BY t.oid
ORDER BY 1, 2, 3"""
_DEPENDENCIES = "SELECT objid || '.' || objsubid, refobjid || '.' || refobjsubid, deptype = 'n' FROM pg_depend WHERE refobjid >= 16384"

_ALTER = "ALTER TABLE {table} "
_SPELLINGS = {  # how to create, drop and rename each kind
    "table": ("CREATE TABLE {name} (id integer NOT NULL{definition})", "DROP TABLE {name}", _ALTER + "RENAME"),
    "column": (_ALTER + "ADD COLUMN {name} {definition}", _ALTER + "DROP COLUMN {name}", _ALTER + "RENAME COLUMN {name}"),
    "default": (_ALTER + "ALTER COLUMN {name} SET DEFAULT {definition}", _ALTER + "ALTER COLUMN {name} DROP DEFAULT", ""),
    "constraint": (_ALTER + "ADD CONSTRAINT {name} {definition}", _ALTER + "DROP CONSTRAINT {name}", _ALTER + "RENAME CONSTRAINT {name}"),
    "index": ("CREATE {unique}INDEX {name} ON {table} {definition}", "DROP INDEX {name}", "ALTER INDEX {name} RENAME"),
    "view": ("CREATE VIEW {name} AS {definition}", "DROP VIEW {name}", "ALTER VIEW {name} RENAME"),
    "trigger": ("CREATE TRIGGER {name} {definition}", "DROP TRIGGER {name} ON {table}", "ALTER TRIGGER {name} ON {table} RENAME"),
    "function": ("CREATE FUNCTION {name}{definition}", "DROP FUNCTION {name}", "ALTER FUNCTION {name} RENAME"),
    "type": ("CREATE TYPE {name} AS ENUM ({definition})", "DROP TYPE {name}", "ALTER TYPE {name} RENAME"),
}


@dataclass(frozen=True)
class Object:
    kind: str
    table: str  # empty for a view, function or type
    name: str
    definition: str
    addresses: list[str] = field(default_factory=list, compare=False, repr=False)  # "oid.column" in pg_depend, of it and its parts

    def create(self) -> str:
        return self._spell(_SPELLINGS[self.kind][0])

    def drop(self) -> str:
        return self._spell(_SPELLINGS[self.kind][1])

    def rename(self, name: str) -> str:
        return f"{self._spell(_SPELLINGS[self.kind][2])} TO {name}"

    def _spell(self, template: str) -> str:
        definition = self.definition.removesuffix(" UNIQUE")
        unique = "UNIQUE " if definition != self.definition else ""
        return template.format(table=self.table, name=self.name, definition=definition, unique=unique)


def read_objects(client: Connection) -> list[Object]:
    return [
        Object(kind, table, name, " ".join(definition.replace("public.", "").split()).rstrip(";"), addresses)
        for kind, table, name, definition, addresses in client.execute(_OBJECTS).fetchall()
    ]


def read_dependents(client: Connection, objects: list[Object]) -> list[tuple[str, bool]]:
    """The address of each thing that depends on one of the objects, and whether it prevents their removal."""
    prefixes = tuple(
        address.removesuffix("0") if address.endswith(".0") else address + "."  # a relation stands for all its columns
        for found in objects
        for address in found.addresses
        if address
    )
    return [(address, prevents) for address, on, prevents in client.execute(_DEPENDENCIES) if f"{on}.".startswith(prefixes)]


def read_state(client: Connection) -> set[str]:
    """A line for each object, and one for the rows of each table."""
    objects = read_objects(client)
    lines = {str(found) for found in objects}
    for table in (found.name for found in objects if found.kind == "table"):
        lines.add(f"rows of {table}: {sorted(client.execute(f'SELECT to_jsonb(t)::text FROM {table} t').fetchall())}")
    return lines
