"""Orders the replacement of a unique key. Django drops the old key first, which is safe only within one transaction."""

from dataclasses import dataclass, field
from typing import Any, Iterator, List, NamedTuple, Optional, Set, Tuple

from django.db import migrations
from django.db.migrations.state import ProjectState

from ..analysis.stage.constraints import UniqueKey, is_key, key_of, mentioned_names, named, together
from ..analysis.stage.operations import model_of, replay
from ..online.footprints import Footprint, footprint
from .renames import Changes


@dataclass
class Replacements:
    """The operations that drop a model's unique keys and add others."""

    pairs: List[Tuple[Any, Any]] = field(default_factory=list)  # each addition with a removal that must not run before it
    swaps: List[Any] = field(default_factory=list)  # the additions that follow a removal in its migration, as under the same name
    implied: List[Any] = field(default_factory=list)  # the additions that old code cannot notice, because an old key is stricter
    gaps: List[str] = field(default_factory=list)  # the models whose old key has to go first
    after_primary: List[Tuple[Any, Any]] = field(default_factory=list)  # each addition with the AlterField whose primary key it succeeds

    @property
    def unasked(self) -> List[Any]:
        """The additions that come before the deployment without a question, where they can."""
        return [operation for operation in self.implied if operation not in self.swaps]

    def warnings(self, can_roll_back: bool) -> Iterator[str]:
        """About the tables that are without their key for a while. Unless DDL can be rolled back, a shared migration does not prevent that."""
        for model in self.gaps:
            yield (
                f"{model} loses a unique key before it gets the new one, because another app's migration must run in between.\n"
                "hint: To keep duplicates out, delete the new migrations. Run makemigrations for the new key and its fields, and then for the rest."
            )
        for name in () if can_roll_back else (one.constraint.name for one in self.swaps if isinstance(one, migrations.AddConstraint)):
            yield (
                f"this database commits the drop of the unique key {name} before it builds the new one, so a duplicate can get in.\n"
                "hint: To keep duplicates out, delete the new migrations, give the new key another name, and rerun this command."
            )


class _Entry(NamedTuple):
    migration: Any
    operation: Any
    footprint: Footprint
    drops: List[UniqueKey]
    adds: List[UniqueKey]
    together: Set[Tuple[str, ...]]  # of the model, before the operation


def add_fields_first(changes: Changes, state: ProjectState) -> None:
    """Django's optimizer can join the removal and the addition of unique_together at a place where a new field does not exist yet."""
    for app, detected in changes.items():
        current = state.clone()
        for migration in detected:
            left, migration.operations = list(migration.operations), []
            while left:
                operation = left.pop(0)
                model = current.models.get((app, model_of(operation)))
                if model and (needed := [number for number, later in enumerate(left) if _adds_field_of(later, operation, model)]):
                    left.insert(needed[-1] + 1, operation)
                    operation = type(operation)(operation.name, together(model, operation.option_name) & set(operation.option_value))
                migration.operations.append(operation)
                replay(current, app, operation)


def _adds_field_of(addition: Any, operation: Any, model: Any) -> bool:
    sets_groups = isinstance(operation, (migrations.AlterUniqueTogether, migrations.AlterIndexTogether))
    if not (sets_groups and isinstance(addition, migrations.AddField) and model_of(addition) == model.name_lower):
        return False
    return addition.name not in model.fields and addition.name in mentioned_names(operation.option_value)


def add_keys_first(changes: Changes, state: ProjectState) -> Replacements:
    """Moves each removal of a key behind the new keys of its model, in `changes`. `state` is the one before them."""
    replacements = Replacements()
    for app, detected in changes.items():
        entries = _entries(app, detected, state.clone())
        models = {model_of(one.operation) for one in entries if one.drops} & {model_of(one.operation) for one in entries if one.adds}
        replacements.after_primary += _successors_of_primary_keys(app, entries, state)
        for model in sorted(filter(None, models)):
            entries = _reordered(entries, model, replacements)
        for migration in detected if models else ():
            migration.operations = [entry.operation for entry in entries if entry.migration is migration]
    return replacements


def _successors_of_primary_keys(app: str, entries: List[_Entry], state: ProjectState) -> Iterator[Tuple[Any, Any]]:
    """A table has only one primary key, so that removal cannot wait."""
    for removal in (entry.operation for entry in entries if isinstance(entry.operation, migrations.AlterField)):
        model = state.models.get((app, removal.model_name_lower))
        if model and getattr(model.fields.get(removal.name), "primary_key", False) and not removal.field.unique:
            subject = ("field", app, model.name_lower, removal.name)
            yield from ((entry.operation, removal) for entry in entries if entry.adds and subject in entry.footprint.uses)


def _entries(app: str, detected: List[Any], state: ProjectState) -> List[_Entry]:
    entries = []
    for migration in detected:
        for whole in migration.operations:
            model = state.models.get((app, model_of(whole)))
            for operation in _separated(model, whole):
                drops, adds = _keys_changed(model, operation) if model else ([], [])
                groups = together(model) if model else set()
                entries.append(_Entry(migration, operation, footprint(app, operation, state), drops, adds, groups))
                replay(state, app, operation)
    return entries


def _separated(model: Any, operation: Any) -> List[Any]:
    """Django's optimizer joins the removal and the addition of unique_together."""
    if model and _is_together(operation) and all(_keys_changed(model, operation)):
        return [migrations.AlterUniqueTogether(operation.name, together(model) & set(operation.option_value)), operation]
    return [operation]


def _keys_changed(model: Any, operation: Any) -> Tuple[List[UniqueKey], List[UniqueKey]]:
    """Those that the operation drops, and those that it adds."""
    if _is_together(operation):
        before, after = together(model), set(operation.option_value or ())
        return [UniqueKey(frozenset(names)) for names in before - after], [UniqueKey(frozenset(names)) for names in after - before]
    if isinstance(operation, migrations.RemoveConstraint):
        return _keys_of(named(model, operation.name)), []
    if isinstance(operation, migrations.AddConstraint):
        return [], _keys_of(operation.constraint)
    old = model.fields.get(operation.name) if isinstance(operation, migrations.AlterField) else None
    if old is None or old.unique == operation.field.unique or old.primary_key or operation.field.primary_key:
        return [], []
    keys = [UniqueKey(frozenset([operation.name]))]
    return (keys, []) if old.unique else ([], keys)


def _keys_of(constraint: Any) -> List[UniqueKey]:
    """An exclusion constraint, or a key on expressions, implies no other, so it gets a field that no model has."""
    if not is_key(constraint):
        return []
    return [key_of(constraint) or UniqueKey(frozenset([repr(constraint)]))]


def _reordered(entries: List[_Entry], model: str, replacements: Replacements) -> List[_Entry]:
    removals = [entry.operation for entry in entries if entry.drops and model_of(entry.operation) == model]
    swaps = []
    for removal in removals:
        start = next(index for index, entry in enumerate(entries) if entry.operation is removal)
        end = max(index for index, entry in enumerate(entries) if entry.adds and model_of(entry.operation) == model)
        if start < end:
            passed, moved = _parted(entries[start : end + 1])
            last = entries[end].migration
            if any(entry.migration is not last and _is_needed_in_place(entry) for entry in moved[1:]):
                replacements.gaps.append(f"{last.app_label}.{model}")
                return entries
            moved = [entry._replace(migration=last) for entry in moved]
            swaps += [entry.operation for entry in moved if entry.adds and model_of(entry.operation) == model]
            entries = [*entries[:start], *passed, *moved, *entries[end + 1 :]]
    own = [entry for entry in entries if model_of(entry.operation) == model]
    old_keys = [key for entry in own for key in entry.drops]
    for addition in (entry for entry in own if entry.adds):
        replacements.pairs += ((addition.operation, entry.operation) for entry in own if entry.drops)
        # The same key in another syntax needs no early migration. A deferrable key makes old code's ON CONFLICT fail.
        is_noticed = any(new in old_keys or new.is_deferrable for new in addition.adds) and addition.operation not in swaps
        if not is_noticed and all(any(old.implies(new) for old in old_keys) for new in addition.adds):
            replacements.implied.append(addition.operation)
    replacements.swaps += swaps
    return entries


def _parted(entries: List[_Entry]) -> Tuple[List[_Entry], List[_Entry]]:
    """The first entry is a removal. Returns the others that can precede it, and then it with those that need it, such as a RemoveField."""
    passed: List[_Entry] = []
    removal = entries[0]
    moved = [removal]
    for entry in entries[1:]:
        # Two changes of unique_together are rewritten below for the other order.
        obstacles = moved[1:] if _is_together(removal.operation) and _is_together(entry.operation) else moved
        (moved if any(entry.footprint.conflicts(earlier.footprint) for earlier in obstacles) else passed).append(entry)
    twin = _twin(removal, passed)
    if twin:
        final = set(twin.operation.option_value)
        both = migrations.AlterUniqueTogether(twin.operation.name, removal.together | final)
        passed = [twin._replace(operation=both) if entry is twin else entry for entry in passed]
        moved[0] = removal._replace(operation=twin.operation)
    return passed, moved


def _is_needed_in_place(entry: _Entry) -> bool:
    """Whether a migration of another app may depend on this operation, as a DeleteModel does on the removal of a foreign key."""
    return any(subject[0] == "model" and subject[1] != entry.migration.app_label for subject in entry.footprint.uses)


def _twin(removal: _Entry, passed: List[_Entry]) -> Optional[_Entry]:
    """The addition that sets the same option as the removal."""
    alike = (entry for entry in passed if _is_together(entry.operation) and model_of(entry.operation) == model_of(removal.operation))
    return next(alike, None) if _is_together(removal.operation) else None


def _is_together(operation: Any) -> bool:
    return isinstance(operation, migrations.AlterUniqueTogether)
