"""Finds the fields and models that a migration has removed and that the code has again, and the operations that removed them."""

from typing import Any, Dict, Iterator, List, NamedTuple, Sequence, Set, Tuple

from django.db import migrations
from django.db.migrations.state import ProjectState

from ...analysis.stage.config import Key, is_third_party
from ...analysis.stage.constraints import involved_fields, named, together
from ...analysis.stage.operations import has_table, model_of, replay
from ...errors import SyzygyError
from ...judging.data_code import sql_texts
from ...judging.history import Change, Label, Stored, column_name, history_of, table_name
from ...judging.inference import Inference
from ...online.binding import RECENT_MIGRATIONS
from ...operations import DropDatabaseDefault, SetDatabaseDefault


class CannotTakeBack(SyzygyError):
    def __init__(self, why: str, hint: str) -> None:
        super().__init__(f"the removal cannot be taken back, because {why}; no file was changed\nhint: {hint}")


class Returning(NamedTuple):
    model: Label
    field: str  # empty for a model
    removals: List[Change]  # for a model, also those of its fields that return with it

    @property
    def name(self) -> str:
        return f"{self.model[1]}.{self.field}" if self.field else self.model[1]

    @property
    def removed_by(self) -> List[Key]:
        return list(dict.fromkeys(one.at.key for one in self.removals))

    def sentence(self) -> str:
        return (
            f"{'.'.join(self.removed_by[-1])} removes the {'field' if self.field else 'model'} {self.name}, which is in your models again."
        )


def returning(inference: Inference, code: ProjectState) -> List[Returning]:
    """It must have the name and the table or column that it had. A removal that is long past does not count."""
    history = history_of(inference)
    found: List[Returning] = []
    removals = [one for one in history.drops if not one.erases and not is_third_party(one.at.key[0])]
    for label, model in code.models.items() if removals else ():
        own = [one for one in removals if one.stored.table.model == label and one.stored.table.name == table_name(model)]
        known = history.state.models.get(label)
        own = [one for one in own if (not one.stored.table.dropped if known else one.stored.table is own[-1].stored.table)]
        last = {one.stored.field_name: one.stored for one in own}
        back = {name: stored for name, stored in last.items() if _is_column_of(model, stored) and not (known and name in known.fields)}
        if not own or not has_table(model.options):
            continue
        if known:
            found += (Returning(label, name, [one for one in own if one.stored is stored]) for name, stored in back.items())
        elif any(one.stored.parent is None for one in own):
            gone = [stored for stored in back.values() if stored.table.columns.get(stored.name, stored) is stored]  # not added again
            found.append(Returning(label, "", [one for one in own if one.stored.parent is None or one.stored in gone]))
    return [one for one in found if not _is_long_past(inference, one.removed_by[-1])]


def _is_column_of(model: Any, stored: Stored) -> bool:
    field = model.fields.get(stored.field_name)
    if field is None or getattr(field.remote_field, "through", None) or stored.is_generated:
        return False
    return (column_name(stored.field_name, field), bool(field.many_to_many)) == (stored.name, stored.is_many)


def _is_long_past(inference: Inference, key: Key) -> bool:
    is_deployed = inference.config.is_historical(key) or bool(inference.graph.nodes[key].replaces)
    return is_deployed and sum(later[0] == key[0] for later in inference.graph.backwards_plan(key)) > RECENT_MIGRATIONS


class Removals:
    """The operations to take out of their files. Raises :class:`CannotTakeBack`."""

    def __init__(self, inference: Inference, chosen: Sequence[Returning]) -> None:
        self._changes = [change for one in chosen for change in one.removals]
        self.operations: Dict[Key, Set[int]] = {}
        self.defaults: Dict[Tuple[str, str, str], Any] = {}  # by app, model and field: those of SetDatabaseDefault that stay in force
        self.state = inference.empty_state()  # after all migrations, without these operations
        for migration in inference.ordered:
            app, key = migration.app_label, (migration.app_label, migration.name)
            changes = [one for one in self._changes if one.at.key == key]
            for number, operation in enumerate(migration.operations):
                if here := [one for one in changes if one.at.operation == number]:
                    _require_only_removal(migration, operation, here)
                if here or (changes and self._prepares_removal(app, operation, changes)):
                    self.operations.setdefault(key, set()).add(number)
                    continue
                if isinstance(operation, SetDatabaseDefault):
                    self.defaults[app, operation.model_name.lower(), operation.name] = operation.default
                elif isinstance(operation, (DropDatabaseDefault, migrations.RemoveField)):
                    self.defaults.pop((app, operation.model_name.lower(), operation.name), None)
                elif isinstance(operation, migrations.RenameModel):
                    for old in [one for one in self.defaults if one[:2] == (app, operation.old_name_lower)]:
                        self.defaults[app, operation.new_name_lower, old[2]] = self.defaults.pop(old)
                replay(self.state, app, operation)

    def _prepares_removal(self, app: str, operation: Any, changes: List[Change]) -> bool:
        """Whether it removes a default, an index or a constraint only because that would go with the column."""
        model = self.state.models.get((app, model_of(operation)))
        stored = [one.stored for one in changes if model and model.name_lower in one.stored.table.names]
        if not stored:
            return False
        is_whole = any(one.stored is stored[0].table for one in self._changes)
        fields = set(model.fields) if is_whole else {one.field_name for one in stored}
        if isinstance(operation, DropDatabaseDefault):
            return operation.name in fields
        if isinstance(operation, (migrations.RemoveIndex, migrations.RemoveConstraint)):
            keys = [involved_fields(named(model, operation.name), model)]
        elif isinstance(operation, migrations.AlterUniqueTogether) and together(model) > set(operation.option_value or ()):
            keys = [set(names) for names in together(model) - set(operation.option_value or ())]
        else:
            return False
        if not (is_whole or isinstance(operation, migrations.RemoveIndex)):  # the rows of a new column may violate a constraint
            fields = {name for name in fields if name in model.fields and model.fields[name].null}
        back = (one.stored for one in self._changes if one.stored.parent is stored[0].table)
        staying = {one.field_name for one in (*back, *stored[0].table.columns.values())}
        return all(key & fields and key <= staying for key in keys)


def _require_only_removal(migration: Any, operation: Any, changes: List[Change]) -> None:
    if migration.replaces or getattr(migration, "finished_by", ""):
        what = "is a squashed migration" if migration.replaces else "has online steps that move the values to another column"
        raise CannotTakeBack(f"{migration} {what}", "Give the returning field or model another name, and fill it in a data migration.")
    for parts in (list(_database_parts(operation)), getattr(operation, "state_operations", [])):
        if len(parts) > len(changes) or any(one.in_block for one in changes) or not all(_removes(one, changes) for one in parts):
            raise CannotTakeBack(
                f"the operation of {migration} that removes {changes[0].label} also does something else",
                "Give that removal an operation of its own in the same file, and rerun this command.",
            )


def _removes(part: Any, changes: List[Change]) -> bool:
    if isinstance(part, str):
        return "," not in part and not any(one.leaves for one in changes)
    is_removal = isinstance(part, (migrations.RemoveField, migrations.DeleteModel))
    return is_removal and any(part.name_lower in one.stored.names for one in changes)


def _database_parts(operation: Any) -> Iterator[Any]:
    """Operations, and the text of each SQL statement."""
    if isinstance(operation, migrations.SeparateDatabaseAndState):
        for inner in operation.database_operations:
            yield from _database_parts(inner)
    else:
        yield from sql_texts(operation) if isinstance(operation, migrations.RunSQL) else [operation]
