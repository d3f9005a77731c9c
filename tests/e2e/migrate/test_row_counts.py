"""migrate reports the rows that each step has written, and they equal a comparison of the tables."""

import json
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import psycopg

from ..support.pooler import Pooler
from ..support.project import ProjectTest
from ..support.relay import Relay
from ..support.row_versions import compared, reported, row_versions

POST = "-- syzygy:stage post_deploy\n"
OUTSIDE = "-- syzygy:no-transaction\n"
BACKFILL = "-- syzygy:backfill\n"
SCHEMA = """
CREATE TABLE users (id int PRIMARY KEY, n int DEFAULT 0);
CREATE TABLE orders (id int PRIMARY KEY, user_id int REFERENCES users ON DELETE CASCADE);
CREATE TABLE bills (id int PRIMARY KEY, user_id int REFERENCES users ON DELETE SET NULL);
CREATE SCHEMA "o'dd";
CREATE TABLE "o'dd"."Lög %s" (id serial);
CREATE FUNCTION log() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO "o'dd"."Lög %s" DEFAULT VALUES; RETURN NULL; END $$;
CREATE CONSTRAINT TRIGGER at_commit AFTER UPDATE ON bills INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION log();
CREATE TABLE events (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
CREATE TABLE early PARTITION OF events FOR VALUES FROM (0) TO (600);
CREATE TABLE late PARTITION OF events DEFAULT;
INSERT INTO users SELECT generate_series(1, 200);
INSERT INTO orders SELECT i, i % 200 + 1 FROM generate_series(1, 600) i;
INSERT INTO bills SELECT i, i FROM generate_series(1, 200) i;
INSERT INTO events SELECT i, 0 FROM generate_series(1, 1200) i;
"""
# No row is written twice, which a comparison could not see.
ROUTES = [
    "DELETE FROM users WHERE id <= 10;",
    "INSERT INTO users SELECT generate_series(199, 203) ON CONFLICT (id) DO UPDATE SET n = 1;",
    "CREATE TEMP TABLE chosen AS SELECT 11 AS id; CREATE TABLE copied AS SELECT * FROM chosen;",
    "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; SET LOCAL search_path = ''; UPDATE public.users SET n = 1 WHERE id = 12;",
    "SET standard_conforming_strings = off; DO $$ BEGIN EXECUTE 'DELETE FROM ' || 'users WHERE id = 13'; END $$;",
    OUTSIDE + "DELETE FROM users WHERE id = 14; CREATE INDEX CONCURRENTLY by_n ON users (n); UPDATE users SET n = 1 WHERE id = 15;",
    OUTSIDE + "BEGIN; DELETE FROM users WHERE id = 16; COMMIT; BEGIN; DELETE FROM users WHERE id = 17; COMMIT;",
    OUTSIDE + "DO $$ BEGIN FOR i IN 20..25 LOOP DELETE FROM users WHERE id = i; COMMIT; END LOOP; END $$;",
    OUTSIDE + "PREPARE remove AS DELETE FROM users WHERE id = 26; EXECUTE remove; DEALLOCATE remove;",
    "DEALLOCATE ALL; DELETE FROM users WHERE id = 27;",
    BACKFILL + "DELETE FROM users WHERE id BETWEEN 30 AND 150;",
    BACKFILL + "UPDATE events SET n = n + 1 WHERE id > 0;",
]


class CountTest(ProjectTest):
    def setUp(self):
        super().setUp()
        self.app = self.project(postgres=True)
        self.url = self.app.env["DATABASE_URL"]
        self.app.sql(SCHEMA)
        self.number = 0

    def write(self, *texts):
        for text in texts:
            self.number += 1
            self.app.site.write(**{f"m{self.number:04}_m": text if text.startswith("ALTER") else POST + text})

    def migrate(self, *flags, code=0, said=()):
        run = self.app.run("migrate", *self.app.coordination(), "--batch-rows", "50", "--output", "json", *flags)
        return json.loads(self.ends(code, run, *said).out)["steps"]

    def assert_exact(self, *flags, **expected):
        before = row_versions(self.url)
        steps = self.migrate(*flags, **expected)
        self.assertEqual(reported(steps), compared(before, row_versions(self.url)))
        self.assertEqual([step for step in steps if step["caveats"]], [])
        return steps

    def use_pooler(self):
        """With one server session, which therefore also counts the writes of other clients."""
        pooler = Pooler(self.postgres, default_pool_size="1")
        self.addCleanup(pooler.close)
        self.app.env["DATABASE_URL"] = pooler.of(self.url)

    @contextmanager
    def writer(self):
        """Inserts and deletes rows, so that it leaves the tables as they were."""
        stop = threading.Event()

        def write():
            with psycopg.connect(self.app.env["DATABASE_URL"], autocommit=True, prepare_threshold=None) as session:
                while not stop.wait(0.005):
                    session.execute("INSERT INTO events VALUES (0); DELETE FROM events WHERE id = 0")

        with ThreadPoolExecutor() as pool:
            writing = pool.submit(write)
            try:
                yield
            finally:
                stop.set()
            writing.result()


class ExactCounts(CountTest):
    def assert_routes_exact(self):
        self.write(*ROUTES)
        with self.writer():
            steps = self.assert_exact(said=["0001: deleted 30 rows of orders", "inserted 3 rows and updated 2 rows of users", "1,200 rows"])
        self.assertEqual([bool(step["tables"]) for step in steps], [True] * len(ROUTES))

    def enlarge_catalog(self):
        self.app.sql(";".join(f"CREATE TYPE t{i} AS ()" for i in range(1800)))
        self.assertGreater(self.app.sql("SELECT pg_relation_size('pg_class')")[0][0], 400_000)

    def test_every_route(self):
        self.assert_routes_exact()

    def test_every_route_in_a_large_catalog(self):
        self.enlarge_catalog()
        self.assert_routes_exact()

    def test_every_route_through_a_pooler(self):
        self.enlarge_catalog()
        self.use_pooler()
        self.assert_routes_exact()
        with psycopg.connect(self.app.env["DATABASE_URL"]) as session:
            self.assertEqual(session.execute("SELECT name FROM pg_prepared_statements").fetchall(), [])

    def test_the_batches_of_a_backfill_share_the_plan_of_their_reading(self):
        self.write(
            BACKFILL + "UPDATE events SET n = 1;",
            "UPDATE users SET n = (SELECT coalesce(max(generic_plans), 0) FROM pg_prepared_statements) WHERE id = 1;",
        )
        self.assert_exact()
        self.assertGreaterEqual(self.app.sql("SELECT n FROM users WHERE id = 1")[0][0], 1200 / 50)

    def test_the_steps_of_split(self):
        self.app.site.write(m0001_notes="CREATE TABLE notes (id int PRIMARY KEY, body text);")
        self.migrate()
        self.app.sql("INSERT INTO notes SELECT i, 'x' FROM generate_series(1, 3000) i")
        self.app.site.write(m0002_rename="ALTER TABLE notes RENAME body TO text;")
        (self.app.root / "syzygy.toml").write_text('dir = "migrations"\nsteps_files = true\n')
        self.ends(0, self.app.run("split", "migrations/0002_rename.sql"))
        self.assert_exact(said=["updated 3,000 rows of notes"])

    def test_a_revert_and_no_row_of_the_tools_history(self):
        self.app.site.write(m0001_m="-- +goose Up\nINSERT INTO users VALUES (0);\n-- +goose Down\nDELETE FROM users WHERE id = 0;\n")
        self.assertEqual(reported(self.migrate()), {"users": (1, 0, 0)})
        (step,) = self.migrate("--revert-to", "zero")
        self.assertEqual((step["direction"], reported([step])), ("down", {"users": (0, 0, 1)}))

    def test_a_retried_attempt_is_not_counted(self):
        self.app.sql("CREATE SEQUENCE attempts")
        fails_once = "DO $$ BEGIN IF nextval('attempts') = 1 THEN RAISE lock_not_available; END IF; END $$;"
        self.write("DELETE FROM users WHERE id = 1;", "DELETE FROM users WHERE id < 9;" + fails_once)
        self.assert_exact(said=["attempt 2"])

    def test_a_background_worker_reports_its_rows(self):
        self.write("-- syzygy:backfill background\nUPDATE users SET n = 1;")
        self.assert_exact()
        self.ends(0, self.app.run("backfill", "run"), "0001: updated 200 rows of users")

    def test_the_readings_share_the_message_of_their_step(self):
        requests = []
        relay = Relay(self.postgres.port, observer=lambda chunk: chunk.is_request and requests.append(chunk.data))
        self.addCleanup(relay.close)
        self.app.env["DATABASE_URL"] = self.url.replace(str(self.postgres.port), str(relay.port))
        self.app.env["SYZYGY_KEEP_DROPPED"] = "0"  # keeping reads the counters too
        self.write("DELETE FROM users WHERE id = 1;")
        self.assert_exact()
        (request,) = [data for data in requests if b"xact_tuples" in data]
        self.assertIn(b"DELETE FROM users", request)
        self.assertNotIn(b"xact_tuples", request[request.index(b"read write") : request.rindex(b"\ncommit\n")])

    def test_a_new_database_counts_its_seeds(self):
        self.app = self.project(postgres=True)
        self.url = self.app.env["DATABASE_URL"]
        self.write(
            "CREATE TABLE plans (id int PRIMARY KEY);",
            "CREATE TABLE sizes AS SELECT generate_series(1, 3) AS id;",
            "ALTER TABLE plans ADD name text;",
            "CREATE INDEX ON plans (name); INSERT INTO plans VALUES (1), (2);",
        )
        self.assert_exact(said=["inserted 3 rows", "inserted 2 rows"])


class Caveats(CountTest):
    def test_a_failed_backfill_reports_its_batches_and_a_resumed_one_says_so(self):
        self.app.sql("ALTER TABLE users ADD CONSTRAINT stop CHECK (n = 0 OR id < 150)")
        self.write(BACKFILL + "UPDATE users SET n = 1;")
        (failed,) = self.assert_exact(code=80, said=["0001: updated"])
        self.app.sql("ALTER TABLE users DROP CONSTRAINT stop")
        (resumed,) = self.migrate()
        self.assertEqual((failed["applied"], resumed["caveats"]), (False, ["resumed"]))
        self.assertEqual(reported([failed, resumed]), {"users": (0, 200, 0)})

    def test_counts_that_may_differ_from_the_tables(self):
        cases = {
            "DO $$ BEGIN UPDATE users SET n = 1; EXCEPTION WHEN others THEN NULL; END $$;": [],
            "DO $$ BEGIN DELETE FROM orders; PERFORM 1 / 0; EXCEPTION WHEN others THEN NULL; END $$;": ["rolled_back"],
            "SAVEPOINT s; DELETE FROM orders; ROLLBACK TO s;": ["rolled_back"],
            "TRUNCATE orders;": ["truncated"],
            OUTSIDE + "DO $$ BEGIN DELETE FROM bills; COMMIT; PERFORM 1 / 0; END $$;": ["incomplete"],
        }
        self.write(*cases)
        self.assertEqual([step["caveats"] for step in self.migrate(code=84)], list(cases.values()))

    def test_a_step_succeeds_where_counting_fails(self):
        database = self.url.rsplit("/", 1)[1]
        self.app.administer(
            f"CREATE ROLE {database} LOGIN; GRANT ALL ON DATABASE {database} TO {database}; GRANT ALL ON events TO {database}"
        )
        self.app.env["DATABASE_URL"] = self.url.replace("postgres@", f"{database}@")
        for obstacle in (
            f"ALTER ROLE {database} SET track_counts = off",
            f"ALTER ROLE {database} RESET ALL; REVOKE ALL ON FUNCTION pg_stat_get_xact_tuples_deleted FROM public",
        ):
            self.app.administer(obstacle)
            self.write("UPDATE events SET n = n + 1;", OUTSIDE + "UPDATE events SET n = n + 1;")
            steps = self.migrate(said=["row counts are unknown"])
            self.assertEqual([(step["tables"], step["caveats"]) for step in steps], [([], ["incomplete"])] * 2)
        self.assertEqual(self.app.sql("SELECT DISTINCT n FROM events"), [(4,)])


if __name__ == "__main__":
    unittest.main()
