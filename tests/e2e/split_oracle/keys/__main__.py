"""Test the keys between the stages against the final ones, on generated changes. Exits 1 for a violation.

  python -m tests.e2e.split_oracle.keys --cases 1000 --seed 7
  python -m tests.e2e.split_oracle.keys --seed 7 --replay 123

SYZYGY names the program. TMPDIR=/dev/shm is faster.
"""

import sys

from ..command_line import run_cases
from .cases import generate_case
from .trial import violations

if __name__ == "__main__":
    sys.exit(run_cases("keys", __doc__, generate_case, violations))
