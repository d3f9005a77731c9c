"""The command line of the oracles in moves/ and patterns/."""

import argparse
from collections.abc import Callable, Iterator
from typing import Any

from .results import Violation
from .workspace import require_program


def run_cases(
    name: str, description: str, generate: Callable[[int, int], Any], violations: Callable[..., Iterator[tuple[Any, Violation]]]
) -> int:
    parser = argparse.ArgumentParser(prog=name, description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cases", type=int, default=1000, metavar="N", help="number of cases (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=1, metavar="S", help="determines all cases (default: %(default)s)")
    parser.add_argument("--replay", type=int, nargs="+", metavar="CASE", help="print the migration and statements of these cases")
    arguments = parser.parse_args()
    require_program(parser)
    cases = [generate(arguments.seed, number) for number in arguments.replay or range(arguments.cases)]
    violated = 0
    for case, violation in violations(cases, print) if arguments.replay else violations(cases):
        violated += 1
        print(f"case {case.number}: {violation.aspect}\n{violation.detail}\n", flush=True)
    print(f"{len(cases)} cases, {violated} violated. To see a case: --seed {arguments.seed} --replay CASE")
    return int(violated > 0)
