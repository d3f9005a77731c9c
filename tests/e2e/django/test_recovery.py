"""``syzygy dropped restore`` as part of a longer recovery. $SYZYGYD and $SYZYGY name the binaries."""

import re
import unittest

from ..dropped.undo import AS_RELEASED
from .observed import KEEP, LOOP, ORDERS_OF_APPS, PYTHON, ObservedTest
from .shop import SETTINGS

SCALE = "assert row.pk != {stop}; row.total *= {factor}; row.save()"
MOVE_IN_SQL = """RunSQL("UPDATE shop_item SET name = note FROM shop_order o WHERE o.id = order_id; UPDATE shop_order SET note = ''")"""
HELPERS = """
FIELDS = ("name",)
def first_item(order):
    return order.item_set.values_list(*FIELDS).first()[0]
"""


class RecoveryTest(ObservedTest):
    settings = SETTINGS + KEEP + 'SYZYGY_KEEP_CHANGED = "try"\n'

    def factors(self):
        return [factor for (factor,) in self.shop.query("SELECT DISTINCT total / id FROM shop_order ORDER BY 1")]

    def test_a_corrected_loop_asks_whether_to_start_again(self):
        self.change(LOOP, SCALE.format(stop=30, factor=10))
        self.assertNotEqual(self.migrate().returncode, 0)
        self.assertEqual(self.factors(), [1, 10])
        self.assertIn("asks whether to start again", self.dropped("restore", "shop.0002_change"))
        self.dropped("purge", "shop.0002_change")

        self.change(LOOP, SCALE.format(stop=45, factor=100))
        self.execute(re.search("DELETE FROM .*", self.manage("migrate", code=65))[0])
        self.assertNotEqual(self.migrate().returncode, 0)
        self.change(LOOP, SCALE.format(stop=0, factor=100))
        self.manage("migrate")
        self.assertEqual(self.factors(), [100])

    def test_only_the_drop_of_a_source_stops_the_restore(self):
        code = """
            for order in orders.select_for_update():
                order.total = order.pk * len(first_item(order))
                order.save()
        """
        self.shop.write("shop/helpers.py", HELPERS)
        self.shop.write("shop/__init__.py", "from . import helpers")
        self.change(PYTHON, code, start=f"from shop.helpers import first_item\n{ORDERS_OF_APPS}")
        self.manage("migrate")
        self.execute("ALTER TABLE shop_order DROP note; DROP TABLE tags")
        self.assertIn("would restore 60 of 60", self.dropped("restore", "shop.0002_change", "--dry-run"))
        self.execute("ALTER TABLE shop_item DROP name")
        self.assertIn("may have come from shop_item.name", self.dropped("restore", "shop.0002_change", "--dry-run"))

    def test_a_move_in_sql_is_refused(self):
        self.change(MOVE_IN_SQL)
        self.manage("migrate")
        self.execute("UPDATE shop_order SET note = 'later' WHERE id = 1")
        self.assertIn("would restore nothing", self.dropped("restore", "shop.0002_change", "--dry-run"))

    def test_a_move_in_python_is_left_to_the_copy(self):
        self.change(LOOP, "row.item_set.update(name=row.note); row.note = ''; row.save()")
        self.manage("migrate")
        self.execute("UPDATE shop_order SET note = 'later' WHERE id = 1")
        self.assertIn("would restore 179 of 180", self.dropped("restore", "shop.0002_change", "--dry-run"))
        self.postgres.administer(AS_RELEASED, self.shop.database)
        self.assertIn("moved values may now exist only in the copy", self.dropped("restore", "shop.0002_change"))
        self.dropped("restore", "shop.0002_change", "--as", "changed_rows")
        self.assertEqual(self.shop.query("SELECT count(*) FROM changed_rows WHERE new_values ->> 'name' = 'secret 1'"), [(2,)])


if __name__ == "__main__":
    unittest.main()
