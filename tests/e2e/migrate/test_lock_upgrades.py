"""A transaction that blocks writes, and then reads too, aborts no request that has read the table and then writes it."""

from concurrent.futures import ThreadPoolExecutor

import psycopg

from ..support.locks import wait_until_blocked_by
from ..support.processes import BOUND, wait_until
from ..support.project import ProjectTest

TABLES = "CREATE TABLE users (id int PRIMARY KEY); CREATE TABLE orders (user_id int);"
WEAK = "ALTER TABLE orders ADD FOREIGN KEY (user_id) REFERENCES users NOT VALID;"
STRONG = "ALTER TABLE public.orders ADD COLUMN note text;"
PATIENT = "-- syzygy:stage pre_deploy\nSET LOCAL lock_timeout = '1min';\n"
REQUEST = "BEGIN; SELECT FROM orders; SELECT pg_advisory_xact_lock(2); DELETE FROM orders; COMMIT"
IS_WAITING = "SELECT 1 FROM pg_locks WHERE pid = {} AND NOT granted"
HAS_ASKED = """SELECT bool_or(NOT granted) OR NOT bool_or(mode = 'ShareRowExclusiveLock')
    FROM pg_locks WHERE relation = 'orders'::regclass AND database = (SELECT oid FROM pg_database WHERE datname = current_database())"""


def block(statements):
    return f"DO $$ BEGIN IF true THEN {statements} END IF; END $$;"


class LockUpgrades(ProjectTest):
    def assert_request_succeeds(self, change):
        """The migration pauses at advisory lock 1, and the request between its read and its write, at advisory lock 2."""
        project = self.project(True, m0001_tables=TABLES)
        self.ends(0, project.site.alone())
        project.site.write(m0002_change=PATIENT + change)
        url = project.site.database
        with ThreadPoolExecutor() as pool, psycopg.connect(url, autocommit=True) as client, psycopg.connect(url, autocommit=True) as pauses:
            pauses.execute("SELECT pg_advisory_lock(1), pg_advisory_lock(2)")
            migration = project.site.start(*project.site.migrate("eu-west", quorum=1), name="migrate")
            wait_until_blocked_by(pauses)
            pid = client.info.backend_pid
            request = pool.submit(client.execute, REQUEST)
            wait_until("the request waits", lambda: project.sql(IS_WAITING.format(pid)))
            pauses.execute("SELECT pg_advisory_unlock(1)")
            wait_until("the step has asked for the stronger lock", lambda: project.sql(HAS_ASKED) != [(False,)])
            pauses.execute("SELECT pg_advisory_unlock(2)")
            request.result(BOUND)
        self.assertEqual(migration.wait(BOUND), 0, migration.output())
        self.assertEqual(project.sql("SELECT count(note) FROM orders"), [(0,)])

    def test_within_a_block(self):
        self.assert_request_succeeds(block(f"{WEAK} PERFORM pg_advisory_xact_lock(1); {STRONG}"))

    def test_after_a_block(self):
        self.assert_request_succeeds(f"{block(WEAK)} SELECT pg_advisory_xact_lock(1); {STRONG}")

    def test_in_a_block_that_follows_the_weaker_lock(self):
        self.assert_request_succeeds(f"{WEAK} SELECT pg_advisory_xact_lock(1); {block(STRONG)}")
