"""Generates the table of a case, and the migration that creates and fills it."""

import re
from dataclasses import dataclass, field
from random import Random

from .datatypes import INTEGER, TEXT, TYPES, DataType

OWNER, APPLICATION, READER = "shop_owner", "shop_app", "shop_reader"
OTHER_SCHEMA = "sales"
AUDIT_TABLE = "audit_log"  # written by a trigger on each UPDATE
PARENTS, ARCHIVE, UNRELATED = "parents", "archive", "teams"
REFERRING = ("lines", "remarks")  # have a foreign key to the table
SIDE_TABLES = (AUDIT_TABLE, PARENTS, ARCHIVE, UNRELATED, *REFERRING)
OVERVIEW = "overview"  # a view that a change drops and recreates
REVISION = "revision"  # incremented by a trigger on each UPDATE

_NAMES = ("amount", "label", "payload", "state", "weight")
# Names that need quoting, or that collide with PL/pgSQL variables.
_AWKWARD_NAMES = ("Total Sum", "order", "it's 100%", 'a"b', "größe", "new", "found", "page", "batch", "x" * 60)
_TRIGGER_PREFIXES = ("a_", "trg_", "zzz_", "~~", "über_")
_CODE = DataType("text", (), TEXT.conversions, check="length({c}) > 0")
_PARENT = DataType("int", ("1", "2", "3"), INTEGER.conversions[:1], ("99",))
_REGION = DataType("text", ("'eu'", "'us'"), TEXT.conversions[:1])
_QUANTITY = DataType("int", ("1", "2", "3", "4"))


def quote(name: str) -> str:
    """As the author of a case's migration would: only where it is needed."""
    return name if re.fullmatch(r"[a-z_][a-z_0-9]*", name) and name != "order" else delimit(name)


def delimit(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def literal(value: str | None) -> str:
    return "NULL" if value is None else "'" + value.replace("'", "''") + "'"


@dataclass
class Column:
    name: str
    type: DataType
    not_null: bool = False
    default: str = ""
    generated: str = ""  # the clause of a generated or identity column, which the application does not write
    has_nulls: bool = False
    has_outliers: bool = False
    has_dependents: bool = False  # an index, a constraint or another object uses it
    in_trigger: bool = False

    @property
    def sql(self) -> str:
        return quote(self.name)

    def definition(self) -> str:
        parts = [self.sql, self.type.sql, self.generated, self.default and f"DEFAULT {self.default}", "NOT NULL" if self.not_null else ""]
        return " ".join(part for part in parts if part)

    def value(self, rng: Random, row: int) -> str:
        if self.has_nulls and rng.random() < 0.3:
            return "NULL"
        if self.type is _CODE:
            return f"'c{row}'"
        if self.has_outliers and rng.random() < 0.3:
            return rng.choice(self.type.outliers)
        return rng.choice(self.type.values)


@dataclass
class Table:
    """Every table has `id`, which identifies a row, and `qty`, which no change alters. `data` are the columns of random types."""

    schema: str
    name: str
    data: list[Column]
    columns: list[Column]  # all but id
    key: str = ""
    row_count: int = 0
    children: list[str] = field(default_factory=list)  # tables that inherit from it
    partitioned: bool = False
    features: list[str] = field(default_factory=list)  # empty for an ordinary table
    checks: dict[str, Column] = field(default_factory=dict)
    indexes: list[str] = field(default_factory=list)
    has_foreign_key: bool = False
    key_sequence: str = ""  # "serial" or "identity", if one numbers `id`
    referring: list[str] = field(default_factory=list)
    statements: list[str] = field(default_factory=list)

    def qualified(self, name: str = "") -> str:
        return f"{self.schema}.{quote(name or self.name)}"

    def beside(self, name: str) -> str:
        """The name of a relation in the table's schema, as a migration would write it."""
        return quote(name) if self.schema == "public" else self.qualified(name)

    @property
    def sql(self) -> str:
        return self.beside(self.name)

    @property
    def writable(self) -> list[Column]:
        return [column for column in self.columns if not column.generated and column.name != REVISION]

    @property
    def is_numbered(self) -> bool:
        return bool(self.key_sequence) or "identity" in self.features

    def column(self, name: str) -> Column:
        return next(column for column in self.columns if column.name == name)


def generate_table(rng: Random) -> Table:
    awkward = rng.random() < 0.2
    data = [_random_column(rng, name) for name in rng.sample(_AWKWARD_NAMES if awkward else _NAMES, rng.randint(2, 3))]
    fixed = [
        Column("qty", _QUANTITY, not_null=True),
        Column("code", _CODE),
        Column("parent_id", _PARENT, has_nulls=True, has_outliers=rng.random() < 0.1),
    ]
    name = rng.choice(("Order Items", "order", "it's", "t" * 55)) if awkward and rng.random() < 0.6 else "items"
    table = Table(OTHER_SCHEMA if rng.random() < 0.15 else "public", name, data, data + fixed)
    rng.shuffle(table.columns)
    table.partitioned = rng.random() < 0.15
    if rng.random() < 0.4:
        table.features = rng.sample(sorted(_FEATURES.keys() - {"positional_function"}), rng.choice((1, 1, 1, 2, 3)))
    if rng.random() < 0.08:
        table.features.append("positional_function")  # last, because it copies the columns that the others add
    if "partition_override" in table.features:
        table.partitioned = True
    if table.partitioned:
        table.features = [feature for feature in table.features if feature not in ("inheritance", "inherits", "identity")]
        table.columns.append(Column("region", _REGION, not_null=True, has_dependents=True))
    if rng.random() < 0.85:
        table.key = "id, region" if table.partitioned else "id"
    several_pages = rng.random() < 0.04
    table.row_count = 70 if several_pages else rng.choice((0, 3, 4, 4, 5, 5, 6, 6, 6, 6))

    # Features may add columns, so they are generated before CREATE TABLE.
    extras = _ordinary_objects(rng, table) + [statement for feature in table.features for statement in _FEATURES[feature](rng, table)]
    late = [statement for statement in extras if "ROW LEVEL SECURITY" in statement]  # would hide rows from the INSERT
    table.statements = [
        *_create(rng, table, " WITH (fillfactor = 10)" if several_pages else ""),
        *(statement for statement in extras if statement not in late),
        *_insert_rows(rng, table),
        *late,
        *_grants(rng, table),
    ]
    return table


def _random_column(rng: Random, name: str) -> Column:
    datatype = rng.choice(TYPES)
    column = Column(name, datatype, not_null=rng.random() < 0.3)
    column.has_nulls = not column.not_null and datatype.sql != "required" and rng.random() < 0.6
    column.has_outliers = bool(datatype.outliers) and rng.random() < 0.3
    if rng.random() < 0.3:
        column.default = rng.choice(datatype.values)
    return column


def _create(rng: Random, table: Table, storage: str) -> list[str]:
    definitions = ["id int NOT NULL", *(column.definition() for column in table.columns)]
    body = ",\n  ".join(definitions + ([f"PRIMARY KEY ({table.key})"] if table.key else []))
    statements = [] if table.schema == "public" else [f"CREATE SCHEMA {table.schema}"]
    if not table.partitioned:
        return [*statements, f"CREATE TABLE {table.sql} (\n  {body}\n){storage}"]
    eu, us = table.beside("part_eu"), table.beside("part_us")
    statements.append(f"CREATE TABLE {table.sql} (\n  {body}\n) PARTITION BY LIST (region)")
    statements.append(f"CREATE TABLE {eu} PARTITION OF {table.sql} FOR VALUES IN ('eu'){storage}")
    if rng.random() < 0.3:  # an attached partition may number its columns differently
        statements.append(f"CREATE TABLE {us} ({', '.join(reversed(definitions))})")
        statements.append(f"ALTER TABLE {table.sql} ATTACH PARTITION {us} FOR VALUES IN ('us')")
    else:
        statements.append(f"CREATE TABLE {us} PARTITION OF {table.sql} DEFAULT")
    return statements


def _insert_rows(rng: Random, table: Table) -> list[str]:
    names = ", ".join(["id", *(column.sql for column in table.writable)])
    targets = [table.sql, *map(table.beside, table.children)]
    rows: dict[str, list[str]] = {}
    for row in range(1, table.row_count + 1):
        values = ", ".join([str(row), *(column.value(rng, row) for column in table.writable)])
        rows.setdefault(targets[0 if row == 1 else -1], []).append(f"({values})")
    return [f"INSERT INTO {target} ({names}) VALUES\n  " + ",\n  ".join(values) for target, values in rows.items()]


def _ordinary_objects(rng: Random, table: Table) -> list[str]:
    statements = []
    alter = f"ALTER TABLE {table.sql}"
    for number, column in enumerate(table.data):
        if rng.random() < 0.12:
            table.checks[f"check_{number}"] = column
            column.has_dependents = True
            statements.append(f"{alter} ADD CONSTRAINT check_{number} CHECK ({column.type.check.format(c=column.sql)})")
        if column.type.indexable and rng.random() < 0.1:
            table.indexes.append(f"index_{number}")
            column.has_dependents = True
            shape = rng.choice(("({c})", "(qty, {c})", "(qty) WHERE {c} IS NOT NULL", "(qty) INCLUDE ({c})"))
            statements.append(f"CREATE INDEX index_{number} ON {table.sql} {shape.format(c=column.sql)}")
        if rng.random() < 0.15:
            statements.append(f"COMMENT ON COLUMN {table.sql}.{column.sql} IS 'it''s 100% documented'")
    if rng.random() < 0.1:
        statements.append(f"COMMENT ON TABLE {table.sql} IS 'what was ordered'")
    if rng.random() < 0.25:
        table.has_foreign_key = True
        parent = table.column("parent_id")
        parent.has_dependents, parent.has_outliers = True, False
        statements.append(f"{alter} ADD CONSTRAINT to_parent FOREIGN KEY (parent_id) REFERENCES parents (id) ON DELETE CASCADE")
    return statements


def _grants(rng: Random, table: Table) -> list[str]:
    statements = [] if table.schema == "public" else [f"GRANT USAGE ON SCHEMA {table.schema} TO {APPLICATION}"]
    privileges = "SELECT, INSERT, UPDATE, DELETE"
    if rng.random() < 0.1:
        names = ", ".join(["id", *(column.sql for column in table.columns)])
        privileges = f"SELECT ({names}), INSERT ({names}), UPDATE ({names}), DELETE"
    statements.append(f"GRANT {privileges} ON {table.sql} TO {APPLICATION}")
    if rng.random() < 0.25:
        grantee = rng.choice((READER, f"{READER} WITH GRANT OPTION", "PUBLIC"))
        statements.append(f"GRANT SELECT{rng.choice(('', f' ({rng.choice(table.data).sql})'))} ON {table.sql} TO {grantee}")
    return statements


def _dependent_column(rng: Random, table: Table) -> Column:
    column = rng.choice(table.data)
    column.has_dependents = True
    return column


def _trigger(rng: Random, table: Table, name: str, event: str, body: str) -> list[str]:
    trigger = quote(rng.choice(_TRIGGER_PREFIXES) + name)
    return [
        f"CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body}; RETURN NEW; END $$",
        f"CREATE TRIGGER {trigger} {event} ON {table.sql} FOR EACH ROW EXECUTE FUNCTION {name}()",
    ]


def _revision_trigger(rng: Random, table: Table) -> list[str]:
    table.columns.append(Column(REVISION, INTEGER, default="0"))
    return _trigger(rng, table, "revise", "BEFORE UPDATE", f"NEW.{REVISION} := OLD.{REVISION} + 1")


def _audit_trigger(rng: Random, table: Table) -> list[str]:
    event = "AFTER UPDATE" if rng.random() < 0.6 else f"AFTER UPDATE OF {_dependent_column(rng, table).sql}"
    return [
        f"CREATE TABLE {AUDIT_TABLE} (id int)",
        f"GRANT INSERT ON {AUDIT_TABLE} TO {APPLICATION}",
        *_trigger(rng, table, "audit", event, f"INSERT INTO public.{AUDIT_TABLE} VALUES (NEW.id)"),
    ]


def _computing_trigger(rng: Random, table: Table) -> list[str]:
    """Idempotent, so that an extra UPDATE changes nothing and the column can always be compared."""
    column = rng.choice(table.data)
    column.in_trigger = True
    first, second = rng.sample(column.type.values, 2)
    body = f"IF NEW.qty = 1 THEN NEW.{column.sql} := {first}; ELSIF NEW.qty = 2 THEN NEW.{column.sql} := {second}; END IF"
    return _trigger(rng, table, "compute", rng.choice(("BEFORE INSERT OR UPDATE", "BEFORE INSERT OR UPDATE", "BEFORE INSERT")), body)


def _row_security(rng: Random, table: Table) -> list[str]:
    condition = rng.choice(("id % 2 = 0", f"current_user = '{APPLICATION}'", ""))
    condition = condition or f"{_dependent_column(rng, table).sql} IS NOT NULL OR id > 2"
    statements = [f"CREATE POLICY visible ON {table.sql} USING ({condition})", f"ALTER TABLE {table.sql} ENABLE ROW LEVEL SECURITY"]
    return statements + [f"ALTER TABLE {table.sql} FORCE ROW LEVEL SECURITY"] * (rng.random() < 0.6)


def _inheritance(rng: Random, table: Table) -> list[str]:
    table.children.append("child")
    return [f"CREATE TABLE {table.beside('child')} ({rng.choice(('', 'extra int'))}) INHERITS ({table.sql})"]


def _inherits(rng: Random, table: Table) -> list[str]:
    column = rng.choice(table.data)
    return [f"CREATE TABLE base (id int, {column.sql} {column.type.sql})", f"ALTER TABLE {table.sql} INHERIT base"]


def _partition_override(rng: Random, table: Table) -> list[str]:
    column, partition = rng.choice(table.data), table.beside("part_eu")
    alter = f"ALTER TABLE {partition} ALTER COLUMN {column.sql}"
    column.has_nulls = False
    options = (
        f"{alter} SET NOT NULL",
        f"{alter} SET DEFAULT {column.type.values[-1]}",
        f"CREATE INDEX partition_index ON {partition} (id) WHERE {column.sql} IS NULL",
        f"ALTER TABLE {partition} ADD CONSTRAINT partition_check CHECK ({column.type.check.format(c=column.sql)})",
        f"COMMENT ON COLUMN {partition}.{column.sql} IS 'in Europe'",
        f"GRANT SELECT ({column.sql}) ON {partition} TO {READER}",
    )
    return [rng.choice(options[:2] + options)]


def _generated(rng: Random, table: Table) -> list[str]:
    source = rng.choice(("qty * 2", f"({_dependent_column(rng, table).sql} IS NULL)::int"))
    column = Column("derived", INTEGER, generated=f"GENERATED ALWAYS AS ({source}) STORED")
    table.columns.append(column)
    return []


def _identity(rng: Random, table: Table) -> list[str]:
    if "inheritance" not in table.features and rng.random() < 0.6:  # a child does not inherit the identity
        table.columns.append(Column("serial_no", INTEGER, generated=f"GENERATED {rng.choice(('ALWAYS', 'BY DEFAULT'))} AS IDENTITY"))
        return []
    table.columns.append(Column("serial_no", DataType("serial", (), INTEGER.conversions[:1]), generated="NOT NULL"))
    return [f"GRANT USAGE ON ALL SEQUENCES IN SCHEMA {table.schema} TO {APPLICATION}"]


def _view(rng: Random, table: Table) -> list[str]:
    return [f"CREATE VIEW summary AS SELECT id, {_dependent_column(rng, table).sql} FROM {table.sql}"]


def _function(rng: Random, table: Table) -> list[str]:
    body = literal(f"SELECT count({rng.choice(table.data).sql} IS NULL OR NULL) FROM {table.qualified()}")
    return [f"CREATE FUNCTION tally() RETURNS bigint LANGUAGE sql AS {body}"]


def _positional_function(rng: Random, table: Table) -> list[str]:
    copy = f"INSERT INTO public.{ARCHIVE} SELECT * FROM {table.qualified()}"
    body = rng.choice((f"sql AS $$ {copy} $$", f"plpgsql AS $$ BEGIN {copy}; END $$"))
    return [
        f"CREATE TABLE {ARCHIVE} (LIKE {table.sql})",
        f"GRANT INSERT ON {ARCHIVE} TO {APPLICATION}",
        f"CREATE FUNCTION archive_all() RETURNS void LANGUAGE {body}",
    ]


def _column_settings(rng: Random, table: Table) -> list[str]:
    statements = []
    for column in table.data:
        settings = ["SET STATISTICS 500", "SET (n_distinct = 5)"] + ["SET STORAGE EXTERNAL", "SET COMPRESSION pglz"] * column.type.toastable
        statements.append(f"ALTER TABLE {table.sql} ALTER COLUMN {column.sql} {rng.choice(settings)}")
    return statements


def _extended_statistics(rng: Random, table: Table) -> list[str]:
    columns = [column for column in table.data if column.type.indexable]
    return [f"CREATE STATISTICS correlated ON qty, {rng.choice(columns).sql} FROM {table.sql}"] if columns else []


def _unique_key(rng: Random, table: Table) -> list[str]:
    table.column("code").has_dependents = True
    return [f"ALTER TABLE {table.sql} ADD CONSTRAINT one_code UNIQUE (code{', region' * table.partitioned})"]


def _default_privileges(rng: Random, table: Table) -> list[str]:
    return [f"ALTER DEFAULT PRIVILEGES IN SCHEMA {table.schema} GRANT SELECT ON TABLES TO {READER}"]


_FEATURES = {
    "revision_trigger": _revision_trigger,
    "audit_trigger": _audit_trigger,
    "computing_trigger": _computing_trigger,
    "row_security": _row_security,
    "inheritance": _inheritance,
    "inherits": _inherits,
    "partition_override": _partition_override,
    "generated": _generated,
    "identity": _identity,
    "view": _view,
    "function": _function,
    "positional_function": _positional_function,
    "column_settings": _column_settings,
    "extended_statistics": _extended_statistics,
    "unique_key": _unique_key,
    "default_privileges": _default_privileges,
}
