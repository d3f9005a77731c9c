"""migrate --unused-for: what holds a drop, and how the hold combines with rounds.

A run that must be held gets a window that cannot end, or a use that cannot (an open transaction), so no case depends on the machine's speed.
"""

import re
import signal
import unittest
from typing import Any, Callable, List, Optional

import psycopg

from ..support.postgres import OWNER, administer, superuser_url
from ..support.processes import BOUND, SLOWNESS, Process, wait_until
from ..support.replication import Server
from ..support.site import Site, syzygy
from ..support.usage import PRELOAD, StatisticsTest, url_of

DROP_NOTE = "ALTER TABLE orders DROP COLUMN note;"
SHORT = "300ms"
HELD = "held by --unused-for"


class UnusedFor(StatisticsTest):
    def dropping(self, migration: str = DROP_NOTE, schema: str = "") -> Site:
        site = self.shop(schema)
        site.write(m0002_drop=migration)
        return site

    def start(self, site: Site, window: str, *more: str, party: str = "eu-west", quorum: int = 1) -> Process:
        return site.start(*site.migrate(party, "--unused-for", window, *more, quorum=quorum), name=party)

    def says(self, run: Process, text: str, meanwhile: Optional[Callable[[], Any]] = None) -> None:
        def said() -> bool:
            ended = not run.running()
            if meanwhile:
                meanwhile()
            found = text in run.output()
            self.assertTrue(found or not ended, f"it ended without saying {text!r}:\n{run.output()}")
            return found

        try:
            wait_until(f"the run says {text!r}", said)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{run.output()}") from None

    def columns(self, site: Site) -> List[str]:
        query = "SELECT attname FROM pg_attribute WHERE attrelid = 'orders'::regclass AND attnum > 0 AND NOT attisdropped"
        with psycopg.connect(site.database) as connection:
            return [name for (name,) in connection.execute(query)]

    def holder(self, site: Site, statement: str = "SELECT note FROM orders") -> "psycopg.Connection[Any]":
        """A client that uses the object until it commits."""
        client = self.client(url_of(site, self.server, "shop"))
        client.execute("BEGIN")
        client.execute(statement)
        return client

    def test_a_called_statement_holds_and_is_named_without_its_secrets(self) -> None:
        site = self.dropping()
        with self.calling(url_of(site, self.server, "shop"), "SELECT note FROM orders WHERE id = 7654 /* hunter */"):
            run = self.start(site, "1h", "--timeout", "2h")
            self.says(run, "called: SELECT note FROM orders WHERE id = $1 (role shop, ")
            site.until("SELECT note FROM orders WHERE id = $1")
        self.assertIn("0002_drop is held by --unused-for 60 min 0 s: column orders.note is in use", run.output())
        self.assertNotRegex(run.output() + site.status(), "hunter|= 7654")
        run.stop(signal.SIGTERM)
        self.assertEqual(128 + signal.SIGTERM, run.wait())
        self.assertIn("note", self.columns(site))

    def test_the_timeout_exits_86_even_if_it_is_shorter_than_the_window(self) -> None:
        site = self.dropping()
        ended = syzygy(*site.migrate("eu-west", "--unused-for", "1h", "--timeout", "500ms", quorum=1))
        self.assertEqual(86, ended.code, ended.err)
        self.assertIn("is not longer than --unused-for", ended.err)
        self.assertIn("note", self.columns(site))

    def test_other_traffic_and_the_plans_own_statements_do_not_hold(self) -> None:
        site = self.dropping("UPDATE orders SET total = 0 WHERE note = 'x'; DROP TABLE history;", "CREATE TABLE history (id int);")
        site.write(m0003_drop=DROP_NOTE, m0004_drop="ALTER TABLE orders DROP COLUMN at;")
        others = ["SELECT count(*), sum(total * 2) FROM orders", "SELECT c.* FROM orders o JOIN customers c ON c.id = o.id"]
        with self.calling(url_of(site, self.server, "shop"), *others, "SELECT 1 FROM pg_class"):
            ended = site.alone("--unused-for", SHORT)
        self.assertEqual(0, ended.code)
        self.assertNotRegex(ended.err, "in use|unknown")
        self.assertEqual(["id", "total"], sorted(self.columns(site)))

    def test_indirect_use_holds(self) -> None:
        site = self.dropping(
            "ALTER TABLE orders DROP COLUMN note CASCADE;",
            """CREATE VIEW notes AS SELECT note AS n FROM orders;
            CREATE FUNCTION first_note() RETURNS text LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT min(note) FROM orders); END $$;
            CREATE FUNCTION last_note() RETURNS text BEGIN ATOMIC SELECT max(note) FROM orders; END;
            CREATE FUNCTION trimmed() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.note := trim(NEW.note); RETURN NEW; END $$;
            CREATE TRIGGER trimmed BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION trimmed();""",
        )
        routes = {
            "SELECT * FROM orders": ", on ",
            "SELECT n FROM notes": ", through view notes",
            "SELECT first_note()": ", through function first_note",
            "SELECT last_note()": ", through function last_note",
            "UPDATE orders SET id = id": ", through trigger trimmed on orders",
        }
        with self.calling(site.database, *routes):
            run = self.start(site, "1h")
            for statement in routes:
                self.says(run, f"called: {statement}")
        for statement, route in routes.items():
            self.assertRegex(run.output(), re.escape(statement) + r" \(role postgres, \d+ calls in total" + route)

    def test_columns_that_a_drop_takes_with_it_hold(self) -> None:
        site = self.dropping(
            schema="""CREATE SCHEMA old; CREATE TYPE old.mood AS ENUM ('calm'); CREATE DOMAIN moods AS old.mood[];
            CREATE TYPE address AS (city text, zip text);
            CREATE FUNCTION twice(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 2 * $1';
            CREATE TABLE people (age int, doubled int GENERATED ALWAYS AS (twice(age)) STORED, felt moods, addr address);"""
        )
        for migration, read, column in (
            ("ALTER TABLE people DROP COLUMN age CASCADE;", "doubled", "doubled"),
            ("DROP FUNCTION twice CASCADE;", "doubled", "doubled"),
            ("DROP SCHEMA old CASCADE;", "felt", "felt"),
            ("ALTER TYPE address DROP ATTRIBUTE zip;", "(addr).zip", "addr"),
        ):
            site.write(m0002_drop=migration)
            with self.subTest(migration), self.calling(site.database, f"SELECT {read} FROM people"):
                run = self.start(site, "1h")
                self.says(run, f"through column people.{column}")
                run.stop(signal.SIGTERM)

    def test_a_split_type_change_is_not_held_by_its_own_bridge(self) -> None:
        site = self.dropping("ALTER TABLE orders ALTER COLUMN total TYPE bigint;")
        self.assertEqual(0, syzygy("split", site.path("migrations/0002_drop.sql"), "--stage", "post_deploy").code)
        with self.calling(site.database, "UPDATE orders SET total = 1 RETURNING *"):
            self.assertEqual(0, site.alone("--unused-for", "1h").code)

    def test_running_and_failing_statements_hold(self) -> None:
        site = self.dropping()
        long = "SELECT " + "id, " * 300 + "note FROM orders"  # pg_stat_activity cuts it before the column
        for statement in ("SELECT note FROM orders", long):
            with self.subTest(statement[:20]):
                client = self.holder(site, statement)
                run = self.start(site, "1h")
                self.says(run, "running, failed or in an open transaction: SELECT ")
                run.stop(signal.SIGTERM)
                client.close()
        client = self.client(site.database)
        run = self.start(site, "1h")
        failing = "SELECT note::int FROM orders"
        self.says(run, failing, lambda: self.assertRaises(psycopg.DataError, client.execute, failing))

    def test_a_reset_or_a_vanished_entry_is_unknown(self) -> None:
        site = self.dropping()
        admin = self.client(superuser_url(site.database))
        run = self.start(site, "1h")
        self.says(run, "were reset", lambda: admin.execute("SELECT pg_stat_statements_reset()"))
        self.assertIn("the usage of column orders.note is unknown", run.output())
        run.stop(signal.SIGTERM)

        with psycopg.connect(url_of(site, self.server, "shop")) as client:
            client.execute("SELECT note FROM orders")
        admin.execute("SELECT pg_stat_statements_reset('postgres'::regrole, 0, 0)")
        run = self.start(site, "1h")
        catalog_read = "SELECT FROM pg_stat_statements WHERE strpos(query, 'pg_rewrite r') > 0"
        wait_until("the first sample, which ends with the catalog", lambda: admin.execute(catalog_read).rowcount)
        admin.execute("SELECT pg_stat_statements_reset('shop'::regrole, 0, 0)")  # leaves stats_reset as it is
        self.says(run, "reset or evicted: SELECT note FROM orders (role shop, 1 call in total")

    def test_heavy_eviction_is_unknown(self) -> None:
        server = Server(self.image.data, PRELOAD, "pg_stat_statements.max = 100")
        self.addCleanup(server.close)
        site = Site(self.daemon, server)
        self.addCleanup(site.close)
        site.write(m0001_drop="DROP TABLE orders;")
        admin = self.client(site.database)
        administer(site.database, f"CREATE EXTENSION pg_stat_statements; GRANT pg_read_all_stats TO {OWNER}")
        admin.execute("CREATE TABLE orders ()")
        flood = ";".join("SELECT " + "1, " * number + "1" for number in range(150))
        self.says(self.start(site, "1h"), "raise pg_stat_statements.max", lambda: admin.execute(flood))

    def test_an_outdated_text_is_unknown_until_it_is_renewed(self) -> None:
        site = self.dropping("ALTER TABLE orders DROP COLUMN remark;")
        admin = self.client(site.database)
        admin.execute("SELECT note FROM orders")
        admin.execute("ALTER TABLE orders RENAME note TO remark")
        with self.calling(site.database, "SELECT remark FROM orders"):
            run = self.start(site, "1h")
            self.says(run, "called under an outdated text: SELECT note FROM orders")
            run.stop(signal.SIGTERM)
            administer(site.database, re.findall(r"superuser: (.*;)", run.output())[0])
            self.says(self.start(site, "1h"), "SELECT remark FROM orders")

    def test_replicas_must_be_named_readable_and_quiet(self) -> None:
        site = self.dropping()
        standby = self.standby()
        replica = ["--replica", url_of(site, standby)]
        run = self.start(site, SHORT)
        self.says(run, f"--replica names 0 of 1 standbys ({standby.NAME}")
        run.stop(signal.SIGTERM)
        with self.calling(url_of(site, standby), "SELECT note FROM orders"):
            run = self.start(site, "1h", *replica)
            self.says(run, f"127.0.0.1:{standby.port})")
        run.stop(signal.SIGTERM)
        standby.shut_down()  # after a crash, it would replay the WAL of the earlier tests again
        run = self.start(site, SHORT, *replica)
        self.says(run, "unreadable: ")
        self.assertIn("note", self.columns(site))
        standby.start()
        self.assertEqual(0, run.wait(), run.output())

    def test_the_same_name_in_another_schema_holds(self) -> None:
        site = self.dropping("DROP TABLE b.events;", "CREATE SCHEMA b; CREATE TABLE b.events (); CREATE TABLE events ();")
        self.client(site.database).execute("TABLE public.events")  # PostgreSQL 18 counts both under this text
        with self.calling(site.database, "TABLE b.events"):
            self.says(self.start(site, "1h"), "table b.events is in use")

    def test_use_that_returns_withdraws_the_party_from_a_waiting_round(self) -> None:
        site = self.dropping()
        careful = self.start(site, SHORT, quorum=2)
        site.until("1 of 2")
        client = self.holder(site)
        self.says(careful, "is in use")
        self.assertIn("leaving the round", careful.output())
        careless = self.start(site, "0", party="us-east", quorum=2)
        self.says(careless, "1 of 2")
        self.assertIn("note", self.columns(site))
        client.execute("COMMIT")
        self.assertEqual([0, 0], [careful.wait(BOUND), careless.wait(BOUND)], site.said())
        self.assertNotIn("note", self.columns(site))

    def test_a_held_run_does_not_vote_and_notices_that_another_party_applied(self) -> None:
        site = self.dropping()
        vote = ["--post-deploy", "--vote", "--release", "v2"]
        held = self.start(site, "1h", *vote, quorum=2)
        self.says(held, HELD)
        self.assertEqual(0, self.start(site, SHORT, *vote, party="us-east", quorum=2).wait(), site.said())
        self.assertIn("note", self.columns(site))
        self.assertEqual(0, self.start(site, SHORT, *vote, party="ap-south", quorum=2).wait(), site.said())
        self.assertNotIn("note", self.columns(site))
        self.assertEqual(0, held.wait(), held.output())

    def test_use_during_an_earlier_step_fails_the_round_before_the_drop(self) -> None:
        site = self.dropping("SELECT pg_advisory_xact_lock(1);")
        site.write(m0003_drop=DROP_NOTE)
        blocker = self.client(site.database)
        blocker.execute("SELECT pg_advisory_lock(1)")
        run = self.start(site, SHORT, "--timeout", f"{5 * SLOWNESS}s")
        self.says(run, "elected")
        self.holder(site)
        blocker.close()
        self.assertEqual(86, run.wait(), run.output())
        self.assertRegex(run.output(), "(?s)applied 0002_drop.*0003_drop is held")
        self.assertIn("note", self.columns(site))

    def test_use_while_the_drop_waits_for_its_lock_cancels_it(self) -> None:
        site = self.dropping()
        blocker = self.holder(site, "SELECT id FROM orders")
        run = self.start(site, SHORT)
        self.says(run, "0002: ")
        blocker.execute("SELECT note FROM orders")
        self.says(run, "column orders.note is in use")
        blocker.execute("COMMIT")
        self.assertEqual(0, run.wait(), run.output())
        self.assertNotIn("note", self.columns(site))

    def test_what_cannot_be_protected_is_refused(self) -> None:
        site = self.dropping()
        on_sqlite = Site(self.daemon)
        self.addCleanup(on_sqlite.close)
        local = ["migrate", "--local", "--database", site.database, "--dir", site.dir]
        for arguments in (
            site.migrate("eu-west", "--break-glass", "--ignore-gate", "--reason", "test"),
            on_sqlite.migrate("eu-west"),
            local,
        ):
            ended = syzygy(*arguments, "--unused-for", SHORT)
            self.assertEqual(2, ended.code, ended.err)
            self.assertIn("--unused-for", ended.err)
        administer(site.database, "DROP EXTENSION pg_stat_statements")
        run = self.start(site, SHORT)
        self.assertEqual(66, run.wait())
        self.assertIn("CREATE EXTENSION pg_stat_statements;", run.output())
        site.write(m0002_drop="DO $$ BEGIN EXECUTE format('DROP TABLE %I', 'orders'); END $$;")
        self.assertEqual(65, self.start(site, SHORT).wait(), site.said())
        self.assertIn("note", self.columns(site))
        site.write(m0002_drop="CREATE TABLE more ();")
        self.assertEqual(0, site.alone("--unused-for", "1h").code, "a plan without a removal needs no statistics")


if __name__ == "__main__":
    unittest.main()
