"""Replacements of one object by its successor, with probes of what either enforces."""

import random
import re
from dataclasses import dataclass, field
from typing import TypeVar

T = TypeVar("T")
Statements = list[str]

ITEMS, SHOPS = "ALTER TABLE items ", "ALTER TABLE shops "
TENANT = "ADD COLUMN tenant text NOT NULL DEFAULT 'main'"
SCHEMA = [
    "CREATE TABLE shops (id integer NOT NULL, code text NOT NULL, city text, CONSTRAINT shops_pkey PRIMARY KEY (id))",
    "CREATE TABLE items (id integer PRIMARY KEY, shop_id integer, maker text, sku text NOT NULL, bin integer NOT NULL, qty integer,"
    " during int4range, label varchar(20), rank integer, price integer, holder text, weight integer, note text)",
    "CREATE TABLE audit (what text)",
    "INSERT INTO shops VALUES (1, 'a', 'x'), (2, 'b', 'x'), (3, 'c', 'x')",
    "INSERT INTO items SELECT i, i, 'a', 's' || i, i, i, int4range(i, i + 1), 'l', 1, 1, CASE i WHEN 1 THEN 'app' ELSE 'other' END, 1, 'n'"
    " FROM generate_series(1, 2) i",
    "GRANT SELECT, INSERT, UPDATE ON items, audit TO app",
]
_ROW = {"id": 9, "sku": "'new'", "bin": 9, "label": "'l'", "rank": 1, "holder": "'app'", "note": "'n'"}
_ACTIONS = ("", " ON DELETE CASCADE", " ON DELETE SET NULL", " ON DELETE CASCADE ON UPDATE CASCADE")


@dataclass
class Change:
    kind: str
    base: Statements
    drops: Statements
    adds: Statements
    probes: list[Statements]  # the result of each is that of its last statement
    columns: Statements = field(default_factory=list)  # what the successor needs first
    subject: str = ""  # the column of items that both objects are about


def _insert(**values: object) -> str:
    row = {name: value for name, value in (_ROW | values).items() if value is not None}
    return f"INSERT INTO items ({', '.join(row)}) VALUES ({', '.join(map(str, row.values()))})"


def _tenant_for(table: str, definition: str) -> Statements:
    return [table + TENANT] if "tenant" in definition else []


class Changes:
    def __init__(self, chance: random.Random) -> None:
        self.chance = chance

    def pick(self, *choices: T) -> T:
        return self.chance.choice(choices)

    def one_in(self, count: int) -> bool:
        return self.chance.randrange(count) == 0

    def some(self) -> list[Change]:
        """One to three replacements, in an order in which their drops work, and their additions too."""
        kinds = [self.unique, self.foreign, self.check] * 2 + [self.primary, self.referenced_index, self.tenants, self.exclusion]
        kinds += [self.not_null, self.default, self.trigger, self.policy, self.view, self.grant, self.function]
        chosen = dict.fromkeys(self.chance.sample(kinds, self.pick(1, 1, 1, 2, 2, 3)))
        if self.primary in chosen and (self.foreign in chosen or self.one_in(2)):
            return [self.referenced_primary(), *(kind() for kind in chosen if kind not in (self.primary, self.foreign))]
        return [kind() for kind in chosen]

    def _successor(self, name: str) -> str:
        return self.pick(name, name + "_v2", name + "_v2")

    def _key(self, table: str, name: str, columns: str) -> tuple[str, str]:
        """How a unique constraint or index is created, and dropped."""
        if re.fullmatch(r"\([\w, ]+\)", columns) and self.one_in(2):
            return f"ALTER TABLE {table} ADD CONSTRAINT {name} UNIQUE {columns}", f"ALTER TABLE {table} DROP CONSTRAINT {name}"
        return f"CREATE UNIQUE INDEX {name} ON {table} {columns}", f"DROP INDEX {name}"

    def _constraint(self, name: str, definition: str) -> Statements:
        if name and self.one_in(4):
            return [ITEMS + f"ADD CONSTRAINT {name} {definition} NOT VALID", ITEMS + f"VALIDATE CONSTRAINT {name}"]
        return [ITEMS + (f"ADD CONSTRAINT {name} {definition}" if name else f"ADD {definition}")]

    def _with_references(self, key: str, references: Statements) -> Statements:
        """Drops a key and the foreign keys that refer to it."""
        return [key + " CASCADE"] if self.one_in(3) else [*references, key]

    def unique(self) -> Change:
        old = self.pick("(sku)", "(sku)", "(sku, bin)")
        new = self.pick(old, "(sku)", "(sku, bin)", old.replace("(", "(tenant, "), old + " WHERE qty IS DISTINCT FROM 99", "(lower(sku))")
        (create, drop), (add, _) = self._key("items", "items_sku", old), self._key("items", self._successor("items_sku"), new)
        probes = [[_insert(sku="'s1'", bin=1)], [_insert(sku="'s1'")], [_insert() + f" ON CONFLICT {old} DO NOTHING"]]
        return Change("unique key", [create], [drop], [add], probes, _tenant_for(ITEMS, new), "sku")

    def foreign(self, wider: str = "") -> Change:
        old = self.pick(*_ACTIONS)
        base = ITEMS + f"ADD CONSTRAINT items_shop FOREIGN KEY (shop_id) REFERENCES shops (id){old}"
        new = f"FOREIGN KEY ({wider}shop_id) REFERENCES shops ({wider}id){self.pick(old, *_ACTIONS)}"
        adds = self._constraint(self.pick("items_shop", "items_shop_v2", ""), new)
        children = "SELECT id, shop_id FROM items"
        probes = [[_insert(shop_id=77)], ["DELETE FROM shops WHERE id = 2", children], ["UPDATE shops SET id = 8 WHERE id = 2", children]]
        return Change("foreign key", [base], [ITEMS + "DROP CONSTRAINT items_shop"], adds, probes, _tenant_for(ITEMS, new), "shop_id")

    def primary(self) -> Change:
        wider, name = self.pick("", "tenant, ", "tenant, "), self._successor("shops_pkey")
        adds = [SHOPS + f"ADD CONSTRAINT {name} PRIMARY KEY ({wider}id)"]
        if not wider and self.one_in(2):
            adds = [SHOPS + f"ADD CONSTRAINT {name} PRIMARY KEY (code)", SHOPS + "ADD CONSTRAINT shops_id UNIQUE (id)"]
        probes = [["UPDATE shops SET id = 1 WHERE id = 3"], ["INSERT INTO shops (id, code) VALUES (1, 'z') ON CONFLICT (id) DO NOTHING"]]
        return Change("primary key", [], [SHOPS + "DROP CONSTRAINT shops_pkey"], adds, probes, _tenant_for(SHOPS, wider))

    def referenced_primary(self) -> Change:
        key = self.primary()
        child = self.foreign("tenant, " if key.columns else "")
        drops = self._with_references(key.drops[0], child.drops)
        adds, probes, columns = key.adds + child.adds, key.probes + child.probes, key.columns + child.columns
        return Change("referenced primary key", child.base, drops, adds, probes, columns, child.subject)

    def referenced_index(self) -> Change:
        def reference(name: str, wider: str) -> str:
            return ITEMS + f"ADD CONSTRAINT {name} FOREIGN KEY ({wider}maker) REFERENCES shops ({wider}code) ON UPDATE CASCADE"

        wider = self.pick("", "tenant, ")
        create, drop = self._key("shops", "shops_code_key", "(code)")
        add, _ = self._key("shops", self._successor("shops_code_key"), f"({wider}code)")
        drops = self._with_references(drop, [ITEMS + "DROP CONSTRAINT items_maker"])
        adds = [add, reference(self._successor("items_maker"), wider)]
        probes = [[_insert(maker="'q'")], ["UPDATE shops SET code = 'b' WHERE id = 3"]]
        probes += [["UPDATE shops SET code = 'q' WHERE id = 1", "SELECT id, maker FROM items"]]
        columns = _tenant_for(SHOPS, wider) + _tenant_for(ITEMS, wider)
        return Change("referenced unique key", [create, reference("items_maker", "")], drops, adds, probes, columns, "maker")

    def tenants(self) -> Change:
        """A tenant column joins the primary, unique and foreign keys of several tables."""
        children = ["versions", "tags", "aliases"][: self.pick(1, 2, 2, 3)]
        action, suffix = self.pick(" ON UPDATE CASCADE", " ON UPDATE CASCADE ON DELETE CASCADE"), self.pick("", "_v2", "_v2")
        create, drop = self._key("models", "models_slug", "(slug)")
        base = ["CREATE TABLE models (name text CONSTRAINT models_pk PRIMARY KEY, slug text)", create]
        base += ["INSERT INTO models VALUES ('m', 'm'), ('free', 'free')"]
        adds = [f"ALTER TABLE models ADD CONSTRAINT models_pk{self.pick('', suffix)} PRIMARY KEY (tenant, name)"]
        adds += [self._key("models", "models_slug" + suffix, "(tenant, slug)")[0]]
        probes = [[f"INSERT INTO models (name, slug) VALUES {row}"] for row in ("('m', 'n')", "('n', 'm')", "('n', 'n')")]
        references, keys = [], []
        for child in children:
            alter = f"ALTER TABLE {child} "
            base += [
                f"CREATE TABLE {child} (name text CONSTRAINT {child}_model REFERENCES models{action}, number integer,"
                f" CONSTRAINT {child}_pk PRIMARY KEY (name, number))",
                f"INSERT INTO {child} VALUES ('m', 1)",
            ]
            references += [alter + f"DROP CONSTRAINT {child}_model"]
            if not self.one_in(3):
                keys += [alter + f"DROP CONSTRAINT {child}_pk"]
                adds += [alter + f"ADD CONSTRAINT {child}_pk PRIMARY KEY (tenant, name, number)"]
            adds += [alter + f"ADD CONSTRAINT {child}_model{suffix} FOREIGN KEY (tenant, name) REFERENCES models (tenant, name){action}"]
            probes += [[f"INSERT INTO {child} (name, number) VALUES {row}"] for row in ("('m', 1)", "('absent', 1)", "('m', 2)")]
            writes = ("UPDATE models SET name = 'n' WHERE name = 'm'", "DELETE FROM models WHERE name = 'm'")
            probes += [[write, f"SELECT name FROM {child}"] for write in writes]
        drops = [drop, *self._with_references("ALTER TABLE models DROP CONSTRAINT models_pk", references), *keys]
        return Change("tenant keys", base, drops, adds, probes, [f"ALTER TABLE {table} {TENANT}" for table in ("models", *children)])

    def check(self) -> Change:
        new = self.pick("qty > 0", "qty >= 0", "qty > 0 AND qty < 1000", "qty BETWEEN 0 AND 1000")
        base, drop = ITEMS + "ADD CONSTRAINT items_qty CHECK (qty > 0)", ITEMS + "DROP CONSTRAINT items_qty"
        probes = [[f"UPDATE items SET qty = {value}"] for value in (-1, 0, 7, 5000)]
        return Change("check", [base], [drop], self._constraint(self._successor("items_qty"), f"CHECK ({new})"), probes, subject="qty")

    def exclusion(self) -> Change:
        rule = "EXCLUDE USING gist (during WITH &&)"
        add = ITEMS + f"ADD CONSTRAINT {self._successor('items_apart')} {rule}{self.pick('', ' WHERE (bin < 50)')}"
        probes = [[_insert(during="'[1,2)'")], [_insert(during="'[7,8)'")]]
        return Change("exclusion", [ITEMS + f"ADD CONSTRAINT items_apart {rule}"], [ITEMS + "DROP CONSTRAINT items_apart"], [add], probes)

    def not_null(self) -> Change:
        column = ITEMS + "ALTER COLUMN label SET NOT NULL", ITEMS + "ALTER COLUMN label DROP NOT NULL"
        check = ITEMS + "ADD CONSTRAINT items_label CHECK (label IS NOT NULL)", ITEMS + "DROP CONSTRAINT items_label"
        weaker = ITEMS + "ADD CONSTRAINT items_label CHECK (label IS NOT NULL OR bin > 50)", ""
        old, new = self.pick((column, check), (column, weaker), (check, column), (column, column))
        retype = [ITEMS + "ALTER COLUMN label TYPE text"] if old == new else []
        return Change("not null", [old[0]], [old[1]], [*retype, new[0]], [["UPDATE items SET label = NULL"]], subject="label")

    def default(self) -> Change:
        rank, sequence = ITEMS + "ALTER COLUMN rank ", "CREATE SEQUENCE ranks START 5"
        constant, serial, drop = [rank + "SET DEFAULT 5"], [sequence, rank + "SET DEFAULT nextval('ranks')"], rank + "DROP DEFAULT"
        identity = [rank + "ADD GENERATED BY DEFAULT AS IDENTITY (START 50)"]
        base, drops, adds = self.pick(
            (constant, [drop], [rank + f"SET DEFAULT {self.pick(5, 6)}"]),
            (constant, [drop], [rank + "TYPE bigint", *constant]),
            (constant, [drop], serial),
            (serial, [drop, "DROP SEQUENCE ranks"], identity),
            (serial, ["DROP SEQUENCE ranks CASCADE"], self.pick(identity, constant)),
        )
        return Change("default", [*base, rank + "SET NOT NULL"], drops, adds, [[_insert(rank=None)]], subject="rank")

    def trigger(self) -> Change:
        def function(name: str) -> str:
            return f"CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body}; RETURN NEW; END $$"

        def create(name: str, routine: str, events: str) -> str:
            return f"CREATE TRIGGER {name} {when} {events} ON items FOR EACH ROW EXECUTE FUNCTION {routine}()"

        when, body = self.pick(("AFTER", "INSERT INTO audit VALUES ('w')"), ("BEFORE", "IF NEW.price < 0 THEN RAISE 'negative'; END IF"))
        base, drops = [function("watch"), create("items_watch", "watch", "UPDATE OF price")], ["DROP TRIGGER items_watch ON items"]
        routine = self.pick("watch", "watch", "watch_v2")
        adds = [create(self._successor("items_watch"), routine, self.pick("UPDATE OF price", "INSERT OR UPDATE OF price"))]
        if routine != "watch" or self.one_in(3):
            drops, adds = self.pick([*drops, "DROP FUNCTION watch()"], ["DROP FUNCTION watch() CASCADE"]), [function(routine), *adds]
        if when == "BEFORE" and self.one_in(3):
            adds = [ITEMS + "ADD CONSTRAINT items_price CHECK (price >= 0)"]
        probes = [[f"UPDATE items SET price = {value} WHERE id = 1", "SELECT count(*) FROM audit"] for value in (2, -1)]
        return Change("trigger", base, drops, adds, probes)

    def policy(self) -> Change:
        secure, mine, mode = ITEMS + "ENABLE ROW LEVEL SECURITY", "(holder = current_user)", self.pick("", "", "AS RESTRICTIVE ")
        base = [secure, f"CREATE POLICY mine ON items {mode}USING {mine}"]
        base += ["CREATE POLICY everyone ON items USING (true)"] if mode else []
        create, drops = f"CREATE POLICY {self._successor('mine')} ON items {mode}", ["DROP POLICY mine ON items"]
        adds = self.pick(
            [create + f"USING {mine}"],
            [create + "USING (holder = current_user OR holder IS NULL)"],
            [create + "USING (holder = current_user AND tenant = 'main')"],
            [create + f"FOR SELECT USING {mine}", f"CREATE POLICY mine_add ON items {mode}FOR INSERT WITH CHECK {mine}"],
        )
        if self.one_in(5):
            drops, adds = [ITEMS + "DISABLE ROW LEVEL SECURITY", *drops], [*adds, secure]
        probes = [["SET LOCAL ROLE app", probe] for probe in ("SELECT id FROM items", _insert(), _insert(holder="'other'"))]
        return Change("policy", base, drops, adds, probes, _tenant_for(ITEMS, adds[0]))

    def view(self) -> Change:
        kind, old = self.pick("VIEW", "VIEW", "MATERIALIZED VIEW"), self.pick("id, bin", "id, bin, weight")
        new = self.pick(old, old + ", holder", "id, bin", old + ", tenant")
        rest, probes = ["GRANT SELECT ON stock TO app"], [["SELECT id, bin FROM stock"], ["SET LOCAL ROLE app", "SELECT id FROM stock"]]
        if kind != "VIEW":
            rest += ["CREATE UNIQUE INDEX stock_id ON stock (id)"]
            probes += [["REFRESH MATERIALIZED VIEW CONCURRENTLY stock"]]
        base, adds = ([f"CREATE {kind} stock AS SELECT {columns} FROM items", *rest] for columns in (old, new))
        return Change("view", base, [f"DROP {kind} stock"], adds, probes, _tenant_for(ITEMS, new))

    def grant(self) -> Change:
        privilege = self.pick("SELECT, UPDATE", "SELECT", "SELECT (id)", "SELECT (id, tenant)")
        add = f"GRANT {privilege} ON shops TO {self.pick('app', 'app', 'readers')}"
        probes = [["SET LOCAL ROLE app", probe] for probe in ("SELECT id FROM shops", "UPDATE shops SET id = id", "DELETE FROM shops")]
        base, drop = "GRANT SELECT, UPDATE ON shops TO app", "REVOKE ALL ON shops FROM app"
        return Change("grant", [base], [drop], [add], probes, _tenant_for(SHOPS, add))

    def function(self) -> Change:
        def create(parameters: str, result: str) -> Statements:
            return [f"CREATE FUNCTION gross({parameters}) RETURNS {result} LANGUAGE sql AS $$ SELECT net * 2 $$", *access]

        access = self.pick([], ["REVOKE ALL ON FUNCTION gross FROM PUBLIC", "GRANT EXECUTE ON FUNCTION gross TO app"])
        new = self.pick(("net integer", "integer"), ("net integer, rate integer DEFAULT 2", "integer"), ("net bigint", "bigint"))
        probes = [[f"SET LOCAL ROLE {role}", "SELECT gross(2)"] for role in ("app", "readers")]
        return Change("function", create("net integer", "integer"), ["DROP FUNCTION gross(integer)"], create(*new), probes)
