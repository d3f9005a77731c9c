"""`dropped restore MIGRATION` after later migrations have dropped or widened columns."""

from .case import POST, REFUSED
from .undo import UndoTest

PINGS = """CREATE TABLE pings (id int PRIMARY KEY, body text, raw bytea, n int, note text);
INSERT INTO pings SELECT i, 'report ' || i, NULL, i, 'note' FROM generate_series(1, 3) i;
CREATE TABLE prices (id int PRIMARY KEY, amount int); INSERT INTO prices VALUES (1, 5), (2, 6), (3, 7);"""
MOVE = "UPDATE pings SET raw = convert_to(body, 'UTF8'), body = NULL WHERE id > 0;"
COPY = "UPDATE pings SET raw = convert_to(body, 'UTF8') WHERE id > 0;"
FROM_PRICES = "UPDATE pings SET n = amount * 100 FROM prices WHERE prices.id = pings.id;"
ELSEWHERE = "CREATE SCHEMA shop; ALTER TABLE prices SET SCHEMA shop;"
OVERSIZED = "ALTER TABLE prices ADD scan text; UPDATE prices SET scan = repeat('x', 4000000) WHERE id = 1;"
ORIGINAL = [(number, f"report {number}", None, number) for number in (1, 2, 3)]
FORGET_READS = """UPDATE pg_description SET description = 'syzygy:copy 1 ' || (substr(description, 15)::jsonb - 'reads')::text
WHERE starts_with(description, 'syzygy:copy 1 ')"""


class Sources(UndoTest):
    def pings(self):
        return self.sql("SELECT id, body, raw, n FROM pings ORDER BY id")

    def assert_refused(self, *said):
        before = self.rows("pings")
        for flags, code in ((["--dry-run"], 0), (["--partial"], REFUSED)):
            ended = self.restore("0002", *flags, code=code, said=["3 rows skipped: a value may be the last copy", *said])
        self.assertEqual(self.rows("pings"), before)
        return ended

    def assert_restored_after(self, start, *said):
        self.take_advice(self.assert_refused(*said), start)
        self.restore("0002")
        self.assertEqual(self.pings(), ORIGINAL)

    def test_a_move_returns_once_its_emptied_source_is_added_again(self):
        self.release(PINGS, MOVE)
        self.migrate(POST + "ALTER TABLE pings DROP body;")
        self.assert_restored_after("ALTER TABLE", "may have come from pings.body")

    def test_an_empty_column_of_the_same_name_is_not_the_source(self):
        self.release(PINGS, COPY)
        self.migrate(POST + "ALTER TABLE pings DROP body;")
        self.sql("ALTER TABLE pings ADD body text")
        self.assert_restored_after("syzygy dropped restore pings.body", "which migration 0003 has dropped", "--into-existing")

    def test_a_move_from_a_table_that_is_dropped(self):
        self.release(PINGS, FROM_PRICES + "DELETE FROM prices WHERE id = 1;")
        self.migrate(POST + "DROP TABLE prices;")
        self.assert_restored_after("syzygy dropped restore prices")
        self.assertEqual(self.rows("prices"), [(1, 5), (2, 6), (3, 7)])

    def test_a_source_that_is_truncated(self):
        self.release(PINGS, FROM_PRICES)
        self.migrate(POST + "TRUNCATE prices;")
        self.assert_restored_after("syzygy dropped restore prices", "has emptied")

    def test_newer_copies_of_a_source_must_be_restored_first(self):
        self.release(PINGS, FROM_PRICES)
        self.migrate(POST + "UPDATE prices SET amount = 0 WHERE id = 1;")
        self.migrate(POST + "DELETE FROM prices;")
        said = ["come from prices.amount, where migration 0003 has since", "come from prices, where migration 0004 has since"]
        self.restore("0002", "--dry-run", said=said)
        self.take_advice(self.restore("0002", code=REFUSED, said=said), "syzygy dropped restore changes_")
        self.restore("0002")
        self.assertEqual(self.pings() + self.rows("prices"), [*ORIGINAL, (1, 5), (2, 6), (3, 7)])
        self.assertNotIn("come from", self.restore("0002").out)

    def test_a_newer_copy_is_only_named_if_the_reads_are_unknown(self):
        self.release(PINGS, FROM_PRICES)
        self.migrate(POST + "DELETE FROM prices;")
        self.admin(FORGET_READS)
        self.restore("0002", said=["come from prices, where migration 0003 has since", "may now exist only in the copy"])

    def test_an_unrelated_newer_copy_is_not_named(self):
        self.release(PINGS, "UPDATE pings SET n = 0 WHERE id < 3;")
        self.migrate(POST + "UPDATE pings SET note = '' WHERE id = 3; DELETE FROM pings WHERE id = 3; DELETE FROM prices;")
        self.assertNotIn("0003", self.restore("0002").out)

    def test_a_source_that_was_deleted_in_a_gap(self):
        self.release(PINGS + OVERSIZED, FROM_PRICES + "DELETE FROM prices WHERE id = 1;")
        self.assert_refused("come from prices, where it has also deleted", "--as changed_rows")
        self.migrate(POST + "DROP TABLE prices;")
        self.take_advice(self.assert_refused(), "syzygy dropped restore prices")
        self.assert_refused("where it has also deleted")

    def test_a_source_that_was_overwritten_in_a_gap(self):
        self.release(PINGS + OVERSIZED, FROM_PRICES + "UPDATE prices SET amount = NULL, scan = NULL WHERE id = 1;")
        self.assert_refused("come from prices.amount")

    def test_a_gap_that_has_left_the_source_intact_is_no_obstacle(self):
        self.release(PINGS + OVERSIZED, FROM_PRICES + "UPDATE prices SET scan = NULL WHERE id = 1;")
        self.restore("0002", said=["were not all kept"])
        self.assertEqual(self.pings(), ORIGINAL)

    def test_a_source_behind_a_function_and_a_view_that_has_no_copy(self):
        helpers = """CREATE VIEW v AS SELECT id, amount AS a FROM prices;
            CREATE FUNCTION price_of(int) RETURNS int LANGUAGE sql AS 'SELECT a FROM v WHERE id = $1';"""
        self.release(PINGS + helpers, "UPDATE pings SET n = price_of(id) WHERE id > 0;")
        self.sql("ALTER TABLE prices DROP amount CASCADE")
        self.assert_refused("prices.amount", "has no copy", "--as changed_rows")

    def test_a_source_in_a_database_whose_locale_has_other_punctuation(self):
        database = f"icu_{self.database}"
        self.admin(f"CREATE DATABASE {database} OWNER {self.owner} TEMPLATE template0 ENCODING UTF8 LOCALE_PROVIDER icu ICU_LOCALE 'en-US'")
        self.addCleanup(self.postgres.drop_database, database)
        self.app.env["DATABASE_URL"] = self.postgres.url_of(database, self.owner)
        self.release(PINGS, "UPDATE pings SET note = body||'!' WHERE id > 0;")
        self.migrate(POST + "ALTER TABLE pings DROP body;")
        self.assert_refused("pings.body")

    def test_a_source_on_the_search_path_of_the_step(self):
        self.release(PINGS + ELSEWHERE, "SET LOCAL search_path = public, shop;" + FROM_PRICES)
        self.migrate(POST + "DROP TABLE shop.prices;")
        self.assert_refused("shop.prices")

    def test_a_source_on_the_search_path_of_a_function(self):
        function = (
            "CREATE FUNCTION price_of(int) RETURNS int LANGUAGE sql SET search_path = shop AS 'SELECT amount FROM prices WHERE id = $1';"
        )
        self.release(PINGS + ELSEWHERE + function, "UPDATE pings SET n = price_of(id) WHERE id > 0;")
        self.sql("DROP TABLE shop.prices")
        self.assert_refused("shop.prices")

    def test_a_source_on_the_search_path_with_which_a_backfill_was_queued(self):
        path = f"ALTER DATABASE {self.database} SET search_path = public, shop;"
        self.release(PINGS + ELSEWHERE + path, "-- syzygy:backfill background\n" + FROM_PRICES)
        self.sql(f"ALTER DATABASE {self.database} RESET search_path")
        self.ends(0, self.run_cli("backfill", "run"))
        self.sql("DROP TABLE shop.prices")
        self.assert_refused("shop.prices")

    def test_a_source_that_a_star_has_passed_on(self):
        staged = "CREATE TEMP TABLE staged AS SELECT * FROM prices;"
        self.release(PINGS, staged + "UPDATE pings SET n = amount FROM staged WHERE staged.id = pings.id;")
        self.migrate(POST + "ALTER TABLE prices DROP amount;")
        self.assert_restored_after("syzygy dropped restore prices.amount")

    def test_a_constant_that_a_condition_has_chosen(self):
        self.release(PINGS, "UPDATE pings SET n = 0 WHERE body LIKE 'report%';")
        self.migrate(POST + "ALTER TABLE pings DROP body;")
        self.assert_refused("pings.body")

    def test_unrelated_drops_are_no_obstacle(self):
        self.release(PINGS, COPY + "UPDATE pings SET n = n * 10, note = 'x' WHERE id > 0; ALTER TABLE prices DROP amount;")
        self.migrate(POST + "ALTER TABLE pings DROP note; DROP TABLE prices;")
        self.assertEqual(self.outcomes(), {"pings restored": 3})
        self.assertEqual(self.pings(), ORIGINAL)

    def test_a_log_of_an_earlier_version_is_judged_by_its_values(self):
        self.release(PINGS, COPY + "UPDATE prices SET amount = 0 WHERE id > 0;")
        self.migrate(POST + "ALTER TABLE pings DROP body;")
        self.admin(FORGET_READS)
        self.assertEqual(self.outcomes(), {"pings source_dropped": 3, "prices restored": 3})
        self.assertEqual(self.outcomes(code=REFUSED), {"pings source_dropped": 3})

    def test_wider_types(self):
        self.release(
            """CREATE TYPE mood AS ENUM ('a', 'b'); CREATE TABLE t (id int PRIMARY KEY, s varchar(4), n numeric(5, 1), f real, m mood);
            INSERT INTO t VALUES (1, 'a', 1.5, 0.1, 'a'), (2, 'b', 2.5, 0.2, 'a'); CREATE TABLE bag AS TABLE t; CREATE TABLE cents AS TABLE t;""",
            "".join(
                f"UPDATE {table} SET s = '', n = 0.5, f = 0.3, m = 'b' WHERE id = 1; DELETE FROM {table} WHERE id = 2;"
                for table in ("t", "bag", "cents")
            ),
        )
        wider = "ALTER id TYPE bigint, ALTER s TYPE text, ALTER n TYPE numeric(9, 3), ALTER f TYPE float8, ALTER m TYPE text;"
        self.migrate(POST + f"ALTER TABLE t {wider} ALTER TABLE bag {wider} ALTER TABLE cents ALTER n TYPE numeric(9, 1) USING n * 100;")
        self.assertEqual(self.outcomes(), {"t restored": 2, "bag restored": 2, "cents column_changed": 2})
        for table in ("t", "bag"):
            self.assertEqual(
                self.sql(f"SELECT t::text FROM {table} t ORDER BY id"),
                [("(1,a,1.500,0.10000000149011612,a)",), ("(2,b,2.500,0.20000000298023224,a)",)],
            )

    def test_a_column_that_split_has_widened(self):
        self.release(PINGS, "UPDATE pings SET n = n * 10, raw = n::text::bytea WHERE id < 3; DELETE FROM pings WHERE id = 3;")
        self.write("ALTER TABLE pings ALTER n TYPE bigint;")
        self.ends(0, self.run_cli("split", "migrations/0003_m.sql", "--stage", "post_deploy"))
        self.ends(0, self.run_cli("migrate", "--local"))
        self.assertEqual(self.columns("pings")[-1], "n")
        self.assertEqual(self.outcomes(), {"pings restored": 3})
        self.assertEqual(self.pings(), ORIGINAL)
