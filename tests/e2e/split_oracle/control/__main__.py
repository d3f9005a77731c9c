"""Test that split spoils no release that is safe as written, on generated releases. Exits 1 for a violation.

  python -m tests.e2e.split_oracle.control --cases 1000 --seed 7
  python -m tests.e2e.split_oracle.control --seed 7 --replay 123

SYZYGY names the program. TMPDIR=/dev/shm is faster.
"""

import sys

from ..command_line import run_cases
from .cases import generate_case
from .trial import violations

if __name__ == "__main__":
    sys.exit(run_cases("control", __doc__, generate_case, violations))
