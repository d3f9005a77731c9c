"""The migrations that wait for the end of a deployment, and the dependencies by which a new pre-deploy migration avoids them.

The files do not say which post-deploy migrations have run. Each is assumed to be pending until a pre-deploy migration depends on it, or
SYZYGY_STAGES_AFTER covers it.
"""

from typing import AbstractSet, Any, Dict, Iterable, List, Set

from django.db.migrations.state import ProjectState

from ..analysis.stage.config import Key
from ..analysis.stage.operations import Judge, advance
from ..analysis.stage.verdict import Kind
from ..online.footprints import Footprint, footprint, online_footprint
from .inference import Inference


def deferred(inference: Inference) -> Dict[Key, Set[Key]]:
    """The migrations that ``--pre-deploy`` would skip if all were pending, each with the post-deploy migrations that are the reason."""
    reasons: Dict[Key, Set[Key]] = {}
    for migration in inference.ordered:
        key = (migration.app_label, migration.name)
        kind = None if inference.config.is_historical(key) else inference.verdict(key).kind
        behind = {reason for parent in inference.graph.node_map[key].parents for reason in reasons.get(parent.key, ())}
        if kind is Kind.POST_DEPLOY or (kind is Kind.EITHER and behind):
            reasons[key] = {key} if kind is Kind.POST_DEPLOY else behind
    return reasons


def may_be_waiting(inference: Inference, new: AbstractSet[Key] = frozenset()) -> Dict[Key, Set[Key]]:
    """Those of :func:`deferred` that no shipped pre-deploy migration depends on. The `new` migrations have not shipped, and are left out."""
    reasons = {key: why for key, why in deferred(inference).items() if key not in new}
    for migration in reversed(inference.ordered):
        node = inference.graph.node_map[migration.app_label, migration.name]
        is_first = not any(parent.key[0] == migration.app_label for parent in node.parents)
        if is_first or any(child.key not in reasons and child.key not in new for child in node.children):
            reasons.pop(node.key, None)
    return reasons


def unfinished_footprints(migration: Any, state: ProjectState, connection: Any) -> List[Footprint]:
    """Of the operations whose online steps may end after the deployment. `state` is the one before the migration."""
    judge, app, found = Judge(state.clone(), connection), migration.app_label, []
    for operation in migration.operations:
        touched = online_footprint(app, operation, judge.state, connection)
        if judge.apply(app, operation).kind in (Kind.POST_DEPLOY, Kind.AMBIGUOUS) or not touched.changes:
            found.append(touched)
    return found


class Waiting:
    """`state` is the migration state after all existing migrations."""

    def __init__(self, inference: Inference) -> None:
        self._graph, self._connection = inference.graph, inference.connection
        self.reasons = may_be_waiting(inference)
        self.state = inference.empty_state()
        self._footprints: Dict[Key, List[Footprint]] = {key: [] for key in self.reasons}
        for migration in inference.ordered:
            app, finishing = migration.app_label, (migration.app_label, getattr(migration, "finished_by", ""))
            if finishing in self.reasons:
                self._footprints[finishing] += unfinished_footprints(migration, self.state, inference.connection)
            for operation in migration.operations:
                if (app, migration.name) in self.reasons:
                    touched = self.footprint(app, operation, self.state, bool(getattr(migration, "steps", "")))
                    self._footprints[app, migration.name].append(touched)
                advance(self.state, app, operation)

    def footprint(self, app: str, operation: Any, state: ProjectState, online: bool) -> Footprint:
        return online_footprint(app, operation, state, self._connection) if online else footprint(app, operation, state)

    def conflicts(self, new: Footprint) -> List[Key]:
        """The waiting migrations that must run before an operation."""
        return [key for key, footprints in self._footprints.items() if any(new.conflicts(one) for one in footprints)]

    def avoiding(self, dependencies: Iterable[Any]) -> List[Any]:
        """Replaces each waiting migration by the latest migrations before it that do not wait."""
        result: List[Any] = []
        for dependency in dependencies:
            if tuple(dependency) not in self.reasons:
                result.append(dependency)
                continue
            before = [key for key in self._graph.forwards_plan(tuple(dependency)) if key not in self.reasons]
            result += (key for key in self._latest(before) if key[0] == dependency[0])
        return result

    def is_before(self, key: Key, dependencies: Iterable[Any]) -> bool:
        """Whether these dependencies include the existing migration, directly or not."""
        return any(tuple(one) in self._graph.nodes and key in self._graph.forwards_plan(tuple(one)) for one in dependencies)

    def _latest(self, keys: List[Key]) -> List[Key]:
        """`keys` includes the dependencies of each."""
        followed: Set[Key] = {parent.key for key in keys for parent in self._graph.node_map[key].parents if parent.key[0] == key[0]}
        return [key for key in keys if key not in followed]
