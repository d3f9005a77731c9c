"""syzygy status describes the release: what runs where, what is pending, and until when a rollback is possible."""

import signal
import unittest
import urllib.request

from ..gate.test_releases import GateTest
from ..support.processes import wait_until


class Status(GateTest):
    def says(self, *texts):
        wait_until(f"the status says {texts}", lambda: all(text in self.app.run("status").out for text in texts))
        return self.app.run("status").out

    def incompatible_targets(self):
        with urllib.request.urlopen(f"{self.daemon.url}/metrics", timeout=30) as response:
            return next(line.split()[1] for line in response.read().decode().splitlines() if line.startswith("syzygy_incompatible_targets"))

    def replace(self, old, region, release):
        new = self.app.pod(region, release)
        old.stop(signal.SIGTERM)
        return new

    def test_a_release_from_its_first_region_to_an_outage(self):
        app = self.app
        eu, us = app.pod("eu", "v1"), app.pod("us", "v1")
        self.exits(0, app.pre_deploy("eu", "v2"))
        self.says(": Pending\n", "  pending   0002  drop parcels.fax\n", "to v1 is possible until 0002 (drop parcels.fax) is applied")
        self.assertEqual(self.doctor(), {})

        self.replace(eu, "eu", "v2")
        self.exits(0, app.vote("eu", "v2", quorum=2))
        brief = self.says(": Rolling out\n", "v2 is live in 1 of 2 regions")
        self.assertRegex(brief, r"\n  eu +v2 .*\n  us +v1 ")
        self.assertNotRegex(brief, "excuse|token|revision|generation|SUCCEEDED")
        self.assertRegex(app.run("status", "--verbose").out, r"(?s)token \d+.*generation")

        us = self.replace(self.replace(us, "us", "v2"), "us", "v1")
        self.says(": Rolled back\n", "us rolled back from v2 to v1.", "v1 (rolled back from v2)")

        self.replace(us, "us", "v2")
        self.exits(0, app.vote("us", "v2", quorum=2))
        self.assertNotIn("pending", self.says(": Idle\n", "to v1 is no longer safe"))
        self.assertEqual(self.incompatible_targets(), "0")

        us = app.pod("us", "v1")
        self.assertNotIn("SUCCEEDED", self.says(": Action required\n", "1 instance of v1 in us is running"))
        wait_until("the metric counts the target", lambda: self.incompatible_targets() == "1")
        us.stop(signal.SIGTERM)
        wait_until("the metric no longer counts it", lambda: self.incompatible_targets() == "0")

    def test_a_summary_names_objects_and_no_data(self):
        self.app.release(
            "rebuilt",
            "v1",
            m0002_rebuild="""CREATE TABLE copy (id int, telex text); INSERT INTO copy SELECT id, telex FROM parcels;
                DROP TABLE parcels; ALTER TABLE copy RENAME TO parcels;""",
            m0003_rows="-- syzygy:stage post_deploy\nUPDATE parcels SET telex = 'secret' WHERE id = 1;",
        )
        self.exits(0, self.app.pre_deploy("eu", "rebuilt"))
        self.assertNotIn("secret", self.says("0002  rebuild table parcels\n", "0003  update rows of table parcels\n"))


if __name__ == "__main__":
    unittest.main()
