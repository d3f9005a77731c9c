"""Generates releases that are safe as written: one careful change, among unrelated statements that give `split` work."""

import random
from collections.abc import Callable
from dataclasses import dataclass

PRE, POST = "pre_deploy", "post_deploy"

_TABLES = """\
CREATE TABLE orders (id int PRIMARY KEY, state text NOT NULL DEFAULT 'open', euros int, code text, note text, touched timestamptz);
INSERT INTO orders (id, state, euros, code) SELECT n, CASE n % 2 WHEN 0 THEN 'open' ELSE 'held' END, 9, n FROM generate_series(1, 400) n;
CREATE TABLE visits (id int PRIMARY KEY, page text, seconds int);
CREATE FUNCTION rejects(request text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
  EXECUTE request;
  RETURN false;
EXCEPTION WHEN integrity_constraint_violation THEN
  RETURN true;
END $$;
"""
_UNRELATED = (
    "CREATE INDEX orders_note ON orders (note);",
    "CREATE INDEX visits_page ON visits (page);",
    "ALTER TABLE visits ADD CONSTRAINT visits_seconds CHECK (seconds >= 0);",
    "ALTER TABLE visits ADD COLUMN browser text;",
    "CREATE TABLE coupons (id int PRIMARY KEY);",
    "COMMENT ON TABLE orders IS 'One row for each order';",
)
_INSERT = "INSERT INTO orders (id, state, euros) VALUES ({new}, 'held', 9) RETURNING true"
_HOLD = "UPDATE orders SET state = 'held' WHERE id = {open} RETURNING true"


@dataclass(frozen=True)
class Change:
    """A request is one statement that must return true. In it, {new} is an unused key, and {open} that of an untouched, open order."""

    name: str
    stage: str
    statements: tuple[str, ...]
    old: tuple[str, ...]  # the requests of old code
    new: tuple[str, ...]
    base: str = ""
    finally_true: str = "SELECT true"  # false if a write has been lost
    needs_marker: bool = True  # without one, the statements alone suggest the other stage
    ignores: str = ""  # the rules that the author has answered
    needs_no_lock: bool = False  # `split` must ship it without a comment that accepts a lock
    suits_both_stages: bool = False  # a fix that chooses the other stage is true too


@dataclass(frozen=True)
class Case:
    number: int
    change: Change
    base: str
    text: str


def _function(header: str, body: str, returns: str = "int") -> str:
    return f"CREATE OR REPLACE FUNCTION {header} RETURNS {returns} LANGUAGE sql AS $${body}$$;"


def _trigger_function(name: str, body: str) -> str:
    return f"CREATE OR REPLACE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN {body}; RETURN NEW; END$$;"


def _trigger(name: str, events: str = "BEFORE INSERT OR UPDATE") -> str:
    return f"CREATE TRIGGER {name} {events} ON orders FOR EACH ROW EXECUTE FUNCTION {name}();"


_PRICE = _function("price(wanted int)", "SELECT euros FROM orders WHERE id = wanted")
_SIGN = _trigger_function("sign", "NEW.note := 'signed'")
_TOUCH = _trigger_function("touch", "NEW.touched := now()")
_KEEPS_NOTE = "INSERT INTO orders (id, note) VALUES ({new}, 'mine') RETURNING note = 'mine'"
_REJECTS_DEBT = "SELECT rejects('INSERT INTO orders (id, euros) VALUES ({new}, -1)')"
_POSITIVE = "ALTER TABLE orders ADD CONSTRAINT positive CHECK (euros > 0);"


def replaced_function(_: random.Random) -> Change:
    cents = _PRICE.replace("euros", "euros * 100")
    return Change("replaced function", POST, (cents,), ("SELECT price(1) = 9",), ("SELECT price(1) IN (9, 900)",), _PRICE)


def changed_default(_: random.Random) -> Change:
    old = "INSERT INTO orders (id) VALUES ({new}) RETURNING state = 'open'"
    return Change("changed default", POST, ("ALTER TABLE orders ALTER state SET DEFAULT 'draft';",), (old,), (_INSERT,))


def replaced_view(choose: random.Random) -> Change:
    view = "CREATE OR REPLACE VIEW listed AS SELECT id, state FROM orders{};"
    statements = (*choose.choice([(), ("DROP VIEW listed;",)]), view.format(" WHERE state = 'open'"))
    old, new = (f"SELECT count(*) = 1 FROM listed WHERE id = {key}" for key in (1, 400))
    return Change("replaced view", POST, statements, (old,), (new,), view.format(""))


def late_trigger(_: random.Random) -> Change:
    return Change("late trigger", POST, (_SIGN, _trigger("sign")), (_KEEPS_NOTE,), (_INSERT,))


def early_trigger_drop(choose: random.Random) -> Change:
    drops = choose.choice([("DROP TRIGGER sign ON orders;",), ("DROP FUNCTION sign() CASCADE;",)])
    return Change(
        "early drop of a trigger", PRE, drops, (_INSERT,), (_KEEPS_NOTE,), _SIGN + _trigger("sign"), ignores="drop-routine-or-type"
    )


def late_check_drop(_: random.Random) -> Change:
    return Change("late drop of a CHECK", POST, ("ALTER TABLE orders DROP CONSTRAINT positive;",), (_REJECTS_DEBT,), (_INSERT,), _POSITIVE)


def early_constraint(choose: random.Random) -> Change:
    not_null = ("ALTER TABLE orders ALTER euros SET NOT NULL;", _REJECTS_DEBT.replace("-1", "NULL"))
    statement, new = choose.choice([(_POSITIVE, _REJECTS_DEBT), not_null])
    return Change("early constraint", PRE, (statement,), (_INSERT,), (new,), ignores="set-not-null")


def early_key_drop(choose: random.Random) -> Change:
    base, drop = choose.choice(
        [
            ("CREATE UNIQUE INDEX one_code ON orders (code);", "DROP INDEX one_code;"),
            ("ALTER TABLE orders ADD CONSTRAINT one_code UNIQUE (code);", "ALTER TABLE orders DROP CONSTRAINT one_code;"),
        ]
    )
    new = "INSERT INTO orders (id, code) VALUES ({new}, '1') RETURNING true"
    return Change("early drop of a key", PRE, (drop,), (_INSERT,), (new,), base, ignores="drop-unique")


def late_copy(_: random.Random) -> Change:
    statements = ("CREATE TABLE sold (id int PRIMARY KEY);", "INSERT INTO sold SELECT id FROM orders;")
    complete = "SELECT NOT EXISTS (SELECT id FROM orders EXCEPT SELECT id FROM sold)"
    return Change("late copy", POST, statements, (_INSERT,), ("SELECT true",), finally_true=complete, ignores="late-addition")


def rescaled_rows(choose: random.Random) -> Change:
    statements = ("LOCK TABLE orders;", "UPDATE orders SET euros = euros * 100;", _PRICE.replace("euros", "euros / 100"))
    reads = ("SELECT price(1) = 9",)
    return Change("rescaled rows", choose.choice([PRE, POST]), statements, reads, reads, _PRICE, ignores="missed-writes, late-update")


def swapped_trigger(choose: random.Random) -> Change:
    old, new = (_trigger_function(name, "INSERT INTO sales VALUES (NEW.id)") for name in ("count_sale", "count_sale_v2"))
    base = "CREATE TABLE sales (id int PRIMARY KEY);" + old + _trigger("count_sale", "AFTER INSERT")
    drop, create = "DROP TRIGGER count_sale ON orders;", _trigger("count_sale_v2", "AFTER INSERT")
    drops_first = choose.random() < 0.5
    statements = (new, drop, create) if drops_first else (new, create, drop)
    counted = "SELECT NOT EXISTS (SELECT id FROM orders WHERE id > 400 EXCEPT SELECT id FROM sales)"
    stage = choose.choice([PRE, POST])
    return Change("swapped trigger", stage, statements, (_INSERT,), (_INSERT,), base, counted, needs_marker=False, suits_both_stages=True)


def replaced_overload(choose: random.Random) -> Change:
    header = choose.choice(["price(wanted bigint)", "price(wanted numeric)", "price(wanted int, rate int DEFAULT 1)"])
    statements = ["DROP FUNCTION price(int);", _PRICE.replace("price(wanted int)", header)]
    choose.shuffle(statements)
    calls = ("SELECT price('1') = 9",)
    return Change("replaced overload", choose.choice([PRE, POST]), tuple(statements), calls, calls, _PRICE, needs_marker=False)


def fill_before_trigger(choose: random.Random) -> Change:
    column, fill, value = choose.choice(
        [
            ("held boolean NOT NULL DEFAULT false", "held = true WHERE state = 'held'", "NEW.state = 'held'"),
            ("held boolean", "held = (state = 'held')", "NEW.state = 'held'"),
            ("held boolean", "held = true", "true"),
        ]
    )
    statements = (_trigger_function("mark", f"NEW.held := {value}"), _trigger("mark"))
    return Change(
        "fill before a trigger",
        PRE,
        (f"ALTER TABLE orders ADD COLUMN {column};", f"UPDATE orders SET {fill};", *statements),
        (_INSERT, _HOLD),
        (_INSERT, _HOLD),
        choose.choice(["", _TOUCH + _trigger("touch"), _TOUCH + _trigger("touch")]),
        f"SELECT bool_and(held IS NOT DISTINCT FROM ({value})) FROM orders AS new",
        needs_marker=False,
    )


def fill_before_replaced_function(_: random.Random) -> Change:
    counts = _TOUCH.replace("now()", "now(); NEW.version := CASE TG_OP WHEN 'INSERT' THEN 1 ELSE OLD.version + 1 END")
    statements = ("ALTER TABLE orders ADD COLUMN version int;", "UPDATE orders SET version = 1;", counts)
    requests, counted = (_INSERT, _HOLD), "SELECT count(version) = count(*) FROM orders"
    return Change("fill before a replaced function", PRE, statements, requests, requests, _TOUCH + _trigger("touch"), counted, False)


def swapped_index(choose: random.Random) -> Change:
    create = "CREATE INDEX next_up_new ON orders (state, euros);"
    rename = "ALTER INDEX next_up_new RENAME TO next_up;"
    statements = choose.choice(
        [
            (create, "DROP INDEX next_up;", rename),
            ("DROP INDEX IF EXISTS next_up;", create, rename, "COMMENT ON INDEX next_up IS 'For the queue';"),
            (create, "ALTER INDEX next_up RENAME TO next_up_old;", rename, "DROP INDEX next_up_old;"),
        ]
    )
    is_indexed = ("SELECT count(*) > 0 FROM pg_index WHERE indrelid = 'orders'::regclass AND indkey[0] = 2 AND indisvalid",)
    base = "CREATE INDEX next_up ON orders (state);"
    return Change(
        "swapped index", choose.choice([PRE, POST]), statements, is_indexed, is_indexed, base, needs_marker=False, needs_no_lock=True
    )


CHANGES: tuple[Callable[[random.Random], Change], ...] = (
    replaced_function,
    changed_default,
    replaced_view,
    late_trigger,
    early_trigger_drop,
    late_check_drop,
    early_constraint,
    early_key_drop,
    late_copy,
    rescaled_rows,
    swapped_trigger,
    replaced_overload,
    fill_before_trigger,
    fill_before_replaced_function,
    swapped_index,
)


def generate_case(seed: int, number: int) -> Case:
    choose = random.Random(f"control {seed} {number}")
    change = CHANGES[number % len(CHANGES)](choose)
    statements = list(change.statements)
    for statement in {choose.choice(_UNRELATED[:2]): None, **dict.fromkeys(choose.sample(_UNRELATED, choose.randrange(3)))}:
        statements.insert(choose.randint(0, len(statements)), statement)
    header = [f"-- syzygy:stage {change.stage}"] if change.needs_marker or choose.random() < 0.5 else []
    if change.ignores:
        header.append(f"-- syzygy:ignore-file {change.ignores} because both releases are written for it")
    return Case(number, change, f"{_TABLES}{change.base}\n", "\n".join([*header, *statements, ""]))
