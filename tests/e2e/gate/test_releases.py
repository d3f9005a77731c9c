"""The release gate with overlapping releases, rollbacks and operators, with real processes and SQLite databases.

Run by ctest (e2e_gate_releases) through in_venv.py. $SYZYGYD and $SYZYGY name the binaries.
"""

import contextlib
import json
import os
import re
import shlex
import shutil
import signal
import sqlite3
import unittest
import urllib.error

from ..support.daemon import Daemon, post_json
from ..support.processes import SLOWNESS, ScratchDirectory, wait_until
from ..support.site import Site, nobody, syzygy

PARCELS = "CREATE TABLE parcels (id int, fax text, telex text);"
ADD_COLOUR = "ALTER TABLE parcels ADD COLUMN colour text;"
DROP_FAX = "ALTER TABLE parcels DROP COLUMN fax;"
DROP_TELEX = "ALTER TABLE parcels DROP COLUMN telex;"
BRIEFLY = ("--timeout", f"{SLOWNESS}s")  # for a run that is expected to time out at the gate


class Project:
    """An application with a migrations directory per release, and the commands of its pipelines and pods."""

    def __init__(self, site, *flags):
        self.site = site
        self.target = site.target
        self.connection = ["--daemon", site.daemon.grpc, *flags]

    def release(self, name, base="", **files):
        if base:
            shutil.copytree(self.site.path(base), self.site.path(name))
        else:
            os.mkdir(self.site.path(name))
        self.site.write(self.site.path(name), **files)

    def directory(self, release):
        return ["--dir", self.site.path(release)]

    def run(self, *arguments, env=None):
        return syzygy(*arguments, "--target", self.target, *self.connection, env=env)

    def operate(self, *arguments):
        return self.run(*arguments, "--reason", "a test")

    def migrate_command(self, party, release, *more, quorum=1, files=""):
        names = ["--target", self.target, "--party", party, "--release", release, "--quorum", str(quorum)]
        return ["migrate", *names, "--database", self.site.database, *self.directory(files or release), *self.connection, *more]

    def vote_command(self, party, release, *more, quorum=1):
        return self.migrate_command(party, release, "--post-deploy", "--vote", *more, quorum=quorum)

    def pre_deploy(self, party, release):
        return syzygy(*self.migrate_command(party, release, "--pre-deploy"))

    def vote(self, party, release, *more, quorum=1):
        return syzygy(*self.vote_command(party, release, *more, quorum=quorum))

    def wait(self, release, *more):
        dialect = self.site.database.split(":")[0]
        return self.run("wait", "--pre-deploy", *self.directory(release), "--dialect", dialect, *more)

    def pod(self, party, release, connection=None):
        """Starts a sidecar, and returns it once the application may start."""
        ready = self.site.path(f"ready-{len(self.site.runs)}")
        names = ["--target", self.target, "--party", party, "--release", release]
        sidecar = self.site.start("sidecar", *names, "--probe-file", ready, *(connection or self.connection), name=f"{party}-{release}")
        wait_until(f"{release} may start in {party}", lambda: os.path.exists(ready))
        return sidecar

    def status(self):
        return json.loads(self.run("status", "--output", "json").out)


class GateTest(unittest.TestCase):
    """Each test starts with v1 applied. v2 drops the column fax, and v3 also drops telex."""

    @classmethod
    def setUpClass(cls):
        cls.daemon = Daemon()
        cls.addClassCleanup(cls.daemon.close)

    def setUp(self):
        self.app = self.project()
        self.exits(0, self.app.pre_deploy("eu", "v1"))

    def project(self, *flags):
        site = Site(self.daemon)
        self.addCleanup(site.close)
        app = Project(site, *flags)
        app.release("v1", m0001_parcels=PARCELS)
        app.release("v2", "v1", m0002_fax=DROP_FAX)
        app.release("v3", "v2", m0003_telex=DROP_TELEX)
        return app

    def exits(self, code, ended):
        self.assertEqual(ended.code, code, ended.out + ended.err)
        return ended

    def has_columns(self, *names):
        with contextlib.closing(sqlite3.connect(self.app.site.path("target.db"))) as database:
            found = [name for (name,) in database.execute("SELECT name FROM pragma_table_info('parcels') WHERE name <> 'id'")]
        self.assertEqual(found, list(names))

    def regions(self):
        return {region["party"]: region for region in self.app.status()["regions"]}

    def gate(self):
        return next(one["gate"] for one in self.app.status()["rounds"] if one["state"] == "ROUND_STATE_GATHERING")

    def doctor(self, *more):
        """The failed checks, by name."""
        ended = self.app.run("doctor", "--output", "json", *more)
        failed = {finding["name"]: finding for finding in json.loads(ended.out)["findings"] if not finding["ok"]}
        self.exits(1 if failed else 0, ended)
        return failed

    def can_deploy(self, code, *more, env=None):
        answer = json.loads(self.exits(code, self.app.run("can-deploy", "--output", "json", *more, env=env)).out)
        self.assertEqual(answer["safe"], code == 0)
        return answer["kind"], answer["step"]

    def result_flags(self):
        return ["--result", self.app.site.path("result.json")]

    def result(self):
        with open(self.app.site.path("result.json"), encoding="utf-8") as file:
            return json.load(file)


class Votes(GateTest):
    def test_a_rollback_replaces_the_regions_vote(self):
        app = self.app
        self.exits(0, app.vote("eu", "v2", quorum=2))
        self.assertEqual(self.doctor(), {})
        self.assertIn("voted for release v1", self.exits(0, app.vote("eu", "v1", quorum=2)).err)
        self.exits(0, app.vote("us", "v2", quorum=2))
        self.has_columns("fax", "telex")
        eu = self.regions()["eu"]
        self.assertEqual((eu["voteRelease"], eu["blocksStep"]), ("v1", "0002"))
        self.assertNotIn("outcome unknown", self.exits(0, app.run("audit")).out)

    def test_a_region_that_is_a_release_ahead_counts_for_the_earlier_drop(self):
        app = self.app
        self.exits(0, app.vote("eu", "v2", quorum=2))
        self.exits(0, app.vote("eu", "v3", quorum=2))
        app.pod("eu", "v3")
        app.pod("us", "v2")
        self.exits(0, app.vote("us", "v2", quorum=2))
        self.has_columns("telex")

    def test_a_region_is_added_during_a_release(self):
        for party, quorum in (("eu", 3), ("us", 3), ("eu", 4), ("us", 4), ("ap", 4)):
            self.exits(0, self.app.vote(party, "v2", quorum=quorum))
        self.has_columns("fax", "telex")
        self.exits(0, self.app.vote("sa", "v2", quorum=4))
        self.has_columns("telex")

    def test_a_retired_region_is_not_subtracted_twice(self):
        app = self.app
        self.exits(0, app.pre_deploy("ap", "v1"))
        for party in ("eu", "us"):
            self.exits(0, app.vote(party, "v2", quorum=3))
        self.exits(0, app.operate("target", "excuse", "ap", "--for", "7d"))
        self.exits(0, app.vote("us", "v2", quorum=3))
        self.exits(0, app.vote("eu", "v3", quorum=2))
        self.has_columns("telex")
        self.exits(0, app.vote("us", "v3", quorum=2))
        self.has_columns()

    def test_a_waiting_vote_that_is_replaced_says_so(self):
        app = self.app
        app.pod("eu", "v1")
        waiting = app.site.start(*app.vote_command("eu", "v2", *self.result_flags()), name="vote")
        wait_until("the vote waits at the gate", lambda: "release gate" in waiting.output())
        self.exits(0, app.vote("eu", "v1"))
        self.assertEqual(waiting.wait(), 0, waiting.output())
        self.assertEqual(self.result()["outcome"], "vote_replaced")
        self.has_columns("fax", "telex")

    def test_an_empty_vote_fails_if_it_cannot_reach_the_daemon(self):
        self.app.connection = ["--daemon", nobody()]
        self.exits(69, self.app.vote("eu", "v1", "--connect-timeout", "500ms"))

    def test_abort_and_withdraw_end_votes(self):
        app = self.app
        for undo in (("abort",), ("vote", "--withdraw", "--party", "eu")):
            with self.subTest(undo[0]):
                self.exits(0, app.vote("eu", "v2", quorum=2))
                self.exits(0, app.operate(*undo))
                self.exits(0, app.vote("us", "v2", quorum=2))
                self.has_columns("fax", "telex")
                self.exits(0, app.vote("us", "v1", quorum=2))

    def test_the_advice_for_a_dependency_on_a_waiting_drop_works_as_printed(self):
        app = self.app
        app.release("next", "v2", m0003_labels="-- syzygy:stage pre_deploy\n-- syzygy:depends 0002\nCREATE TABLE labels (id int);")
        for party in ("eu", "us"):
            app.pod(party, "v2")
        self.exits(0, app.vote("eu", "v2", quorum=2))
        refused = self.exits(65, app.pre_deploy("us", "next"))
        (advice,) = re.findall(r"syzygy (migrate --post-deploy --to 0002[^;\n]*)", refused.err)
        self.exits(0, syzygy(*shlex.split(advice)))
        self.has_columns("telex")
        self.exits(0, app.pre_deploy("us", "next"))


class Prefixes(GateTest):
    def test_a_voter_applies_the_steps_that_have_their_quorum_and_votes_for_the_rest(self):
        app = self.app
        self.exits(0, app.vote("us", "v2", quorum=2))
        self.exits(0, app.vote("eu", "v3", *self.result_flags(), quorum=2))
        self.has_columns("telex")
        result = self.result()
        self.assertEqual((result["outcome"], result["steps_done"], result["by_this_process"]), ("voted", 1, True))
        self.assertRegex(result["message"], "^1 applied; voted")
        self.exits(0, app.vote("us", "v3", quorum=2))
        self.has_columns()

    def test_the_rest_waits_at_the_gate(self):
        app = self.app
        self.exits(0, app.pre_deploy("eu", "v2"))
        app.pod("eu", "v2")
        held = self.exits(86, app.vote("eu", "v3", "--timeout", f"{2 * SLOWNESS}s", *self.result_flags()))
        self.has_columns("telex")
        self.assertEqual((self.result()["exit_code"], self.result()["steps_done"]), (86, 1))
        self.assertIn(f"syzygy presence --target {app.target}", held.err)

    def test_the_summary_counts_the_prefix_and_the_rest(self):
        app = self.app
        self.exits(0, app.pre_deploy("eu", "v2"))
        old = app.pod("eu", "v2")
        voter = app.site.start(*app.vote_command("eu", "v3", *self.result_flags()), name="vote")
        wait_until("the prefix is applied", lambda: "0002" in app.status()["standing"])
        app.pod("eu", "v3")
        old.stop(signal.SIGTERM)
        self.assertEqual(voter.wait(), 0, voter.output())
        result = self.result()
        self.assertEqual((result["outcome"], result["steps_done"]), ("applied", 2))
        self.assertRegex(result["message"], "^2 applied")

    def test_a_prefix_whose_step_fails(self):
        app = self.app
        app.release("bad", "v1", m0002_bad="-- syzygy:stage post_deploy\nINSERT INTO missing VALUES (1);")
        app.release("next", "bad", m0003_telex=DROP_TELEX)
        self.exits(0, app.pre_deploy("eu", "bad"))
        app.pod("eu", "bad")
        self.exits(80, app.vote("eu", "next", *self.result_flags()))
        self.assertEqual((self.result()["outcome"], self.result()["steps_done"]), ("failed", 0))
        self.has_columns("fax", "telex")

    def test_a_first_deployment_is_not_applied_in_parts(self):
        app = self.project()
        for party, release in (("us", "v2"), ("eu", "v3")):
            self.exits(0, syzygy(*app.migrate_command(party, release, "--vote", quorum=2)))
        self.assertEqual(app.status()["standing"], [])
        self.exits(0, syzygy(*app.migrate_command("us", "v3", "--vote", quorum=2)))
        self.assertEqual(app.status()["standing"], ["0001", "0002", "0003"])


class Holds(GateTest):
    def test_a_hold_applies_with_the_gate_off_and_is_healthy(self):
        app = self.app
        self.exits(0, app.operate("presence", "gate", "--mode", "off"))
        self.exits(0, app.vote("eu", "v2", "--hold", "2h", quorum=2))
        held = self.exits(86, app.vote("us", "v2", "--hold", "2h", *BRIEFLY, quorum=2))
        self.has_columns("fax", "telex")
        for text in (held.err, app.run("status").out, app.run("presence").out):
            self.assertIn("the hold ends at", text)
        self.assertEqual(self.doctor(), {})

    def test_a_release_without_a_migration_does_not_restart_the_hold(self):
        app = self.app
        app.release("patch", "v2")
        first, second = app.pod("eu", "v1"), app.pod("eu", "v2")
        first.stop(signal.SIGTERM)
        self.exits(86, app.vote("eu", "v2", "--hold", "1h", *BRIEFLY))
        ends = self.gate()["opensAt"]
        app.pod("eu", "patch")
        second.stop(signal.SIGTERM)
        self.exits(86, app.vote("eu", "patch", "--hold", "1h", *BRIEFLY))
        self.assertEqual(self.gate()["opensAt"], ends)
        self.exits(0, app.vote("eu", "patch", "--hold", "1s"))
        self.has_columns("telex")


class Operators(GateTest):
    def test_an_override_covers_only_the_instances_that_were_running(self):
        app = self.app
        app.pod("eu", "console")
        self.exits(86, app.vote("eu", "v2", *BRIEFLY))
        self.assertIn("override:", self.exits(0, app.operate("presence", "gate", "--open")).out)
        override = app.status()["gateOverride"]
        self.assertEqual((override["steps"], override["instanceCount"]), (["0002"], 1))
        self.assertIn(override["instances"][0], app.run("status").out)
        rolled_back = app.pod("eu", "v1")
        self.exits(86, app.vote("eu", "v2", *BRIEFLY))
        self.has_columns("fax", "telex")

        rolled_back.stop(signal.SIGTERM)
        self.exits(0, app.operate("presence", "gate", "--close"))
        self.assertNotIn("gateOverride", app.status())
        self.assertTrue(self.gate()["shut"])
        self.exits(0, app.operate("presence", "gate", "--open"))
        self.exits(0, app.vote("eu", "v2"))
        self.has_columns("telex")
        self.assertNotIn("gateOverride", app.status())

    def test_the_first_advice_does_not_drop_a_column_under_old_code(self):
        app = self.app
        app.pod("eu", "v1")
        held = self.exits(86, app.vote("eu", "v2", *BRIEFLY))
        advice = self.doctor()[f"target {app.target}"]["next"]
        self.assertNotIn("--open", advice + held.err + app.run("status").out)
        self.exits(0, syzygy(*shlex.split(advice.splitlines()[0], comments=True)[1:]))
        self.assertTrue(self.gate()["shut"])
        self.assertRegex(app.run("status").out, r"\n  eu +v1 +v2 \(suspended\) +v1: 1 running +0002: ")

    def test_a_revert_waits_for_the_release_that_contains_the_step(self):
        app = self.app
        app.release("colour", "v1", m0002_colour=f"{ADD_COLOUR}\n-- syzygy:down\nALTER TABLE parcels DROP COLUMN colour;")
        self.exits(0, app.pre_deploy("eu", "colour"))
        user = app.pod("eu", "colour")
        self.exits(86, syzygy(*app.migrate_command("eu", "colour", "--revert-to", "0001", *BRIEFLY)))
        self.has_columns("fax", "telex", "colour")
        app.pod("eu", "v1")
        user.stop(signal.SIGTERM)
        self.exits(0, syzygy(*app.migrate_command("eu", "v1", "--revert-to", "0001", files="colour")))
        self.has_columns("fax", "telex")
        self.assertEqual(self.can_deploy(0, "--release", "v1"), ("KIND_COMPATIBLE", ""))
        self.assertEqual(self.can_deploy(65, "--release", "colour"), ("KIND_NEEDS_PENDING", "0002"))

    def test_a_pause_holds_post_deploy_steps_until_it_is_lifted(self):
        app = self.app
        self.exits(2, app.operate("presence", "gate", "--pause", "--open"))
        self.assertIn("paused:", self.exits(0, app.operate("presence", "gate", "--pause")).out)
        self.assertIn("--resume", self.exits(86, app.vote("eu", "v2", *BRIEFLY)).err)
        self.exits(0, app.operate("presence", "gate", "--resume"))
        self.exits(0, app.vote("eu", "v2"))
        self.has_columns("telex")

    def test_a_second_service_is_declared_compatible(self):
        app = self.app
        app.pod("eu", "report-7")
        self.assertIn("report-*", self.exits(0, app.operate("presence", "compatible", "report-*", "--always")).out)
        self.exits(0, app.vote("eu", "v2"))
        self.exits(0, app.operate("presence", "compatible", "report-*", "--end"))
        self.exits(86, app.vote("eu", "v3", *BRIEFLY))
        self.exits(0, app.operate("presence", "compatible", "report-7"))
        self.exits(0, app.vote("eu", "v3"))
        self.has_columns()

    def test_expiry_is_shown_and_can_be_turned_off(self):
        app = self.app
        self.assertIn("expiry:", self.exits(0, app.operate("presence", "gate", "--expire-after", "15m")).out)
        self.assertEqual(json.loads(app.run("presence", "--output", "json").out)["expireAfter"], "900s")
        self.exits(0, app.operate("presence", "gate", "--expire-after", "0"))
        self.assertNotIn("expireAfter", app.status())

    def test_a_region_that_scaled_to_zero_is_still_listed(self):
        self.app.pod("us", "v1").stop(signal.SIGTERM)
        listed = self.exits(0, self.app.run("presence")).out
        self.assertRegex(listed, r"\nus ")
        self.assertNotIn("sidecar", listed)

    def targets(self, *command):
        listed = self.exits(0, syzygy(*command, "--output", "json", *self.app.connection))
        return [target["name"] for target in json.loads(listed.out)["targets"]]

    def test_mistyped_names_are_refused(self):
        app = self.app
        typo, flags = f"{app.target}x", ["--reason", "a test", *app.connection]
        for command in (
            ("target", "excuse", typo, "eu", "--for", "2h"),
            ("presence", "exempt", "eu", "--for", "2h", "--target", typo),
            ("presence", "forget", "eu", "--target", typo),
        ):
            self.assertIn(f"syzygy target list --daemon {self.daemon.grpc}", self.exits(2, syzygy(*command, *flags)).err)
        self.assertNotIn(typo, self.targets("target", "list", "--all"))
        self.exits(2, app.operate("presence", "forget", "ue"))
        self.exits(2, app.operate("presence", "exempt", "ue", "--for", "2h"))
        self.exits(0, app.operate("presence", "exempt", "ue", "--for", "2h", "--new-name"))
        self.assertIn("created", self.exits(0, syzygy("target", "set", typo, "--quorum", "2", *flags)).err)
        self.assertIn("created", self.exits(0, syzygy("presence", "gate", "--pause", "--target", f"{typo}y", *flags)).err)

    def test_an_archived_target_is_hidden_and_keeps_its_token(self):
        app = self.app
        token = app.status()["token"]
        self.exits(0, syzygy("target", "archive", app.target, *app.connection))
        self.assertNotIn(app.target, self.targets("status") + self.targets("target", "list"))
        self.assertIn(app.target, self.targets("target", "list", "--all"))
        self.exits(0, syzygy("target", "archive", app.target, "--undo", *app.connection))
        self.assertIn(app.target, self.targets("status"))
        self.assertEqual(app.status()["token"], token)


class Archive(GateTest):
    @classmethod
    def setUpClass(cls):
        cls.daemon = Daemon("--linger", "1s")  # a target shrinks only after its last round has retired
        cls.addClassCleanup(cls.daemon.close)

    def test_wait_sees_a_pending_migration_below_many_applied_ones(self):
        app = self.app
        app.release("many", "v2", **{f"m00{number}_table": f"CREATE TABLE t{number} (id int);" for number in range(10, 22)})
        app.release("branch", "many", m0005_colour=ADD_COLOUR)
        self.exits(0, app.pre_deploy("eu", "many"))
        wait_until("the rounds retire", lambda: not app.status().get("rounds"))
        self.exits(0, syzygy("target", "archive", app.target, *app.connection))
        self.exits(0, app.wait("many"))
        self.assertIn("0005 is pending", self.exits(81, app.wait("branch", *BRIEFLY)).err)
        post_deploy = app.run("wait", "--post-deploy", *app.directory("many"), "--dialect", "sqlite", *BRIEFLY)
        self.assertIn("0002 is pending", self.exits(81, post_deploy).err)

    def test_a_rollback_past_a_drop_is_still_refused(self):
        app = self.app
        app.release("many", "v2", **{f"m00{number}_table": f"CREATE TABLE t{number} (id int);" for number in range(10, 22)})
        self.exits(0, app.pre_deploy("eu", "many"))
        self.exits(0, app.vote("eu", "many"))
        wait_until("the rounds retire", lambda: not app.status().get("rounds"))
        self.exits(0, syzygy("target", "archive", app.target, *app.connection))
        self.assertIn("lacks post-deploy migration 0002", self.exits(65, app.wait("v1")).err)


class Compatibility(GateTest):
    def test_wait_notices_a_reused_number(self):
        app = self.app
        app.release("abandoned", "v1", m0002_colour=ADD_COLOUR)
        app.release("next", "v1", m0002_weight="ALTER TABLE parcels ADD COLUMN weight int;")
        self.exits(0, app.pre_deploy("eu", "abandoned"))
        for source in ([], ["--database", app.site.database]):
            self.assertIn("0002", self.exits(65, app.wait("next", *source)).err)
            self.exits(0, app.wait("abandoned", *source))
            self.assertEqual(self.can_deploy(65, *app.directory("next"), *source), ("KIND_CHECKSUM_DIFFERS", "0002"))

    def test_only_a_rollback_past_a_drop_is_unsafe(self):
        app = self.app
        app.release("next", "v1", m0002_colour=ADD_COLOUR, m0003_fax=DROP_FAX)
        sources = ([], ["--database", app.site.database])
        for source in sources:
            self.assertEqual(self.can_deploy(65, *app.directory("next"), *source), ("KIND_NEEDS_PENDING", "0002"))
        self.exits(0, app.pre_deploy("eu", "next"))
        for source in sources:
            self.can_deploy(0, *app.directory("next"), *source)
            self.assertNotIn("warning", self.exits(0, app.wait("v1", "--fail-on-incompatible", *source)).err)
        self.can_deploy(0, "--release", "v1")
        old = app.pod("eu", "v1")
        self.assertEqual(self.doctor(), {})
        old.stop(signal.SIGTERM)

        self.exits(0, app.vote("eu", "next"))
        for source in sources:
            self.assertRegex(self.exits(0, app.wait("v1", "--allow-incompatible", *source)).err, "warning: .*0003")
            self.exits(65, app.wait("v1", *source))
            self.assertEqual(self.can_deploy(65, *app.directory("v1"), *source), ("KIND_LACKS_APPLIED", "0003"))
        self.can_deploy(65, "--release", "v1", env={"SYZYGY_DIR": app.site.path("next")})
        self.can_deploy(0, *app.directory("next"), env={"SYZYGY_RELEASE": "v1"})
        self.assertIn("0003", self.exits(65, app.run("can-deploy", "--release", "v1")).out)
        app.pod("eu", "v1")
        self.assertEqual(list(self.doctor()), ["release v1 in eu"])

    def test_wait_records_the_release(self):
        app = self.app
        for name, source in (("a", []), ("b", ["--database", app.site.database])):
            self.assertEqual(self.can_deploy(86, "--release", name), ("KIND_UNKNOWN_RELEASE", ""))
            self.exits(0, app.wait("v2", "--release", name, *source))
            self.can_deploy(0, "--release", name)

    def test_without_a_daemon_only_the_database_can_tell(self):
        app = self.app
        self.exits(2, app.run("can-deploy"))
        self.exits(2, app.run("can-deploy", "--release", "v1", *app.directory("v1")))
        app.connection = ["--daemon", nobody(), "--connect-timeout", "300ms"]
        self.exits(69, app.run("can-deploy", "--release", "v1"))
        self.can_deploy(0, *app.directory("v2"), "--database", app.site.database)
        self.exits(0, app.wait("v2", "--release", "v2", "--database", app.site.database))

    def test_doctor_notices_a_lost_store(self):
        app = self.app
        database = ("--database", app.site.database)
        self.assertEqual(self.doctor(*database), {})
        empty = Daemon()
        self.addCleanup(empty.close)
        app.connection = ["--daemon", empty.grpc]
        self.assertEqual(list(self.doctor(*database)), ["daemon state"])
        self.assertEqual(self.can_deploy(86, "--release", "v1"), ("KIND_UNKNOWN_HISTORY", ""))
        self.exits(0, app.pre_deploy("eu", "v1"))
        self.assertEqual(self.doctor(*database), {})


class RejectedReports(GateTest):
    @classmethod
    def setUpClass(cls):
        scratch = ScratchDirectory("tokens")
        cls.addClassCleanup(scratch.close)
        cls.tokens = {name: os.path.join(scratch.path, name) for name in ("right", "wrong")}
        for name, path in cls.tokens.items():
            with open(path, "w", encoding="utf-8") as file:
                file.write(f"{name}-0123456789abcdef0123\n")
        cls.daemon = Daemon("--token-file", cls.tokens["right"])
        cls.addClassCleanup(cls.daemon.close)

    def setUp(self):
        self.app = self.project("--token-file", self.tokens["right"])
        for party in ("eu", "us"):
            self.exits(0, self.app.pre_deploy(party, "v1"))

    def the_gate_is_closed_until_us_is_exempt(self):
        app = self.app
        wait_until("the rejection is recorded", lambda: self.regions().get("us", {}).get("rejected"))
        self.assertIn("sidecars in us", self.doctor())
        held = self.exits(86, app.vote("eu", "v2", *BRIEFLY))
        self.has_columns("fax", "telex")
        self.assertEqual(self.gate()["rejected"], ["us"])
        advice = re.findall(r"syzygy (presence [^\n]*)", held.err)[0]
        self.assertNotIn("--token-file", advice)
        as_operator = {"SYZYGY_TOKEN_FILE": self.tokens["right"]}
        self.assertIn("reports rejected", self.exits(0, syzygy(*shlex.split(advice), env=as_operator)).out)
        self.exits(0, app.operate("presence", "exempt", "us", "--for", "1h"))
        self.exits(0, app.vote("eu", "v2"))
        self.has_columns("telex")

    def test_a_sidecar_with_a_wrong_token(self):
        self.app.pod("us", "v1", ["--daemon", self.daemon.grpc, "--token-file", self.tokens["wrong"]])
        self.the_gate_is_closed_until_us_is_exempt()

    def test_a_report_over_http_with_a_wrong_token(self):
        report = {"party": "us", "release": "v1", "instance": "pod-1"}
        with self.assertRaises(urllib.error.HTTPError) as refused:
            post_json(f"{self.daemon.url}/v1/targets/{self.app.target}/presences", report, {"Authorization": "Bearer wrong"})
        refused.exception.close()
        self.assertEqual(refused.exception.code, 401)
        self.the_gate_is_closed_until_us_is_exempt()


class ReleasedVersions(GateTest):
    def test_a_vote_without_a_manifest_counts_for_its_plans_steps(self):
        app = self.app
        planned = self.exits(0, syzygy(*app.migrate_command("us", "v2", "--post-deploy", "--plan", "--output", "json")))
        steps = [
            {"id": step["id"], "stage": "STAGE_POST_DEPLOY", "content": step["content"], "atomic": step["atomic"]}
            for step in json.loads(planned.out)["steps"]
        ]
        join = {
            "request": {"incarnation": "released-client", "sequence": "1"},
            "party": "us",
            "release": "v2",
            "plan": {"stage": "STAGE_POST_DEPLOY", "steps": steps},
            "quorum": {"parties": 2},
            "voteFor": "3600s",
        }
        self.assertEqual(post_json(f"{self.daemon.url}/v1/targets/{app.target}/join", join)["verdict"], "VERDICT_DONE")
        self.exits(0, app.vote("eu", "v3", quorum=2))
        self.has_columns("telex")


if __name__ == "__main__":
    unittest.main()
