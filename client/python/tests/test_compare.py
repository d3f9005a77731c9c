"""What becomes of a round whose applier was lost: each row of the protocol's table."""

import unittest
from typing import Any

from syzygy_client.daemon.plan import DOWN, Plan, Step, step_key
from syzygy_client.daemon.round_state import Applied, Begun, Claim, Snapshot, compare

A, B, C = (Step(f"shop.000{n}_step", f"{n}" * 64) for n in (1, 2, 3))
OUTSIDE = Step(B.id, B.content, atomic=False)
PLAN = Plan((A, B, C))
LAST = Claim(3, "x", "r")


def seen(*stands: Step, **more: Any) -> Snapshot:
    names = {step.id for step in stands}
    return Snapshot(stands=lambda step: step in names, applied={step_key(step.id): Applied(step.content, "r") for step in stands}, **more)


class CompareTest(unittest.TestCase):
    def found(self, snapshot: Snapshot, plan: Plan = PLAN, last: Claim = LAST) -> str:
        finding = compare(plan, "r", snapshot, last)
        return " ".join([finding["kind"][5:], *(str(finding[key]) for key in ("fromStep", "stepId", "begunBy") if key in finding)])

    def test_what_is_left(self) -> None:
        self.assertEqual(self.found(seen()), "WHOLE")
        self.assertEqual(self.found(seen(A)), "SUFFIX 1")
        self.assertEqual(self.found(seen(A, B, C)), "NOTHING")
        self.assertEqual(self.found(seen(B)), "OTHER")
        self.assertEqual(compare(PLAN, "r", seen(A), Claim())["committed"], [A.id])

    def test_the_rounds_own_outcome_wins(self) -> None:
        finding = compare(PLAN, "r", seen(outcome=("r", 3, "succeeded")), Claim())
        self.assertEqual(finding["outcome"], {"roundId": "r", "token": "3", "state": "ROUND_STATE_SUCCEEDED"})

    def test_a_step_that_was_begun_outside_a_transaction(self) -> None:
        plan = Plan((A, OUTSIDE, C))
        marked = {step_key(B.id): Begun(B.id, "r", "")}
        self.assertEqual(self.found(seen(A, begun=marked), plan), f"BEGUN {B.id} r")
        self.assertEqual(self.found(seen(A, B, begun=marked), plan), "SUFFIX 2", "it was recorded, and its mark is old")
        marked = {step_key(B.id): Begun(B.id, "r", "duplicate key")}
        self.assertEqual(self.found(seen(A, begun=marked), plan), "OTHER", "it failed half-way: no plain rest")

    def test_an_unfenced_run_that_may_go_on(self) -> None:
        self.assertEqual(self.found(seen(A), last=Claim(3, "x", "r", fenced=False, ended=False)), "UNKNOWN")
        self.assertEqual(self.found(seen(A), last=Claim(3, "x", "another", fenced=False, ended=False)), "SUFFIX 1")

    def test_other_content_under_the_same_name(self) -> None:
        self.assertEqual(self.found(seen(Step(A.id, "f" * 64))), "OTHER")

    def test_a_way_back(self) -> None:
        back = Plan(tuple(Step(step.id, step.content, DOWN) for step in (C, B, A)))
        self.assertEqual(self.found(seen(A, B, C), back), "WHOLE")
        self.assertEqual(self.found(seen(A), back), "SUFFIX 2")
        self.assertEqual(self.found(seen(), back), "NOTHING")


if __name__ == "__main__":
    unittest.main()
