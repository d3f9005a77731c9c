"""record_costs.py RESULTS COSTS: updates the file COSTS with the times in RESULTS, which `ctest --output-junit` wrote.

A test that did not pass in that run keeps its record. ./dev costs runs this.
"""

import sys
from pathlib import Path
from xml.etree import ElementTree

HEADER = "# The seconds that each test took in a parallel run, so that the long ones start first. Written by ./dev costs.\n"
SECONDS_MIN = 2  # the order of shorter tests does not matter


def read_costs(path: Path) -> dict[str, int]:
    records = (line.split(maxsplit=1) for line in path.read_text().splitlines() if not line.startswith("#"))
    return {name: int(seconds) for seconds, name in records}


def read_results(path: Path) -> dict[str, int]:
    cases = ElementTree.parse(path).iter("testcase")
    return {case.attrib["name"]: round(float(case.attrib["time"])) for case in cases if case.get("status") == "run"}


def main() -> int:
    if len(sys.argv) != 3:
        print(__doc__, file=sys.stderr)
        return 2
    results, file = map(Path, sys.argv[1:])
    if not results.is_file():
        print(f"error: {results} does not exist\nhint: run ./dev test --all, then rerun this command.", file=sys.stderr)
        return 1
    measured = read_results(results)
    costs = read_costs(file) | measured
    file.write_text(HEADER + "".join(f"{seconds:4} {name}\n" for name, seconds in sorted(costs.items()) if seconds >= SECONDS_MIN))
    print(f"updated {file} with the times of {len(measured)} tests")
    return 0


if __name__ == "__main__":
    sys.exit(main())
