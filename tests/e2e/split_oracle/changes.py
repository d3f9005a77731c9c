"""Generates the migration that is split: one or more edits of the table."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from random import Random

from .datatypes import INTEGER, TYPES
from .dependents import add_dependents, add_enum_column, add_referring_tables, create_overview, number_key
from .guards import add_guard
from .tables import OVERVIEW, Column, Table, quote

# What `split` must accept on an ordinary table.
_EVERYDAY = (
    "type_widen",
    "rename_column",
    "add_volatile",
    "add_fill_constant",
    "add_fill_from_column",
    "add_fill_parts_conditional",
    "add_fill_parts_several",
    "set_not_null",
    "add_check",
    "drop_column",
    "type_key",
    "add_primary_key",
    "recreate_view_add_constant",
    "recreate_view_drop_column",
    "recreate_view_type_widen",
)


@dataclass(frozen=True)
class Fill:
    """A new column that is computed from integer columns of its row."""

    column: str
    inputs: tuple[str, ...]
    dropped: tuple[str, ...] = ()  # the inputs that the migration drops
    above: int | None = None  # only the rows whose first input is greater are assigned
    otherwise: str | None = None  # the value of the other rows

    @property
    def sql(self) -> str:
        return " + ".join(f"{quote(name)} * {10**power}::bigint" for power, name in enumerate(self.inputs, 1))

    @property
    def where(self) -> str:
        return "" if self.above is None else f" WHERE {quote(self.inputs[0])} > {self.above}"

    def value(self, row: Mapping[str, str | None]) -> str | None:
        first = row.get(self.inputs[0])
        if self.above is not None and (first is None or int(first) <= self.above):
            return self.otherwise
        numbers = [int(text) for name in self.inputs if (text := row.get(name)) is not None]
        return str(sum(n * 10**power for power, n in enumerate(numbers, 1))) if len(numbers) == len(self.inputs) else None


@dataclass
class Edit:
    """One logical change, and what the oracle has to know about it."""

    kind: str
    subcommands: list[str] = field(default_factory=list)  # of an ALTER TABLE; PostgreSQL accepts them in any order
    statements: list[str] = field(default_factory=list)  # follow that ALTER TABLE
    columns: list[Column] = field(default_factory=list)  # existing columns that it changes or constrains
    retyped: str = ""
    widens: bool = False  # `retyped` keeps its values and their meaning
    sequence_type: str = ""  # that `split` gives the sequence of `retyped`
    extended: str = ""  # column whose enum gets a value
    renamed: tuple[str, str] | None = None
    new_table_name: str = ""
    volatile: dict[str, bool] = field(default_factory=dict)  # column with unpredictable values -> whether they are distinct
    new_default: str = ""  # column whose default changes, so an INSERT that omits it depends on the moment
    needs_new_code: bool = False  # once the post-deploy half has begun, old code can neither insert nor write `columns`
    filled: tuple[str, ...] = ()  # new columns whose existing rows get another value than new rows
    fills: tuple[Fill, ...] = ()  # how, if it is from the row's own columns
    optional_constant: bool = False  # `filled` gets a constant, but stays nullable and without a default
    cleaned: str = ""  # existing column whose NULLs an UPDATE replaces
    default_flag: tuple[str, str] | None = None  # the column definition without a default, and the value for --default


@dataclass
class Change:
    table: Table
    edits: list[Edit]
    sql: str

    @property
    def kind(self) -> str:
        return self.edits[0].kind if len(self.edits) == 1 else "several"

    @property
    def is_everyday(self) -> bool:
        columns = self.edits[0].columns
        troubled = any(c.has_dependents or c.has_outliers or (c.has_nulls and self.kind == "set_not_null") for c in columns)
        unusual = any(f" added {name} " in self.sql or name in (c.type.sql for c in columns) for name in ("required", "positive"))
        if self.kind in ("type_key", "add_primary_key"):  # without a sequence, `split` asks about upserts
            unusual = self.table.partitioned or (self.kind == "type_key" and not self.table.key_sequence)
        discards_values = any(fill.dropped and fill.above is not None for fill in self.fills)  # in the rows that it does not copy
        return self.kind in _EVERYDAY and not (self.table.features or troubled or unusual or discards_values)

    @property
    def atomic_sql(self) -> str:
        """Without the transactions of its own."""
        return self.sql.replace("BEGIN;\n", "").replace("COMMIT;\n", "")

    @property
    def renamed(self) -> dict[str, str]:
        return dict(edit.renamed for edit in self.edits if edit.renamed)

    @property
    def new_table_name(self) -> str:
        return next((edit.new_table_name for edit in self.edits if edit.new_table_name), "")

    @property
    def needs_new_code(self) -> bool:
        return any(edit.needs_new_code for edit in self.edits)

    @property
    def updates_rows(self) -> bool:
        return any(statement.startswith("UPDATE") for edit in self.edits for statement in edit.statements)

    @property
    def changes_shape(self) -> bool:
        return "ADD COLUMN" in self.sql or "DROP COLUMN" in self.sql

    @property
    def volatile(self) -> dict[str, bool]:
        return {name: distinct for edit in self.edits for name, distinct in edit.volatile.items()}

    @property
    def fills(self) -> list[Fill]:
        return [fill for edit in self.edits for fill in edit.fills]

    def with_default(self) -> str:
        """What the migration means when `split` is given --default: existing rows get that value, and no default remains."""
        sql = self.atomic_sql
        for definition, value in (edit.default_flag for edit in self.edits if edit.default_flag):
            table = self.table.beside(self.new_table_name or self.table.name)
            sql = sql.replace(definition, f"{definition} DEFAULT {value}")
            sql += f"ALTER TABLE {table} ALTER COLUMN {definition.split()[0]} DROP DEFAULT;\n"
        return sql


def generate_change(rng: Random, table: Table) -> Change:
    wanted = rng.choices((1, 2, 3), (75, 20, 5))[0]
    edits: list[Edit] = []
    used: set[Callable[[Random, Table], Edit | None]] = set()
    while len(edits) < wanted:
        generator = rng.choices(list(_WEIGHTS), list(_WEIGHTS.values()))[0]
        is_excluded = (generator in used and generator is not _retype) or (generator in (_recreate_view, _change_guarded) and wanted > 1)
        edit = None if is_excluded else generator(rng, table)
        if edit and not any(column is other for earlier in edits for other in earlier.columns for column in edit.columns):
            edits.append(edit)
            used.add(generator)
    edits.sort(key=lambda edit: bool(edit.new_table_name))  # the other edits use the old name
    if len(edits) > 1 and rng.random() < 0.6:
        subcommands = [subcommand for edit in edits for subcommand in edit.subcommands]
        rng.shuffle(subcommands)
        return Change(table, edits, render(table, Edit("", subcommands, [statement for edit in edits for statement in edit.statements])))
    return Change(table, edits, "".join(render(table, edit) for edit in edits))


def render(table: Table, edit: Edit) -> str:
    alter = [f"ALTER TABLE {table.sql} " + ",\n  ".join(edit.subcommands)] if edit.subcommands else []
    return "".join(f"{statement};\n" for statement in alter + edit.statements)


def _any_column(rng: Random, table: Table) -> Column:
    """Usually a data column; otherwise a key, generated or identity column."""
    special = [column for column in table.columns if column.generated]
    if special and rng.random() < 0.4:
        return rng.choice(special)
    others = [column for column in table.columns if column.name in ("code", "parent_id", "region")]
    return rng.choice(others if rng.random() < 0.08 else table.data)


def _retype(rng: Random, table: Table) -> Edit:
    column = _any_column(rng, table)
    if column in table.data and rng.random() < 0.4:
        add_dependents(rng, table, column)
    conversion = rng.choice(column.type.conversions)
    alter = f"ALTER COLUMN {column.sql}"
    using = f" USING {conversion.using.format(c=column.sql)}" if conversion.using else ""
    subcommand = f"{alter} {rng.choice(('TYPE', 'TYPE', 'SET DATA TYPE'))} {conversion.target}{using}"
    edit = Edit(conversion.kind, [subcommand], columns=[column], retyped=column.name, widens=conversion.kind == "type_widen")
    if column.type.sql == "serial":
        edit.sequence_type = conversion.target
    if conversion.kind == "type_volatile":
        edit.volatile[column.name] = False
    if column.type.sql == "required" and not column.default:  # it loses the domain's
        edit.new_default = column.name
    variant = rng.random()
    if column.default and variant < 0.3:
        edit.kind, edit.new_default = "type_and_default", column.name
        edit.subcommands.insert(0, f"{alter} DROP DEFAULT")
        if conversion.target in ("int", "bigint"):
            edit.subcommands.append(f"{alter} SET DEFAULT 5")
    elif variant > 0.93:
        edit.kind = "type_and_not_null"
        edit.subcommands.append(f"{alter} SET NOT NULL")
    return edit


def _widen_key(rng: Random, table: Table) -> Edit:
    edit = Edit("type_key", ["ALTER COLUMN id TYPE bigint"], retyped="id", widens=True)
    if table.key != "id" or table.children or "inherits" in table.features:
        return edit
    if rng.random() < 0.75:
        number_key(rng, table)
        edit.sequence_type = "bigint"
    keys = add_referring_tables(rng, table)
    widened = [name for name in keys if rng.random() < 0.7]
    edit.statements = [f"ALTER TABLE {name} ALTER COLUMN item_id TYPE bigint" for name in widened]
    if rng.random() < 0.3:  # as Prisma writes it
        drops = [f"ALTER TABLE {name} DROP CONSTRAINT {name}_item_id_fkey" for name in keys]
        adds = [f"ALTER TABLE {name} ADD CONSTRAINT {name}_item_id_fkey {key}" for name, key in keys.items()]
        alter = f"ALTER TABLE {table.sql} {edit.subcommands.pop()}"
        if table.name == "items":
            alter = (
                alter.replace(" ALTER COLUMN", " DROP CONSTRAINT items_pkey, ALTER COLUMN") + ", ADD CONSTRAINT items_pkey PRIMARY KEY (id)"
            )
        # The original would lose these with the constraint, which `split` never drops.
        table.statements = [statement for statement in table.statements if "REPLICA IDENTITY" not in statement]
        edit.kind, edit.statements = "type_key_readded", [*drops, alter, *edit.statements, *adds]
    return edit


def _replace_enum(rng: Random, table: Table) -> Edit | None:
    if table.children or "positional_function" in table.features:
        return None
    column = add_enum_column(rng, table)
    kind, labels = rng.choice(
        (
            *[("remove", "'sad', 'glad'")] * 3,
            ("extend", "'grim', 'sad', 'calm', 'fine', 'glad'"),
            ("clean", "'sad', 'glad'"),
            ("rename", "'sad', 'fine', 'glad'"),
            ("map", "'sad', 'fine', 'glad'"),
            ("reorder", "'glad', 'calm', 'sad'"),
        )
    )
    alter, create = f"ALTER TABLE {table.sql} ALTER COLUMN {column.sql}", f"AS ENUM ({labels})"
    label = f"{column.sql}::text"
    value = f"(CASE {label} WHEN 'calm' THEN 'fine' WHEN 'sad' THEN 'sad' WHEN 'glad' THEN 'glad' END)" if kind == "map" else label
    drop_default = [f"{alter} DROP DEFAULT"] * bool(column.default)
    set_default = [f"{alter} SET DEFAULT {column.default}{rng.choice(('', '::mood'))}"] * bool(column.default)
    prisma = [
        f"CREATE TYPE mood_new {create}",
        *drop_default,
        f"{alter} TYPE mood_new USING ({value}::mood_new)",
        "ALTER TYPE mood RENAME TO mood_old",
        "ALTER TYPE mood_new RENAME TO mood",
        "DROP TYPE public.mood_old",
        *set_default,
    ]
    drizzle = [
        f"{alter} SET DATA TYPE text",
        *[f"{alter} SET DEFAULT {column.default}::text"] * bool(column.default),
        "DROP TYPE public.mood",
        f"CREATE TYPE public.mood {create}",
        *[f"{alter} SET DEFAULT {column.default}::public.mood"] * bool(column.default),
        f"{alter} SET DATA TYPE public.mood USING {column.sql}::public.mood",
    ]
    retiring = ["ALTER TYPE mood RENAME TO mood_old", f"CREATE TYPE mood {create}", *drop_default]
    retiring += [f"{alter} TYPE mood USING {value}::mood", *set_default, "DROP TYPE mood_old"]
    subcommands = [*drop_default, prisma[len(drop_default) + 1], *(f"{alter} SET DEFAULT {column.default}" for _ in drop_default)]
    at_once = f"ALTER TABLE {table.sql} " + ", ".join(one.removeprefix(f"ALTER TABLE {table.sql} ") for one in subcommands)
    by_hand = [prisma[0], at_once, "DROP TYPE mood", "ALTER TYPE mood_new RENAME TO mood"]
    statements = rng.choice((["BEGIN", *prisma, "COMMIT"], prisma, retiring, by_hand, *[drizzle] * (kind != "map")))
    edit = Edit(f"replace_enum_{kind}", statements=statements, columns=[column])
    if kind == "clean":
        statements.insert(int(statements is by_hand), f"UPDATE {table.sql} SET {column.sql} = 'sad' WHERE {column.sql} = 'calm'")
        edit.needs_new_code = True
    edit.extended, edit.retyped = (column.name, "") if kind == "extend" else ("", column.name)
    return edit


def _recreate_view(rng: Random, table: Table) -> Edit | None:
    """PostgreSQL makes the author do that around most changes of a column."""
    if table.features:
        return None
    edit = rng.choice((_retype, _retype, _add_constant, _drop_column, _set_default))(rng, table)
    if edit is None or "CASCADE" in edit.subcommands[0]:
        return None
    old = ["id", *(column.sql for column in table.columns)]
    new = [*old, *["added"] * edit.kind.startswith("add")]
    if edit.kind == "drop_column":
        new.remove(edit.columns[0].sql)
    computed = ["qty * 2 AS twice"] * (rng.random() < 0.2)
    table.statements.append(create_overview(rng, table, old, rng.random() < 0.5))
    again = create_overview(rng, table, new + computed, not computed and rng.random() < 0.6)
    edit.statements = [f"DROP VIEW {rng.choice(('', 'IF EXISTS '))}{OVERVIEW}", render(table, edit).removesuffix(";\n"), again]
    edit.kind, edit.subcommands = f"recreate_view_{edit.kind}{'_extended' * len(computed)}", []
    return edit


def _change_guarded(rng: Random, table: Table) -> Edit | None:
    """A trigger or policy reads the column. The author replaces a function that names it, and may recreate the object."""
    if table.features:
        return None
    edit = rng.choice((_retype, _retype, _rename_column, _rename_column, _widen_key))(rng, table)
    old = edit.columns[0].sql if edit.columns else "id"
    new = quote(edit.renamed[1]) if edit.renamed else old
    guard = add_guard(rng, table, old)
    statements = [render(table, edit).removesuffix(";\n")]
    if edit.renamed:
        statements = rng.choice((statements + guard.function_for(new), guard.function_for(new) + statements))
    if rng.random() < 0.15 or (guard.kind == "policy" and edit.retyped):
        statements = [guard.drop, *statements, guard.create_for(new)]
    edit.kind, edit.subcommands, edit.statements = f"guarded_{guard.kind}_{edit.kind}", [], statements
    return edit


def _merge_columns(rng: Random, table: Table) -> Edit | None:
    kept, dropped = rng.sample(table.data, 2)
    if dropped.in_trigger:
        return None
    subcommands = [f"ALTER COLUMN {kept.sql} TYPE int USING num_nulls({kept.sql}, {dropped.sql})"]
    drop = f"ALTER TABLE {table.sql} DROP COLUMN {dropped.sql}"
    return Edit("type_then_drop_source", subcommands, [drop], [kept, dropped], retyped=kept.name)


def _rename_column(rng: Random, table: Table) -> Edit:
    column = _any_column(rng, table)
    name = rng.choice(("renamed", "renamed", "renamed", "New Name"))
    statement = f"ALTER TABLE {table.sql} RENAME COLUMN {column.sql} TO {quote(name)}"
    edit = Edit("rename_column", statements=[statement], columns=[column], renamed=(column.name, name))
    if column not in table.data:
        return edit
    if rng.random() < 0.4:
        add_dependents(rng, table, column)
    if column.type.indexable and rng.random() < 0.35:
        edit.kind = "rename_and_use"
        uses = (
            f"CREATE INDEX {rng.choice(('', 'by_new_name '))}ON {table.sql} (qty, {quote(name)})",
            f"ALTER COLUMN {quote(name)} SET NOT NULL",
            f"ADD CONSTRAINT fits CHECK ({column.type.check.format(c=quote(name))})",
            f"ADD CONSTRAINT paired {'UNIQUE' if table.key else 'PRIMARY KEY'} ({quote(name)}, id{', region' * table.partitioned})",
        )
        chosen = rng.sample(uses, rng.randint(1, 3))
        subcommands = [use for use in chosen if not use.startswith("CREATE")]
        edit.statements += [use for use in chosen if use not in subcommands]
        edit.statements += [
            f"ALTER TABLE {table.sql} {one}" for one in ([", ".join(subcommands)] if rng.random() < 0.5 else subcommands) if one
        ]
    return edit


def _rename_table(rng: Random, table: Table) -> Edit:
    name = rng.choice(("articles", "New Items"))
    return Edit("rename_table", statements=[f"ALTER TABLE {table.sql} RENAME TO {quote(name)}"], new_table_name=name)


def _add_constant(rng: Random, table: Table) -> Edit:
    datatype = rng.choice(TYPES)
    add = f"ADD COLUMN added {datatype.sql} DEFAULT {rng.choice(datatype.values)}{rng.choice(('', ' NOT NULL'))}"
    if rng.random() < 0.4:
        drop = f"ALTER TABLE {table.sql} ALTER COLUMN added DROP DEFAULT"
        filled = () if "NOT NULL" in add else ("added",)
        return Edit("add_then_drop_default", [add], [drop], needs_new_code=True, filled=filled, optional_constant=bool(filled))
    return Edit("add_constant", [add])


def _add_volatile(rng: Random, table: Table) -> Edit:
    kind, definition, distinct = rng.choice(
        (
            ("add_volatile", "uuid DEFAULT gen_random_uuid()", True),
            ("add_volatile", "uuid NOT NULL DEFAULT gen_random_uuid()", True),
            ("add_volatile", "double precision NOT NULL DEFAULT random()", True),
            ("add_volatile", "timestamptz DEFAULT clock_timestamp()", False),
            ("add_volatile_unique", "uuid NOT NULL DEFAULT gen_random_uuid() UNIQUE", True),
            ("add_now", "timestamptz NOT NULL DEFAULT now()", False),
            ("add_identity", "bigint GENERATED ALWAYS AS IDENTITY", True),
        )
    )
    return Edit(kind, [f"ADD COLUMN token {definition}"], volatile={"token": distinct})


def _add_required(rng: Random, table: Table) -> Edit:
    definition = "phone text NOT NULL"
    return Edit("add_without_default", [f"ADD COLUMN {definition}"], needs_new_code=True, default_flag=(definition, "'-'"))


def _add_constrained(rng: Random, table: Table) -> Edit:
    subcommands = rng.choice(
        (
            ["ADD COLUMN size int CHECK (size > 0)"],
            ["ADD COLUMN size int DEFAULT 2 NOT NULL REFERENCES parents (id)"],
            ["ADD COLUMN size int REFERENCES parents"],
            ["ADD COLUMN size int UNIQUE"],
            ["ADD COLUMN IF NOT EXISTS size int CHECK (size > 0)"],
            ["ADD COLUMN IF NOT EXISTS size int DEFAULT 2 REFERENCES parents (id)"],
            ["ADD CONSTRAINT sized CHECK (size IS NULL OR size > 0)", "ADD COLUMN size int"],
            ["ADD CONSTRAINT sized FOREIGN KEY (size) REFERENCES parents (id)", "ADD COLUMN size int"],
            ["ALTER COLUMN size SET NOT NULL", "ADD COLUMN size int DEFAULT 1"],
            ["ADD COLUMN size int GENERATED ALWAYS AS (qty + 1) STORED"],
        )
    )
    return Edit("add_constrained", subcommands)


def _fill_statements(rng: Random, table: Table, value: str, not_null: bool) -> list[str]:
    update = f"UPDATE {table.sql} SET filled = {value}{rng.choice(('', ' WHERE filled IS NULL'))}"
    return [update, f"ALTER TABLE {table.sql} ALTER COLUMN filled SET NOT NULL"] if not_null else [update]


def _add_and_fill(rng: Random, table: Table) -> Edit:
    """Every variant fills the same column, so that a change has at most one of them."""
    variants = {
        _fill_with_constant: 6,
        _fill_from_column: 6,
        _fill_over_default: 1,
        _fill_irregularly: 1,
        _fill_conditionally: 3,
        _fill_several: 3,
        _move_columns: 4,
    }
    variant = rng.choices(list(variants), list(variants.values()))[0]
    edit = variant(rng, table)
    edit.filled, edit.needs_new_code = tuple(fill.column for fill in edit.fills) or ("filled",), True
    return edit


def _fill_with_constant(rng: Random, table: Table) -> Edit:
    if rng.random() < 0.5:
        return Edit("add_fill_constant", ["ADD COLUMN filled int"], _fill_statements(rng, table, "9", not_null=True))
    datatype, value, volatile = rng.choice((("int", "9", {}), ("timestamptz", "now()", {"filled": False})))
    index = [f"CREATE INDEX by_filled ON {table.sql} (filled)"] * (rng.random() < 0.6)
    statements = _fill_statements(rng, table, value, not_null=False) + index
    return Edit("add_fill_existing_rows", [f"ADD COLUMN filled {datatype}"], statements, volatile=volatile, optional_constant=True)


def _fill_from_column(rng: Random, table: Table) -> Edit:
    fill, not_null = Fill("filled", ("qty",)), rng.random() < 0.6
    statements = _fill_statements(rng, table, fill.sql, not_null)
    kind = "add_fill_from_column" if not_null else "add_fill_nullable"
    return Edit(kind, ["ADD COLUMN filled bigint"], statements, [table.column("qty")], fills=(fill,))


def _fill_over_default(rng: Random, table: Table) -> Edit:
    fill = Fill("filled", ("qty",))
    update = f"UPDATE {table.sql} SET filled = {fill.sql}"
    return Edit("add_fill_over_default", ["ADD COLUMN filled bigint NOT NULL DEFAULT 0"], [update], [table.column("qty")], fills=(fill,))


def _fill_irregularly(rng: Random, table: Table) -> Edit:
    value = rng.choice(
        (
            "qty WHERE qty > 1 OR filled > 1",
            "(SELECT min(p.id) FROM parents AS p WHERE p.id >= qty)",
            "p.id FROM parents AS p WHERE p.id = qty",
        )
    )
    return Edit("add_fill_irregular", ["ADD COLUMN filled int"], [f"UPDATE {table.sql} SET filled = {value}"], [table.column("qty")])


def _fill_conditionally(rng: Random, table: Table) -> Edit:
    """The other rows keep NULL or the default, or get a value from another UPDATE."""
    fill, update = Fill("filled", ("qty",), above=rng.randint(0, 3), otherwise="7"), f"UPDATE {table.sql} SET filled ="
    conditional = f"{update} {fill.sql}{fill.where}"
    definition, statements, otherwise = rng.choice(
        (
            ("", [conditional], None),
            ("", [f"UPDATE {table.sql} AS own SET filled = own.qty * 10::bigint{fill.where} AND own.filled IS NULL"], None),
            (rng.choice((" DEFAULT 7", " NOT NULL DEFAULT 7")), [conditional], "7"),
            ("", [f"{update} 7", conditional], "7"),
            ("", [conditional, f"{update} 7 WHERE filled IS NULL", f"ALTER TABLE {table.sql} ALTER COLUMN filled SET NOT NULL"], "7"),
        )
    )
    fills = (replace(fill, otherwise=otherwise),)
    return Edit("add_fill_parts_conditional", [f"ADD COLUMN filled bigint{definition}"], statements, [table.column("qty")], fills=fills)


def _fill_several(rng: Random, table: Table) -> Edit:
    """One UPDATE assigns two columns, perhaps under a condition, and perhaps from a column that is dropped."""
    candidates = [column for column in (*table.data, table.column("parent_id")) if column.type.sql == "int" and not column.in_trigger]
    source, above = rng.choice(candidates), rng.choice((None, None, 1))
    dropped = (source.name,) * (rng.random() < 0.5)
    first = "qty" if above is not None or rng.random() < 0.5 else source.name
    fills = (Fill("filled", (first,), dropped * (first != "qty"), above), Fill("filled_too", (first, source.name), dropped, above))
    assignments = ", ".join(f"{fill.column} = {fill.sql}" for fill in rng.sample(fills, 2))
    statements = [f"UPDATE {table.sql} SET {assignments}{fills[0].where}"]
    if first == "qty" and above is None and rng.random() < 0.5:
        statements.append(f"ALTER TABLE {table.sql} ALTER COLUMN filled SET NOT NULL")
    statements += [f"ALTER TABLE {table.sql} DROP COLUMN {source.sql}" for _ in dropped]
    additions = [f"ADD COLUMN {rng.choice(('', 'IF NOT EXISTS '))}{fill.column} bigint" for fill in fills]
    return Edit("add_fill_parts_several", additions, statements, [table.column("qty"), source], fills=fills)


def _move_columns(rng: Random, table: Table) -> Edit:
    candidates = [column for column in (*table.data, table.column("parent_id")) if column.type.sql == "int" and not column.in_trigger]
    inputs = rng.sample(candidates, min(len(candidates), rng.randint(1, 2)))
    names = tuple(column.name for column in inputs)
    fill = Fill("filled", names, dropped=names)
    drops = [f"ALTER TABLE {table.sql} DROP COLUMN {column.sql}" for column in inputs]
    return Edit(
        "add_fill_then_drop", ["ADD COLUMN filled bigint"], _fill_statements(rng, table, fill.sql, False) + drops, inputs, fills=(fill,)
    )


def _set_default(rng: Random, table: Table) -> Edit:
    column = rng.choice(table.data)
    action = "DROP DEFAULT" if column.default and rng.random() < 0.5 else f"SET DEFAULT {rng.choice(column.type.values)}"
    return Edit("change_default", [f"ALTER COLUMN {column.sql} {action}"], columns=[column], new_default=column.name)


def _drop_not_null(rng: Random, table: Table) -> Edit | None:
    column = rng.choice(table.data)
    return Edit("drop_not_null", [f"ALTER COLUMN {column.sql} DROP NOT NULL"], columns=[column]) if column.not_null else None


def _add_enum_value(rng: Random, table: Table) -> Edit | None:
    column = next((column for column in table.data if column.type.sql == "level"), None)
    return column and Edit("add_enum_value", statements=["ALTER TYPE level ADD VALUE 'extreme'"], columns=[column], extended=column.name)


def _validate_and_drop(rng: Random, table: Table) -> Edit | None:
    """The validation fails if the column has a NULL."""
    required, dropped = rng.sample(table.data, 2)
    if dropped.in_trigger:
        return None
    subcommands = rng.sample([f"ALTER COLUMN {required.sql} SET NOT NULL", f"DROP COLUMN {dropped.sql}"], 2)
    return Edit("validate_and_drop", subcommands[:1], [f"ALTER TABLE {table.sql} {subcommands[1]}"], [required, dropped])


def _set_not_null(rng: Random, table: Table) -> Edit:
    column = rng.choice([column for column in table.data if not column.not_null] * 4 + table.data)
    subcommand = f"ALTER COLUMN {column.sql} SET NOT NULL"
    if column.has_nulls and rng.random() < 0.6:
        fill = f"UPDATE {table.sql} SET {column.sql} = {column.type.values[0]} WHERE {column.sql} IS NULL"
        statements = [fill, f"ALTER TABLE {table.sql} {subcommand}"]
        return Edit("fill_then_not_null", [], statements, [column], needs_new_code=True, cleaned=column.name)
    if rng.random() < 0.3:  # as Sequelize writes it
        restated = (f"SET DEFAULT {rng.choice(column.type.values)}", f"TYPE {column.type.sql}")
        statements = [f"ALTER TABLE {table.sql} ALTER COLUMN {column.sql} {action}" for action in restated]
        return Edit("restate_column", [subcommand], statements, [column], new_default=column.name)
    return Edit("set_not_null", [subcommand], columns=[column])


def _drop_column(rng: Random, table: Table) -> Edit | None:
    column = _any_column(rng, table)
    if column.in_trigger:  # PostgreSQL allows it, and the trigger then fails
        return None
    cascade = "" if "row_security" in table.features else " CASCADE"  # a policy applies to both releases until it is dropped
    drop = f"DROP COLUMN {rng.choice(('', '', 'IF EXISTS '))}{column.sql}{rng.choice(('', '', '', cascade))}"
    if rng.random() < 0.1:
        add = f"ADD COLUMN {column.sql} int"
        return Edit("replace_column", [drop, add], columns=[column], retyped=column.name)
    return Edit("drop_column", [drop], columns=[column])


def _add_check(rng: Random, table: Table) -> Edit:
    column = rng.choice(table.data)
    condition = (column.type.strict_check or column.type.check).format(c=column.sql)
    return Edit("add_check", [f"ADD {rng.choice(('', 'CONSTRAINT valid_value '))}CHECK ({condition})"], columns=[column])


def _add_foreign_key(rng: Random, table: Table) -> Edit:
    options = rng.choice(("", " ON DELETE SET NULL", " DEFERRABLE"))
    subcommand = f"ADD {rng.choice(('', 'CONSTRAINT known_parent '))}FOREIGN KEY (parent_id) REFERENCES parents (id){options}"
    if "known_parent" in subcommand and rng.random() < 0.5:  # as Drizzle writes it
        block = f"DO $$ BEGIN\n ALTER TABLE {table.sql} {subcommand};\nEXCEPTION\n WHEN duplicate_object THEN null;\nEND $$"
        return Edit("add_foreign_key_in_block", statements=[block], columns=[table.column("parent_id")])
    return Edit("add_foreign_key", [subcommand], columns=[table.column("parent_id")])


def _add_unique(rng: Random, table: Table) -> Edit:
    column = rng.choice([table.column("code")] * 8 + [column for column in table.data if column.type.indexable])
    key = column.sql + ", region" * table.partitioned
    if rng.random() < 0.3:
        return Edit("add_unique", statements=[f"CREATE UNIQUE INDEX no_duplicates ON {table.sql} ({key})"], columns=[column])
    options = rng.choice(("", "", " INCLUDE (qty)", " DEFERRABLE"))
    return Edit("add_unique", [f"ADD {rng.choice(('', 'CONSTRAINT no_duplicates '))}UNIQUE ({key}){options}"], columns=[column])


def _add_primary_key(rng: Random, table: Table) -> Edit | None:
    region, code = ", region" * table.partitioned, table.column("code")
    if not table.key:
        with_code = rng.random() < 0.4  # which is nullable
        return Edit("add_primary_key", [f"ADD PRIMARY KEY (id{', code' * with_code}{region})"], columns=[code] * with_code)
    if table.name != "items" or table.referring or rng.random() < 0.7:
        return None
    add = f"ADD {rng.choice(('', 'CONSTRAINT items_pkey ', 'CONSTRAINT wider_key '))}PRIMARY KEY (id, qty{region})"
    return Edit("replace_primary_key", ["DROP CONSTRAINT items_pkey", add], columns=[table.column("qty")], needs_new_code=True)


def _drop_constraint(rng: Random, table: Table) -> Edit | None:
    constraints = dict(table.checks)
    if table.has_foreign_key:
        constraints["to_parent"] = table.column("parent_id")
    if "unique_key" in table.features:
        constraints["one_code"] = table.column("code")
    name = rng.choice(sorted(constraints) or [""])
    return Edit("drop_constraint", [f"DROP CONSTRAINT {name}"], columns=[constraints[name]]) if name else None


def _create_index(rng: Random, table: Table) -> Edit:
    name = rng.choice(("", "lookup ", "IF NOT EXISTS lookup "))
    shape = rng.choice(("(qty)", "(qty DESC, id)", "((qty + 1))", "(id) WHERE qty > 1"))
    return Edit("create_index", statements=[f"CREATE INDEX {name}ON {table.sql} {shape}"])


def _drop_index(rng: Random, table: Table) -> Edit | None:
    if not table.indexes:
        return None
    name = rng.choice(table.indexes)
    drop = f"DROP INDEX {rng.choice(('', 'IF EXISTS '))}{table.beside(name)}"
    if rng.random() < 0.4:
        return Edit("replace_index", statements=[drop, f"CREATE INDEX {name} ON {table.sql} (qty, id)"])
    return Edit("drop_index", statements=[drop])


def _replace_constraint(rng: Random, table: Table) -> Edit | None:
    options = [(name, f"CHECK ({(c.type.strict_check or c.type.check).format(c=c.sql)})", c) for name, c in table.checks.items()]
    if table.has_foreign_key:
        action = rng.choice(("RESTRICT", "SET NULL"))
        options.append(("to_parent", f"FOREIGN KEY (parent_id) REFERENCES parents (id) ON DELETE {action}", table.column("parent_id")))
    if "unique_key" in table.features:
        options.append(("one_code", f"UNIQUE (code, {table.key or 'region' * table.partitioned or 'id'})", table.column("code")))
    if not options:
        return None
    name, definition, column = rng.choice(options)
    drop, add = f"DROP CONSTRAINT {rng.choice(('', 'IF EXISTS '))}{name}", f"ADD CONSTRAINT {name} {definition}"
    if rng.random() < 0.3:
        return Edit("replace_constraint", [drop], [f"ALTER TABLE {table.sql} {add}"], [column])
    return Edit("replace_constraint", rng.sample([drop, add], 2), columns=[column])


def _conditional(rng: Random, table: Table) -> Edit:
    column = rng.choice(table.data)
    existing = f"ADD COLUMN IF NOT EXISTS {column.sql}"
    options = [
        Edit("if_exists", ["ADD COLUMN body text", "DROP COLUMN IF EXISTS missing"]),
        Edit("if_exists", ["DROP CONSTRAINT IF EXISTS missing", "ADD CONSTRAINT missing CHECK (qty > 0)"]),
        Edit("if_exists", statements=[f"DROP INDEX IF EXISTS {table.beside('missing')}"]),
        Edit("if_exists", statements=[f"ALTER TABLE IF EXISTS missing {rng.choice(_ON_MISSING_TABLE)}"]),
        Edit("if_not_exists", [f"{existing} uuid NOT NULL DEFAULT gen_random_uuid()"], columns=[column]),
        Edit("if_not_exists", [f"{existing} int CHECK (qty > 0)"], columns=[column]),
        Edit("if_not_exists", ["ADD COLUMN IF NOT EXISTS fresh uuid NOT NULL DEFAULT gen_random_uuid()"], volatile={"fresh": True}),
    ]
    options += [Edit("if_not_exists", statements=[f"CREATE INDEX IF NOT EXISTS {name} ON {table.sql} (qty)"]) for name in table.indexes]
    if column.type is INTEGER:
        statement = f"ALTER TABLE IF EXISTS {table.sql} ALTER COLUMN {column.sql} TYPE bigint"
        options.append(Edit("if_exists", statements=[statement], columns=[column], retyped=column.name, widens=True))
    return rng.choice(options)


_ON_MISSING_TABLE = ("ALTER COLUMN a SET NOT NULL", "ALTER COLUMN a TYPE bigint", "DROP COLUMN a", "ADD CHECK (a > 0)")

_WEIGHTS: dict[Callable[[Random, Table], Edit | None], int] = {
    _retype: 32,
    _widen_key: 8,
    _replace_enum: 8,
    _recreate_view: 20,
    _change_guarded: 30,
    _merge_columns: 1,
    _rename_column: 13,
    _rename_table: 3,
    _add_constant: 3,
    _add_volatile: 6,
    _add_required: 2,
    _add_constrained: 4,
    _add_and_fill: 14,
    _set_default: 2,
    _drop_not_null: 3,
    _add_enum_value: 8,
    _validate_and_drop: 3,
    _set_not_null: 5,
    _drop_column: 5,
    _add_check: 3,
    _add_foreign_key: 2,
    _add_unique: 3,
    _add_primary_key: 6,
    _drop_constraint: 4,
    _create_index: 2,
    _drop_index: 4,
    _replace_constraint: 7,
    _conditional: 5,
}
