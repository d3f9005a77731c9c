"""Asking the release gate before a step, against a scripted daemon."""

import unittest
from unittest import mock

from syzygy_client.daemon.http_client import Daemon
from syzygy_client.daemon.session import GateClosed, RunRevoked, Session
from syzygy_client.errors import SyzygyError

from .scripted import Reply, ScriptedServer, problem
from .test_session import link


def stop(state):
    target = {"name": "orders", "revision": "9", "rounds": [{"id": "r1", "state": f"ROUND_STATE_{state}"}]}
    return Reply(200, {"verdict": "VERDICT_STOP", "notice": "paused", "target": target})


class BeginStepTest(unittest.TestCase):
    def begin(self, *replies):
        def ignore(*_):
            return False

        self.said = []
        self.server = ScriptedServer(list(replies))
        self.addCleanup(self.server.close)
        daemon = Daemon(link(self.server.url))
        session = Session(daemon, "orders", "eu", 2, 30.0, ignore, ignore, ignore, self.said.append, ignore, ignore, ignore, {})
        self.addCleanup(session.close)
        session.me.running_round = "r1"
        session.begin_step(3)

    @mock.patch("syzygy_client.daemon.session.ASK_AGAIN_SECONDS", 0)
    def test_it_asks_anew_until_the_sidecars_have_had_time(self):
        wait = Reply(200, {"verdict": "VERDICT_WAIT", "notice": "an outage"})
        self.begin(wait, wait, Reply(200, {"verdict": "VERDICT_PROCEED"}))
        asked = [(one.body["request"]["sequence"], one.body["stepIndex"]) for one in self.server.asked]
        self.assertEqual(asked, [("1", 3), ("2", 3), ("3", 3)])
        self.assertEqual(self.said, ["waiting to start the next migration: an outage"])

    def test_a_closed_gate_differs_from_a_lost_round(self):
        with self.assertRaisesRegex(GateClosed, "paused"):
            self.begin(stop("SUPERSEDED"))
        with self.assertRaises(RunRevoked):
            self.begin(stop("RECOVERING"))

    def test_a_refusal_stops_the_step(self):
        with self.assertRaisesRegex(SyzygyError, "no such route.*upgrade syzygyd"):
            self.begin(problem(404, "no such route", "ROUTE_UNKNOWN"))
        with self.assertRaises(SyzygyError):
            self.begin(Reply(404, b"404 page not found"))
