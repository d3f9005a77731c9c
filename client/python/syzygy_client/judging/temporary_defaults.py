"""Lets a migration branch off before those that only drop the temporary defaults of new fields, so that it can fill them pre-deploy."""

from typing import Any, Dict, Iterable, List, Set, Tuple

from django.db import migrations
from django.db.migrations.autodetector import MigrationAutodetector

from ..analysis.stage.config import Key
from ..analysis.stage.fields import alterations
from ..analysis.stage.operations import model_of, replay
from ..analysis.stage.verdict import Kind
from ..daemon.plan import POST_DEPLOY
from ..online.footprints import Footprint, footprint
from ..operations import DropDatabaseDefault
from .inference import Inference
from .waiting import deferred


class TemporaryDefaults:
    def __init__(self, inference: Inference) -> None:
        self._inference, self._graph = inference, inference.graph
        self._passable: Set[Key] = set()  # they wait, and only drop defaults or are empty
        self._footprints: Dict[Key, List[Footprint]] = {}
        state, waiting = inference.empty_state(), deferred(inference)
        for migration in inference.ordered:
            key = (migration.app_label, migration.name)
            is_passable = key in waiting and not (getattr(migration, "finishes", "") or migration.replaces or inference.has_failed(key))
            is_passable &= bool(migration.operations) or len(migration.dependencies) > 1  # else its author has yet to write it
            follows = any(parent.key in self._footprints for parent in self._graph.node_map[key].parents)
            touched = []
            for operation in migration.operations:
                is_passable = is_passable and self._drops_default(key[0], operation, state)
                if is_passable or follows:  # code that names the field does not depend on its default
                    touched.append(footprint(key[0], operation, state)._replace(words=frozenset()))
                replay(state, key[0], operation)
            if is_passable:
                self._passable.add(key)
            if is_passable or follows:
                self._footprints[key] = touched

    def _drops_default(self, app: str, operation: Any, state: Any) -> bool:
        model = state.models.get((app, model_of(operation)))
        if type(operation) is not migrations.AlterField or model is None or operation.name not in model.fields:
            return isinstance(operation, DropDatabaseDefault)
        found = alterations(model.fields[operation.name], operation.field, operation.name, "", self._inference.connection)
        return list(found) == ["db_default"] and found["db_default"].kind is Kind.POST_DEPLOY

    def before(self, keys: Iterable[Key]) -> Tuple[List[Key], List[Key]]:
        """The dependencies to use instead of `keys`, and the migrations that drop a default and that those avoid."""
        todo, seen = list(keys), set()
        while todo:
            if (key := todo.pop()) not in seen:
                seen.add(key)
                todo += [parent.key for parent in self._graph.node_map[key].parents if key in self._passable]
        found = seen - self._passable
        implied = {earlier for key in found for earlier in self._graph.forwards_plan(key)[:-1] if earlier[0] == key[0]}
        return sorted(found - implied), sorted(key for key in seen - found - implied if self._graph.nodes[key].operations)

    def branched(self, empty: Any) -> Tuple[List[Any], List[Key]]:
        """The migrations to write for the one of ``--empty``, and those that it now avoids."""
        leaves = list(map(tuple, empty.dependencies))
        needs, avoided = self.before(leaves)
        if not avoided:
            return [empty], []
        empty.dependencies, number = needs, MigrationAutodetector.parse_number(empty.name) or 0
        merge = migrations.Migration(f"{number + 1:04}_merge_{empty.name.partition('_')[2]}", empty.app_label)
        vars(merge).update(dependencies=[*leaves, (empty.app_label, empty.name)], stage=POST_DEPLOY, generated_stage=POST_DEPLOY)
        return [empty, merge], avoided

    def advice(self, key: Key, blocker: Key) -> str:
        """How an existing pre-deploy migration can avoid `blocker`. Empty if it cannot."""
        if blocker not in self._passable:
            return ""
        behind, changes = set(self._graph.backwards_plan(blocker)), []
        for one in sorted(behind.intersection(self._graph.forwards_plan(key)) - self._passable):
            if self._inference.verdict(one).kind is Kind.POST_DEPLOY:
                return ""
            for parent in sorted(behind & self._passable & {parent.key for parent in self._graph.node_map[one].parents}):
                needs, avoided = self.before([parent])
                later = [touched for after in self._graph.backwards_plan(one) for touched in self._footprints[after]]
                if any(dropping.conflicts(touched) for passed in avoided for dropping in self._footprints[passed] for touched in later):
                    return ""
                changes.append(f"In {'.'.join(one)}, replace the dependency {_shown([parent])} with {_shown(needs)}.")
        return (
            f"{'.'.join(blocker)} changes nothing but temporary defaults, so it can run last. {' '.join(changes)} "
            "After the edit, run: python manage.py makemigrations --merge"
        )


def _shown(keys: List[Key]) -> str:
    return ", ".join(f'("{app}", "{name}")' for app, name in keys)
