"""The dashboard explains the rare states, which need short leases or a daemon of their own."""

import contextlib
import unittest
import urllib.error

from ..support.daemon import Daemon, get_json
from ..support.processes import SLOWNESS
from ..support.redis import Redis
from ..support.site import Site
from .api import Api, step
from .case import DashboardCase


class RareStates(DashboardCase):
    def show(self, target: str, text: str, daemon: Daemon | None = None) -> None:
        self.browser.open(f"{(daemon or self.daemon).url}/#/t/{target}")
        self.browser.wait_text("#detail", text)

    def test_no_targets(self) -> None:
        self.browser.open(self.enterContext(contextlib.closing(Daemon())).url)
        self.addCleanup(self.browser.screen, 1280, 900)
        for size in ((1280, 900), (390, 844)):
            self.browser.screen(*size)
            self.browser.wait_text("#detail", "No targets yet")
            self.assertTrue(self.browser.run("return document.querySelector('.empty').checkVisibility();"), size)

    def test_a_timeout(self) -> None:
        self.api.join("late", "eu-west", ["0001"], {"roster": ["eu-west", "us-east"]}, timeout="1s")
        self.show("late", "Timed out: eu-west waited for us-east")
        self.assertIn("timed out", self.browser.text('[data-party="eu-west"]'))
        self.assertIn("was missing", self.browser.text('[data-party="us-east"]'))
        self.assertEqual(self.browser.all("[data-pending]"), ["0001"])

    def test_a_timeout_at_the_gate(self) -> None:
        self.api.attend("gated", "eu-west", "v41")
        drop = {"stage": "STAGE_POST_DEPLOY", "steps": [{**step("0002"), "stage": "STAGE_POST_DEPLOY"}]}
        self.api.join("gated", "eu-west", [], {"parties": 1}, plan=drop, release="v42", timeout="1s")
        self.show("gated", "Timed out: eu-west waited at the release gate, which holds 0002: 1 instance of v41 in eu-west is running.")

    def test_a_hold_behind_old_code_and_a_pause(self) -> None:
        self.api.attend("held", "eu-west", "v41")
        self.api.vote("held", "eu-west", "v42", ["0002"], 1, hold="7200s")
        self.show("held", "0002 also has a hold of 2 h")
        self.api.set_gate("held", pause=True, reason="errors in checkout")
        self.browser.wait_text("[data-pause]", "errors in checkout")
        self.assertIn("0002 also has a hold of 2 h", self.browser.text(".cause"))

    def test_a_rerun_after_a_failure(self) -> None:
        redis = self.enterContext(contextlib.closing(Redis()))
        daemon = self.enterContext(contextlib.closing(Daemon(store=redis.url)))
        site = self.enterContext(contextlib.closing(Site(daemon, target="rerun")))
        site.write(m0001_users="CREATE TABLE users (id int);")
        self.assertEqual(site.together(), [0, 0, 0], site.said())
        self.show("rerun", "Succeeded", daemon)
        site.write(m0002_email="INSERT INTO missing VALUES (1);")
        self.assertNotIn(0, site.together(), site.said())
        self.browser.wait_text(".cause", "Fix the cause")

        site.write(m0002_email="ALTER TABLE users ADD COLUMN email text;")
        reruns = [site.start(*site.migrate("eu-west"), name="eu-west")]
        self.browser.wait_text(".cause .sentence", "Waiting for ap-south, us-east.")
        card = self.browser.text(".cause")
        self.assertIn("eu-west is ready to apply a corrected 0002_email.", card)
        self.assertNotRegex(card, "Fix the cause|without")
        self.assertEqual(len(self.browser.all("[data-pending]")), 1)
        reruns += [site.start(*site.migrate(region), name=region) for region in ("ap-south", "us-east")]
        self.assertEqual([rerun.wait() for rerun in reruns], [0, 0, 0], site.said())
        self.browser.wait_text("#needs", "No action required")

    def test_a_lost_applier(self) -> None:
        self.api.apply("lost", self.api.join("lost", "eu-west", ["0001"], {"parties": 1}, lease=f"{3 * SLOWNESS}s")).confirm()
        self.show("lost", "The applier eu-west was lost")

    def test_a_takeover_that_only_finds_the_outcome(self) -> None:
        daemon = self.enterContext(contextlib.closing(Daemon("--lock-delay", "1s", "--kill-after", "500ms")))
        api = Api(daemon.url)
        api.join("found", "eu", ["0001"], {"parties": 2})
        joined = api.join("found", "us", ["0001"], {"parties": 2}, lease=f"{3 * SLOWNESS}s")
        api.apply("found", joined).confirm()
        self.show("found", "eu was elected", daemon)
        outcome = {"roundId": joined["roundId"], "token": joined["target"]["token"], "state": "ROUND_STATE_SUCCEEDED"}
        claim = {"request": {"incarnation": "i-eu", "sequence": "2"}, "roundId": joined["roundId"], "claim": "CLAIM_COMPLETE"}
        token = get_json(f"{daemon.url}/v1/targets/found")["target"]["token"]
        api.post(
            "/v1/targets/found/confirm", {**claim, "token": token, "fenced": True, "finding": {"kind": "KIND_OUTCOME", "outcome": outcome}}
        )
        self.browser.wait_text(".cause", "Applied by us")
        self.browser.wait_text(".rounds", "Succeeded")
        self.assertIn("run by us", self.browser.text(".rounds"))

    def test_a_long_lock_wait(self) -> None:
        run = self.api.apply("locked", self.api.join("locked", "eu-west", ["0001"], {"parties": 1}))
        run.confirm()
        blocker = {"pid": 8812, "holder": "session 8812 (reporting, idle in transaction)"}
        run.progress(0, 1, "0001", "", kind="KIND_LOCK_WAIT", blocker=blocker, attempt=3, retryIn="60s", waited="40s")
        self.show("locked", "pg_terminate_backend(8812)")

    def test_a_restored_store(self) -> None:
        self.api.join("restored", "eu-west", ["0001"], {"parties": 2}, memory={"epoch": "0" * 32, "revision": 9, "token": 3})
        self.show("restored", "Resynchronisation ends at")

    def test_silent_instances_and_rejected_reports(self) -> None:
        daemon = self.enterContext(contextlib.closing(Daemon("--presence-lease", "1s")))
        api = Api(daemon.url)
        api.attend("silent", "eu-west", "v41")
        api.vote("silent", "eu-west", "v42", ["0002"], 1)
        self.show("silent", "1 not reporting, may still be running", daemon)
        self.browser.click('[data-act="gone"]')
        self.browser.wait_text("#act", "I have verified that they are not running")

        self.api.attend("rejected", "eu-west", "v41")
        with self.assertRaises(urllib.error.HTTPError):
            self.api.post("/v1/targets/rejected/presences", {"party": "eu-west", "release": "v41"})
        self.show("rejected", "Sidecar reports from eu-west are being rejected")

    def test_a_damaged_record(self) -> None:
        redis = self.enterContext(contextlib.closing(Redis()))
        daemon = self.enterContext(contextlib.closing(Daemon(store=redis.url)))
        Api(daemon.url).join("damaged", "eu-west", ["0001"], {"parties": 2})
        daemon.kill()
        redis.ask("HSET", "{syzygy}:record:t/damaged", "bytes", "\x01")
        daemon.start()
        self.show("damaged", "record is damaged", daemon)
        self.assertIn("Frozen", self.browser.text(".head"))
        self.browser.wait_text("#banner", "Frozen targets: 1")


if __name__ == "__main__":
    unittest.main()
