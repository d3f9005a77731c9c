"""The failures that the manual admits. A cell with only such problems is published as an exception, and does not fail the run. Pure."""

import re
from dataclasses import dataclass

from .cell import Cell
from .seeds import RACE_IDS


@dataclass(frozen=True)
class Limit:
    change: str
    frameworks: tuple[str, ...]
    symptom: str  # a regular expression for each problem of the cell
    explanation: str  # for docs/frameworks.md


_WIDER_SEQUENCE = r"^the schema (has \S+ SEQUENCE public.{0}|lacks \S+ SEQUENCE public.{0} AS integer) START WITH 1 INCREMENT BY 1 "

LIMITS = {
    "undone-backfill": Limit(
        "backfill-race",
        ("hibernate", "django", "knex", "typeorm", "go"),
        rf"^row ({'|'.join(map(str, RACE_IDS))}) of orders has bonus = None, expected 0$",
        "A whole row that is loaded before the backfill and saved after it [undoes that row's backfill](limits.md#the-ten-most-likely).",
    ),
    "upsert-on-view": Limit(
        "rename-table",
        ("rails",),
        # Rails also renames the sequence, so the difference that the change "key" has left appears again.
        "upsert: ArgumentError: No unique index found|" + _WIDER_SEQUENCE.format("issues_id_seq"),
        "`upsert` with `unique_by` [fails on the view](rails.md#limits). `split` says so in its question, and the suite renames anyway.",
    ),
    "wider-sequence": Limit(
        "key",
        ("rails", "hibernate", "prisma", "sqlalchemy", "drizzle", "knex", "typeorm", "go"),
        _WIDER_SEQUENCE.format("tickets_id_seq"),
        "Syzygy also widens the key's sequence, on purpose. The migration as written leaves it `AS integer`.",
    ),
}


def limit_of(framework: str, change: str, cell: Cell) -> str:
    """The name of the limit that explains every problem of the cell, if there is one."""
    for name, limit in LIMITS.items():
        applies = change == limit.change and framework in limit.frameworks and not cell.stopped and not cell.errors_last
        if applies and cell.problems and all(re.search(limit.symptom, problem) for problem in cell.problems):
            return name
    return ""
