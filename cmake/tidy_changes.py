"""Runs clang-tidy on the changed C++ files (see changes.py), for a limited time: ``tidy_changes.py BUILD RECORDS``.

No unit starts after SYZYGY_TIDY_MINUTES (10). The units that are left are listed and do not fail the check. Passes are recorded as in
tidy.py, so the next run continues with them.
"""

import os
import sys
import time
from pathlib import Path

import tidy
import tidy_tests
from changes import affected_units

DEFAULT_MINUTES = "10"


def main(root: Path, build: Path, records: Path) -> int:
    deadline = time.monotonic() + 60 * float(os.environ.get("SYZYGY_TIDY_MINUTES") or DEFAULT_MINUTES)
    units = affected_units(root, tidy.product_units(build) + tidy_tests.units_to_check(root, build))
    print(f"Units with a changed file: {len(units)}.", flush=True)
    return tidy.check_all(units, records, deadline)


if __name__ == "__main__":
    sys.exit(main(tidy.ROOT, Path(sys.argv[1]).resolve(), Path(sys.argv[2])))
