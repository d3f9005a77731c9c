"""A piece of a detected operation, on its way into one of the migrations that ``makemigrations`` writes."""

import enum
from dataclasses import dataclass, field
from typing import Any, List, Sequence

from ..analysis.stage.config import Key
from ..analysis.stage.verdict import Verdict
from ..online.footprints import Footprint


class Group(enum.IntEnum):
    EARLY = 0
    UNDECIDED = 1
    LATE = 2
    LATE_DROP = 3  # the question about a unique key that must outlast a post-deploy operation, such as its replacement
    LAST = 4  # what needs that key to be gone


@dataclass(eq=False)
class Step:
    original: Any  # the detected migration
    whole: Any  # the detected operation
    operation: Any
    verdict: Verdict
    footprint: Footprint
    follows: List[Key]  # the waiting migrations that it conflicts with
    after: List["Step"] = field(default_factory=list)  # earlier steps that must run first, even without a conflict
    tied_to: List["Step"] = field(default_factory=list)  # later steps, which must not be in a later migration
    before: Sequence["Step"] = ()  # all earlier steps that must run first
    is_needed_early: bool = False
    group: Group = Group.EARLY
    migration: Any = None  # the new migration, once it is built
