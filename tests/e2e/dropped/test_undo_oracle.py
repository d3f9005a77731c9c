"""A migration and its restore, beside writers and among kills, give the database that the acknowledged writes alone would give.

A restore also never removes the only copy of something that the application wrote, even if a later migration has dropped its column.
If the writers change the source of a move, each moved value stays in the tables or in --as for a whole retention period after the restore.

SYZYGY_UNDO_ROUTES is a regular expression for the routes to run instead of the sample. SYZYGY_SEED chooses the writes and the last kill.
"""

import itertools
import json
import os
import re
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from functools import partial
from random import Random

import psycopg

from .case import POST, REFUSED
from .change_routes import ROUTES, TOKEN, USERS, WRITES
from .undo import HOUR, RETENTION, UndoTest

SAMPLE = (
    "^(backfill|cycle of two tables|shifted keys|no key|trigger inserts|trigger counts|moved to another table|moved unseen, source written"
    "|moved, source written|widened, other column dropped)$"
)
SEED = os.environ.get("SYZYGY_SEED", "1")
WRITERS = 2
NEW_NUMBERS = itertools.count(5000)
# Each ends one run. "changes" are the transactions that open the log, arm and disarm a table, and close the log. A step commits only once,
# so it can reach only one of AFTER_COMMIT.
ARMING = ("target_changes_after_commit:2", "target_changes_before_commit", "target_changes_after_commit")
IN_BACKFILL = ("target_batch_before_commit:2", "target_batch_after_commit")
AFTER_COMMIT = ("target_step_after_commit", "applier.after_step")
IN_RESTORE = ("restore.marked", "restore.planned", "restore.advanced")
RESTORE = ("0002", "--partial", "--allow-triggers", "--output", "json")
WRITE_TO_SOURCE = "update users set bio = 'app 1' where id = 1"
HARMLESS = {"restored", "partial", "already_back", "written_later", "row_gone", "left_to_trigger"}
TABLES = "SELECT oid::regclass::text FROM pg_class WHERE relkind = 'r' AND relnamespace::regnamespace::text !~ '^(pg_|syzygy|information_schema)'"
LEFTOVERS = """SELECT tgname FROM pg_trigger WHERE tgname ~ 'syzygy_keep' UNION ALL SELECT proname FROM pg_proc WHERE proname ~ 'changes_[0-9]'
UNION ALL SELECT relname FROM pg_class WHERE relname ~ '^syzygy_changes_[0-9]+[_x]'"""


def contents(url):
    with psycopg.connect(url) as db:
        return {table: sorted(db.execute(row_texts(db, table))) for (table,) in db.execute(TABLES).fetchall()}


def row_texts(db, table):
    """The columns are sorted, because a restored one is the last."""
    names = "SELECT string_agg(quote_ident(attname), ', ' ORDER BY attname) FROM pg_attribute WHERE attrelid = %s::regclass AND attnum > 0 AND NOT attisdropped"
    return f"SELECT row({db.execute(names, [table]).fetchone()[0]})::text FROM ONLY {table}"


def tokens(tables):
    return set(re.findall(TOKEN, str(tables)))


@contextmanager
def writers(url, templates, seed, acknowledged, expected_errors):
    """Adds the statements that have changed a row. Each writer has its own rows, so their order among each other does not matter."""
    stop = threading.Event()

    def write(number):
        random = Random(f"{seed} {number}")
        with psycopg.connect(url, autocommit=True) as db:
            while not stop.wait(0.02):
                user, other = (random.randrange(first + number, first + 40, WRITERS) for first in (1, 561))
                statement = random.choice(templates).format(user=user, other=other, new=next(NEW_NUMBERS))
                with suppress(*expected_errors):
                    acknowledged.extend([statement] * db.execute(statement).rowcount)

    with ThreadPoolExecutor(WRITERS) as pool:
        running = [pool.submit(write, number) for number in range(WRITERS)]
        try:
            yield
        finally:
            stop.set()
        for writer in running:
            writer.result()


class UndoOracle(UndoTest):
    def migrate_among_kills(self, text, random):
        in_step = IN_BACKFILL if "syzygy:backfill" in text else ("target_step_before_commit", random.choice(AFTER_COMMIT))
        for point in (*ARMING, *in_step):
            self.migrate(text, code=-signal.SIGKILL, SYZYGY_KILL_AT=point)
        self.await_autovacuum()
        self.run_cli("migrate", "--local", SYZYGY_KILL_AT="target_changes_after_commit")  # while it cleans up, if anything is left
        self.migrate(text)

    def arguments_for(self, route):
        """Only a move may need --overwrite, and its refusal leaves the moved values."""
        if not route.moved or not json.loads(self.restore(*RESTORE, "--dry-run").out).get("refused"):
            return RESTORE
        moved = sorted(self.sql(route.moved))
        self.restore(*RESTORE, code=REFUSED)
        self.assertEqual(sorted(self.sql(route.moved)), moved)
        return (*RESTORE, "--overwrite")

    def assert_values_outlast_the_restore(self, values):
        self.age_copies(RETENTION - HOUR)
        self.ends(0, self.run_cli("migrate", "--local"))
        self.run_cli("dropped", "restore", "0002", "--as", "changed_rows")
        self.assertEqual(values - tokens(contents(self.superuser)), set(), "moved values exist nowhere")
        self.sql("DROP TABLE changed_rows")

    def restore_among_kills(self, route):
        arguments = self.arguments_for(route)
        for point in IN_RESTORE:
            self.restore(*arguments, code=-signal.SIGKILL, SYZYGY_KILL_AT=point)
        ended = self.run_cli("dropped", "restore", *arguments)
        self.assertIn(ended.code, (0, REFUSED), ended.err)
        return ended

    def finish_restore(self, route, ended):
        if route.drops_source:
            notes = ended._replace(out="\n".join(json.loads(ended.out)["notes"]))
            self.take_advice(notes, "(?:syzygy dropped restore users.bio|ALTER TABLE)")
            ended = self.restore(*self.arguments_for(route))
        report = json.loads(self.ends(0, ended).out)
        self.assertEqual(report["gaps"], [])
        self.assertLessEqual({count["outcome"] for count in report["outcomes"]}, HARMLESS, report)

    def run_route(self, name, restores=True):
        """Returns the contents of the database, and those that it should have."""
        route, application = ROUTES[name], self.role("application")
        self.configure()
        self.admin(f"GRANT {application} TO {self.owner}")
        self.migrate(f"{USERS}{route.setup} GRANT ALL ON ALL TABLES IN SCHEMA public TO {application};")
        text = route.marker + "".join(f"{statement};\n" for statement in route.statements).replace("APPLICATION", application)
        acknowledged = []
        writing = partial(writers, self.url_of(application), [*WRITES, *route.writes], acknowledged=acknowledged)
        lost_parent = [psycopg.errors.ForeignKeyViolation] if "references" in route.setup else []
        lost_column = [psycopg.errors.UndefinedColumn] if route.drops_source else []
        with writing(f"{SEED} {name}", expected_errors=lost_parent):
            self.migrate_among_kills(text, Random(f"{SEED} {name}"))
        if route.moved:  # whatever the writers have chosen
            self.sql(WRITE_TO_SOURCE)
            acknowledged.append(WRITE_TO_SOURCE)
        moved = tokens(self.sql(route.moved)) if route.moved else set()
        if route.later:  # without writers, because the copy of a dropped column lacks the latest writes
            self.migrate(f"{POST}{route.later};")
        before = after = contents(self.superuser)
        if restores:
            self.age_copies(RETENTION - HOUR)
            with writing(f"{SEED} {name} restore", expected_errors=lost_parent + lost_column):
                self.await_autovacuum()
                ended = self.restore_among_kills(route)
            after = contents(self.superuser)
        self.assertTrue(acknowledged)

        self.postgres.create_database(f"{self.database}_expected")
        self.addCleanup(self.postgres.drop_database, f"{self.database}_expected")
        expected = f"{self.superuser}_expected"
        with psycopg.connect(expected, autocommit=True) as db:
            db.execute(";".join([USERS + route.setup, *acknowledged]))
            self.assertEqual(tokens(contents(expected)) & tokens(before) - tokens(after), set(), "the restore removed the only copies")
            db.execute(";".join([*(route.statements[number] for number in route.lasting), "" if route.drops_source else route.later]))
        if restores:
            self.finish_restore(route, ended)
        if moved:
            self.assert_values_outlast_the_restore(moved)
        self.assertEqual(self.sql(LEFTOVERS), [])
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
