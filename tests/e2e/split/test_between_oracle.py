"""No accepted steps have a gap, on a fixed set of generated replacements. See split_oracle/between/."""

import unittest
from contextlib import closing

from tests.corpus.gaps import watching_for_gaps

from ..split_oracle.between.author import Case, Probe, script
from ..split_oracle.between.probes import RESULTS, install_probes, probe_ends
from ..split_oracle.between.results import Shipment, missed_limits
from ..split_oracle.between.trial import run_trials
from ..support.commits import observing_commits
from ..support.postgres import Postgres
from ..support.project import ProjectTest
from ..support.size import LONG

SEED = 1
# 0.8.0 left a gap in each of these: between two CHECKs, keys, foreign keys, NOT NULL and a CHECK, policies, and the keys of tenants.
FORMER_GAPS = [9, 12, 24, 30, 32, 35, 37, 43, 45, 48, 49, 51]
REPLAY = f"To see a case: python -m tests.e2e.split_oracle.between --seed {SEED} --replay CASE"

BASE = [
    "CREATE TABLE items (id integer PRIMARY KEY, qty integer CONSTRAINT positive CHECK (qty > 0), writes integer DEFAULT 0)",
    "CREATE FUNCTION count_write() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.writes := NEW.writes + 1; RETURN NEW; END'",
    "CREATE TRIGGER old_counter BEFORE INSERT ON items FOR EACH ROW EXECUTE FUNCTION count_write()",
]
CHECK = ["ALTER TABLE items DROP CONSTRAINT positive", "ALTER TABLE items ADD CONSTRAINT plausible CHECK (qty BETWEEN 1 AND 99)"]
TRIGGER = ["CREATE TRIGGER new_counter BEFORE INSERT OR UPDATE ON items FOR EACH ROW EXECUTE FUNCTION count_write()"]
TRIGGER += ["DROP TRIGGER old_counter ON items"]
PROBES = [
    Probe("check", [["INSERT INTO items VALUES (1, 0)"]]),
    Probe("trigger", [["INSERT INTO items VALUES (1, 1)", "SELECT writes FROM items"]]),
]


class BetweenOracleTest(unittest.TestCase):
    def test_no_accepted_steps_have_a_gap(self):
        trials = list(run_trials(SEED, range(300) if LONG else FORMER_GAPS))
        results = [trial.result for trial in trials]
        self.assertEqual(list(missed_limits(results)), [], "\n".join([*(trial.faults for trial in trials if trial.faults), REPLAY]))
        self.assertIn(Shipment.STEPS, [result.shipment for result in results])


class PlantedGapsTest(ProjectTest):
    """Each file stands for a step. The probes must notice a gap, and so must the corpus, which reads the catalogue."""

    def gaps_of(self, *steps):
        case = Case(BASE, [statement for step in steps for statement in step], "", PROBES)
        project = self.project(True, m0001_base=script(BASE))
        with closing(Postgres()) as server, server.connect("postgres") as client:
            install_probes(server)
            ends = probe_ends(client, case)
            self.ends(0, project.run("migrate", "--local"))
            self.ends(0, project.run("migrate", "--local", DATABASE_URL=server.url))
            for number, step in enumerate(steps, 2):
                (project.dir / f"000{number}_step.sql").write_text(script(step))
            with observing_commits(server.url, RESULTS) as states:
                self.ends(0, project.run("migrate", "--local", DATABASE_URL=server.url))
        with watching_for_gaps(project.env["DATABASE_URL"]) as in_catalogue:
            self.ends(0, project.run("migrate", "--local"))
        return [(gap.probe.kind, gap.found, gap.steps) for gap in ends.gaps(states)], [str(gap) for gap in in_catalogue]

    def test_both_notice_a_missing_check_and_a_doubled_trigger(self):
        probed, in_catalogue = self.gaps_of(CHECK[:1], [CHECK[1], TRIGGER[0]], TRIGGER[1:])
        self.assertEqual(probed, [("check", "accepted", [1]), ("trigger", "(2)", [2])])
        expected = [
            "public.items: positive and its successor plausible are both missing after steps [1]",
            "public.items: old_counter and its successor new_counter both fire after steps [2]",
        ]
        self.assertEqual(in_catalogue, expected)

    def test_neither_objects_to_a_removal_with_or_after_its_successor(self):
        self.assertEqual(self.gaps_of(CHECK[1:], CHECK[:1], TRIGGER), ([], []))


if __name__ == "__main__":
    unittest.main()
