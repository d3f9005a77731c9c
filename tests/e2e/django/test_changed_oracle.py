"""A data migration and its restore beside writers give the database that their acknowledged writes alone would give, also after a kill.

$SYZYGYD and $SYZYGY name the binaries. With SYZYGY_KILL_STRIDE=1, the applier is killed at every point. SYZYGY_SEED selects the points and writes.
"""

import itertools
import os
import random
import signal
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from .observed import KEEP, LOOP, ORDERS, PYTHON, ObservedTest
from .shop import SETTINGS

SEED = int(os.environ.get("SYZYGY_SEED") or 1)
STRIDE = int(os.environ.get("SYZYGY_KILL_STRIDE") or 1000)
FIRST_POINTS = 20  # each migration has more
WRITERS = 2
WRITE_SECONDS = 0.02  # between two writes, so that some cells keep the migration's value

# The points are before and after each commit and each statement about the change log.
KILLING = """
SYZYGY_KEEP_CHANGED = "require"
import itertools, signal
from syzygy_client.database.backends import Postgres
points, raw = itertools.count(1), Postgres.raw
def pass_point(sql):
    if (sql.startswith("commit") or "syzygy.request" in sql) and next(points) == int(os.environ.get("KILL_AT", 0)):
        os.kill(os.getpid(), signal.SIGKILL)
def killing(self, sql, *more, **named):
    pass_point(sql)
    rows = raw(self, sql, *more, **named)
    pass_point(sql)
    return rows
Postgres.raw = killing
"""
CHANGE_ROW = """
    if row.pk % 5 == 0:
        row.delete()
    else:
        row.note = "wrong"
        row.save()
        row.item_set.update(name="wrong")
"""


def writes(writer):
    """Each writer has its own rows, so that the order among writers does not matter."""
    choices = random.Random(SEED * WRITERS + writer)
    for number in itertools.count(1000 + writer, WRITERS):
        order = choices.randrange(1 + writer, ORDERS // 2, WRITERS)
        yield choices.choice(
            [
                f"UPDATE shop_order SET total = total + 1 WHERE id = {order + ORDERS // 2}",
                f"UPDATE shop_order SET note = '{number}' WHERE id = {order}",
                f"UPDATE shop_item SET name = '{number}' WHERE id = {2 * order}",
                f"DELETE FROM shop_item WHERE id = {2 * order - 1}",
                f"INSERT INTO shop_item VALUES ({number}, 'new', {order + (order % 5 == 0)})",
            ]
        )


class OracleTest(ObservedTest):
    settings = SETTINGS + KEEP + KILLING
    maxDiff = None

    @contextmanager
    def writing(self):
        """Yields the list of the acknowledged writes."""
        acknowledged, has_ended = [], threading.Event()

        def write(writer):
            with self.postgres.connect(self.shop.database) as connection:
                for sql in itertools.takewhile(lambda _: not has_ended.wait(WRITE_SECONDS), writes(writer)):
                    if connection.execute(sql).rowcount:
                        acknowledged.append(sql)

        with ThreadPoolExecutor() as pool:
            results = pool.map(write, range(WRITERS))
            try:
                yield acknowledged
            finally:
                has_ended.set()
            list(results)

    def restore(self):
        if "shop.0002_change" in self.dropped():
            self.dropped("restore", "shop.0002_change", "--partial")

    def is_killed_at(self, point):
        """Runs one trial. At every third point, the rows are also restored before the migration resumes."""
        self.reset_database()
        with self.writing() as acknowledged:
            done = self.migrate(KILL_AT=str(point))
            self.assertIn(done.returncode, (0, -signal.SIGKILL), done.stderr)
            if done.returncode:
                if point % 3 == 0:
                    self.restore()
                    self.execute("DROP TABLE IF EXISTS syzygy_row_cursors")  # the loop starts again
                self.manage("migrate")
            self.assertNotIn("A", self.triggers())
            self.restore()
        with self.postgres.connect(self.template.database) as reference, reference.transaction(force_rollback=True):
            reference.execute(";".join(acknowledged))
            self.assertEqual(self.rows(), self.rows(reference), f"point {point}, SYZYGY_SEED={SEED}")
        self.assertEqual(self.shop.recorded(), ["0001_initial", "0002_change"])
        return bool(done.returncode)

    def run_trials(self):
        """The last trial is beyond the last point."""
        first = 1 + (FIRST_POINTS - SEED) % min(STRIDE, FIRST_POINTS)
        kills = list(itertools.takewhile(self.is_killed_at, itertools.count(first, STRIDE)))
        self.assertTrue(kills)
        print(f"{self.id()}: {len(kills)} kill points")

    def test_run_python(self):
        self.change(PYTHON, "for row in orders.select_for_update().order_by('id'):" + CHANGE_ROW)
        self.run_trials()

    def test_for_each_row(self):
        self.change(LOOP, CHANGE_ROW)
        self.run_trials()


if __name__ == "__main__":
    unittest.main()
