"""Which SQL ends the transaction that it runs in."""

import unittest

from syzygy_client.analysis.sql.statements import ends_transaction


class StatementsTest(unittest.TestCase):
    def test_what_ends_a_transaction(self) -> None:
        for sql in ("commit", "BEGIN; SELECT 1;\nEND;", "-- it's time\nCOMMIT WORK;", "SELECT '--'; ROLLBACK", 'SELECT 1 "it\'s"; COMMIT'):
            self.assertTrue(ends_transaction(sql), sql)

    def test_what_only_looks_like_it(self) -> None:
        for sql in (
            "SELECT '; COMMIT;', E'\\'; COMMIT;' AS \";COMMIT;\" /* ; COMMIT; */",
            "DO $x$ BEGIN PERFORM 1; END; $x$",
            "CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT 1; END;",
            "CREATE TEMP TABLE t () ON COMMIT DROP",
            "ROLLBACK TO SAVEPOINT s",
        ):
            self.assertFalse(ends_transaction(sql), sql)
