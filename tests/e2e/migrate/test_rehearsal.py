"""migrate --rehearse applies both stages to a marked copy, and reports each step."""

import json
import os
import unittest
from pathlib import Path

import yaml

from ..capture.case import mark, sql
from ..capture.test_branches import BranchTest
from ..support.pooler import Pooler
from ..support.project import ProjectTest
from ..support.row_versions import compared, reported, row_versions

POST = "-- syzygy:stage post_deploy\n"
OUTSIDE = POST + "-- syzygy:no-transaction\n"
MARK = "CREATE SCHEMA syzygy_rehearsal"
BASE = """
CREATE TABLE users (id int PRIMARY KEY, name text, n int);
CREATE TABLE orders (id int PRIMARY KEY, user_id int REFERENCES users ON DELETE CASCADE);
CREATE TABLE "a|`b" (id int PRIMARY KEY);
"""
ROWS = """
INSERT INTO users SELECT i, 'secret' || i FROM generate_series(1, 100) i;
INSERT INTO orders SELECT i, i % 100 + 1 FROM generate_series(1, 300) i;
INSERT INTO "a|`b" VALUES (1), (2);
"""


def tables_of(step):
    return {table["name"]: table for table in step["tables"]}


class Rehearsal(ProjectTest):
    """The database is coordinated by a daemon, as a physical clone of production appears to be."""

    def setUp(self):
        super().setUp()
        self.app = self.project(postgres=True, m0001_base=BASE)
        self.url, self.write = self.app.env["DATABASE_URL"], self.app.site.write
        self.ends(0, self.app.site.alone())
        self.app.sql(ROWS + MARK)

    def rehearse(self, *flags, code=0, said=()):
        ended = self.ends(code, self.app.run("migrate", "--rehearse", *self.app.coordination(), *flags), *said)
        self.assertNotIn("secret", ended.out + ended.err)
        return ended

    def steps(self, *flags, **expected):
        return json.loads(self.rehearse("--output", "json", *flags, **expected).out)["steps"]

    def test_the_mark_decides_which_run_is_refused(self):
        self.write(m0002_phone="ALTER TABLE users ADD phone text;")
        refused = self.ends(66, self.app.run("migrate", *self.app.coordination()), "marks it as a copy")
        self.app.sql(refused.err.rsplit("with: ", 1)[1])
        refused = self.rehearse(code=66, said=["not marked"])
        self.app.sql(refused.err.rsplit("with: ", 1)[1])
        self.assertRegex(self.rehearse().out, r"^STEP +STAGE +TIME +TABLE +BLOCKED +ROWS\n0002 +pre +.* users +reads, writes \(.*s\)\n$")
        self.assertNotIn("0002", self.app.site.status())
        self.rehearse(said=["nothing to do"])

    def test_unsuitable_flags_and_databases_are_refused(self):
        for flag in ("--local", "--break-glass", "--dry-run"):
            self.rehearse(flag, code=2, said=["cannot be combined"])
        self.ends(2, self.app.run("migrate", "--local", "--output", "markdown"), "needs --rehearse")
        self.ends(2, self.app.run("migrate", "--rehearse", "--database", "sqlite:app.db"), "needs PostgreSQL")
        pooler = Pooler(self.postgres)
        self.addCleanup(pooler.close)
        self.ends(66, self.app.run("migrate", "--rehearse", "--database", pooler.of(self.url)), "direct connection")

    def test_it_has_the_pipelines_verdict_and_runs_both_stages(self):
        (self.app.root / "syzygy.toml").write_text('dir = "migrations"\nsteps_files = true\nlocal = true\n')
        self.write(m0002_rename="ALTER TABLE users RENAME name TO full_name;")
        self.assertEqual(self.steps(code=65), [])
        self.ends(0, self.app.run("split", "migrations/0002_rename.sql"))
        before = row_versions(self.url)
        steps = self.steps()
        self.assertEqual(reported(steps), compared(before, row_versions(self.url)))
        locks = [(step["stage"], tables_of(step)["users"]["lock"]) for step in steps]
        strong = "AccessExclusiveLock"
        self.assertEqual(locks, [("pre_deploy", strong), ("pre_deploy", None), ("post_deploy", strong), ("post_deploy", strong)])
        self.assertTrue(all(step["wal_bytes"] > 0 and not step["caveats"] for step in steps), steps)

    def test_a_managed_server_that_refuses_the_wal_position_and_the_subscriptions(self):
        self.app.administer(
            "REVOKE ALL ON FUNCTION pg_current_wal_insert_lsn FROM PUBLIC; REVOKE ALL ON pg_subscription FROM PUBLIC;"
            "CREATE FOREIGN DATA WRAPPER nowhere; CREATE SERVER billing FOREIGN DATA WRAPPER nowhere"
        )
        self.write(m0002_wider=POST + "ALTER TABLE users ALTER n TYPE bigint;")
        (step,) = self.steps(said=["foreign"])
        users = tables_of(step)["users"]
        self.assertEqual((users["lock"], users["rewritten"], step["wal_bytes"]), ("AccessExclusiveLock", True, None))

    def test_a_proxy_that_keeps_the_session_can_be_declared(self):
        proxy = Pooler(self.postgres, pool_mode="session")
        self.addCleanup(proxy.close)
        self.write(m0002_index=OUTSIDE + "CREATE INDEX CONCURRENTLY ON users (name);")
        rehearse = ("migrate", "--rehearse", "--database")
        self.ends(66, self.app.run(*rehearse, proxy.of(self.url)), "add keeps_session=true to the URL")
        self.ends(66, self.app.run(*rehearse, proxy.of(self.url) + "?keeps_session=perhaps"), "write keeps_session=true")
        self.ends(0, self.app.run(*rehearse, proxy.of(self.url) + "?keeps_session=true"), "0002")

    def test_a_lock_is_timed_from_its_statement_to_the_commit(self):
        self.write(
            m0002_m=POST + "SELECT pg_sleep(0.3); CREATE INDEX ON users (n); SELECT pg_sleep(0.1); CREATE TABLE new (id int);",
            m0003_m=OUTSIDE + "REINDEX TABLE users;",
        )
        indexed, reindexed = self.steps()
        (table,) = indexed["tables"]
        self.assertEqual(table["lock"], "ShareLock")
        self.assertTrue(100 <= table["lock_ms"] <= indexed["ms"] - 299, indexed)
        self.assertEqual(tables_of(reindexed)["users"]["lock"], "AccessExclusiveLock")

    def test_rewritten_emptied_and_dropped_tables(self):
        self.app.sql("ANALYZE")
        self.write(
            m0002_m=OUTSIDE + "VACUUM FULL users;",
            m0003_m=POST + "TRUNCATE users CASCADE; INSERT INTO users VALUES (1);",
            m0004_m=POST + 'DROP TABLE "a|`b";',
        )
        report = self.rehearse("--output", "markdown").out
        self.assertRegex(report, r"\| `0002` \| post \| .* \| `users` \| reads, writes.* \| rewritten \|")
        for text in ("| emptied (about 300 rows) |", "| 1 inserted, emptied (about 100 rows) |", "| dropped (about 2 rows) |"):
            self.assertIn(text, report)
        self.assertIn('| `` "a\\|`b" `` |', report)
        self.assertIn("- `0002`: locks were sampled", report)

    def test_a_background_backfill_is_completed(self):
        self.write(m0002_m="-- syzygy:backfill background\nUPDATE users SET n = length(name);", m0003_m="ALTER TABLE users DROP n;")
        steps = self.steps()
        self.assertEqual(([step["id"] for step in steps], reported(steps)), (["0002", "0003"], {"users": (0, 100, 0)}))

    def test_a_worker_on_the_copy_reports_to_no_daemon(self):
        self.write(m0002_m="-- syzygy:stage pre_deploy\n-- syzygy:backfill background\nUPDATE users SET n = length(name);")
        self.app.sql("DROP SCHEMA syzygy_rehearsal")
        self.ends(0, self.app.site.alone())
        self.app.sql(MARK)
        self.assertIn("has no worker. 0% done", self.app.site.status())
        for command in ("run", "status"):
            self.ends(0, self.app.run("backfill", command, "--target", self.app.site.target), "complete")
        self.assertIn("has no worker. 0% done", self.app.site.status())

    def test_no_error_or_notice_shows_a_row(self):
        self.write(m0002_m=POST + "DO $$ BEGIN RAISE WARNING '%', (SELECT min(name) FROM users); END $$;")
        for text, said in (
            (POST + "UPDATE users SET n = name::int;", "0003_m.sql:2: SQLSTATE 22P02"),
            (POST + "UPDATE users SET n = missing;", 'column "missing" does not exist'),
            (POST + "ALTER TABLE users ADD CONSTRAINT small CHECK (n < 1); UPDATE users SET n = 1;", "table users, constraint small"),
            ("-- syzygy:backfill background\nUPDATE users SET n = name::int;", "SQLSTATE 22P02"),
        ):
            self.write(m0003_m=text)
            self.assertFalse(self.steps(code=80, said=[said])[-1]["applied"])

    def test_the_job_writes_its_summary_and_fails_with_the_rehearsal(self):
        self.write(m0002_m=POST + "DELETE FROM users WHERE id <= 10;", m0003_m=POST + "UPDATE users SET n = name::int;")
        workflow = yaml.safe_load((Path(__file__).parents[3] / "deploy/ci/github-rehearse.yml").read_text())
        (script,) = [step["run"] for step in workflow["jobs"]["rehearse"]["steps"] if "--rehearse" in step.get("run", "")]
        docker = f'docker() {{ until [ "$1" = syzygy ]; do shift; done; shift; "{os.environ["SYZYGY"]}" "$@"; }}\n'
        self.app.env.update(GITHUB_STEP_SUMMARY="summary.md", SYZYGY_DATABASE=self.url)
        self.ends(80, self.app.run_program("bash", "-ec", docker + script))
        self.assertRegex((self.app.root / "summary.md").read_text(), r"(?s)rehearsal failed.*22P02.*`orders` \|[^|]*\| 30 deleted.*failed")


class ToolSteps(BranchTest):
    def test_only_a_rehearsal_measures_a_tool_step(self):
        self.revision("b2", "a1", "SELECT count(*) FROM accounts", "LOCK accounts", "DELETE FROM accounts", "SELECT pg_sleep(0.5)")
        self.git.run("syzygy capture")
        mark(self.file("b2"), "post_deploy")
        settings = self.root / "syzygy.toml"
        settings.write_text("migrates_at_startup = false\n" + settings.read_text())
        sql(self.production, "INSERT INTO accounts (id) VALUES (1), (2);" + MARK)
        ended = self.ends(0, self.git.run("syzygy migrate --rehearse --output json", DATABASE_URL=self.production), "through its tool")
        (step,) = json.loads(ended.out)["steps"]
        (table,) = step["tables"]
        self.assertEqual((table["name"], table["deleted"], table["lock"]), ("accounts", 2, "AccessExclusiveLock"))
        self.assertEqual(step["caveats"], ["other_sessions", "sampled_locks"])
        self.ends(0, self.git.run("syzygy migrate --local", DATABASE_URL=self.database()), "row counts are unknown")


if __name__ == "__main__":
    unittest.main()
