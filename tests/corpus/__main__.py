"""Runs the migration histories of public projects through the program that $SYZYGY names. ./dev check corpus builds it and runs this.

SYZYGY_CORPUS="guac umami"  the arguments that ./dev check corpus passes; to compare two programs, give each "--list FILE"
SYZYGY_CORPUS_CLONES=DIR    read the clones DIR/OWNER/NAME, bare or not, instead of downloading
SYZYGY_RELEASED=PROGRAM     also require that program's plan hashes and stages
SYZYGY_SEED=N               chooses the generated rows, and the projects of --sample
SYZYGY_REWRITE=1            update refusals.toml instead of failing on a new refusal
"""

import argparse
import os
import random
import sys
import textwrap
from collections import Counter
from concurrent.futures import ProcessPoolExecutor, as_completed
from pathlib import Path

from . import projects, refusals
from .lengths import judge_lengths
from .releases import Outcome, Rows, Shipment
from .trial import Options, Report, examine


def parse_arguments(names: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m tests.corpus", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("names", nargs="*", metavar="PROJECT", help="names from projects.toml [all]")
    parser.add_argument("--sample", type=int, metavar="N", help="only N of the projects, chosen by SYZYGY_SEED")
    parser.add_argument("--releases", type=int, default=30, metavar="N", help="how many migrations of each project ship one by one [30]")
    parser.add_argument("--plans-only", action="store_true", help="apply nothing; with SYZYGY_RELEASED, a quick comparison of the plans")
    parser.add_argument("--quick", action="store_true", help="only judge the releases, and run those that need no decision on rows")
    parser.add_argument("--keeping-only", action="store_true", help="only apply each history with keep_changed, and compare it")
    parser.add_argument("--list", type=Path, metavar="FILE", help="write a line per release: project, file, outcome, questions and rows")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), metavar="N", help="projects at a time [one per core]")
    arguments = parser.parse_intermixed_args()
    if unknown := set(arguments.names) - set(names):
        parser.error(f"unknown project {', '.join(sorted(unknown))}; choose from {', '.join(names)}")
    for variable in ("SYZYGY", *(["SYZYGY_RELEASED"] if os.environ.get("SYZYGY_RELEASED") else [])):
        if not os.access(os.environ.get(variable, ""), os.X_OK):
            parser.error(f"{variable} does not name a program; set it to the path of syzygy")
    return arguments


def path_in(variable: str) -> Path | None:
    return Path(os.environ[variable]).absolute() if os.environ.get(variable) else None


def print_row(name: str, *cells: object) -> None:
    print(f"{name:24}" + "".join(f"{cell:>13}" for cell in cells), flush=True)


def print_report(report: Report) -> None:
    print_row(report.project, report.migrations, *(report.outcomes[outcome] for outcome in Outcome), round(report.seconds))
    for text in (*report.notes, *(f"FAILED: {fault}" for fault in report.faults)):
        print(textwrap.indent(text.rstrip(), "    "), flush=True)


def print_total(reports: list[Report]) -> None:
    total = sum((report.outcomes for report in reports), Counter[Outcome]())
    print_row(f"all {len(reports)}", sum(report.migrations for report in reports), *(total[outcome] for outcome in Outcome))
    if total:
        unattended = total[Outcome.AS_WRITTEN] + total[Outcome.AFTER_SPLIT]
        print(f"{unattended} of {total.total()} releases ({unattended / total.total():.0%}) need no decision")
    shipments = [shipment for report in reports for shipment in report.shipments.values()]
    if rows := Counter(shipment.rows for shipment in shipments if shipment.rows is not Rows.NOT_TRIED):
        print(
            f"{rows[Rows.FILLED]} of these ran on generated rows, with {sum(shipment.requests for shipment in shipments)} requests between "
            f"the stages; {rows[Rows.NO_TABLE]} had no table to fill, and the originals of {rows[Rows.ORIGINAL_FAILS]} fail on the rows"
        )
    if watched := [shipment for shipment in shipments if shipment.is_watched]:
        print(
            f"{len(watched)} releases ran as steps, with the catalogue compared after each; {sum(bool(one.gaps) for one in watched)} have a gap"
        )
    print_questions(shipments)


def print_questions(shipments: list[Shipment]) -> None:
    """A release with only one question would need no decision without it."""
    asked = [shipment.questions for shipment in shipments if shipment.outcome is Outcome.DECISION]
    if asked:
        print(f"\n{'question':37}{'releases':>13}{'its only one':>13}")
    for question, count in Counter(question for questions in asked for question in questions).most_common():
        print(f"{question:37}{count:>13}{asked.count([question]):>13}")


def listing(reports: list[Report]) -> str:
    """Sorted and separated by tabs, so that diff compares two programs."""
    return "".join(
        "\t".join((report.project, path, shipment.outcome.value, ",".join(shipment.questions), shipment.rows.value)) + "\n"
        for report in sorted(reports, key=lambda report: report.project)
        for path, shipment in report.shipments.items()
    )


def judge_refusals(report: Report, known: refusals.Refusals, rewrite: bool) -> None:
    """Adds the differences from the list to the report, and updates `known`."""
    before, after = known.get(report.project, {}), refusals.updated(known, report)
    report.notes += [f"no longer refused: {name}; SYZYGY_REWRITE=1 removes it from refusals.toml" for name in sorted(before.keys() - after)]
    for name in sorted(after.keys() - before):
        if rewrite:
            report.notes.append(f"added to refusals.toml: {name}: {after[name]}")
        else:
            report.faults.append(f"newly refused: {name}: {report.refusals[name]}\nIf that is right, rerun with SYZYGY_REWRITE=1.")
    known[report.project] = after


def main() -> int:
    listed = projects.load()
    arguments = parse_arguments([project.name for project in listed])
    chosen = [project for project in listed if not arguments.names or project.name in arguments.names]
    seed = int(os.environ.get("SYZYGY_SEED", "1"))
    if arguments.sample:
        chosen = random.Random(seed).sample(chosen, min(arguments.sample, len(chosen)))
    syzygy = Path(os.environ["SYZYGY"]).absolute()
    released, clones = path_in("SYZYGY_RELEASED"), path_in("SYZYGY_CORPUS_CLONES")
    options = Options(syzygy, released, clones, arguments.releases, arguments.plans_only, arguments.quick, seed, arguments.keeping_only)
    known, rewrite, reports = refusals.load(), bool(os.environ.get("SYZYGY_REWRITE")), []

    print_row("project", "migrations", *(outcome.value for outcome in Outcome), "seconds")
    # Only the first server of a process is copied from a saved initdb.
    with ProcessPoolExecutor(arguments.jobs, max_tasks_per_child=1) as pool:
        for done in as_completed([pool.submit(examine, project, options) for project in chosen]):
            reports.append(done.result())
            judge_refusals(reports[-1], known, rewrite)
            print_report(reports[-1])
            if rewrite:
                refusals.save(known)
            if arguments.list:
                arguments.list.write_text(listing(reports))
    print_total(reports)
    shipments = (shipment for report in reports for shipment in report.shipments.values())
    figures, too_long = judge_lengths([one for shipment in shipments for one in shipment.diagnostics.values()])
    print("", *figures, *(f"FAILED: {fault}" for fault in too_long), sep="\n")
    if failed := [report.project for report in reports if report.faults]:
        print(f"{len(failed)} failed; to rerun them: SYZYGY_CORPUS='{' '.join(sorted(failed))}' ./dev check corpus")
    return 1 if failed or too_long else 0


if __name__ == "__main__":
    sys.exit(main())
