"""Joins against a scripted daemon: prefixes, votes, and refusals."""

import unittest

from syzygy_client.daemon.http_client import Daemon
from syzygy_client.daemon.plan import POST_DEPLOY, Plan, Step
from syzygy_client.daemon.release_check import record_release
from syzygy_client.daemon.session import LATE_PREFIXES_MAX, Pending, Session
from syzygy_client.errors import Refused, RoundEnded, Unavailable
from syzygy_client.settings import load_rounds

from .scripted import DROP, Reply, ScriptedServer, problem, unused_url

A, B = (Step(f"shop.000{n}_drop", f"{n}" * 64, stage=POST_DEPLOY) for n in (1, 2))
MANIFEST = {"steps": [{"id": A.id}, {"id": B.id}]}
SNAPSHOT = {"token": "0", "standing": [], "standingAll": True, "applied": {"steps": []}}
VOTE = {"voteFor": "60s"}
NOTHING_PENDING = Reply(200, {"verdict": "VERDICT_NOTHING_PENDING"})


def link(url):
    return load_rounds({"target": "orders", "url": url, "connect_timeout": "100ms"}, {}).link


def joined(asked, verdict, state, **more):
    """The answer to a join, with a round of its own plan. The request's sequence number serves as the revision."""
    request = asked.body["request"]
    member = {"party": "eu", "incarnation": request["incarnation"], "standing": "STANDING_COUNTED", "mayApply": True, "voteUntil": "later"}
    one = {"id": f"r{request['sequence']}", "state": f"ROUND_STATE_{state}", "plan": asked.body["plan"], "members": [member]}
    one.update(present=1, quorum={"parties": 2}, **more)
    target = {"name": "orders", "revision": request["sequence"], "rounds": [one]}
    return Reply(200, {"verdict": f"VERDICT_{verdict}", "roundId": one["id"], "target": target})


def offer(asked):
    return joined(asked, "WAIT", "SUPERSEDED", prefix=1)


def ids(join):
    return [step["id"] for step in join.get("plan", {}).get("steps", [])]


class SessionTest(unittest.TestCase):
    def session(self, on_join, steps=(A, B), about=VOTE, timeout=30.0, url=""):
        def script(asked):
            if not asked.path.endswith("/join"):
                return Reply(200, {})
            self.joins.append(asked.body)
            return on_join(asked)

        def read():
            return Pending(Plan(self.steps) if self.steps else None, {}, SNAPSHOT, MANIFEST)

        def ignore(*_):
            return False

        self.joins, self.warnings, self.steps = [], [], steps
        server = ScriptedServer(script)
        self.addCleanup(server.close)
        daemon = Daemon(link(url or server.url))
        about = {"preDeploy": False, **about}
        session = Session(daemon, "orders", "eu", 2, timeout, read, ignore, ignore, ignore, self.warnings.append, ignore, ignore, about)
        self.addCleanup(session.close)
        return session

    def in_turn(self, *answers):
        return lambda asked: answers[len(self.joins) - 1](asked)

    def test_it_joins_with_the_prefix_and_then_with_the_rest(self):
        answers = (offer, lambda asked: joined(asked, "APPLIED", "SUCCEEDED"), lambda asked: joined(asked, "DONE", "GATHERING"))
        session = self.session(self.in_turn(*answers), timeout=0.0)
        self.assertFalse(session.next().voted)
        self.assertEqual(session.prefix, Plan((A,)))
        self.steps = (B,)
        session.join_with_rest()
        self.assertTrue(session.next().voted)
        self.assertEqual([ids(join) for join in self.joins], [[A.id, B.id], [A.id], [B.id]])
        self.assertEqual([(join["manifest"], join["acceptsPrefix"]) for join in self.joins], [(MANIFEST, True)] * 3)
        self.assertEqual([float(join["timeout"][:-1]) > 1 for join in self.joins], [False, True, True])

    def test_a_prefix_that_was_applied_meanwhile_is_dropped(self):
        def overtaken(asked):
            self.steps = (B,)
            return offer(asked)

        session = self.session(self.in_turn(overtaken, lambda asked: joined(asked, "DONE", "GATHERING")))
        session.next()
        self.assertEqual((ids(self.joins[1]), session.prefix), ([B.id], None))

    def test_a_superseded_prefix_returns_to_the_whole_plan(self):
        answers = (offer, lambda asked: joined(asked, "WAIT", "SUPERSEDED"), lambda asked: joined(asked, "DONE", "GATHERING"))
        self.session(self.in_turn(*answers)).next()
        self.assertEqual([ids(join) for join in self.joins], [[A.id, B.id], [A.id], [A.id, B.id]])

    def test_offers_do_not_prolong_the_wait_without_end(self):
        with self.assertRaises(RoundEnded):
            self.session(offer, timeout=0.0).next()
        self.assertEqual(len(self.joins), 2 * LATE_PREFIXES_MAX + 1)

    def test_a_closed_gate_decides_the_exit_code_without_the_whole_quorum(self):
        with self.assertRaises(RoundEnded) as ended:
            self.session(lambda asked: joined(asked, "WAIT", "GATHERING", gate={"shut": True}), timeout=0.0).next()
        self.assertEqual(ended.exception.returncode, 86)

    def test_a_replaced_vote_has_no_round(self):
        notice = "a later vote of eu has replaced this one"
        over = self.session(lambda _: Reply(200, {"verdict": "VERDICT_DONE", "notice": notice})).next()
        self.assertEqual((over.voted, over.text), (True, f"nothing to do: {notice}"))

    def test_a_vote_with_nothing_pending_is_retried(self):
        session = self.session(self.in_turn(lambda _: DROP, lambda _: NOTHING_PENDING), steps=())
        session._daemon.answered = True  # so that the short connect timeout does not apply
        self.assertTrue(session.next().nothing_pending)
        self.assertEqual([(join["manifest"], join["voteFor"]) for join in self.joins], [(MANIFEST, "60s")] * 2)

    def test_with_nothing_pending_only_a_vote_needs_the_daemon(self):
        with self.assertRaises(Unavailable):
            self.session(None, steps=(), url=unused_url()).next()
        self.assertTrue(self.session(None, steps=(), about={}, url=unused_url()).next().nothing_pending)
        self.assertEqual(len(self.warnings), 1)

    def test_a_daemon_that_lacks_a_field_is_asked_once_and_must_be_upgraded(self):
        refusal = problem(400, "acceptsPrefix: Cannot find field.", "JSON_INVALID")
        with self.assertRaisesRegex(Refused, "acceptsPrefix: Cannot find field. If the daemon is older .* upgrade syzygyd"):
            self.session(lambda _: refusal).next()
        self.assertEqual(len(self.joins), 1)


class RecordReleaseTest(unittest.TestCase):
    def warning(self, reply):
        server = ScriptedServer([reply])
        self.addCleanup(server.close)
        warning = record_release(link(server.url), "orders", "v1", MANIFEST)
        (asked,) = server.asked
        self.assertEqual(asked.path, "/v1/targets/orders/check-release")
        self.assertEqual(asked.body, {"release": "v1", "manifest": MANIFEST, "record": True, "mayLackIndexes": True})
        return warning

    def test_only_an_incompatible_release_is_reported(self):
        for kind in ("COMPATIBLE", "UNKNOWN_HISTORY", "NEEDS_PENDING", "LACKS_APPLIED", "CHECKSUM_DIFFERS"):
            warning = self.warning(Reply(200, {"compatibility": {"kind": f"KIND_{kind}", "step": B.id}}))
            self.assertEqual(B.id in warning, kind in ("LACKS_APPLIED", "CHECKSUM_DIFFERS"), kind)

    def test_a_new_target_causes_no_warning(self):
        self.assertEqual(self.warning(problem(404, "not found")), "")

    def test_a_daemon_that_cannot_be_used_causes_only_a_warning(self):
        for reply in (DROP, problem(401, "invalid token")):
            self.assertIn("v1", self.warning(reply))


if __name__ == "__main__":
    unittest.main()
