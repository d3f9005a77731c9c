"""Traffic from Django, SQLAlchemy and node-postgres is exported and verified, and each verdict is confirmed with the client itself.

Run by ctest (e2e_verify_clients), and on the newest PostgreSQL by ./dev check verify. $SYZYGY names the binary.
"""

import os
import signal
import subprocess
import unittest
from contextlib import closing, contextmanager
from pathlib import Path
from typing import NamedTuple

from tests.e2e.support.postgres import OWNER
from tests.e2e.support.processes import BOUND, ScratchDirectory
from tests.e2e.verify.django_client import DjangoClient
from tests.e2e.verify.node_client import NodeClient
from tests.e2e.verify.project import POST, PRE, VerifyCase
from tests.e2e.verify.sqlalchemy_client import SqlAlchemyClient

SHOP = Path(__file__).with_name("shop.sql").read_text()
CLIENTS = (DjangoClient, SqlAlchemyClient, NodeClient)
STALE_PLAN = "cached plan must not change result type"


class Change(NamedTuple):
    stage: str
    sql: str  # its last line is the cause
    rule: str
    query: str  # part of a statement that must be reported
    client: type
    operation: str
    error: str  # part of the error that the client gets


# fmt: off
BREAKING = {
    "drop column": Change(POST, "ALTER TABLE customers DROP COLUMN fax", "must-be-gone", 'INSERT INTO "customers"', DjangoClient, "new_customer", '"fax"'),
    "rename column": Change(POST, "ALTER TABLE orders RENAME COLUMN total TO amount", "must-be-gone", '"orders"."total"', DjangoClient, "totals", "orders.total does not exist"),
    "drop table": Change(POST, "DROP TABLE coupons", "must-be-gone", 'FROM "coupons"', DjangoClient, "coupons", '"coupons" does not exist'),
    "rename table": Change(POST, "ALTER TABLE notes RENAME TO remarks", "must-be-gone", "INTO notes", SqlAlchemyClient, "new_note", '"notes" does not exist'),
    "drop view": Change(POST, "DROP VIEW big_orders", "must-be-gone", "big_orders", SqlAlchemyClient, "big_orders", '"big_orders" does not exist'),
    "drop function": Change(POST, "DROP FUNCTION discount", "must-be-gone", "discount(", NodeClient, "discount", "does not exist"),
    "ambiguous column": Change(PRE, "ALTER TABLE orders ADD COLUMN name text", "broken-query", "SELECT name, total", NodeClient, "join", "is ambiguous"),
    "insert from star": Change(PRE, "ALTER TABLE orders ADD COLUMN gift boolean", "broken-query", "INTO archive", NodeClient, "archive", "more expressions than"),
    "ambiguous call": Change(PRE, "CREATE FUNCTION discount(price numeric, rate int DEFAULT 1) RETURNS numeric LANGUAGE sql AS 'SELECT price'", "broken-query", "discount(", NodeClient, "discount", "is not unique"),
    "integer to text": Change("", "ALTER TABLE orders ALTER COLUMN code TYPE text", "broken-query", '"orders"."code" = $1', DjangoClient, "by_code", "text = integer"),
    "column under star": Change(PRE, "ALTER TABLE coupons ADD COLUMN expires date", "result-type", "SELECT * FROM coupons", NodeClient, "coupon", STALE_PLAN),
    "longer varchar": Change(PRE, "ALTER TABLE customers ALTER COLUMN name TYPE varchar(40)", "result-type", "SELECT customers.name", SqlAlchemyClient, "names", STALE_PLAN),
    "conflict without index": Change(POST, "DROP INDEX customers_email", "must-be-gone", "ON CONFLICT (email)", SqlAlchemyClient, "upsert", "no unique or exclusion"),
    "revoked grant": Change(POST, "REVOKE SELECT ON coupons FROM app", "must-be-gone", 'FROM "coupons"', DjangoClient, "coupons", "permission denied"),
    "recreated view": Change(PRE, "DROP VIEW big_orders;\nCREATE VIEW big_orders AS SELECT id, customer_id FROM orders WHERE total > 200", "broken-query", "big_orders", SqlAlchemyClient, "big_orders", "permission denied"),
    "required column": Change("", "ALTER TABLE notes ADD COLUMN kind text NOT NULL", "broken-query", "INTO notes", SqlAlchemyClient, "new_note", "not-null constraint"),
    "drop default": Change(POST, "ALTER TABLE orders ALTER COLUMN state DROP DEFAULT", "must-be-gone", "INSERT INTO orders", SqlAlchemyClient, "new_order", "not-null constraint"),
}
# fmt: on
HARMLESS = (
    "ALTER TABLE customers ADD COLUMN phone text",
    "ALTER TABLE notes ADD COLUMN pinned boolean NOT NULL DEFAULT false",
    "ALTER TABLE notes DROP COLUMN unused",
    "ALTER TABLE orders ALTER COLUMN code TYPE bigint",
    "ALTER TABLE customers ALTER COLUMN name DROP NOT NULL",
    "ALTER TABLE orders ALTER COLUMN state SET DEFAULT 'open'",
    "ALTER TABLE orders ADD CONSTRAINT positive CHECK (total > 0) NOT VALID",
    "CREATE TABLE parcels (id bigint PRIMARY KEY, order_id integer REFERENCES orders)",
    "-- syzygy:no-transaction\nCREATE INDEX CONCURRENTLY orders_recent ON orders (customer_id, placed)",
    "DROP INDEX orders_customer",
    "DROP INDEX coupons_unused",
    "ALTER INDEX customers_email RENAME TO customers_email_key",
    "CREATE OR REPLACE VIEW big_orders AS SELECT id, customer_id, state FROM orders WHERE total > 100",
    "CREATE OR REPLACE FUNCTION discount(price numeric) RETURNS numeric LANGUAGE sql AS 'SELECT price * 0.8'",
)


class RealClientsTest(VerifyCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        directory = ScratchDirectory("workload")
        cls.addClassCleanup(directory.close)
        cls.sql("ALTER SYSTEM SET shared_preload_libraries = pg_stat_statements")
        cls.server.restart(signal.SIGINT)
        cls.sql(f"CREATE ROLE app LOGIN; GRANT pg_read_all_stats TO {OWNER}")
        cls.server.create_database("shop")
        cls.sql("CREATE EXTENSION pg_stat_statements", "shop")
        url = cls.server.url.removesuffix("postgres") + "shop"
        Path(directory.path, "0001_m.sql").write_text(SHOP + "\n")
        migrate = ["migrate", "--break-glass", "--reason", "test", "--target", "shop", "--database", url, "--dir", directory.path]
        subprocess.run([os.environ["SYZYGY"], *migrate], check=True, capture_output=True, timeout=BOUND)
        cls.sql("CREATE EXTENSION pg_stat_statements; SELECT pg_stat_statements_reset()")  # from another database
        cls.run_every_operation("shop")
        export = [os.environ["SYZYGY"], "workload", "export", "--database", url]
        cls.workload = Path(directory.path, "workload.json")
        cls.workload.write_bytes(subprocess.run(export, check=True, stdout=subprocess.PIPE, timeout=BOUND).stdout)

    @classmethod
    def run_every_operation(cls, database):
        for kind in CLIENTS:
            with closing(kind(cls.server.port, database)) as client:
                for operation in client.operations:
                    error = client.run(operation)
                    assert error is None, f"{kind.__name__} {operation}: {error}"

    @contextmanager
    def copy_of_shop(self):
        self.sql("CREATE DATABASE copy TEMPLATE shop")
        try:
            yield
        finally:
            self.sql("DROP DATABASE copy WITH (FORCE)")

    def test_at_least_99_percent_are_checked(self):
        self.migrations(SHOP)
        report = self.report("--workload", self.workload)
        self.assertGreater(report["statements"], 60)
        self.assertEqual(report["checked"] + report["unchecked"], report["statements"])
        self.assertGreaterEqual(report["checked"] / report["statements"], 0.99, report["uncheckedQueries"])
        self.assertEqual(report["assumptions"], [])

    def test_each_breaking_change_is_reported_and_breaks_its_client(self):
        for name, change in BREAKING.items():
            with self.subTest(name):
                text = f"{change.stage}COMMENT ON TABLE orders IS 'before';\n{change.sql};\n"
                self.migrations(SHOP, text + "COMMENT ON TABLE orders IS 'after';")
                findings = self.report("--workload", self.workload, code=int(change.rule == "broken-query"))["findings"]
                reported = [one for one in findings if one["rule"] == change.rule and change.query in one["query"]]
                self.assertTrue(reported, findings)
                self.assertEqual({(one["migration"], one["line"], one["role"]) for one in reported}, {("0002", text.count("\n"), "app")})
                self.assertGreater(reported[0]["calls"], 0)

                with self.copy_of_shop(), closing(change.client(self.server.port, "copy")) as client:
                    self.assertIsNone(client.run(change.operation))
                    self.sql("DELETE FROM notes; " + change.sql, "copy")
                    self.assertIn(change.error, client.run(change.operation) or "it succeeded")

    def test_a_dropped_index_is_reported_and_changes_the_plan(self):
        self.migrations(SHOP, "DROP INDEX coupons_unused;\nDROP INDEX orders_customer;")
        findings = self.report("--workload", self.workload)["findings"]
        self.assertEqual({(one["rule"], one["severity"], one["line"]) for one in findings}, {("lost-index", "warning", 2)})
        query = next(one["query"] for one in findings if one["query"].endswith('FROM "orders" WHERE "orders"."customer_id" = $1'))
        explain = "EXPLAIN " + query.replace("$1", "0")
        with self.copy_of_shop():
            self.sql(
                "INSERT INTO orders (customer_id, total) SELECT min(id), generate_series(1, 2000) FROM customers; ANALYZE orders", "copy"
            )
            self.assertIn("orders_customer", str(self.sql(explain, "copy")))
            self.sql("DROP INDEX orders_customer", "copy")
            self.assertIn("Seq Scan", str(self.sql(explain, "copy")))

    def test_harmless_changes_give_no_error_and_break_no_client(self):
        self.migrations(SHOP, *(f"{PRE}{change};" for change in HARMLESS))
        findings = self.report("--workload", self.workload)["findings"]
        # The wider integer matters only to a client that has prepared the query.
        self.assertEqual({(one["rule"], one["migration"]) for one in findings}, {("result-type", "0005")})
        with self.copy_of_shop():
            for change in HARMLESS:
                self.sql(change, "copy")
            self.run_every_operation("copy")


if __name__ == "__main__":
    unittest.main()
