"""The triggers that `syzygy split` writes: the backfill bypasses them, and no write of the application does."""

from ..support.split import FILL, ITEMS, LATE, RENAME, ROWS, STEP_FAILED, WIDEN, SplitFilesTest

PARSE = "ALTER TABLE items ALTER COLUMN code TYPE int USING code::int;\n"
NUMBERS = "INSERT INTO items VALUES (1, 10, '1'), (2, 20, '2');\n"
DOUBLING = """CREATE FUNCTION double() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.qty := NEW.qty * 2; RETURN NEW; END';
CREATE TRIGGER double BEFORE UPDATE ON items FOR EACH ROW EXECUTE FUNCTION double();
"""


class BypassTest(SplitFilesTest):
    def break_the_trigger(self):
        """Any row for which a trigger of split fires now fails."""
        for function in self.column("SELECT proname FROM pg_proc WHERE proname ~ '^syzygy_.*_sync$'"):
            self.execute(f"CREATE OR REPLACE FUNCTION {function}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''fired''; END'")

    def test_no_backfill_fires_its_triggers_with_either_tool(self):
        for change, copy, expected in ((WIDEN, "qty_syzygy_new", [10, 20]), (RENAME, "sku", ["a", "b"]), (FILL, "label", ["A", "B"])):
            with self.subTest(change):
                self.reset()
                self.split(change, "--bridge-renames")
                self.migrate("--to", "0002")
                self.break_the_trigger()
                with self.connect() as session:
                    session.execute(self.files()[1].read_text().split("-- syzygy:down")[0])
                    self.assertEqual(self.values(copy), expected)
                    with self.assertRaisesRegex(Exception, "fired"):  # the bypass has ended with the batch
                        session.execute("UPDATE items SET id = id")
                self.execute(
                    f"ALTER TABLE items DISABLE TRIGGER USER; UPDATE items SET {copy} = NULL; ALTER TABLE items ENABLE TRIGGER USER"
                )
                self.migrate("--to", "0003")
                self.assertEqual(self.values(copy), expected)

    def test_the_copy_follows_a_trigger_of_the_table_that_the_backfill_fires(self):
        self.split(WIDEN, "--allow-triggers", base=ITEMS + ROWS + DOUBLING + "ALTER TABLE items ENABLE ALWAYS TRIGGER double;")
        self.migrate()
        self.assertEqual(self.values("qty"), [20, 40])

    def test_a_change_that_compares_as_equal_is_copied(self):
        base = """CREATE EXTENSION citext; CREATE TYPE pair AS (a int, b int);
            CREATE TABLE items (id int, price numeric, name citext, doc json, pair pair);
            INSERT INTO items VALUES (1, 1.0, 'a', '{"a":1}', NULL);"""
        columns = ("price", "name", "doc", "pair")
        self.split("".join(f"ALTER TABLE items RENAME {name} TO new_{name};\n" for name in columns), "--bridge-renames", base=base)
        self.migrate("--pre-deploy")
        self.execute("""UPDATE items SET price = 1.00, name = 'A', doc = '{"a": 1}', pair = ROW(NULL, NULL)""")
        self.assertEqual([self.values(f"new_{name}::text")[0] for name in columns], ["1.00", "A", '{"a": 1}', "(,)"])
        self.migrate("--post-deploy")

    def test_an_input_of_a_computed_column_can_still_be_altered(self):
        self.split(FILL, base=ITEMS.replace("code text", "code varchar(5)") + ROWS)
        self.migrate("--pre-deploy")
        self.execute("ALTER TABLE items ALTER COLUMN code TYPE varchar(9); UPDATE items SET code = 'longer one'::varchar(6) WHERE id = 1")
        self.assertEqual(self.values("label"), ["LONGER", "B"])


class ErrorHandlerTest(SplitFilesTest):
    def has_handler(self):
        return self.column("SELECT prosrc ~ 'EXCEPTION' FROM pg_proc WHERE proname ~ '^syzygy_.*_sync$'") == [True]

    def test_a_value_that_does_not_convert_stops_the_migration_and_not_the_write(self):
        for change, write in ((PARSE, "code = 'x'"), (WIDEN.replace("bigint", "smallint"), "qty = 100000")):
            with self.subTest(change):
                self.reset()
                self.split(change, *LATE, base=ITEMS + NUMBERS)
                self.migrate("--pre-deploy")
                self.assertTrue(self.has_handler())
                self.execute(f"UPDATE items SET {write} WHERE id = 1")
                self.migrate("--post-deploy", code=STEP_FAILED)

    def test_a_column_may_have_a_name_that_plpgsql_reserves(self):
        base = "CREATE TABLE items (id int, loop int); INSERT INTO items VALUES (1, 1);"
        for change, options, column in (
            ("ALTER TABLE items ALTER loop TYPE bigint;", LATE, "loop"),
            ("ALTER TABLE items RENAME loop TO while;", ["--bridge-renames"], "while"),
            ("ALTER TABLE items ADD by bigint; UPDATE items SET by = loop;", [], "by"),
        ):
            with self.subTest(change):
                self.reset()
                self.split(change, *options, base=base)
                self.migrate("--pre-deploy")
                self.assertFalse(self.has_handler())
                self.execute("UPDATE items SET loop = 2; INSERT INTO items (id, loop) VALUES (2, 3)")
                self.migrate("--post-deploy")
                self.assertEqual(self.values(column), [2, 3])


class GuardLockTest(SplitFilesTest):
    def test_the_routines_are_searched_before_the_table_is_locked(self):
        self.split(WIDEN)
        self.execute("CREATE FUNCTION archive() RETURNS void LANGUAGE plpgsql AS 'BEGIN INSERT INTO old SELECT * FROM items; END'")
        self.assertIn("function archive uses the table's columns by position", self.migrate(code=STEP_FAILED))
        self.assertIn("function archive", self.psql(self.files()[0]))
        self.execute("DROP FUNCTION archive()")
        with self.connect() as session, session.transaction():
            session.execute("SET LOCAL syzygy.prepare_swap = on")
            session.execute(self.files()[0].read_text().split("-- syzygy:down")[0])
            locks = session.execute("SELECT mode FROM pg_locks WHERE relation = 'items'::regclass").fetchall()
        self.assertEqual(locks, [])
        self.assertEqual(self.columns(), ["code text", "id integer NOT NULL", "qty integer"])

    def test_they_are_also_searched_before_the_new_column_of_a_fill_is_added(self):
        self.split(FILL)
        self.execute("CREATE FUNCTION archive() RETURNS void LANGUAGE plpgsql AS 'BEGIN INSERT INTO old SELECT * FROM items; END'")
        self.execute("ALTER TABLE items ADD COLUMN label text")  # so that the error shows which of the two comes first
        self.assertIn("function archive uses the table's columns by position", self.migrate(code=STEP_FAILED))
        self.execute("DROP FUNCTION archive()")
        self.assertIn('column "label" of relation "items" already exists', self.migrate(code=STEP_FAILED))
