"""`regions` in syzygy.toml: what it implies for the two migrate commands, and how flags and the file combine."""

import json
import shlex
import unittest

from ..support.processes import SLOWNESS, wait_until
from ..support.regions import REGIONS, ShopTest

BRIEFLY = ("--timeout", f"{SLOWNESS}s")


class PreDeploy(ShopTest):
    def test_it_applies_at_once_whatever_else_the_file_sets(self):
        self.shop.configure("v2", quorum=3, vote=True, expect=REGIONS, hold="2h", post_deploy=True)
        self.assertNotIn("hold", self.pre_deploy("us", "v2").err)
        self.assertEqual(self.applied(), ["0001", "0002"])

    def test_it_refuses_a_release_that_cannot_run(self):
        self.pre_deploy("eu", "v2")
        self.pre_deploy("eu", "v1")
        self.ends(0, self.shop.run("eu", "v2", "migrate", "--post-deploy", "--quorum", "1"))
        refused = self.ends(65, self.shop.run("us", "v1", "migrate", "--pre-deploy", "--output", "json"), "do not deploy", "0003")
        self.assertEqual(json.loads(refused.out)["outcome"], "not_deployable")
        self.ends(0, self.shop.run("us", "v1", "presence", "compatible", "v1", "--applied", "--reason", "never read fax"))
        self.pre_deploy("us", "v1")

    def test_an_unlisted_region_is_refused(self):
        for stage in ("--pre-deploy", "--post-deploy"):
            self.ends(2, self.shop.run("ue", "v2", "migrate", stage), "region ue is not one of the regions (eu, us, ap)")
        self.ends(2, self.shop.run("", "v2", "migrate", "--pre-deploy"), "set SYZYGY_REGION")
        self.assertEqual(self.applied(), ["0001"])
        self.ends(0, self.shop.run("sa", "v2", "migrate", "--pre-deploy", SYZYGY_REGIONS="eu,us,ap,sa"))

    def test_no_key_makes_it_succeed_with_migrations_pending(self):
        for regions in (REGIONS, None):
            common = {"regions": regions, "dir": "migrations", "database": self.shop.site.database, "quorum": 1}
            for keys, code in (({"plan": True}, 2), ({"dry_run": True}, 2), ({"revert_to": "zero"}, 2), ({"to": "0001"}, 65)):
                with self.subTest(keys, regions=regions):
                    self.shop.configure("v2", **common, **keys)
                    self.ends(code, self.shop.run("eu", "v2", "migrate", "--pre-deploy"), "syzygy.toml")
        self.shop.configure("v2", **{**common, "quorum": 2}, vote=True)
        self.ends(81, self.shop.run("eu", "v2", "migrate", "--pre-deploy", *BRIEFLY))
        self.ends(0, self.shop.run("eu", "v2", "migrate", "--pre-deploy", "--quorum", "1"))

    def test_a_flag_may_stop_early(self):
        for flags in (("--dry-run",), ("--to", "0001")):
            self.ends(0, self.shop.run("eu", "v2", "migrate", "--pre-deploy", *flags))
        self.assertEqual(self.applied(), ["0001"])

    def test_the_command_that_post_deploy_suggests_applies_at_once(self):
        refused = self.ends(65, self.shop.run("eu", "v2", "migrate", "--post-deploy"))
        words = shlex.split(refused.err[refused.err.index("syzygy migrate --pre-deploy") :].split(", deploy the release")[0])
        self.ends(0, self.shop.run("eu", "v2", *(word.replace("$DATABASE_URL", self.shop.site.database) for word in words[1:])))
        self.assertEqual(self.applied(), ["0001", "0002"])


class PostDeploy(ShopTest):
    def setUp(self):
        super().setUp()
        self.pre_deploy("eu", "v2")

    def test_the_last_vote_applies(self):
        self.assertEqual(self.post_deploy("eu", "v2", "pending", "Waiting for regions ap, us", "A later run")["pending"], ["0003"])
        self.post_deploy("us", "v2", "pending")
        self.assertEqual(self.post_deploy("ap", "v2", "applied")["pending"], [])
        self.post_deploy("eu", "v2", "nothing_pending")

    def test_it_leaves_the_gate_and_the_hold_to_a_later_run(self):
        self.shop.configure("v2", regions=["eu"], hold="2h")
        old = self.shop.instance("eu", "v1")
        self.shop.instance("eu", "v2")
        self.post_deploy("eu", "v2", "pending", "v1 in eu is running")
        self.ends(86, self.shop.run("eu", "v2", "migrate", "--post-deploy", *BRIEFLY))
        self.stop(old)
        self.post_deploy("eu", "v2", "pending", "The hold ends at")
        self.assertEqual(self.applied(), ["0001", "0002"])
        self.shop.configure("v2", regions=["eu"], hold="1ms")
        self.post_deploy("eu", "v2", "applied")

    def test_a_refusal_during_the_hold_says_when_that_ends(self):
        self.shop.release("v3", "v2", m0004_fax="ALTER TABLE parcels ADD COLUMN fax text;")
        for release in ("v2", "v3"):
            self.shop.configure(release, regions=["eu"], hold="2h")
        self.stop(self.shop.instance("eu", "v1"))
        self.shop.instance("eu", "v2")
        self.post_deploy("eu", "v2", "pending", "The hold ends at")
        refused = self.ends(
            65, self.shop.run("eu", "v3", "migrate", "--pre-deploy"), "waiting for the hold of its release, which ends at 2"
        )
        self.assertNotIn("stages_after", refused.err)

    def test_it_applies_the_migrations_that_every_region_has(self):
        self.shop.release("v3", "v2", m0004_colour="ALTER TABLE parcels DROP COLUMN colour;")
        self.post_deploy("eu", "v2", "pending")
        self.post_deploy("us", "v2", "pending")
        result = self.post_deploy("ap", "v3", "pending", "1 applied")
        self.assertEqual((result["steps_done"], result["pending"]), (1, ["0004"]))

    def test_it_votes_only_for_a_release_that_the_region_runs(self):
        self.shop.configure("v2", regions=["eu", "us"])
        old = self.shop.instance("eu", "v1")
        self.post_deploy("eu", "v2", "pending", "not voting", "eu is running v1")
        self.post_deploy("us", "v2", "pending", "not voting", "no instance in us")
        self.ends(86, self.shop.run("eu", "v2", "migrate", "--post-deploy", *BRIEFLY), "not voting")
        self.ends(2, self.shop.run("eu", "v2", "migrate", "--post-deploy", SYZYGY_RELEASE=""), "--release is required")
        self.shop.instance("eu", "v2")
        self.stop(old)
        self.post_deploy("eu", "v2", "pending", "Waiting for region us")
        self.ends(0, self.shop.run("us", "v2", "presence", "exempt", "us", "--for", "1h", "--reason", "it has no sidecars"))
        self.post_deploy("us", "v2", "pending", "not voting")
        self.ends(0, self.shop.run("us", "v2", "migrate", "--post-deploy", "--deployed"), "1 applied")

    def test_it_does_not_vote_while_every_instance_is_down(self):
        self.shop.configure("v2", regions=["eu"])
        self.stop(self.shop.instance("eu", "v1"))
        self.post_deploy("eu", "v2", "pending", "not voting", "no instance in eu")

    def test_with_a_timeout_it_waits_for_the_rollout(self):
        self.shop.configure("v2", regions=["eu"])
        old = self.shop.instance("eu", "v1")
        voter = self.shop.start("eu", "v2", "migrate", "--post-deploy", "--timeout", "10m")
        wait_until("it waits", lambda: "waiting until eu is running v2" in voter.output())
        self.shop.instance("eu", "v2")
        self.stop(old)
        self.assertEqual(voter.wait(), 0, voter.output())
        self.assertEqual(self.applied(), ["0001", "0002", "0003"])

    def test_once_instances_report_it_is_unattended(self):
        self.shop.configure("v2", regions=["eu"])
        self.shop.instance("eu", "v2")
        self.post_deploy("eu", "v2", "pending", "confirm-gone --unreported")
        self.ends(0, self.shop.run("eu", "v2", "presence", "confirm-gone", "--unreported", "--reason", "checked"))
        self.post_deploy("eu", "v2", "applied")

    def test_a_region_is_added_while_the_old_list_runs(self):
        self.shop.release("v3", "v2")
        self.shop.configure("v3", regions=[*REGIONS, "sa"])
        self.post_deploy("eu", "v3", "pending")
        self.post_deploy("us", "v2", "pending")
        self.post_deploy("ap", "v2", "pending", "sa")
        self.post_deploy("sa", "v3", "applied")

    def test_a_region_is_retired_while_the_old_list_runs(self):
        self.shop.release("v3", "v2")
        self.shop.configure("v3", regions=["eu", "us"])
        self.post_deploy("us", "v2", "pending")
        self.post_deploy("eu", "v3", "pending", "ap")
        self.post_deploy("us", "v3", "applied")

    def test_an_excused_region_is_not_awaited(self):
        self.post_deploy("eu", "v2", "pending")
        self.ends(
            0, self.shop.run("eu", "v2", "target", "excuse", self.shop.site.target, "ap", "--for", "1h", "--new-name", "--reason", "down")
        )
        self.post_deploy("us", "v2", "applied")


class Pins(ShopTest):
    def test_the_file_neither_sets_a_pin_nor_keeps_one(self):
        pin = ("target", "set", self.shop.site.target, "--reason", "test")
        self.ends(2, self.shop.run("eu", "v1", *pin), "pass either --quorum")
        self.ends(0, self.shop.run("eu", "v1", *pin, "--quorum", "2"))
        self.shop.configure("v1", quorum=2)
        self.ends(0, self.shop.run("eu", "v1", *pin, "--clear"))
        self.pre_deploy("eu", "v2")


class Backfills(ShopTest):
    on_postgres = True

    def test_a_background_backfill_is_left_to_a_later_run(self):
        notes = "CREATE TABLE notes (id int PRIMARY KEY, body text, size int); INSERT INTO notes VALUES (1, 'a');"
        fill = "-- syzygy:backfill background\n-- syzygy:ignore copy-loses-writes because no code writes it\nUPDATE notes SET size = length(body);"
        self.shop.release("v3", "v1", m0002_notes=notes)
        self.shop.release("v4", "v3", m0003_fill=fill, m0004_body="ALTER TABLE notes DROP COLUMN body;")
        self.shop.configure("v4", regions=["eu"])
        self.pre_deploy("eu", "v3")
        self.pre_deploy("eu", "v4")
        self.assertEqual(self.post_deploy("eu", "v4", "pending", "backfill")["pending"], ["0004"])
        self.ends(0, self.shop.run("eu", "v4", "backfill", "run"))
        self.post_deploy("eu", "v4", "applied")


class FromASubdirectory(ShopTest):
    def setUp(self):
        super().setUp()
        self.root = self.shop.checkout("v2")
        (self.root / "src" / "api").mkdir(parents=True)

    def test_the_file_is_found_within_the_repository(self):
        self.ends(2, self.shop.run("eu", "v2", "list", below="src/api"), "--dir is required")
        (self.root / ".git").mkdir()
        self.ends(0, self.shop.run("eu", "v2", "migrate", "--pre-deploy", below="src/api"))
        self.assertEqual(self.applied(), ["0001", "0002"])
        (self.root / "src" / ".git").touch()  # a submodule
        self.ends(2, self.shop.run("eu", "v2", "list", below="src/api"), "--dir is required")

    def test_its_paths_start_at_the_file(self):
        (self.root / ".git").mkdir()
        self.shop.configure("v2", regions=None, dir="migrations", database="sqlite:dev.db")
        self.ends(0, self.shop.run("", "v2", "new", "weight", below="src/api"))
        self.ends(0, self.shop.run("", "v2", "migrate", "--local", "--to", "0003", "--result", "result.json", below="src/api"))
        self.assertEqual([file.name for file in (self.root / "src" / "api").iterdir()], ["result.json"])
        self.assertTrue((self.root / "dev.db").exists() and (self.root / "migrations" / "0004_weight.sql").exists())

    def test_a_command_that_has_its_directory_ignores_it(self):
        (self.root / ".git").mkdir()
        self.shop.configure("v2", nonsense=1)
        self.ends(0, self.shop.run("eu", "v2", "list", "--dir", "../migrations", below="src"))
        self.ends(0, self.shop.run("eu", "v2", "plan", "../migrations", below="src"))
        self.ends(0, self.shop.run("eu", "v2", "init", "--dir", "sql", below="src"))
        self.assertTrue((self.root / "src" / "syzygy.toml").exists())


if __name__ == "__main__":
    unittest.main()
