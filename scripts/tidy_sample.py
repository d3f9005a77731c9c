"""The sample of ./dev check tidy or analyzer: ``tidy_sample.py CHECK BUILD RECORDS``. Reads a few units, which SYZYGY_SEED chooses."""

import os
import random
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "cmake"))

import analyzer
import tidy
import tidy_tests


def main(check: str, build: Path, records: Path) -> int:
    chance = random.Random(int(os.environ["SYZYGY_SEED"]))
    units = chance.sample(tidy.product_units(build), 2)
    if check == "analyzer":
        return 0 if all(map(analyzer.passes, units)) else 1
    return tidy.check_all([*units, chance.choice(tidy_tests.units_to_check(tidy.ROOT, build))], records)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], Path(sys.argv[2]).resolve(), Path(sys.argv[3])))
