"""Follows advice in prose, by writing the same change in the way that it describes."""

import re
from collections.abc import Callable
from dataclasses import replace
from random import Random

from .changes import BOTH, PRE, Change, Part, carry_by_code, carry_by_triggers
from .places import Column, SideTable, copy


def rewritten(fix: str, change: Change) -> list[Change]:
    """One for each way that the fix names, and that suits the change."""
    if "only a backup" in fix:
        return [_as_archive(change, fix)] if change.is_archived else []
    changes = []
    for words, rewrite in _REWRITES.items():
        if change.source and change.target and re.search(words, fix):
            fresh = Change(
                change.owner, Random(fix), change.base, source=change.source, target=change.target, is_archived=change.is_archived
            )
            rewrite(fresh, fix)
            changes += [fresh] * bool(fresh.parts)
    return changes


def _as_archive(change: Change, fix: str) -> Change:
    marker, *lock = (line.strip() for line in fix[fix.index("-- syzygy:stage") :].splitlines())
    return replace(change, parts=[Part("\n".join([*lock, *(part.sql for part in change.parts)]), marker.split()[-1], is_marked=True)])


def _begin_move(change: Change) -> bool:
    if change.is_archived or change.source.name == change.target.name:
        return False
    if change.target.create() not in change.base:
        change.add(change.target.create(), PRE)
    return True


def _by_triggers(change: Change, fix: str) -> None:
    if _begin_move(change):
        carry_by_triggers(change)


def _by_code(change: Change, fix: str) -> None:
    if _begin_move(change):
        carry_by_code(change)


def _by_split(change: Change, fix: str) -> None:
    if change.target.create() not in change.base and _begin_move(change):
        change.add(f"{change.parts.pop().sql}\n{copy(change.source, change.target)}\n{change.source.drops()[0]}", BOTH)


def _under_new_name(change: Change, fix: str) -> None:
    if isinstance(change.target, Column):
        change.target = replace(change.target, name="remark")
        _by_split(change, fix)


def _under_another_name(change: Change, fix: str) -> None:
    change.target = SideTable(change.owner, "remark", "remarks")
    _by_triggers(change, fix)


def _by_rename(change: Change, fix: str) -> None:
    source, target = change.source, change.target
    if fix.count("ALTER TABLE") > 1:  # it also converts, and the ledger would not know how to read the result
        return
    if "RENAME COLUMN" in fix:
        change.target = replace(source, name=target.name)
    elif type(source) is SideTable and isinstance(target, SideTable):
        change.target = replace(source, suffix=target.suffix)
    else:
        return
    change.add(fix[fix.rindex("ALTER TABLE") :], BOTH)


_REWRITES: dict[str, Callable[[Change, str], None]] = {
    r"triggers copy in both directions|current with a trigger|once the triggers exist": _by_triggers,
    r"several releases|later release": _by_code,
    r"in one migration|fill the new column with an UPDATE|copy every row:": _by_split,
    r"a new name": _under_new_name,
    r"new (table|view) another name": _under_another_name,
    r"ALTER TABLE \S+ RENAME": _by_rename,
}
