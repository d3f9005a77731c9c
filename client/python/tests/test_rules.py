"""What a process of a round does next, from the daemon's view alone."""

import unittest
from typing import Any, Dict

from syzygy_client.daemon import round_rules
from syzygy_client.daemon.round_rules import Claim, Finish, Memory, Rejoin, Self, Stop, next_move


def member(name: str, **more: Any) -> Dict[str, Any]:
    return {"party": name, "incarnation": name, "standing": "STANDING_COUNTED", "mayApply": True, **more}


def one(state: str, *members: str, id: str = "r", **more: Any) -> Dict[str, Any]:
    return {
        "id": id,
        "state": f"ROUND_STATE_{state}",
        "members": [member(m) for m in members],
        "present": len(members),
        "quorum": {"parties": 3},
        **more,
    }


def view(*rounds: Dict[str, Any], **more: Any) -> Dict[str, Any]:
    return {"name": "orders", "epoch": "e", "revision": "7", "token": "4", "rounds": list(rounds), **more}


class PendingLine(unittest.TestCase):
    def test_a_suspended_vote_is_not_counted(self):
        members = [{"party": party, "standing": "STANDING_COUNTED"} for party in ("eu", "us")]
        one = {"members": members, "present": 2, "quorum": {"parties": 2}, "gate": {"suspended": ["us"]}}
        self.assertIn("1 of 2: eu has voted.", round_rules.pending_line(one))

    def test_a_confirmation_is_not_called_a_stop(self):
        one = {"gate": {"holdRestartedBy": {"release": "v1", "wasSilent": True}}}
        self.assertIn("a silent instance of v1 was confirmed gone", round_rules.pending_line(one))


class MoveTest(unittest.TestCase):
    def test_who_waits(self) -> None:
        me = Self("eu", round="r")
        self.assertIsNone(next_move(view(one("GATHERING", "eu")), me))
        self.assertIsNone(next_move(view(one("APPLYING", "eu", "us")), me))
        self.assertIsNone(next_move(view(one("A_NEWER_STATE", "eu")), me))
        self.assertEqual(next_move(view(one("APPLYING", "us")), me), Rejoin(), "it is not counted there any more")
        self.assertEqual(next_move(view(), me), Rejoin(), "the round is gone")
        for state in ("EXPIRED", "SUPERSEDED"):
            self.assertEqual(next_move(view(one(state, "eu")), me), Rejoin())
        for state in ("SUCCEEDED", "FAILED", "DISSOLVED", "INDETERMINATE"):
            self.assertEqual(next_move(view(one(state, "eu")), me), Finish("r", state))
        lost = one("INDETERMINATE", id="before")
        self.assertEqual(next_move(view(lost, one("GATHERING", "eu")), me), Finish("before", "INDETERMINATE"))

    def test_an_election_is_dealt_with_once(self) -> None:
        elected = view(one("ELECTED", "eu", applier={"incarnation": "eu", "token": "5", "settling": True}))
        self.assertEqual(next_move(elected, Self("eu", round="r", dealt=4)), Claim("r", 5, True))
        self.assertIsNone(next_move(elected, Self("eu", round="r", dealt=5)))
        self.assertIsNone(next_move(view(one("ELECTED", "eu", "us", applier={"incarnation": "us", "token": "5"})), Self("eu", round="r")))

    def test_who_came_to_look_does_not_take_anothers_outcome_for_its_own(self) -> None:
        me = Self("eu", round="r", settling=True)
        self.assertIsNone(next_move(view(one("RECOVERING")), me))
        for state in ("SUCCEEDED", "FAILED", "DISSOLVED"):
            self.assertEqual(next_move(view(one(state)), me), Rejoin())

    def test_only_a_superseded_round_offers_a_proper_prefix(self) -> None:
        plan = {"steps": [{"id": "a"}, {"id": "b"}]}
        offered = round_rules.offered_prefix(view(one("SUPERSEDED", plan=plan, prefix=1)), "r")
        self.assertEqual([step.id for step in offered.steps], ["a"])
        for state, length in (("SUPERSEDED", 0), ("SUPERSEDED", 2), ("GATHERING", 1)):
            self.assertIsNone(round_rules.offered_prefix(view(one(state, plan=plan, prefix=length)), "r"))
        self.assertIsNone(round_rules.offered_prefix(view(), "r"))

    def test_when_a_run_must_end(self) -> None:
        run = Self("eu", round="r", dealt=5, running=5, running_round="r", fenced=True)
        applier = {"incarnation": "eu", "token": "5"}
        self.assertIsNone(next_move(view(one("APPLYING", "eu", applier=applier)), run))
        self.assertIsNone(
            next_move(view(one("RECOVERING", "eu", applier=applier)), run), "its report is still good: nobody has a higher token"
        )
        self.assertIsNone(next_move(view(), run), "the daemon lost its memory: the fence decides")
        for changed in (
            one("APPLYING", "eu", applier={"token": "6"}),
            one("FAILED", "eu"),
            one("APPLYING", "eu", applier=applier, severReason="wrong image"),
        ):
            self.assertIsInstance(next_move(view(changed), run), Stop)
        run.fenced = False
        self.assertIsInstance(next_move(view(one("RECOVERING", "eu", applier=applier)), run), Stop)


class WordsTest(unittest.TestCase):
    def test_who_is_here_and_who_is_missing(self) -> None:
        gathering = one("GATHERING", "us", "eu", openedAt="2026-01-02")
        visits = [{"party": "ap", "at": "2026-01-03", "lastStep": "shop.0001_initial"}, {"party": "sa", "at": "2026-01-01"}]
        said = round_rules.round_line(view(gathering, visits=visits), gathering)
        self.assertEqual(said, "2 of 3 here: eu, us; missing 1; ran with nothing pending: ap (has migrations up to shop.0001_initial)")

    def test_who_is_through(self) -> None:
        voted = one("GATHERING", "eu", cause={"missing": ["us", "ap"]})
        self.assertEqual(round_rules.votes_line(voted), "1 of 3: eu has voted, us and ap are missing")
        self.assertEqual(round_rules.votes_line(one("GATHERING", "eu", "us")), "2 of 3: eu and us have voted, 1 is missing")
        self.assertEqual(
            round_rules.votes_line(one("GATHERING", "eu", "us", "ap", waitsFor="v41 runs")), "3 of 3: eu, us and ap have voted; v41 runs"
        )

    def test_the_step_that_is_applied(self) -> None:
        plan = {"steps": [{"id": "a"}, {"id": "b"}]}
        applying = one("APPLYING", applier={"party": "eu"}, plan=plan, progress={"stepIndex": 1, "stepId": "b", "note": "attempt 2"})
        self.assertEqual(round_rules.round_line(view(applying), applying), "eu is applying, step 2 of 2 (b): attempt 2")

    def test_a_failure_names_who_where_and_why_and_moves_no_cursor(self) -> None:
        failed = one("FAILED", outcome={"applierParty": "eu", "failedStep": "shop.0002_fill", "message": "\x1b[2Jdivision by zero"})
        code, text = round_rules.finished(view(failed), Finish("r", "FAILED"), "orders")
        self.assertEqual((code, text), (80, "failed in eu at step shop.0002_fill:  [2Jdivision by zero"))
        lost = one("INDETERMINATE", outcome={"applierParty": "eu"})
        code, text = round_rules.finished(view(lost), Finish("r", "INDETERMINATE"), "orders")
        self.assertEqual(code, 84)
        self.assertIn("syzygy resolve --target orders", text)

    def test_what_a_deadline_found_it_waiting_for_decides_the_code(self) -> None:
        for rounds, code in (
            ([one("GATHERING", "eu")], 81),
            ([one("GATHERING", "eu", diverged=[{}])], 82),
            ([one("GATHERING", "eu", "us", "ap"), one("APPLYING", id="other")], 85),
            ([one("GATHERING", "eu", "us", "ap")], 86),
            ([one("GATHERING", "eu", gate={"shut": True}, diverged=[{}])], 86),
            ([one("GATHERING", "eu", gate={"text": "v41 is running"})], 81),
            ([one("GATHERING", "eu", gate={"shut": True}), one("APPLYING", id="other")], 85),
            ([one("APPLYING", "eu")], 85),
            ([], 81),
        ):
            self.assertEqual(round_rules.deadline(view(*rounds), "r", True), code, rounds)
        self.assertEqual(round_rules.deadline(None, "", True), 69)
        self.assertEqual(round_rules.deadline(view(), "r", False), 69)

    def test_what_hints_at_another_plan(self) -> None:
        plan = {"steps": [{"id": "a"}]}
        before = view(one("GATHERING", "eu", plan=plan))
        self.assertFalse(round_rules.hints_at_change(before, before, "r"))
        self.assertTrue(round_rules.hints_at_change(before, view(*before["rounds"], visits=[{"party": "us", "lastStep": "a"}]), "r"))
        self.assertFalse(round_rules.hints_at_change(before, view(*before["rounds"], visits=[{"party": "us", "lastStep": "0"}]), "r"))
        self.assertTrue(round_rules.hints_at_change(before, view(*before["rounds"], one("SUCCEEDED", id="s", plan=plan)), "r"))


class MemoryTest(unittest.TestCase):
    def test_it_tells_the_round_only_where_it_is_needed(self) -> None:
        memory = Memory()
        self.assertIsNone(memory.tell(True))
        memory.see(view(one("APPLYING", "eu", applier={"incarnation": "eu", "party": "eu", "token": "4", "fenced": True})), "r")
        self.assertEqual(memory.tell(False), {"epoch": "e", "revision": "7", "token": "4"})
        told = memory.tell(True) or {}
        self.assertEqual((told["round"]["applier"], told["round"]["token"], told["round"]["fenced"]), ("eu", "4", True))

    def test_an_older_life_of_the_store_does_not_replace_what_was_seen(self) -> None:
        memory = Memory()
        memory.see(view(one("APPLYING", "eu")), "r")
        memory.see({**view(), "epoch": "another", "token": "1"}, "r")
        told = memory.tell(False) or {}
        self.assertEqual((told["epoch"], told["round"]["id"]), ("e", "r"))


if __name__ == "__main__":
    unittest.main()
