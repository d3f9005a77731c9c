"""What a batch reads and locks: costly rows after cheap ones, joined tables, and batches that the server loses."""

import unittest

from ..support.site import syzygy
from . import test_commands
from .test_commands import DROP, SHORT_LEASE, orders

SLOWLY = "CREATE FUNCTION slowly(n int, seconds float) RETURNS int LANGUAGE sql AS 'SELECT pg_sleep(seconds); SELECT n + 1';"
LARGEST_BATCH = "SELECT max(rows) FROM (SELECT count(*) AS rows FROM orders WHERE n > 0 GROUP BY xmin::text) AS batches"


class Overrun(test_commands.BackfillTest):
    def test_it_is_cancelled_and_each_row_still_changes_once(self):
        self.prepare(orders(20_300) + SLOWLY, m0002_fill="-- syzygy:backfill\nUPDATE orders SET n = slowly(n, 0.005) WHERE id > 20000;")
        self.expect(0, self.local("--batch-time", "50ms"))
        self.assertEqual(self.sql("SELECT count(*) FROM orders GROUP BY n ORDER BY n"), [20_000, 300])
        self.assertLess(self.sql(LARGEST_BATCH)[0], 150)

    def test_the_smallest_batch_takes_as_long_as_it_needs(self):
        self.prepare(orders(12) + SLOWLY, m0002_fill="-- syzygy:backfill\nUPDATE orders SET n = slowly(n, 0.15);")
        self.expect(0, self.local())
        self.assertEqual(self.counts(), [1])


class Joins(test_commands.BackfillTest):
    def test_an_aggregate_is_computed_only_for_the_keys_of_the_batch(self):
        lines = """CREATE TABLE lines AS SELECT id AS order_id FROM orders, generate_series(1, 3); CREATE INDEX ON lines (order_id);
            CREATE SEQUENCE calls; ANALYZE orders, lines;
            CREATE FUNCTION counted(int) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN 1 + 0 * nextval(''calls''); END';"""
        totals = "(SELECT order_id, sum(counted(order_id)) AS total FROM lines GROUP BY order_id) AS t"
        self.prepare(
            orders(2000) + lines, m0002_fill=f"-- syzygy:backfill\nUPDATE orders SET n = total FROM {totals} WHERE t.order_id = orders.id;"
        )
        self.expect(0, self.local("--batch-rows", "100"))
        self.assertEqual(self.counts(), [3])
        self.assertLess(self.sql("SELECT last_value FROM calls")[0], 2 * 3 * 2000)

    def test_a_joined_column_may_be_narrower_than_the_key(self):
        schema = """CREATE TABLE orders (id bigint PRIMARY KEY, n int); INSERT INTO orders VALUES (-5000000000, 0), (7, 0), (5000000000, 0);
            CREATE TABLE lines AS SELECT 7::smallint AS order_id;"""
        self.prepare(schema, m0002_fill="-- syzygy:backfill\nUPDATE orders SET n = n + 1 FROM lines WHERE order_id = id;")
        self.expect(0, self.local("--batch-rows", "1"))
        self.assertEqual(self.sql("SELECT n FROM orders ORDER BY id"), [0, 1, 0])


class Settings(test_commands.BackfillTest):
    FILL = """SET TIME ZONE 'Asia/Tokyo'; SET lock_timeout TO 10000; SET search_path TO other, public;
        UPDATE orders SET n = n + extract(hour FROM to_timestamp(0));"""

    def test_they_survive_a_restart(self):
        self.prepare(orders(100), m0002_fill=f"-- syzygy:backfill\n{self.FILL}")
        killed = syzygy(
            *self.local_command("--batch-rows", "10", "--lease", SHORT_LEASE), env={"SYZYGY_KILL_AT": "target_batch_after_commit:3"}
        )
        self.assertEqual(self.counts(), [0, 9], killed.err)
        self.expect(0, self.local())
        self.assertEqual(self.counts(), [9])

    def test_a_worker_uses_them_and_a_later_drop_waits(self):
        self.prepare(orders(100), m0002_fill=f"-- syzygy:backfill background\n{self.FILL}", m0003_drop=DROP)
        self.expect(0, self.local("--to", "0002"))
        self.expect(0, syzygy("plan", "--database", self.at.database, "--dir", self.at.dir), "waits for backfill 0002")
        self.expect(0, self.backfill("run"))
        self.assertEqual(self.counts(), [9])

    def test_they_end_with_the_file(self):
        later = "CREATE TABLE later AS SELECT current_setting('search_path') AS path;"
        self.prepare(orders(3), m0002_fill=f"-- syzygy:backfill\n{self.FILL}", m0003_later=later)
        self.expect(0, self.local())
        self.assertNotIn("other", self.sql("SELECT path FROM later")[0])

    def test_one_that_the_batches_would_lack_is_refused(self):
        self.prepare(orders(3), m0002_fill=f"-- syzygy:backfill\nSET session_replication_role = replica; {self.FILL}")
        self.expect(65, self.local(), "may change only TimeZone")
        self.assertEqual(self.counts(), [0])


class LostBatches(test_commands.BackfillTest):
    def test_they_are_repeated_although_the_worker_saw_them_commit(self):
        """Batches are not flushed, so a crash or a failover can take back the last ones, together with their cursor."""
        self.prepare(orders(400) + SLOWLY + "CREATE TABLE go ();", m0002_fill="-- syzygy:backfill\nUPDATE orders SET n = slowly(n, 0.01);")
        midway = "SELECT bool_or(n > 0) AND NOT EXISTS (TABLE go) FROM orders"
        worker = self.at.start(*self.local_command("--pause-when", midway), name="worker")
        self.until(state="throttled")
        self.sql("UPDATE syzygy.backfill SET position = '', done = 0; UPDATE orders SET n = 0; INSERT INTO go DEFAULT VALUES")
        worker.wait()
        self.expect(0, self.local())
        self.assertEqual(self.counts(), [1])


if __name__ == "__main__":
    unittest.main()
