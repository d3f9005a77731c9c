"""The suite runs a sample of a costly module, and `./dev check long` all of it. tests/e2e/CMakeLists.txt lists those modules."""

import os
from typing import TypeVar

LONG = bool(os.environ.get("SYZYGY_LONG"))

Test = TypeVar("Test")


def long_only(test: Test) -> Test | None:
    """Leaves a test method or class out of the sample. It is not skipped, because a skip reports that the machine lacks something."""
    return test if LONG else None
