"""The schema that every scene starts with, and the changes to it, each in SQL and as Django's operations."""

from typing import NamedTuple

PARTITIONS = 8

# gate() returns its argument once the scene opens the gate. It stands for a large table, and is no lock wait, so no lock timeout ends it.
BASE = """
CREATE TABLE customers (id bigint PRIMARY KEY);
CREATE TABLE orders (id bigint PRIMARY KEY, buyer bigint, total int, note text);
ALTER TABLE orders ADD CONSTRAINT positive CHECK (total > 0) NOT VALID;
CREATE TABLE events (id bigint PRIMARY KEY, kind int) PARTITION BY HASH (id);
CREATE FUNCTION gate(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS
  'BEGIN WHILE NOT pg_try_advisory_xact_lock_shared(1) LOOP PERFORM pg_sleep(0.02); END LOOP; RETURN n; END';
""" + "".join(
    f"CREATE TABLE events_{n} PARTITION OF events FOR VALUES WITH (MODULUS {PARTITIONS}, REMAINDER {n});\n" for n in range(PARTITIONS)
)
ROWS = """
INSERT INTO customers VALUES (1);
INSERT INTO orders SELECT n, 1, n FROM generate_series(1, 100) n;
INSERT INTO events SELECT n, n FROM generate_series(1, 100) n;
"""
_KEY = '("id", models.BigIntegerField(primary_key=True))'
MODELS = f"""
    migrations.CreateModel("Customer", [{_KEY}], {{"db_table": "customers"}}),
    migrations.CreateModel("Event", [{_KEY}, ("kind", models.IntegerField(null=True))], {{"db_table": "events"}}),
    migrations.CreateModel("Order", [{_KEY}, ("buyer", models.BigIntegerField(null=True)), ("total", models.IntegerField(null=True)),
        ("note", models.TextField(null=True))], {{"db_table": "orders"}}),
"""


class Change(NamedTuple):
    sql: str
    operations: str
    proof: str  # a condition in SQL that holds once the change is applied
    is_atomic: bool = True
    is_split: bool = False  # Syzygy's appliers run the steps that it writes for the change
    split_flags: tuple[str, ...] = ()  # the answers to the questions of `syzygy split`


def _run_sql(*scripts: str) -> str:
    return ", ".join(f"migrations.RunSQL({sql!r})" for sql in scripts)


def _as_sql(sql: str, proof: str, **options: bool) -> Change:
    return Change(sql, _run_sql(sql), proof, **options)


def _postgres(operation: str) -> str:
    return f'__import__("importlib").import_module("django.contrib.postgres.operations").{operation}'


def _has_column(table: str, column: str = "label") -> str:
    return f"EXISTS (SELECT FROM pg_attribute WHERE attrelid = '{table}'::regclass AND attname = '{column}')"


def _has_index(name: str) -> str:
    return f"(SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('{name}')) AND NOT EXISTS (SELECT FROM pg_index WHERE NOT indisvalid)"


def _add_label(model: str) -> Change:
    table = f"{model.lower()}s"
    return Change(
        f"ALTER TABLE {table} ADD COLUMN label text;",
        f'migrations.AddField("{model}", "label", models.TextField(null=True))',
        _has_column(table),
    )


def _then(first: Change, second: Change) -> Change:
    return Change(
        f"{first.sql}\n{second.sql}", f"{first.operations}, {second.operations}", f"{first.proof} AND {second.proof}", first.is_atomic
    )


def _gated_index(column: str) -> str:
    return f'models.Index(models.Func("{column}", function="gate"), name="by_{column}")'


_GATE = _as_sql("SELECT gate(0);", "true")
_KEY_SQL = "ALTER TABLE orders ADD CONSTRAINT bought FOREIGN KEY (buyer) REFERENCES customers NOT VALID;"
_HAS_KEY = "EXISTS (SELECT FROM pg_constraint WHERE conname = 'bought')"


def _unless_key_exists(sql: str, handler: str = "") -> str:
    return f"DO $$ BEGIN IF NOT {_HAS_KEY} THEN {sql} END IF; {handler}END $$;"


COLUMN = _add_label("Order")
COLUMN_THEN_GATE = _then(COLUMN, _GATE)
GATE_THEN_COLUMN = _then(_GATE, COLUMN)
TWO_TABLES = _then(COLUMN, _add_label("Customer"))
TWO_TABLES_IN_ONE_STRING = _as_sql(TWO_TABLES.sql, TWO_TABLES.proof)
VALIDATION = Change(
    "ALTER TABLE orders VALIDATE CONSTRAINT positive;",
    _postgres('ValidateConstraint("Order", "positive")'),
    "(SELECT convalidated FROM pg_constraint WHERE conname = 'positive')",
)
COMMENT = Change(
    "COMMENT ON TABLE orders IS 'sold';",
    'migrations.AlterModelTableComment("Order", "sold")',
    "obj_description('orders'::regclass) = 'sold'",
)

# Each of these locks orders against writes, and then against reads.
UPGRADE = _then(_as_sql(_KEY_SQL, _HAS_KEY), COLUMN)
UPGRADE_IN_ONE_STRING = _as_sql(f"DELETE FROM customers WHERE id < 0;\n{UPGRADE.sql}", UPGRADE.proof)
UPGRADE_IN_A_BLOCK = _as_sql(_unless_key_exists(UPGRADE.sql), UPGRADE.proof)
SKIPPED_BRANCH = _as_sql(f"DO $$ BEGIN IF false THEN {COLUMN.sql} END IF; END $$;", f"NOT {COLUMN.proof}")
UPGRADE_AFTER_A_BLOCK = _then(_as_sql(_unless_key_exists(_KEY_SQL), _HAS_KEY), COLUMN)
UPGRADE_AFTER_A_HANDLER = _then(_as_sql(_unless_key_exists(_KEY_SQL, "EXCEPTION WHEN OTHERS THEN NULL; "), _HAS_KEY), COLUMN)

UPDATE = _as_sql("UPDATE orders SET note = gate(total)::text WHERE note IS NULL;", "NOT EXISTS (SELECT FROM orders WHERE note IS NULL)")
BACKFILL = _as_sql(f"-- syzygy:backfill\n{UPDATE.sql}", UPDATE.proof, is_split=True)

INDEX = Change(
    "CREATE INDEX by_total ON orders (gate(total));",
    f'migrations.AddIndex("Order", {_gated_index("total")})',
    _has_index("by_total"),
    is_split=True,
)
UNIQUE = Change(
    "ALTER TABLE orders ADD CONSTRAINT one_total UNIQUE (total);",
    'migrations.AddConstraint("Order", models.UniqueConstraint(fields=["total"], name="one_total"))',
    _has_index("one_total"),
    is_split=True,
    split_flags=("--stage", "pre_deploy"),
)
CONCURRENT_INDEX = Change(
    "CREATE INDEX CONCURRENTLY by_total ON orders (gate(total));",
    _postgres(f'AddIndexConcurrently("Order", {_gated_index("total")})'),
    INDEX.proof,
    is_atomic=False,
)
TWO_CONCURRENT_INDEXES = _then(
    _as_sql("CREATE INDEX CONCURRENTLY by_buyer ON orders (buyer);", _has_index("by_buyer"), is_atomic=False), CONCURRENT_INDEX
)
CONCURRENT_UNIQUE = _as_sql("CREATE UNIQUE INDEX CONCURRENTLY IF NOT EXISTS one_total ON orders (total);", UNIQUE.proof, is_atomic=False)
FOREIGN_KEY = Change(
    "ALTER TABLE orders ADD COLUMN payer_id bigint DEFAULT 2 REFERENCES customers;",
    'migrations.AddField("Order", "payer", models.ForeignKey("shop.Customer", models.PROTECT, default=2, db_index=False))',
    "(SELECT bool_and(convalidated) FROM pg_constraint WHERE contype = 'f' AND conrelid = 'orders'::regclass)",
    is_split=True,
)

PARTITIONED_COLUMN = _add_label("Event")
PARTITIONED_TYPE = Change(
    "ALTER TABLE events ALTER COLUMN kind TYPE bigint;",
    'migrations.AlterField("Event", "kind", models.BigIntegerField(null=True))',
    "(SELECT pg_typeof(max(kind))::text = 'bigint' AND sum(kind) = 5050 FROM events)",
    is_split=True,
)
PARTITIONED_INDEX = Change(
    "CREATE INDEX by_kind ON events (gate(kind));",
    f'migrations.AddIndex("Event", {_gated_index("kind")})',
    f"{_has_index('by_kind')} AND (SELECT count(*) FROM pg_indexes WHERE tablename = 'events_0') = 2",
    is_split=True,
)
