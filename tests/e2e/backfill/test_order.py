"""A queued backfill and the releases after it: what may run first, and what happens when its file is withdrawn."""

import unittest
from pathlib import Path

from ..support.site import syzygy
from . import test_commands
from .test_commands import BACKGROUND, orders

TOUCH = "-- syzygy:backfill background\nUPDATE orders SET id2 = id2;"
CATALOG = """
CREATE TYPE state AS ENUM ('open', 'closed'); CREATE DOMAIN phase AS state; CREATE SEQUENCE ids;
CREATE TABLE regions (id int PRIMARY KEY); CREATE TABLE rates (factor int, label text); CREATE TABLE other (a int);
CREATE TABLE "Customers" (id int PRIMARY KEY, region int REFERENCES regions ON DELETE CASCADE, name text);
CREATE TABLE orders (id int PRIMARY KEY, step phase DEFAULT 'open', customer int REFERENCES "Customers" ON DELETE SET NULL,
  price int, cents int, fax text, paid bool, number int DEFAULT nextval('ids'),
  euros int GENERATED ALWAYS AS (cents / 100) STORED) PARTITION BY RANGE (id);
CREATE TABLE orders_1 PARTITION OF orders DEFAULT; INSERT INTO orders (id) VALUES (1);
CREATE VIEW current_rate AS SELECT factor AS rate FROM rates;
CREATE FUNCTION rate() RETURNS int LANGUAGE sql STABLE AS $$ SELECT rate FROM current_rate WHERE '\\' <> '' $$;
CREATE FUNCTION sync() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.cents := NEW.price * rate(); RETURN NEW; END $$;
CREATE TRIGGER sync BEFORE UPDATE ON orders FOR EACH ROW WHEN (NEW.paid) EXECUTE FUNCTION sync();
"""


class OnPostgres(test_commands.BackfillTest):
    def queue_count(self):
        self.prepare(orders(20), m0002_fill=BACKGROUND)
        self.expect(0, self.local())

    def test_the_source_of_a_trigger_is_dropped_after_the_backfill(self):
        self.prepare(orders(20) + "ALTER TABLE orders ADD COLUMN id2 integer;")
        # By hand, so that only the catalog has it.
        self.sql(
            """CREATE FUNCTION sync() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n := NEW.price; RETURN NEW; END';
            CREATE TRIGGER sync BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION sync()"""
            if self.on_postgres
            else "CREATE TRIGGER sync AFTER UPDATE OF id2 ON orders BEGIN UPDATE orders SET n = NEW.price WHERE rowid = NEW.rowid; END"
        )
        drop = f"DROP TRIGGER sync{' ON orders' if self.on_postgres else ''}; ALTER TABLE orders DROP COLUMN price;"
        self.at.write(m0002_fill=TOUCH, m0003_drop=drop)
        self.expect(86, self.local("--timeout", "1ms"), "migration 0003 (it drops or changes trigger sync) waits for backfill 0002")
        self.expect(0, self.backfill("run"))
        self.expect(0, self.local(), "applied 0003")
        self.assertEqual(self.counts(), [1])

    def test_a_removed_file_is_run_only_on_request(self):
        for advice, counts in (("syzygy backfill cancel", [0]), ("syzygy backfill run", [1])):
            with self.subTest(advice):
                self.queue_count()
                Path(self.at.dir, "0002_fill.sql").unlink()
                self.expect(0, self.local(), "Its file is not in this directory", advice)
                self.follow_advice(self.expect(65, self.backfill("run", "--dir", self.at.dir), "skipped backfill 0002_fill"), advice)
                self.expect(0, self.backfill("run", "--dir", self.at.dir), "nothing to do")
                self.assertEqual(self.counts(), counts)

    def test_a_worker_does_not_run_the_statement_that_its_directory_has_corrected(self):
        self.queue_count()
        self.at.write(m0002_fill=BACKGROUND.replace("+ 1", "+ 10"))
        self.expect(65, self.backfill("run", "--dir", self.at.dir), "Its file differs from what was queued")
        self.expect(0, self.local())
        self.expect(0, self.backfill("run", "--dir", self.at.dir))
        self.assertEqual(self.counts(), [10])


class OnSqlite(OnPostgres):
    on_postgres = False


class FromTheCatalog(test_commands.BackfillTest):
    def test_every_kind_of_link_is_followed(self):
        self.prepare("SELECT 1;")
        self.sql(CATALOG)
        self.at.write(
            m0002_fill="-- syzygy:backfill background\nUPDATE orders SET number = DEFAULT WHERE step::text = 'open' AND customer IS NULL;"
        )
        self.expect(0, self.local())
        held = (
            "ALTER TYPE state RENAME VALUE 'open' TO 'new'",
            "DELETE FROM regions",
            "UPDATE rates SET factor = 2",
            "ALTER TABLE orders RENAME paid TO settled",
            "INSERT INTO other SELECT euros FROM orders_1",
            "ALTER SEQUENCE ids RESTART",
            "ALTER TABLE orders ADD language text",  # as in the plan hash of 0.8.0
        )
        free = ("UPDATE rates SET label = ''", "UPDATE \"Customers\" SET name = ''", "ALTER TABLE orders DROP fax", "DROP TABLE other")
        for statement in held + free:
            with self.subTest(statement):
                self.at.write(m0003_later=statement + ";")
                planned = self.expect(0, syzygy(*self.local_command("--plan")))
                self.assertEqual("backfill 0002" in planned.out, statement in held, planned.out)


if __name__ == "__main__":
    unittest.main()
