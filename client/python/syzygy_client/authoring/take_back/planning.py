"""Decides how the files of a removal change, and which migrations follow them. Nothing is written."""

from typing import Any, Dict, Iterator, List, NamedTuple, Optional, Sequence, Set

from django.db import migrations
from django.db.migrations.autodetector import MigrationAutodetector

from ...analysis.stage.config import Key
from ...analysis.stage.fields import is_required
from ...analysis.stage.operations import replay
from ...daemon.plan import POST_DEPLOY, PRE_DEPLOY
from ...judging.drops import names
from ...judging.history import history_of
from ...judging.inference import Inference
from ...judging.waiting import Waiting
from ...online.footprints import Footprint, footprint
from ...operations import CreateIfMissing, DropDatabaseDefault, PostponeOperations
from .returning import CannotTakeBack, Removals, Returning


class Edit(NamedTuple):
    key: Key
    removed: Set[int]  # the operations that are taken back
    others: Set[int]  # the remaining operations that change anything
    moved_to: str = ""  # the name of the new migration that gets `others`; empty if they stay
    is_emptied: bool = False  # it becomes pre-deploy
    dependencies: Optional[List[Any]] = None  # new ones, which avoid the migrations that wait


class Plan:
    """`name` is that of ``--name``. Raises :class:`CannotTakeBack`."""

    def __init__(self, inference: Inference, chosen: Sequence[Returning], name: str) -> None:
        self._inference, self._graph, self._chosen, self._name = inference, inference.graph, chosen, name
        self._removals, self._waiting = Removals(inference, chosen), Waiting(inference)
        self._footprints = self._remaining_footprints()
        self._parents = {key: {one.key for one in node.parents} for key, node in self._graph.node_map.items()}  # after the changes
        self.edits: List[Edit] = []
        for key, removed in self._removals.operations.items():
            self.edits.append(self._edit(key, removed))
        creating = {app: self._creating(app) for app in sorted({one.model[0] for one in chosen})}
        for app, migration in creating.items():
            migration.dependencies += [(other, creating[other].name) for other in sorted(self._referred_apps(app))]
        apps = sorted({*creating, *(edit.key[0] for edit in self.edits)})
        self.migrations = {app: new for app in apps if (new := [*filter(None, [creating.get(app)]), *self._joining(app)])}

    def warnings(self) -> Iterator[str]:
        """About the waiting code that was written for a removal, and may erase or move the values all the same."""
        history, moved = history_of(self._inference), {edit.key: edit.moved_to for edit in self.edits}
        for one in self._chosen:
            stored = one.removals[-1].stored
            keys = {run.at.key for run in history.runs if names(run, stored)}
            keys.update(drop.at.key for drop in history.drops if drop.erases and drop.stored is stored)
            for app, name in sorted(keys.intersection(self._waiting.reasons)):
                yield (
                    f"{app}.{moved.get((app, name)) or name} has code that uses {one.name}, and still runs where it is pending.\n"
                    "hint: If that code erases or moves the values, delete its operation before you release these files."
                )

    def _remaining_footprints(self) -> Dict[Key, List[Footprint]]:
        state, found = self._inference.empty_state(), {}
        for migration in self._inference.ordered:
            key, own = (migration.app_label, migration.name), []
            for number, operation in enumerate(migration.operations):
                if number not in self._removals.operations.get(key, ()):
                    own += [footprint(key[0], operation, state)] if key in self._waiting.reasons else []
                    replay(state, key[0], operation)
            found[key] = own
        return found

    def _edit(self, key: Key, removed: Set[int]) -> Edit:
        migration = self._graph.nodes[key]
        others = {number for number, one in enumerate(migration.operations) if not isinstance(one, PostponeOperations)} - removed
        if getattr(migration, "finishes", ""):
            return Edit(key, removed, others)
        if not self._can_overtake(key):
            return Edit(key, removed, others, is_emptied=not others)
        moved_to = self._add(key[0], f"rest_of_{key[1].partition('_')[0]}", {key, *self._parents[key]}) if others else ""
        dependencies = list(dict.fromkeys(self._waiting.avoiding(map(tuple, migration.dependencies))))
        if dependencies == list(map(tuple, migration.dependencies)):
            return Edit(key, removed, others, moved_to, True)
        self._parents[key] = set(dependencies)
        return Edit(key, removed, others, moved_to, True, dependencies)

    def _can_overtake(self, key: Key) -> bool:
        """Whether the migrations after it may run before its other operations, and before those that it waits for."""
        if key not in self._waiting.reasons:
            return False
        earlier = [one for before in self._graph.forwards_plan(key) for one in self._footprints[before]]
        later = [one for after in self._graph.backwards_plan(key)[:-1] for one in self._footprints[after]]
        return not any(one.conflicts(other) or (one.words and other.words) for one in earlier for other in later)

    def _creating(self, app: str) -> Any:
        """It directly follows the removals, so that Django runs it before the other pending migrations, whose state has the columns."""
        own = [one for one in self._chosen if one.model[0] == app]
        operations = [CreateIfMissing(one.model[1], _names([one])) for one in own if not one.field]
        for label in dict.fromkeys(one.model for one in own if one.field):
            operations += self._for_fields([one for one in own if one.model == label])
        needs = {key for one in own for key in one.removed_by}
        needs.update(one.at.key for one in history_of(self._inference).relabels if any(one.new == back.model for back in own))
        return self._migration(app, self._name or operations[0].migration_name_fragment, needs, operations, PRE_DEPLOY)

    def _for_fields(self, back: List[Returning]) -> Iterator[Any]:
        """Of one model. Old code omits the columns, so each needs a default or must accept NULL."""
        label, known = back[0].model, self._removals.defaults
        defaults = {one.field: known[(*label, one.field)] for one in back if (*label, one.field) in known}
        yield CreateIfMissing(label[1], _names(back), [one.field for one in back], defaults)
        for one in back:
            field = self._removals.state.models[label].fields.get(one.field)
            if field is None or field.primary_key:
                why = "was the primary key" if field else "is also missing from the state of a later migration"
                raise CannotTakeBack(f"{one.name} {why}", "Edit the migrations by hand, or give the returning field another name.")
            if is_required(field) and one.field not in defaults:
                field = field.clone()
                field.null = True
                yield migrations.AlterField(label[1], one.field, field)

    def _referred_apps(self, app: str) -> Set[str]:
        """The other apps with a returning model that the foreign keys of this app's returning tables and columns refer to."""
        stored = [change.stored for one in self._chosen if one.model[0] == app for change in one.removals]
        targets = {column.refers_to.model for one in stored for column in (one, *one.columns.values()) if column.refers_to}
        return {one.model[0] for one in self._chosen if not one.field and one.model in targets} - {app}

    def _joining(self, app: str) -> Iterator[Any]:
        """Gives the app one leaf again, and drops the temporary defaults that Django's state does not show."""
        own = {key: parents for key, parents in self._parents.items() if key[0] == app}
        leaves = set(own).difference(*own.values())
        back = {(*one.model, one.field) for one in self._chosen if one.model[0] == app}
        drops = [DropDatabaseDefault(*key[1:], default) for key, default in self._removals.defaults.items() if key in back]
        if drops:
            yield self._migration(app, drops[0].migration_name_fragment, leaves, drops, POST_DEPLOY)
        elif len(leaves) > 1:
            yield self._migration(app, f"merge_{self._name or 'take_back'}", leaves, [], None)

    def _migration(self, app: str, name: str, needs: Set[Key], operations: List[Any], stage: Optional[str]) -> Any:
        migration = migrations.Migration(self._add(app, name, needs), app)
        vars(migration).update(dependencies=sorted(needs), operations=operations, stage=stage, generated_stage=stage)
        return migration

    def _add(self, app: str, name: str, needs: Set[Key]) -> str:
        """Returns the name with the app's next number."""
        number = max(MigrationAutodetector.parse_number(key[1]) or 0 for key in self._parents if key[0] == app) + 1
        name = f"{number:04}_{name[:100]}"
        self._parents[app, name] = needs
        return name


def _names(back: List[Returning]) -> List[str]:
    return sorted({".".join(key) for one in back for key in one.removed_by})
