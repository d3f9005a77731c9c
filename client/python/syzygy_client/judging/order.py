"""A pre-deploy migration that must run after a pending post-deploy one: what ``makemigrations``, ``check``, the linter and ``migrate`` advise."""

from typing import AbstractSet, Dict, Iterator, NamedTuple, Optional, Tuple

from ..analysis.stage.config import Key, is_third_party
from ..analysis.stage.verdict import Kind
from ..operations import CreateIfMissing
from .history import Change, Stored, history_of
from .inference import Inference
from .take_back_advice import TAKE_BACK, pausing
from .temporary_defaults import TemporaryDefaults
from .waiting import deferred


class Advice(NamedTuple):
    text: str
    is_specific: bool = False  # it is not to ship two releases, so nothing about finishing the first may be added to it


def order_advice(inference: Inference, key: Key, blocker: Key, pending: AbstractSet[Key] = frozenset()) -> Advice:
    """`pending` is empty if no database tells which migrations are."""
    graph = inference.graph
    before = set(graph.forwards_plan(blocker)).intersection(deferred(inference))
    text = keeping_values(inference, pending or before, None if pending else key)
    if not text and any(isinstance(one, CreateIfMissing) for later in graph.backwards_plan(key) for one in graph.nodes[later].operations):
        text = (
            "A removal was taken back, and the earlier release would still run it, so keep drops paused. Once no release without "
            f"{'.'.join(blocker)} is running, apply it from these files: python manage.py migrate {' '.join(blocker)} --ignore-gate"
        )
    if not text and not is_third_party(key[0]):
        text = TemporaryDefaults(inference).advice(key, blocker)
    return Advice(text or f"Ship {'.'.join(blocker)} in an earlier release, and finish its post-deploy stage first.", bool(text))


def keeping_values(inference: Inference, keys: AbstractSet[Key], added_by: Optional[Key] = None) -> str:
    """The hint if one of these migrations drops a table or column that a later one adds again. Otherwise empty."""
    for drop, addition in _added_again(inference, keys):
        if added_by is None or addition.at.key in inference.graph.backwards_plan(added_by):
            return (
                f"{'.'.join(drop.at.key)} drops {drop.label}, and {'.'.join(addition.at.key)} adds it again without its values. "
                f"{pausing()}\nhint: If only the name is the same, choose another name. To take back the removal and keep the values, "
                f"delete {'.'.join(addition.at.key)} and the migrations that depend on it, and run: {TAKE_BACK}"
            )
    return ""


def _added_again(inference: Inference, keys: AbstractSet[Key]) -> Iterator[Tuple[Change, Change]]:
    def place(stored: Stored) -> Tuple[Optional[Stored], str]:
        return stored.parent, stored.name

    history = history_of(inference)
    for drop in history.drops:
        if drop.discards_values(keys) and not drop.stored.is_generated and not is_third_party(drop.at.key[0]):
            later = (one for one in history.additions if one.at.order > drop.at.order and one.at.key != drop.at.key)
            yield from ((drop, one) for one in later if place(one.stored) == place(drop.stored))


def misordered(inference: Inference, release: AbstractSet[Key]) -> Iterator[Tuple[Key, Key]]:
    """The pre-deploy migrations of a release that wait for a post-deploy one of it, each with that one. No old code uses a new app."""
    in_use = {app for app, _ in set(inference.graph.nodes) - release}
    held_by: Dict[Key, Key] = {}
    for key in ((one.app_label, one.name) for one in inference.ordered):
        if key not in release:
            continue
        kind = inference.verdict(key).kind
        blocker = next((held_by[one.key] for one in sorted(inference.graph.node_map[key].parents) if one.key in held_by), None)
        if kind is Kind.POST_DEPLOY and key[0] in in_use:
            held_by[key] = key
        elif blocker and kind is Kind.EITHER:
            held_by[key] = blocker
        elif blocker and kind is Kind.PRE_DEPLOY:
            yield key, blocker
