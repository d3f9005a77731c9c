"""python -m tests.frameworks [FRAMEWORK...]: SYZYGY and SYZYGYD name the programs.

Exits 1 if a change fails other than by a known limit, if no control fails, or if a planted fault goes unnoticed.
"""

import argparse
import multiprocessing
import os
import sys
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor

from . import planted, report, results
from .changes import CHANGES
from .jobs import Job
from .projects import PROJECTS


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.frameworks", description="Ship schema changes with real frameworks.")
    parser.add_argument(
        "frameworks",
        nargs="*",
        default=list(PROJECTS),
        metavar="FRAMEWORK",
        help=f"{', '.join(PROJECTS)} [all]",
    )
    parser.add_argument("--changes", nargs="+", choices=[one.name for one in CHANGES], metavar="CHANGE", help="%(choices)s")
    parser.add_argument(
        "--only", choices=results.MODES, help="run only with Syzygy, with the framework's own command, or with planted faults"
    )
    parser.add_argument("--jobs", type=int, default=1, help="how many applications run at once")
    parser.add_argument("--seed", type=int, default=1, help="chooses the rows and columns that are written")
    parser.add_argument("--record", action="store_true", help="after a whole run, replace results/ and the tables of docs/frameworks.md")
    parser.add_argument("--verbose", action="store_true", help="print every command with its output, and every failed request")
    arguments = parser.parse_args()
    if unknown := set(arguments.frameworks) - set(PROJECTS):
        parser.error(f"unknown framework {', '.join(sorted(unknown))}; choose from {', '.join(PROJECTS)}")
    if arguments.only == "planted" and planted.FRAMEWORK not in arguments.frameworks:
        parser.error(f"faults are planted only in {planted.FRAMEWORK}")
    if arguments.record and (arguments.changes or arguments.only or set(arguments.frameworks) != set(PROJECTS)):
        parser.error("--record publishes one whole run; omit the frameworks, --changes and --only")
    if arguments.record and not results.clean_commit():
        parser.error("--record names the commit that was tested; commit your changes first")
    return arguments


def run_all(jobs: list[Job], at_once: int) -> Iterator[results.Result | None]:
    if at_once == 1:
        yield from map(Job.run, jobs)
        return
    # A forked worker would skip the atexit handlers, which remove its files.
    with ProcessPoolExecutor(at_once, multiprocessing.get_context("spawn")) as processes:
        yield from processes.map(Job.run, jobs)


def main() -> int:
    arguments = parse_arguments()
    commit = results.clean_commit() if arguments.record else ""
    jobs = [
        Job(framework, mode, arguments.changes or (), arguments.seed, arguments.verbose)
        for mode in ([arguments.only] if arguments.only else results.MODES)
        for framework in arguments.frameworks
        if mode != "planted" or framework == planted.FRAMEWORK
    ]
    outcomes = []
    for job, result in zip(jobs, run_all(jobs, arguments.jobs), strict=True):
        outcomes.append((job, result))
        if arguments.record and result:
            results.record(job.framework, job.mode, {"commit": commit, "seed": job.seed, "cores": os.cpu_count(), **result})
    if arguments.record and all(result for _, result in outcomes):
        report.PAGE.write_text(report.page())

    selection = f" --changes {' '.join(arguments.changes)}" if arguments.changes else ""
    failures = [(job, failure) for job, result in outcomes if (failure := job.failure(result))]
    for job, failure in failures:
        flags = f"{job.framework} --only {job.mode}{selection} --verbose"
        print(f"error: {failure}; to replay: SYZYGY_SEED={job.seed} SYZYGY_FRAMEWORKS='{flags}' ./dev check frameworks")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
