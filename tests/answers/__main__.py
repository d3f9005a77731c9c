"""Runs $SYZYGY_RELEASED and $SYZYGY on tests/golden and the corpus, and compares exit codes, plans, findings and steps files.

It needs no database. Each program's answers are kept in ~/.cache/syzygy/answers, so they are computed once.

SYZYGY_ANSWERS="golden guac"  the arguments that ./dev check answers passes
SYZYGY_CORPUS_CLONES=DIR      read the clones DIR/OWNER/NAME, bare or not, instead of downloading
"""

import argparse
import os
import re
import sys
import textwrap
import tomllib
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from tests.corpus import projects
from tests.corpus.program import Fault
from tests.e2e.support.processes import ScratchDirectory

from .differences import OTHER_PLAN, Difference, differences, question_count
from .recording import Recorder
from .subjects import Subject, golden_subjects, project_subjects

GOLDEN = "golden"
FAULT = "a program crashed, or the files cannot be read"
SHOWN_SUBJECTS = 3  # for each kind


@dataclass
class Comparison:
    found: list[tuple[str, Difference]] = field(default_factory=list)  # with the name of the subject
    totals: Counter[str] = field(default_factory=Counter)

    def add(self, subject: Subject, released: Recorder, new: Recorder) -> None:
        before, after = released.record(subject), new.record(subject)
        found = list(differences(before, after))
        if (steps := before.get("steps")) and steps != after.get("steps"):  # users have committed the released program's steps
            found += differences(before, new.record_with(subject, steps) | {"steps": steps})
        self.found += [(subject.name, difference) for difference in found]
        if subject.is_release and not subject.name.startswith(f"{GOLDEN}/"):
            self.totals.update(releases=1, before=question_count(before), after=question_count(after))


def compare(name: str, releases: int) -> Comparison:
    released, new = (Recorder(Path(os.environ[variable]).absolute()) for variable in ("SYZYGY_RELEASED", "SYZYGY"))
    clones = Path(os.environ["SYZYGY_CORPUS_CLONES"]).absolute() if os.environ.get("SYZYGY_CORPUS_CLONES") else None
    project = next((project for project in projects.load() if project.name == name), None)
    comparison = Comparison()
    with closing(ScratchDirectory("answers")) as scratch:
        root = Path(scratch.path) / "repository"
        try:
            for subject in project_subjects(project, root, released.program, clones, releases) if project else golden_subjects(root):
                comparison.add(subject, released, new)
        except (Fault, projects.GitError) as error:
            comparison.found.append((name, Difference(FAULT, str(error))))
    return comparison


def parse_arguments(names: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m tests.answers", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"{GOLDEN}, or projects of the corpus [all]")
    parser.add_argument("--releases", type=int, default=30, metavar="N", help="how many migrations of each project are releases [30]")
    parser.add_argument("--show", metavar="REGEX", help="print each difference whose kind matches")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), metavar="N", help="projects at a time [one per core]")
    arguments = parser.parse_intermixed_args()
    if unknown := set(arguments.names) - set(names):
        parser.error(f"unknown name {', '.join(sorted(unknown))}; choose from {', '.join(names)}")
    for variable in ("SYZYGY", "SYZYGY_RELEASED"):
        if not os.access(os.environ.get(variable, ""), os.X_OK):
            parser.error(f"{variable} does not name a program; set it to the path of syzygy")
    arguments.names = arguments.names or names
    return arguments


def print_kind(kind: str, found: list[tuple[str, Difference]], reason: str | None, with_details: bool) -> None:
    print(f"{kind} ({len(found)}): {reason or 'NOT EXPLAINED'}")
    for subject, difference in found if with_details else found[:SHOWN_SUBJECTS]:
        print(f"  {subject}")
        if with_details:
            print(textwrap.indent(difference.detail, "    "))


def main() -> int:
    arguments = parse_arguments([GOLDEN, *(project.name for project in projects.load())])
    reasons = tomllib.loads(Path(__file__).with_name("explained.toml").read_text())["reasons"]
    with ProcessPoolExecutor(arguments.jobs) as pool:
        comparisons = list(pool.map(partial(compare, releases=arguments.releases), arguments.names))
    by_kind: dict[str, list[tuple[str, Difference]]] = {}
    for subject, difference in (entry for comparison in comparisons for entry in comparison.found):
        by_kind.setdefault(difference.kind, []).append((subject, difference))
    unexplained = {kind for kind in by_kind if kind in (OTHER_PLAN, FAULT) or kind not in reasons}
    for kind, found in sorted(by_kind.items()):
        with_details = kind in (OTHER_PLAN, FAULT) or bool(arguments.show and re.search(arguments.show, kind))
        print_kind(kind, found, None if kind in unexplained else reasons[kind], with_details)
    totals = sum((comparison.totals for comparison in comparisons), Counter[str]())
    print(f"kinds of difference: {len(by_kind)}, of which {len(unexplained)} are not explained")
    print(f"questions in {totals['releases']} releases of the corpus: {totals['before']} before, {totals['after']} now")
    if unexplained:
        print("Read the differences with --show REGEX. Add each intended kind to tests/answers/explained.toml, with its reason.")
    return 1 if unexplained else 0


if __name__ == "__main__":
    sys.exit(main())
