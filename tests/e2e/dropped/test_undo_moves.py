"""`dropped restore MIGRATION` after a migration has moved values: it refuses where it sees that, and otherwise keeps what it overwrites."""

import json
import os
import re
import signal
import time
from contextlib import contextmanager

from ..support.processes import Process, wait_until
from .case import POST, REFUSED
from .undo import AS_RELEASED, DAY, HOUR, RETENTION, UndoTest

GUESTS = 300  # more than one chunk of a batch
TABLES = f"""DROP TABLE IF EXISTS guests, badges, cards, changed_rows;
CREATE TABLE guests (id int PRIMARY KEY, prefs jsonb, phone text, n int DEFAULT 1);
CREATE TABLE badges (guest int PRIMARY KEY REFERENCES guests, phone text, is_known boolean);
CREATE TABLE cards (id int PRIMARY KEY, tel text);
INSERT INTO guests SELECT i, jsonb_build_object('tel', 'tel ' || i, 'lang', 'en') FROM generate_series(1, {GUESTS}) i;
INSERT INTO badges SELECT id FROM guests; INSERT INTO cards SELECT id, 'card ' || id FROM guests;"""
COPY = "UPDATE badges SET phone = prefs ->> 'tel' FROM guests WHERE id = guest;"
CLEAR = "UPDATE guests SET prefs = prefs - 'tel' WHERE prefs ? 'tel';"
IN_ROW = "UPDATE guests SET phone = prefs ->> 'tel', prefs = prefs - 'tel' WHERE phone IS NULL;"
FROM_CARDS = "UPDATE guests SET phone = tel FROM cards WHERE cards.id = guests.id;"
WRITE = """UPDATE guests SET prefs = prefs || '{"lang": "de"}' WHERE id <= 3;"""
REUSE = "INSERT INTO cards VALUES (1), (2), (3);"
TWINS = f"UPDATE guests SET phone = 'twin ' || id WHERE id > {GUESTS // 2};"
FROM_TWINS = f"UPDATE guests SET phone = twin.phone FROM guests twin WHERE twin.id = guests.id + {GUESTS // 2};"
LAST_THREE = f"id > {GUESTS - 3}"
WARNING = "moved values may now exist only in the copy"

# Each has a preparation, the migration, the application's write, and the source that this keeps from returning in three rows.
MOVES = {
    "to another table": ("", COPY + CLEAR, WRITE, "guests.prefs"),
    "as a condition": (
        "",
        "UPDATE badges SET is_known = true FROM guests WHERE id = guest AND prefs ? 'tel';" + CLEAR,
        WRITE,
        "guests.prefs",
    ),
    "from deleted rows": ("", FROM_CARDS + "DELETE FROM cards;", REUSE, "cards"),
    "after a decimal number": (
        "ALTER TABLE badges ADD score numeric DEFAULT 0.5;",
        "UPDATE badges SET is_known = true, score = 0.5 WHERE guest IN (SELECT id FROM guests WHERE prefs ? 'tel');" + CLEAR,
        WRITE,
        "guests.prefs",
    ),
    "in one statement": (
        "",
        "WITH gone AS (DELETE FROM cards RETURNING *) UPDATE guests SET phone = tel FROM gone WHERE gone.id = guests.id;",
        REUSE,
        "cards",
    ),
    "after its source was cleared": (
        "",
        "CREATE TEMP TABLE staged AS TABLE guests;" + CLEAR + COPY.replace("guests", "staged"),
        WRITE,
        "guests.prefs",
    ),
    "in a whole row": ("", "UPDATE badges SET phone = to_jsonb(g) FROM guests g WHERE id = guest;" + CLEAR, WRITE, "guests.prefs"),
    "from a partition": (
        "CREATE TABLE notes (id int, tel text) PARTITION BY LIST (id); CREATE TABLE rest (tel text, id int PRIMARY KEY);"
        "ALTER TABLE notes ATTACH PARTITION rest DEFAULT; INSERT INTO notes TABLE cards;",
        FROM_CARDS.replace("cards", "rest") + "UPDATE rest SET tel = NULL WHERE id > 0;",
        "UPDATE notes SET tel = 'later' WHERE id <= 3",
        "notes.tel",
    ),
    "between rows": (
        TWINS,
        FROM_TWINS + f"UPDATE guests SET phone = NULL WHERE id > {GUESTS // 2};",
        f"UPDATE guests SET phone = 'later' WHERE {LAST_THREE}",
        "guests.phone",
    ),
    "from a deleted duplicate": (
        TWINS + "DELETE FROM badges;",
        FROM_TWINS + f"DELETE FROM guests WHERE id > {GUESTS // 2};",
        f"INSERT INTO guests SELECT id FROM cards WHERE {LAST_THREE}",
        "guests",
    ),
}
# The write keeps rows from returning, also with --partial, but no value has come from them.
OTHER_CHANGES = {
    "two tables": (CLEAR + "UPDATE cards SET tel = upper(tel) WHERE id > 0;", WRITE),
    "two columns of a row": ("UPDATE guests SET n = n * id, prefs = prefs - 'tel' WHERE id > 0;", WRITE),
    "an unchanged source": (COPY + "UPDATE guests SET n = 2 WHERE id > 0;", "UPDATE guests SET n = 3 WHERE id <= 3"),
    "a count after a delete": ("DELETE FROM cards WHERE id <= 3; UPDATE guests SET n = (SELECT count(*) FROM cards) WHERE id > 0;", REUSE),
    "other rows of the table": ("UPDATE cards SET tel = upper(tel) WHERE id > 3; DELETE FROM cards WHERE id <= 3;", REUSE),
    "a subquery that selects rows": (
        IN_ROW.replace("phone IS NULL", "id IN (SELECT id FROM guests)"),
        "UPDATE guests SET phone = id WHERE id <= 3",
    ),
    "a foreign key": (
        "UPDATE badges SET guest = g.id + 3 FROM guests g WHERE g.id = guest AND guest <= 3; DELETE FROM guests WHERE id <= 3;",
        "INSERT INTO guests VALUES (1)",
        "DELETE FROM badges WHERE guest > 3;",
    ),
}


class MovesTest(UndoTest):
    def contents(self):
        return [self.rows(table) for table in ("guests", "badges", "cards")]

    def numbers(self):
        return len(set(re.findall(r"tel \d+", str(self.contents()))))

    def assert_refused(self, name, *flags, said):
        before, expiries = self.contents(), self.expiries()
        ended = self.restore(name, *flags, code=REFUSED, said=["restored nothing", "--as changed_rows", "--overwrite", *said])
        self.assertEqual((self.contents(), self.expiries()), (before, expiries))
        self.assertNotIn("restoring", self.states())
        return ended

    def expiries(self):
        return [copy["expires_at_ms"] / 1000 for copy in self.copies()]

    def assert_retention_restarted(self):
        self.assertAlmostEqual(self.expiries()[0], time.time() + RETENTION, delta=HOUR)

    def change_anew(self, preparation, migration):
        """Returns the ID of the migration, which runs on fresh tables."""
        if not self.applied:
            self.configure()
            self.migrate(TABLES)
        self.sql(TABLES + preparation)
        self.migrate(POST + migration)
        return f"{self.applied:04}"

    def restore_some_rows_of(self, table):
        """Kills a restore after its first batch. A batch is limited by time, so a slow constraint stands for a large table."""
        before = self.rows(table)
        self.sql(f"ALTER TABLE {table} ADD CONSTRAINT slow CHECK (pg_sleep(0.001) IS NOT NULL) NOT VALID")
        self.restore("0002", code=-signal.SIGKILL, SYZYGY_KILL_AT="restore.advanced")
        self.sql(f"ALTER TABLE {table} DROP CONSTRAINT slow")
        self.assertIn(sum(row not in before for row in self.rows(table)), range(1, GUESTS))

    @contextmanager
    def frozen_restore(self, point, *flags):
        """Yields the process, which has ended after the block."""
        environment = {**os.environ, **self.app.env, "SYZYGY_KILL_AT": point, "SYZYGY_KILL_WITH": "STOP"}
        process = Process([os.environ["SYZYGY"], "dropped", "restore", "0002", *flags], self.app.site.path("restore.log"), env=environment)
        self.addCleanup(process.stop, signal.SIGKILL)
        wait_until("the restore stops", lambda: os.waitid(os.P_PID, process.popen.pid, os.WSTOPPED | os.WEXITED | os.WNOHANG | os.WNOWAIT))
        yield process
        process.popen.send_signal(signal.SIGCONT)
        process.wait()


class Refusals(MovesTest):
    def test_each_shape_of_move(self):
        for shape, (preparation, migration, write, source) in MOVES.items():
            with self.subTest(shape):
                name = self.change_anew(preparation, migration)
                self.sql(write)
                self.assert_refused(name, said=[f"come from {source}, whose old values cannot return in 3 rows"])

    def test_other_changes_are_restored(self):
        for shape, (migration, write, *preparation) in OTHER_CHANGES.items():
            with self.subTest(shape):
                name = self.change_anew("".join(preparation), migration)
                self.sql(write)
                self.assertIn(WARNING, self.restore(name, "--partial").out.splitlines()[-1])

    def test_a_move_whose_source_returns_is_undone(self):
        self.release(TABLES, COPY + CLEAR)
        self.assertNotIn(WARNING, self.restore("0002", said=[f"overwrote {2 * GUESTS} values"]).out)
        self.assertEqual((self.numbers(), self.sql("SELECT count(phone) FROM badges")), (GUESTS, [(0,)]))

    def test_the_advice_of_a_refusal_works(self):
        self.release(TABLES, COPY + CLEAR)
        self.sql(WRITE)
        forecast = json.loads(self.restore("0002", "--dry-run", "--output", "json").out)
        self.assertEqual((forecast["refused"], forecast["restored"]), (True, 0))
        self.age_copies(DAY)
        self.take_advice(self.assert_refused("0002", said=["The values of badges.phone"]), "syzygy dropped restore")
        self.assertEqual(self.numbers(), GUESTS - 3)
        self.assertEqual(self.sql("SELECT count(new_values ->> 'phone') FROM changed_rows"), [(GUESTS,)])
        self.assert_retention_restarted()
        self.restore("0002")

    def test_a_move_within_a_row_is_refused_only_with_partial(self):
        self.release(TABLES, IN_ROW)
        self.sql(WRITE)
        self.assert_refused("0002", "--partial", said=["guests.prefs, whose old values cannot return in 3 rows"])
        ended = self.restore("0002", said=[f"restored {GUESTS - 3} of {GUESTS}", "--partial would erase"])
        self.assertNotIn("0002 --partial", ended.out)
        self.assertEqual(self.numbers(), GUESTS)
        self.restore("0002", "--partial", "--overwrite", said=["overwrote 3 values", WARNING])

    def test_partial_returns_a_source_if_another_column_was_written(self):
        self.release(TABLES, COPY + "UPDATE guests SET prefs = prefs - 'tel', n = 2 WHERE id > 0;")
        self.sql("UPDATE guests SET n = 3 WHERE id <= 3")
        refused = self.assert_refused("0002", said=["cannot return in 3 rows without --partial"])
        self.sql(f"UPDATE guests SET prefs = NULL WHERE id = {GUESTS}")
        self.assertNotIn("--partial", self.assert_refused("0002", said=["cannot return in 4 rows"]).out)
        self.assert_refused("0002", "--partial", said=["cannot return in 1 row."])
        self.sql(f"""UPDATE guests SET prefs = '{{"lang": "en"}}' WHERE id = {GUESTS}""")
        self.take_advice(refused, "syzygy dropped restore 0002 --partial")
        self.assertEqual((self.numbers(), self.sql("SELECT count(phone) FROM badges")), (GUESTS, [(0,)]))

    def test_a_source_that_a_later_migration_has_cleared(self):
        self.release(TABLES, COPY)
        self.migrate(POST + CLEAR)
        self.sql(WRITE)
        refused = self.assert_refused("0002", said=[f"migration 0003 has since changed or deleted {GUESTS} rows"])
        self.take_advice(refused, "syzygy dropped restore changes_")
        self.assert_refused("0002", said=["3 rows that its restore has not returned"])
        self.sql("""UPDATE guests SET prefs = '{"lang": "en"}' WHERE id <= 3""")
        self.restore("0003")
        self.restore("0002")
        self.assertEqual(self.numbers(), GUESTS)

    def test_a_later_migration_counts_only_in_the_rows_of_a_move_within_rows(self):
        self.release(TABLES, "UPDATE guests SET phone = prefs ->> 'tel' WHERE id <= 3;")
        self.migrate(POST + "UPDATE guests SET prefs = NULL WHERE id > 3;")
        self.assertEqual(self.outcomes("--dry-run"), {"guests restored": 3})
        self.migrate(POST + "UPDATE guests SET prefs = NULL WHERE id = 3;")
        self.assert_refused("0002", said=["migration 0004 has since changed or deleted 1 row"])

    def test_a_table_that_was_restored_in_part(self):
        clerks = "CREATE TABLE clerks AS SELECT id FROM cards; ALTER TABLE clerks ADD PRIMARY KEY (id); ALTER TABLE cards ADD FOREIGN KEY (id) REFERENCES clerks;"
        self.release(TABLES + clerks, FROM_CARDS)
        self.migrate(POST + "DROP TABLE cards;")
        self.sql("DELETE FROM clerks WHERE id <= 3")
        self.restore("cards")
        self.assert_refused("0002", said=["cards, which was restored only in part", "values of 3 rows"])
        self.sql("INSERT INTO clerks VALUES (1), (2), (3);" + REUSE)
        self.restore("0002")

    def test_a_column_that_was_restored_in_part(self):
        self.release(TABLES, FROM_CARDS)
        self.migrate(POST + "ALTER TABLE cards DROP tel;")
        self.sql("ALTER TABLE cards ADD tel text; UPDATE cards SET tel = 'later' WHERE id <= 3")
        self.restore("cards.tel", "--into-existing")
        self.assert_refused("0002", said=["cards.tel, which was restored only in part", "values of 3 rows"])

    def test_the_reads_of_an_earlier_version(self):
        for migration, flags in ((COPY + CLEAR, []), (IN_ROW, ["--partial"])):
            name = self.change_anew("", migration)
            self.admin(AS_RELEASED)
            self.sql(WRITE)
            self.assert_refused(name, *flags, said=["guests.prefs"])


class Surprises(MovesTest):
    """What no forecast sees."""

    def test_a_source_that_the_server_rejects(self):
        self.release(TABLES, COPY + CLEAR)
        self.sql("ALTER TABLE guests ADD CONSTRAINT later CHECK (id > 3 OR NOT prefs ? 'tel')")
        expected = {"guests restored": GUESTS - 3, "guests rejected constraint later": 3, "badges source_missing": GUESTS}
        self.assertEqual(self.outcomes(code=REFUSED), expected)
        self.assertEqual(self.numbers(), GUESTS)
        self.sql("ALTER TABLE guests DROP CONSTRAINT later")
        self.assertEqual(self.outcomes(), {"guests restored": 3, "badges restored": GUESTS})

    def test_a_write_after_the_forecast(self):
        self.release(TABLES, COPY + "UPDATE guests SET prefs = prefs - 'tel', n = 2 WHERE id > 0;")
        with self.frozen_restore("restore.planned", "--partial") as restore:
            self.sql(WRITE)
        self.assertEqual(restore.wait(), REFUSED, restore.output())
        self.assertIn(WARNING, restore.output().splitlines()[-1])
        self.assert_refused("0002", said=["cannot return in 3 rows"])  # although those rows have returned in part
        self.assertEqual(self.numbers(), GUESTS)

    def test_a_write_within_a_row_after_the_forecast(self):
        self.release(TABLES, IN_ROW)
        with self.frozen_restore("restore.planned", "--partial") as restore:
            self.sql(WRITE)
        self.assertEqual((restore.wait(), self.numbers()), (REFUSED, GUESTS), restore.output())

    def test_a_write_after_a_kill(self):
        self.release(TABLES, COPY + CLEAR)
        self.restore_some_rows_of("guests")
        self.assertEqual(self.sql("SELECT count(phone) FROM badges"), [(GUESTS,)])
        self.sql("UPDATE guests SET prefs = '{}' WHERE NOT prefs ? 'tel'")
        self.age_copies(DAY)
        self.restore("0002", code=REFUSED, said=["guests.prefs"])
        self.assertEqual(self.numbers(), GUESTS)
        self.assert_retention_restarted()


class Retention(MovesTest):
    def test_overwritten_values_stay_for_one_more_period(self):
        self.release(TABLES, COPY)
        self.sql("UPDATE guests SET prefs = NULL WHERE id <= 3")
        self.age_copies(RETENTION - HOUR)
        ended = self.restore("0002", said=[f"overwrote {GUESTS} values"])
        self.age_copies(RETENTION - HOUR)
        self.restore("0002")  # overwrites nothing, and so gains no time
        self.ends(0, self.run_cli("migrate", "--local"))
        self.take_advice(ended, "syzygy dropped restore")
        self.assertEqual(self.sql("SELECT count(new_values ->> 'phone') FROM changed_rows"), [(GUESTS,)])
        self.age_copies(2 * HOUR)
        self.ends(0, self.run_cli("migrate", "--local"), "removed the expired")

    def test_a_restore_that_overwrites_only_nulls_delays_no_deletion(self):
        self.release(TABLES, "UPDATE guests SET prefs = NULL WHERE id > 0; DELETE FROM cards;")
        self.age_copies(DAY)
        before = self.expiries()
        self.assertNotIn("overwrote", self.restore("0002").out)
        self.assertEqual(self.expiries(), before)

    def test_a_run_that_only_ends_an_interrupted_one(self):
        self.release(TABLES, "UPDATE badges SET phone = 'x' WHERE guest = 1;")
        self.restore("0002", code=-signal.SIGKILL, SYZYGY_KILL_AT="restore.advanced")
        self.age_copies(RETENTION + DAY)
        self.ends(0, self.run_cli("migrate", "--local"))
        self.restore("0002", said=["no rows of migration 0002 are left", "--as changed_rows"])
        self.assert_retention_restarted()

    def test_a_refusal_that_ends_an_interrupted_run(self):
        self.release(TABLES, COPY)
        self.restore_some_rows_of("badges")
        self.age_copies(RETENTION)
        self.sql("CREATE TRIGGER later BEFORE UPDATE ON badges FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()")
        self.restore("0002", code=REFUSED, said=["later"])
        self.assertNotIn("restoring", self.states())
        self.assert_retention_restarted()

    def test_deleted_rows_that_return_without_a_dropped_column(self):
        self.release(TABLES, "DELETE FROM cards WHERE id <= 3;")
        self.migrate(POST + "ALTER TABLE cards DROP tel;")
        self.restore("0002", "--dry-run", said=["cards.tel has been dropped", "restore it first"])
        self.take_advice(self.restore("0002", said=["3 deleted rows came back without its value"]), "syzygy dropped restore")
        self.assertEqual(self.sql("SELECT count(old_values ->> 'tel') FROM changed_rows"), [(3,)])
