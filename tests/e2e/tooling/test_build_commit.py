"""cmake/commit.cmake, in a miniature project whose program prints the commit."""

import os
import shutil
import subprocess
import unittest
from contextlib import closing
from pathlib import Path

from ..support.manual import GIT_SETTINGS, ROOT
from ..support.processes import BOUND, ScratchDirectory

PROJECT = """
cmake_minimum_required(VERSION 3.25)
project(miniature LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 17)
include_directories(${PROJECT_SOURCE_DIR})
function(syzygy_library name)
  add_library(${name} STATIC ${ARGN})
endfunction()
include(commit.cmake)
add_executable(program main.cpp)
target_link_libraries(program syzygy_commit)
"""
MAIN = """
#include <cstdio>
#include "base/commit.h"
int main() { std::fputs(syzygy::source_commit().data(), stdout); }
"""


class BuildCommit(unittest.TestCase):
    def setUp(self):
        self.outside = Path(self.enterContext(closing(ScratchDirectory("commit"))).path)
        self.sources = self.outside / "sources"
        (self.sources / "base").mkdir(parents=True)
        shutil.copy(ROOT / "cmake/commit.cmake", self.sources)
        shutil.copy(ROOT / "src/shared/base/commit.h", self.sources / "base")
        (self.sources / "CMakeLists.txt").write_text(PROJECT)
        (self.sources / "main.cpp").write_text(MAIN)

    def output(self, *command, **variables):
        env = {**os.environ, **GIT_SETTINGS, "CXX": "clang++-19", "SYZYGY_COMMIT": "", **variables}
        done = subprocess.run(command, cwd=self.sources, env=env, capture_output=True, text=True, timeout=3 * BOUND)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout.strip()

    def commit(self):
        self.output("git", "commit", "--allow-empty", "--message", "change")
        return self.output("git", "rev-parse", "--short=12", "HEAD")

    def configure(self, **variables):
        self.output("cmake", "-G", "Ninja", "-B", "build", **variables)

    def build(self):
        """The number of compiled files, and what the program prints."""
        return self.output("ninja", "-C", "build", "program").count("Building CXX"), self.output("build/program")

    def test_a_new_commit_recompiles_one_file(self):
        self.output("git", "init")
        first = self.commit()
        self.configure()
        self.assertEqual(self.build(), (2, first))
        self.assertEqual(self.build(), (0, first))
        second = self.commit()
        self.assertEqual(self.build(), (1, second))

    def test_an_archive_has_only_the_commit_that_it_is_given(self):
        self.output("git", "init", self.outside)
        self.commit()
        self.configure()
        self.assertEqual(self.build(), (2, ""))
        self.configure(SYZYGY_COMMIT="0123456789ab")
        self.assertEqual(self.build(), (1, "0123456789ab"))


if __name__ == "__main__":
    unittest.main()
