import os
import unittest

from syzygy_client.analysis.sql.statements import statements
from syzygy_client.analysis.sql.table_locks import (
    ACCESS_EXCLUSIVE,
    EXCLUSIVE,
    SHARE,
    SHARE_ROW_EXCLUSIVE,
    Approach,
    LockRequest,
    TableLock,
    strongest_first,
    table_locks,
)

ORDERS = TableLock("orders", ACCESS_EXCLUSIVE)
LOCKS = {
    "ALTER TABLE orders ADD COLUMN note text DEFAULT 'DROP TABLE x; REFERENCES y'": [ORDERS],
    'alter table if exists only "My Shop"."a""b" rename to c': [TableLock('"My Shop"."a""b"', ACCESS_EXCLUSIVE)],
    "ALTER TABLE orders ADD buyer int REFERENCES people(id)": [ORDERS, TableLock("people", SHARE_ROW_EXCLUSIVE)],
    "ALTER TABLE orders ADD CONSTRAINT k FOREIGN KEY (a) REFERENCES people (id)": [
        TableLock("orders", SHARE_ROW_EXCLUSIVE),
        TableLock("people", SHARE_ROW_EXCLUSIVE),
    ],
    'SET CONSTRAINTS "K" IMMEDIATE; ALTER TABLE orders DROP CONSTRAINT "K"': [
        ORDERS,
        TableLock("orders", ACCESS_EXCLUSIVE, "constraint", "K"),
    ],
    "ALTER TABLE orders DROP COLUMN Buyer CASCADE": [ORDERS, TableLock("orders", ACCESS_EXCLUSIVE, "column", "buyer")],
    "ALTER TABLE orders ALTER COLUMN id TYPE bigint": [ORDERS, TableLock("orders", ACCESS_EXCLUSIVE, "column", "id")],
    "ALTER TABLE orders ALTER COLUMN id DROP DEFAULT": [ORDERS],
    "ALTER TABLE orders ATTACH PARTITION old DEFAULT": [TableLock("old", ACCESS_EXCLUSIVE)],
    "CREATE TABLE lines (a int REFERENCES orders)": [TableLock("orders", SHARE_ROW_EXCLUSIVE)],
    "CREATE UNIQUE INDEX IF NOT EXISTS i ON orders (a)": [TableLock("orders", SHARE)],
    "CREATE INDEX ON orders (a)": [TableLock("orders", SHARE)],
    "CREATE TRIGGER t BEFORE UPDATE OF a ON orders EXECUTE FUNCTION f()": [TableLock("orders", SHARE_ROW_EXCLUSIVE)],
    "DROP TRIGGER IF EXISTS t ON orders": [ORDERS],
    'DROP INDEX IF EXISTS "i"': [TableLock('"i"', ACCESS_EXCLUSIVE)],
    "DROP TABLE a, b CASCADE": [TableLock("a", ACCESS_EXCLUSIVE, "all"), TableLock("b", ACCESS_EXCLUSIVE, "all")],
    "LOCK orders": [ORDERS],
    "lock table orders in exclusive mode": [TableLock("orders", EXCLUSIVE)],
    "LOCK orders IN ROW EXCLUSIVE MODE": [],
    "ALTER TABLE orders VALIDATE CONSTRAINT k": [],
    "ALTER TABLE orders VALIDATE CONSTRAINT k, VALIDATE CONSTRAINT l, ALTER a SET (n_distinct = 1, n_distinct_inherited = 1)": [],
    "ALTER TABLE orders DISABLE TRIGGER t, ADD note text": [ORDERS],
    "ALTER TABLE orders DETACH PARTITION old CONCURRENTLY": [],
    "CREATE INDEX CONCURRENTLY ON orders (a)": [],
    "DROP INDEX CONCURRENTLY IF EXISTS i": [],
    "UPDATE orders SET a = 1 -- ALTER TABLE orders": [],
}


class TableLocksTest(unittest.TestCase):
    def test_the_locks_of_statements(self) -> None:
        for sql, locks in LOCKS.items():
            self.assertEqual(list(table_locks(statements(sql))), locks, sql)

    def test_the_locks_in_a_block(self) -> None:
        for sql in (
            "DO $$ BEGIN IF true THEN alter table orders add a int; END IF; END $$",
            "do language plpgsql $x$ declare n int; begin for n in 1..2 loop lock orders; end loop; end $x$",
            "DO 'BEGIN IF a = ''b;'' THEN NULL; ELSE LOCK orders; END IF; END'",
            "DO $$ BEGIN EXECUTE 'ALTER TABLE orders ADD a text DEFAULT ''x'''; RAISE NOTICE 'DROP TABLE a'; END $$",
        ):
            request = LockRequest.of(sql, statements(sql))
            self.assertEqual((list(request.certain), request.possible, list(request.leading)), ([], [ORDERS], []), sql)

    def test_the_statements_before_the_first_lock_are_told_apart(self) -> None:
        sql = "UPDATE a SET b = ';'; -- ;\nLOCK orders; LOCK people"
        request = LockRequest.of(sql, statements(sql))
        self.assertEqual((sql[request.start :], request.leading), ("-- ;\nLOCK orders; LOCK people", (ORDERS,)))

    def test_the_statements_that_only_a_vacuum_can_delay(self) -> None:
        for sql in (
            "ALTER TABLE orders VALIDATE CONSTRAINT k",
            "CREATE INDEX CONCURRENTLY ON orders (a)",
            "REINDEX TABLE CONCURRENTLY orders",
        ):
            self.assertEqual([lock.table for lock in LockRequest.of(sql, statements(sql)).weak], ["orders"], sql)

    def test_no_lock_is_upgraded(self) -> None:
        weaker, other = TableLock('"orders"', SHARE), TableLock("people", SHARE)
        self.assertEqual(strongest_first([], [other, weaker, ORDERS]), [ORDERS])
        self.assertEqual(strongest_first([other, weaker], [ORDERS]), [other, ORDERS])
        self.assertEqual(strongest_first([], [ORDERS, weaker, other]), [])

    def test_the_vectors_that_postgresql_confirms(self):
        with open(os.path.join(os.path.dirname(__file__), "effects_vectors.txt"), encoding="utf-8") as file:
            lines = [line.strip() for line in file if " =>" in line]
        self.assertGreater(len(lines), 30)
        strength = [SHARE, SHARE_ROW_EXCLUSIVE, EXCLUSIVE, ACCESS_EXCLUSIVE].index
        for line in lines:
            sql = line.partition(" =>")[0]
            locks = sorted(table_locks(statements(sql)), key=lambda lock: strength(lock.mode))
            strongest = {lock.table.strip('"'): lock.mode for lock in locks}
            self.assertEqual(sql + " =>" + "".join(f" {name}: {mode};" for name, mode in sorted(strongest.items())), line)

    def test_the_decision_vectors(self) -> None:
        with open(os.path.join(os.path.dirname(__file__), "lock_vectors.txt")) as file:
            lines = [(number, line.split()) for number, line in enumerate(file, 1) if line.strip() and line[0] != "#"]
        self.assertTrue(lines)
        for number, (verb, *words) in lines:
            if verb == "timeout":
                approach = Approach(int(words[0]))
            elif verb == "refused":
                approach.refused()
            else:
                wait = approach.look(int(words[0]), words[1:-3])
                decision = f"pause {approach.pause()}" if wait is None else f"wait {wait}"
                self.assertEqual(decision, " ".join(words[-2:]), f"line {number}")
