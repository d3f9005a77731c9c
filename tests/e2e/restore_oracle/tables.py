"""Generates a table and its rows. Every row has a `tag`, which no release changes, and by which the oracle recognises it."""

import enum
import uuid
from dataclasses import dataclass
from random import Random

from .datatypes import BUILT_IN, USER_DEFINED, Datatype


class Key(enum.StrEnum):
    INTEGER = "integer key"
    SERIAL = "serial key"
    IDENTITY = "identity key"
    UUID = "uuid key"
    COMPOSITE = "composite key"
    UNIQUE = "unique index"
    NONE = "no key"


class Layout(enum.StrEnum):
    PLAIN = "one table"
    PARTITIONED = "partitions"
    INHERITED = "inheritance"


class Security(enum.StrEnum):
    NONE = "no row security"
    ENABLED = "row security"
    FORCED = "forced row security"


_KEY_TYPES = {Key.SERIAL: "serial", Key.IDENTITY: "bigint GENERATED ALWAYS AS IDENTITY", Key.UUID: "uuid", Key.COMPOSITE: "{t}_key"}
_COLUMN_NAMES = ("fax", "note", "Total Due", "select", 'say "hi"', "100%", "größe", "kept", "live")


def quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def literal(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


@dataclass(frozen=True)
class Table:
    """Its columns are id, part, tag, visits, base, derived, and then `columns`."""

    prefix: str
    schema: str
    name: str
    key: Key
    layout: Layout
    security: Security
    columns: dict[str, Datatype]
    rows: int
    has_trigger: bool

    def sql(self, suffix: str = "") -> str:
        return f"{self.schema}.{quoted(self.name + suffix)}"

    def own(self, text: str) -> str:
        return text.replace("{t}", self.prefix)

    @property
    def members(self) -> list[str]:
        """The names of the table and its descendants."""
        suffixes = {Layout.PLAIN: (), Layout.PARTITIONED: ("_0", "_rest", "_1", "_2"), Layout.INHERITED: ("_child",)}[self.layout]
        return [self.name + suffix for suffix in ("", *suffixes)]

    @property
    def definition(self) -> str:
        columns = [
            f"id {self.own(_KEY_TYPES.get(self.key, 'int'))} NOT NULL",
            f"part int NOT NULL REFERENCES {self.prefix}_parts",
            "tag int NOT NULL, visits int, base int, derived int GENERATED ALWAYS AS (base * 2) STORED",
            *(f"{quoted(name)} {self.own(datatype.sql)}" for name, datatype in self.columns.items()),
        ]
        partitioning = " PARTITION BY LIST (part)" if self.layout is Layout.PARTITIONED else ""
        return f"CREATE TABLE {self.sql()} ({', '.join(columns)}){partitioning}"

    @property
    def setup(self) -> list[str]:
        table = self.sql()
        statements = [
            f"CREATE SCHEMA IF NOT EXISTS {self.schema}",
            f"CREATE DOMAIN {self.prefix}_key AS timestamptz",
            *sorted({self.own(datatype.create) for datatype in self.columns.values() if datatype.create}),
            f"CREATE TABLE {self.prefix}_parts (part int PRIMARY KEY)",
            f"INSERT INTO {self.prefix}_parts VALUES (0), (1), (2)",
            self.definition,
            *self._key(""),
        ]
        if self.layout is Layout.PARTITIONED:
            statements += [
                f"CREATE TABLE {self.sql('_0')} PARTITION OF {table} FOR VALUES IN (0)",
                f"CREATE TABLE {self.sql('_rest')} PARTITION OF {table} DEFAULT PARTITION BY LIST (part)",
                *(f"CREATE TABLE {self.sql(f'_{part}')} PARTITION OF {self.sql('_rest')} FOR VALUES IN ({part})" for part in (1, 2)),
            ]
        if self.layout is Layout.INHERITED:
            statements += [f"CREATE TABLE {self.sql('_child')} () INHERITS ({table})", *self._key("_child")]
        if self.has_trigger:
            statements.append(f"CREATE TRIGGER audited AFTER INSERT OR UPDATE ON {table} FOR EACH ROW EXECUTE FUNCTION audit()")
        if self.security is not Security.NONE:
            statements += [f"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY", f"CREATE POLICY even ON {table} USING (tag % 2 = 0)"]
        if self.security is Security.FORCED:
            statements.append(f"ALTER TABLE {table} FORCE ROW LEVEL SECURITY")
        return statements

    def _key(self, suffix: str) -> list[str]:
        columns = "part, id" if self.key is Key.COMPOSITE or self.layout is Layout.PARTITIONED else "id"
        if self.key is Key.UNIQUE:
            return [f"CREATE UNIQUE INDEX ON {self.sql(suffix)} ({columns})"]
        return [] if self.key is Key.NONE else [f"ALTER TABLE {self.sql(suffix)} ADD PRIMARY KEY ({columns})"]

    def row(self, random: Random, tag: int) -> str:
        """For an INSERT without column names, which a release may have changed."""
        keys = {
            Key.SERIAL: "DEFAULT",
            Key.IDENTITY: "DEFAULT",
            Key.UUID: literal(str(uuid.UUID(int=random.getrandbits(128)))),
            Key.COMPOSITE: f"timestamptz '2024-03-04 00:00+00' + {tag // 3} * interval '1.000001 s'",  # unique only with `part`
        }
        values = (random_value(random, datatype) for datatype in self.columns.values())
        return f"({keys.get(self.key, tag)}, {tag % 3}, {tag}, 1, {random.randrange(1000)}, DEFAULT, {', '.join(values)})"


def random_value(random: Random, datatype: Datatype) -> str:
    return "NULL" if random.random() < 0.2 else literal(random.choice(datatype.values))


def generate_table(random: Random, prefix: str, is_published: bool) -> Table:
    # A published table needs a replica identity to be updated.
    key = random.choice([key for key in Key if not is_published or key is not Key.UNIQUE])
    layouts = [Layout.PLAIN, Layout.PLAIN, Layout.PARTITIONED, *([] if key is Key.IDENTITY else [Layout.INHERITED])]
    datatypes = [random.choice(BUILT_IN), random.choice(USER_DEFINED[:2]), random.choice(USER_DEFINED[2:]), random.choice(BUILT_IN[:4])]
    random.shuffle(datatypes)
    return Table(
        prefix=prefix,
        schema=random.choice(("public", "public", f"{prefix}_app")),
        name=random.choice((f"{prefix}_users", f"{prefix} Order Items")),
        key=key,
        layout=random.choice(layouts),
        security=random.choice((Security.NONE, *Security)),
        columns=dict(zip(random.sample(_COLUMN_NAMES, len(datatypes)), datatypes, strict=True)),
        rows=random.choice((0, 3, 20, 20, 20, 400, 400)),
        has_trigger=random.random() < 0.25,
    )
