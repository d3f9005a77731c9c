"""What split does with a file that has a stage marker or its own trigger. split_oracle/control runs requests against the results."""

import re

from ..support.diagnostics import unwrapped
from ..support.steps import INDEX, SOURCE, STEPS, USERS, StepsTest

PRE, POST = "-- syzygy:stage pre_deploy\n", "-- syzygy:stage post_deploy\n"
EARLY, LATE = ("migrate", "--local", "--pre-deploy"), ("migrate", "--local", "--post-deploy")
RATE = "CREATE OR REPLACE FUNCTION rate() RETURNS int LANGUAGE sql AS 'SELECT 1';\n"
NEW_RATE = RATE.replace("SELECT 1", "SELECT 100")
COLUMN = "ALTER TABLE users ADD COLUMN handle text;\n"
FILL = "UPDATE users SET handle = lower(name);\n"
TRIGGER = """CREATE FUNCTION mark() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.handle := lower(NEW.name); RETURN NEW; END';
CREATE TRIGGER mark BEFORE INSERT OR UPDATE ON users FOR EACH ROW EXECUTE FUNCTION mark();
"""


class Markers(StepsTest):
    def test_additions_still_go_first_unless_they_need_what_waits(self):
        project = self.started(base=USERS + RATE)
        view = "CREATE MATERIALIZED VIEW rates AS SELECT rate();\nCREATE INDEX rates_rate ON rates (rate);\n"
        self.split(project, POST + "-- syzygy:ignore-file late-addition because it is a report\n" + NEW_RATE + COLUMN + INDEX + view)
        self.ends(0, project.run(*EARLY))
        self.assertEqual(
            project.sql("SELECT rate(), handle, 'users_visits'::regclass::text FROM users LIMIT 1"), [(1, None, "users_visits")]
        )
        self.ends(0, project.run(*LATE))
        self.assertEqual(project.sql("SELECT * FROM rates"), [(100,)])

    def test_the_drop_of_a_column_still_comes_last(self):
        project = self.started()
        self.split(project, PRE + "ALTER TABLE users DROP COLUMN age;\n" + INDEX)
        self.ends(0, project.run(*EARLY))
        self.assertEqual(project.sql("SELECT age FROM users WHERE id = 1"), [("36",)])

    def test_it_holds_in_a_file_with_its_own_transactions(self):
        project = self.started(base=USERS + RATE)
        self.split(project, f"{POST}BEGIN;\n{NEW_RATE}COMMIT;\n{INDEX}")
        self.ends(0, project.run(*EARLY))
        self.assertEqual(project.sql("SELECT rate()"), [(1,)])
        self.ends(0, project.run(*LATE))
        self.assertEqual(project.sql("SELECT rate(), 'users_visits'::regclass::text"), [(100, "users_visits")])

    def test_a_new_marker_moves_the_steps(self):
        project = self.started(base=USERS + RATE)
        self.split(project, NEW_RATE + INDEX)
        self.assertNotIn(POST, (project.root / STEPS).read_text())
        self.split(project, POST + NEW_RATE + INDEX)
        self.assertIn(POST + NEW_RATE, (project.root / STEPS).read_text())

    def test_split_prints_its_refusal_and_how_to_run_the_file_as_written(self):
        project = self.started()
        change = POST + "SAVEPOINT before_index;\n" + INDEX + "ALTER TABLE users ALTER visits SET DEFAULT 0;\n"
        (project.root / SOURCE).write_text(change)
        refused = self.ends(65, project.run("split"), "a savepoint cannot span migrations")
        self.assertNotIn("[create-index]", refused.out + refused.err)
        (comment,) = re.findall(r"-- syzygy:ignore-file .*", unwrapped(refused.out + refused.err))
        self.assertIn("runs as written", self.split(project, comment.replace("REASON", "it is small") + "\n" + change).err)
        self.ends(0, project.run("split"), "can ship")
        self.assertFalse((project.root / STEPS).exists())

    def test_migrate_runs_a_merged_index_swap_that_has_no_steps(self):
        project = self.started(base=USERS + INDEX)
        swap = "CREATE INDEX users_new ON users (visits, id);\nDROP INDEX users_visits;\nALTER INDEX users_new RENAME TO users_visits;\n"
        (project.root / SOURCE).write_text(PRE + swap)
        self.ends(65, project.run("check"), "syzygy split")
        self.ends(0, project.run(*EARLY), "applied 0002")


class OwnTriggers(StepsTest):
    def test_the_advice_for_the_lock_leaves_no_gap(self):
        project = self.started()
        (project.root / SOURCE).write_text(COLUMN + FILL + TRIGGER)
        refused = self.ends(65, project.run("split"), "move only the UPDATE to a later one")
        self.assertNotIn("syzygy explain", refused.out + refused.err)
        (project.root / SOURCE).write_text(COLUMN + TRIGGER)
        (project.dir / "0003_fill.sql").write_text(PRE + "-- syzygy:backfill\n" + FILL)
        self.ends(0, project.run("split"), "can ship")
        self.ends(0, project.run(*EARLY))
        self.assertEqual(project.sql("SELECT handle FROM users ORDER BY id"), [("ada",), ("grace",)])

    def test_a_required_column_is_filled_again_if_the_trigger_does_not_set_it(self):
        project = self.started()
        unrelated = TRIGGER.replace("NEW.handle := lower(NEW.name)", "NEW.visits := 0")
        change = COLUMN + FILL + unrelated + "ALTER TABLE users ALTER handle SET NOT NULL;\n"
        (project.root / SOURCE).write_text(change)
        self.ends(65, project.run("split", SOURCE), "[stale-fill]", "let the file's trigger set the column")
        self.ends(0, project.run("split", SOURCE, "--stage", "2=pre_deploy"))
        self.ends(0, project.run(*EARLY))
        project.sql("INSERT INTO users (id, name, fax) VALUES (3, 'Bo', 'c')")
        self.ends(0, project.run(*LATE))
        self.assertEqual(project.sql("SELECT handle FROM users WHERE id = 3"), [("bo",)])

    def test_an_answer_does_not_part_a_change_from_its_lock(self):
        project = self.started(base=USERS + "CREATE TABLE orders (id int PRIMARY KEY, user_id int);")
        recount = "LOCK TABLE orders IN SHARE MODE;\nUPDATE users SET visits = (SELECT count(*) FROM orders WHERE user_id = users.id);\n"
        (project.root / SOURCE).write_text(recount + "ALTER TABLE orders ADD COLUMN note text;\n")
        self.ends(65, project.run("split", SOURCE, "--stage", "2=post_deploy"), "in a different migration than")
        self.assertFalse((project.root / STEPS).exists())

    def test_a_lock_also_protects_a_statement_that_does_not_name_its_table(self):
        project = self.started(base=USERS + "CREATE TABLE orders (id int PRIMARY KEY); CREATE VIEW sold AS SELECT count(*) FROM orders;")
        recount = "LOCK TABLE orders IN SHARE MODE;\nUPDATE users SET visits = (TABLE sold);\n"
        (project.root / SOURCE).write_text(recount + "ALTER TABLE orders ADD COLUMN note text;\n")
        self.ends(65, project.run("split", SOURCE, "--stage", "2=post_deploy"), "in a different migration than")

    def test_a_trigger_never_fires_beside_the_one_that_replaces_it(self):
        counter = TRIGGER.replace("NEW.handle := lower(NEW.name)", "NEW.visits := NEW.visits + 1")
        for stage in ("pre_deploy", "post_deploy"):
            with self.subTest(stage):
                project = self.started(base=USERS + counter)
                (project.root / SOURCE).write_text(counter.replace("mark", "mark_v2") + INDEX + "DROP TRIGGER mark ON users;\n")
                self.ends(65, project.run("split"), "fires both", f"--stage {stage}")
                self.ends(0, project.run("split", "--stage", stage))
                for command in (EARLY, LATE):
                    self.ends(0, project.run(*command))
                    self.assertEqual(project.sql("UPDATE users SET visits = 0 WHERE id = 1 RETURNING visits"), [(1,)])

    def test_that_also_holds_if_the_old_trigger_uses_a_dropped_column(self):
        old = TRIGGER.replace("NEW.handle := lower(NEW.name)", "NEW.visits := NEW.visits + length(NEW.age)")
        project = self.started(base=USERS + old)
        new = old.replace("mark", "mark_v2").replace("NEW.age", "NEW.name")
        (project.root / SOURCE).write_text(new + "DROP TRIGGER mark ON users;\nALTER TABLE users DROP age;\n")
        self.ends(65, project.run("split"), "fires both", "--stage post_deploy")
        self.ends(0, project.run("split", "--stage", "post_deploy"))
        for command, visits in ((EARLY, 2), (LATE, 3)):
            self.ends(0, project.run(*command))
            self.assertEqual(project.sql("UPDATE users SET visits = 0 WHERE id = 1 RETURNING visits"), [(visits,)])
