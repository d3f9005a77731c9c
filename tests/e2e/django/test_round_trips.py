"""How many round trips migrate needs, and what must still hold while its bookkeeping is sent together. A relay counts and holds them."""

import signal
import threading
import unittest
from pathlib import Path

from ..support.pooler import Pooler
from ..support.processes import wait_until
from ..support.relay import Relay
from .rounds import RoundsCase
from .shop import INITIAL, SETTINGS

ADDITION = b"ADD COLUMN"
# It uses the driver, which no batch can see.
PROBE = """
from django.db import connection, transaction
def probe(*_, **named):
    with connection.connection.cursor() as cursor:
        cursor.execute("SHOW lock_timeout")
        timeout = cursor.fetchone()[0]
        cursor.execute("SAVEPOINT probe")
        try:
            cursor.execute("ROLLBACK TO syzygy_lock")
            raise SystemExit("the project's code ran inside the savepoint")
        except connection.Database.Error:
            cursor.execute("ROLLBACK TO probe")
        with transaction.atomic():
            cursor.execute("INSERT INTO shop_order (note) VALUES ('undone')")
            transaction.set_rollback(True)
        cursor.execute("INSERT INTO shop_order (note) VALUES (%s)", [timeout])
"""


def field(name):
    return f'migrations.AddField("Order", "{name}", models.IntegerField(null=True))'


class RoundTripsTest(RoundsCase):
    settings = ""
    before = ()  # as in Shop.migrate()

    def setUp(self):
        self.requests, self.on_request = [], lambda data: None
        self.relay = Relay(self.route(), observer=self.observe)
        self.addCleanup(self.relay.close)
        self.site, self.steps = self.shop({"0001_initial": INITIAL}), ["0001_initial"]
        self.site.apps = "syzygy_client"
        self.site.write("settings.py", SETTINGS + self.settings)
        self.migrate()

    def route(self):
        return self.postgres.port

    def observe(self, chunk):
        if chunk.is_request and chunk.round_trip:
            self.requests.append(chunk)
            self.on_request(chunk.data)

    def add(self, *operations):
        name = f"{len(self.steps) + 1:04}_step"
        self.site.step(name, ", ".join(operations), self.steps[-1])
        self.steps.append(name)

    def start(self, *words, **environment):
        self.requests.clear()
        return self.site.migrate("eu", *words, quorum=0, before=self.before, SHOP_PORT=str(self.relay.port), **environment)

    def migrate(self, *words, code=0, **environment):
        process = self.start(*words, **environment)
        self.assertEqual(process.wait(), code, process.output())
        return process.output()

    def round_trips(self):
        return len({chunk.round_trip for chunk in self.requests})

    def round_trips_under_lock(self):
        first = next(chunk.round_trip for chunk in self.requests if ADDITION in chunk.data)
        return next(chunk.round_trip for chunk in self.requests if chunk.round_trip > first and b"COMMIT" in chunk.data) - first

    def columns(self):
        return {name for (name,) in self.site.query("SELECT column_name FROM information_schema.columns WHERE table_name = 'shop_order'")}

    def execute(self, sql):
        with self.postgres.connect(self.site.database) as connection:
            connection.execute(sql)

    def between_migrations(self, sql):
        """Runs it after the first commit of a new column, before the applier's next message reaches the server."""
        awaited = [ADDITION, b"COMMIT", b""]

        def follow(data):
            if awaited and awaited[0] in data:
                awaited.pop(0)
                if not awaited:
                    self.execute(sql)

        self.on_request = follow

    def test_ten_new_fields_cost_at_most_two_and_a_half_times_as_much_and_lock_no_longer(self):
        figures = {}
        for apps in ("syzygy_client", ""):
            for _ in range(10):
                self.add(field(f"f{len(self.steps)}"))
            self.migrate(SHOP_APPS=apps, SYZYGY_PARTY="")
            figures[apps] = self.round_trips(), self.round_trips_under_lock()
        (ours, ours_locked), (plain, plain_locked) = figures.values()
        self.assertEqual(self.site.recorded(), self.steps)
        self.assertLessEqual(ours, 2.5 * plain, figures)
        self.assertLessEqual(ours_locked, plain_locked, figures)

    def test_a_changed_token_stops_the_next_migration(self):
        self.add(field("first"))
        self.add(field("second"))
        self.between_migrations("UPDATE syzygy.fence SET token = token + 100, incarnation = 'another'")
        process = self.start("--vote")
        self.site.waits(process, "another process has taken over")
        before_takeover = process.output().partition("another process has taken over")[0]
        self.assertIn("0002_step... OK", before_takeover)
        self.assertNotIn("0003_step", before_takeover.partition("Running migrations")[2])

    def test_a_migration_that_another_process_has_recorded_is_not_run(self):
        self.add(field("first"))
        self.add(field("second"))
        self.between_migrations("INSERT INTO django_migrations (app, name, applied) VALUES ('shop', '0003_step', now())")
        self.assertIn("shop.0003_step has been applied by another process", self.migrate())
        self.assertEqual(self.columns(), {"id", "note", "first"})

    def test_a_lost_predecessor_is_applied_again_first(self):
        self.add(field("first"))
        self.add(field("second"))
        self.between_migrations(
            "ALTER TABLE shop_order DROP first; DELETE FROM django_migrations WHERE name = '0002_step'; "
            "DELETE FROM syzygy.history WHERE step = 'shop.0002_step'"
        )
        self.assertIn("a migration before shop.0003_step is no longer recorded", self.migrate())
        self.assertEqual((self.site.recorded(), self.columns()), (self.steps, {"id", "note", "first", "second"}))

    def test_a_policy_that_appears_between_two_migrations_is_noticed(self):
        self.add(field("first"))
        self.add('migrations.RunSQL("UPDATE shop_order SET first = 1")')
        self.between_migrations("ALTER TABLE shop_order ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
        self.assertIn("Row-level security may hide rows from shop.0003_step", self.migrate("--discard-dropped", "shop_order", code=1))

    def test_the_error_of_a_statement_that_waited_fails_its_own_migration(self):
        for name in ("first", "second", "third"):
            self.add(field(name))
        self.execute("ALTER TABLE django_migrations ADD CONSTRAINT refuses_second CHECK (name <> '0003_step')")
        self.assertIn("refuses_second", self.migrate("--vote", code=1))
        self.assertEqual((self.site.recorded(), self.columns()), (self.steps[:2], {"id", "note", "first"}))
        self.assertIn("shop.0003_step failed with IntegrityError", str(self.target(self.site)))

    def test_a_statement_behind_others_keeps_its_text_and_its_error(self):
        self.add(field("first"), """migrations.RunSQL([("INSERT INTO shop_order (note) VALUES (%s || '%%')", ["it's 5"])])""")
        self.add(field("second"), """migrations.RunSQL("COMMENT ON TABLE shop_order IS '100%'; SELEC 1")""")
        self.assertIn('syntax error at or near "SELEC"', self.migrate(code=1).rpartition("ProgrammingError")[2])
        self.assertEqual(self.site.query("SELECT note FROM shop_order"), [("it's 5%",)])
        self.assertEqual((self.site.recorded(), self.columns()), (self.steps[:2], {"id", "note", "first"}))

    def test_a_function_runs_outside_the_savepoint_and_its_timeout(self):
        self.site.write("probe.py", PROBE)
        self.add(field("first"), 'migrations.RunPython(__import__("probe").probe)')
        self.migrate()
        self.assertEqual(self.site.query("SELECT note FROM shop_order"), [("0",)])

    def test_so_does_a_receiver_of_the_history_row(self):
        self.site.write("shop/models.py", PROBE + "from django.db.models import signals\nsignals.post_save.connect(probe)\n")
        self.add(field("first"))
        self.migrate(SYZYGY_LOCK_TIMEOUT="7s")
        self.assertEqual(self.site.query("SELECT note FROM shop_order"), [("7s",)])

    def test_a_frozen_applier_loses_its_lock_and_recovers(self):
        self.add(field("first"))
        is_started, is_frozen = threading.Event(), threading.Event()

        def freeze(data):
            if ADDITION in data and not is_frozen.is_set():
                is_started.wait()
                process.popen.send_signal(signal.SIGSTOP)
                is_frozen.set()

        def timeouts():
            return Path(self.postgres.log).read_text().count("idle-in-transaction timeout")

        self.on_request, earlier = freeze, timeouts()
        process = self.start()
        is_started.set()
        wait_until("the server ends the applier's session", lambda: timeouts() > earlier)
        self.assertEqual(self.site.query("SELECT count(*) FROM shop_order"), [(0,)])
        self.assertEqual(self.columns(), {"id", "note"})
        process.popen.send_signal(signal.SIGCONT)
        self.ended(self.site, [process])
        self.assertEqual((self.site.recorded(), self.columns()), (self.steps, {"id", "note", "first"}))

    def test_a_revert_keeps_a_copy_and_both_histories(self):
        self.add(field("first"), field("second"))
        self.migrate()
        self.execute("INSERT INTO shop_order (first) VALUES (1)")
        self.assertIn("kept a copy of", self.migrate("shop", "0001"))
        self.assertEqual((self.site.recorded(), self.columns()), (self.steps[:1], {"id", "note"}))
        history = "SELECT direction, reverted_by IS NULL FROM syzygy.history WHERE step = 'shop.0002_step' ORDER BY seq"
        self.assertEqual(self.site.query(history), [("up", False), ("down", True)])


class PooledTest(RoundTripsTest):
    def route(self):
        pooler = Pooler(self.postgres)
        self.addCleanup(pooler.close)
        return pooler.port


class ServerSideBindingTest(RoundTripsTest):
    settings = 'DATABASES["default"]["OPTIONS"] = {"server_side_binding": True}\n'


class Psycopg2Test(RoundTripsTest):
    settings = 'import sys, psycopg2\nsys.modules["psycopg"] = None\n'
    before = ("env",)  # the fork server has imported psycopg 3


if __name__ == "__main__":
    unittest.main()
