"""`migrate` with tenants: the order of the lead and its tenants, failures, sign-ups, and the other kinds of run."""

import json

from ..support.site import nobody
from .fleet import ADD_PHONE, DROP_FAX, LEAD, USERS
from .runs import ALL, POST, PRE, REVERSIBLE_DROP, RunTest, advice, thaw

REQUIRE_EMAIL = "ALTER TABLE users ALTER COLUMN email SET NOT NULL;"
REVERSIBLE_PHONE = ADD_PHONE + "\n-- syzygy:down\nALTER TABLE users DROP COLUMN phone;"


class Squashes(RunTest):
    def sign_up(self, fleet, release, tenant):
        fleet.add_tenant(tenant)
        self.ends(0, fleet.run(release, "migrate", "--tenant", tenant))
        self.assertIn(tenant, fleet.having("email"))

    def test_sign_ups_before_and_after_a_squash_is_marked(self):
        fleet = self.deployed()
        fleet.release("squashed", m0002_squash=USERS)
        self.sign_up(fleet, "squashed", "before")
        self.ends(0, fleet.run("squashed", "history", "mark-applied", "0002", "--requires", "0001", "--reason", "squash"))
        self.sign_up(fleet, "squashed", "after")
        self.ends(0, fleet.run("v1", "migrate", "--tenant", "after"), "0 applied")
        self.ends(0, fleet.run("squashed", *PRE))
        self.sign_up(fleet, "v1", "old")
        self.assertEqual([fleet.applied(name) for name in ("before", "after", "old")], [["0001", "0002"], ["0002"], ["0002"]])

    def test_an_older_release_does_not_repeat_what_a_baseline_contains(self):
        fleet = self.fleet("acme")
        for release, base, file, sql in (("v1", "", "V1__a", USERS), ("v2", "v1", "B1__a", USERS), ("fix", "v1", "V2__b", ADD_PHONE)):
            fleet.release(release, base)
            (fleet.checkout(release) / f"migrations/{file}.sql").write_text(sql)
        self.ends(0, fleet.run("v1", *PRE))
        self.sign_up(fleet, "v2", "birch")
        migration = fleet.checkout("fix") / "migrations/V2__b.sql"
        merged_late = migration.rename(migration.with_name("V0.5__b.sql"))
        self.ends(65, fleet.run("fix", *PRE, "--allow-out-of-order"), "0.5 would not run in tenant birch")
        self.assertEqual(fleet.having("phone"), [])
        merged_late.rename(migration)
        self.assertNotIn("the lead lacks", self.ends(0, fleet.run("fix", *PRE)).err)
        self.assertEqual(fleet.applied("birch"), ["1-baseline", "2"])

    def test_a_late_post_deploy_migration_is_not_skipped_below_a_baseline(self):
        fleet = self.fleet("acme")
        for release, base, file, sql in (("v1", "", "V1__a", USERS), ("v2", "v1", "B1__a", USERS), ("fix", "v1", "V0.5__b", DROP_FAX)):
            fleet.release(release, base)
            (fleet.checkout(release) / f"migrations/{file}.sql").write_text(sql)
        self.ends(0, fleet.run("v1", *PRE))
        self.sign_up(fleet, "v2", "birch")
        self.ends(0, fleet.run("fix", *PRE, "--allow-out-of-order"))
        self.ends(65, fleet.run("fix", *POST, "--allow-out-of-order"), "0.5 would not run in tenant birch")
        self.assertEqual(fleet.having("fax"), ALL)

        merged_late = fleet.checkout("fix") / "migrations/V0.5__b.sql"
        merged_late.rename(merged_late.with_name("V2__b.sql"))
        for stage in (PRE, POST):
            self.ends(0, fleet.run("fix", *stage))
        self.assertEqual(fleet.having("fax"), [])

    def test_an_adopted_baseline_contains_a_postponed_migration(self):
        fleet = self.fleet("acme")
        files = {"V1__users": USERS, "V2__fax": DROP_FAX, "V3__phone": ADD_PHONE, "B3__all": USERS.replace("fax", "phone")}
        for release, count in (("v1", 1), ("v2", 3), ("v3", 4)):
            fleet.release(release)
            for file in list(files)[:count]:
                (fleet.checkout(release) / f"migrations/{file}.sql").write_text(files[file])
        fleet.sql(LEAD, "CREATE SCHEMA birch")
        fleet.configure("v3", tenants=None, target=None, regions=None)
        self.ends(0, fleet.run("v3", "migrate", "--local", "--app", "birch", SYZYGY_DATABASE=f"{fleet.home.url}?search_path=birch"))
        self.ends(0, fleet.run("v1", *PRE))
        self.ends(0, fleet.run("v2", *PRE))
        fleet.sql(LEAD, "INSERT INTO public.tenants (name) VALUES ('birch')")

        refused = self.ends(65, fleet.run("v2", *POST), "2 would not run in tenant birch")
        self.assertEqual(fleet.having("fax"), [LEAD, "acme"])
        self.ends(0, fleet.follow("v2", advice(refused, "history mark-applied")))
        self.ends(0, fleet.run("v2", *POST))
        self.assertEqual(fleet.having("fax"), [])


class Failures(RunTest):
    def test_a_failing_tenant_stops_each_stage(self):
        fleet = self.deployed(m0002_phone=REVERSIBLE_PHONE, m0003_email=REQUIRE_EMAIL, m0004_fax=DROP_FAX)
        fleet.sql("acme", "ALTER TABLE users ADD COLUMN phone int; UPDATE users SET email = NULL")
        failed = self.ends(80, fleet.run("v2", *PRE, "--output", "json"), "0002: applied in 1 of 2 tenants", "Repair tenant acme")
        self.assertEqual(json.loads(failed.out)["tenants"], {"total": 2, "behind": 1, "failed": 1})
        fleet.release("edited", "v1", m0002_phone="ALTER TABLE users ADD COLUMN IF NOT EXISTS phone text;")
        self.ends(65, fleet.run("edited", *PRE), "Repair tenant birch")
        self.assertEqual([fleet.applied(name) for name in ALL], [["0001"], ["0001"], ["0001", "0002"]])
        self.ends(0, fleet.run("v1", *PRE), "the lead lacks migration 0002, which is applied in tenant birch")
        self.ends(0, fleet.follow("v2", advice(failed, "migrate")), "reverted in 1 of 2 tenants; 1 needed no revert")
        self.assertEqual(fleet.having("phone"), ["acme"])

        fleet.sql("acme", "ALTER TABLE users DROP COLUMN phone")
        self.ends(0, fleet.run("v2", *PRE))
        for _ in range(2):
            self.ends(80, fleet.run("v2", *POST), "tenant acme: ")
            self.assertEqual(fleet.having("fax"), ALL)
        self.ends(0, fleet.run("v2", *PRE), "The next --post-deploy completes")
        fleet.sql("acme", "UPDATE users SET email = ''")
        self.ends(0, fleet.run("v2", *POST))
        self.assertEqual(fleet.having("fax"), [])

    def test_a_writer_that_holds_a_row_delays_only_its_tenant(self):
        fleet = self.deployed(m0002_fax="-- syzygy:stage pre_deploy\n-- syzygy:backfill\nUPDATE users SET fax = '+' || fax;")
        fleet.sql("acme", "INSERT INTO users SELECT id, '', '555' FROM generate_series(2, 3000) id")
        with fleet.connect("acme") as writer, writer.transaction():
            writer.execute("UPDATE users SET fax = '777' WHERE id = 2000")
            self.ends(80, fleet.run("v2", *PRE, "--lock-patience", "1s"), "applied in 1 of 2 tenants", f"session {writer.info.backend_pid}")
        self.assertEqual(fleet.applied(LEAD), ["0001"])
        self.ends(0, fleet.run("v2", *PRE))
        self.assertEqual(fleet.sql("acme", "SELECT fax, count(*) FROM users GROUP BY 1 ORDER BY 1"), [("+555", 2999), ("+777", 1)])
        self.assertEqual(fleet.sql("birch", "SELECT fax FROM users"), [("+555",)])

    def test_an_index_that_one_tenant_rejects_is_abandoned_in_the_others(self):
        fleet = self.deployed(m0002_email="-- syzygy:stage pre_deploy\nCREATE UNIQUE INDEX by_email ON users (email);")
        fleet.configure("v2", steps_files=True)
        self.ends(0, fleet.run("v2", "split", "migrations/0002_email.sql"))
        fleet.sql("birch", "INSERT INTO users VALUES (2, 'a@example.com')")
        failed = self.ends(80, fleet.run("v2", *PRE), "Repair tenant birch")
        self.ends(0, fleet.follow("v2", advice(failed, "abandon")))
        self.assertEqual(fleet.sql(LEAD, "SELECT FROM pg_class WHERE relname = 'by_email'"), [])

    def test_a_failed_first_deployment_permits_no_release(self):
        fleet = self.fleet("acme", "birch")
        fleet.release("v1", m0001_users=USERS, m0002_fax=DROP_FAX)
        fleet.sql("birch", "CREATE TABLE users ()")
        self.ends(65, fleet.run("v1", *PRE), "tenant birch: it has no history")
        self.assertEqual(fleet.applied(LEAD), [])
        fleet.sql("birch", "DROP TABLE users")
        self.ends(0, fleet.run("v1", *PRE))
        self.assertEqual(fleet.having("email"), ALL)

    def test_an_idle_run_finds_restored_and_recreated_tenants(self):
        fleet = self.deployed(m0002_phone=ADD_PHONE)
        self.ends(0, fleet.run("v2", *PRE))
        fleet.sql("acme", "DROP TABLE users")
        fleet.sql("birch", "DROP TABLE users;" + USERS)
        refused = self.ends(65, fleet.run("v2", *PRE), "tenant acme: its history", "tenant birch: The tables")
        self.assertNotIn("DROP SCHEMA", refused.err)
        self.ends(0, fleet.follow("v2", advice(refused, "history adopt --at zero")))
        self.ends(0, fleet.follow("v2", advice(refused, "history adopt --at ID").replace("--at ID", "--at 0001")))
        self.ends(85, fleet.run("v2", *PRE, "--voter-only", "--timeout", "2s"), "2 of 2 tenants are behind")
        self.ends(0, fleet.run("v2", *PRE))
        self.assertEqual(fleet.having("phone"), ALL)

        fleet.add_tenant("copy")
        fleet.sql("copy", USERS)
        refused = self.ends(65, fleet.run("v2", "migrate", "--tenant", "copy"), "it has no history")
        self.ends(0, fleet.follow("v2", advice(refused, "history adopt").replace("--at ID", "--at 0001")))
        self.ends(0, fleet.run("v2", "migrate", "--tenant", "copy"), "1 applied")

        fleet.sql(LEAD, "DROP TABLE users")
        self.assertNotIn("DROP SCHEMA", self.ends(65, fleet.run("v2", *PRE), "the lead's history").err)

    def test_a_tenant_that_has_missed_a_revert_is_not_level(self):
        fleet = self.deployed(m0002_fax=REVERSIBLE_DROP)
        self.ends(0, fleet.run("v2", *POST))
        self.ends(0, fleet.run("v2", *PRE, "--revert-to", "0001", "--tenants", "SELECT 'acme'"))
        self.ends(65, fleet.run("v1", *PRE), "Repair tenant birch")
        refused = self.ends(65, fleet.run("v2", "migrate", "--tenant", "birch"), "which the lead has reverted")
        self.ends(0, fleet.follow("v2", advice(refused, "migrate")), "dropped restore")
        self.assertEqual(fleet.having("fax"), ALL)


class SignUps(RunTest):
    def test_an_old_release_signs_up_after_the_last_listing(self):
        fleet = self.deployed(m0002_fax=DROP_FAX, m0003_phone=ADD_PHONE)
        applier = self.frozen(fleet, "lead.before_step", *PRE)
        fleet.add_tenant("cedar")
        self.ends(0, fleet.run("v1", "migrate", "--tenant", "cedar"))
        self.assertEqual((fleet.applied(LEAD), fleet.applied("cedar")), (["0001"], ["0001", "0003"]))
        self.assertEqual(thaw(applier), 0, applier.output())

        self.ends(0, fleet.run("v2", *POST))
        fleet.add_tenant("far", fleet.add_shard("b"))
        fleet.configure("v1", target=None, regions=None, daemon=nobody())
        self.ends(0, fleet.run("v1", "migrate", "--tenant", "far", SYZYGY_REGION=""))
        self.assertEqual(fleet.applied("far"), ["0001", "0003", "0002"])

    def test_a_fix_on_the_older_branch_keeps_the_stored_steps(self):
        fleet = self.deployed(m0002_phone=ADD_PHONE)
        fleet.release("fix", "v1", m0003_notes="CREATE TABLE notes (id int);")
        self.ends(0, fleet.run("v2", *PRE))
        self.ends(0, fleet.run("fix", *PRE))
        fleet.add_tenant("cedar")
        self.ends(0, fleet.run("v1", "migrate", "--tenant", "cedar"))
        self.assertEqual(fleet.applied("cedar"), ["0001", "0002", "0003"])


class Features(RunTest):
    def test_a_drop_waits_for_the_backfill_of_every_tenant(self):
        copy = "-- syzygy:stage post_deploy\n-- syzygy:backfill background\nUPDATE users SET email = fax;"
        fleet = self.deployed(m0002_copy=copy, m0003_fax=DROP_FAX)
        self.ends(0, fleet.run("v2", *POST))
        for tenant in ("@lead", "acme"):
            self.ends(0, fleet.run("v2", "backfill", "run", "--tenant", tenant))
        self.ends(0, fleet.run("v2", *POST), "waits for backfill", "birch")
        self.assertEqual(fleet.having("fax"), ALL)
        self.ends(0, fleet.run("v2", "backfill", "run"))
        fleet.add_tenant("cedar")
        self.ends(0, fleet.run("v2", *POST))
        self.assertEqual((fleet.having("fax"), fleet.sql("birch", "SELECT email FROM users")), ([], [("555",)]))

    def test_each_tenant_has_its_own_copies_and_row_counts(self):
        fleet = self.deployed(m0002_fax=REVERSIBLE_DROP, m0003_admin="INSERT INTO users (id) VALUES (0);")
        counted = self.ends(0, fleet.run("v2", "migrate", "--keep-dropped", "1h", "--output", "json"), "tenant birch: 0003: ")
        self.assertEqual(list(json.loads(counted.out)["tenant_steps"]), ["acme", "birch"])
        expire = r"""UPDATE pg_description SET description = regexp_replace(description, '"expires_at": *[0-9.]+', '"expires_at": 1')"""
        fleet.administer(LEAD, expire + " WHERE description LIKE 'syzygy:copy%'")
        self.ends(0, fleet.run("v2", *POST), "removed the expired copies of 2 tenants")

    def test_flyway_keeps_a_history_and_placeholders_per_tenant(self):
        fleet = self.fleet("acme")
        view = "CREATE OR REPLACE VIEW about AS SELECT '${flyway:defaultSchema}'::text AS name"
        for release, files in (("v1", {"R__about": view}), ("v2", {"R__about": view + ", 2 AS version", "V2__fax": DROP_FAX})):
            fleet.release(release)
            fleet.configure(release, migrates_at_startup=True)
            for name, text in {"V1__users": USERS, **files}.items():
                (fleet.checkout(release) / "migrations" / f"{name}.sql").write_text(text)
            self.ends(0, fleet.run(release, *PRE))
        fleet.add_tenant("birch")
        self.ends(0, fleet.run("v1", "migrate", "--tenant", "birch"))
        for name in ALL:
            self.assertEqual(fleet.sql(name, "TABLE about"), [(name, 2)])
            self.assertEqual(fleet.sql(name, "SELECT max(version) FROM flyway_schema_history"), [("2",)])
        self.assertEqual(fleet.having("fax"), ALL)
        self.ends(0, fleet.run("v2", *POST))
        claims = fleet.sql(LEAD, "SELECT sum(token) FROM syzygy.fence")
        self.ends(0, fleet.run("v2", *POST), "nothing to do")
        self.assertEqual(fleet.sql(LEAD, "SELECT sum(token) FROM syzygy.fence"), claims)


class OtherRuns(RunTest):
    def test_a_local_run_covers_the_tenants(self):
        fleet = self.fleet("acme", "birch")
        fleet.release("v1", m0001_users=USERS, m0002_phone=REVERSIBLE_PHONE, m0003_fax=REVERSIBLE_DROP)
        self.ends(0, fleet.run("v1", "migrate", "--local"))
        fleet.add_tenant("cedar")
        self.ends(0, fleet.run("v1", "migrate", "--tenant", "cedar"))
        self.assertEqual(fleet.having("fax"), [])
        self.ends(0, fleet.run("v1", "migrate", "--local", "--revert-to", "0001"))
        self.assertEqual((fleet.having("phone"), fleet.having("fax")), ([], [*ALL, "cedar"]))

    def test_no_run_migrates_the_lead_alone(self):
        fleet = self.deployed(m0002_phone=ADD_PHONE, m0003_fax=DROP_FAX)
        self.ends(65, fleet.run("v2", *PRE, "--tenants", ""), "is the lead of tenants")
        self.ends(0, fleet.run("v2", *PRE, "--dry-run"), "0 of 2 tenants are behind")
        self.ends(0, fleet.run("v2", "migrate", "--to", "0002", "--break-glass", "--reason", "test"))
        self.assertEqual((fleet.having("phone"), fleet.having("fax")), (ALL, ALL))
        fleet.sql(LEAD, "CREATE SCHEMA syzygy_rehearsal")
        self.ends(2, fleet.run("v2", "migrate", "--rehearse"), "--tenant NAME")
        fleet.add_tenant("far", fleet.add_shard("b"))
        self.ends(65, fleet.run("v2", "migrate", "--rehearse", "--tenant", "far"), "another database")
        self.ends(0, fleet.run("v2", "migrate", "--rehearse", "--tenant", "acme"), "rehearsed 1 step")
        self.assertEqual(fleet.having("fax"), [LEAD, "birch"])

    def test_a_tenant_of_a_shell_loop_must_be_rebound(self):
        fleet = self.fleet("acme")
        fleet.release("v1", m0001_users=USERS)
        fleet.release("v2", "v1", m0002_phone=ADD_PHONE)
        loop = (
            *PRE,
            "--tenants",
            "",
            "--app",
            "acme",
            "--target",
            f"{fleet.site.target}-acme",
            "--database",
            f"{fleet.home.url}?search_path=acme",
        )
        self.ends(0, fleet.run("v1", *PRE, "--tenants", ""))
        self.ends(0, fleet.run("v1", *loop))
        refused = self.ends(82, fleet.run("v2", *PRE), "tenant acme: ")
        self.ends(0, fleet.follow("v2", advice(refused, "target rebind")))
        self.ends(0, fleet.run("v2", *PRE))
        self.ends(82, fleet.run("v2", *loop))
