"""Both releases work beside the files of `syzygy split`, and what each of them wrote is there in the end."""

import json
import re
import subprocess
from decimal import Decimal

import psycopg

from ..support.diagnostics import unwrapped
from ..support.processes import BOUND
from ..support.site import syzygy
from ..support.split import FILL, ITEMS, LATE, REFUSED, RENAME, ROWS, SET_NOT_NULL, STEP_FAILED, WIDEN, SplitFilesTest

PRICES = (
    "CREATE TABLE items (id int PRIMARY KEY, price numeric(10,2), tax numeric(10,2));\nINSERT INTO items VALUES (1, 10, 1), (2, 20, 2);\n"
)
CENTS = "ALTER TABLE items ADD cents bigint;\nUPDATE items SET cents = price * 100;\n"
DROP_PRICE = "ALTER TABLE items DROP price;\n"
ONE_WAY = "-- syzygy:ignore one-way-copy because old code may lose a write to price or tax\n"
DROP_CODE = "ALTER TABLE items DROP code;\n"
UPSERT_BOTH = "INSERT INTO items (id, code, sku) VALUES (1, {}) ON CONFLICT (id) DO UPDATE SET code = excluded.code, sku = excluded.sku"
ARCHIVE = "CREATE TABLE archive (LIKE items);\n"
KEEP = "CREATE FUNCTION keep() RETURNS void LANGUAGE plpgsql AS 'BEGIN INSERT INTO archive {}; END';\n"


class ContractTest(SplitFilesTest):
    def pre_deploy(self, change, *options, base=ITEMS + ROWS):
        self.split(change, *options, base=base)
        self.migrate("--pre-deploy")

    def finish(self, expression):
        self.migrate("--post-deploy")
        self.assert_no_helpers()
        return self.values(expression)

    def refusal(self, change, *options, base=ITEMS + ROWS):
        self.project.write(m0001_base=base, m0002_change=change)
        done = self.try_split(*options)
        self.assertEqual(done.code, REFUSED, done.err)
        self.assertEqual([file.read_text() for file in sorted(self.dir.iterdir())[1:]], [change])
        (self.dir / "0002_change.sql").unlink()
        return done.err


class TypeChangeTest(ContractTest):
    def test_new_code_writes_what_only_the_wider_type_holds(self):
        self.pre_deploy("ALTER TABLE items ALTER price TYPE numeric(14,6);", base=PRICES)
        self.execute("UPDATE items SET price = 0.004217 WHERE id = 1")
        self.assertEqual(self.finish("price"), [Decimal("0.004217"), 20])

    def test_other_rewrites_are_a_question(self):
        for change in (
            "price TYPE bigint USING price * 100",
            "price TYPE numeric(14,6) USING price / 2",
            "price TYPE text",
            "price TYPE int",
        ):
            with self.subTest(change):
                self.assertIn("--stage post_deploy", self.refusal(f"ALTER TABLE items ALTER {change};", base=PRICES))

    def test_old_code_never_meets_converted_values(self):
        self.refusal("ALTER TABLE items ALTER price TYPE bigint USING price * 100;", "--stage", "pre_deploy", base=PRICES)

    def test_the_alternative_in_the_question_works(self):
        question = unwrapped(self.refusal("ALTER TABLE items ALTER price TYPE bigint USING price * 100;", base=PRICES))
        self.pre_deploy(
            question.split("replace the statement with: ")[1].splitlines()[0], "--reverse", "price = price_new / 100.0", base=PRICES
        )
        self.execute("INSERT INTO items (id, price) VALUES (3, 19.99); INSERT INTO items (id, price_new) VALUES (4, 1999)")
        self.assertEqual(self.finish("price_new"), [1000, 2000, 1999, 1999])

    def test_a_function_that_copies_by_position_is_refused(self):
        self.assertIn("function keep", self.refusal(WIDEN, base=ITEMS + ARCHIVE + KEEP.format("SELECT * FROM items")))

    def test_the_guard_finds_such_a_function_in_the_database(self):
        self.split(WIDEN, base=ITEMS + ROWS + ARCHIVE)
        self.execute(KEEP.format("SELECT items.* FROM items"))
        self.assertIn("function keep", self.migrate("--pre-deploy", code=STEP_FAILED))
        self.assert_no_helpers()

    def test_a_function_that_names_the_columns_is_accepted(self):
        self.pre_deploy(WIDEN, base=ITEMS + ROWS + ARCHIVE + KEEP.format("(id, qty, code) SELECT id, qty, code FROM items"))
        self.execute("SELECT keep()")
        self.assertEqual(self.values("qty", "archive"), [10, 20])


class FillTest(ContractTest):
    def test_a_dropped_input_wins_over_an_earlier_write_of_new_code(self):
        self.pre_deploy(CENTS + ONE_WAY + DROP_PRICE, base=PRICES)
        self.execute("UPDATE items SET cents = 1")
        self.execute("UPDATE items SET price = 7 WHERE id = 1; UPDATE items SET tax = 0, price = price")
        self.assertEqual(self.finish("cents"), [700, 1])

    def test_the_drop_may_be_in_a_later_file(self):
        self.project.write(m0001_base=PRICES, m0002_change=CENTS, m0020_drop=ONE_WAY + DROP_PRICE)
        self.assertEqual(self.try_split().code, 0)
        self.migrate("--to", "0001")
        self.migrate("--pre-deploy")
        self.execute("UPDATE items SET cents = 1; UPDATE items SET price = 7 WHERE id = 1")
        self.assertEqual(self.finish("cents"), [700, 1])

    def test_a_remaining_input_that_is_followed_overwrites_new_code(self):
        self.pre_deploy(CENTS, base=PRICES)
        self.execute("UPDATE items SET cents = 1 WHERE id = 1; UPDATE items SET price = 7")
        self.assertEqual(self.finish("cents"), [700, 700])

    def test_old_code_may_write_back_every_column_that_it_read(self):
        self.pre_deploy(CENTS, base=PRICES)
        self.execute("UPDATE items SET price = 7, tax = 1, cents = 1000, cents_syzygy_state = 'c' WHERE id = 1")
        self.assertEqual(self.finish("cents"), [700, 2000])

    def test_an_upsert_of_every_column_keeps_a_null_of_new_code_unless_it_changes_the_input(self):
        self.pre_deploy(CENTS + ONE_WAY + DROP_PRICE, base=PRICES)
        self.execute("UPDATE items SET cents = NULL")
        self.execute(
            "INSERT INTO items (id, price, cents, cents_syzygy_state) SELECT id, price + id - 1, cents, cents_syzygy_state FROM items "
            "ON CONFLICT (id) DO UPDATE SET price = excluded.price, cents = excluded.cents, cents_syzygy_state = excluded.cents_syzygy_state"
        )
        self.assertEqual(self.finish("cents"), [None, 2100])

    def test_a_stale_input_is_never_used(self):
        self.pre_deploy(CENTS.replace("price *", "(price + tax) *") + ONE_WAY + "ALTER TABLE items DROP price, DROP tax;", base=PRICES)
        self.execute("UPDATE items SET cents = 1")
        with self.assertRaisesRegex(psycopg.errors.CheckViolation, "out of date"):
            self.execute("UPDATE items SET price = 7")
        self.execute("UPDATE items SET price = 7, tax = 3 WHERE id = 1")
        self.assertEqual(self.finish("cents"), [1000, 1])

    def test_a_column_with_a_default_is_filled_for_old_code_only(self):
        self.pre_deploy("ALTER TABLE items ADD label text NOT NULL DEFAULT '';\nUPDATE items SET label = upper(code);\n")
        self.execute("INSERT INTO items (id, code) VALUES (3, 'c'); INSERT INTO items (id, code, label) VALUES (4, 'd', '')")
        self.assertEqual(self.finish("label"), ["A", "B", "C", ""])
        self.assertEqual(self.column("INSERT INTO items (id, code) VALUES (5, 'e') RETURNING label"), [""])

    def test_an_inserted_null_is_kept(self):
        self.pre_deploy("ALTER TABLE items ADD label text;\nUPDATE items SET label = upper(code);\n")
        self.execute("INSERT INTO items (id, code, label) VALUES (3, 'c', NULL), (4, 'd', DEFAULT)")
        self.assertEqual(self.finish("label"), ["A", "B", None, "D"])

    def test_a_value_for_existing_rows_does_not_reach_new_ones(self):
        change = "ALTER TABLE items ADD verified bool;\nUPDATE items SET verified = true;\nCREATE INDEX ON items (verified);\n"
        self.pre_deploy(change)
        self.execute("INSERT INTO items (id) VALUES (3)")
        self.assertEqual(self.finish("verified"), [True, True, None])


class StrictTest(ContractTest):
    """The steps need no further answer."""

    def ship(self, change, *options, base=ITEMS + ROWS):
        self.project.write(m0001_base=base)
        self.migrate()
        for command in ("init -q -b main", "add .", "-c user.name=test -c user.email=test@example.com commit -qm base"):
            subprocess.run(["git", "-C", str(self.dir.parent), *command.split()], check=True, timeout=BOUND)
        self.project.write(m0002_change=change)
        split = self.try_split(*options)
        self.assertEqual(split.code, 0, split.err)
        checked = syzygy("check", str(self.dir), "--strict", "--base", "main")
        self.assertEqual(checked.code, 0, checked.out + checked.err)
        self.migrate("--pre-deploy")
        return split.err

    def test_each_assignment_follows_old_code(self):
        self.ship("ALTER TABLE items ADD label text, ADD twice int;\nUPDATE items SET label = upper(code), twice = qty * 2;\n")
        self.execute("UPDATE items SET code = 'z', qty = 4 WHERE id = 1; INSERT INTO items (id, qty, code) VALUES (3, 5, 'c')")
        self.assertEqual(self.finish("label || twice"), ["Z8", "B40", "C10"])

    def test_rows_that_fail_the_condition_keep_their_value(self):
        size = "CREATE TYPE size AS ENUM ('small', 'large');\nALTER TABLE items ADD size size NOT NULL DEFAULT 'small';\n"
        self.ship(size + "UPDATE items SET size = 'large' WHERE qty > 15;\n")
        self.assertEqual(self.values("size"), ["small", "large"])
        self.execute("UPDATE items SET qty = 30 - qty; INSERT INTO items (id, qty) VALUES (3, 99), (4, NULL)")
        self.assertEqual(self.finish("size"), ["large", "small", "large", "small"])

    def test_a_conditional_fill_truncates_nothing(self):
        self.split("ALTER TABLE items ADD label varchar(2);\nUPDATE items SET label = code || qty WHERE qty > 15;\n")
        self.assertIn("too long", self.migrate("--pre-deploy", code=STEP_FAILED))

    def test_nulls_are_replaced_before_new_code_starts_and_again_after_old_code_stops(self):
        cleanup = "UPDATE items SET qty = id WHERE qty IS NULL;\n"
        self.assertIn("new code", self.ship(cleanup + SET_NOT_NULL, base=ITEMS + "INSERT INTO items (id) VALUES (1);\n"))
        self.assertEqual(self.values("qty"), [1])
        self.execute("INSERT INTO items (id) VALUES (2)")
        self.assertEqual(self.finish("qty"), [1, 2])

    def test_row_security_holds_until_the_drop(self):
        secured = ITEMS + "ALTER TABLE items ENABLE ROW LEVEL SECURITY;\n"
        self.ship(
            "ALTER TABLE items DISABLE ROW LEVEL SECURITY;\nCREATE TABLE other (id int);\n-- syzygy:ignore dropped-data because it is unused\nDROP TABLE items;\n",
            base=secured,
        )
        self.assertEqual(self.column("SELECT relrowsecurity FROM pg_class WHERE relname = 'items'"), [True])
        self.migrate("--post-deploy")
        self.assertEqual(self.column("SELECT to_regclass('items')"), [None])

    def test_a_function_may_use_the_new_name_of_a_column(self):
        function = "CREATE OR REPLACE FUNCTION codes() RETURNS text LANGUAGE sql AS 'SELECT max({}) FROM items';\n"
        self.ship(RENAME + function.format("sku"), "--bridge-renames", base=ITEMS + ROWS + function.format("code"))
        self.execute("UPDATE items SET code = 'z' WHERE id = 1")
        self.assertEqual(self.values("codes()"), ["z", "z"])
        self.assertEqual(self.finish("codes()"), ["z", "z"])

    def test_a_new_enum_value_may_become_the_default(self):
        base = "CREATE TYPE size AS ENUM ('small');\nCREATE TABLE items (id int, size size);\n"
        self.ship("ALTER TYPE size ADD VALUE 'large';\nALTER TABLE items ALTER size SET DEFAULT 'large';\n", base=base)
        self.assertEqual(self.column("INSERT INTO items (id) VALUES (1) RETURNING size"), ["large"])


class CopyTest(ContractTest):
    MOVE = "CREATE TABLE codes (id int, code text);\n{}INSERT INTO codes SELECT id, code FROM items;\n" + DROP_CODE

    def test_a_copy_into_another_table_needs_consent(self):
        self.assertNotIn("copy again", self.refusal(self.MOVE.format("")))
        self.pre_deploy(self.MOVE.format("-- syzygy:ignore stale-copy because nothing writes codes\n"))
        self.assertEqual(self.values("code", "codes"), ["a", "b"])


class RenameTest(ContractTest):
    def test_a_write_of_both_names_is_resolved_by_the_one_that_changed(self):
        self.pre_deploy(RENAME, "--bridge-renames")
        self.execute("UPDATE items SET code = 'old', sku = 'a' WHERE id = 1; UPDATE items SET code = 'b', sku = 'new' WHERE id = 2")
        self.assertEqual(self.finish("sku"), ["old", "new"])

    def test_two_different_values_are_rejected(self):
        self.pre_deploy(RENAME, "--bridge-renames")
        for write in (
            "UPDATE items SET code = 'x', sku = 'y'",
            "INSERT INTO items (id, code, sku) VALUES (3, 'x', 'y')",
            UPSERT_BOTH.format("'x', 'a'"),
            UPSERT_BOTH.format("'a', NULL"),
        ):
            with self.subTest(write), self.assertRaisesRegex(psycopg.errors.CheckViolation, "different values"):
                self.execute(write)
        self.assertEqual(self.finish("sku"), ["a", "b"])

    def test_an_orm_may_insert_null_into_the_name_that_it_does_not_use(self):
        self.pre_deploy(RENAME, "--bridge-renames")
        self.execute("INSERT INTO items (id, code, sku) VALUES (3, 'old', NULL), (4, NULL, 'new')")
        self.assertEqual(self.finish("sku"), ["a", "b", "old", "new"])

    def test_the_view_has_the_defaults_of_the_table(self):
        base = "CREATE DOMAIN amount AS int DEFAULT 1;\nCREATE TABLE items (id int, qty amount DEFAULT 2);\n"
        self.pre_deploy("ALTER TABLE items RENAME TO articles;", "--bridge-renames", "--stage", "pre_deploy", base=base)
        self.assertEqual(self.column("INSERT INTO items (id) VALUES (1) RETURNING qty"), [2])

    def test_a_renamed_table_is_a_question(self):
        self.assertIn("GROUP BY", self.refusal("ALTER TABLE items RENAME TO articles;", "--bridge-renames"))


class OrderTest(ContractTest):
    def test_the_next_release_overtakes_a_new_key(self):
        self.split("ALTER TABLE items ADD UNIQUE (code);", *LATE)
        self.project.write(m0020_note="ALTER TABLE items ADD note text;")
        self.migrate("--pre-deploy")
        self.assertIn("note text", self.columns())

    def test_a_check_that_rejects_new_code_until_it_is_replaced_is_a_question(self):
        base = ITEMS + "ALTER TABLE items ADD CONSTRAINT known CHECK (code IN ('a', 'b'));"
        change = "ALTER TABLE items DROP CONSTRAINT known, ADD CONSTRAINT known CHECK (code IN ('a', 'c'));"
        self.assertIn("--stage post_deploy\n", self.refusal(change, base=base))
        self.split(change, *LATE, base=base)

    def test_a_failed_validation_leaves_every_column(self):
        for validation in (SET_NOT_NULL, "ALTER TABLE items ADD CHECK (qty IS NOT NULL);\n"):
            for change in (validation + DROP_CODE, DROP_CODE + validation, RENAME + validation):
                with self.subTest(change):
                    self.reset()
                    self.pre_deploy(change, "--bridge-renames")
                    self.execute("INSERT INTO items (id, code) VALUES (3, 'c')")
                    self.migrate("--post-deploy", code=STEP_FAILED)
                    self.assertEqual(self.values("code"), ["a", "b", "c"])


class ReviewTest(ContractTest):
    CHANGES = (
        (FILL + RENAME.replace("code TO sku", "qty TO amount"), ["--bridge-renames"]),
        (WIDEN, []),
        (WIDEN, LATE),
        (FILL.replace("upper(code)", "'none'"), []),
        (SET_NOT_NULL + DROP_CODE, []),
        ("ALTER TABLE items ADD token uuid NOT NULL UNIQUE DEFAULT gen_random_uuid();", []),
        ("ALTER TABLE items RENAME TO articles;", ["--bridge-renames", "--stage", "pre_deploy"]),
        ("ALTER TABLE items RENAME TO articles;", ["--bridge-renames", *LATE]),
    )

    def test_lint_warns_only_of_a_new_type_and_each_file_says_what_it_does(self):
        for change, options in self.CHANGES:
            with self.subTest(change=change, options=options):
                self.reset()
                self.project.write(m0001_base=ITEMS, m0002_change=change)
                done = self.try_split(*options)
                self.assertEqual(done.code, 0, done.err)
                findings = json.loads(syzygy("lint", self.project.dir, "--output", "json").out)["findings"]
                warned = [one["rule"] for one in findings if one["severity"] != "note" and "ignoredBecause" not in one]
                self.assertEqual(warned, ["prepared-result-type"] if change == WIDEN else [])
                for file in self.files():
                    self.assertRegex(file.read_text(), r"\A-- [A-Z].*(items|articles).*\.\n-- Generated by syzygy split")

    def test_files_are_named_for_what_they_do(self):
        self.split(SET_NOT_NULL + DROP_CODE)
        names = [re.sub(r"^\d+_", "", file.stem) for file in self.files()]
        self.assertEqual(names, ["change", "drop_items_code_and_set_not_null_items_qty"])
