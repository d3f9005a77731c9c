"""Whoever is on call sees what needs somebody, why, and what to type; and can do it there."""

import os
import shlex
import subprocess
import unittest
import urllib.request
from typing import Any, Dict

from ..support.daemon import get_json
from ..support.processes import wait_until
from .api import listed, new_request, step
from .case import DashboardCase

MANY = 60


class OnCall(DashboardCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        for i in range(MANY):
            cls.api.join(f"many-{i:03}", "eu", ["0001"], {"parties": 2}, lease="300s")

    def setUp(self) -> None:
        super().setUp()
        self.browser.screen(1280, 900)
        self.browser.complaints()

    def tearDown(self) -> None:
        super().tearDown()
        self.assertEqual(self.browser.complaints(), [])

    def show(self, target: str = "") -> None:
        self.browser.open(f"{self.daemon.url}/" + (f"#/t/{urllib.request.quote(target, safe='')}" if target else ""))
        self.browser.wait_text("#connection", "Live")
        if target:
            self.browser.wait_text("h1", target)

    def state(self, target: str) -> Any:
        return get_json(f"{self.daemon.url}/v1/targets/{target}")["target"]

    def in_sight(self, selector: str) -> bool:
        return bool(
            self.browser.run(
                """const box = document.querySelector(arguments[0]).getBoundingClientRect();
                return box.width > 0 && box.top >= 0 && box.bottom <= innerHeight && box.left >= 0 && box.right <= innerWidth;""",
                selector,
            )
        )

    def sideways(self) -> bool:
        return bool(self.browser.run("return document.documentElement.scrollWidth > innerWidth;"))

    def test_a_click_far_down_in_a_long_list_shows_that_target(self) -> None:
        show = self.browser
        self.show("many-000")
        last = f"many-{MANY - 1:03}"
        wait_until("the whole list is there", lambda: show.all(f'[data-target="{last}"]'))
        show.run("document.querySelector(arguments[0]).scrollIntoView();", f'[data-target="{last}"]')
        show.click(f'[data-target="{last}"]')
        show.wait_text("h1", last)
        self.assertTrue(self.in_sight("h1"), "the list has scrolled, the target has not")
        self.assertTrue(self.in_sight("#filter"))

    def test_says_who_is_missed_until_when_and_what_to_type_and_that_works(self) -> None:
        show = self.browser
        quorum = {"parties": 2}
        self.api.join("missed", "ap-south", ["0001"], quorum)
        run = self.api.apply("missed", self.api.join("missed", "eu-west", ["0001"], quorum))
        run.confirm()
        run.report("RESULT_SUCCEEDED", stepsDone=1)
        self.api.join("missed", "eu-west", ["0002"], quorum, request={"incarnation": "e-2", "sequence": "1"}, timeout="1200s")
        self.show("missed")
        show.wait_text(".cause .sentence", "Waiting for ap-south.")
        show.wait_text(".cause .counts", "1 missing")
        show.wait_text(".cause .clocks", "Times out at")
        show.wait_text('.party[data-party="ap-south"]', "missing")
        self.assertEqual(len(show.all(".party")), 2 + 2, "one tile for each party of both rounds")
        show.click('.cause [data-do="copy"]')
        show.wait_text('.cause [data-do="copy"]', "Copied")
        typed = shlex.split(
            show.run("return document.querySelector('.cause [data-do=copy]').dataset.text;").replace("...", "its cluster is down")
        )
        self.assertEqual(typed[0], "syzygy")
        done = subprocess.run([os.environ["SYZYGY"], *typed[1:], "--daemon", self.daemon.grpc], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        show.wait_text(".events", "ap-south was excused: its cluster is down")

    def test_what_needs_somebody_comes_first_and_is_counted(self) -> None:
        show = self.browser
        run = self.api.apply("zz-broken", self.api.join("zz-broken", "eu", ["0001"], {"parties": 1}))
        run.confirm()
        run.report("RESULT_FAILED", failedStep="0001", message='column "email" does not exist')
        run = self.api.apply("aa-well", self.api.join("aa-well", "eu", ["0001"], {"parties": 1}))
        run.confirm()
        run.report("RESULT_SUCCEEDED", stepsDone=1)
        self.api.apply("bb-works", self.api.join("bb-works", "eu", ["0001"], {"parties": 1})).confirm()
        self.show()
        for attention, target in (("NEEDS_SOMEBODY", "zz-broken"), ("WAITS", "many-000"), ("WORKS", "bb-works"), ("QUIET", "aa-well")):
            place = f'#targets [data-attention="{attention}"] [data-target="{target}"]'
            wait_until(
                f"{target} stands there", lambda place=place: show.run("return document.querySelector(arguments[0]) !== null;", place)
            )
        order = show.run("return [...document.querySelectorAll('#targets [data-attention]')].map((n) => n.dataset.attention);")
        self.assertEqual(order, ["NEEDS_SOMEBODY", "WAITS", "WORKS", "QUIET"])
        needs = len(show.all('#targets [data-attention="NEEDS_SOMEBODY"] a'))
        show.wait_text("#needs", f"{needs} require")
        self.assertIn(f"({needs})", show.run("return document.title;"))
        self.assertNotIn("sqlite", show.text("header"), "where the store is helps nobody who is on call")

    def test_a_search_knows_states_parties_and_steps_and_says_when_it_finds_nothing(self) -> None:
        show = self.browser
        run = self.api.apply("search-it", self.api.join("search-it", "mars-north", ["0077_rockets"], {"parties": 1}))
        run.confirm()
        run.progress(0, 1, "0077_rockets", "")
        self.show("search-it")
        for words in ("mars-north", "0077_ROCKETS", "applying search-it"):
            show.run("document.getElementById('filter').value = '';")
            show.type("#filter", words)
            show.wait_text("#count", "1 of ")
            self.assertIn("search-it", show.text("#targets"))
        show.run("document.getElementById('filter').value = '';")
        show.type("#filter", "no such thing")
        show.wait_text("#targets", "No target matches “no such thing”")
        show.click('#targets [data-do="search"]')
        show.wait_text("#targets", "many-000")

    def test_two_plans_stand_side_by_side_the_majority_first(self) -> None:
        show = self.browser
        quorum = {"parties": 3}
        self.api.join("apart", "ap-south", ["0001_a", "0002_b", "0003_odd"], quorum, release="v49")
        self.api.join("apart", "eu-west", ["0001_a", "0002_b", "0003_c"], quorum, release="v50")
        self.api.join("apart", "us-east", ["0001_a", "0002_b", "0003_c"], quorum, release="v50")
        self.show("apart")
        show.wait_text(".plans h2", "2 DIFFERENT PLANS")
        heads = show.all(".plans thead th")
        self.assertEqual(len(heads), 2)
        self.assertIn("eu-west, us-east", heads[0])
        self.assertIn("v50", heads[0])
        self.assertIn("ap-south", heads[1])
        first = show.all('.plans tr[data-difference="first"] td')
        self.assertIn("0003_c", first[0])
        self.assertIn("0003_odd", first[1])
        self.assertIn("0002_b", show.text(".plans tbody"), "what is alike before it")

    def test_each_party_has_one_tile_and_the_missing_come_first(self) -> None:
        show = self.browser
        roster = ["ap-south", "eu-west", "us-east"]
        self.api.join("tiles", "eu-west", ["0001"], {"roster": roster})
        self.api.join("tiles", "us-east", ["0001"], {"roster": roster}, request={"incarnation": "u-1", "sequence": "1"})
        self.api.post("/v1/targets/tiles/leave", {"request": {"incarnation": "u-1", "sequence": "2"}, "reason": "Ctrl-C"})
        self.show("tiles")
        show.wait_text('[data-party="us-east"]', "left")
        parties = show.run("return [...document.querySelectorAll('.party')].map((n) => n.dataset.party);")
        self.assertEqual(sorted(parties), roster)
        self.assertEqual(parties[-1], "eu-west")

    def act(self, selector: str, reason: str) -> None:
        """Opens the dialog there, gives reason and name, and sends it."""
        self.browser.click(selector)
        self.browser.run("document.querySelector('#act [name=actor]').value = '';")
        self.browser.type('#act [name="reason"]', reason)
        self.browser.type('#act [name="actor"]', "Ada")

    def test_warns_before_a_drop_goes_on_without_a_party(self) -> None:
        drop = {"stage": "STAGE_POST_DEPLOY", "steps": [{**step("0002"), "stage": "STAGE_POST_DEPLOY"}]}
        for party in ("eu-west", "us-east"):
            self.api.join("skipped", party, [], {"roster": ["ap-south", "eu-west", "us-east"]}, plan=drop)
        self.api.post("/v1/targets/skipped/leave", {"request": {"incarnation": "i-us-east", "sequence": "2"}, "reason": "timed out"})
        self.show("skipped")
        self.browser.wait_text('[data-party="us-east"]', "stopped waiting")
        self.assertEqual(self.browser.all('[data-act="excuse"][data-party="us-east"]'), [])
        self.browser.click('[data-act="excuse"]')
        self.browser.wait_text("#act [data-warning]", "Migration 0002 can break old code")
        self.browser.click('#act [data-do="close"]')

    def test_goes_on_without_a_party_where_it_is_missing(self) -> None:
        show = self.browser
        roster = {"roster": ["ap-south", "eu-west"]}
        self.api.join("without", "ap-south", ["0001"], roster, request={"incarnation": "a-1", "sequence": "1"})
        self.api.post("/v1/targets/without/leave", {"request": {"incarnation": "a-1", "sequence": "2"}, "reason": "its cluster is down"})
        self.api.join("without", "eu-west", ["0001"], roster)
        self.show("without")
        show.wait_text('[data-party="ap-south"]', "missing")
        show.click('[data-act="excuse"]')
        show.wait_text("#act", "Continue without ap-south")
        show.click('#act [data-do="close"]')
        self.assertNotIn("excuses", self.state("without"), "nothing is done by looking")
        self.act('[data-act="excuse"]', "its cluster is down")
        show.click('#act [type="submit"]')
        show.wait_text(".events", "ap-south was excused: its cluster is down (by Ada)")
        excuse = self.state("without")["excuses"][0]
        self.assertEqual((excuse["party"], excuse["reason"]), ("ap-south", "its cluster is down"))
        self.act('[data-act="await"]', "it is back")
        show.click('#act [type="submit"]')
        show.wait_text(".events", "ap-south is no longer excused: it is back (by Ada)")

    def test_shows_what_holds_the_gate_and_offers_only_to_end_an_override(self) -> None:
        show = self.browser
        for release in ("v41", "v42"):
            self.api.attend("gated", "eu-west", release)
        self.api.vote("gated", "eu-west", "v42", ["0002"], 2)
        self.show("gated")
        self.unfold_votes()
        show.wait_text('.party[data-party="eu-west"]', "vote suspended")
        vote = {"request": new_request(), "party": "dba", "reason": "reviewed"}
        self.api.post("/v1/targets/gated/vote", {**vote, "planHash": self.state("gated")["rounds"][0]["planHash"][:12]})
        show.wait_text('.party[data-party="dba"]', "reviewed")
        show.wait_text(".cause .sentence", "1 instance of v41 in eu-west is running")
        show.wait_text(".head .pill", "Rolling out")
        show.run("document.querySelector('#targets [data-target=gated]').scrollIntoView();")  # rows out of view are not rendered
        show.wait_text('#targets [data-target="gated"] .pill', "Rolling out")
        self.assertEqual([text.splitlines()[0] for text in show.all("li[data-holds]")], ["v41: 1 instance running"])
        self.assertNotIn("syzygy presence --target", show.text(".cause"), "it prints the table that is on the page")
        self.assertNotIn("--open", show.text("#detail"))
        self.assertEqual(show.run("return [...document.querySelectorAll('[data-act]')].map((n) => n.dataset.act);"), ["pause", "sever"])

        self.api.set_gate("gated", reason="the old instance is a test", open=True)
        show.wait_text(".cause .sentence", "Ready to apply")
        for text in ("0002", "1 instance", "Bob", "the old instance is a test"):
            show.wait_text('[data-setting="override"]', text)
        self.act('[data-act="endOverride"]', "it serves traffic")
        show.click('#act [type="submit"]')
        show.wait_text(".events", "it serves traffic (by Ada)")
        self.assertNotIn("gateOverride", self.state("gated"))
        self.assertEqual(show.all('[data-setting="override"]'), [])

    def test_each_region_has_a_row_and_a_newer_vote_counts(self) -> None:
        show = self.browser
        for party, release in (("ap", "v41"), ("eu", "v43"), ("us", "v42")):
            self.api.attend("rows", party, release)
        self.api.vote("rows", "eu", "v42", ["0002"], 3)
        self.api.vote("rows", "eu", "v43", ["0002", "0003"], 3)
        self.api.vote("rows", "us", "v42", ["0002"], 3)
        self.show("rows")
        show.wait_text('[data-region="eu"] [data-column="vote"]', "v43")
        self.assertEqual(show.all("[data-region] th"), ["ap", "eu", "us"])
        self.assertEqual(show.all('[data-column="release"]'), ["v41", "v43", "v42"])
        self.assertEqual(show.text('[data-region="ap"] [data-column="vote"]'), "none")
        self.assertEqual(show.text('[data-region="us"] [data-column="instances"]'), "v42: 1 instance running")
        self.assertEqual([text.split()[0] for text in show.all('[data-column="blocks"]')], ["0002", "–", "–"])
        self.unfold_votes()
        show.wait_text('article [data-party="eu"]', "its vote for another plan includes these migrations")
        self.assertEqual(show.all(".plans"), [], "a region that is a release ahead is no conflict")
        show.screen(390, 844)
        self.assertFalse(self.sideways())

    def test_a_hold_says_when_it_ends(self) -> None:
        show = self.browser
        self.api.vote("on-hold", "eu", "v42", ["0002"], 1, hold="7200s")
        self.show("on-hold")
        show.wait_text('.cause[data-attention="WAITS"] .clocks', "The hold ends at")
        self.assertNotIn("Next attempt", show.text(".cause"))
        self.assertEqual(show.all(".cause .command"), [])

    def test_marks_an_instance_that_is_incompatible_with_the_schema(self) -> None:
        show = self.browser
        applied = [listed("0001", "STAGE_PRE_DEPLOY"), listed("0002")]
        for release, steps in (("v41", applied[:1]), ("v42", applied)):
            visit = {"request": new_request(), "party": "eu", "release": release, "manifest": {"steps": steps}}
            self.api.post("/v1/targets/rolled-back/join", {**visit, "snapshot": {"applied": {"steps": applied}}})
            self.api.attend("rolled-back", "eu", release)
        self.show("rolled-back")
        show.wait_text('[data-release="v41"][data-incompatible]', "0002")
        self.assertEqual(show.all('[data-release="v42"]:not([data-incompatible])'), ["v42: 1 instance running"])

    def test_shows_the_settings_of_the_gate_as_text(self) -> None:
        show = self.browser
        markup = "<img src=x>"
        self.api.attend("settings", markup, markup)
        self.api.vote("settings", markup, markup, [markup], 2)
        for change in ({"pause": True}, {"expireAfter": "600s"}, {"compatible": markup, "compatibleAlways": True}):
            self.api.set_gate("settings", actor=markup, reason=markup, **change)
        self.show("settings")
        show.wait_text('[data-setting="pause"]', f"Set by {markup}")
        show.wait_text('[data-setting="expiry"]', "10 min")
        show.wait_text('[data-setting="compatible"]', f"{markup} is declared compatible with all migrations")
        for cell in ("th", '[data-column="release"]', '[data-column="vote"]', '[data-column="instances"]'):
            show.wait_text(f"[data-region] {cell}", markup)
        self.assertEqual(show.all("main img, nav img"), [])
        self.api.set_gate("settings", resume=True)
        wait_until("the pause is gone", lambda: not show.all('[data-setting="pause"]'))

    def test_archived_targets_are_hidden_until_asked_for(self) -> None:
        show = self.browser
        self.api.post("/v1/targets/retired-app/join", {"request": new_request(), "party": "eu"})
        self.show("many-000")
        show.type("#filter", "retired-app")
        show.wait_text("#targets .name", "retired-app")
        self.api.post("/v1/targets/retired-app/set", {"request": new_request(), "actor": "Bob", "reason": "retired", "archive": True})
        show.wait_text("#targets", "No target matches")
        show.click("#archived")
        show.wait_text('[data-target="retired-app"] .pill', "Archived")
        self.show("retired-app")
        show.wait_text(".head .pill", "Archived")

    def test_gives_a_round_up(self) -> None:
        show = self.browser
        self.api.join("given-up", "eu-west", ["0001"], {"parties": 2})
        self.show("given-up")
        show.wait_text('[data-party="eu-west"]', "present")
        self.act('[data-act="sever"]', "released by mistake")
        show.click('#act [type="submit"]')
        show.wait_text('.path [aria-current="step"]', "Aborted")
        self.assertEqual(self.state("given-up")["rounds"][0]["severReason"], "released by mistake")

    def test_says_how_an_indeterminate_round_ended(self) -> None:
        show = self.browser
        older = self.api.apply("older-failure", self.api.join("older-failure", "eu-west", ["0001"], {"parties": 1}))
        older.confirm()
        older.report("RESULT_FAILED", failedStep="0001", message="syntax error")
        run = self.api.apply("unknown", self.api.join("unknown", "eu-west", ["0001"], {"parties": 1}))
        run.confirm()
        run.report("RESULT_INDETERMINATE", message="0001.sql:3: ERROR: out of memory")
        self.show("unknown")
        show.wait_text('[data-outcome="INDETERMINATE"]', "0001.sql:3: ERROR: out of memory")
        wait_until("it is listed first", lambda: show.run("return document.querySelector('#targets a')?.dataset.target;") == "unknown")
        self.act('[data-act="resolve"]', "the table is there")
        show.wait_text("#act", "Verify that the lost run has stopped")
        show.click('#act [value="ROUND_STATE_SUCCEEDED"]')
        show.click('#act [name="gone"]')
        show.click('#act [type="submit"]')
        show.wait_text('.path [aria-current="step"]', "Succeeded")
        self.assertIn("resolved by Ada: the table is there", self.state("unknown")["rounds"][0]["outcome"]["message"])

    def test_what_the_daemon_refuses_is_said_in_the_dialog(self) -> None:
        show = self.browser
        self.api.join("refused", "eu-west", ["0001"], {"parties": 2})
        self.show("refused")
        show.wait_text('[data-party="eu-west"]', "present")
        self.act('[data-act="sever"]', "too late")
        round_id = self.state("refused")["rounds"][0]["id"]
        body: Dict[str, Any] = {
            "request": {"incarnation": "op", "sequence": "1"},
            "actor": "Bob",
            "reason": "was quicker",
            "roundId": round_id,
        }
        self.api.post("/v1/targets/refused/sever", body)
        show.click('#act [type="submit"]')
        show.wait_text("#act [role=alert]", "has already ended")
        self.assertIn("409", show.complaints()[0], "the browser's own word about it")

    def test_an_action_that_a_proxy_refuses_can_be_tried_again(self) -> None:
        show = self.browser
        self.api.join("look-only", "eu-west", ["0001"], {"parties": 2})
        self.show("look-only")
        show.wait_text('[data-party="eu-west"]', "present")
        # As a proxy answers that passes on nothing but GET.
        show.run(
            """const whole = window.fetch;
            window.fetch = (path, how) => how && how.method === 'POST'
              ? Promise.resolve(new Response('{"detail": "You may look, and no more."}', {status: 403})) : whole(path, how);"""
        )
        self.act('[data-act="sever"]', "to see whether I may")
        show.click('#act [type="submit"]')
        show.wait_text("#act [role=alert]", "You may look, and no more.")
        show.click('#act [data-do="close"]')
        self.show("look-only")
        show.wait_text('[data-act="sever"]', "Abort")

    def test_a_blank_reason_is_not_sent(self) -> None:
        self.api.join("blank", "eu-west", ["0001"], {"parties": 2})
        self.show("blank")
        self.browser.wait_text('[data-party="eu-west"]', "present")
        self.act('[data-act="sever"]', "   ")
        self.browser.click('#act [type="submit"]')
        self.assertEqual(self.browser.run("return document.activeElement.matches('[name=reason]:invalid');"), True)
        self.browser.type('#act [name="reason"]', "released by mistake")
        self.browser.click('#act [type="submit"]')
        self.browser.wait_text(".head .pill", "Aborted")
        self.assertEqual(self.browser.run("return document.activeElement.id;"), "detail", "the button that had the focus is gone")

    def test_a_fold_stays_as_the_reader_left_it(self) -> None:
        show = self.browser
        self.api.join("folded", "eu-west", ["0001"], {"roster": ["ap-south", "eu-west", "us-east"]})
        self.show("folded")
        show.wait_text(".others", "Other commands")
        show.click(".others summary")
        self.api.set_gate("folded", pause=True)
        show.wait_text(".cause", "Post-deploy migrations are paused")
        self.assertIn("syzygy target excuse folded us-east", show.text(".others"))

    def test_a_short_region_name_matches_only_whole_words(self) -> None:
        self.api.run_alone("short-done", "0001")
        self.api.join("short-waits", "eu", ["0001"], {"roster": ["ap", "eu"]})
        self.show("short-done")
        self.browser.type("#filter", "short- ap")
        self.browser.wait_text("#count", "1 of ")
        self.assertIn("short-waits", self.browser.text("#targets"))

    def test_the_search_of_a_history_ends_with_its_target(self) -> None:
        self.show("many-001")
        self.browser.wait_text(".events", "eu joined")
        self.browser.type("#past", "no such event")
        self.browser.wait_text("#detail", "No loaded events match.")
        self.browser.run("location.hash = '#/t/many-002';")
        self.browser.wait_text("h1", "many-002")
        self.browser.wait_text(".events", "eu joined")

    def test_the_history_is_filtered_and_each_round_has_a_link(self) -> None:
        show = self.browser
        run = self.api.apply("past", self.api.join("past", "eu-west", ["0001"], {"parties": 1}))
        run.confirm()
        run.report("RESULT_SUCCEEDED", stepsDone=1)
        self.api.join("past", "us-east", ["0002"], {"parties": 2})
        old = self.state("past")["rounds"][1]["id"]
        self.show("past")
        show.wait_text(".events", "us-east joined")
        show.click('[data-kind="parties"]')
        wait_until("only parties are shown", lambda: "A run opened" not in show.text(".events"))
        show.type("#past", "eu-west")
        wait_until("only one party is shown", lambda: "us-east" not in show.text(".events"))
        show.click(f'[data-round-link="{old}"]')
        show.wait_text("h1", "past / run")
        show.wait_text(f'article[data-round="{old}"]', "applied by eu-west")
        self.assertNotIn("us-east", show.text(".events"))
        show.run("location.reload();")
        show.wait_text(f'article[data-round="{old}"]', "applied by eu-west")
        show.click("h1 a")
        show.wait_text('[data-party="us-east"]', "present")

    def test_a_phone_shows_the_list_or_one_target_and_nothing_sideways(self) -> None:
        show = self.browser
        show.screen(390, 844)
        self.api.join("phone", "eu-west", ["0001"], {"parties": 2})
        self.show()
        show.wait_text("#targets", "many-000")
        self.assertFalse(self.sideways())
        wait_until("the whole list is there", lambda: show.all('[data-target="phone"]'))
        show.run("document.querySelector('[data-target=phone]').scrollIntoView({block: 'center'});")
        show.click('[data-target="phone"]')
        show.wait_text("h1", "phone")
        self.assertTrue(self.in_sight("h1"), "what was clicked is seen without scrolling")
        wait_until("the round is drawn", lambda: show.all(".path li"))
        tops = show.run("return [...document.querySelectorAll('.path li')].map((n) => n.getBoundingClientRect().top);")
        self.assertEqual(len(tops), 4)
        self.assertEqual(len(set(tops)), 1, "the way of a round is one line")
        self.assertFalse(self.sideways())
        show.click(".back")
        wait_until("the list is where it was", lambda: self.in_sight('[data-target="phone"]'))

    def test_the_keyboard_goes_everywhere(self) -> None:
        show = self.browser
        self.show("many-003")
        show.press("/")
        self.assertEqual(show.run("return document.activeElement.id;"), "filter")
        show.press("many-00")
        show.wait_text("#count", "10 of ")
        show.press("\ue015\ue015")  # down
        self.assertEqual(show.run("return document.activeElement.dataset.target;"), "many-001")
        show.press("\ue007")  # Enter
        show.wait_text("h1", "many-001")
        self.assertEqual(show.run("return document.activeElement.dataset.target;"), "many-001", "drawing takes nobody's place away")


if __name__ == "__main__":
    unittest.main()
