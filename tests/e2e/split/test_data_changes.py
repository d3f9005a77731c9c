"""What split makes of an UPDATE or DELETE whose stage its author gives. The fill oracle ships these beside writers."""

import re
import unittest
from concurrent.futures import ThreadPoolExecutor

import psycopg

from ..support.locks import wait_until_blocked_by
from ..support.steps import FIRST_FORMAT, SECOND_FORMAT, SOURCE, STEPS, StepsTest

SHOP = """CREATE TABLE users (id int PRIMARY KEY, boss int REFERENCES users, state text, price int, rank int UNIQUE DEFERRABLE, total int);
CREATE TABLE stories (id serial PRIMARY KEY, user_id int NOT NULL REFERENCES users, state text);
CREATE TABLE logs (code int UNIQUE, price int);
INSERT INTO users (id, state, price) SELECT n, 'old', n FROM generate_series(1, 300) AS n;
INSERT INTO stories (user_id) SELECT id FROM users;
"""
CENTS = "UPDATE users SET price = price * 100;\n"
RETIRE = "UPDATE users SET state = 'new' WHERE state = 'old';\n"
RECOUNT = "UPDATE users u SET total = (SELECT count(*) FROM stories s WHERE s.user_id = u.id);\n"
SMALL = "-- syzygy:ignore update-everything because the table is small\n"
PRE_DEPLOY, POST_DEPLOY = ("migrate", "--local", "--pre-deploy"), ("migrate", "--local", "--post-deploy")


class DataChangeTest(StepsTest):
    settings = SECOND_FORMAT

    def setUp(self):
        super().setUp()
        self.shop = self.started(base=SHOP)

    def attempt(self, change, *answers):
        (self.shop.root / STEPS).unlink(missing_ok=True)
        (self.shop.root / SOURCE).write_text(change)
        return self.shop.run("split", SOURCE, *answers)

    def kinds(self):
        return re.findall(r"^-- syzygy:step \d+ (\S+ \w+)", (self.shop.root / STEPS).read_text(), re.MULTILINE)


class Batches(DataChangeTest):
    def test_an_answered_statement_that_check_would_reject_runs_in_batches(self):
        for change, stage in (
            (CENTS, "pre_deploy"),
            (CENTS, "post_deploy"),
            ("UPDATE users SET total = 0 WHERE total IS NULL;\n", "post_deploy"),
            ("ALTER TABLE stories ADD title text;\nDELETE FROM stories WHERE state = 'spam';\n", "pre_deploy"),
            (f"SET LOCAL TimeZone = 'UTC';\n{CENTS}RESET TimeZone;\n", "pre_deploy"),
        ):
            with self.subTest(change):
                self.ends(0, self.attempt(change, "--stage", stage), "a failure leaves some rows changed")
                self.assertEqual(self.kinds()[-1], f"batches {stage}")
                self.ends(0, self.shop.run("check", "--strict"))

    def test_it_stays_whole_where_batches_could_give_another_result(self):
        for change, why in (
            ("UPDATE logs SET price = price * 100;\n", "no known key"),
            ("UPDATE users SET rank = rank + 1;\n", "deferrable constraint"),
            ("UPDATE users SET price = price - (SELECT min(price) FROM users);\n", "also reads users"),
            ("UPDATE users SET state = now();\n", "uses now()"),
            ("ALTER TABLE users ADD fax text;\nDELETE FROM users WHERE state = 'old';\n", "refers to itself"),
            ("LOCK TABLE users;\n" + CENTS, "shares its transaction with line 1"),
            (CENTS + "INSERT INTO logs VALUES (1, 100);\n", "shares its transaction with line 2"),
            ("SET ROLE postgres;\n" + CENTS, "the setting on line 1"),
            (SMALL + CENTS, ""),
            (RETIRE, ""),
        ):
            with self.subTest(change):
                self.ends(0, self.attempt(change, "--stage", "pre_deploy"), why)
                self.assertEqual(set(self.kinds()), {"transaction pre_deploy"})

    def test_a_later_statement_does_not_overtake_the_batches(self):
        self.ends(0, self.attempt(CENTS + "ALTER TABLE users ALTER price SET DEFAULT 500;\n", "--stage", "pre_deploy"))
        self.assertEqual(self.kinds(), ["batches pre_deploy", "transaction pre_deploy"])

    def test_after_a_failure_each_row_changes_once(self):
        (self.shop.root / "syzygy.toml").write_text(FIRST_FORMAT)
        self.ends(0, self.attempt(CENTS, "--stage", "pre_deploy"))
        self.shop.sql("UPDATE users SET price = 2e9 WHERE id = 300")
        self.ends(80, self.shop.run(*PRE_DEPLOY), "out of range")
        self.assertEqual(self.shop.sql("SELECT price FROM users WHERE id = 1"), [(100,)])
        self.shop.sql("UPDATE users SET price = id WHERE id = 300")
        self.ends(0, self.shop.run(*PRE_DEPLOY))
        self.assertEqual(self.shop.sql("SELECT id FROM users WHERE price <> id * 100"), [])

    def test_a_failed_statement_cannot_be_abandoned_but_can_be_corrected(self):
        change = "ALTER TABLE users ALTER total SET DEFAULT 0;\n" + CENTS
        self.ends(0, self.attempt(change, "--stage", "pre_deploy"))
        self.shop.sql("UPDATE users SET price = 2e9 WHERE id = 300")
        self.ends(80, self.shop.run(*PRE_DEPLOY))
        self.ends(65, self.shop.run("abandon", "0002", "--ignore-gate"), "has begun")
        self.split(self.shop, change.replace("* 100", "* 100 WHERE price < 1e6"), "--stage", "pre_deploy")
        self.ends(0, self.shop.shell(self.suggestion(self.ends(65, self.shop.run(*PRE_DEPLOY)), "backfill resume")))
        self.ends(0, self.shop.run(*PRE_DEPLOY))
        self.assertEqual(self.shop.sql("SELECT id FROM users WHERE price <> id * 100"), [(300,)])

    def test_a_narrowed_statement_keeps_its_batches(self):
        self.ends(0, self.attempt(CENTS, "--stage", "pre_deploy"))
        self.split(self.shop, CENTS.replace(";", " WHERE price < 1e6;"), "--stage", "pre_deploy")
        self.assertEqual(self.kinds(), ["batches pre_deploy"])

    def test_check_sends_a_file_with_a_marker_to_split_and_migrate_still_runs_it(self):
        (self.shop.root / SOURCE).write_text("-- syzygy:stage pre_deploy\n" + CENTS)
        self.ends(65, self.shop.run("check"), "syzygy split")
        self.assertIn("[missed-writes]", self.ends(65, self.shop.run("split")).out)  # a marker does not answer that question
        self.assertEqual(self.kinds(), ["batches pre_deploy"])
        (self.shop.root / STEPS).unlink()
        self.ends(0, self.shop.run(*PRE_DEPLOY))

    def test_the_advice_for_an_obstacle_in_the_database_works(self):
        self.ends(0, self.attempt(CENTS, "--stage", "pre_deploy"))
        self.shop.sql("CREATE TABLE former_users () INHERITS (users)")
        self.ends(80, self.shop.run(*PRE_DEPLOY), "syzygy:ignore update-everything")
        self.split(self.shop, SMALL + CENTS)
        self.ends(0, self.shop.run(*PRE_DEPLOY))


class BothStages(DataChangeTest):
    def test_it_is_offered_first_only_for_a_recount(self):
        counter = "ALTER TABLE users ADD n int NOT NULL DEFAULT 0;\n" + RECOUNT.replace("total", "n")
        for change, offered in (
            (RECOUNT, ["both", "pre_deploy", "post_deploy"]),
            (counter, ["both", "pre_deploy"]),
            (RETIRE, ["pre_deploy", "post_deploy", "both"]),
            (CENTS, ["pre_deploy", "post_deploy"]),
        ):
            with self.subTest(change):
                self.assertEqual(re.findall(r"--stage (\w+)", self.ends(65, self.attempt(change)).err), offered)

    def test_check_offers_it_too(self):
        (self.shop.root / SOURCE).write_text(RETIRE)
        asked = self.ends(65, self.shop.run("check"))
        self.ends(0, self.shop.shell(re.search(r"syzygy split .* both", asked.out + asked.err)[0]))
        self.assertEqual(self.kinds(), ["batches pre_deploy", "batches post_deploy"])

    def test_it_is_refused_where_a_second_run_is_wrong(self):
        for change, why in (
            (CENTS, "build on the first"),
            ("UPDATE users u SET total = (SELECT b.total + 1 FROM users b WHERE b.id = u.boss);\n", "build on the first"),
            ("UPDATE users SET state = gen_random_uuid();\n", "another result"),
            ("UPDATE users SET state = gen_random_uuid(), total = 1;\n", "another result"),
            ("INSERT INTO logs SELECT id, price FROM users ON CONFLICT DO NOTHING;\n", "a second INSERT"),
            ("UPDATE users SET total = 3 WHERE total = 2;\nUPDATE users SET total = 2 WHERE total = 1;\n", "use the same data"),
            (RECOUNT + "DELETE FROM stories WHERE state = 'spam';\n", "use the same data"),
            ("UPDATE users SET total = n FROM (SELECT user_id, count(*) n FROM stories GROUP BY 1) s WHERE user_id = id;\n", "to zero"),
            (RECOUNT.replace(";", " WHERE EXISTS (SELECT FROM stories s WHERE s.user_id = u.id);"), "to zero"),
            ("UPDATE users SET total = m.b FROM (VALUES (1, 2), (2, 3)) m (a, b) WHERE users.total = m.a;\n", "build on the first"),
            (f"ALTER TABLE users DISABLE TRIGGER USER;\n{RETIRE}ALTER TABLE users ENABLE TRIGGER USER;\n", "trigger"),
            ("-- syzygy:backfill\n" + RETIRE, "cannot repeat"),
        ):
            with self.subTest(change):
                self.ends(65, self.attempt(change, "--stage", "both"), why)
                self.assertFalse((self.shop.root / STEPS).exists())

    def test_independent_statements_each_run_twice_and_the_answer_is_kept(self):
        self.ends(0, self.attempt(RETIRE + RECOUNT, "--stage", "both"), "exact only if incremented in SQL")
        self.split(self.shop, "-- A comment\n" + RETIRE + RECOUNT)
        self.assertEqual(self.kinds(), ["batches pre_deploy"] * 2 + ["batches post_deploy"] * 2)
        self.ends(0, self.shop.run("check", "--strict"))
        self.ends(0, self.shop.run(*PRE_DEPLOY))
        self.shop.sql("INSERT INTO users (id, state) VALUES (301, 'old'); INSERT INTO stories (user_id) VALUES (301)")
        self.ends(0, self.shop.run(*POST_DEPLOY))
        self.assertEqual(self.shop.sql("SELECT DISTINCT state, total FROM users"), [("new", 1)])

    def before_the_second_run(self, recount):
        """Returns a writer of new code, whose increment is not committed."""
        self.split(self.shop, recount, "--stage", "both")
        self.ends(0, self.shop.run("check", "--strict"))
        self.ends(0, self.shop.run(*PRE_DEPLOY))
        self.shop.sql("INSERT INTO stories (user_id) VALUES (200)")
        writer = psycopg.connect(self.shop.env["DATABASE_URL"])
        writer.execute("UPDATE users SET total = total + 1 WHERE id = 200; INSERT INTO stories (user_id) VALUES (200)")
        return writer

    def test_a_recount_keeps_a_concurrent_increment(self):
        with ThreadPoolExecutor() as pool, self.before_the_second_run(RECOUNT) as writer:
            # The keeping trigger would wait for this writer before the first batch.
            recount = pool.submit(self.shop.run, *POST_DEPLOY, "--keep-changed", "off")
            wait_until_blocked_by(writer)
        self.ends(0, recount.result())
        self.assertEqual(self.shop.sql("SELECT id, total FROM users WHERE total <> 1"), [(200, 3)])

    def test_a_whole_recount_waits_for_the_writers_of_its_table(self):
        with self.before_the_second_run(SMALL + RECOUNT):
            self.assertIn("LOCK TABLE users", self.shop.run(*POST_DEPLOY, "--lock-patience", "200ms").err)
        self.ends(0, self.shop.run(*POST_DEPLOY))
        self.assertEqual(self.shop.sql("SELECT id, total FROM users WHERE total <> 1"), [(200, 3)])


if __name__ == "__main__":
    unittest.main()
