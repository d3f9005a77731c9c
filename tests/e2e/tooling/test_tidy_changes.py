"""Which files count as changed, and what clang-tidy, the syntax check and the suite then run, in a miniature repository."""

import contextlib
import io
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "cmake"))
import changes
import gcc_changes
import tidy_changes
from unaffected_tests import SUBJECTS, unaffected_tests

# ./dev test does not install clang-tidy. This substitute logs its last argument, and fails if that file contains the word "finding".
CLANG_TIDY = """#!/bin/sh
for file; do :; done
[ -f "$file" ] || exit 0
echo "$file" >>"$0.log"
! grep -q finding -- "$file"
"""
SOURCES = {
    "src/plan/plan.h": '#include "plan/step.h"\n',
    "src/plan/step.h": "",
    "src/plan/plan.cpp": '#include "plan/plan.h"\n',
    "src/rules/rules.cpp": '#include "plan/plan.h"\n',
    "tests/old.cpp": "",
    "tests/new.cpp": "",
    "tests/tidy_exempt.txt": "tests/old.cpp\n",
    changes.NAMES_THE_RELEASE: 'released = "v1"\n',
    ".gitignore": "build\n",
}


class Repository(unittest.TestCase):
    def setUp(self):
        self.scratch = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="syzygy-tidy-"))).resolve()
        self.root = self.scratch / "repository"
        self.enterContext(mock.patch.dict("os.environ", SYZYGY_TIDY_BASE="", SYZYGY_TIDY_MINUTES=""))
        for name, text in SOURCES.items():
            self.append(name, text)
        self.git("init", "--initial-branch", "main")
        self.git("update-ref", "refs/tags/v1", self.commit())

    def append(self, name, text="int added;\n"):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        with open(self.root / name, "a") as file:
            file.write(text)

    def git(self, *arguments):
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        return subprocess.run(["git", "-C", self.root, *identity, *arguments], check=True, capture_output=True, text=True).stdout.strip()

    def commit(self):
        self.git("add", ".")
        self.git("commit", "--allow-empty", "-m", "a change")
        return self.git("rev-parse", "HEAD")


class BaseTest(Repository):
    def test_every_commit_since_the_release_counts(self):
        for name in ("src/plan/plan.cpp", "tests/new.cpp"):
            self.append(name)
            self.commit()
        self.assertEqual(changes.changed_files(self.root), {self.root / "src/plan/plan.cpp", self.root / "tests/new.cpp"})

    def test_it_can_be_named_and_must_then_exist(self):
        self.append("src/plan/plan.cpp")
        os.environ["SYZYGY_TIDY_BASE"] = self.commit()
        self.assertEqual(changes.changed_files(self.root), set())
        os.environ["SYZYGY_TIDY_BASE"] = "missing"
        self.assertRaisesRegex(SystemExit, "missing is not a commit", changes.changed_files, self.root)


class SubjectsTest(Repository):
    def setUp(self):
        super().setUp()
        self.append(SUBJECTS, 'plan = ["src/plan"]\nrules = ["src/rules/rules.cpp"]\n')

    def unaffected(self):
        return unaffected_tests(self.root, self.scratch / "records", self.scratch / "pending")

    def record_passes(self):
        shutil.copytree(self.scratch / "pending", self.scratch / "records", dirs_exist_ok=True)

    def test_only_what_has_run_is_recorded(self):
        self.append("src/plan/plan.cpp")
        self.git("commit", "--all", "--message", "plan")
        self.append("src/rules/rules.cpp")
        with mock.patch.dict("os.environ", SYZYGY_TIDY_BASE="HEAD"):
            self.assertEqual(self.unaffected(), ["plan"])
        self.append("src/rules/rules.cpp")  # during the run
        self.record_passes()
        self.assertEqual(self.unaffected(), [])

    def test_a_test_that_has_passed_runs_again_only_after_a_further_change(self):
        self.append("src/rules/rules.cpp")
        self.append("src/plan/plan.cpp")
        self.assertEqual(self.unaffected(), [])
        self.record_passes()
        self.assertEqual(self.unaffected(), ["plan", "rules"])
        self.append("src/rules/rules.cpp")
        self.assertEqual(self.unaffected(), ["plan"])
        self.append("src/plan/new.h")
        self.assertEqual(self.unaffected(), [])

    def test_a_test_runs_if_a_file_of_its_subject_is_edited_or_deleted(self):
        self.append("src/planner.cpp")
        self.assertEqual(self.unaffected(), ["plan", "rules"])
        self.append("src/rules/rules.cpp")
        self.assertEqual(self.unaffected(), ["plan"])
        (self.root / "src/plan/plan.h").unlink()
        self.assertEqual(self.unaffected(), [])

    def test_every_test_runs_in_a_clone_without_the_release(self):
        self.git("tag", "--delete", "v1")
        self.assertEqual(self.unaffected(), [])

    def test_a_subject_must_exist(self):
        shutil.rmtree(self.root / "src/plan")
        self.assertRaisesRegex(SystemExit, "lists src/plan, which does not exist", self.unaffected)


class SelectionTest(Repository):
    def setUp(self):
        super().setUp()
        units = []
        for folder in ("src/plan", "src/rules", "tests"):
            unity = f"build/{folder}/Unity/unity.cxx"
            self.append(unity, "".join(f'#include "{source}"\n' for source in sorted((self.root / folder).glob("*.cpp"))))
            file = str(self.root / unity)
            units.append({"directory": str(self.root), "file": file, "command": f"clang++-19 -Isrc -o unity.o -c {file}"})
        self.append("build/compile_commands.json", json.dumps(units))
        self.append("build/tidy", CLANG_TIDY)
        (self.root / "build/tidy").chmod(0o755)
        self.enterContext(mock.patch("tidy.TIDY", [str(self.root / "build/tidy")]))
        self.output = self.enterContext(contextlib.redirect_stdout(io.StringIO()))

    def read(self, status=0):
        """Runs the check, and returns the files that clang-tidy was given."""
        log = self.root / "build/tidy.log"
        log.write_text("")
        self.assertEqual(tidy_changes.main(self.root, self.root / "build", self.scratch / "records"), status)
        return sorted(os.path.relpath(line, self.root) for line in log.read_text().splitlines())

    def test_only_changed_files_are_read_and_a_pass_is_remembered(self):
        self.assertEqual(self.read(), [])
        self.append("src/rules/rules.cpp")
        self.append("tests/old.cpp")
        self.commit()
        self.append("tests/new.cpp")
        self.assertEqual(self.read(), ["build/src/rules/Unity/unity.cxx", "tests/new.cpp"])
        self.assertEqual(self.read(), [])

    def test_a_header_is_read_through_one_file_that_includes_it(self):
        self.append("src/plan/plan.h")
        self.assertEqual(self.read(), ["build/src/plan/Unity/unity.cxx"])
        self.append("src/rules/rules.cpp")
        self.assertEqual(self.read(), ["build/src/rules/Unity/unity.cxx"])

    def test_a_header_that_only_headers_include_is_read_too(self):
        self.append("src/plan/step.h")
        self.assertEqual(self.read(), ["build/src/plan/Unity/unity.cxx"])

    def test_a_folder_is_read_with_its_own_settings(self):
        self.append("src/rules/rules.cpp")
        self.assertEqual(self.read(), ["build/src/rules/Unity/unity.cxx"])
        self.append("src/rules/.clang-tidy", "Checks: stricter\n")
        with mock.patch("subprocess.run", wraps=subprocess.run) as run:
            self.assertEqual(self.read(), ["build/src/rules/Unity/unity.cxx"])
        self.assertIn(f"--config-file={self.root}/src/rules/.clang-tidy", [word for call in run.call_args_list for word in call.args[0]])

    def test_a_finding_fails_the_check(self):
        self.append("tests/new.cpp", "int finding;\n")
        self.assertEqual(self.read(status=1), ["tests/new.cpp"])

    def test_what_the_time_limit_leaves_is_listed(self):
        self.append("tests/new.cpp")
        os.environ["SYZYGY_TIDY_MINUTES"] = "0"
        self.assertEqual(self.read(), [])
        self.assertRegex(self.output.getvalue(), "not read within the time limit .*/tests/new.cpp")

    def test_everything_is_read_outside_a_git_checkout(self):
        shutil.rmtree(self.root / ".git")
        self.assertEqual(self.read(), ["build/src/plan/Unity/unity.cxx", "build/src/rules/Unity/unity.cxx", "tests/new.cpp"])

    def test_the_syntax_check_finds_a_collision_also_in_exempt_files_and_remembers_no_failure(self):
        arguments = self.root, self.root / "build", self.scratch / "records"
        self.append("tests/new.cpp")
        self.assertEqual(gcc_changes.main(*arguments), 0)
        self.append("tests/old.cpp")
        self.assertEqual([gcc_changes.main(*arguments), gcc_changes.main(*arguments)], [1, 1])
        self.assertIn("redefinition of 'added'", self.output.getvalue())

    def test_the_syntax_check_reads_a_source_outside_the_unity_files(self):
        self.append("src/alone.cpp", "not C++\n")
        file = str(self.root / "src/alone.cpp")
        unit = {"directory": str(self.root), "file": file, "command": f"clang++-19 -o alone.o -c {file}"}
        (self.root / "build/compile_commands.json").write_text(json.dumps([unit]))
        self.assertEqual(gcc_changes.main(self.root, self.root / "build", self.scratch / "records"), 1)
