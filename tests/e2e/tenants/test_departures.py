"""Tenants that cannot be reached, or are deleted: they hold no release needlessly, and their copies expire."""

import json

from ..support.processes import wait_until
from ..support.site import nobody
from .fleet import ADD_PHONE, DROP_FAX, LEAD
from .runs import POST, PRE, RunTest, advice, thaw

EXPIRE = r"""UPDATE pg_description SET description = regexp_replace(description, '"expires_at": *[0-9.]+', '"expires_at": 1')
    WHERE description LIKE 'syzygy:copy%'"""
HAS_IDLED_A_SECOND = """SELECT max(state_change) < now() - interval '1 second' FROM pg_stat_activity
    WHERE datname = current_database() AND application_name LIKE 'syzygy%'"""


class Outages(RunTest):
    def test_a_shard_holds_only_the_runs_that_have_a_step(self):
        fleet = self.deployed(m0002_phone=ADD_PHONE + "\n-- syzygy:down\nALTER TABLE users DROP phone;", m0003_fax=DROP_FAX)
        shard = fleet.add_shard("b")
        for name in ("far", "further"):
            fleet.add_tenant(name, shard)
        self.ends(0, fleet.run("v1", *PRE))
        down = {f"SYZYGY_SHARD_{shard.name.upper()}": f"postgresql://postgres@{nobody()}/x"}

        def run(code, release, *command):
            ended = self.ends(code, fleet.run(release, *command, **down), "2 tenants (far, further): ")
            self.assertEqual(ended.err.count("replaces --database"), 1, ended.err)
            self.assertNotIn("Repair", ended.err)

        run(0, "v1", *PRE)
        run(0, "v1", *POST)
        run(66, "v2", *PRE)
        self.assertEqual(fleet.applied(LEAD), ["0001"])
        self.ends(0, fleet.run("v2", *PRE))
        run(0, "v1", *PRE)
        run(66, "v2", *POST)
        self.ends(0, fleet.run("v2", *POST))
        self.assertEqual(fleet.having("fax"), [])

    def test_a_run_that_skips_a_tenant_leaves_its_failure_in_the_status(self):
        fleet = self.deployed(m0002_fax=DROP_FAX)
        fleet.sql("birch", "CREATE VIEW faxes AS SELECT fax FROM users")
        self.ends(80, fleet.run("v2", *POST), "Migration 0002 stays applied in the lead and in 1 other tenant.")
        fleet.sql(LEAD, "ALTER SCHEMA birch RENAME TO away")
        self.ends(0, fleet.run("v2", *POST), "warning: skipped tenant birch: schema birch does not exist")
        self.ends(0, fleet.run("v2", "status"), "1 failed: birch")


class Deletions(RunTest):
    def test_a_step_that_waits_in_a_deleted_tenant_does_not_reach_the_lead_in_its_place(self):
        fleet = self.fleet("acme", "birch", lead="public")
        fleet.release("v1", m0001_users="CREATE TABLE users (id int PRIMARY KEY);")
        fleet.release("v2", "v1", m0002_phone=ADD_PHONE)
        self.ends(0, fleet.run("v1", *PRE))
        with fleet.connect("acme") as deleter, deleter.transaction():
            deleter.execute("DELETE FROM public.tenants WHERE name = 'acme'; DROP SCHEMA acme CASCADE")
            applier = fleet.start("v2", *PRE)
            wait_until("the applier waits", lambda: "lock" in applier.output() or not applier.running())
        self.assertEqual(applier.wait(), 0, applier.output())
        self.assertIn("applied in 1 of 1 tenant", applier.output())
        self.assertEqual(
            fleet.sql("public", "SELECT application FROM syzygy.history WHERE step = '0002' ORDER BY seq"), [("birch",), ("default",)]
        )

    def backfill_frozen_at(self, point):
        fleet = self.fleet("acme", lead="public")
        fleet.release("v1", m0001_users="CREATE TABLE users (id int PRIMARY KEY, points int);")
        fill = "-- syzygy:stage pre_deploy\n-- syzygy:backfill background\nUPDATE users SET points = points + 1;"
        fleet.release("v2", "v1", m0002_points=fill)
        self.ends(0, fleet.run("v1", *PRE))
        for schema in fleet.databases:
            fleet.sql(schema, "INSERT INTO users SELECT id, 0 FROM generate_series(1, 100) id")
        self.ends(0, fleet.run("v2", *PRE))
        return fleet, self.frozen(fleet, point, "backfill", "run", "--tenant", "acme", "--batch-rows", "20")

    def delete_acme_and_expect_an_untouched_lead(self, fleet, process):
        fleet.delete_tenant("acme")
        self.assertEqual(thaw(process), 80, process.output())
        self.assertIn('schema "acme" does not exist', process.output())
        self.assertEqual(fleet.sql("public", "SELECT DISTINCT points FROM users"), [(0,)])
        # The flag stays set after a trigger has been dropped.
        self.assertEqual(fleet.sql("public", "SELECT relhastriggers FROM pg_class WHERE oid = 'users'::regclass"), [(False,)])

    def test_nor_does_the_rest_of_its_backfill(self):
        self.delete_acme_and_expect_an_untouched_lead(*self.backfill_frozen_at("target_batch_after_commit"))

    def test_nor_does_a_backfill_that_has_just_been_claimed(self):
        self.delete_acme_and_expect_an_untouched_lead(*self.backfill_frozen_at("target_backfill_claim_after_commit"))

    def test_its_backfill_also_ends_if_a_heartbeat_is_due_before_the_next_batch(self):
        fleet, worker = self.backfill_frozen_at("target_changes_after_commit")
        wait_until("a heartbeat is due", lambda: fleet.administer("public", HAS_IDLED_A_SECOND) == [(True,)])
        self.delete_acme_and_expect_an_untouched_lead(fleet, worker)

    def test_the_copies_of_deleted_tenants_are_listed_purged_and_expired(self):
        fleet = self.deployed(m0002_fax=DROP_FAX)
        shard = fleet.add_shard("b")
        for name, database in (("default", None), ("far", shard), ("further", shard)):
            fleet.add_tenant(name, database)
            self.ends(0, fleet.run("v1", "migrate", "--tenant", name))
            fleet.sql(name, "INSERT INTO users VALUES (1, '', '555')")
        self.ends(0, fleet.run("v2", *POST))
        fleet.sql(LEAD, "DELETE FROM public.tenants WHERE name IN ('birch', 'default', 'far'); DROP SCHEMA birch CASCADE")

        def owners():
            listed = json.loads(self.ends(0, fleet.run("v2", "dropped", "--output", "json")).out)["tenants"]
            return {entry["tenant"] for entry in listed if entry["result"]["copies"]}

        self.ends(0, fleet.run("v2", *POST))
        self.assertEqual(owners(), {"acme", "birch", "default", "far", "further"})
        self.ends(0, fleet.run("v2", "dropped", "purge", "users.fax", "--tenant", "birch"), "no longer lists tenant birch")
        self.ends(65, fleet.run("v2", "dropped", "--tenant", "birch"), "does not list birch")
        for tenant in (LEAD, "far"):
            fleet.administer(tenant, EXPIRE)
        self.gate(fleet, "--pause")
        self.ends(0, fleet.run("v2", *POST))
        self.assertEqual(owners(), {"acme", "default", "far", "further"})
        self.gate(fleet, "--resume")
        self.ends(0, fleet.run("v2", *POST), "removed the expired copies of 4 tenants")
        self.assertEqual(owners(), set())


class Advice(RunTest):
    def test_a_rollback_past_a_half_finished_migration_names_abandon_first(self):
        fleet = self.deployed(m0002_email="ALTER TABLE users ALTER COLUMN email SET NOT NULL;")
        for release in ("v1", "v2"):
            fleet.configure(release, steps_files=True)
        self.ends(0, fleet.run("v2", "split", "migrations/0002_email.sql"))
        fleet.sql("birch", "UPDATE users SET email = NULL")
        self.ends(80, fleet.run("v2", *POST), "Repair tenant birch")
        refused = self.ends(65, fleet.run("v1", *PRE))
        self.assertLess(refused.err.index("syzygy abandon"), refused.err.index("revert"))
        self.ends(0, fleet.follow("v2", advice(refused, "abandon")))
        self.ends(0, fleet.run("v1", *PRE))

    def test_split_names_the_tenant_that_is_ahead(self):
        fleet = self.deployed(m0002_email="CREATE INDEX by_email ON users (email);\n-- syzygy:down\nDROP INDEX by_email;")
        fleet.sql("acme", "CREATE TABLE by_email ()")
        self.ends(80, fleet.run("v2", *PRE))
        refused = self.ends(65, fleet.run("v2", "split", "migrations/0002_email.sql"), "0002, which is applied in tenant birch")
        self.ends(0, fleet.follow("v2", advice(refused, "migrate")))
        self.ends(0, fleet.run("v2", "split", "migrations/0002_email.sql"))

    def test_a_copy_of_the_lead_is_still_a_lead(self):
        fleet = self.deployed(m0002_phone=ADD_PHONE)
        copy = f"{fleet.home.name}_copy"
        self.postgres.administer(f"CREATE DATABASE {copy} TEMPLATE {fleet.home.name} OWNER postgres")
        alone = (*PRE, "--tenants", "", "--target", copy, "--database", f"{self.postgres.url_of(copy)}?search_path={LEAD}")
        self.ends(65, fleet.run("v2", *alone), "is the lead of tenants")
