"""Follow the advice of check and split for each lint rule's examples, and for what migration tools generate. Exits 1 for a fault.

  python -m tests.e2e.advice_oracle
  python -m tests.e2e.advice_oracle prisma/renamed-field --trace

SYZYGY names the program.
"""

import argparse
import re
import sys

from ..split_oracle.workspace import require_program
from .batch import follow_advice
from .shapes import tool_shapes
from .subjects import rule_examples


def main() -> int:
    parser = argparse.ArgumentParser(prog="advice_oracle", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("pattern", nargs="?", default="", help="only the migrations whose names begin with this regular expression")
    parser.add_argument("--no-apply", action="store_true", help="do not apply the releases")
    parser.add_argument("--trace", action="store_true", help="print the messages and statements")
    arguments = parser.parse_args()
    require_program(parser)
    subjects = [subject for subject in (*rule_examples(), *tool_shapes()) if re.match(arguments.pattern, subject.name)]
    if not subjects:
        parser.error(f"no migration's name begins with {arguments.pattern}")
    faults, counts = follow_advice(subjects, not arguments.no_apply, print if arguments.trace else lambda line: None)
    print(*(f"FAULT {fault}" for fault in faults), ", ".join(f"{what}: {count}" for what, count in counts.items()), sep="\n")
    return int(bool(faults))


if __name__ == "__main__":
    sys.exit(main())
