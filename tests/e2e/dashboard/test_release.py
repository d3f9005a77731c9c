"""The first screen describes the release, on a laptop and on a phone."""

import contextlib
import threading
import unittest

from ..support.daemon import Daemon, get_json
from ..support.processes import SLOWNESS, wait_until
from .api import Api, listed, new_request, step
from .case import DashboardCase

REGIONS = ["ap-south", "eu-west", "us-east"]
CREATE = listed("0041", "STAGE_PRE_DEPLOY")
DROP = {**listed("0042"), "summary": "drop users.fax"}
OLD, NEW = "3f9c2ab7d41e08c65b7a90de12f3456789abcdef", "b81e5d04a7c93f2e6d10b8c4a5f7e9d3c2b1a098"
STEPS = [listed("0042", "STAGE_PRE_DEPLOY"), listed("0042+step2", "STAGE_PRE_DEPLOY"), listed("0042+step3"), listed("0042+step4")]
SHIPS = {"v41": [CREATE], "v42": [CREATE, DROP], "v43": [CREATE, *STEPS], OLD: [CREATE], NEW: [CREATE, DROP]}
SCREENS = ((390, 844), (1280, 800))


class Release(DashboardCase):
    def setUp(self):
        super().setUp()
        self.target = self._testMethodName.split("_")[-1] + "-prod"
        self.applied = [CREATE]
        self.call("eu-west", "v41")
        for region in REGIONS:
            self.report(region, "v41")

    def tearDown(self):
        self.assertEqual(self.browser.complaints(), [])

    def call(self, region, release, **more):
        body = {"request": new_request(), "party": region, "release": release, "manifest": {"steps": SHIPS[release]}}
        snapshot = {"applied": {"steps": self.applied}, "standing": [one["id"] for one in self.applied], "standingAll": True}
        return self.api.post(f"/v1/targets/{self.target}/join", {**body, "snapshot": snapshot, **more})

    def report(self, region, release, **more):
        body = {"party": region, "release": release, "instance": f"{region}-{release}", "host": f"web-{release}.{region}"}
        self.api.post(f"/v1/targets/{self.target}/presences", {**body, **more})

    def keep_reporting(self, release, *regions):
        def beat():
            while not over.wait(0.2):
                for region in regions:
                    self.report(region, release)

        over, thread = threading.Event(), threading.Thread(target=beat)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(over.set)

    def deploy(self, region, release="v42", replaced="v41"):
        self.call(region, release)
        self.report(region, release)
        self.report(region, replaced, ended=True)

    def vote(self, region, release="v42", **more):
        drop = {**step("0042"), "stage": "STAGE_POST_DEPLOY", "name": "0042_drop_fax"}
        plan = {"stage": "STAGE_POST_DEPLOY", "steps": [drop]}
        return self.call(region, release, plan=plan, quorum={"roster": REGIONS}, voteFor="604800s", **more)

    def first_screen(self, label, *texts):
        """Checks the label, and that the texts are visible without scrolling."""
        show = self.browser
        for width, height in SCREENS:
            show.screen(width, height)
            show.open(f"{self.daemon.url}/#/t/{self.target}")
            show.wait_text(".head .pill", label)
            visible = show.run(
                """return [...document.querySelectorAll('.sentence, .reasons li, .release dd')].filter((node) => {
                  const box = node.getBoundingClientRect();
                  return box.width > 0 && box.bottom <= innerHeight && box.right <= innerWidth;
                }).map((node) => node.innerText).join(' ');"""
            )
            for text in texts:
                self.assertIn(text, visible, f"{width} px")
            self.assertFalse(show.run("return document.documentElement.scrollWidth > innerWidth;"))
        self.assertNotRegex(show.text("main").lower(), r"\b(party|parties|rounds?|fence|fencing|token|lease|held)\b")
        self.assertEqual(self.is_red(), label in ("Action required", "Failed"))

    def is_red(self):
        return self.browser.run(
            """const probe = document.body.appendChild(document.createElement('i'));
            probe.style.color = 'var(--bad)';
            const red = getComputedStyle(probe).color;
            probe.remove();
            return [...document.querySelectorAll('main *')].some((node) => getComputedStyle(node).color === red);"""
        )

    def offers(self):
        return self.browser.run("return [...document.querySelectorAll('.cause [data-act]')].map((node) => node.dataset.act);")

    def confirm(self, action):
        self.browser.click(f'.cause [data-act="{action}"]')
        if action == "gone":
            self.browser.click('#act [name="looked"]')
        self.browser.type('#act [name="reason"]', "errors in us-east")
        self.browser.type('#act [name="actor"]', "Ada")
        self.browser.click('#act [type="submit"]')

    def test_a_rollout_and_a_rollback_of_orders(self):
        self.deploy("eu-west")
        self.first_screen(
            "Pending", "v41 in ap-south, us-east", "v42 in eu-west", "0042 drop users.fax", "A rollback to v41 is possible until 0042"
        )
        self.vote("eu-west")
        self.deploy("ap-south")
        self.vote("ap-south")
        self.first_screen("Rolling out", "v42 is live in 2 of 3 regions. Waiting for region us-east to deploy it and vote.")
        self.assertEqual(self.offers(), ["pause", "sever"])
        self.deploy("us-east")
        self.deploy("us-east", "v41", "v42")
        self.first_screen("Rolled back", "us-east rolled back from v42 to v41. v42 is live in 2 of 3 regions.", "v41 in us-east")
        self.assertEqual(self.browser.all('details[data-key="votes"]:not([open]) > summary'), ["Votes: 2 of 3"])
        self.assertIn("rolled back from v42 at ", self.browser.text('[data-region="us-east"]'))
        self.assertEqual(self.offers(), ["pause", "sever"])

    def test_commits_a_canary_and_idle_regions_in_shipping(self):
        for region in REGIONS:
            self.deploy(region, OLD)
        self.deploy("eu-west", NEW, OLD)
        self.vote("eu-west", NEW, deployed=True)
        self.report("eu-west", NEW, ended=True)
        for number in range(8):
            self.report("us-east", OLD, instance=f"web-{number}", host=f"web-{number}")
        self.report("us-east", NEW)
        self.first_screen("Rolling out", "b81e5d0 is live in 1 of 3 regions", "b81e5d0 in eu-west (idle), us-east · has the pending")
        self.assertNotRegex(self.browser.text("main"), "[0-9a-f]{40}")
        tones = self.browser.run(
            """return [...document.querySelectorAll('[data-region="us-east"] .instance-bar i')].map((i) => i.dataset.tone);"""
        )
        self.assertEqual(tones, ["wait"] * 2 + ["work"] * 18)

        self.report("ap-south", NEW)
        self.vote("ap-south", NEW)
        self.report("ap-south", NEW, ended=True)
        self.report("ap-south", OLD, ended=True)
        self.first_screen("Rolled back", "ap-south rolled back from b81e5d0 to 3f9c2ab", "3f9c2ab in ap-south (idle)")
        self.assertIn("suspended by 3f9c2ab", self.browser.text('[data-region="ap-south"]'))
        self.assertIn("syzygy withdraw 0042", self.browser.text(".cause"))
        self.assertIn(f"--region ap-south --release {NEW}", self.browser.text(".regions"))
        self.assertEqual(self.offers(), ["pause", "sever"])

    def test_a_rollback_and_a_crash_have_one_sentence_and_one_step_in_checkout(self):
        self.daemon = self.enterContext(contextlib.closing(Daemon("--presence-lease", f"{3 * SLOWNESS}s")))
        self.api = Api(self.daemon.url)
        self.call("eu-west", "v41")
        self.report("ap-south", "v41", instance="crashed")
        for region in REGIONS:
            self.report(region, "v41")
            self.deploy(region)
            self.vote(region, deployed=True)
        self.report("us-east", "v41")
        self.report("us-east", "v42", ended=True)
        self.report("us-east", "v41", ended=True)
        self.keep_reporting("v42", "ap-south", "eu-west")
        self.first_screen("Action required", "us-east rolled back from v42 to v41.", "1 instance of v41 in ap-south stopped reporting")
        self.assertEqual(self.browser.all(".cause .sentence"), ["The release gate holds 0042_drop_fax."])
        self.assertEqual(self.browser.all(".cause .counts li"), ["2 voted", "1 suspended"])
        self.assertEqual(self.offers(), ["gone", "pause", "sever"])
        (crashed,) = (
            each for each in get_json(f"{self.daemon.url}/v1/targets/{self.target}/presences")["instances"] if each["instance"] == "crashed"
        )
        self.assertEqual(crashed["seen"], crashed["since"])  # its only report
        self.confirm("gone")
        self.browser.wait_text(".head .pill", "Rolled back")
        self.browser.open("about:blank")  # before its daemon stops

    def test_a_hold_is_paused_and_resumed_in_billing(self):
        for region in REGIONS:
            self.deploy(region)
            self.vote(region, hold="7200s", deployed=True)
        self.first_screen(
            "On hold", "0042 (drop users.fax) can be applied when the hold ends", "v42 in ap-south, eu-west, us-east", "A rollback to v41"
        )
        self.assertRegex(self.browser.text(".cause"), "^The hold ends at ")
        self.assertEqual(self.offers()[0], "pause")
        self.confirm("pause")
        self.browser.wait_text(".head .pill", "Paused")
        wait_until("the header is not green", lambda: "No action required" not in self.browser.text("#needs"))
        self.confirm("resume")
        self.browser.wait_text(".head .pill", "On hold")

    def test_an_incompatible_release_needs_action_in_search(self):
        for region in REGIONS:
            self.deploy(region)
        self.applied = [CREATE, DROP]
        self.call("eu-west", "v42")
        self.report("ap-south", "v41")
        self.first_screen("Action required", "1 instance of v41 in ap-south is running", "no longer safe")
        self.browser.wait_text('#targets [data-attention="NEEDS_SOMEBODY"]', self.target)
        self.browser.wait_text("[data-incompatible] .hosts", "web-v41.ap-south")

    def test_a_migration_in_steps_and_its_drop_in_users(self):
        for region in REGIONS:
            self.deploy(region, "v43")
        self.applied = [CREATE, *STEPS[:2]]
        self.call("eu-west", "v43")
        self.first_screen("Pending", "0042: 2 of 4 steps")
        self.assertEqual(self.browser.text("[data-applied]"), "0041")
        self.assertEqual(self.browser.all("[data-dropped]"), [])
        self.applied = [CREATE, *STEPS]
        self.call("eu-west", "v43")
        self.first_screen("Idle", "syzygy dropped")
        self.assertEqual(self.browser.text("[data-applied]"), "0042, 0041")

    def test_a_canary_does_not_vote_in_cart(self):
        self.call("us-east", "v41", voteFor="604800s", deployed=True)
        for region in REGIONS:
            self.deploy(region)
            self.vote(region, deployed=region != "us-east")
        self.first_screen("Rolling out", "Waiting for region us-east to vote")
        self.assertIn("--deployed --target cart-prod --region us-east --release v42", self.browser.text(".regions"))
        self.assertNotRegex(self.browser.text("main"), "valid until|counts until|expires at")

    def test_the_end_of_a_hold_needs_no_action_in_stock(self):
        for region in REGIONS:
            self.deploy(region)
            self.vote(region, hold="1s", voterOnly=True)
        self.first_screen("Ready", "such as a scheduled one")

    def test_the_applied_migrations_and_the_blocking_hosts_of_mail(self):
        self.applied = [*(listed(f"00{number}", "STAGE_PRE_DEPLOY") for number in range(36, 41)), CREATE]
        for region in REGIONS:
            self.deploy(region)
        self.deploy("us-east", "v41", "v42")
        self.report("us-east", "v42")
        for region in REGIONS:
            self.vote(region)
        self.browser.open(f"{self.daemon.url}/#/t/{self.target}")
        self.browser.wait_text("[data-holds] .hosts", "web-v41.us-east, since")
        self.assertEqual(len(self.browser.all(".hosts")), 1)
        self.assertEqual(self.browser.text("[data-applied]"), "0041, 0040, 0039 and 3 earlier")
        self.browser.click("[data-applied] summary")
        self.browser.wait_text("[data-applied]", "0038, 0037, 0036")
        self.assertFalse(self.is_red())

    def test_a_failure_has_a_headline_and_its_hint_in_payments(self):
        add = {**step("0042"), "name": "0042_unique_email"}
        joined = self.call("eu-west", "v41", plan={"stage": "STAGE_PRE_DEPLOY", "steps": [add]}, quorum={"parties": 1})
        run = self.api.apply(self.target, joined)
        run.confirm()
        arguments = {"file": "db/0042.sql", "line": "1", "error": 'ERROR: could not create unique index "one"', "leftover": "NOTHING"}
        run.report("RESULT_FAILED", failedStep="0042", codedMessage={"code": "STATEMENT_FAILED", "arguments": arguments})
        self.first_screen("Failed", "Migration 0042_unique_email failed in eu-west.")
        for text in ('unique index "one"', "Hint: Some rows violate a constraint", "syzygy withdraw 0042 --corrected"):
            self.assertIn(text, self.browser.text(".cause"))
        self.assertEqual(self.browser.all("[data-pending]"), ["0042_unique_email"])


if __name__ == "__main__":
    unittest.main()
