"""The check that compares two programs notices each kind of difference. A script around the real program plays the other release."""

import os
import sys
import unittest
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from unittest import mock

from ...answers import recording
from ...answers.__main__ import Comparison
from ...answers.differences import OTHER_PLAN
from ...answers.recording import Recorder
from ...answers.subjects import golden_subjects
from ..support.processes import ScratchDirectory

WRAPPER = """#!{python}
import pathlib, subprocess, sys
done = subprocess.run([{syzygy!r}, *sys.argv[1:]], stdout=subprocess.PIPE, text=True)
out, code = done.stdout, done.returncode
if sys.argv[1] == {command!r}:
    {change}
if sys.argv[1] == "--version":
    out += "commit other"
print(out)
sys.exit(code)
"""


class AnswersTest(unittest.TestCase):
    def setUp(self):
        self.scratch = Path(self.enterContext(closing(ScratchDirectory("answers"))).path)
        self.enterContext(mock.patch.object(recording, "CACHE", self.scratch / "cache/corpus"))
        self.subject = next(
            subject for subject in golden_subjects(self.scratch / "repository") if subject.name.endswith("/create_index.sql")
        )
        self.released = Recorder(Path(os.environ["SYZYGY"]).absolute())

    def other(self, command, change):
        program = self.scratch / "other"
        program.write_text(WRAPPER.format(python=sys.executable, syzygy=str(self.released.program), command=command, change=change))
        program.chmod(0o755)
        return program

    def kinds_between(self, released, new):
        comparison = Comparison()
        comparison.add(self.subject, released, new)
        return {difference.kind for _, difference in comparison.found}

    def kinds_after(self, command, change):
        return self.kinds_between(self.released, Recorder(self.other(command, change)))

    def test_equal_programs_do_not_differ(self):
        self.assertEqual(self.kinds_after("check", "pass"), set())

    def test_another_stage_is_another_plan(self):
        self.assertEqual(self.kinds_after("plan", "out = out.replace('pre_deploy', 'post_deploy')"), {OTHER_PLAN})

    def test_it_names_the_exit_code_and_the_rules(self):
        kinds = self.kinds_after("check", "out, code = out.replace('\"create-index\"', '\"planted\"'), 0")
        self.assertIn("check: exits 0 instead of 65", kinds)
        self.assertIn("check: problems: fewer of create-index", kinds)
        self.assertIn("check: problems: more of planted", kinds)

    def test_it_notices_other_steps(self):
        change = "[path.write_text(path.read_text() + '\\n') for path in pathlib.Path().rglob('*.steps')]"
        self.assertEqual(self.kinds_after("split", change), {"split: other steps"})

    def test_two_programs_behind_the_same_launcher_differ(self):
        recorders = []
        for name, program in (("released", self.released.program), ("new", self.other("check", "code = 0"))):
            launcher = self.scratch / f"{name}-launcher"
            launcher.write_text('#!/bin/sh\nexec "$0.program" "$@"\n')
            launcher.chmod(0o755)
            launcher.with_suffix(".program").symlink_to(program)
            recorders.append(Recorder(launcher))
        self.assertIn("check: exits 0 instead of 65", self.kinds_between(*recorders))

    def test_a_recorded_answer_needs_no_files(self):
        first = self.released.record(self.subject)
        self.assertEqual(self.released.record(replace(self.subject, prepare=self.fail)), first)


if __name__ == "__main__":
    unittest.main()
