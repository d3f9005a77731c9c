"""The migration files of this release, and the plans that take a tenant to a goal.

Loading the files and rendering their models is most of what ``migrate_schemas`` spends on a schema. Here, tenants share both.
"""

import copy
from functools import lru_cache
from typing import AbstractSet, Any, Dict, FrozenSet, List, NamedTuple, Optional, Set, Tuple

from django.db.migrations.exceptions import AmbiguityError
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.recorder import MigrationRecorder
from django.db.migrations.state import ProjectState

from ..analysis.migration_sql import load
from ..applying.executor import DjangoPlan, names_of
from ..database.fence import Name
from ..errors import SyzygyError
from .schemas import History

STATES_CACHED = 4  # rendered; a sweep alternates between few histories


class Goal(NamedTuple):
    """What a tenant must have recorded, and what it must not. It may differ from the lead only in `ahead`."""

    add: Tuple[Name, ...]  # in the lead's order
    remove: FrozenSet[Name] = frozenset()
    ahead: FrozenSet[Name] = frozenset()

    def is_met_by(self, history: History) -> bool:
        return history.issuperset(self.add) and history.isdisjoint(self.remove)


class Graph:
    """The migrations, with the squashed ones among `divided` replaced by their parts."""

    def __init__(self, divided: Optional[AbstractSet[Name]]) -> None:
        self.loader = load(divided=divided)
        self.nodes: Dict[Name, Any] = self.loader.graph.nodes
        self.order = self.closure(self.loader.graph.leaf_nodes())
        self.state = lru_cache(STATES_CACHED)(self._state)

    def closure(self, targets: List[Name]) -> List[Name]:
        return list(dict.fromkeys(key for target in targets for key in self.loader.graph.forwards_plan(target)))

    def _state(self, applied: History) -> ProjectState:
        state = ProjectState(real_apps=self.loader.unmigrated_apps)
        for key in filter(applied.__contains__, self.order):
            self.nodes[key].mutate_state(state, preserve=False)
        state.apps  # noqa: B018 (its clones are then rendered too)
        return state


class Files:
    def __init__(self) -> None:
        self._finest = Graph(None)
        self.disk: Dict[Name, Any] = self._finest.loader.disk_migrations
        self._squashes = [key for key, migration in self.disk.items() if migration.replaces]
        self._graphs = {frozenset(self._squashes): self._finest}
        self.known = frozenset(self.disk).union(*map(self.parts, self._squashes))

    def parts(self, key: Name) -> Tuple[Name, ...]:
        """The records that make it applied."""
        return names_of(self.disk, ".".join(key))[1] or (key,)

    def is_applied(self, key: Name, history: AbstractSet[Name]) -> bool:
        return all(part in history for part in self.parts(key))

    def graph_between(self, history: History, goal: Goal) -> Graph:
        after = history.union(goal.add) - goal.remove

        def is_divided(squash: Name) -> bool:
            parts = self.parts(squash)
            is_partial = any(not records.isdisjoint(parts) and not records.issuperset(parts) for records in (history, after))
            return is_partial or any(part in self.disk and awaits_finish(self.disk[part], after) for part in parts)

        divided = frozenset(filter(is_divided, self._squashes))
        if divided not in self._graphs:
            self._graphs[divided] = Graph(divided)
        return self._graphs[divided]

    def requested(self, app: Optional[str], name: Optional[str]) -> Goal:
        """What ``migrate APP NAME`` asks of a schema."""
        loader = self._finest.loader
        graph = loader.graph
        if app and app not in loader.migrated_apps:
            raise SyzygyError(f"no installed app with migrations has the label {app}; manage.py showmigrations lists the labels")
        if not (app and name):
            targets, later = graph.leaf_nodes(app), []
        elif name == "zero":
            targets, later = [], graph.root_nodes(app)
        else:
            targets = [self._named(app, name)]
            later = [child.key for child in graph.node_map[targets[0]].children if child.key[0] == app]
        add = [part for key in self._finest.closure(targets) for part in self.parts(key)]
        add += [squash for squash in self._squashes if self.is_applied(squash, set(add))]
        return Goal(tuple(add), frozenset(part for first in later for key in graph.backwards_plan(first) for part in self.parts(key)))

    def _named(self, app: str, prefix: str) -> Name:
        try:
            key = (app, self._finest.loader.get_migration_by_prefix(app, prefix).name)
        except (AmbiguityError, KeyError):
            raise SyzygyError(f"{prefix} does not match exactly one migration of {app}; manage.py showmigrations lists them") from None
        if key in self._finest.nodes:
            return key
        last = self.parts(key)[-1]
        return next(node for node in self._finest.nodes if last in self.parts(node))


def awaits_finish(migration: Any, history: AbstractSet[Name]) -> bool:
    """Whether it has online steps that must leave the schema usable by both releases."""
    finished_by = getattr(migration, "finished_by", "")
    return bool(finished_by) and (migration.app_label, finished_by) not in history


class GoalExecutor(MigrationExecutor):
    """Plans from a tenant's history to a goal, whatever the targets are. If something must be reverted, it plans only that."""

    def __init__(self, connection: Any, progress_callback: Any, files: Files, history: History, goal: Goal) -> None:
        self.connection, self.progress_callback, self.recorder = connection, progress_callback, MigrationRecorder(connection)
        self._files, self._goal, self._graph = files, goal, files.graph_between(history, goal)
        applied = (history - set(files.disk)).union(key for key in files.disk if files.is_applied(key, history))
        self.loader = copy.copy(self._graph.loader)
        self.loader.connection, self.loader.applied_migrations = connection, dict.fromkeys(applied)
        self.loader.project_state = self._project_state

    def migration_plan(self, targets: Any, clean_start: bool = False) -> DjangoPlan:
        nodes, order = self._graph.nodes, self._graph.order
        if clean_start:
            return [(nodes[key], False) for key in order]
        applied = self.loader.applied_migrations
        reverted = [key for key in reversed(order) if key in applied and not self._goal.remove.isdisjoint(self._files.parts(key))]
        return [(nodes[key], bool(reverted)) for key in reverted or self._missing()]

    def _missing(self) -> List[Name]:
        graph = self.loader.graph
        node_of = {self._files.parts(key)[-1]: key for key in graph.nodes}
        done: Set[Name] = set(self.loader.applied_migrations)
        missing: List[Name] = []
        for key in filter(None, map(node_of.get, self._goal.add)):
            if key not in done:
                is_ready = all(parent.key in done for parent in graph.node_map[key].parents)  # a dependency may have been added since
                due = [key] if is_ready else [needed for needed in graph.forwards_plan(key) if needed not in done]
                missing += due
                done.update(due)
        return missing

    def _migrate_all_forwards(self, state: ProjectState, plan: DjangoPlan, full_plan: DjangoPlan, **named: Any) -> ProjectState:
        return super()._migrate_all_forwards(state, plan, plan, **named)  # Django would reorder the plan

    def _create_project_state(self, with_applied_migrations: bool = False) -> ProjectState:
        if not with_applied_migrations:
            return super()._create_project_state()
        return self._graph.state(frozenset(self._graph.nodes.keys() & self.loader.applied_migrations.keys())).clone()

    def _project_state(self, *args: Any, **named: Any) -> ProjectState:
        if args or named:
            return self._graph.loader.project_state(*args, **named)
        return self._graph.state(frozenset(self._graph.nodes)).clone()
