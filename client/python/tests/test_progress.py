"""The typed progress that an applier sends."""

import importlib.util
import unittest
from unittest import mock

from syzygy_client.daemon.coded_message import coded
from syzygy_client.daemon.http_client import Daemon
from syzygy_client.daemon.plan import Plan
from syzygy_client.daemon.progress import LOCK_WAIT, Progress
from syzygy_client.daemon.session import Pending, Session
from syzygy_client.settings import load_rounds

from .scripted import Reply, ScriptedServer
from .test_presence import until

WAIT = Progress("waiting", LOCK_WAIT, blocker_pid=7, blocker="session 7 (psql)", attempt=2, retry_in=0.25, waited=12.0)


class ProgressTest(unittest.TestCase):
    def applier(self, on_progress, on_report=None):
        """A session that has been elected and told to proceed."""

        def script(asked):
            verb = asked.path.rsplit("/", 1)[1]
            if verb == "progress":
                self.sent.append(asked.body["progress"])
                return on_progress(asked.body["progress"])
            if verb == "report":
                self.sent.append(asked.body)
                return on_report(asked.body)
            one = {"id": "r1", "state": "ROUND_STATE_ELECTED", "applier": {"incarnation": session.me.incarnation, "token": "1"}}
            verdict = "VERDICT_PROCEED" if verb == "confirm" else "VERDICT_WAIT"
            target = {"name": "orders", "revision": "1", "rounds": [one]}
            return Reply(200, {"verdict": verdict, "roundId": "r1", "applier": True, "target": target})

        def ignore(*_):
            return False

        self.sent, self.interrupts = [], []
        server = ScriptedServer(script)
        self.addCleanup(server.close)
        link = load_rounds({"target": "orders", "url": server.url}, {}).link
        session = Session(
            Daemon(link),
            "orders",
            "eu",
            1,
            30.0,
            lambda: Pending(Plan(), {}, {}),
            ignore,
            ignore,
            ignore,
            ignore,
            self.interrupts.append,
            ignore,
            {},
        )
        self.addCleanup(session.close)
        session.next()
        self.assertEqual(session.confirm(claim="CLAIM_COMPLETE", fenced=True), 0)
        return session

    def test_a_lock_wait_is_sent_as_fields(self):
        self.applier(lambda _: Reply(200, {})).progress(1, 3, "shop.0002", WAIT)
        until(lambda: self.sent)
        self.assertEqual(
            self.sent[0],
            {
                "stepIndex": 1,
                "stepCount": 3,
                "stepId": "shop.0002",
                "note": "waiting",
                "kind": "KIND_LOCK_WAIT",
                "blocker": {"pid": 7, "holder": "session 7 (psql)"},
                "attempt": 2,
                "retryIn": "0.250s",
                "waited": "12.000s",
            },
        )

    def test_running_has_a_kind_so_that_its_note_is_not_parsed(self):
        self.assertEqual(Progress("blocked by session 7").to_json(), {"note": "blocked by session 7", "kind": "KIND_RUNNING"})

    def test_the_answer_can_abort_the_run(self):
        self.applier(lambda _: Reply(200, {"severed": True})).progress(1, 3, "shop.0002", WAIT)
        until(lambda: self.interrupts)
        self.assertEqual(self.interrupts, ["the round was aborted"])

    def test_a_note_is_sent_with_its_code(self):
        waiting = Progress("waiting", LOCK_WAIT, coded_note=coded("BLOCKED", session="session 7"))
        self.applier(lambda _: Reply(200, {})).progress(1, 3, "shop.0002", waiting)
        until(lambda: self.sent)
        self.assertEqual(self.sent[0]["codedNote"], {"code": "BLOCKED", "arguments": {"session": "session 7"}})

    def test_a_report_is_sent_with_its_code(self):
        self.applier(None, lambda _: Reply(200, {})).report("FAILED", message="differs", codedMessage=coded("PLAN_DIFFERS"))
        (report,) = self.sent
        self.assertEqual(report["codedMessage"], {"code": "PLAN_DIFFERS", "arguments": {}})


@unittest.skipUnless(importlib.util.find_spec("django"), "needs Django")
class LockWaitTest(unittest.TestCase):
    def lock_wait(self, holders):
        """`holders`: the rows that each check of the locks returns."""
        from syzygy_client.analysis.sql.table_locks import ACCESS_EXCLUSIVE, TableLock
        from syzygy_client.database.lock_wait import LockWait

        self.told = []
        database = mock.Mock()
        database.raw = lambda sql, params=None, fetch=False: holders()
        database.value = lambda sql: True  # this role may see the locks
        return LockWait(database, 0.01, 30.0, [TableLock("orders", ACCESS_EXCLUSIVE)], True, self.told.append)

    def test_the_holder_is_reported_until_the_table_is_free(self):
        report = ("3/9", "orders", 7, "psql", "idle in transaction", 60, "", False, False)
        self.lock_wait(lambda: [] if self.told else [report]).before_attempt()
        wait, running = self.told
        self.assertEqual((wait.kind, wait.blocker_pid, wait.blocker), (LOCK_WAIT, 7, "session 7 (psql, idle in transaction, for 60 s)"))
        self.assertGreater(wait.waited, 0)
        self.assertEqual(running, Progress())

    def test_a_lock_timeout_has_its_attempt_and_retry_time(self):
        self.lock_wait(list).timed_out(Exception())
        self.assertEqual([(one.kind, one.attempt, one.retry_in > 0) for one in self.told], [(LOCK_WAIT, 1, True)])
