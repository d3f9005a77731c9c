"""A branch withdraws or corrects a merged migration, and each database either accepts that or says how to repair it."""

import json
import re
import sqlite3
import unittest
from contextlib import closing

from ..support.project import ProjectTest
from ..support.regions import ShopTest
from ..support.repository import Repository, advice

USERS = "CREATE TABLE users (id int PRIMARY KEY, fax text, pager text, n int);\nINSERT INTO users VALUES (1, '555', '1', 0), (2, '555', '2', 0);\n"
DROP_FAX = "ALTER TABLE users DROP COLUMN fax;\n"
DROP_PAGER = "ALTER TABLE users DROP COLUMN pager;\n"
TEAMS = "CREATE TABLE teams (id int);\n"
FORMATS = "plain golang-migrate sqlx flyway refinery goose dbmate sql-migrate tern node-pg-migrate prisma diesel supabase drizzle".split()


class Branch(ProjectTest):
    def merged(self, postgres=False, **files):
        """0001 is applied, and the other files are merged after it, a commit each."""
        self.at = self.project(postgres, m0001_users=USERS)
        self.git = Repository(self.at.root, **self.at.env)
        self.git.commit()
        self.ends(0, self.git.run("syzygy migrate --local"))
        for name, text in files.items():
            self.at.site.write(**{name: text})
            self.git.commit()

    def withdrawn(self, name="0002"):
        self.git.must(f"git switch -qc branch; git rm -q migrations/{name}_*")
        return self.ends(0, self.git.follow_check(), "(withdrawn)")

    def corrected(self, **files):
        self.at.site.write(**files)
        return self.git.follow_check()

    def migrate(self, code, *said):
        return self.ends(code, self.git.run("syzygy migrate --local"), *said)

    def repair(self, command, *said):
        self.git.must(advice(self.migrate(65, "because we need it", *said), command))


class Checking(Branch):
    def test_restoring_a_drop_is_advised_only_with_its_consequence(self):
        self.merged(m0002_fax=DROP_FAX)
        self.git.must("git switch -qc revert; git revert --no-edit main")
        refused = self.ends(65, self.git.run("syzygy check"), "it will run in every database where it is still pending")
        self.assertLess(refused.out.index("syzygy withdraw"), refused.out.index("git checkout"))
        self.ends(0, self.git.follow_check("git checkout"), "no new migrations")

    def test_each_edit_needs_its_own_statement(self):
        self.merged(m0002_fax=DROP_FAX, m0003_teams=TEAMS)
        self.ends(0, self.corrected(m0002_fax=DROP_PAGER), "post-deploy  0002_fax.sql (corrected)")
        self.git.commit()
        self.git.must("sed -i s/pager/n/ migrations/0002_fax.sql")
        self.ends(0, self.git.follow_check(), "(corrected)")
        self.assertEqual((self.at.dir / "0002_fax.sql").read_text().count("-- corrects sha256:"), 2)

    def test_a_correction_is_judged_like_a_new_migration(self):
        self.merged(m0002_fax=DROP_FAX)
        self.ends(65, self.corrected(m0002_fax="ALTER TABLE users RENAME fax TO telefax;"), "cannot ship")

    def test_a_correction_that_becomes_pre_deploy_takes_a_new_id(self):
        self.merged(m0002_fax=DROP_FAX)
        refused = self.ends(65, self.corrected(m0002_fax=TEAMS), "makes it pre-deploy")
        self.at.site.write(m0003_teams=TEAMS)
        self.git.must("rm migrations/0002_fax.sql; " + advice(refused, "syzygy withdraw"))
        self.ends(0, self.git.run("syzygy check"), "pre-deploy   0003_teams.sql", "post-deploy  0002_fax.sql (withdrawn)")

    def test_a_withdrawn_migration_keeps_its_number_and_stays_empty(self):
        self.merged(m0002_fax=DROP_FAX)
        self.withdrawn()
        self.assertIn("0003_next", self.git.must("syzygy new next; rm migrations/0003_next.sql"))
        self.git.commit()
        self.git.must("git switch -q main; git merge -q branch; git switch -qc again; git revert --no-edit HEAD")
        self.ends(65, self.git.run("syzygy check"), "It was withdrawn", "write a new migration")

    def test_two_withdrawals_merge(self):
        self.merged(m0002_fax=DROP_FAX, m0003_pager=DROP_PAGER)
        for number in ("0002", "0003"):
            self.git.must(f"git switch -qc b{number} main; syzygy withdraw {number} --reason no")
            self.git.commit()
        self.git.must("git merge --no-edit b0002")
        self.ends(0, self.git.run("syzygy check"), "0002_fax.sql (withdrawn), 0003_pager.sql (withdrawn)")

    def test_a_squash_and_a_new_down_migration_need_no_statement(self):
        self.merged(m0002_teams=TEAMS)
        self.migrate(0)
        (self.at.dir / "0002_teams.down.sql").write_text("DROP TABLE teams;")
        self.git.commit()
        (self.at.dir / "0002_teams.down.sql").write_text("DROP TABLE IF EXISTS teams;")
        self.ends(0, self.git.run("syzygy check"), "no new migrations")
        self.git.must("rm migrations/*")
        self.at.site.write(m0003_squash=USERS.splitlines()[0] + TEAMS)
        self.ends(0, self.git.run("syzygy check"))
        self.git.must("syzygy history mark-applied 0003 --requires 0002 --reason squash")
        self.migrate(0, "nothing to do")

    def test_one_of_two_merged_files_with_one_number_can_be_renumbered(self):
        self.merged(m0002_fax=DROP_FAX, m0002_teams=TEAMS)
        self.git.must("git mv migrations/0002_teams.sql migrations/0003_teams.sql")
        self.ends(0, self.git.run("syzygy check"))
        self.git.must("echo >> migrations/0001_users.sql")
        self.ends(65, self.git.run("syzygy check"), "0001_users.sql: error: this migration is already on main")

    def test_bad_arguments_write_nothing(self):
        self.merged(m0002_fax=DROP_FAX, m0003_pager=DROP_PAGER)
        self.at.site.write(m0003_pager=DROP_PAGER + TEAMS, m0004_teams=TEAMS)
        before = self.git.must("git status --short; git diff")
        for arguments, code, said in (
            ("0002", 2, "--reason is required"),
            ("0002 --reason 'a\nDROP TABLE users;'", 2, "one line"),
            ("0002 --reason no --base nowhere", 2, "unknown git revision"),
            ("0002 0004 --reason no", 65, "main has no migration 0004"),
            ("0002 --corrected --reason no", 65, "edit it first"),
            ("0002 0003 --reason no", 65, "Pass --corrected"),
        ):
            with self.subTest(arguments):
                self.ends(code, self.git.run(f"syzygy withdraw {arguments}"), said)
                self.assertEqual(self.git.must("git status --short; git diff"), before)


class Databases(Branch):
    def test_a_failed_migration_is_corrected(self):
        self.merged(m0002_teams="CREATE TABLE users (id int);", m0003_fax=DROP_FAX)
        self.migrate(80)
        self.ends(0, self.corrected(m0002_teams=TEAMS), "pre-deploy   0002_teams.sql (corrected)")
        self.migrate(0, "2 applied")

    def test_an_applied_one_is_refused_until_it_is_undone_and_accepted(self):
        self.merged(m0002_fax=DROP_FAX)
        self.migrate(0)
        self.withdrawn()
        self.at.site.write(m0003_teams=TEAMS)
        self.ends(
            65,
            self.git.run("syzygy run -- true", SYZYGY_TARGET="shop", SYZYGY_REGIONS="eu", SYZYGY_REGION="eu", SYZYGY_RELEASE="v3"),
            "migrate --dry-run prints the repair",
        )
        self.repair("syzygy history accept", "has applied the earlier text", "Undo its changes")
        self.migrate(0, "1 applied")

    def test_a_withdrawn_one_is_never_out_of_order(self):
        self.merged(m0003_teams=TEAMS)
        self.migrate(0)
        self.at.site.write(m0002_late="CREATE TABLE late (id int);")
        self.git.commit()
        self.migrate(65, "give it a higher number")
        self.git.must("git mv migrations/0002_late.sql migrations/0004_late.sql")
        self.ends(0, self.git.follow_check())
        self.migrate(0, "2 applied")

    def test_adding_a_column_again_advises_withdrawing_its_drop(self):
        self.merged(m0002_fax=DROP_FAX, m0003_fax="ALTER TABLE users ADD COLUMN fax text;")
        self.git.must(advice(self.ends(65, self.git.run("syzygy migrate --local --pre-deploy")), "syzygy withdraw"))
        self.assertNotIn("DROP", (self.at.dir / "0002_fax.sql").read_text())

    def test_a_begun_one_is_refused_but_its_correction_may_fail_and_resume(self):
        begin = "-- syzygy:no-transaction\n-- syzygy:stage pre_deploy\n" + TEAMS
        self.merged(True, m0002_index=begin + "CREATE UNIQUE INDEX CONCURRENTLY one ON users (fax);\n")
        self.migrate(80)
        self.ends(0, self.corrected(m0002_index=begin + "CREATE UNIQUE INDEX CONCURRENTLY one ON users (n);\n"))
        self.at.sql("DROP TABLE teams; DROP INDEX IF EXISTS one")
        self.repair("syzygy history accept", "has begun the earlier text")
        self.migrate(80)
        self.at.sql("UPDATE users SET n = id")
        self.migrate(0, "resuming at statement 2")

    def test_a_begun_one_can_be_completed_by_hand(self):
        begin = "-- syzygy:no-transaction\n-- syzygy:stage pre_deploy\n" + TEAMS
        self.merged(m0002_teams=begin + TEAMS)
        self.migrate(80)
        self.ends(0, self.corrected(m0002_teams=begin))
        self.repair("syzygy history mark-applied")
        self.migrate(0, "nothing to do")

    def test_a_begun_backfill_is_refused_until_the_operator_chooses_its_rows(self):
        backfill = "-- syzygy:backfill\n-- syzygy:ignore late-update because no code writes n\nUPDATE users SET n = n + {};"
        for command, rows in (("syzygy backfill cancel", [(11,), (10,)]), ("syzygy backfill resume", [(1,), (10,)])):
            with self.subTest(command):
                self.merged(True, m0002_fill=backfill.format("1 / (2 - id)"))
                self.ends(80, self.git.run("syzygy migrate --local --batch-rows 1"))
                self.ends(0, self.corrected(m0002_fill=backfill.format(10)))
                self.repair(command, "has begun the earlier backfill")
                self.migrate(0)
                self.assertEqual(self.at.sql("SELECT n FROM users ORDER BY id"), rows)

    def test_pausing_a_backfill_does_not_let_its_withdrawal_pass(self):
        self.merged(True, m0002_fill="-- syzygy:backfill\nUPDATE users SET n = n + 1 / (2 - id);")
        self.ends(80, self.git.run("syzygy migrate --local --batch-rows 1"))
        self.git.must("syzygy backfill pause 0002 --reason test")
        self.withdrawn()
        self.repair("syzygy backfill cancel", "has begun the earlier backfill")
        self.migrate(0, "1 applied")


class Formats(ProjectTest):
    def add(self, git, root, format, sql):
        """Lets syzygy new create the files, and commits them."""
        created = json.loads(git.must(f"syzygy new step --format {format} --output json"))["created"]
        for path in (root / name for name in created):
            path.write_text(re.sub("-- Write the s.*", "ALTER TABLE users ADD fax text;", path.read_text()))
            path.write_text(path.read_text().replace("-- Write the migration here.", sql))
        git.commit()

    def test_a_reverted_drop_is_withdrawn_in_each_format(self):
        for format in FORMATS:
            with self.subTest(format):
                at = self.project()
                git = Repository(at.root, **at.env, SYZYGY_FORMAT=format)
                for sql in (USERS, DROP_FAX):
                    self.add(git, at.root, format, sql)
                listed = git.must("git ls-files")
                git.must("git switch -qc revert; git revert --no-edit main")
                self.ends(0, git.follow_check(), "(withdrawn)")
                git.commit()
                self.assertEqual(git.must("git ls-files"), listed)
                self.assertNotRegex(git.must("git diff main"), r"(?m)^\+(.*(DROP|ADD)|\+\+.*journal)")
                self.ends(0, git.run("syzygy check --strict; syzygy migrate --local"), "2 applied")
                self.assertEqual(at.sql("SELECT count(fax) FROM users"), [(2,)])

    def test_drizzles_journal_keeps_its_order_and_the_branchs_own_entries(self):
        at = self.project()
        git = Repository(at.root, **at.env)
        for sql in (USERS, DROP_FAX, DROP_PAGER):
            self.add(git, at.root, "drizzle", sql)
        git.must("git switch -qc branch")
        self.add(git, at.root, "drizzle", TEAMS)
        path = at.dir / "meta/_journal.json"
        journal = json.loads(path.read_text())
        path.write_text(json.dumps({**journal, "entries": journal["entries"][2:]}))  # the files stay, and Drizzle skips them
        self.ends(
            65, git.run("syzygy check"), "0001_step.sql: error: this migration is already on main", "with its entry in meta/_journal.json"
        )
        git.must("syzygy withdraw 0001 0000 --reason no")
        self.assertEqual(json.loads(path.read_text()), journal)

    def test_drizzles_snapshots_are_mentioned_only_if_one_has_the_change(self):
        for number, mentioned in {"0000": False, "0001": True, "0002": True}.items():
            with self.subTest(number):
                at = self.project()
                git = Repository(at.root, **at.env)
                for sql in (USERS, DROP_FAX):
                    self.add(git, at.root, "drizzle", sql)
                git.must("git switch -qc revert; git revert --no-edit main")
                (at.dir / f"meta/{number}_snapshot.json").write_text("{}")
                ended = self.ends(0, git.run("syzygy withdraw 0001 --reason no"), "0001 is withdrawn")
                self.assertEqual("Drizzle's snapshots" in ended.out + ended.err, mentioned)

    def test_atlas_sum_is_rewritten(self):
        at = self.project(m0001_users=USERS, m0002_fax=DROP_FAX, m0003_pager=DROP_PAGER)
        (at.dir / "atlas.sum").touch()
        git = Repository(at.root, **at.env)
        git.commit()
        git.must("rm migrations/0002_fax.sql; sed -i s/pager/n/ migrations/0003_pager.sql")
        git.must("syzygy withdraw 0002 --reason no; syzygy withdraw 0003 --corrected --reason no")
        self.ends(0, git.run("syzygy check; syzygy migrate --local"), "0002_fax.sql (withdrawn), 0003_pager.sql (corrected)")
        git.must("rm migrations/0001_users.sql")
        self.ends(65, git.run("syzygy migrate --local"), "Once restored, a pending migration will run")

    def test_a_correction_keeps_the_first_line_and_the_line_endings(self):
        at = self.project(m0001_users=USERS, m0002_fax=DROP_FAX)
        git = Repository(at.root, **at.env)
        git.commit()
        (at.dir / "0002_fax.sql").write_bytes(b"-- no-transaction\r\nALTER TABLE users DROP pager;\r\n")
        self.ends(0, git.follow_check())
        expected = rb"^-- no-transaction\r\n-- corrects sha256:\w{16} because we need it\r\nALTER"
        self.assertRegex((at.dir / "0002_fax.sql").read_bytes(), expected)


class Regions(ShopTest):
    """eu runs v2 and has voted for its migrations; us still runs v1."""

    def setUp(self):
        super().setUp()
        self.instances = {}
        for release in ("v1", "v2"):
            self.shop.configure(release, regions=["eu", "us"])
        self.deploy("us", "v1")
        self.deploy("eu", "v2")

    def deploy(self, region, release, *flags):
        self.pre_deploy(region, release)
        old, self.instances[region] = self.instances.get(region), self.shop.instance(region, release)
        if old:
            self.stop(old)
        return self.ends(0, self.shop.run(region, release, "migrate", "--post-deploy", "--deployed", *flags))

    def amend(self, release, base, script):
        self.shop.release(release, base)
        git = Repository(self.shop.checkout(release))
        git.commit()
        git.must(script)
        return git

    def columns(self):
        with closing(sqlite3.connect(self.shop.site.database.removeprefix("sqlite://"))) as file:
            return [row[1] for row in file.execute("PRAGMA table_info(parcels)")]

    def test_a_withdrawal_ends_the_vote_and_every_release_can_start_until_it_is_out(self):
        self.amend("v3", "v2", "syzygy withdraw 0003 --reason 'fax is back'")
        self.pre_deploy("eu", "v3")
        self.deploy("us", "v2")
        self.assertEqual(self.columns(), ["id", "fax", "colour"])
        self.deploy("eu", "v3")
        self.stop(self.shop.instance("us", "v2"))
        self.assertIn("1 applied", self.deploy("us", "v3").err)
        self.assertEqual(self.columns(), ["id", "fax", "colour"])
        self.ends(65, self.shop.run("eu", "v2", "migrate", "--post-deploy", "--deployed"))

    def test_a_pipeline_ends_the_vote_even_if_its_plan_is_refused(self):
        self.amend("v3", "v2", "syzygy withdraw 0002 0003 --reason 'fax is back'")
        self.ends(65, self.shop.run("eu", "v3", "migrate", "--pre-deploy"), "has applied the earlier text")
        self.deploy("us", "v2")
        self.assertEqual(self.columns(), ["id", "fax", "colour"])

    def test_a_correction_needs_new_votes_and_a_new_hold(self):
        self.ends(0, self.shop.run("eu", "v2", "presence", "gate", "--pause", "--reason", "test"))
        self.deploy("us", "v2")
        self.amend("v3", "v2", "sed -i s/fax/id/ migrations/0003_fax.sql; syzygy withdraw 0003 --corrected --reason 'wrong column'")
        self.deploy("eu", "v3")
        self.ends(0, self.shop.run("eu", "v2", "presence", "gate", "--resume", "--reason", "test"))
        for region, release in (("eu", "v3"), ("us", "v2"), ("us", "v3")):
            self.post_deploy(region, release, "pending")
        self.assertIn("The hold ends at", self.deploy("us", "v3", "--hold", "1h").err)
        self.assertEqual(self.columns(), ["id", "fax", "colour"])
        self.ends(0, self.shop.run("us", "v3", "migrate", "--post-deploy", "--hold", "0"), "1 applied")
        self.assertEqual(self.columns(), ["fax", "colour"])

    def test_after_the_repair_both_releases_can_start(self):
        self.deploy("us", "v2")
        git = self.amend("v3", "v2", "syzygy withdraw 0003 --reason 'fax is back'")
        refused = self.ends(65, self.shop.run("eu", "v3", "migrate", "--pre-deploy"), "withdrawn because fax is back")
        self.ends(0, git.run(advice(refused, "syzygy history accept"), DATABASE_URL=self.shop.site.database))
        self.deploy("eu", "v3")
        self.shop.instance("us", "v2")

    def test_a_queued_backfill_is_refused_until_it_is_cancelled(self):
        tags = "CREATE TABLE tags (id integer PRIMARY KEY, n int);\nINSERT INTO tags VALUES (1, 0);"
        self.shop.release("v3", "v2", m0004_tags=tags, m0005_fill="-- syzygy:backfill background\nUPDATE tags SET n = 1;")
        for region in ("eu", "us"):
            self.deploy(region, "v3")
        git = self.amend("v4", "v3", "syzygy withdraw 0005 --reason 'wrong rows'")
        (self.shop.checkout("v4") / "migrations/0006_more.sql").write_text("CREATE INDEX tags_n ON tags (n);")
        refused = self.ends(65, self.shop.run("eu", "v4", "migrate", "--pre-deploy"), "has queued the earlier backfill")
        self.ends(0, git.run(advice(refused, "syzygy backfill cancel"), DATABASE_URL=self.shop.site.database))
        for region in ("eu", "us"):
            self.deploy(region, "v4")
        self.ends(0, self.shop.run("eu", "v4", "list"), "6 applied, 0 pending")
        self.assertNotEqual(self.shop.run("eu", "v4", "backfill", "resume", "0005").code, 0)


if __name__ == "__main__":
    unittest.main()
