"""What a project's migrations add, drop and may copy, by name. One pass over the files; no model is rendered and no query is run.

A table or column keeps its identity when it is renamed, and when it enters or leaves Django's state.
"""

import itertools
import re
from contextlib import suppress
from dataclasses import dataclass, field
from functools import lru_cache
from typing import AbstractSet, Any, Dict, Iterator, List, NamedTuple, Optional, Set, Tuple

from django.db import migrations
from django.db.migrations.operations.fields import FieldOperation
from django.db.migrations.state import ProjectState
from django.db.migrations.utils import resolve_relation
from django.db.models import NOT_PROVIDED, UniqueConstraint

from ..analysis.sql.reads import BLOCK_SYNTAX, NAME, plain
from ..analysis.sql.statements import statements
from ..analysis.stage.config import Key
from ..analysis.stage.constraints import UniqueKey, key_of, unique_keys
from ..analysis.stage.fields import db_default
from ..analysis.stage.operations import has_table, model_of, replay
from .data_code import DataCode, assigned_by, code_of_python, code_of_sql, sql_texts
from .inference import Inference

Label = Tuple[str, str]  # of a model: its app, and its name in lower case

_NOT_A_COLUMN = r"(?!(?:CONSTRAINT|CHECK|UNIQUE|PRIMARY|FOREIGN|EXCLUDE|INDEX|KEY|TO)\b)"
_KEY_OPERATIONS = (migrations.AddConstraint, migrations.RemoveConstraint, migrations.AlterUniqueTogether, migrations.AlterField)


class Place(NamedTuple):
    key: Key
    operation: int
    order: int  # in the whole history


@dataclass(eq=False)
class Stored:
    """A table, or a column. A many-to-many field counts as a column of its model, and as a table."""

    name: str  # in the database
    parent: Optional["Stored"] = None  # the table of a column
    model: Optional[Label] = None  # of a table: the last that it had
    field_name: str = ""
    names: Set[str] = field(default_factory=set)  # all that it has had, in Python and in the database
    columns: Dict[str, "Stored"] = field(default_factory=dict)
    refers_to: Optional["Stored"] = None
    is_many: bool = False
    is_generated: bool = False
    added: Optional[Place] = None
    dropped: Optional[Place] = None
    left: Optional[Place] = None  # where the models lost it, while it stayed in the database

    @property
    def table(self) -> "Stored":
        return self.parent or self

    @property
    def is_table(self) -> bool:
        return self.parent is None or self.is_many


class Change(NamedTuple):
    at: Place
    stored: Stored
    label: str  # for example "field order.note"
    erases: bool = False  # it deletes or overwrites values, and keeps the table or column
    in_block: bool = False
    leaves: bool = False  # it only leaves the models, which hides its values from new code as a drop does

    def discards_values(self, pending: AbstractSet[Key]) -> bool:
        """For a drop: whether it is pending, and removes from the database what is there now."""
        added = self.stored.added or self.stored.table.added
        return self.at.key in pending and not (self.erases or self.leaves or (added and added.key in pending))


class Run(NamedTuple):
    """Code that may write rows."""

    at: Place
    code: DataCode
    operation: Any
    into: Optional[Stored] = None  # the table that its SQL inserts into


class Relabel(NamedTuple):
    at: Place
    old: Label
    new: Label
    created_by: Optional[Key]
    renames_content_type: bool = False
    is_move: bool = False  # another model takes over the table


class NewKey(NamedTuple):
    at: Place
    table: Stored
    label: str  # for example "order (number)"
    keys: Tuple[UniqueKey, ...] = ()


class Fill(NamedTuple):
    """An operation for which Django writes a field's default, if it has one, into existing rows."""

    at: Place
    column: Stored
    label: str  # for example "field order.number"
    field: Any
    is_addition: bool  # otherwise the field becomes required
    is_unique: bool


class Removal(NamedTuple):
    """A field with a unique or foreign key, whose column is dropped alone or with its table."""

    at: Place
    column: Stored
    label: str  # for example "field order.note"
    field: Any


class History:
    def __init__(self, inference: Inference) -> None:
        self.additions: List[Change] = []
        self.drops: List[Change] = []
        self.runs: List[Run] = []
        self.relabels: List[Relabel] = []
        self.unique_keys: List[NewKey] = []
        self.fills: List[Fill] = []
        self.removals: List[Removal] = []
        self.foreign_keys: Set[Stored] = set()
        self._tables: Dict[str, Stored] = {}
        self._departures: List[Change] = []  # of what is in the database, and in no model
        self._created_by: Dict[Label, Optional[Key]] = {}
        self._state, self._order = inference.empty_state(), itertools.count()
        self._real_state = self._state  # while the database operations of a SeparateDatabaseAndState change a copy
        for migration in inference.ordered:
            self._known_keys: Dict[Label, List[UniqueKey]] = {}  # those that the migration has found, even if it has removed them since
            for number, operation in enumerate(migration.operations):
                self._at = Place((migration.app_label, migration.name), number, next(self._order))
                with suppress(Exception):  # operations and fields are arbitrary code, and inference reports those that it cannot analyse
                    self._read(operation, in_database=True)
                    if isinstance(operation, (migrations.CreateModel, migrations.DeleteModel)) or hasattr(operation, "state_operations"):
                        self._follow_tables()
                        self._follow_departures()

    @property
    def state(self) -> ProjectState:
        """After all migrations."""
        return self._real_state

    @property
    def questionable(self) -> Set[Key]:
        """The migrations that can raise a question."""
        places = (one.at for one in self.drops), (one.at for one in self.relabels), (one.at for one in self.unique_keys)
        return {at.key for at in itertools.chain(*places, (one.at for one in self.fills if one.is_unique))}

    def _read(self, operation: Any, in_database: bool) -> None:
        """Also applies the operation to the state."""
        app, self._at = self._at.key[0], self._at._replace(order=next(self._order))
        label = (app, model_of(operation) or "")
        if isinstance(operation, (migrations.SeparateDatabaseAndState, migrations.RunSQL)):
            if in_database:
                self._read_database_part(operation)
            for inner in operation.state_operations:
                self._read(inner, in_database=False)
            return
        if in_database and (code := code_of_python(operation)):
            self.runs.append(Run(self._at, code, operation))
        model = self._state.models.get(label)
        if in_database and model and has_table(model.options) and isinstance(operation, _KEY_OPERATIONS):
            self._note_unique_keys(model, operation)
        if isinstance(operation, FieldOperation) and model and has_table(model.options):
            self._change_field(model, operation, in_database)
        elif isinstance(operation, (migrations.CreateModel, migrations.DeleteModel, migrations.RenameModel, migrations.AlterModelTable)):
            self._change_model(label, operation, in_database)
        else:
            replay(self._state, app, operation)

    def _read_database_part(self, operation: Any) -> None:
        for text in sql_texts(operation):
            self._read_sql(text, operation)
        if getattr(operation, "database_operations", None):
            state, self._state = self._state, self._state.clone()
            try:
                for inner in operation.database_operations:
                    self._read(inner, in_database=True)
            finally:
                self._state = state

    # ---- Django's operations

    def _change_model(self, label: Label, operation: Any, in_database: bool) -> None:
        old = self._state.models.get(label)
        table = self._table(table_name(old)) if old and in_database and has_table(old.options) else None
        if old and table and isinstance(operation, migrations.DeleteModel):
            for name in old.fields:
                self._note_removal(old, name)
            self._drop(table)
        elif old and isinstance(operation, migrations.DeleteModel) and not old.options.get("proxy"):
            self._leave(self._tables.get(table_name(old)))
        replay(self._state, label[0], operation)
        new_label = (label[0], operation.new_name_lower) if isinstance(operation, migrations.RenameModel) else label
        is_labelled = self._state is self._real_state  # content types follow the state
        if is_labelled and isinstance(operation, migrations.CreateModel):
            self._created_by[label] = self._at.key
        elif is_labelled and new_label != label:
            self.relabels.append(Relabel(self._at, label, new_label, self._created_by.get(label), renames_content_type=in_database))
            self._created_by[new_label] = self._created_by.get(label)
        new = self._state.models.get(new_label)
        if new is None or not has_table(new.options):
            return
        if table:
            self._rename(table, table_name(new))
        table = self._table(table_name(new))
        table.names.add(new_label[1])
        if is_labelled and table.model in (None, label):
            table.model = new_label
        if isinstance(operation, migrations.CreateModel):
            for name in new.fields:
                self._column_of(new, name)
            if in_database:
                self._add(table)

    def _change_field(self, model: Any, operation: Any, in_database: bool) -> None:
        old = self._column_of(model, operation.name) if in_database else None
        was_optional = getattr(model.fields.get(operation.name), "null", False)
        if old and isinstance(operation, migrations.RemoveField):
            self._note_removal(model, operation.name)
            self._drop(old)
        elif isinstance(operation, migrations.RemoveField) and operation.name in model.fields:
            self._leave(self._table(table_name(model)).columns.get(column_name(operation.name, model.fields[operation.name])))
        replay(self._state, model.app_label, operation)
        name = operation.new_name if isinstance(operation, migrations.RenameField) else operation.name
        if old and name in model.fields:
            self._rename(old, column_name(name, model.fields[name]))
        new = self._column_of(model, name)
        if new and in_database and isinstance(operation, migrations.AddField):
            self._add(new)
        if new and in_database and operation.field is not None and not new.is_many:
            is_addition, field = isinstance(operation, migrations.AddField), operation.field
            if is_addition or (was_optional and not field.null and (field.has_default() or db_default(field) is not NOT_PROVIDED)):
                is_unique = any(key.is_only_on(name) for key in unique_keys(model))
                self.fills.append(Fill(self._at, new, self._change(new).label, field, is_addition, is_unique))

    def _note_removal(self, model: Any, name: str) -> None:
        field, column = model.fields[name], self._column_of(model, name)
        if column and (field.is_relation or field.unique):
            self.removals.append(Removal(self._at, column, self._change(column).label, field))

    def _column_of(self, model: Any, name: str) -> Optional[Stored]:
        """None if the model has no such field, or the field stores nothing itself."""
        declared = model.fields.get(name)
        remote = getattr(declared, "remote_field", None)
        if declared is None or getattr(remote, "through", None):
            return None
        column = self._column(self._table(table_name(model)), column_name(name, declared))
        column.names.add(name.lower())
        column.field_name, column.is_many = name, bool(declared.many_to_many)
        column.is_generated = bool(getattr(declared, "generated", False))
        if remote is not None:
            self._refer(column, _related_table(self._state, resolve_relation(remote.model, model.app_label, model.name_lower)))
        return column

    def _follow_tables(self) -> None:
        """Notes the tables that have passed from one model to another."""
        orphans = [table for table in self._tables.values() if table.model and table.model not in self._state.models]
        labels = {table_name(model): label for label, model in self._state.models.items()} if orphans else {}
        for table in orphans:
            if table.model and table.name in labels:
                self.relabels.append(Relabel(self._at, table.model, labels[table.name], self._created_by.get(table.model), is_move=True))
                table.model = labels[table.name]

    def _leave(self, stored: Optional[Stored]) -> None:
        """`stored` is None if the database operations have dropped or renamed it."""
        if stored and stored.table.model:
            stored.left = self._at
            self._departures.append(self._change(stored)._replace(leaves=True))
            self.drops.append(self._departures[-1])

    def _follow_departures(self) -> None:
        """What another field or model has taken over has not left."""
        self._departures = [one for one in self._departures if not (one.stored.dropped or one.stored.table.dropped)]
        for one in [one for one in self._departures if self._is_in_a_model(one.stored)]:
            one.stored.left = None
            self._departures.remove(one)
            self.drops.remove(one)

    def _is_in_a_model(self, stored: Stored) -> bool:
        for model in self._state.models.values():
            if stored.is_many and table_name(model) == f"{stored.table.name}_{stored.name}":
                return True
            if table_name(model) == stored.table.name and not model.options.get("proxy"):
                if stored.parent is None or any(column_name(*one) == stored.name for one in model.fields.items()):
                    return True
        return False

    def _note_unique_keys(self, model: Any, operation: Any) -> None:
        if isinstance(operation, migrations.AlterField):
            if operation.field.unique == getattr(model.fields.get(operation.name), "unique", False):
                return
            keys = [UniqueKey(frozenset([operation.name]))] if operation.field.unique else []
        elif isinstance(operation, migrations.AlterUniqueTogether):
            keys = [UniqueKey(frozenset(names)) for names in sorted(operation.option_value or ())]
        elif isinstance(getattr(operation, "constraint", None), UniqueConstraint):
            keys = [key_of(operation.constraint) or UniqueKey(frozenset([operation.constraint.name]))]
        else:
            keys = []
        known = self._known_keys.setdefault((model.app_label, model.name_lower), [])
        known += unique_keys(model)
        if new := [
            f"({', '.join(sorted(key.fields))})" for key in keys if key not in known and key._replace(is_deferrable=False) not in known
        ]:
            self.unique_keys.append(
                NewKey(self._at, self._table(table_name(model)), f"{model.name_lower} {' and '.join(new)}", tuple(keys))
            )

    # ---- SQL

    def _read_sql(self, text: str, operation: Any) -> None:
        statement = " ".join(statements(text))
        self._at = self._at._replace(order=next(self._order))
        self._read_statement(statement, in_block=False)
        if code := code_of_sql(text):
            into = re.match(rf"(?i)(?:(?:INSERT|MERGE) INTO|CREATE (?:\w+ )?TABLE(?: IF NOT EXISTS)?) {NAME}", statement)
            self.runs.append(Run(self._at, code, operation, self._table(into[1]) if into else None))
        for inner in statements(BLOCK_SYNTAX.sub(";", text)) if re.match(r"(?i)DO\b", statement) else ():
            self._at = self._at._replace(order=next(self._order))
            self._read_statement(inner, in_block=True)

    def _read_statement(self, statement: str, in_block: bool) -> None:
        if found := re.match(rf"(?i)CREATE (\w+ )?TABLE (IF NOT EXISTS )?{NAME}(.*)", statement):
            if not (found[2] and plain(found[3]) in self._tables):
                is_lasting = not re.match(r"(?i)TEMP", found[1] or "") and not re.match(r"(?i) PARTITION OF\b", found[4])
                self._add(self._table(found[3]), is_lasting)
                self._read_references(self._table(found[3]), found[4])
        elif found := re.match(r"(?i)DROP TABLE (?:IF EXISTS )?(.*)", statement):
            for name in _listed(found[1]):
                self._drop(self._table(name), in_block)
        elif found := re.match(rf"(?i)ALTER TABLE (?:IF EXISTS |ONLY )*{NAME} (.*)", statement):
            self._read_alteration(self._table(found[1]), found[2], in_block)
        elif not in_block:  # a block's own text would count as the copy
            self._read_erasure(statement)

    def _read_erasure(self, statement: str) -> None:
        if found := re.match(r"(?i)(?:DELETE FROM|TRUNCATE(?: TABLE)?) (?:ONLY )?(.*?)(?: WHERE .*)?$", statement):
            self.drops += (self._change(self._table(name))._replace(erases=True) for name in _listed(found[1]))
        elif found := re.match(rf"(?i)UPDATE (?:ONLY )?{NAME}", statement):
            self.drops += (self._change(self._column(self._table(found[1]), name))._replace(erases=True) for name in assigned_by(statement))

    def _read_alteration(self, table: Stored, actions: str, in_block: bool) -> None:
        if found := re.match(rf"(?i)RENAME TO {NAME}", actions):
            self._rename(table, plain(found[1]))
        elif found := re.match(rf"(?i)RENAME {_NOT_A_COLUMN}(?:COLUMN )?{NAME} TO {NAME}", actions):
            self._rename(self._column(table, found[1]), plain(found[2]))
        for verb, if_needed, name in re.findall(
            rf"(?i)(?:^|, ?)(ADD|DROP) {_NOT_A_COLUMN}(?:COLUMN )?(IF (?:NOT )?EXISTS )?{NAME}", actions
        ):
            if verb.upper() == "DROP":
                self._drop(self._column(table, name), in_block)
            elif not (if_needed and plain(name) in table.columns):
                self._add(self._column(table, name))
        self._read_references(table, actions)

    def _read_references(self, table: Stored, definition: str) -> None:
        for name in re.findall(rf"(?i)\bREFERENCES {NAME}", definition):
            self._refer(Stored("", table), name)

    # ---- tables and columns

    def _table(self, name: str) -> Stored:
        """One that no migration has created is assumed to exist, and so is a column."""
        name = plain(name)
        if name not in self._tables:
            self._tables[name] = Stored(name, names={name})
        return self._tables[name]

    def _column(self, table: Stored, name: str) -> Stored:
        name = plain(name)
        if name not in table.columns:
            table.columns[name] = Stored(name, table, names={name})
        return table.columns[name]

    def _siblings(self, stored: Stored) -> Dict[str, Stored]:
        return stored.parent.columns if stored.parent else self._tables

    def _refer(self, column: Stored, table: str) -> None:
        column.refers_to = self._table(table)
        self.foreign_keys.add(column)

    def _add(self, stored: Stored, can_hold_values: bool = True) -> None:
        stored.added = self._at
        if can_hold_values and not stored.is_generated:
            self.additions.append(self._change(stored))

    def _rename(self, stored: Stored, name: str) -> None:
        self._siblings(stored).pop(stored.name)
        self._siblings(stored)[name], stored.name = stored, name
        stored.names.add(name)

    def _drop(self, stored: Stored, in_block: bool = False) -> None:
        self.drops.append(self._change(stored)._replace(in_block=in_block))
        self._siblings(stored).pop(stored.name)
        stored.dropped = self._at

    def _change(self, stored: Stored) -> Change:
        model = self._state.models.get(stored.table.model)
        if stored.parent is None:
            return Change(self._at, stored, f"model {model.name_lower}" if model else f"table {stored.name}")
        if model and stored.field_name in model.fields:
            return Change(self._at, stored, f"field {model.name_lower}.{stored.field_name}")
        return Change(self._at, stored, f"column {stored.parent.name}.{stored.name}")


@lru_cache(maxsize=1)
def history_of(inference: Inference) -> History:
    return History(inference)


def table_name(model: Any) -> str:
    return plain(str(model.options.get("db_table") or f"{model.app_label}_{model.name_lower}").rpartition(".")[2])


def _related_table(state: ProjectState, label: Label) -> str:
    model = state.models.get(label)
    if model is None:
        return "_".join(label)
    bases = [base for base in model.bases if isinstance(base, str)] if model.options.get("proxy") else []
    return _related_table(state, resolve_relation(bases[0], model.app_label)) if bases else table_name(model)


def column_name(name: str, declared: Any) -> str:
    return plain(declared.db_column or (f"{name}_id" if declared.is_relation and not declared.many_to_many else name))


def _listed(names: str) -> Iterator[str]:
    return (found[1] for found in re.finditer(rf"(?:^|, ?){NAME}", names))
