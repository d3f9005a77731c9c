"""A region's vote follows what it has deployed, a schedule applies without voting, and a new environment is built at once."""

import json
import re
import shlex
import unittest

from ..support.processes import wait_until
from ..support.regions import ADD_COLOUR, DROP_FAX, PARCELS, Shop, ShopTest
from ..support.site import CliTest, nobody

BEFORE_THE_DROP = ["0001", "0002"]
AFTER_THE_DROP = ["0001", "0002", "0003"]


class TwoRegions(ShopTest):
    """Both regions have deployed v1, and have an instance of it."""

    def setUp(self):
        super().setUp()
        self.instances = {}
        for release in ("v1", "v2"):
            self.shop.configure(release, regions=["eu", "us"])
        for region in ("eu", "us"):
            self.deploy(region, "v1")

    def deployed(self, region, release, *said):
        return self.ends(0, self.shop.run(region, release, "migrate", "--post-deploy", "--deployed"), *said)

    def scale_to_zero(self, region):
        self.stop(self.instances.pop(region))

    def deploy(self, region, release):
        self.pre_deploy(region, release)
        if region in self.instances:
            self.scale_to_zero(region)
        self.instances[region] = self.shop.instance(region, release)
        self.deployed(region, release)


class IdleRegions(TwoRegions):
    def test_only_the_pipeline_votes_and_status_prints_its_command(self):
        self.scale_to_zero("us")
        self.deploy("eu", "v2")
        self.ends(0, self.shop.run("us", "v2", "presence", "exempt", "us", "--for", "1h", "--reason", "scaled to zero"))
        self.post_deploy("us", "v2", "pending", "not voting")
        self.deployed("us", "v2", "the latest pipeline in us was for v1")
        self.pre_deploy("us", "v2")
        self.post_deploy("us", "v2", "pending", "not voting", "--deployed")
        self.assertEqual(self.applied(), BEFORE_THE_DROP)
        self.ends(0, self.shop.run("", "v2", *self.advised("us has no running instance"), SYZYGY_RELEASE=""), "1 applied")

    def test_the_region_that_applies_the_pre_deploy_migrations_can_be_idle(self):
        self.scale_to_zero("eu")
        self.pre_deploy("eu", "v2")
        self.deployed("eu", "v2", "voted for v2")
        self.deploy("us", "v2")
        self.assertEqual(self.applied(), AFTER_THE_DROP)

    def test_a_rollback_ends_the_vote_until_the_release_is_deployed_again(self):
        self.deploy("eu", "v2")
        self.scale_to_zero("eu")
        self.pre_deploy("eu", "v1")
        self.deploy("us", "v2")
        self.post_deploy("eu", "v2", "pending", "not voting")
        for _ in range(2):
            self.deployed("eu", "v2", "not voting")
        self.assertEqual(self.applied(), BEFORE_THE_DROP)
        self.pre_deploy("eu", "v2")
        self.deployed("eu", "v2", "1 applied")

    def test_retried_jobs_do_not_restore_the_vote_until_the_release_has_run_again(self):
        self.deploy("eu", "v2")
        self.deploy("eu", "v1")
        self.scale_to_zero("eu")
        self.deploy("us", "v2")
        for _ in range(2):
            self.pre_deploy("eu", "v2")
            self.deployed("eu", "v2", "not voting", "once an instance of v2 has started there")
        self.assertEqual(self.votes()["eu"], "v1")
        advised = self.advised("eu was last seen running a release that lacks")
        self.stop(self.shop.instance("eu", "v2"))
        self.ends(0, self.shop.run("", "v2", *advised, SYZYGY_RELEASE=""), "1 applied")

    def test_nor_does_the_retry_of_a_job_that_was_cancelled_before_its_vote(self):
        self.scale_to_zero("eu")
        self.pre_deploy("eu", "v2")
        self.pre_deploy("eu", "v1")
        self.pre_deploy("eu", "v2")
        self.deployed("eu", "v2", "not voting")

    def test_the_schedule_does_not_restore_the_vote_during_a_rollback(self):
        self.deploy("eu", "v2")
        self.pre_deploy("eu", "v1")
        self.shop.instance("eu", "v1")
        self.post_deploy("eu", "v2", "pending", "not voting")

    def test_status_prints_the_command_of_a_job_that_was_cancelled_after_its_rollout(self):
        self.deploy("eu", "v2")
        self.assertNotIn("checkout", self.shop.run("", "v2", "status").out)
        self.pre_deploy("us", "v2")
        self.scale_to_zero("us")
        self.shop.instance("us", "v2")
        self.ends(0, self.shop.run("", "v2", *self.advised("us is running v2"), SYZYGY_RELEASE=""), "1 applied")

    def advised(self, condition):
        status = self.ends(0, self.shop.run("", "v2", "status"), condition).out
        return shlex.split(re.search(rf"{condition}.*\n +syzygy (.*)", status)[1])

    def test_a_rollback_that_began_while_the_daemon_was_down_ends_the_vote(self):
        self.deploy("eu", "v2")
        self.scale_to_zero("eu")
        self.ends(0, self.shop.run("eu", "v1", "migrate", "--pre-deploy", "--daemon", nobody()))
        self.deployed("eu", "v1")
        self.deploy("us", "v2")
        self.deployed("eu", "v2", "not voting")
        self.assertEqual(self.applied(), BEFORE_THE_DROP)

    def test_a_newer_release_ends_the_vote_only_if_it_withdraws_the_migration(self):
        self.shop.release("later", "v2")
        self.shop.release("reverted", "v1", m0002_colour=ADD_COLOUR)
        self.deploy("eu", "v2")
        self.pre_deploy("eu", "later")
        self.assertEqual(self.votes()["eu"], "v2")
        self.pre_deploy("eu", "reverted")
        self.deploy("us", "v2")
        self.assertEqual(self.applied(), BEFORE_THE_DROP)

    def votes(self):
        status = json.loads(self.shop.run("eu", "v2", "status", "--output", "json").out)
        return {region["party"]: region["voteRelease"] for region in status["regions"]}

    def test_the_flag_belongs_to_the_post_deploy_command(self):
        self.ends(2, self.shop.run("eu", "v2", "migrate", "--pre-deploy", "--deployed"), "--deployed needs --post-deploy")
        self.shop.configure("v2", deployed=True)
        self.ends(2, self.shop.run("eu", "v2", "migrate", "--post-deploy"), "deployed is set in syzygy.toml")

    def test_a_hotfix_cannot_take_a_number_of_a_running_release(self):
        self.deploy("eu", "v2")
        weight = "ALTER TABLE parcels ADD COLUMN weight int;"
        self.shop.release("clash", "v1", m0002_colour=ADD_COLOUR, m0003_weight=weight)
        self.ends(65, self.shop.run("us", "clash", "migrate", "--pre-deploy"), "release v2, which is running in eu")
        self.scale_to_zero("eu")
        self.ends(65, self.shop.run("us", "clash", "migrate", "--pre-deploy"), "release v2, which eu has deployed")
        self.shop.release("applied", "v1", m0002_weight=weight)
        self.ends(65, self.shop.run("us", "applied", "migrate", "--pre-deploy"), "give it a higher number")
        self.shop.release("hotfix", "v1", m0002_colour=ADD_COLOUR, m0004_weight=weight)
        self.pre_deploy("us", "hotfix")
        self.shop.instance("eu", "v2")


class FailedRollouts(TwoRegions):
    def status(self, *said):
        return self.ends(0, self.shop.run("", "v2", "status"), *said).out

    def test_a_schedule_beside_a_canary_prints_the_command_that_votes(self):
        self.deploy("eu", "v2")
        self.scale_to_zero("us")
        self.pre_deploy("us", "v2")
        canary = self.shop.instance("us", "v2")
        said = self.post_deploy("us", "v2", "pending", "not voting, because us votes only with --deployed")["message"]
        self.ends(0, self.shop.run("us", "v2", "migrate", "--post-deploy", "--timeout", "10m"), "not voting")
        self.ends(81, self.shop.run("us", "v2", "migrate", "--post-deploy", "--vote=false", "--timeout", "1s"), "--deployed")
        self.stop(canary)
        self.post_deploy("eu", "v2", "pending", "Waiting for region us")
        self.assertEqual(self.applied(), BEFORE_THE_DROP)
        advised = said.rpartition("run: syzygy ")[2].replace("$DATABASE_URL", self.shop.site.database)
        self.ends(0, self.shop.run("", "v2", *shlex.split(advised), SYZYGY_RELEASE=""), "1 applied")

    def test_only_the_pipeline_ends_a_suspension(self):
        self.deploy("us", "v2")
        self.scale_to_zero("us")
        self.stop(self.shop.instance("us", "v1"))
        self.deploy("eu", "v2")
        self.post_deploy("eu", "v2", "pending", "the vote of us is suspended, because v1 ran there last")
        self.status("v1 (idle, rolled back from v2)", "syzygy withdraw 0003", "us last ran v1. Once it has deployed v2 again")
        self.shop.instance("us", "v2")
        self.post_deploy("us", "v2", "pending", "not voting", "--deployed")
        self.status("v2 (suspended)", "v1 ran there alone", "us is running v2, but its vote is suspended")
        self.deployed("us", "v2", "1 applied")

    def test_a_forgotten_region_votes_by_its_instances_again(self):
        self.ends(0, self.shop.run("", "v2", "presence", "forget", "us", "--reason", "a test"))
        self.scale_to_zero("us")
        self.pre_deploy("us", "v2")
        self.shop.instance("us", "v2")
        self.post_deploy("us", "v2", "pending", "voted for v2")

    def test_doctor_recommends_the_flag_where_it_was_never_passed(self):
        self.shop.configure("v2", regions=["eu", "us", "ap"])
        self.pre_deploy("ap", "v2")
        self.shop.instance("ap", "v2")
        self.post_deploy("ap", "v2", "pending", "voted for v2")
        self.ends(0, self.shop.run("eu", "v2", "doctor"), "no pipeline passes --deployed in ap,")
        self.deployed("ap", "v2")
        self.assertNotIn("--deployed", self.shop.run("eu", "v2", "doctor").out)

    def test_regions_that_disagree_on_a_stage_stop_until_the_other_is_rerun(self):
        self.pre_deploy("eu", "v2")
        with open(self.shop.checkout("v2") / "syzygy.toml", "a", encoding="utf-8") as settings:
            settings.write('[stages.override]\n"0003" = "pre_deploy"\n')
        refused = self.ends(82, self.shop.run("us", "v2", "migrate", "--pre-deploy"))
        self.assertRegex(refused.err, r"0003 of release v2 is pre-deploy in us \(client .*\), but post-deploy in eu \(client ")
        self.assertEqual(self.applied(), BEFORE_THE_DROP)
        self.pre_deploy("eu", "v2")
        self.pre_deploy("us", "v2")
        self.assertEqual(self.applied(), AFTER_THE_DROP)

    def test_a_rolled_back_region_is_not_offered_an_excuse_and_one_says_what_it_breaks(self):
        self.deploy("eu", "v2")
        self.deploy("eu", "v1")
        self.scale_to_zero("eu")
        self.deploy("us", "v2")
        self.assertNotIn("excuse", self.status("eu rolled back from v2 to v1"))
        excuse = self.shop.run("", "v2", "target", "excuse", self.shop.site.target, "eu", "--for", "1h", "--reason", "a test")
        self.ends(0, excuse, "eu is on v1, which cannot start once 0003 is applied")

    def test_the_release_that_restarts_the_hold_is_named_everywhere(self):
        self.shop.configure("v2", regions=["eu", "us"], hold="2h")
        for region in ("eu", "us"):
            self.deploy(region, "v2")
        self.ends(0, self.shop.run("us", "v1", "run", "--", "true"))
        self.post_deploy("eu", "v2", "pending", "because v1 last ran in us at ")
        self.status("On hold\n  The hold ends at ", "v1 ran again in us", "hold: v1 last ran in us at ")
        self.assertIn("v1 ran again in us", self.shop.run("eu", "v2", "doctor").out)

    def test_an_old_image_under_the_new_name_blocks_only_while_it_runs(self):
        self.deploy("eu", "v2")
        wrong = self.shop.start("eu", "v1", "run", "--", "sh", "-c", "echo serving; exec sleep 1000", SYZYGY_RELEASE="v2")
        wait_until("the wrong image runs", lambda: "serving" in wrong.output())
        self.status("An image with different migrations is running under the name v2 in eu")
        self.deploy("us", "v2")
        self.status("1 instance of v2 in eu is running.\n  - The name v2 has been used for images with different migrations")
        self.stop(wrong)
        self.post_deploy("us", "v2", "applied")
        self.status("syzygy dropped")

    def test_a_vote_lasts_until_it_is_replaced_unless_its_validity_was_given(self):
        def vote_until():
            return json.loads(self.shop.run("", "v2", "status", "--output", "json").out)["regions"][0]["voteUntil"]

        self.deploy("eu", "v2")
        self.post_deploy("eu", "v2", "pending", "voted for v2")
        self.assertGreater(vote_until(), "2100")
        self.assertNotIn("expires", self.status())
        self.ends(0, self.shop.run("eu", "v2", "migrate", "--post-deploy", "--deployed", "--vote-for", "7d"))
        before = vote_until()
        self.assertLess(before, "2100")
        self.shop.instance("eu", "v2")
        self.post_deploy("eu", "v2", "pending")
        self.assertEqual(vote_until(), before)

    def test_a_failure_stays_through_the_next_release_until_it_is_aborted(self):
        self.shop.release(
            "v3", "v1", m0002_broken="-- syzygy:stage post_deploy\nINSERT INTO parcels (id) VALUES (abs(-9223372036854775807 - 1));"
        )
        self.shop.release("v4", "v3", m0003_pets="CREATE TABLE pets (id int);")
        for release in ("v3", "v4"):
            self.shop.configure(release, regions=["eu"])
        self.scale_to_zero("eu")
        self.scale_to_zero("us")
        self.pre_deploy("eu", "v3")
        self.ends(80, self.shop.run("eu", "v3", "migrate", "--post-deploy", "--deployed"))
        self.pre_deploy("eu", "v4")
        self.status("Action required", "at step 0002")
        self.assertIn("at step 0002", self.shop.run("eu", "v4", "doctor").out)
        self.ends(0, self.shop.run("", "v4", "abort", "--reason", "a test"))
        self.assertNotIn("Action required", self.status())


class Schedule(TwoRegions):
    """Both regions run v2 and have voted, and only a pause has kept its drop pending."""

    def setUp(self):
        super().setUp()
        self.gate("--pause")
        for region in ("eu", "us"):
            self.deploy(region, "v2")

    def gate(self, action):
        self.ends(0, self.shop.run("eu", "v2", "presence", "gate", action, "--reason", "test"))

    def test_an_undeployed_commit_applies_what_is_ready_and_nothing_else(self):
        weight, drop = "ALTER TABLE parcels ADD COLUMN weight int;", "ALTER TABLE parcels DROP COLUMN colour;"
        self.shop.release("head", "v2", m0004_weight=weight, m0005_colour=drop)
        self.shop.configure("head", regions=["eu", "us", "ap"])
        self.post_deploy("eu", "head", "pending", "not voting")
        self.assertEqual(self.applied(), BEFORE_THE_DROP)
        self.gate("--resume")
        self.assertEqual(self.post_deploy("eu", "head", "pending", "1 applied", "not voting")["steps_done"], 1)
        self.assertEqual(self.post_deploy("us", "head", "pending")["steps_done"], 0)
        self.assertEqual(self.applied(), AFTER_THE_DROP)

    def test_a_run_that_waits_applies_what_becomes_ready(self):
        self.shop.release("head", "v2")
        run = self.shop.start("eu", "head", "migrate", "--post-deploy", "--timeout", "20s")
        wait_until("the run waits", lambda: "waiting until eu" in run.output())
        self.gate("--resume")
        self.assertEqual((run.wait(), self.applied()), (0, AFTER_THE_DROP), run.output())

    def test_a_run_that_would_vote_applies_what_is_ready_although_its_plan_is_refused(self):
        weight, drop = "ALTER TABLE parcels ADD COLUMN weight int;", "ALTER TABLE parcels DROP COLUMN weight;"
        self.shop.release("head", "v2", m0004_weight=weight, m0005_weight=drop)
        self.shop.configure("head", regions=None, expect=["eu", "us"])
        self.gate("--resume")
        flags = ("--vote", "--dir", "migrations", "--database", self.shop.site.database)
        self.ends(65, self.shop.run("eu", "head", "migrate", "--post-deploy", *flags), "1 applied", "depends on 0004")
        self.assertEqual(self.applied(), AFTER_THE_DROP)

    def test_it_applies_the_part_that_every_region_has(self):
        self.shop.release("v3", "v2", m0004_colour="ALTER TABLE parcels DROP COLUMN colour;")
        self.shop.release("head", "v3")
        self.deploy("eu", "v3")
        self.gate("--resume")
        self.assertEqual(self.post_deploy("us", "head", "pending", "1 applied")["pending"], ["0004"])

    def test_it_needs_the_same_file_and_overtakes_nothing(self):
        self.gate("--resume")
        self.shop.release("edited", "v2", m0003_fax="ALTER TABLE parcels DROP COLUMN colour;")
        self.shop.release("earlier", "v2", m0000_notes="CREATE TABLE notes (id int);")
        for release in ("edited", "earlier"):
            run = self.shop.run("eu", release, "migrate", "--post-deploy", "--allow-out-of-order")
            self.ends(0, run, "not voting")
            self.assertEqual(self.applied(), BEFORE_THE_DROP)
        self.shop.release("head", "v2")
        self.post_deploy("eu", "head", "applied")


class FirstDeployments(CliTest):
    """v1 has dropped the column telex. v2 adds colour and drops fax."""

    def setUp(self):
        super().setUp()
        self.shop = Shop(self.site(postgres=True))
        self.sql = self.enterContext(self.postgres.connect(self.shop.site.database.rsplit("/", 1)[1])).execute
        telex = {"m0002_telex": "ALTER TABLE parcels ADD COLUMN telex text;", "m0003_telex": "ALTER TABLE parcels DROP COLUMN telex;"}
        self.shop.release("v1", m0001_parcels=PARCELS, **telex, m0004_size="ALTER TABLE parcels ADD COLUMN size int;")
        self.shop.configure("v1", regions=["eu"], hold="2h")
        self.shop.release("v2", "v1", m0005_colour=ADD_COLOUR, m0006_fax=DROP_FAX, m0007_notes="CREATE TABLE notes (id int);")

    def migrate(self, tenant, release, *flags):
        """Returns the tenant's columns afterwards."""
        self.sql(f"CREATE SCHEMA IF NOT EXISTS {tenant}")
        url = f"{self.shop.site.database}?search_path={tenant}"
        run = self.shop.run("eu", release, "migrate", *flags, "--app", tenant, "--target", self.target(tenant), "--database", url)
        self.assertEqual(run.code, 0, run.err)
        return [column.name for column in self.sql(f"SELECT * FROM {tenant}.parcels").description]

    def target(self, tenant):
        return f"{self.shop.site.target}-{tenant}"

    def test_it_has_no_hold(self):
        for tenant in ("acme", "birch"):
            self.assertEqual(self.migrate(tenant, "v2", "--pre-deploy"), ["id", "size", "colour"])

    def test_a_new_tenant_defers_what_the_others_have_not_applied(self):
        self.migrate("acme", "v1", "--pre-deploy")
        self.assertEqual(self.migrate("birch", "v2", "--pre-deploy"), ["id", "fax", "size", "colour"])
        self.sql("SELECT FROM birch.notes")
        self.assertEqual(self.migrate("birch", "v2", "--post-deploy", "--hold", "0"), ["id", "size", "colour"])
        self.assertEqual(self.migrate("cedar", "v2", "--pre-deploy"), ["id", "size", "colour"])

    def test_another_application_does_not_count(self):
        self.shop.release("other", m0001_parcels="CREATE TABLE parcels (id bigint);")
        self.migrate("acme", "other", "--pre-deploy")
        self.assertEqual(self.migrate("birch", "v2", "--pre-deploy"), ["id", "size", "colour"])

    def test_it_defers_what_a_running_release_lacks(self):
        self.shop.release("v3", m0001_parcels=PARCELS, m0002_colour=ADD_COLOUR, m0003_fax=DROP_FAX)
        sidecar = self.shop.start("eu", "v1", "sidecar", "--target", self.target("acme"))
        wait_until("it reports", lambda: "reported" in sidecar.output())
        self.assertEqual(self.migrate("acme", "v3", "--pre-deploy"), ["id", "fax", "colour"])


if __name__ == "__main__":
    unittest.main()
