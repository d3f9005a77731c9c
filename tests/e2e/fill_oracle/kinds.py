"""Each kind of fill. Old code knows `price`, and the migration gives new code a `total`."""

from dataclasses import dataclass
from random import Random

from .tables import KEY_COLUMNS, TABLES, WITH_KEY, key_values

Total = int | None
DELETED = -1  # the total of a row that does not exist
PRICES = range(1, 1000)
CHOSEN_TOTALS = range(10_001, 20_000, 2)  # no fill computes one of these


@dataclass
class Row:
    """An entry of the ledger."""

    id: int
    price: int
    total: Total = None
    visits: int = 0


def _insert(row: Row, table: str = "items", **values: Total) -> str:
    return f"INSERT INTO {table} ({KEY_COLUMNS}, {', '.join(values)}) VALUES ({key_values(row.id)}, {', '.join(map(str, values.values()))})"


class Kind:
    """A column that follows the price. Each write changes the ledger's row, and returns the SQL that does the same."""

    tables = tuple(TABLES)
    schema = ""  # the rest of the first migration
    load = ""  # runs once `items` has its rows
    price_sql = "price"  # how old code reads
    total_sql = "total"  # how new code reads
    new_table = "items"
    keeps_price = True
    needs_stable_keys = False  # the documented limit of batches that follow a key
    batched_stages: tuple[str, ...] = ("--pre-deploy",)  # those that must run a backfill

    def __init__(self, *migrations: str, answers: str = "") -> None:
        """`answers` are the flags of split for the first migration."""
        self.migrations, self.answers = migrations, answers

    def computed(self, price: int) -> Total:
        return price * 2

    def any_price(self, random: Random) -> int:
        return random.choice(PRICES)

    def after_pre_deploy(self, row: Row, first_price: int | None) -> set[Total]:
        """The totals that the row may have. `first_price` is from before the stage, and None if the row is younger."""
        return {self.computed(row.price)}

    def after_post_deploy(self, row: Row) -> Total:
        return row.total

    def old_insert(self, row: Row) -> str:
        row.total = self.computed(row.price)
        return _insert(row, price=row.price)

    def old_update(self, row: Row, price: int) -> str:
        if price != row.price:
            row.price, row.total = price, self.computed(price)
        return f"UPDATE items SET price = {price} WHERE id = {row.id}"

    def new_insert(self, row: Row, total: int) -> str:
        row.total = total
        return _insert(row, price=row.price, total=total)

    def new_update(self, row: Row, total: int) -> str:
        row.total = total
        return f"UPDATE {self.new_table} SET {self.total_sql} = {total} WHERE id = {row.id}"


class Once(Kind):
    """The price only supplies the first value."""

    def after_pre_deploy(self, row: Row, first_price: int | None) -> set[Total]:
        return {self.computed(row.price), self.computed(first_price or row.price)}

    def old_update(self, row: Row, price: int) -> str:
        row.price = price
        return super().old_update(row, price)


class Lookup(Once):
    tables = WITH_KEY
    needs_stable_keys = True
    schema = "CREATE TABLE rates (amount int PRIMARY KEY, gross int NOT NULL);\n"
    load = f"INSERT INTO rates SELECT n, n * 2 FROM generate_series(1, {PRICES.stop}) AS n"


class WholeLookup(Lookup):
    """`check` accepts the statement's size, so it needs no batches and no key."""

    tables = tuple(TABLES)
    batched_stages = ()


class ExistingRows(Once):
    """No trigger covers old code's inserts."""

    default: Total = None

    def after_pre_deploy(self, row: Row, first_price: int | None) -> set[Total]:
        return {self.computed(row.price), *([self.default] if first_price is None else [])}

    def old_insert(self, row: Row) -> str:
        row.total = self.default
        return _insert(row, price=row.price)


class Constant(ExistingRows):
    def computed(self, price: int) -> Total:
        return 7


class ConstantWithDefault(Constant):
    default = 0


class Required(ExistingRows):
    """The remaining NULLs are filled before the column becomes NOT NULL."""

    def after_post_deploy(self, row: Row) -> Total:
        return self.computed(row.price) if row.total is None else row.total


class RequiredConstant(Required, Constant):
    pass


class RequiredOldColumn(Required):
    schema = "ALTER TABLE items ADD COLUMN total int;\n"


class RequiredAfterBackfillFile(Required):
    tables = WITH_KEY
    needs_stable_keys = True


class Copy(Kind):
    """The total replaces the price, and each release reads the other's writes."""

    keeps_price = False

    def computed(self, price: int) -> Total:
        return price

    def new_insert(self, row: Row, total: int) -> str:
        row.price = row.total = total
        return _insert(row, self.new_table, **{self.total_sql: total})

    def new_update(self, row: Row, total: int) -> str:
        row.price = total
        return super().new_update(row, total)


class InPlace(Copy):
    """Both releases use the column `price`."""

    total_sql = "price"


class Move(Copy):
    tables = ("integer",)
    total_sql = "(SELECT price FROM offers WHERE item_id = items.id)"

    def new_insert(self, row: Row, total: int) -> str:
        return f"{_insert(row, visits=0)}; {self.new_update(row, total)}"

    def new_update(self, row: Row, total: int) -> str:
        row.price = row.total = total
        return f"INSERT INTO offers VALUES ({row.id}, {total}) ON CONFLICT (item_id) DO UPDATE SET price = excluded.price"


class ReplacedTable(InPlace):
    tables = ("integer", "keyless")
    new_table = "products"
    batched_stages = ()


class Rewrite(InPlace):
    """A statement changes each existing price exactly once."""

    tables = WITH_KEY
    needs_stable_keys = True
    price_sql = ""  # the comparison of the totals covers it

    def rewritten(self, price: int) -> int:
        return price * 100

    def after_pre_deploy(self, row: Row, first_price: int | None) -> set[Total]:
        # The statement does not wait for a writer whose row it cannot see, or does not select.
        may_be_missed = first_price is None or self.rewritten(first_price) == first_price
        return {self.rewritten(row.price), *([row.price] if may_be_missed else [])}

    def old_update(self, row: Row, price: int) -> str:
        row.total = price
        return super().old_update(row, price)


class RetiredValue(Rewrite):
    """Only old code writes the price 1."""

    batched_stages = ("--pre-deploy", "--post-deploy")
    replacement = 2

    def any_price(self, random: Random) -> int:
        return random.choice((1, random.choice(PRICES)))

    def rewritten(self, price: int) -> int:
        return self.replacement if price == 1 else price

    def after_post_deploy(self, row: Row) -> Total:
        return self.replacement if row.total == 1 else row.total


class RetiredRows(RetiredValue):
    replacement = DELETED


class Recount(Kind):
    """The ledger's price is the number of an item's parts. Only new code counts them, in the transaction that adds one."""

    tables = WITH_KEY
    needs_stable_keys = True
    schema = "CREATE TABLE parts (item_id int NOT NULL);\nCREATE INDEX parts_item ON parts (item_id);\n"
    load = "INSERT INTO parts SELECT id FROM items, generate_series(1, price)"
    price_sql = "(SELECT count(*) FROM parts WHERE item_id = items.id)"
    batched_stages = ("--pre-deploy", "--post-deploy")

    def any_price(self, random: Random) -> int:
        return random.randrange(3)

    def after_pre_deploy(self, row: Row, first_price: int | None) -> set[Total]:
        return {row.price, first_price or 0}

    def after_post_deploy(self, row: Row) -> Total:
        return row.price

    def old_insert(self, row: Row) -> str:
        row.total = 0
        return f"{_insert(row, visits=0)}; {self.old_update(row, row.price)}"

    def old_update(self, row: Row, price: int) -> str:
        row.price = price
        return f"DELETE FROM parts WHERE item_id = {row.id}; INSERT INTO parts SELECT {row.id} FROM generate_series(1, {price})"

    def new_insert(self, row: Row, total: int) -> str:
        row.price = row.total = 0
        return f"{_insert(row, total=0)}; {self.new_update(row, total)}"

    def new_update(self, row: Row, total: int) -> str:
        row.price, row.total = row.price + 1, (row.total or 0) + 1
        return f"INSERT INTO parts VALUES ({row.id}); UPDATE items SET total = total + 1 WHERE id = {row.id}"


class WholeRecount(Recount):
    tables = tuple(TABLES)
    batched_stages = ()


def _copying_trigger(source: str, target: str) -> str:
    return f"""CREATE FUNCTION to_{target}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF pg_trigger_depth() > 1 THEN RETURN NULL; END IF;
  DELETE FROM {target} WHERE id = OLD.id;
  IF TG_OP <> 'DELETE' THEN INSERT INTO {target} SELECT NEW.*; END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER to_{target} AFTER INSERT OR UPDATE OR DELETE ON {source} FOR EACH ROW EXECUTE FUNCTION to_{target}();
"""


_ADD = "ALTER TABLE items ADD COLUMN total int;\n"
_ADD_WITH_DEFAULT = "ALTER TABLE items ADD COLUMN total int DEFAULT 0 NOT NULL;\n"
_CONSTANT = "UPDATE items SET total = 7;\n"
_COMPUTE = "UPDATE items SET total = price * 2;\n"
_REPAIRED = "-- syzygy:ignore-file missed-writes because the next migration repeats the fill\n"
_SUBQUERY = "UPDATE items SET total = (SELECT gross FROM rates WHERE rates.amount = items.price);\n"
_JOIN = "UPDATE items SET total = rates.gross FROM rates WHERE rates.amount = items.price;\n"
_RECOUNT = f"UPDATE items SET total = {Recount.price_sql};\n"
_REQUIRE = "ALTER TABLE items ALTER COLUMN total SET NOT NULL;\n"
_DROP = "ALTER TABLE items DROP COLUMN price;\n"
_SMALL = "-- syzygy:ignore update-everything because the table is small\n"
_UNPREPARED = "-- syzygy:ignore prepared-result-type because the driver prepares nothing\n"
_BACKFILL = "-- syzygy:stage pre_deploy\n-- syzygy:backfill\n"

_RAILS = """ALTER TABLE "items" ADD "total" integer DEFAULT NULL;
UPDATE "items" SET total = price * 2;
ALTER TABLE "items" ALTER COLUMN "total" TYPE integer, ALTER COLUMN "total" SET NOT NULL;
"""
_DJANGO = """ALTER TABLE "items" ADD COLUMN "total" integer DEFAULT 0 NOT NULL;
ALTER TABLE "items" ALTER COLUMN "total" DROP DEFAULT;
UPDATE "items" SET "total" = ("items"."price" * 2);
"""
_KNEX = """alter table "items" add column "total" integer;
update "items" set "total" = price * 2;
alter table "items" alter column "total" drop default;
alter table "items" alter column "total" drop not null;
alter table "items" alter column "total" type integer using ("total"::integer);
alter table "items" alter column "total" set not null;
"""
_PRISMA = """ALTER TABLE "items" ADD COLUMN "note" TEXT, ADD COLUMN "total" INTEGER;
UPDATE "items" SET "total" = "price";
ALTER TABLE "items" DROP COLUMN "price", ALTER COLUMN "total" SET NOT NULL;
"""
_MOVE = """CREATE TABLE offers (item_id int PRIMARY KEY REFERENCES items ON DELETE CASCADE, price int);
INSERT INTO offers (item_id, price) SELECT id, price FROM items;
"""
_OWN_TRIGGERS = f"""CREATE TABLE products (id int PRIMARY KEY, tenant int, code text, price int, visits int DEFAULT 0, padding text);
{_copying_trigger("items", "products")}
-- syzygy:ignore copy-loses-writes because the triggers copy every write
-- syzygy:ignore work-under-lock because the table is small
INSERT INTO products SELECT id, tenant, code, price, visits, padding FROM items FOR SHARE;
{_copying_trigger("products", "items")}
DROP TRIGGER to_products ON items;
DROP TRIGGER to_items ON products;
DROP FUNCTION to_products, to_items;
DROP TABLE items;
"""

KINDS = {
    "constant": Constant(_ADD + _CONSTANT),
    "constant-default": ConstantWithDefault(_ADD_WITH_DEFAULT + _CONSTANT),
    "once": Once(_ADD + _COMPUTE, answers="--fill once"),
    "follow": Kind(_ADD + _COMPUTE, answers="--fill follow"),
    "rename": Copy("ALTER TABLE items RENAME COLUMN price TO total;\n"),
    "type": InPlace(_UNPREPARED + "ALTER TABLE items ALTER COLUMN price TYPE bigint;\n"),
    "move": Move(_MOVE + _DROP, answers="--stage pre_deploy"),
    "rails": Once(_RAILS, answers="--fill once"),
    "django": Once(_DJANGO, answers="--fill once"),
    "knex": Once(_KNEX, answers="--fill once"),
    "prisma": Copy(_PRISMA),
    "lookup": Lookup(_ADD + _SUBQUERY + _REQUIRE, answers="--stage pre_deploy"),
    "lookup-join": WholeLookup(_ADD + _JOIN + _REQUIRE, answers="--stage pre_deploy"),
    "lookup-small": WholeLookup(_ADD + _SMALL + _SUBQUERY + _REQUIRE, answers="--stage pre_deploy"),
    "lookup-later": Lookup(_ADD + _SUBQUERY, _REQUIRE, answers="--stage pre_deploy"),
    "required": RequiredOldColumn("UPDATE items SET total = price * 2 WHERE total IS NULL;\n" + _REQUIRE),
    "required-later": RequiredAfterBackfillFile(_ADD, _BACKFILL + _REPAIRED + _COMPUTE, _REQUIRE),
    "required-once": Once(_ADD + _COMPUTE, _REQUIRE, answers="--fill once"),
    "required-constant": RequiredConstant(_ADD + _CONSTANT, _REQUIRE),
    "recount": Recount(_ADD_WITH_DEFAULT + _RECOUNT, answers="--stage both"),
    "recount-small": WholeRecount(_ADD_WITH_DEFAULT + _SMALL + _RECOUNT, answers="--stage both"),
    "retired-value": RetiredValue("UPDATE items SET price = 2 WHERE price = 1;\n", answers="--stage both"),
    "retired-rows": RetiredRows("DELETE FROM items WHERE price = 1;\n", answers="--stage both"),
    "multiply": Rewrite("UPDATE items SET price = price * 100;\n", answers="--stage pre_deploy"),
    "own-triggers": ReplacedTable(_OWN_TRIGGERS),
}
