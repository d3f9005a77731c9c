"""A migration and its restore, beside writers and among kills, give the database that the acknowledged writes alone would give.

SYZYGY_UNDO_ROUTES is a regular expression for the routes to run instead of the sample. SYZYGY_SEED chooses the writes and the last kill.
"""

import json
import os
import re
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from random import Random

import psycopg

from .case import VacuumedTest
from .change_routes import ROUTES, USERS

SAMPLE = "^(backfill|cycle of two tables|shifted keys|no key)$"
SEED = os.environ.get("SYZYGY_SEED", "1")
WRITERS = 2
# Each ends one run. "changes" are the transactions that open the log, arm and disarm a table, and close the log. A step commits only once,
# so it can reach only one of AFTER_COMMIT.
ARMING = ("target_changes_after_commit:2", "target_changes_before_commit", "target_changes_after_commit")
IN_BACKFILL = ("target_batch_before_commit:2", "target_batch_after_commit")
AFTER_COMMIT = ("target_step_after_commit", "applier.after_step")
IN_RESTORE = ("restore.marked", "restore.planned", "restore.advanced")
TABLES = "SELECT oid::regclass::text FROM pg_class WHERE relkind = 'r' AND relnamespace::regnamespace::text !~ '^(pg_|syzygy|information_schema)'"
LEFTOVERS = """SELECT tgname FROM pg_trigger WHERE tgname ~ 'syzygy_keep' UNION ALL SELECT proname FROM pg_proc WHERE proname ~ 'changes_[0-9]'
UNION ALL SELECT relname FROM pg_class WHERE relname ~ '^syzygy_changes_[0-9]+[_x]'"""


def contents(url):
    with psycopg.connect(url) as db:
        return {table: sorted(db.execute(f"SELECT t::text FROM ONLY {table} t")) for (table,) in db.execute(TABLES).fetchall()}


@contextmanager
def writers(url, seed):
    """Yields the statements that have changed a row. Each writer has its own rows, so their order among each other does not matter."""
    acknowledged, stop = [], threading.Event()

    def write(number):
        random = Random(f"{seed} {number}")
        with psycopg.connect(url, autocommit=True) as db:
            while not stop.wait(0.02):
                change = random.choice(["hits = hits + 1"] * 9 + [f"bio = 'app {len(acknowledged)}'"])
                statement = f"UPDATE users SET {change} WHERE id = {random.randrange(1 + number, 41, WRITERS)}"
                acknowledged.extend([statement] * db.execute(statement).rowcount)

    with ThreadPoolExecutor(WRITERS) as pool:
        running = [pool.submit(write, number) for number in range(WRITERS)]
        try:
            yield acknowledged
        finally:
            stop.set()
        for writer in running:
            writer.result()


class UndoOracle(VacuumedTest):
    def migrate_among_kills(self, text, random):
        in_step = IN_BACKFILL if "syzygy:backfill" in text else ("target_step_before_commit", random.choice(AFTER_COMMIT))
        for point in (*ARMING, *in_step):
            self.migrate(text, code=-signal.SIGKILL, SYZYGY_KILL_AT=point)
        self.await_autovacuum()
        self.run_cli("migrate", "--local", SYZYGY_KILL_AT="target_changes_after_commit")  # while it cleans up, if anything is left
        self.migrate(text)

    def restore_among_kills(self):
        arguments = ("0002", "--partial", "--allow-triggers", "--output", "json")
        for point in IN_RESTORE:
            self.restore(*arguments, code=-signal.SIGKILL, SYZYGY_KILL_AT=point)
        report = json.loads(self.restore(*arguments).out)
        self.assertEqual(report["gaps"], [])
        self.assertLessEqual(
            {count["outcome"] for count in report["outcomes"]}, {"restored", "partial", "already_back", "written_later"}, report
        )

    def run_route(self, name, restores=True):
        """Returns the contents of the database, and those that it should have."""
        route, application = ROUTES[name], self.role("application")
        self.configure('keep_dropped = "7d"', 'keep_changed = "try"')
        self.admin(f"GRANT {application} TO {self.owner}")
        self.migrate(f"{USERS}{route.setup} GRANT ALL ON ALL TABLES IN SCHEMA public TO {application};")
        text = route.marker + "".join(f"{statement};\n" for statement in route.statements).replace("APPLICATION", application)
        with writers(self.url_of(application), f"{SEED} {name}") as acknowledged:
            self.migrate_among_kills(text, Random(f"{SEED} {name}"))
            if restores:
                self.await_autovacuum()
                self.restore_among_kills()
        self.assertTrue(acknowledged)
        self.assertEqual(self.sql(LEFTOVERS), [])

        self.postgres.create_database(f"{self.database}_expected")
        self.addCleanup(self.postgres.drop_database, f"{self.database}_expected")
        expected = f"{self.superuser}_expected"
        with psycopg.connect(expected, autocommit=True) as db:
            db.execute(USERS + route.setup)
            db.execute(";".join([*acknowledged, *(route.statements[number] for number in route.lasting)]))
        return contents(self.superuser), contents(expected)

    def test_the_oracle_fails_without_the_restore(self):
        self.assertNotEqual(*self.run_route("delete", restores=False))


def add_test(name):
    def test(self):
        found, expected = self.run_route(name)
        self.assertEqual(found.keys(), expected.keys())
        for table, rows in found.items():
            self.assertCountEqual(rows, expected[table], f"{table}; replay: SYZYGY_SEED={SEED} SYZYGY_UNDO_ROUTES='^{name}$'")

    setattr(UndoOracle, "test_" + re.sub(r"\W+", "_", name), test)


for route_name in filter(re.compile(os.environ.get("SYZYGY_UNDO_ROUTES", SAMPLE)).search, ROUTES):
    add_test(route_name)
