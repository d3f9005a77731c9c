"""Which base commit cmake/tidy_changes.py chooses, and which files it gives to clang-tidy, in a miniature repository."""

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
import tidy_changes

# ./dev test does not install clang-tidy. This substitute logs its last argument, and fails if that file contains the word "finding".
CLANG_TIDY = """#!/bin/sh
for file; do :; done
[ -f "$file" ] || exit 0
echo "$file" >>"$0.log"
! grep -q finding -- "$file"
"""
SOURCES = {
    "src/plan/plan.h": "",
    "src/plan/plan.cpp": '#include "plan/plan.h"\n',
    "src/rules/rules.cpp": '#include "plan/plan.h"\n',
    "tests/old.cpp": "",
    "tests/new.cpp": "",
    "tests/tidy_exempt.txt": "tests/old.cpp\n",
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
        self.first = self.commit()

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
    def test_on_the_default_branch_it_is_the_parent(self):
        second = self.commit()
        self.commit()
        self.assertEqual(tidy_changes.base_commit(self.root), second)

    def test_on_another_branch_it_is_the_merge_base(self):
        self.commit()
        self.git("checkout", "-b", "feature", self.first)
        for _ in range(2):
            self.append("src/plan/plan.cpp")
            self.commit()
        self.assertEqual(tidy_changes.base_commit(self.root), self.first)

    def test_a_shallow_clone_compares_with_head(self):
        head = self.commit()
        self.git("clone", "--depth", "1", self.root.as_uri(), self.scratch / "clone")
        self.assertEqual(tidy_changes.base_commit(self.scratch / "clone"), head)

    def test_it_can_be_named_and_must_then_exist(self):
        self.commit()
        self.commit()
        os.environ["SYZYGY_TIDY_BASE"] = self.first[:7]
        self.assertEqual(tidy_changes.base_commit(self.root), self.first)
        os.environ["SYZYGY_TIDY_BASE"] = "missing"
        self.assertRaisesRegex(SystemExit, "missing is not a commit", tidy_changes.base_commit, self.root)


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

    def test_nothing_is_read_outside_a_git_checkout(self):
        shutil.rmtree(self.root / ".git")
        self.assertEqual(self.read(), [])
        self.assertIn("not a git checkout", self.output.getvalue())
