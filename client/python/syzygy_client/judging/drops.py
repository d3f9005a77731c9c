"""The rule for drops: a table or column may go only if that is shown to be harmless. The ``syzygy`` program has the same rule for SQL.

A drop is harmless if nothing may copy it and the release adds nothing that could take its place, or if triggers copy it both ways.
Otherwise the author has to answer; :mod:`.losses` words the question and looks for the answer.
"""

from typing import AbstractSet, Any, Callable, List, NamedTuple, Optional, Set

from ..analysis.stage.config import Key, is_third_party
from ..online.copies import copied_back
from ..online.migration import is_written_atomic
from .data_code import Reach, sql_texts
from .history import Change, History, Place, Run, Stored

NEAR = 2  # foreign keys


class Release(NamedTuple):
    graph: Any
    keys: AbstractSet[Key]
    is_early: Callable[[Key], bool]  # for a migration of this release or an earlier one: it runs before its deployment

    def has(self, place: Optional[Place]) -> bool:
        return place is not None and place.key in self.keys


class Doubt(NamedTuple):
    copies: List[Run]  # the code that may copy the values, in order
    replacements: List[Change]  # the additions that could take their place, nearest first


def doubt_about(drop: Change, release: Release, history: History) -> Optional[Doubt]:
    """Why a drop of the release is not known to be harmless, if so."""
    stored = drop.stored
    if stored.is_generated or release.has(stored.added) or release.has(stored.table.added):
        return None
    later = set(release.graph.backwards_plan(drop.at.key)) if history.runs else set()
    before = [run for run in history.runs if (run.at < drop.at if run.at.key == drop.at.key else run.at.key not in later)]
    copies = [run for run in before if (_may_read(run, drop) if release.has(run.at) else _is_outdated_copy(run, stored, release))]
    carriers = [run for run in copies if _keeps_current(release.graph.nodes[run.at.key], stored)]
    archives = [run for run in copies if _is_archive(run, drop, release)]
    copies = [run for run in copies if run not in carriers and run not in archives]
    if drop.erases:
        copies = [run for run in copies if release.has(run.at) and _is_sql_copy(run, stored)]
    if is_carried := any(release.has(run.at) for run in carriers):
        copies = [run for run in copies if release.has(run.at) and release.is_early(run.at.key)]
    replacements = [] if is_carried or drop.erases else _replacements(drop, release, history)
    replacements = [one for one in replacements if all(run.into is not one.stored for run in archives)]
    return Doubt(copies, replacements) if copies or replacements else None


def names(run: Run, stored: Stored) -> bool:
    """Whether the code names the table, and also the column if it is one."""
    return _names_table(run, stored) and (stored.parent is None or run.code.names_column(stored.names))


def _names_table(run: Run, stored: Stored) -> bool:
    """In a package's Python code only models count: a variable is named like a table of the project by chance."""
    if run.code.classes and is_third_party(run.at.key[0]):
        return not run.code.classes.isdisjoint(stored.table.names)
    return run.code.names_table(stored.table.names)


def _may_read(run: Run, drop: Change) -> bool:
    app, reach = run.at.key[0], run.code.reach
    if reach is Reach.NOTHING:
        return names(run, drop.stored)
    return app == drop.at.key[0] or _names_table(run, drop.stored) or (reach is Reach.EVERYTHING and not is_third_party(app))


def _is_outdated_copy(run: Run, stored: Stored, release: Release) -> bool:
    """For code of an earlier release, of which only names count: otherwise one RunPython would put every later drop in question."""
    added = stored.added or stored.table.added
    return (added is None or added.order < run.at.order) and names(run, stored) and release.is_early(run.at.key)


def _keeps_current(migration: Any, stored: Stored) -> bool:
    """By the triggers of its online steps."""
    return stored.parent is not None and any(
        table in stored.parent.names and name in stored.names for table, name in copied_back(migration)
    )


def _is_archive(run: Run, drop: Change, release: Release) -> bool:
    """A copy into a table that the drop's transaction creates, after old code has stopped."""
    key, created = drop.at.key, run.into.added if run.into else None
    is_one_transaction = created is not None and created.key == run.at.key == key and is_written_atomic(release.graph.nodes[key])
    return is_one_transaction and run.code.names_table(drop.stored.table.names) and not release.is_early(key)


def _is_sql_copy(run: Run, stored: Stored) -> bool:
    return bool(sql_texts(run.operation)) and names(run, stored) and (stored.parent is not None or run.into not in (None, stored))


def _replacements(drop: Change, release: Release, history: History) -> List[Change]:
    additions = [
        one
        for one in history.additions
        if release.has(one.at) and not release.has(one.stored.dropped) and not release.has(one.stored.table.dropped)
    ]
    near = _near(drop, release, history) if additions else set()
    found = [
        one
        for one in additions
        if one.stored.table in near
        or (one.stored.is_many and one.stored.refers_to in near)
        or (one.stored.is_table and drop.stored.is_table)
    ]
    return sorted(found, key=lambda one: one.stored.parent is not drop.stored.parent)


def _near(drop: Change, release: Release, history: History) -> Set[Stored]:
    """Follows the foreign keys of the base and of the release, in either direction."""
    links = []
    for column in history.foreign_keys:
        gone = column.dropped or column.table.dropped
        if column.refers_to and (gone is None or release.has(gone) or gone.order > drop.at.order):
            links.append({column.table, column.refers_to})
    near = {drop.stored.table}
    for _ in range(NEAR):
        near = near.union(*[link for link in links if link & near])
    return near
