"""When the changes that were kept for old code may be dropped."""

import unittest
from datetime import datetime, timezone

from syzygy_client.daemon import deployment_end
from syzygy_client.daemon.deployment_end import Terms, end_of_hold, is_suspended, why_closed, why_undeployed

TERMS = Terms("v2", ("eu", "us"), 2, True, 100.0)


def at(seconds):
    return datetime.fromtimestamp(seconds, timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def region(party, **changes):
    return {"party": party, "release": "v2", "voteRelease": "v2", "voteUntil": at(2000), "hasReported": True, **changes}


def view(us=None, **fields):
    return {"now": at(1000), "regions": [region("eu"), region("us", **(us or {}))], **fields}


def event(kind, seconds, **fields):
    return {"kind": f"EVENT_KIND_{kind}", "at": at(seconds), **fields}


class GateTest(unittest.TestCase):
    def test_what_closes_it(self):
        report = {"running": [{"party": "eu", "release": "report-7", "silent": 1}]}
        for target, why in (
            (view(), None),
            (view(**report), "release report-7 is running"),
            (view(**report, compatible=[{"release": "report-*"}]), "release report-7 is running"),
            (view(**report, compatible=[{"release": "report-*", "allSteps": True}]), None),
            (view(**report, gateMode="GATE_MODE_WARN"), None),
            (view(paused={}, gateMode="GATE_MODE_OFF"), "the release gate is paused"),
            (view(resync={}), "the daemon's store was restored or reset"),
            (view({"rejected": True}), "the daemon has no reports from the instances in us"),
            (view({"hasReported": False}), "the daemon has no reports from the instances in us"),
            (view({"hasReported": False}, exempt=[{"party": "us"}]), None),
        ):
            self.assertEqual(why_closed(target, "v2"), why, target)

    def test_which_regions_have_deployed(self):
        for changes in ({"voteRelease": "v1"}, {"release": "v1"}, {"idleRelease": "v1"}, {"voteUntil": at(999.5)}):
            self.assertEqual(why_undeployed(view(changes), TERMS), "us must still deploy v2 and run migrate --deployed")
            self.assertEqual(why_undeployed(view(changes), TERMS._replace(regions=())), "1 of 2 regions have voted for v2")
            self.assertIsNone(why_undeployed(view(changes, excuses=[{"party": "us"}]), TERMS))
        self.assertIsNone(why_undeployed(view({"idleRelease": "v2"}), TERMS))
        self.assertEqual(why_undeployed(view(pin={"parties": 3}), TERMS), "2 of 3 regions have voted for v2")
        self.assertIn("the hold starts with", why_undeployed(view(), Terms("", (), 1, False, 100.0)))

    def test_an_old_release_that_runs_alone_suspends_the_vote(self):
        us = region("us", votedAt=at(500), running=[{"release": "v2"}])
        for history, expected in {
            "+v1 -v1 vote +v2": False,
            "+v1 +v2 vote -v1": False,
            "+v2 vote +v1 -v1": False,
            "vote +v1 -v1 +v2": True,
            "+v2 vote +v1 -v2 +v2 -v1": True,
        }.items():
            words = history.split()
            kinds = {"+": "RELEASE_CAME", "-": "RELEASE_GONE", "v": "VOTE_STANDS"}
            events = [event(kinds[word[0]], 500 + n - words.index("vote"), party="us", text=word[1:]) for n, word in enumerate(words)]
            self.assertEqual(is_suspended(view(), us, events), expected, history)
            self.assertFalse(is_suspended(view(), {**us, "party": "eu"}, events))


class HoldTest(unittest.TestCase):
    def test_what_restarts_it(self):
        instances = [{"party": "eu", "release": "v2", "since": at(seconds)} for seconds in (200, 400)]
        for last, end in (
            (event("PARTY_VISITED", 500, party="eu", incarnation="a"), 110),
            (event("RELEASE_GONE", 500.25, party="eu", text="v1"), 600.25),
            (event("RELEASE_GONE", 500, party="eu", text="v2"), 110),
            (event("VOTE_STANDS", 500, party="eu", incarnation="a"), 600),
            (event("VOTE_STANDS", 500, party="eu"), 110),  # renewed by an instance
            (event("PARTY_JOINED", 500, party="eu", incarnation="a", roundId="r"), 300),
            (event("PARTY_JOINED", 500, party="us", incarnation="a", roundId="r"), 600),
            (event("GATE_SET", 500, party="us"), 600),
            (event("GATE_SET", 500), 525),
            (event("GATE_SET", 500, actor="anna"), 110),
        ):
            self.assertEqual(end_of_hold(view(), instances, [event("BOUND", 10), last], TERMS), end, last)
        self.assertEqual(end_of_hold(view(), instances, [event("BOUND", 10)], TERMS._replace(votes=False)), 300)

    def test_the_events_cover_the_hold(self):
        class History:
            def ask(self, path, patience):
                query = dict(pair.split("=") for pair in path.partition("?")[2].split("&"))
                rest = events[max(int(query["after"]) - 1000, 0) :]
                return None, {"events": rest[: int(query["pageSize"])], "more": len(rest) > int(query["pageSize"])}

        events = [event("PARTY_VISITED", revision, revision=str(revision)) for revision in range(1001, 5001)]  # the rest is pruned
        for since, first in ((5000, 5000), (3500, 2953), (7, 1001)):
            self.assertEqual(deployment_end._events_since(History(), "shop", 5000, since), events[first - 1001 :])
