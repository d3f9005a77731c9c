"""Runs released clients and daemons beside the new ones, on each shared store.

    python -m tests.e2e.upgrade DIRECTORY...

Each directory holds the `syzygy` and `syzygyd` of one released commit, and is named after it. $SYZYGY and $SYZYGYD name the new programs.
`./dev check upgrade` builds them all.
"""

import argparse
import sys
import unittest
from pathlib import Path

from .fleet import RECORD_FORMATS, STORES, Released
from .rolling import cases


def released(directory: str) -> Released:
    path = Path(directory).resolve()
    if path.name not in RECORD_FORMATS:
        raise argparse.ArgumentTypeError(f"{path.name} is not a released commit; use one of {', '.join(RECORD_FORMATS)}")
    return Released(path)


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.e2e.upgrade", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("releases", nargs="+", type=released, metavar="DIRECTORY")
    parser.add_argument("--store", choices=STORES, action="append", help="only this store")
    arguments = parser.parse_args()
    suite = unittest.TestSuite(case for old in arguments.releases for store in arguments.store or STORES for case in cases(old, store))
    return 0 if unittest.TextTestRunner(verbosity=2).run(suite).wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
