"""A failed or interrupted file of `syzygy split` leaves the application able to write, and can be rerun without `resolve`."""

import re
import signal

from ..support.postgres import SUPERUSER
from ..support.split import ITEMS, ROWS, SET_NOT_NULL, STEP_FAILED, SplitFilesTest

CHECK = "CREATE TABLE other (id int);\nALTER TABLE items ADD CONSTRAINT counted CHECK (qty IS NOT NULL);\n"
WITH_NULL = ITEMS + ROWS + "INSERT INTO items VALUES (3, NULL, 'c');\n"
UPDATE_VIOLATING_ROW = "UPDATE items SET code = 'x' WHERE id = 3"
# VALIDATE CONSTRAINT waits while the test holds advisory lock 24.
PAUSE_VALIDATION = """
CREATE FUNCTION pause() RETURNS event_trigger LANGUAGE plpgsql AS $$
BEGIN
  IF current_query() LIKE '%ALTER TABLE % VALIDATE %' THEN PERFORM pg_advisory_xact_lock_shared(24); END IF;
END $$;
CREATE EVENT TRIGGER pause ON ddl_command_start EXECUTE FUNCTION pause();
SELECT pg_advisory_lock(24);
"""
SEATS = "CREATE TABLE seats (id int) WITH (fillfactor = 10); INSERT INTO seats SELECT generate_series(1, 9000);"
TICKET = "ALTER TABLE seats ADD COLUMN ticket uuid DEFAULT gen_random_uuid();\n"


class ValidationTest(SplitFilesTest):
    def fix_and_finish(self) -> None:
        self.execute("UPDATE items SET qty = 0 WHERE qty IS NULL")
        self.migrate()
        self.assert_no_helpers()

    def interrupt_validation(self, how: int) -> str:
        self.split(SET_NOT_NULL, base=WITH_NULL)
        with self.postgres.connect(self.database, SUPERUSER) as holder:
            holder.execute(PAUSE_VALIDATION)
            applier = self.start_migrate()
            self.wait_for_blocked_statement("VALIDATE")
            applier.stop(how)
        return applier.output()

    def test_failed_set_not_null(self) -> None:
        self.split(SET_NOT_NULL, base=WITH_NULL)
        self.assertIn("qty", self.migrate(code=STEP_FAILED))
        self.assertEqual(self.checks(), [])
        self.execute(UPDATE_VIOLATING_ROW)
        self.fix_and_finish()
        self.assertIn("qty integer NOT NULL", self.columns())

    def test_failed_check(self) -> None:
        self.split(CHECK, base=WITH_NULL)
        self.assertIn("counted", self.migrate(code=STEP_FAILED))
        self.assertEqual(self.checks(), [])
        self.execute(UPDATE_VIOLATING_ROW)
        self.fix_and_finish()
        self.assertEqual(self.column("SELECT convalidated FROM pg_constraint WHERE conname = 'counted'"), [True])

    def test_failed_set_not_null_under_psql(self) -> None:
        self.split(SET_NOT_NULL, base=WITH_NULL)
        self.assertIn("ERROR", self.psql(*self.files()))
        self.assertEqual(self.checks(), [])
        self.execute(UPDATE_VIOLATING_ROW + "; UPDATE items SET qty = 0")
        self.assertEqual(self.psql(*self.files()), "")
        self.assertIn("qty integer NOT NULL", self.columns())

    def test_statement_timeout_under_psql(self) -> None:
        slow = "CREATE FUNCTION slow(int) RETURNS boolean LANGUAGE sql AS 'SELECT pg_sleep(30) IS NOT NULL';"
        self.split("CREATE TABLE other (id int);\nALTER TABLE items ADD CONSTRAINT counted CHECK (slow(qty));\n", base=WITH_NULL + slow)
        self.execute(f"ALTER DATABASE {self.database} SET statement_timeout = '2s'")
        self.assertIn("statement timeout", self.psql(*self.files()))
        self.execute(f"ALTER DATABASE {self.database} RESET statement_timeout")
        self.assertEqual(self.checks(), [])

    def test_applier_killed_during_validation(self) -> None:
        self.interrupt_validation(signal.SIGKILL)
        self.assertEqual(self.checks(), ["syzygy_items_qty_not_null"])
        self.migrate(code=STEP_FAILED)
        self.assertEqual(self.checks(), [])
        self.fix_and_finish()
        self.assertIn("qty integer NOT NULL", self.columns())

    def test_applier_terminated_during_validation(self) -> None:
        output = self.interrupt_validation(signal.SIGTERM)
        if self.checks():
            self.execute(self.printed(output, "ALTER TABLE items DROP CONSTRAINT "))
        self.execute(UPDATE_VIOLATING_ROW)
        self.fix_and_finish()


class BackfillTest(SplitFilesTest):
    def assert_resumes(self) -> None:
        self.migrate("--to", "0002")
        self.execute("ALTER TABLE seats ADD CONSTRAINT obstacle CHECK (id <> 8000 OR ticket IS NULL)")
        self.migrate(code=STEP_FAILED)
        first = self.column("SELECT ticket FROM seats WHERE id = 1")
        self.assertNotEqual(first, [None])
        self.execute("ALTER TABLE seats DROP CONSTRAINT obstacle")
        self.migrate()
        self.assertEqual(self.column("SELECT count(ticket) FROM seats"), [9000])
        self.assertEqual(self.column("SELECT ticket FROM seats WHERE id = 1"), first)

    def test_backfill_with_a_comment(self) -> None:
        self.split(TICKET, base=SEATS)
        backfill = self.files()[1]
        backfill.write_text(backfill.read_text().replace("\nBEGIN\n", "\nBEGIN  -- reviewed\n"))
        self.assert_resumes()

    def test_reformatted_backfill(self) -> None:
        self.split(TICKET, base=SEATS)
        backfill = self.files()[1]
        head, body, tail = backfill.read_text().split("$syzygy$")
        backfill.write_text(head + "$$ " + " ".join(re.sub("--.*", "", body).lower().split()) + " $$" + tail)
        self.assert_resumes()

    def test_backfill_after_a_setting(self) -> None:
        self.split("SET lock_timeout = '5s';\n" + TICKET, base=SEATS)
        self.assert_resumes()
