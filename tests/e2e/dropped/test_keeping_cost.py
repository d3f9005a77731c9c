"""Keeping changed rows takes a bounded time for locks, and bounded memory for large values."""

import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ..support.processes import wait_until
from .case import FAILED, POST, USERS
from .test_keeping_changes import KEPT, WIPE, ChangesTest

LARGE = "repeat('0123456789', 2000000)"  # 20 MB, which the server compresses to a hundredth
FILES = f"""CREATE TABLE files (id int PRIMARY KEY, name text, bytes bytea, words text, document jsonb, lines text[]);
INSERT INTO files (id, name) SELECT i, 'file' FROM generate_series(1, 5) i;
UPDATE files SET bytes = convert_to({LARGE}, 'UTF8') WHERE id = 1;
UPDATE files SET words = {LARGE} WHERE id = 2;
UPDATE files SET document = to_jsonb({LARGE}) WHERE id = 3;
UPDATE files SET lines = ARRAY[{LARGE}] WHERE id = 4;
"""
OVERSIZED = "a row exceeded the fixed limit of 3 MB for one row"
PAUSE = "SET LOCAL lock_timeout = 0; SELECT pg_advisory_xact_lock(7);"
SHOPS = "CREATE TABLE shops (id int PRIMARY KEY);" + "".join(
    f"CREATE TABLE t{number} (shop int REFERENCES shops ON DELETE CASCADE);" for number in range(3)
)
WRITERS = "LOCK shops, t0, t1, t2 IN ROW EXCLUSIVE MODE"
CASCADE = "DELETE FROM shops WHERE id < 0;"


class Cost(ChangesTest):
    def migrate_and_pause(self, text, during_pause, *flags, said=()):
        """Calls the function with the step's process ID, once all of its statements have run."""
        waiting = "SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND objid = 7 AND NOT granted"
        with self.postgres.connect(self.database, self.owner) as holder, ThreadPoolExecutor() as pool:
            with holder.transaction():
                holder.execute("SELECT pg_advisory_xact_lock(7)")
                run = pool.submit(self.migrate, POST + text + PAUSE, *flags, said=said)
                ((pid,),) = wait_until("the step pauses", lambda: self.sql(waiting) or (run.done() and run.result()))
                result = during_pause(pid)
            return result, run.result()

    def test_deleting_20_mb_values_needs_at_most_100_mb(self):
        def peak_megabytes(pid):
            return int(re.search(r"VmHWM:\s*(\d+) kB", Path(f"/proc/{pid}/status").read_text())[1]) / 1000

        self.migrate(FILES)
        # After DDL, the first row takes another path through the trigger.
        for text in (
            "DELETE FROM files WHERE id = 3;",
            "ALTER TABLE files ADD size int; DELETE FROM files WHERE id = 4;",
            "DELETE FROM files;",
        ):
            peak, _ = self.migrate_and_pause(text, peak_megabytes, said=[OVERSIZED])
            self.assertLessEqual(peak, 100, text)
        self.assertEqual((self.cells(1), self.gaps()), ([("5", None)], [("files", OVERSIZED)] * 3))

    def test_only_a_change_of_a_large_value_is_a_gap(self):
        self.migrate(FILES.replace("2000000", "400000") + "CREATE TABLE keyless AS SELECT name, words FROM files;")
        harmless = """UPDATE files SET name = 'new'; UPDATE keyless SET name = name; INSERT INTO keyless TABLE keyless;
            INSERT INTO files (id, words) SELECT 6, words FROM files WHERE id = 2; UPDATE files SET words = repeat('x', 3000000) WHERE id = 5;"""
        self.migrate(POST + harmless, "--keep-changed", "require", said=["kept 6 changed rows of files"])
        for text in "UPDATE files SET document = NULL;", "UPDATE files SET name = words;", "UPDATE keyless SET name = 'new';":
            self.migrate(POST + text, "--keep-changed", "require", code=FAILED, said=[OVERSIZED])

    def test_a_full_log_converts_no_more_rows(self):
        self.migrate("CREATE TABLE spans AS SELECT i AS id, i * interval '1 s' AS span FROM generate_series(1, 2000) i;")
        self.admin(f"ALTER DATABASE {self.database} SET track_functions = pl")
        # A sequence outlasts the rollback.
        self.sql("CREATE SEQUENCE converted")
        calls = "SELECT setval('converted', calls) FROM pg_stat_xact_user_functions WHERE funcname ~ '^changes_.*_text$';"
        self.migrate(POST + "DELETE FROM spans;" + calls, "--keep-dropped-limit", "8kB", code=FAILED, said=["reached its size limit"])
        ((converted,),) = self.sql("SELECT last_value FROM converted")
        self.assertTrue(1 < converted < 500, converted)

    def long_waits(self, ended):
        """The tables that were waited for beyond a lock timeout, as only the deadline allows."""
        return re.findall(r"waiting for a lock on (\w+)", ended.err)

    def test_busy_tables_share_one_deadline_and_a_free_one_is_kept(self):
        self.migrate(SHOPS + USERS)
        with self.postgres.connect(self.database, self.owner) as writer, writer.transaction():
            writer.execute(WRITERS)
            ended = self.migrate(POST + CASCADE + WIPE, "--lock-timeout", "600ms", "--lock-patience", "3s", said=[KEPT])
        self.assertEqual(set(self.long_waits(ended)), {"shops"})

    def test_removals_share_one_deadline(self):
        self.migrate(SHOPS + USERS)
        flags = ("--lock-timeout", "600ms", "--lock-patience", "2s")
        with self.postgres.connect(self.database, self.owner) as writer, writer.transaction():
            _, ended = self.migrate_and_pause(CASCADE + WIPE, lambda _: writer.execute(WRITERS), *flags, said=["could not remove"])
        self.assertEqual((set(self.long_waits(ended)), self.triggers()), ({"shops"}, ["A"] * 4))
        self.assertEqual(ended.err.count(KEPT), 1)
        self.ends(0, self.run_cli("migrate", "--local"))
        self.assert_closed()
