"""The named statements of shared_sql/plan_copies.sql, each by the rows that it yields."""

import json
import re
import unittest
from pathlib import Path

from ..support.postgres import Postgres

FOLDER = Path(__file__).parents[3] / "client/python/syzygy_client/shared_sql"
TABLES = """CREATE TYPE mood AS ENUM ('ok');
CREATE TABLE users (id int PRIMARY KEY, code text NOT NULL UNIQUE, n int, wide bigint, price numeric(8, 2), feel mood, body text);
CREATE TABLE orders (buyer int REFERENCES users, a int, b int);
CREATE TABLE events (id int, note text) PARTITION BY RANGE (id); CREATE TABLE early PARTITION OF events DEFAULT;
CREATE SCHEMA other; CREATE TABLE other.users (id int);
INSERT INTO users (id, code, body) SELECT 1, 'a', string_agg(md5(n::text), '') FROM generate_series(1, 5000) n;
INSERT INTO orders VALUES (1, 2, 3); INSERT INTO events VALUES (1, 'a'); ANALYZE"""


def read_statements():
    parts = re.split(r"(?m)^--- (.*)\n", "".join(file.read_text() for file in FOLDER.glob("*.sql")))
    return {name: re.sub("--.*", "", sql) for name, sql in zip(parts[1::2], parts[2::2], strict=True)}


STATEMENTS = read_statements()


def expanded(sql):
    return re.sub(r"\{([a-z ]+)\}", lambda found: expanded(STATEMENTS[found[1]]), sql)


def loss(kind, name, **more):
    table, _, part = name.partition(".")
    return {"kind": kind, "name": table, **({"part": part} if part else {}), **more}


def move(name, into, is_cast=True, **more):
    return loss("move", name, move={"into": into, "value": "v", "reverse": "r", "is_cast": is_cast}, **more)


class PlanCopies(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        postgres = Postgres()
        cls.addClassCleanup(postgres.close)
        cls.connection = cls.enterClassContext(postgres.connect("postgres"))
        cls.connection.execute(TABLES)

    def rows(self, query, *losses, discard=()):
        request = json.dumps({"losses": losses, "found": [], "discard": discard, "is_readable": True})
        with self.connection.transaction():
            self.connection.execute(expanded("{copy settings}"))
            return self.connection.execute(expanded("{plan relations}" + query).replace("$1", f"'{request}'")).fetchall()

    def values(self, query, *losses, **more):
        return sorted(value for (value,) in self.rows(query, *losses, **more))

    def test_named_objects_follow_the_search_path(self):
        query = "select id::regclass::text from named"
        self.assertEqual(self.values(query, loss("drop", "users"), loss("drop", "absent")), ["public.users"])
        self.assertEqual(self.values(query, loss("drop", "users", path=["other", "public"])), ["other.users"])

    def test_reached_tables_are_children_and_those_of_a_cascade(self):
        query = "select id::regclass::text from reached"
        self.assertEqual(self.values(query, loss("truncate", "users", cascade=True)), ["public.orders", "public.users"])
        self.assertEqual(self.values(query, loss("truncate", "events")), ["public.early", "public.events"])
        self.assertEqual(self.values(query, loss("truncate", "events", only=True)), ["public.events"])

    def test_changed_tables_include_what_a_cascade_removes(self):
        dropped = loss("drop", "mood", cascade=True, **{"class": "type"})
        query = "select object, is_discarded from changes"
        self.assertEqual(self.rows(query, dropped), [("users.feel", False)])
        self.assertEqual(self.rows(query, dropped, discard=["public.users.feel"]), [("users.feel", True)])

    def test_moved_columns_need_a_survivor_that_the_step_leaves_alone(self):
        moved = (loss("drop", "users.n"), move("users.n", "wide"))
        self.assertEqual(self.values("select survivor_name from moves", *moved), ["wide"])
        for kind in ("drop", "convert", "rekey"):
            self.assertEqual(self.values("select survivor_name from moves", *moved, loss(kind, "users.wide")), [])

    def test_surviving_columns(self):
        for survives, *losses in (
            (True, loss("convert", "users.n", types=["int8"])),
            (True, loss("convert", "users.price", types=["numeric(12,4)"])),
            (True, loss("convert", "users.feel", types=["text"])),
            (False, loss("convert", "users.price", types=["numeric(12,1)", "numeric(12,4)"])),
            (False, loss("convert", "users.n")),
            (False, loss("convert", "users.n", types=["int8"]), loss("drop", "users.n")),
            (True, loss("drop", "users.n"), move("users.n", "wide")),
            (False, loss("drop", "users.n"), move("users.n", "wide", is_cast=False)),
            (False, loss("drop", "users.n"), move("users.n", "wide", types=["float4"])),
            (False, loss("drop", "users.price"), move("users.price", "wide")),
        ):
            with self.subTest(losses):
                self.assertEqual(bool(self.rows("select * from surviving", *losses)), survives)

    def test_wanted_losses_omit_what_another_copy_has(self):
        query = "select object from wanted"
        self.assertEqual(self.values(query, loss("drop", "events.note")), ["events.note"])
        self.assertEqual(self.values(query, loss("truncate", "orders"), loss("drop", "orders.a")), ["orders"])

    def test_the_lasting_key_is_one_that_the_step_does_not_touch(self):
        query = "select key::regclass::text from sources"
        self.assertEqual(self.values(query, loss("drop", "users.n")), ["public.users_pkey"])
        self.assertEqual(self.values(query, loss("drop", "users.n"), loss("rekey", "users.id")), ["public.users_code_key"])

    def test_grouped_copies_share_whole_rows_without_a_key(self):
        losses = [loss("drop", name) for name in ("orders.a", "orders.b", "users.n", "users.wide")]
        self.assertEqual(self.values("select objects from copies", *losses), [["orders.a", "orders.b"], ["users.n"], ["users.wide"]])

    def test_covered_losses_tell_form_from_values(self):
        ((covered,),) = self.rows("{covered losses}", loss("convert", "users.n", types=["int8"]), loss("drop", "users.body"))
        self.assertEqual({name.partition(".")[2]: extent for name, extent in covered.items() if "." in name}, {"3": "form", "7": "values"})

    def test_large_values_are_measured_for_their_own_column(self):
        sizes = []
        for name in ("users.body", "users.price"):
            (((request,),),) = self.rows("{copy requests}", loss("drop", name))
            self.assertTrue(request["has_large_values"])
            with self.connection.transaction():
                self.connection.execute("select set_config('syzygy.request', %s, true)", [json.dumps(request)])
                self.connection.execute(expanded("do $block$ {measure copy} $block$"))
                sizes.append(int(self.connection.execute("select current_setting('syzygy.result')").fetchone()[0]))
        self.assertGreater(sizes[0], 100_000)
        self.assertLess(sizes[1], 1_000)
