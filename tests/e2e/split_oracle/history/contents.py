"""The rows of tables that no case describes: what the catalog allows in them, and how they are compared."""

import json
import re
from collections import Counter
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from datetime import date
from random import Random

import psycopg

from ..schemas import Attribute, Schema, read_schema
from ..servers import Database
from ..snapshot import FIRST_USER_OID, Row, query
from ..tables import delimit, literal
from ..values import any_value

_TABLES = f"""
SELECT nspname, relname, t.oid::regclass::text AS sql,
  to_json(relname || ARRAY(SELECT relname FROM pg_index JOIN pg_class ON oid = indexrelid WHERE indrelid = t.oid
    UNION SELECT typname FROM pg_attribute JOIN pg_type ON oid = atttypid WHERE attrelid = t.oid AND atttypid >= {FIRST_USER_OID})) AS names
FROM pg_class AS t JOIN pg_namespace ON pg_namespace.oid = relnamespace
WHERE t.oid >= {FIRST_USER_OID} AND relkind IN ('r', 'p') AND NOT relispartition AND relpersistence <> 't'
  AND nspname NOT IN ('syzygy', 'syzygy_dropped') AND relname NOT IN ('_prisma_migrations', '__drizzle_migrations')  -- the histories that `migrate` keeps
ORDER BY t.oid
"""
_CONSTRAINTS = """
SELECT a.attname AS name, nullif(confrelid, 0)::regclass::text AS parent, p.attname AS parent_column,
  pg_get_expr(conbin, conrelid) AS condition, cardinality(conkey) = 1 AS is_alone, format_type(a.atttypid, a.atttypmod) AS type
FROM pg_constraint CROSS JOIN unnest(conkey, confkey) AS key (own, foreign_number)
  JOIN pg_attribute AS a ON a.attrelid = conrelid AND a.attnum = own
  LEFT JOIN pg_attribute AS p ON p.attrelid = confrelid AND p.attnum = foreign_number
WHERE conrelid = {}::regclass AND contype IN ('f', 'c') AND conparentid = 0 ORDER BY conname
"""
_DISTINCT = "<distinct>"  # stands for text that no other row has
_COMMON_VALUES = (_DISTINCT, f"{_DISTINCT}@example.com", "1", "{}", "[]")
_OUR_UUIDS = "00000000-0000-4000-8000-"
_RANDOM_UUID = re.compile(rf"(?!{_OUR_UUIDS})[0-9a-f]{{8}}-[0-9a-f]{{4}}-[47][0-9a-f]{{3}}-[0-9a-f]{{4}}-[0-9a-f]{{12}}")
_MOMENT = re.compile(r"(\d{4}-\d\d-\d\d)[ T]\d\d:\d\d:\d\d(?:\.\d+)?")
_YESTERDAY = date.fromordinal(date.today().toordinal() - 1).isoformat()  # the applications write earlier dates


@dataclass(frozen=True)
class Relation:
    namespace: str
    name: str
    sql: str
    names: frozenset[str]  # by which a migration can affect it: its own, and those of its indexes and column types

    def is_named_in(self, migration: str) -> bool:
        return any(re.search(rf"\b{re.escape(name)}\b", migration, re.IGNORECASE) for name in self.names)


def list_relations(connection: psycopg.Connection) -> dict[str, Relation]:
    """By the name to use in SQL."""
    return {
        str(row["sql"]): Relation(str(row["nspname"]), str(row["relname"]), str(row["sql"]), frozenset(json.loads(row["names"] or "")))
        for row in query(connection, _TABLES)
    }


def stable(text: str | None) -> str | None:
    """Without the results of now() and gen_random_uuid(), which differ between two databases."""
    return text and _MOMENT.sub(lambda found: "now" if found[1] >= _YESTERDAY else found[0], _RANDOM_UUID.sub("random", text))


def unmatched(rows: Iterable[Row], others: Iterable[Row], columns: Collection[str]) -> list[Row]:
    """Those of `rows` that `others` lacks, in the given columns."""
    ours, theirs = (Counter(tuple(stable(row.get(column)) for column in columns) for row in side) for side in (rows, others))
    return [dict(zip(columns, values, strict=True)) for values in (ours - theirs).elements()]


class TableValues:
    """Values that have a fair chance with a table's constraints. The reference decides."""

    def __init__(self, database: Database, relation: Relation) -> None:
        self._database = database
        self.schema: Schema = read_schema(database.client, relation.namespace, relation.name)
        constraints = query(database.client, _CONSTRAINTS.format(literal(relation.sql)))
        self.references = {str(row["name"]): (str(row["parent"]), str(row["parent_column"])) for row in constraints if row["parent"]}
        self._candidates: dict[str, list[str]] = {}  # for columns with a CHECK
        checks = [row for row in constraints if row["condition"]]
        for check in checks:
            self._add_candidates(check)
        for check in checks:
            name = str(check["name"])
            self._candidates[name] = [text for text in self._candidates[name] if self._may_satisfy(check, text)]
        self.unusual = 0.0  # the chance of NULL or an edge value

    def _add_candidates(self, check: Row) -> None:
        """The constants in a condition are likely to satisfy it, as is the beginning of a pattern."""
        constants = re.findall(r"'((?:[^']|'')*)'", str(check["condition"]))
        patterns = [found[1] + _DISTINCT for text in constants if (found := re.match(r"\^([\w#@:/-]*)", text))]
        candidates = self._candidates.setdefault(str(check["name"]), [*_COMMON_VALUES])
        candidates += [*constants, *patterns]

    def _may_satisfy(self, check: Row, text: str) -> bool:
        value = f"'{text.replace(_DISTINCT, 'v1000')}'::{check['type']} AS {delimit(str(check['name']))}"
        condition = check["condition"] if check["is_alone"] == "t" else "candidate IS NOT NULL"
        try:
            return query(self._database.client, f"SELECT {condition} AS holds FROM (SELECT {value}) AS candidate")[0]["holds"] == "t"
        except (psycopg.DataError, psycopg.IntegrityError):
            return False

    def pick(self, rng: Random, column: Attribute, row: int) -> str:
        """The same sequence of calls gives the same values."""
        if column.name in self.references:
            return self._parent_key(rng, column, row)
        if column.name in self._candidates and column.nullable and rng.random() < 0.4:
            return "NULL"
        if (candidates := self._candidates.get(column.name)) and rng.random() < 0.9:
            return f"'{rng.choice(candidates).replace(_DISTINCT, f'v{row}')}'"
        in_key = any(column.name in key.columns for key in self.schema.keys)
        distinct = {"uuid": f"{_OUR_UUIDS}{row:012}", "int4": str(row), "int8": str(row)}
        distinct |= dict.fromkeys(("text", "varchar", "citext"), f"v{row}")
        if column.type in distinct and (in_key or rng.random() >= self.unusual * 2):
            return literal(distinct[column.type])
        return any_value(rng, column, self.unusual * 2)

    def _parent_key(self, rng: Random, column: Attribute, row: int) -> str:
        """The columns of one foreign key get the same parent."""
        parent, name = self.references[column.name]
        keys = [found["key"] for found in query(self._database.client, f"SELECT {delimit(name)} AS key FROM {parent} ORDER BY ctid")]
        key = keys[row % len(keys)] if keys else None
        omit = column.nullable and rng.random() < (0.5 if column.name in self._candidates else 0.2)
        return "NULL" if omit or key != stable(key) else literal(key)
