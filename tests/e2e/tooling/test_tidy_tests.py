"""Which C++ test files cmake/tidy_tests.py gives to clang-tidy, and that their findings fail the check, in a miniature repository.

Run by ctest (e2e_tooling_tidy_tests) through in_venv.py.
"""

import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "cmake"))
import tidy_tests

# ./dev test does not install clang-tidy. This substitute fails if its last argument is a file that contains the word "finding".
CLANG_TIDY = """#!/bin/sh
for file; do :; done
! grep -sq finding -- "$file"
"""


class SelectionTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="syzygy-tidy-"))).resolve()
        sources = [self.root / name for name in ("tests/old.cpp", "tests/new.cpp", "src/product.cpp")]
        unity = self.root / "build/Unity/unity_0_cxx.cxx"
        for path in (*sources, unity):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.touch()
        unity.write_text("".join(f'#include "{source}"\n' for source in sources))
        unit = {"directory": str(self.root), "file": str(unity), "command": f"clang++-19 -DFLAG -o unity.o -c {unity}"}
        (self.root / "build/compile_commands.json").write_text(json.dumps([unit]))
        self.git("init")
        self.commit_list("tests/old.cpp")

    def git(self, *arguments):
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        subprocess.run(["git", "-C", self.root, *identity, *arguments], check=True, capture_output=True)

    def commit_list(self, *names):
        (self.root / tidy_tests.EXEMPT).write_text("\n".join(("# a comment", *names)))
        self.git("add", tidy_tests.EXEMPT)
        self.git("commit", "-m", "change the list")

    def commands(self):
        return [unit["command"] for unit in tidy_tests.units_to_check(self.root, self.root / "build")]

    def test_a_new_file_is_checked_with_the_flags_of_its_unity_file(self):
        self.assertEqual(self.commands(), [f"clang++-19 -DFLAG -o unity.o -c {self.root}/tests/new.cpp"])

    def test_a_finding_fails_the_check_unless_its_file_is_exempt(self):
        program = self.root / "clang-tidy"
        program.write_text(CLANG_TIDY)
        program.chmod(0o755)
        self.enterContext(mock.patch("tidy.TIDY", [str(program)]))
        for name, code in (("old.cpp", 0), ("new.cpp", 1), ("new.cpp", 1)):  # a failure is not recorded as a pass
            (self.root / "tests" / name).write_text("int finding;\n")
            self.assertEqual(tidy_tests.main(self.root, self.root / "build", self.root / "records"), code, name)

    def test_the_list_cannot_grow(self):
        self.commit_list("tests/old.cpp", "tests/new.cpp")
        self.assertRaisesRegex(SystemExit, "tests/new.cpp was added", self.commands)
        self.commit_list("tests/old.cpp")
        self.assertEqual(len(self.commands()), 1)

    def test_a_removed_line_cannot_return(self):
        self.commit_list()
        self.assertEqual(len(self.commands()), 2)
        self.commit_list("tests/old.cpp")
        self.assertRaisesRegex(SystemExit, "tests/old.cpp was added", self.commands)

    def test_a_moved_file_keeps_its_line(self):
        (self.root / "tests/old.cpp").write_text("int old;\n")
        self.git("add", "tests/old.cpp")
        self.git("commit", "-m", "add the file")
        self.git("mv", "tests/old.cpp", "tests/moved.cpp")
        self.commit_list("tests/moved.cpp")
        self.assertEqual(tidy_tests.read_exempt(self.root), {self.root / "tests/moved.cpp"})

    def test_a_deleted_file_must_leave_the_list(self):
        (self.root / "tests/old.cpp").unlink()
        self.assertRaisesRegex(SystemExit, "tests/old.cpp, which does not exist", self.commands)


if __name__ == "__main__":
    unittest.main()
