"""python3 -m tests.package [UNITTEST_OPTION...]: runs the tests of the packages in dist/, as root. `./dev check package` builds those first.

These are all the test modules of this directory except the ones that CMakeLists.txt gives to ctest, so a new module cannot be forgotten.
"""

import re
import sys
import unittest
from pathlib import Path

HERE = Path(__file__).parent

run_by_ctest = set(re.findall(r"tests\.package\.test_\w+", (HERE / "CMakeLists.txt").read_text()))
modules = sorted({f"tests.package.{path.stem}" for path in HERE.glob("test_*.py")} - run_by_ctest)
unittest.main(module=None, argv=[sys.argv[0], *sys.argv[1:], *modules], verbosity=2)
