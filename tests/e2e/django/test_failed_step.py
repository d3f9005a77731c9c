"""A failed online step says which steps stay applied, to the applier's user and to the waiting regions."""

import unittest

from . import test_online


class FailedStepTest(test_online.OnlineTest):
    def test_every_region_learns_which_steps_stay_applied(self) -> None:
        self.converted(f"{test_online.SIZE}, {test_online.UNIQUE}", "--stage", "pre_deploy")
        self.execute("UPDATE shop_order SET note = '2' WHERE id = 1")
        processes = [self.shop.migrate(region, quorum=2) for region in ("eu", "us")]
        for process in processes:
            self.assertNotEqual(process.wait(), 0, self.shop.said())
            self.assertRegex(process.output(), "detail: step 1 stays applied|Step 1 of the migration stays applied")
        self.assertEqual((self.columns(), self.indexes()), (["note", "size"], {}))


if __name__ == "__main__":
    unittest.main()
