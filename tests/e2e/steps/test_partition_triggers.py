"""split and the applier agree on which triggers of a partition a backfill fires."""

from ..support.steps import SECOND_FORMAT, SOURCE, STEPS, StepsTest

BASE = """CREATE TABLE readings (id bigint PRIMARY KEY, edition int) PARTITION BY RANGE (id);
CREATE TABLE readings_rest PARTITION OF readings DEFAULT;
CREATE TABLE editions (id int PRIMARY KEY, latest int);
INSERT INTO readings SELECT generate_series(1, 100);
INSERT INTO editions VALUES (1, 7);
CREATE FUNCTION count_edition() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN UPDATE editions SET latest = latest + 1; RETURN NULL; END $$;
CREATE TRIGGER counted AFTER UPDATE ON {};
"""
EACH_ROW = "readings_rest FOR EACH ROW EXECUTE FUNCTION count_edition()"
FILL = "-- syzygy:stage post_deploy\nUPDATE readings SET edition = (SELECT latest FROM editions) WHERE edition IS NULL;\n"


class PartitionTriggers(StepsTest):
    settings = SECOND_FORMAT

    def test_a_trigger_that_cannot_fire_stops_no_batch(self):
        disabled = EACH_ROW.replace("_rest", "") + "; ALTER TABLE readings DISABLE TRIGGER counted"
        for trigger in (EACH_ROW.replace("ROW", "STATEMENT"), disabled):
            with self.subTest(trigger):
                project = self.started(base=BASE.format(trigger))
                self.split(project, FILL)
                self.assertIn("step 1 batches", (project.root / STEPS).read_text())
                self.ends(0, project.run("migrate", "--local", "--batch-rows", "10"))
                self.assertEqual(project.sql("SELECT DISTINCT edition FROM readings"), [(7,)])

    def test_check_and_migrate_both_refuse_batches_under_a_row_trigger(self):
        project = self.started(base=BASE.format(EACH_ROW))
        (project.root / SOURCE).write_text("-- syzygy:backfill\n" + FILL)
        self.ends(65, project.run("check"), "cannot run in batches", "it also uses editions")
        self.assertNotEqual(project.run("migrate", "--local").code, 0)
        self.assertEqual(project.sql("SELECT DISTINCT edition FROM readings"), [(None,)])
