"""A column whose values have moved to another: its copy, its restore, and the check of its reverse."""

import shlex
import subprocess
from decimal import Decimal

from .case import REFUSED, DroppedTest

ORDERS = "CREATE TABLE orders (id int PRIMARY KEY, price numeric(10, 2), n int); INSERT INTO orders VALUES (1, 9.5, 1), (2, 3, 2);"
MOVE = "ALTER TABLE orders ADD {1} {2};\nUPDATE orders SET {1} = {3};\nALTER TABLE orders DROP COLUMN {0};\n".format
TO_CENTS = MOVE("price", "cents", "bigint", "price * 100")


class Moves(DroppedTest):
    def setUp(self):
        super().setUp()
        self.configure("steps_files = true")
        self.migrate(ORDERS)

    def split(self, text, *flags):
        self.write(text)
        self.ends(0, self.run_cli("split", f"migrations/{self.applied + 1:04}_m.sql", *flags))

    def move(self, text, *flags):
        self.split(text, *flags)
        self.migrate(text)

    def test_the_printed_migration_moves_the_current_values_back(self):
        self.move(TO_CENTS, "--reverse", "price = cents / 100.0")
        self.sql("UPDATE orders SET cents = 2000 WHERE id = 1; INSERT INTO orders (id, cents) VALUES (3, 700)")
        advice, _, migration = self.restore("orders.price", code=REFUSED, said=["have moved to cents"]).err.partition(":\n  ")
        self.move(migration, *shlex.split(advice[advice.index("--reverse") : advice.rindex(")")]))
        self.assertEqual(self.sql("SELECT price FROM orders ORDER BY id"), [(20,), (3,), (7,)])

    def test_outdated_values_need_consent_and_get_no_trigger(self):
        self.move(TO_CENTS, "--reverse", "price = cents / 100.0")
        self.restore("orders.price", "--allow-outdated", said=["older than those of cents"])
        self.sql("UPDATE orders SET price = NULL WHERE id = 2")
        self.assertEqual(self.sql("SELECT price, cents FROM orders ORDER BY id"), [(Decimal("9.5"), 950), (None, 300)])

    def test_only_a_column_that_survives_whole_needs_no_copy(self):
        self.move(MOVE("n", "wide", "bigint", "n"))
        self.move(MOVE("wide", "label", "text", "wide::text"), "--reverse", "wide = label::bigint")
        self.assertEqual(self.kept(), [])
        self.move(MOVE("price", "euros", "numeric(10, 0)", "price"), "--reverse", "price = euros")
        self.assertEqual(self.kept(), [("orders.price", 2)])

    def test_numbered_files_say_the_same(self):
        self.configure()
        self.split(MOVE("n", "wide", "bigint", "n") + TO_CENTS, "--reverse", "price = cents / 100.0")
        self.ends(0, self.run_cli("migrate", "--local"))
        self.assertEqual(self.kept(), [("orders.price", 2)])
        self.restore("orders.price", code=REFUSED, said=["SET price = cents / 100.0"])

    def test_check_asks_about_a_reverse_that_loses_detail(self):
        git = "git init -qb main && git add migrations && git -c user.name=t -c user.email=t@example.com commit -qm first"
        subprocess.run(git, shell=True, check=True, cwd=self.app.root)

        def check(code, text, reverse, *said):
            self.split(text, "--reverse", reverse)
            return self.ends(code, self.run_cli("check", "--base", "main", "--rows", "--database", self.app.env["DATABASE_URL"]), *said)

        check(0, TO_CENTS, "price = cents / 100.0", "0 unknown")
        asked = check(REFUSED, TO_CENTS, "price = cents / 100", "does not give back the value of 1 row")
        comment = next(line for line in (asked.out + asked.err).splitlines() if "syzygy:ignore" in line).partition("again: ")[2]
        accepted = check(0, TO_CENTS.replace("UPDATE", comment + "\nUPDATE"), "price = cents / 100")
        self.assertNotIn("ignore", accepted.out + accepted.err)
