"""Divides a plan between the stages, and advises on a pre-deploy migration that must run after a pending post-deploy one."""

from typing import AbstractSet, Dict, Iterable, Iterator, List, NamedTuple, Optional, Tuple

from ..analysis.stage.config import Key, is_third_party
from ..analysis.stage.verdict import Kind, Verdict
from ..operations import CreateIfMissing
from .advice import LOSES_EDITS
from .branching import Branching
from .history import Change, Stored, history_of
from .inference import GENERATED, Inference
from .take_back_advice import TAKE_BACK, pausing
from .waiting import deferred


class Advice(NamedTuple):
    text: str
    is_specific: bool = False  # it is not to ship two releases, so nothing about finishing the first may be added to it


class Division(NamedTuple):
    """Of a plan, by ``migrate --pre-deploy``. Whatever is in neither part waits for the post-deploy stage, or is ambiguous."""

    early: List[Key]
    blocked: Dict[Key, Key]  # each pre-deploy migration that cannot run, with the post-deploy one before it


def divide(inference: Inference, plan: Iterable[Tuple[Key, bool, Verdict]]) -> Division:
    """`plan`: each migration in order, with whether it is reverted, and its stage in that direction."""
    division = Division([], {})
    held_by: Dict[Key, Key] = {}  # for each skipped migration, the post-deploy one that it waits for
    for key, backward, verdict in plan:
        node = inference.graph.node_map[key]
        blocker = next((held_by[one.key] for one in sorted(node.children if backward else node.parents) if one.key in held_by), None)
        if verdict.kind is Kind.AMBIGUOUS:
            continue
        if verdict.kind is Kind.POST_DEPLOY:
            held_by[key] = key
        elif blocker is None:
            division.early.append(key)
        elif verdict.kind is Kind.EITHER:
            held_by[key] = blocker
        else:
            division.blocked[key] = blocker
    return division


def order_advice(
    inference: Inference, key: Key, blocker: Key, pending: AbstractSet[Key] = frozenset(), ship_together: bool = False
) -> Advice:
    """`pending` is empty if no database tells which migrations are. Unless they are known to `ship_together`, the blocker may have shipped."""
    graph = inference.graph
    before = set(graph.forwards_plan(blocker)).intersection(deferred(inference))
    text = keeping_values(inference, pending or before, None if pending else key)
    if not text and any(isinstance(one, CreateIfMissing) for later in graph.backwards_plan(key) for one in graph.nodes[later].operations):
        text = (
            "A removal was taken back, and the earlier release would still run it, so keep drops paused. Once no release without "
            f"{'.'.join(blocker)} is running, apply it from these files: python manage.py migrate {' '.join(blocker)} --ignore-gate"
        )
    if not text and not is_third_party(key[0]):
        text = Branching(inference).advice(key, blocker, pending)
    return Advice(text or _waiting_advice(inference, key, blocker, ship_together), bool(text))


def _waiting_advice(inference: Inference, key: Key, blocker: Key, ship_together: bool) -> str:
    name, its_name = ".".join(key), ".".join(blocker)
    if ship_together:
        text = f"Ship {its_name} in an earlier release, and finish its post-deploy stage first."
    else:
        text = f"Deploy {name} only when production has applied {its_name}. The two cannot be in one release."
    if is_third_party(key[0]) or hasattr(inference.graph.nodes[key], GENERATED):
        return text
    return f'{text} If new code can work without {name}, avoid the wait with stage = "post_deploy".'


def keeping_values(inference: Inference, keys: AbstractSet[Key], added_by: Optional[Key] = None) -> str:
    """The hint if one of these migrations drops a table or column that a later one adds again. Otherwise empty."""
    for drop, addition in _added_again(inference, keys):
        if added_by is None or addition.at.key in inference.graph.backwards_plan(added_by):
            return (
                f"{'.'.join(drop.at.key)} drops {drop.label}, and {'.'.join(addition.at.key)} adds it again without its values. "
                f"{pausing()}\nhint: If only the name is the same, choose another name. To take back the removal and keep the values, "
                f"delete {'.'.join(addition.at.key)} and the migrations that depend on it ({LOSES_EDITS}), and run: {TAKE_BACK}"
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
