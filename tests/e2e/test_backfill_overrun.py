"""A batch that has grown over cheap rows, and then meets costly ones."""

import unittest

from . import test_backfill
from .test_backfill import orders

SLOWLY = "CREATE FUNCTION slowly(n int, seconds float) RETURNS int LANGUAGE sql AS 'SELECT pg_sleep(seconds); SELECT n + 1';"
LARGEST_BATCH = "SELECT max(rows) FROM (SELECT count(*) AS rows FROM orders WHERE n > 0 GROUP BY xmin::text) AS batches"


class Overrun(test_backfill.BackfillTest):
    def test_it_is_cancelled_and_each_row_still_changes_once(self):
        self.prepare(orders(20_300) + SLOWLY, m0002_fill="-- syzygy:backfill\nUPDATE orders SET n = slowly(n, 0.005) WHERE id > 20000;")
        self.expect(0, self.local("--batch-time", "50ms"))
        self.assertEqual(self.sql("SELECT count(*) FROM orders GROUP BY n ORDER BY n"), [20_000, 300])
        self.assertLess(self.sql(LARGEST_BATCH)[0], 150)

    def test_the_smallest_batch_takes_as_long_as_it_needs(self):
        self.prepare(orders(12) + SLOWLY, m0002_fill="-- syzygy:backfill\nUPDATE orders SET n = slowly(n, 0.15);")
        self.expect(0, self.local())
        self.assertEqual(self.counts(), [1])


if __name__ == "__main__":
    unittest.main()
