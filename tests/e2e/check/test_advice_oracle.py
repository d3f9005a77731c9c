"""The advice of `check` and `split` works as printed, for a part of the migrations that ./dev check advice tries. See advice_oracle/."""

import os
import unittest
from contextlib import closing
from pathlib import Path
from unittest import mock

from ..advice_oracle.batch import follow_advice
from ..advice_oracle.shapes import tool_shapes
from ..advice_oracle.subjects import rule_examples
from ..support.processes import ScratchDirectory
from ..support.size import LONG, long_only

SEED = int(os.environ.get("SYZYGY_SEED", "1"))
SUBJECTS = {subject.name: subject for subject in (*rule_examples(), *tool_shapes())}
APPLIED = ("prisma/renamed-field", "drizzle/unique-and-drop", "knex/update-and-unique", "alembic/filled-column")
ONE_IN = 8 if LONG else 16  # of the others, whose releases are not applied
UNWRAP = r"sed -zE 's/\n {4}([^ |])/ \1/g; s/([a-z]{4}:)\n {6}/\1 /g'"  # one line for each fix
REPLAY = "To see the messages: python -m tests.e2e.advice_oracle NAME --trace"


class AdviceTest(unittest.TestCase):
    def test_advice_ends_in_a_release_that_keeps_the_contract_or_names_its_harm(self):
        faults, counts = follow_advice(SUBJECTS[name] for name in APPLIED)
        self.assertEqual(faults, [], REPLAY)
        self.assertGreaterEqual(counts["keep the contract"], len(APPLIED))
        self.assertGreater(counts["do the harm that was waived"], 0)
        self.assertEqual(counts["keep the contract"] + counts["do the harm that was waived"], counts["releases"])

    def test_advice_makes_progress(self):
        self.assertGreater(len(SUBJECTS), 200)
        faults, counts = follow_advice(list(SUBJECTS.values())[SEED % ONE_IN :: ONE_IN], applies=False)
        self.assertEqual(faults, [], REPLAY)
        self.assertGreater(counts["followed"], counts["migrations"])

    def test_a_marker_announces_the_question_that_it_does_not_answer(self):
        said = []
        faults, _ = follow_advice([SUBJECTS["unverified-swap/1"]], False, said.append)
        self.assertEqual(faults, [], REPLAY)
        self.assertIn("check then asks: Can the application recover", "\n".join(said))


class FaultyAdviceTest(unittest.TestCase):
    """The oracle can fail."""

    def faults(self, name, edit, applies=False):
        """`edit` is a sed command that changes what the program prints."""
        wrapper = Path(self.enterContext(closing(ScratchDirectory("advice-test"))).path, "syzygy")
        run = f'said=$("{os.environ["SYZYGY"]}" "$@" 2>&1)\ncode=$?\n'
        wrapper.write_text(f"#!/bin/sh\n{run}printf '%s\\n' \"$said\" | {UNWRAP} | sed -E '{edit}'\nexit $code\n")
        wrapper.chmod(0o755)
        with mock.patch.dict(os.environ, SYZYGY=str(wrapper)):
            return "\n".join(follow_advice([SUBJECTS[name]], applies)[0])

    def test_a_flag_that_does_not_help(self):
        self.assertIn("no progress", self.faults("rename-column/1", "s/--bridge-renames/--allow-triggers/"))

    def test_a_marker_that_is_refused_afterwards(self):
        edit = "s/: -- syzygy:stage post_deploy/: -- syzygy:stage pre_deploy/"
        self.assertIn("was not announced", self.faults("drizzle/unique-and-drop", edit))

    @long_only
    def test_a_command_that_forgets_an_earlier_answer(self):
        edit = "s/ --stage [0-9]+=[a-z_]+( --stage)/\\1/"
        self.assertIn("leads back to a question that was answered", self.faults("alembic/two-types", edit))

    def test_a_placeholder_in_the_last_fix(self):
        edit = "s/(or: .*: -- syzygy:stage) post_deploy/\\1 STAGE/"
        self.assertIn("cannot be applied as printed", self.faults("unbatched-update/1", edit))

    @long_only
    def test_a_waiver_that_does_not_name_its_harm(self):
        self.assertIn("old code: fails", self.faults("rename-table/1", "s/(old|new|running) code|one release/something/g", applies=True))

    @long_only
    def test_a_fix_that_does_not_declare_its_loss(self):
        faults = self.faults("alembic/filled-column", "s/; login then misses later changes/ in old code and new code/", applies=True)
        self.assertRegex(faults, "login=once: a write is lost")


if __name__ == "__main__":
    unittest.main()
