"""Spreads several changes over files and stages. The seed and the number determine a release."""

from dataclasses import dataclass, replace
from random import Random

from .changes import BOTH, POST, PRE, Change, Kind, Part
from .kinds import COMPANIONS, SOUND, kind_of
from .places import SideTable

_OWNERS = ("users", "orders", "tickets")


@dataclass(frozen=True)
class Release:
    number: int
    kind: str  # of its first change; the others are sound
    is_sound: bool
    changes: list[Change]
    files: list[Part]
    has_steps_files: bool
    disables_rules: bool

    @property
    def base(self) -> str:
        return "".join(f"{sql}\n" for change in self.changes for sql in change.base if sql)

    def rewritten(self, change: Change) -> "Release":
        """With only that change."""
        return replace(self, changes=[change], files=change.parts)


def generate_release(seed: int, number: int) -> Release:
    """Each kind has its turn."""
    random = Random(f"{seed}/{number}")
    kind = kind_of(number)
    changes = [_change(kind, _OWNERS[0], random)]
    for owner in _OWNERS[1 : 1 + random.choice((0, 1, 1, 2))]:
        companion = _change(random.choice(COMPANIONS), owner, random)
        if _may_replace_table([*changes, companion]):  # which is rightly asked, and would hide what the first change does
            continue
        changes.append(companion)
    files = _joined(_interleaved(changes, random), random)
    return Release(number, kind.__name__, kind in SOUND, changes, files, random.random() < 0.5, random.random() < 0.5)


def _change(kind: Kind, owner: str, random: Random) -> Change:
    change = Change(owner, random)
    kind(change)
    return change


def _may_replace_table(changes: list[Change]) -> bool:
    return any(
        isinstance(one.source, SideTable) and isinstance(other.target, SideTable)
        for one in changes
        for other in changes
        if one is not other
    )


def _interleaved(changes: list[Change], random: Random) -> list[Part]:
    """By stage, and in the order of each change."""
    turns = [iter(change.parts) for change in changes]
    turns = [turn for turn, change in zip(turns, changes, strict=True) for _ in change.parts]
    random.shuffle(turns)
    return sorted((next(turn) for turn in turns), key=lambda part: (PRE, BOTH, POST).index(part.stage))


def _joined(parts: list[Part], random: Random) -> list[Part]:
    files = parts[:1]
    for part in parts[1:]:
        last = files[-1]
        is_marked = last.is_marked or part.is_marked
        if last.is_backfill or part.is_backfill or (is_marked and last.stage != part.stage) or random.random() < 0.3:
            files.append(part)
        else:
            stage = part.stage if last.stage == part.stage else BOTH
            flags = tuple(
                {flag.split("=")[0] if flag.startswith("--stage") else flag: flag for flag in (*part.flags, *last.flags)}.values()
            )
            files[-1] = replace(last, sql=f"{last.sql}\n{part.sql}", stage=stage, is_marked=is_marked, flags=flags)
    return files
