"""Installs the npm package and the pure wheel of dist/ outside the checkout, and compares them with the native program that $SYZYGY names.

SYZYGY_CORPUS_CLONES=DIR    read the clones DIR/OWNER/NAME instead of downloading
SYZYGY_SEED=N               chooses the generated cases, and the projects of --projects
"""

import argparse
import json
import os
import random
import subprocess
import sys
import tempfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from functools import partial
from pathlib import Path

from ..corpus import projects
from . import packages, scenarios
from .scenario import Result, Scenario, differences, play
from .times import print_times

PARTS = ("scenarios", "tests", "django", "times")
DJANGO_TESTS = [f"tests.e2e.django.{name}" for name in ("test_online", "test_online_history", "test_online_recipes", "test_lint")]
RECORDED_MAX = 60  # the first scenarios, which macOS and Windows repeat


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.wasm", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS, help="run only these parts")
    parser.add_argument("--cases", type=int, default=300, metavar="N", help="generated cases [300]")
    parser.add_argument("--projects", type=int, metavar="N", help="only N projects of the corpus [all]")
    parser.add_argument("--jobs", type=int, default=1, metavar="N", help="scenarios at a time [1]")
    parser.add_argument("--record", type=Path, metavar="FILE", help="save some of the native results for tests.wasm.laptop")
    if not os.access(os.environ.get("SYZYGY", ""), os.X_OK):
        parser.error("SYZYGY does not name a program; set it to the path of the native syzygy")
    return parser.parse_args()


def compare_scenarios(arguments: argparse.Namespace, native: str, programs: dict[str, str]) -> bool:
    seed = int(os.environ.get("SYZYGY_SEED", "1"))
    clones = Path(os.environ["SYZYGY_CORPUS_CLONES"]) if os.environ.get("SYZYGY_CORPUS_CLONES") else None
    corpus = projects.load()
    if arguments.projects is not None:
        corpus = random.Random(seed).sample(corpus, min(arguments.projects, len(corpus)))
    makers: list[Callable[[], Scenario]] = [
        *(lambda one=one: one for one in scenarios.written_by_hand()),
        *(partial(scenarios.generated, seed, number) for number in range(arguments.cases)),
        *(partial(scenarios.public, project, clones) for project in corpus),
    ]

    def compare(make: Callable[[], Scenario]) -> tuple[Scenario, list[Result], list[str]]:
        scenario = make()
        expected = play(scenario, native)
        found = [one for name, program in programs.items() for one in differences(scenario, name, expected, play(scenario, program))]
        return scenario, expected, found

    recorded, differing, commands, files = [], 0, 0, 0
    with ThreadPoolExecutor(arguments.jobs) as pool:
        for scenario, expected, found in pool.map(compare, makers):
            for difference in found:
                print(difference, flush=True)
            differing += bool(found)
            commands += len(expected)
            files += sum(len(result.written) for result in expected)
            if len(recorded) < RECORDED_MAX:
                recorded.append({"scenario": asdict(scenario), "results": [asdict(result) for result in expected]})
    if arguments.record:
        arguments.record.write_text(json.dumps(recorded))
    print(f"{differing} of {len(makers)} scenarios differ; they ran {commands} commands, which wrote {files} files", flush=True)
    return not differing


def unittest_passes(modules: list[str], **variables: str) -> bool:
    return subprocess.run([sys.executable, "-B", "-m", "unittest", *modules], env={**os.environ, **variables}).returncode == 0


def main() -> int:
    arguments = parse_arguments()
    native = os.path.abspath(os.environ["SYZYGY"])
    os.environ["PATH"] += os.pathsep + os.path.dirname(sys.executable)  # Node, on a system that has none
    with tempfile.TemporaryDirectory(prefix="syzygy-wasm-") as scratch:
        directory = Path(scratch, "installed packages")
        programs = packages.install(directory)
        parts = {
            "scenarios": lambda: compare_scenarios(arguments, native, programs),
            "tests": lambda: unittest_passes(["tests.wasm.test_installed"], SYZYGY=native, SYZYGY_INSTALLED=str(directory)),
            "django": lambda: unittest_passes(DJANGO_TESTS, SYZYGY=programs["wheel"]),
            "times": lambda: print_times({"native": native, **programs}),
        }
        failed = [name for name in arguments.only if not parts[name]()]
    if failed:
        print(f"failed: {', '.join(failed)}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
