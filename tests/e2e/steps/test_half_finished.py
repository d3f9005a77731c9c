"""No command takes a half-finished migration for a finished one, and each refusal has a way out that loses no write."""

import hashlib
import re
import signal
import unittest
import zlib

import psycopg

from ..support.processes import wait_until
from ..support.project import Project
from ..support.steps import CONVERT, INDEX, RENAME, SOURCE, STEPS, USERS, StepsTest, commit, git

LOCAL = ("migrate", "--local")
LATE = ("--stage", "post_deploy")
REASON = ("--reason", "test")
ADD = "ALTER TABLE users ADD COLUMN nick int;\n"
UNUSED = "-- syzygy:ignore dropped-data because it is unused\n"
DROP = UNUSED + "ALTER TABLE users DROP COLUMN age;\n"
GOOSE = "-- +goose Up\n"


class HalfFinishedTest(StepsTest):
    def halfway(self, change: str, *answers: str, base: str = USERS) -> Project:
        project = self.started(base=base)
        self.split(project, change, *answers)
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        return project


class Squashes(HalfFinishedTest):
    def test_a_squash_waits_until_the_migration_is_finished(self):
        for name, edit in (("0003", ("mark-applied", "0003", "--requires", "0002")), ("0002", ("accept", "0002"))):
            with self.subTest(name):
                project = self.halfway(CONVERT, *LATE)
                commit(project)
                git(project, "switch", "--create", "squash")
                for file in project.dir.iterdir():
                    file.unlink()
                (project.dir / f"{name}_squash.sql").write_text("CREATE TABLE users (id int PRIMARY KEY, age int);\n")
                commit(project)
                for command in (("history", *edit, *REASON), LOCAL, ("history", "adopt", "--at", name), ("drift",)):
                    self.ends(65, project.run(*command), "0002 is half finished", "2 of its")
                git(project, "switch", "main")
                self.ends(0, project.run(*LOCAL))
                git(project, "switch", "squash")
                self.ends(0, project.run("history", *edit, *REASON))
                self.ends(0, project.run(*LOCAL), "nothing to do")
                self.assertEqual(project.sql("SELECT age FROM users WHERE id = 1"), [(432,)])

    def test_an_older_release_runs_but_does_not_edit_the_history(self):
        project = self.halfway(INDEX + DROP)
        (project.dir / "0003_next.sql").write_text("CREATE TABLE notes (id int);\n")
        self.ends(65, project.run("history", "mark-applied", "0003", "--requires", "0002", *REASON), "half finished")
        for name in (SOURCE, STEPS, "migrations/0003_next.sql"):
            (project.root / name).unlink()
        self.ends(0, project.run(*LOCAL), "nothing to do")
        self.ends(65, project.run("history", "accept", "0001", *REASON), "half finished")


class Copies(HalfFinishedTest):
    def test_a_copy_without_the_history_is_adopted_only_once_it_is_finished(self):
        for change, answers, sign in (
            (CONVERT, LATE, "that split added"),
            (RENAME, ["--bridge-renames"], "that split added"),
            (ADD + DROP, [], "column age of table users still exists"),
            ("ALTER TABLE users RENAME TO people;\n", ["--bridge-renames", *LATE], "table users still exists"),
            (ADD + "CREATE UNIQUE INDEX once ON users (visits);\n", LATE, "index once is missing"),
        ):
            with self.subTest(change):
                project = self.halfway(GOOSE + change, *answers, base=GOOSE + USERS)
                project.sql("ALTER SCHEMA syzygy RENAME TO elsewhere")
                for at in ([], ["--at", "0002"]):
                    self.ends(65, project.run("history", "adopt", *at), "half finished", sign)
                self.ends(0, project.run("history", "adopt", "--at", "0001"))
                self.ends(65, project.run("history", "mark-applied", "0002", *REASON), sign)
                project.sql("DROP SCHEMA syzygy CASCADE; ALTER SCHEMA elsewhere RENAME TO syzygy")
                self.ends(0, project.run(*LOCAL))
                project.sql("DROP SCHEMA syzygy CASCADE")
                self.ends(0, project.run("history", "adopt"), "adopted 2 migrations")

    def test_a_copy_that_is_adopted_after_a_squash_keeps_the_tools_table(self):
        project = self.started(base=GOOSE + USERS)
        (project.dir / "0001_users.sql").rename(project.dir / "0002_squash.sql")
        project.sql("INSERT INTO goose_db_version (version_id, is_applied) VALUES (2, true); DROP SCHEMA syzygy CASCADE")
        self.ends(65, project.run("history", "adopt"), "pass --at ID")
        self.ends(0, project.run("history", "adopt", "--at", "0002"))
        (project.dir / "0003_nick.sql").write_text(GOOSE + ADD)
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql("SELECT max(version_id) FROM goose_db_version"), [(3,)])

    def test_what_a_later_migration_brings_back_is_no_sign(self):
        project = self.halfway(INDEX + DROP)
        (project.dir / "0003_back.sql").write_text("ALTER TABLE users ADD COLUMN age int, DROP COLUMN visits;\n")
        self.ends(0, project.run(*LOCAL))
        project.sql("DROP SCHEMA syzygy CASCADE")
        self.ends(0, project.run("history", "adopt", "--at", "0003"))


class OtherTools(HalfFinishedTest):
    def test_a_revert_between_the_stages_keeps_the_copy_until_the_operator_removes_it(self):
        project = self.halfway(GOOSE + CONVERT, *LATE, base=GOOSE + USERS)
        project.sql("UPDATE users SET age = '0'; DELETE FROM goose_db_version WHERE version_id = 2")
        before = self.schema(project)
        for command in (LOCAL, ("abandon", "0002")):
            refused = self.ends(65, project.run(*command), "goose has reverted 0002", "half finished")
        adopt = self.suggestion(refused, "history adopt").rstrip(".")
        self.ends(65, project.shell(adopt), "may hold the only correct values")
        self.assertEqual(self.schema(project), before)
        ((function,),) = project.sql("SELECT proname FROM pg_proc WHERE proname LIKE 'syzygy%'")
        project.sql(f"DROP FUNCTION {function} CASCADE; ALTER TABLE users DROP COLUMN age_syzygy_new; UPDATE users SET age = '36'")
        self.ends(0, project.shell(adopt), "the revert of 1 migration")
        self.ends(0, project.run(*LOCAL))
        self.assertEqual(project.sql("SELECT DISTINCT age FROM users"), [(432,)])

    def test_the_tools_row_gets_the_checksum_of_a_correction(self):
        for corrected in (INDEX + "ALTER TABLE users DROP COLUMN visits;\n", INDEX):
            with self.subTest(corrected):
                project = Project(self.site(True))
                (project.root / "syzygy.toml").write_text('dir = "migrations"\nsteps_files = true\nformat = "flyway"\n')
                (project.dir / "V1__users.sql").write_text(USERS)
                self.ends(0, project.run(*LOCAL))
                for text, flags in ((INDEX + DROP, ["--pre-deploy"]), (corrected, [])):
                    (project.dir / "V2__change.sql").write_text(text)
                    self.ends(0, project.run("split", "migrations/V2__change.sql"))
                    self.ends(0, project.run(*LOCAL, *flags))
                    ((checksum,),) = project.sql("SELECT checksum FROM flyway_schema_history WHERE version = '2'")
                    self.assertEqual(checksum % 2**32, zlib.crc32(text.replace("\n", "").encode()))


class Corrections(HalfFinishedTest):
    def test_removing_a_pending_drop_finishes_the_migration(self):
        project = self.halfway(ADD + DROP)
        commit(project)
        project.sql("UPDATE users SET nick = 7")
        git(project, "switch", "--create", "keep")
        (project.root / SOURCE).write_text(ADD)
        self.ends(0, project.run("withdraw", "0002", "--corrected", *REASON))
        for _ in range(2):
            self.ends(0, project.run("split", SOURCE, "--bridge-renames"))
        self.ends(0, project.run("check", "--base", "main"), "(corrected)")
        self.ends(0, project.run(*LOCAL), "nothing to do")
        self.assertEqual(project.sql("SELECT nick, age FROM users WHERE id = 1"), [(7, "36")])
        for file in project.dir.iterdir():
            file.unlink()
        (project.dir / "0003_squash.sql").write_text("CREATE TABLE users (id int);\n")
        self.ends(0, project.run("history", "mark-applied", "0003", "--requires", "0002", *REASON))

    def test_it_can_then_be_reverted(self):
        down = "-- syzygy:down\nDROP INDEX users_visits;\n"
        project = self.halfway(INDEX + DROP + down)
        self.split(project, INDEX + down)
        self.ends(65, project.run("abandon", "0002"), "completely applied")
        self.ends(0, project.run(*LOCAL, "--revert-to", "0001"), "1 reverted")

    def test_accept_is_advised_where_abandon_would_refuse(self):
        project = self.halfway(ADD + UNUSED + "ALTER TABLE users DROP COLUMN fax;\n")
        commit(project)
        project.sql("UPDATE users SET nick = 7")
        self.split(project, ADD + UNUSED + "ALTER TABLE users DROP COLUMN name;\n")
        refused = self.ends(65, project.run(*LOCAL), "cannot be taken back", "remove from it what must not run")
        self.assertNotIn("syzygy abandon", refused.err)
        self.ends(65, project.run("history", "accept", "0002", *REASON), "would skip")
        self.split(project, ADD + "ALTER TABLE users ADD COLUMN bio text;\n")
        accept = self.suggestion(self.ends(65, project.run(*LOCAL)), "history accept")
        project.sql("ALTER TABLE users ADD COLUMN bio text, ALTER COLUMN fax SET NOT NULL")
        self.ends(0, project.shell(accept))
        self.ends(0, project.run(*LOCAL), "nothing to do")
        self.ends(0, project.run("drift"))
        git(project, "checkout", "--", "migrations")
        self.ends(0, project.run(*LOCAL), "nothing to do")
        self.assertEqual(project.sql("SELECT nick, fax FROM users WHERE id = 1"), [(7, "a")])

    def test_accept_does_not_complete_a_migration_whose_steps_file_is_missing(self):
        for change, answers in ((CONVERT, LATE), (ADD + DROP, [])):
            with self.subTest(change):
                project = self.halfway(change, *answers)
                (project.root / STEPS).unlink()
                (project.root / SOURCE).write_text(change.lower())
                self.ends(65, project.run("history", "accept", "0002", *REASON), "half finished")

    def test_a_finished_migration_is_accepted_with_any_number_of_steps(self):
        for text in (INDEX.lower() + DROP.lower(), DROP.lower(), INDEX.lower() + "CREATE INDEX more ON users (fax);\n" + DROP):
            with self.subTest(text):
                project = self.halfway(INDEX + DROP)
                self.ends(0, project.run(*LOCAL))
                before = self.schema(project)
                self.split(project, text)
                refused = self.ends(65, project.run(*LOCAL))
                self.ends(0, project.shell(self.suggestion(refused, "history accept")))
                self.ends(0, project.run(*LOCAL), "nothing to do")
                self.assertEqual({state for _, state in project.states()}, {"applied"})
                self.assertEqual(self.schema(project), before)

    def test_check_refuses_other_answers_for_merged_steps(self):
        project = self.started()
        self.split(project, "ALTER TABLE users ADD COLUMN nick int NOT NULL;\n", "--default", "nick=''")
        commit(project)
        git(project, "switch", "--create", "other")
        self.ends(0, project.run("split", SOURCE, "--default", "nick='none'"))
        self.ends(65, project.run("check", "--base", "main"), "other answers", f"git checkout main -- {STEPS}")


class LaterMigrations(HalfFinishedTest):
    def test_a_correction_after_abandon_follows_them_unless_the_order_may_matter(self):
        snapshot = "-- syzygy:ignore stale-copy because it is a snapshot\nCREATE TABLE archive AS SELECT * FROM users;\n"
        for corrected, code in ((RENAME.replace("full_name", "title"), 0), (snapshot, 65)):
            with self.subTest(corrected):
                project = self.halfway(RENAME, "--bridge-renames")
                (project.dir / "0003_nick.sql").write_text(ADD)
                commit(project)
                self.ends(0, project.run(*LOCAL, "--pre-deploy"), "applied 0003")
                self.ends(0, project.run("abandon", "0002"))
                (project.root / SOURCE).write_text(corrected)
                self.ends(0, project.run("withdraw", "0002", "--corrected", *REASON))
                self.ends(0, project.run("split", SOURCE, "--bridge-renames", *LATE))
                self.ends(code, project.run(*LOCAL), "--allow-out-of-order" if code else "applied 0002")

    def test_one_that_needs_the_last_step_is_shipped_with_the_printed_commands(self):
        project = self.started()
        self.split(project, RENAME, "--bridge-renames")
        (project.dir / "0003_index.sql").write_text("CREATE INDEX by_name ON users (full_name);\n")
        self.ends(0, project.run("split", "migrations/0003_index.sql"))
        refused = self.ends(65, project.run(*LOCAL, "--pre-deploy"), "in migrations/0003_index.sql and split it again")
        for command in re.findall(r"syzygy migrate [^;)]*", refused.err):
            self.ends(0, project.shell(command))
        self.ends(0, project.run(*LOCAL, "--pre-deploy"), "applied 0003")


class EarlierClients(HalfFinishedTest):
    def test_the_steps_continue_after_an_accept_by_a_client_that_knows_none(self):
        project = self.halfway(CONVERT, *LATE)
        whole = hashlib.sha256(CONVERT.encode()).hexdigest()
        project.sql(
            "INSERT INTO syzygy.audit (application, what, step, detail, who, reason, token, at)"
            f" SELECT application, 'accept', step, 'checksum ' || content || ' became {whole}', who, '', token, at"
            f" FROM syzygy.history WHERE step = '0002'; UPDATE syzygy.history SET content = '{whole}' WHERE step = '0002'"
        )
        self.ends(0, project.run(*LOCAL), "2 applied")
        self.ends(0, project.run(*LOCAL), "nothing to do")
        self.assertEqual(project.sql("SELECT age FROM users WHERE id = 1"), [(432,)])


class OtherSchemas(HalfFinishedTest):
    BASE = (
        USERS
        + "CREATE UNIQUE INDEX users_visits ON users (visits);\n"
        + "CREATE SCHEMA archive; CREATE TABLE archive.users (id int PRIMARY KEY, name text, age text, fax text NOT NULL, visits int);\n"
    )
    PATH = "SET search_path TO archive;\n"

    def state(self, project: Project) -> list[object]:
        archive = project.sql(
            "SELECT concat_ws(' ', column_name, is_nullable) FROM information_schema.columns WHERE table_schema = 'archive'"
            " UNION ALL SELECT indexname FROM pg_indexes WHERE schemaname = 'archive'"
            " UNION ALL SELECT conname FROM pg_constraint WHERE connamespace = 'archive'::regnamespace AND contype <> 'n'"
        )
        return [self.schema(project), sorted(archive)]

    def test_every_undo_stays_in_the_schema_of_its_step(self):
        project = self.started(base=self.BASE)
        before = self.state(project)
        for path in (self.PATH, "SET search_path TO archive, public;\n"):
            for change, answers in (
                (INDEX + DROP, []),
                ("ALTER TABLE users ADD CONSTRAINT users_visits UNIQUE (visits);\n" + DROP, ["--stage", "pre_deploy"]),
                ("ALTER TABLE users DROP COLUMN fax;\n", []),
                (RENAME, ["--bridge-renames"]),
            ):
                with self.subTest(path + change):
                    self.split(project, path + change, *answers)
                    self.ends(0, project.run(*LOCAL, "--pre-deploy"))
                    self.assertNotEqual(self.state(project), before)
                    self.ends(0, project.run("abandon", "0002"))
                    self.assertEqual(self.state(project), before)

    def test_an_undo_that_an_earlier_version_wrote_gets_its_schema_or_is_refused(self):
        project = self.started(base=self.BASE)
        before = self.state(project)
        self.split(project, self.PATH + INDEX + DROP)
        steps = project.root / STEPS
        self.assertIn("DROP INDEX IF EXISTS archive.users_visits;", steps.read_text())
        earlier = steps.read_text().replace("archive.users_visits", "users_visits")
        steps.write_text(earlier)
        self.ends(0, project.run(*LOCAL, "--pre-deploy"))
        steps.unlink()
        self.ends(65, project.run("abandon", "0002"), "without the schema of index users_visits")
        steps.write_text(earlier)
        self.ends(0, project.run("abandon", "0002"))
        self.assertEqual(self.state(project), before)


class KilledDuringAnIndex(HalfFinishedTest):
    def kill(self, project: Project, completes: bool, *flags: str) -> None:
        """The server then completes the statement, or ends it."""
        waiting = (
            "SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND query ~ '^[A-Z ]+INDEX CONC' AND state = 'active'"
        )
        with psycopg.connect(project.site.database) as writer:
            writer.execute("UPDATE users SET visits = visits")
            job = project.site.start(*project.site.migrate("eu-west", "--lease", "2s", *flags, quorum=1), name="job")
            ((session,),) = wait_until("the index waits", lambda: project.sql(waiting + " AND wait_event_type = 'Lock'"))
            job.popen.send_signal(signal.SIGSTOP)
            if not completes:
                project.sql(f"SELECT pg_terminate_backend({session})")
                wait_until("the statement ends", lambda: not project.sql(waiting))
        wait_until("the statement ends", lambda: not project.sql(waiting))
        job.stop(signal.SIGKILL)

    def indexes(self, project: Project) -> list[tuple[str, bool]]:
        return project.sql("SELECT indexrelid::regclass::text, indisvalid FROM pg_index WHERE indrelid = 'users'::regclass ORDER BY 1")

    def test_the_next_run_finishes_the_build_or_the_drop(self):
        built = [("users_pkey", True), ("users_visits", True)]
        for base, change, expected in ((USERS, INDEX, built), (USERS + INDEX, "DROP INDEX users_visits;\n", built[:1])):
            for completes in (True, False):
                with self.subTest(change=change, completes=completes):
                    project = self.started(coordinated=True, base=base)
                    self.split(project, change)
                    self.kill(project, completes)
                    self.ends(0, self.deploy(project))
                    self.assertEqual(self.indexes(project), expected)

    def test_abandon_removes_the_index_that_the_server_has_completed(self):
        project = self.started(coordinated=True)
        self.split(project, "ALTER TABLE users ALTER COLUMN fax DROP NOT NULL;\nCREATE UNIQUE INDEX once ON users (visits);\n", *LATE)
        self.ends(0, self.deploy(project, "--pre-deploy"))
        self.kill(project, True)
        self.ends(0, project.run("abandon", "0002", "--ignore-gate", *REASON))
        self.assertEqual(self.indexes(project), [("users_pkey", True)])

    def test_an_older_index_of_that_name_is_not_taken_for_the_steps_own(self):
        project = self.started()
        self.split(project, INDEX)
        project.sql("CREATE INDEX users_visits ON users (age)")
        for _ in range(2):
            self.ends(80, project.run(*LOCAL), "already exists")


if __name__ == "__main__":
    unittest.main()
