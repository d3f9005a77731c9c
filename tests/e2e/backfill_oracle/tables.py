"""Generates the table that a backfill changes, and the objects around it.

Besides its key, the table has the columns `tag` (unique), `n`, `grp` and `note`. The table `rates` has at most one row for each `grp`, and
`details` two rows for most of its rows, whose `owner` is the first column of their key.
"""

from dataclasses import dataclass
from random import Random

from .keys import POSTGRES_KEYS, SQLITE_KEYS, TENANT, KeyType

_TABLE_NAMES = ("items", "items", '"Order Items"', '"where"', '"it\'s ""100%"""')
_KEY_NAMES = (("id", "part", "sub"), ("id", "part", "sub"), ('"Key"', '"order"', '"a""b"'), ("lo", "hi", "bound"))
_ROW_COUNTS = (0, 1, 2, 40, 60, 90, 90, 120, 120, 150)
_RATES = "CREATE TABLE rates (rate_grp int PRIMARY KEY, rate int); INSERT INTO rates VALUES (0, 10), (1, 20), (3, NULL);"


@dataclass(frozen=True)
class Table:
    name: str
    key: tuple[str, ...]  # column names
    description: str
    setup: str
    everyday: bool  # whether a backfill must accept it
    trap: str = ""  # a statement (see statements.py) whose meaning batches would change on this table only


@dataclass(frozen=True)
class _Shape:
    """In the SQL, {table} is the table's name, {columns} its column definitions and {key} the key's columns."""

    name: str
    before_rows: str
    after_rows: str = ""
    everyday: bool = False
    key_is_null_sometimes: bool = False
    trap: str = ""


_WITH_KEY = "CREATE TABLE {table} ({columns}, PRIMARY KEY ({key}))"
_ADD_RATE = "UPDATE {table} SET n = n + (SELECT rate FROM rates WHERE rate_grp = 0);"
_BY_HASH = " PARTITION BY HASH ({key});"
_PARTITIONS = "".join(f"CREATE TABLE p{n} PARTITION OF {{parent}} FOR VALUES WITH (MODULUS 2, REMAINDER {n});" for n in range(2))
_COMMON_SHAPES = (
    _Shape("primary key", _WITH_KEY + ";", everyday=True),
    _Shape("no key", "CREATE TABLE {table} ({columns});"),
    _Shape("unique key", "CREATE TABLE {table} ({columns}, UNIQUE ({key}));"),
    _Shape("nullable unique key", "CREATE TABLE {table} ({columns}, UNIQUE ({key}));", key_is_null_sometimes=True),
    _Shape("partial unique index", "CREATE TABLE {table} ({columns}); CREATE UNIQUE INDEX partial ON {table} ({key}) WHERE grp = 1;"),
)
_POSTGRES_SHAPES = (
    *_COMMON_SHAPES,
    _Shape("partitions", _WITH_KEY + _BY_HASH + _PARTITIONS.format(parent="{table}"), everyday=True),
    _Shape(
        "nested partitions",
        _WITH_KEY + " PARTITION BY RANGE ({key}); CREATE TABLE p PARTITION OF {table} DEFAULT" + _BY_HASH + _PARTITIONS.format(parent="p"),
        everyday=True,
    ),
    _Shape("included column", "CREATE TABLE {table} ({columns}, PRIMARY KEY ({key}) INCLUDE (n));", everyday=True),
    _Shape("deferred constraint", _WITH_KEY + ";", "ALTER TABLE {table} ADD UNIQUE (tag) DEFERRABLE INITIALLY DEFERRED;"),
    _Shape(
        "inheriting table with the same keys",
        _WITH_KEY + "; CREATE TABLE child () INHERITS ({table});",
        "INSERT INTO child SELECT * FROM ONLY {table}; DELETE FROM ONLY {table} WHERE tag % 2 = 0;",
    ),
    _Shape(
        "audit trigger",
        _WITH_KEY + "; CREATE TABLE audit (tag int);",
        "CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO audit VALUES (OLD.tag); RETURN NULL; END';"
        "CREATE TRIGGER audit AFTER UPDATE OR DELETE ON {table} FOR EACH ROW EXECUTE FUNCTION audit();",
    ),
    _Shape(
        "rows that refer to each other",
        _WITH_KEY + ";",
        "ALTER TABLE {table} ADD UNIQUE (tag), ADD parent int REFERENCES {table} (tag) ON DELETE SET NULL;"
        "UPDATE {table} SET parent = (SELECT max(tag) FROM {table} AS other WHERE other.tag < {table}.tag);",
        trap="DELETE FROM {table} WHERE parent IS NOT NULL;",
    ),
    _Shape(
        "cascade to another table",
        _WITH_KEY + ";",
        "ALTER TABLE {table} ADD UNIQUE (tag); CREATE TABLE reports (author int REFERENCES {table} (tag) ON DELETE CASCADE, reported int);"
        "INSERT INTO reports SELECT tag, tag + 1 FROM {table};",
        trap="DELETE FROM {table} WHERE tag IN (SELECT reported FROM reports);",
    ),
    _Shape(
        "trigger that changes another table",
        _WITH_KEY + ";",
        "CREATE FUNCTION raise_rates() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN UPDATE rates SET rate = rate + 1; RETURN NULL; END';"
        "CREATE TRIGGER raise_rates AFTER UPDATE ON {table} FOR EACH ROW EXECUTE FUNCTION raise_rates();",
        trap=_ADD_RATE,
    ),
    _Shape(
        "volatile function",
        _WITH_KEY
        + "; CREATE FUNCTION next_rate() RETURNS int LANGUAGE sql AS 'UPDATE rates SET rate = rate + 1 WHERE rate_grp = 0 RETURNING rate';",
        trap="UPDATE {table} SET n = n + (SELECT next_rate());",
    ),
)
_SQLITE_SHAPES = (
    *_COMMON_SHAPES,
    _Shape("without rowid", _WITH_KEY + " WITHOUT ROWID;", everyday=True),
    _Shape("descending key", "CREATE TABLE {table} ({columns}, PRIMARY KEY ({key} DESC)) WITHOUT ROWID;", everyday=True),
    _Shape("key with its own collation", "CREATE TABLE {table} ({columns}, PRIMARY KEY ({key} COLLATE BINARY)) WITHOUT ROWID;"),
    _Shape("NULL in the primary key", _WITH_KEY + ";", key_is_null_sometimes=True),
    _Shape("column named rowid", _WITH_KEY + ";", "ALTER TABLE {table} ADD rowid int;"),
    _Shape(
        "audit trigger",
        _WITH_KEY + "; CREATE TABLE audit (tag int);",
        "CREATE TRIGGER audit AFTER UPDATE ON {table} BEGIN INSERT INTO audit VALUES (OLD.tag); END;",
    ),
)


def generate_table(random: Random, on_postgres: bool) -> Table:
    everyday_shape, everyday_key = random.random() < 0.65, random.random() < 0.6
    shape = random.choice([shape for shape in (_POSTGRES_SHAPES if on_postgres else _SQLITE_SHAPES) if shape.everyday == everyday_shape])
    choices = [type for type in (POSTGRES_KEYS if on_postgres else SQLITE_KEYS) if type.everyday == everyday_key]
    types = random.choice(([], [], [], [TENANT], [TENANT, random.choice(choices)])) + [random.choice(choices)]
    name, key = random.choice(_TABLE_NAMES), random.choice(_KEY_NAMES)[: len(types)]
    not_null = "" if shape.key_is_null_sometimes else " NOT NULL"
    definitions = [f"{column} {type.sql}{not_null}" for column, type in zip(key, types, strict=True)]
    # The table has the key's columns in the opposite order.
    names = {"table": name, "key": ", ".join(key), "columns": ", ".join(["tag int, n int, grp int, note text", *reversed(definitions)])}
    rows = [_row(random, tag, types, shape) for tag in range(random.choice(_ROW_COUNTS))]
    insert = f"INSERT INTO {name} (tag, n, grp, note, {names['key']}) VALUES\n" + ",\n".join(rows) + "\nON CONFLICT DO NOTHING;"
    setup = [
        *dict.fromkeys(type.setup for type in types),
        _RATES,
        shape.before_rows.format(**names),
        insert if rows else "",
        shape.after_rows.format(**names),
        f"CREATE TABLE details AS SELECT {key[0]} AS owner, tag AS amount FROM {name} CROSS JOIN rates WHERE rate > 0 AND tag % 5 > 0;",
        f"CREATE VIEW totals AS SELECT sum(n) AS total FROM {name};",
        f"CREATE FUNCTION total() RETURNS bigint STABLE LANGUAGE sql AS $$ SELECT sum(n) FROM {name} $$;" if on_postgres else "",
    ]
    description = f"{shape.name} ({', '.join(type.sql for type in types)})"
    return Table(name, key, description, "\n".join(filter(None, setup)), everyday_shape and everyday_key, shape.trap)


def _row(random: Random, tag: int, types: list[KeyType], shape: _Shape) -> str:
    key = ["NULL" if shape.key_is_null_sometimes and random.random() < 0.1 else type.value(random) for type in types]
    note = random.choice(("NULL", "'new'", "' WHERE '"))
    return f"({tag}, {random.randrange(5)}, {random.choice((0, 1, 2, 3, 'NULL'))}, {note}, {', '.join(key)})"
