"""Follows the advice about many subjects."""

from collections import Counter
from collections.abc import Iterable
from contextlib import ExitStack, closing
from pathlib import Path

from ..split_oracle.results import Trace
from ..support.processes import ScratchDirectory
from .author import Author, Checkout
from .judge import Judge, Server
from .subjects import Subject


def follow_advice(subjects: Iterable[Subject], applies: bool = True, trace: Trace = lambda line: None) -> tuple[list[str], Counter[str]]:
    """The faults, and counts of what was done. Without `applies`, no release is applied, and no server is needed."""
    faults: list[str] = []
    counts: Counter[str] = Counter()
    with ExitStack() as stack:
        server = stack.enter_context(closing(Server())) if applies else None
        for subject in subjects:
            trace(f"\n######## {subject.name}\n{subject.sql}")
            with closing(ScratchDirectory("advice")) as scratch:
                checkout = Checkout(Path(scratch.path), subject)
                judge = Judge(server, subject, checkout, trace) if server else None
                report = Author(checkout, judge or (lambda draft, waivers: None), trace).follow_all(subject.sql)
            trace("".join(f"FAULT {fault}\n" for fault in report.faults))
            faults += [f"{subject.name}: {fault}" for fault in report.faults]
            counts.update({"migrations": 1, "followed": report.followed, "left to the author": report.by_hand, "releases": report.releases})
            if judge:
                counts.update({"keep the contract": judge.kept, "do the harm that was waived": judge.waived})
    return faults, counts
