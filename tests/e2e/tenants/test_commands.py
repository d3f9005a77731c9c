"""Every command but `migrate`, in a project with tenants."""

import json
import os
import re
import signal
import subprocess

from ..support.processes import wait_until
from ..support.site import Ended
from .fleet import ADD_PHONE, DROP_FAX, LEAD, USERS, Fleet, FleetTest

TENANTS = ["acme", "birch", "far"]
EVERYONE = "the lead and 3 tenants (acme, birch, far)"


class CommandsTest(FleetTest):
    def deployed(self, **migrations: str) -> Fleet:
        """v1 is applied, and each tenant has a user. v2 has these migrations."""
        fleet = self.fleet("acme", "birch")
        fleet.add_tenant("far", fleet.add_shard("b"))
        fleet.release("v1", m0001_users=USERS)
        fleet.configure("v1", keep_dropped="7d", steps_files=True)
        fleet.release("v2", "v1", **migrations)
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))
        for tenant in TENANTS:
            fleet.sql(tenant, "INSERT INTO users VALUES (1, 'A', %s)", tenant)
        return fleet

    def advice(self, run: Ended, command: str) -> str:
        return str(re.findall(f"syzygy {command} .*", run.err)[0]).replace('"..."', "checked")

    def test_tenants_that_are_ahead_of_the_lead(self) -> None:
        fleet = self.deployed(m0002_phone=ADD_PHONE)
        fleet.sql("far", ADD_PHONE)
        failed = self.ends(80, fleet.run("v2", "migrate", "--pre-deploy"))
        self.ends(0, fleet.run("v2", "list"), "the lead and tenant far:", "2 tenants (acme, birch): 2 applied, 0 pending")
        self.ends(0, fleet.run("v2", "plan"), "other steps are pending in 2 tenants (acme, birch)")
        self.ends(0, fleet.run("v2", "lint"), "table sizes")

        mark = self.advice(failed, "history mark-applied")
        self.assertIn("--tenant far", mark)
        self.assertNotIn(fleet.databases["far"].name, mark)
        self.ends(0, fleet.follow("v2", mark))
        self.assertEqual((fleet.applied("far"), fleet.applied(LEAD)), (["0001", "0002"], ["0001"]))

        (fleet.checkout("v2") / "migrations/0002_phone.sql").write_text(ADD_PHONE.lower())
        self.ends(1, fleet.run("v2", "doctor"), "FAIL  tenant acme: history")
        self.ends(0, fleet.run("v2", "history", "accept", "0002", "--reason", "case"), "the lead: nothing to do")
        fleet.sql(LEAD, ADD_PHONE)
        mark = self.advice(self.ends(80, fleet.run("v2", "migrate", "--pre-deploy")), "history mark-applied")
        self.assertIn("--tenant @lead", mark)
        self.ends(0, fleet.follow("v2", mark))
        self.ends(0, fleet.run("v2", "history"), f"{EVERYONE}: 2 steps applied")

    def test_adopt_passes_over_an_empty_tenant_and_ends_with_the_lead(self) -> None:
        fleet = self.fleet("gone", "acme", "fresh")
        fleet.release("v1", m0001_users=USERS)
        fleet.sql(LEAD, USERS + "DROP SCHEMA gone")
        fleet.sql("acme", USERS)
        self.ends(66, fleet.run("v1", "history", "adopt", "--at", "0001"), "tenant gone: schema", "Not tried: the lead")
        self.assertEqual([name for name in fleet.databases if fleet.applied(name)], ["acme"])
        fleet.sql(LEAD, "CREATE SCHEMA gone")
        self.ends(0, fleet.run("v1", "history", "adopt", "--at", "0001"))
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))
        self.assertEqual(fleet.having("fax"), list(fleet.databases))

    def test_abandon_begins_with_the_lead(self) -> None:
        fleet = self.deployed(m0002_mail="ALTER TABLE users RENAME COLUMN email TO mail;")
        self.ends(0, fleet.run("v2", "split", "migrations/0002_mail.sql"))
        self.ends(0, fleet.run("v2", "migrate", "--pre-deploy"))
        alone = self.ends(65, fleet.run("v2", "abandon", "0002", "--tenant", "acme", "--ignore-gate", "--reason", "x"))
        gated = self.ends(65, fleet.follow("v2", self.advice(alone, "abandon")), "Not tried: 3 tenants")
        self.assertEqual(fleet.having("mail"), [LEAD, *TENANTS])
        fleet.sql("acme", "CREATE VIEW mails AS SELECT mail FROM users")
        self.ends(80, fleet.follow("v2", self.advice(gated, "abandon")), "tenant acme:")
        self.assertEqual(fleet.having("mail"), ["acme"])
        fleet.sql("acme", "DROP VIEW mails")
        self.ends(0, fleet.follow("v2", self.advice(gated, "abandon")), "tenant acme: abandoned")
        self.assertEqual(fleet.having("mail"), [])

    def test_abandon_locks_out_an_applier_that_has_yet_to_commit_in_the_lead(self) -> None:
        fleet = self.deployed(m0002_mail="ALTER TABLE users RENAME COLUMN email TO mail;")
        self.ends(0, fleet.run("v2", "split", "migrations/0002_mail.sql"))
        applier = fleet.start("v2", "migrate", "--pre-deploy", SYZYGY_KILL_AT="lead.before_step", SYZYGY_KILL_WITH="STOP")
        wait_until("the applier freezes", lambda: os.waitid(os.P_PID, applier.popen.pid, os.WSTOPPED | os.WNOHANG | os.WNOWAIT))
        abandon = ("abandon", "0002", "--ignore-gate", "--reason", "x")
        self.ends(65, fleet.run("v2", *abandon, "--tenant", "acme"), "the lead has begun")
        self.ends(0, fleet.run("v2", *abandon), "the lead: nothing to do")
        self.ends(0, fleet.run("v2", "migrate", "--tenant", "acme"))
        self.assertEqual(fleet.having("mail"), [])
        applier.popen.send_signal(signal.SIGCONT)
        wait_until("the applier ends", lambda: not applier.running())
        self.assertIn(fleet.having("mail"), ([], [LEAD, *TENANTS]), applier.output())  # it may be elected again

    def test_each_tenant_has_its_own_copies(self) -> None:
        fleet = self.deployed(m0002_fax=DROP_FAX)
        self.ends(0, fleet.run("v2", "migrate", "--post-deploy", "--deployed"))
        self.ends(0, fleet.run("v2", "dropped"), "(acme, birch, far): users.fax, by migration 0002: kept")
        purge = ("dropped", "purge", "users.fax")
        self.ends(2, fleet.run("v2", *purge, "--tenant", ""))
        self.ends(65, fleet.run("v2", *purge, "--app", "birch"), "--tenant birch")
        self.ends(65, fleet.run("v2", *purge, "--app", "birch", "--database", f"{fleet.home.url}?search_path=birch"), "--tenant")
        self.ends(65, fleet.run("v2", "dropped", "restore", "users.fox"), "no copy")

        fleet.sql("acme", "ALTER TABLE users ADD fax int")
        self.ends(65, fleet.run("v2", "dropped", "restore", "users.fax"), "tenant acme:")
        fleet.sql("acme", DROP_FAX)
        self.ends(0, fleet.run("v2", "dropped", "restore", "users.fax"), "(birch, far): nothing to do", "no copy in the lead")
        self.assertEqual([fleet.sql(tenant, "SELECT fax FROM users")[0][0] for tenant in TENANTS], TENANTS)
        self.ends(0, fleet.run("v2", *purge, "--tenant", "birch"))
        self.ends(0, fleet.run("v2", *purge), "2 tenants (acme, far): removed")

    def test_a_rehearsal_copy_reaches_no_shard(self) -> None:
        fleet = self.deployed(m0002_fax=DROP_FAX)
        self.ends(0, fleet.run("v2", "migrate", "--post-deploy", "--deployed"))
        fleet.sql(LEAD, "CREATE SCHEMA syzygy_rehearsal")
        for command in ("dropped restore users.fax", "dropped purge users.fax", "backfill run", "list"):
            self.ends(65, fleet.run("v2", *command.split()), "tenant far: ", "not part of the rehearsal copy")
        self.assertEqual(fleet.having("fax"), ["acme", "birch"])
        fleet.sql(LEAD, "DROP SCHEMA syzygy_rehearsal")
        self.ends(0, fleet.run("v2", "dropped"), "tenant far: users.fax, by migration 0002: kept")

    def test_a_repeated_restore_keeps_the_writes_of_finished_tenants(self) -> None:
        fleet = self.deployed(m0002_fax=DROP_FAX)
        self.ends(0, fleet.run("v2", "migrate", "--post-deploy", "--deployed"))

        def faxes_after(*flags: str, said: str = "") -> list[str | None]:
            self.ends(0, fleet.run("v2", "dropped", "restore", "users.fax", "--into-existing", *flags), said)
            return [fleet.sql(tenant, "SELECT fax FROM users")[0][0] for tenant in TENANTS]

        self.ends(0, fleet.run("v2", "dropped", "restore", "users.fax", "--as", "fax_before"))
        for tenant in ("acme", "far"):
            fleet.sql(tenant, "ALTER TABLE users ADD fax text")
        self.ends(65, fleet.run("v2", "dropped", "restore", "users.fax", "--into-existing"), "tenant birch:")
        fleet.sql("acme", "UPDATE users SET fax = NULL")
        fleet.sql("birch", "ALTER TABLE users ADD fax text")
        self.assertEqual(faxes_after(), [None, "birch", "far"])
        self.assertEqual(faxes_after("--tenant", "acme", said="restored already"), [None, "birch", "far"])
        fleet.sql("far", "UPDATE users SET fax = 'later'")
        self.assertEqual(faxes_after("--overwrite"), TENANTS)
        fleet.sql("far", "UPDATE users SET fax = 'later'")
        self.assertEqual(faxes_after("--overwrite", said="skipped 3 tenants"), ["acme", "birch", "later"])

    def test_a_repeated_restore_does_not_bring_back_deleted_rows(self) -> None:
        fleet = self.deployed(m0002_empty="-- syzygy:stage post_deploy\nTRUNCATE users;")
        self.ends(0, fleet.run("v2", "migrate", "--post-deploy", "--deployed"))
        self.ends(0, fleet.run("v2", "dropped", "restore", "users", "--into-existing", "--tenant", "acme"))
        fleet.sql("acme", "DELETE FROM users")
        self.ends(0, fleet.run("v2", "dropped", "restore", "users", "--into-existing"))
        self.assertEqual([len(fleet.sql(tenant, "SELECT id FROM users")) for tenant in TENANTS], [0, 1, 1])

    def test_a_restore_that_would_erase_a_moved_value_is_refused_only_in_that_tenant(self) -> None:
        fleet = self.deployed(m0002_move="-- syzygy:stage post_deploy\nUPDATE users SET email = fax, fax = NULL WHERE id > 0;")
        fleet.configure("v2", keep_dropped="7d", keep_changed="try")
        self.ends(0, fleet.run("v2", "migrate", "--post-deploy", "--deployed"))
        fleet.sql("far", "UPDATE users SET fax = 'later'")
        refused = self.ends(65, fleet.run("v2", "dropped", "restore", "0002", "--partial"), "come from far.users.fax")
        self.assertEqual([fleet.sql(tenant, "SELECT email FROM users")[0][0] for tenant in TENANTS], ["A", "A", "far"])
        for command in re.findall("syzygy dropped restore .*", refused.out):
            self.ends(0, fleet.follow("v2", command))
        self.assertEqual(fleet.sql("far", "SELECT email, new_values ->> 'email' FROM users, changed_rows"), [("A", "far")])

    def test_a_paused_backfill_does_not_hold_up_the_other_tenants(self) -> None:
        update = "UPDATE users SET email = lower(email) WHERE email <> lower(email);"
        fleet = self.deployed(m0002_lower=f"-- syzygy:stage pre_deploy\n-- syzygy:backfill background\n{update}")
        self.ends(0, fleet.run("v2", "migrate", "--pre-deploy"))
        self.ends(0, fleet.run("v2", "backfill", "pause", "0002", "--tenant", "acme"))
        worker = fleet.start("v2", "backfill", "run")
        wait_until("the worker waits", lambda: "tenant acme: waiting for backfill" in worker.output())
        self.ends(0, fleet.run("v2", "backfill", "status"), "tenant acme: 0002: paused", "(birch, far): 0002: complete")
        self.ends(0, fleet.run("v2", "backfill", "resume", "0002"))
        self.ends(0, fleet.run("v2", "backfill", "status", "--watch"), "(acme, birch, far): 0002: complete")
        self.assertEqual({fleet.sql(tenant, "SELECT email FROM users")[0][0] for tenant in TENANTS}, {"a"})

    def test_drift_compares_each_schema_by_itself(self) -> None:
        fleet = self.deployed()
        fleet.sql("birch", ADD_PHONE)
        scratch = self.second_server().scratch_url
        report = json.loads(self.ends(1, fleet.run("v1", "drift", "--scratch", scratch, "--output", "json")).out)
        found = [(entry["tenant"], change["subject"]) for entry in report["tenants"] for change in entry["result"]["differences"]]
        self.assertEqual(found, [("birch", "column phone on table birch.users")])

    def test_check_counts_the_rows_of_every_tenant(self) -> None:
        fleet = self.deployed()
        git = "git init -qb main && git add . && git -c user.name=t -c user.email=t@example.com commit -qm v1"
        subprocess.run(git, shell=True, check=True, cwd=fleet.checkout("v2"))
        (fleet.checkout("v2") / "migrations/0002_email.sql").write_text("ALTER TABLE users ALTER email SET NOT NULL;")
        for tenant in ("birch", "far"):
            fleet.sql(tenant, "UPDATE users SET email = NULL")
        self.ends(65, fleet.run("v2", "check", "--rows"), "in 2 tenants (birch, far): 2 rows violate it")
        self.assertIn("1 constraint satisfied, 0 violated", fleet.run("v2", "check", "--rows", "--tenant", "acme").out)

    def test_rebind_renames_every_fence(self) -> None:
        fleet = self.deployed(m0002_phone=ADD_PHONE)
        renamed = fleet.site.target + "-renamed"
        fleet.configure("v2", target=renamed)
        refused = self.ends(82, fleet.run("v2", "migrate", "--pre-deploy"))
        self.ends(0, fleet.follow("v2", self.advice(refused, "target rebind")), f"{EVERYONE}: bound to target {renamed}")
        self.ends(0, fleet.run("v2", "migrate", "--pre-deploy"))
