"""The steps in a file of format 2: first what they run, then their undo, and then the text that they include."""

from dataclasses import replace
from typing import List, Sequence

from .grammar import Directive, Document, Section, lines_for, lines_for_typed
from .step import Kind, Step, for_transaction, typed_step

_DEFERRED = "deferred"  # in place of a stage, which the migration has


def text_of(steps: Sequence[Step]) -> str:
    """The guards are still in place. ``syzygy split --fold`` moves them to the end."""
    sections, undos, hints = [], [], []
    for number, step in ((str(number), step) for number, step in enumerate(steps, 1)):
        objects = {"index": step.index, "table": step.table} if step.index else {}
        words = [number, step.kind.value, *[_DEFERRED] * step.deferred]
        lines = lines_for_typed(step.statement, f"hint_{number}") if step.statement else lines_for(step.sql)
        sections.append(Section(Directive("step", words, {key: name for key, name in objects.items() if name}, step.title), lines))
        undo = Directive("irreversible" if step.down is None else "undo", [number], {})
        undos.append(Section(undo, lines_for(for_transaction(step.down or ""))))
        if step.hint:
            hints.append(Section(Directive("define", [f"hint_{number}"], {}), lines_for(step.hint)))
    return "".join(map(str, sections + undos + hints))


def steps_in(document: Document) -> List[Step]:
    """Raises ValueError for a kind or a line that this version does not know."""
    downs = {" ".join(one.marker.words[:1]): document.text_of(one) for one in document.sections if one.marker.name == "undo"}
    sections = [one for one in document.sections if one.marker.name == "step"]
    return [replace(_step(document, one), down=downs.get(str(number))) for number, one in enumerate(sections, 1)]


def _step(document: Document, section: Section) -> Step:
    marker = section.marker
    _, name, *rest = marker.words
    kind = Kind(name)
    if kind in (Kind.BACKFILL, Kind.VERIFY, Kind.VERIFY_KEY, Kind.ADD_KEY):
        step = typed_step(marker.remark, document.statement_of(section))
    else:
        index, table = (marker.options.get(key, "") for key in ("index", "table"))
        step = Step(kind, marker.remark, document.text_of(section), table=table, index=index)
    return replace(step, deferred=_DEFERRED in rest)
