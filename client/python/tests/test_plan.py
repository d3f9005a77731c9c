"""Plans and their hash, as the daemon computes it."""

import hashlib
import unittest

from syzygy_client.daemon.plan import ALL, DOWN, POST_DEPLOY, PRE_DEPLOY, UP, Plan, Step, content_of, plan_hash, step_key


def step(name: str, **more: object) -> Step:
    return Step(name, hashlib.sha256(name.encode()).hexdigest(), **more)  # type: ignore[arg-type]


class PlanTest(unittest.TestCase):
    def test_golden_vectors(self) -> None:
        """Those of tests/base/plan_test.cpp."""
        plan = Plan((step("0001_init"), step("0002_email")), PRE_DEPLOY)
        self.assertEqual(plan_hash("orders", plan), "1918960c91fc40bc8ee810cb07d25e6bb8c8fbc76c009b1392c578b0c36543ae")
        opaque = Plan((Step("build-77", "build-77", UP, POST_DEPLOY, False),), ALL, opaque=True, retry=True)
        self.assertEqual(plan_hash("orders", opaque), "306b13a3d8133bf79f033e8d66c05cd0ef790c6e48fe3477c09f7644e0331134")

    def test_every_field_counts(self) -> None:
        base = Plan((step("a"), step("b")))
        others = [
            Plan(base.steps, PRE_DEPLOY),
            Plan(base.steps[::-1]),
            Plan((step("a"), step("b", direction=DOWN))),
            Plan((step("a"), step("b", stage=POST_DEPLOY))),
            Plan((step("a"), step("b", atomic=False))),
        ]
        self.assertEqual(len({plan_hash("orders", plan) for plan in [base, *others]} | {plan_hash("other", base)}), 7)

    def test_a_plan_goes_through_its_json(self) -> None:
        plan = Plan(
            (step("shop.0001_initial"), step("shop.0002_less", stage=POST_DEPLOY, atomic=False), step("shop.0001_initial", direction=DOWN))
        )
        self.assertEqual(Plan.from_json(plan.to_json()), plan)

    def test_a_checksum_that_editors_do_not_change(self) -> None:
        self.assertEqual(content_of(b"\xef\xbb\xbfa\r\nb\r\n"), content_of(b"a\nb\n"))
        self.assertNotEqual(content_of(b"a\nb\n"), content_of(b"a\nb"))

    def test_keys_are_those_of_the_ledger(self) -> None:
        for text, key in (("shop.0007_a00b0", "shop.7_a0b0"), ("00", "0"), ("a0.10.010", "a0.10.10"), ("", "")):
            self.assertEqual(step_key(text), key)


if __name__ == "__main__":
    unittest.main()
