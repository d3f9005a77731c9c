"""A failure says which steps stay applied, and never that their migration was rolled back."""

import unittest

from ..support.processes import BOUND
from ..support.site import PARTIES
from ..support.steps import SECOND_FORMAT, SOURCE, StepsTest
from ..tenants.fleet import FleetTest

STEP_FAILED = 80
BASE = "CREATE TABLE users (id int PRIMARY KEY, visits int);\n"
COLUMN = "ALTER TABLE users ADD COLUMN email text;\n"
INDEX = "CREATE INDEX users_visits ON users (visits);\n"
# An index is a step of its own, and the comment on it follows in a transaction, which an event trigger can reject.
LAST = "COMMENT ON INDEX users_visits IS 'for the report';\n"
REJECT = """CREATE FUNCTION public.reject() RETURNS event_trigger LANGUAGE plpgsql AS
  $$ BEGIN IF current_schema() = '{schema}' THEN RAISE 'forbidden'; END IF; END $$;
CREATE EVENT TRIGGER reject ON ddl_command_start WHEN TAG IN ('{command}') EXECUTE FUNCTION public.reject()"""
WHOLE = "The migration was rolled back"


class FailedStep(StepsTest):
    settings = SECOND_FORMAT

    def failing(self, change, command):
        project = self.started(base=BASE)
        self.split(project, change)
        project.administer(REJECT.format(schema="public", command=command))
        return project

    def test_a_later_step_names_those_before_it(self):
        for change, stay in (
            (COLUMN + INDEX + LAST, "Steps 1 to 2 of migration 0002 stay"),
            (INDEX + LAST, "Step 1 of migration 0002 stays"),
        ):
            with self.subTest(stay):
                project = self.failing(change, "COMMENT")
                failed = self.ends(STEP_FAILED, project.run("migrate", "--local"), "Only this step was rolled back", f"{stay} applied.")
                self.assertNotIn(WHOLE, failed.err)
                self.assertEqual(project.sql("SELECT to_regclass('users_visits')::text"), [("users_visits",)])

    def test_the_first_step_leaves_nothing(self):
        failed = self.ends(STEP_FAILED, self.failing(COLUMN + INDEX, "ALTER TABLE").run("migrate", "--local"), WHOLE)
        self.assertNotRegex(failed.err, "stays? applied")

    def test_a_failed_validation_names_them_too(self):
        project = self.started(base=BASE + "INSERT INTO users VALUES (1, -1);\n")
        self.split(project, COLUMN + "ALTER TABLE users ADD CONSTRAINT counted CHECK (visits >= 0);\n", "--stage", "post_deploy")
        self.ends(STEP_FAILED, project.run("migrate", "--local"), "failed verification", "Step 1 of migration 0002 stays applied.")

    def test_a_failed_abandon_does_not_claim_success(self):
        project = self.failing(INDEX + LAST, "COMMENT', 'DROP INDEX")
        self.ends(STEP_FAILED, project.run("migrate", "--local"))
        failed = self.ends(STEP_FAILED, project.run("abandon", "0002"), "The attempt to revert 0002 was rolled back")
        self.assertNotIn(WHOLE, failed.err)

    def test_the_applier_the_waiting_regions_and_the_status_all_say_so(self):
        site = self.failing(COLUMN + INDEX + LAST, "COMMENT").site
        runs = [site.start(*site.migrate(party), name=party) for party in PARTIES]
        self.assertEqual([run.wait(BOUND) for run in runs], [STEP_FAILED] * len(PARTIES), site.said())
        for said in (*(run.output() for run in runs), site.status()):
            self.assertRegex(" ".join(said.split()), "Steps 1 to 2 of (migration 0002|the migration) stay applied")
            self.assertNotIn(WHOLE, said)


class FailedStepOfTenant(FleetTest):
    def test_a_tenant_names_the_steps_that_it_keeps(self):
        fleet = self.fleet("acme")
        fleet.release("v1", m0001_users=BASE)
        self.ends(0, fleet.run("v1", "migrate", "--pre-deploy"))
        fleet.release("v2", "v1", m0002_change=COLUMN + INDEX + LAST)
        fleet.configure("v2", steps_files=True, steps_format=2)
        self.ends(0, fleet.run("v2", "split", SOURCE))
        fleet.administer("acme", REJECT.format(schema="acme", command="COMMENT"))
        failed = self.ends(STEP_FAILED, fleet.run("v2", "migrate", "--pre-deploy"), "acme", "Steps 1 to 2 of migration 0002 stay applied.")
        self.assertNotIn(WHOLE, failed.err)


if __name__ == "__main__":
    unittest.main()
