"""Finds the migrations that lose writes if old code runs between the stages. No stage accepts that; only an ignore comment or a setting does.

These findings never change a stage, so they do not affect plan hashes.
"""

import re
from typing import AbstractSet, Any, Dict, FrozenSet, Iterable, Iterator, List, NamedTuple, Optional, Set, Tuple

from django.apps import apps
from django.db import migrations

from ..forecast import scripts
from ..lint.advice import INSTEAD
from ..lint.sql import flat
from ..online.copies import copied_back
from ..statements import statements
from .config import ACCEPTED, Key, is_third_party
from .data_code import DataCode, Source, data_code
from .findings import has_ignore_comment
from .inference import Inference
from .operations import has_table, model_of, replay
from .verdict import Kind

STALE_COPY = "stale-copy"
CONTENT_TYPE = "rename-content-type"

_NAME = r'(?:(?:\w+|"[^"]+")\.)?(\w+|"[^"]+")'
_DROPPED_COLUMN = re.compile(rf"(?i)(?:^|, ?)DROP (?!CONSTRAINT\b)(?:COLUMN )?(?:IF EXISTS )?{_NAME}")


class Loss(NamedTuple):
    key: Key  # the migration that drops or renames
    operation: int
    rule: str
    why: str  # continues "it ..."
    cause: Key  # the data migration, or else the same as `key`
    is_evident: bool  # False if the data migration does not name what is dropped

    def hint(self) -> str:
        name = ".".join(self.key)
        if is_third_party(self.key[0]):
            return f'Stop the old release and run migrate without --pre-deploy. To accept the loss instead, set {ACCEPTED} = ["{name}"].'
        return f"{INSTEAD[self.rule]} To accept the loss, add this comment to {name}: # syzygy:ignore-file {self.rule} because REASON"


class _Run(NamedTuple):
    """One operation that writes rows."""

    key: Key
    code: DataCode
    is_early: bool


def losses(inference: Inference, pending: AbstractSet[Key], early: Optional[AbstractSet[Key]] = None) -> List[Loss]:
    """The losses that are not accepted, if `pending` is one release. `early` is its pre-deploy part, by default according to the stages."""
    return _unaccepted(inference, _Search(inference, pending, early, is_release=True).losses(pending))


def possible_losses(inference: Inference, keys: AbstractSet[Key]) -> List[Loss]:
    """The same for these migrations, where it is not known which of the earlier ones belong to their release."""
    return _unaccepted(inference, every_loss(inference, keys, is_release=False))


def every_loss(inference: Inference, keys: AbstractSet[Key], is_release: bool) -> List[Loss]:
    """For the linter, which applies ignore comments itself."""
    found = _Search(inference, keys if is_release else set(inference.graph.nodes), None, is_release).losses(keys)
    return [one for one in found if ".".join(one.key) not in inference.config.accepted]


def renames_in(operation: Any) -> List[Any]:
    """The operation, or those of its state operations, that give a model's content type another name."""
    candidates = (operation, *getattr(operation, "state_operations", ()))
    return [one for one in candidates if isinstance(one, migrations.RenameModel) and one.old_name_lower != one.new_name_lower]


def _unaccepted(inference: Inference, found: Iterable[Loss]) -> List[Loss]:
    return [
        one
        for one in found
        if ".".join(one.key) not in inference.config.accepted
        and not has_ignore_comment(inference.graph.nodes[one.key], one.operation, one.rule)
    ]


def _uses_content_types() -> bool:
    """Whether any model refers to them, as generic relations, permissions and the admin's log do."""
    if not apps.is_installed("django.contrib.contenttypes"):
        return False
    return any(
        one.auto_created and not one.concrete for one in apps.get_model("contenttypes.ContentType")._meta.get_fields(include_hidden=True)
    )


class _Search:
    """One pass over the history. With `is_release`, old code does not know what the pending migrations create."""

    def __init__(self, inference: Inference, pending: AbstractSet[Key], early: Optional[AbstractSet[Key]], is_release: bool) -> None:
        self._inference, self._early, self._is_release = inference, early, is_release
        self._pending = {key for key in pending if not inference.config.is_historical(key)}
        self._state = inference.empty_state()
        self._runs: List[_Run] = []
        self._new: Set[Tuple[str, ...]] = set()  # models as (app, model), and fields as (app, model, field)

    def losses(self, judged: AbstractSet[Key]) -> Iterator[Loss]:
        for migration in self._inference.ordered if self._pending & judged else ():
            key = (migration.app_label, migration.name)
            if not self._is_release:
                self._new.clear()
            for number, operation in enumerate(migration.operations):
                if key in self._pending:
                    yield from self._of_renames(key, number, operation) if key in judged else ()
                    for _, inner in flat([operation]):
                        self._note_code(key, inner)
                        yield from self._of_removal(key, number, inner) if key in judged else ()
                    for inner in (operation, *getattr(operation, "database_operations", ())):
                        self._note_new(key[0], inner)
                replay(self._state, key[0], operation)

    def _is_early(self, key: Key) -> bool:
        return key in self._early if self._early is not None else self._inference.verdict(key).kind is Kind.PRE_DEPLOY

    def _note_code(self, key: Key, operation: Any) -> None:
        if code := data_code(operation):
            self._runs.append(_Run(key, code, self._is_early(key)))

    def _note_new(self, app: str, operation: Any) -> None:
        model = (app, model_of(operation) or "")
        if isinstance(operation, migrations.CreateModel):
            self._new.add(model)
        elif isinstance(operation, migrations.AddField):
            self._new.add((*model, operation.name_lower))
        elif isinstance(operation, migrations.RenameModel):
            self._new = {(app, operation.new_name_lower, *one[2:]) if one[:2] == model else one for one in self._new}
        elif isinstance(operation, migrations.RenameField):
            self._new = {(*model, operation.new_name_lower) if one == (*model, operation.old_name_lower) else one for one in self._new}

    def _of_renames(self, key: Key, number: int, operation: Any) -> Iterator[Loss]:
        """Each release looks up the content type by its own name for the model, and creates one if that is missing."""
        for one in renames_in(operation):
            if (key[0], one.old_name_lower) in self._new or not _uses_content_types():
                continue
            if one is not operation:
                effect = "but not its content type: new code creates another, and loses all existing generic relations and permissions"
            elif self._inference.verdict(key).kind is Kind.POST_DEPLOY or (self._early is not None and key not in self._early):
                effect = "after the deployment: new code first creates another content type, and loses all existing generic relations and permissions"
            else:
                effect = (
                    "and its content type: old code then creates a second one, no longer finds the model's generic relations and object "
                    "permissions, and writes new ones that new code never finds"
                )
            yield Loss(key, number, CONTENT_TYPE, f"renames model {one.old_name_lower} {effect}", key, True)

    def _of_removal(self, key: Key, number: int, operation: Any) -> Iterator[Loss]:
        sources = list(self._dropped_by(key[0], operation)) if any(run.is_early for run in self._runs) else []
        before = set(self._inference.graph.forwards_plan(key)) if sources else set()
        runs = [run for run in self._runs if run.key in before]
        for source in sources:
            stale = [run for run in runs if _is_stale(run, key[0], source) and not self._is_kept_current(run, source)]
            if stale:
                run = max(reversed(stale), key=lambda one: one.code.names(source))
                why = (
                    f"removes {source.label}, which {'.'.join(run.key)} may copy before the deployment. What old code writes there "
                    "after that copy is lost"
                )
                yield Loss(key, number, STALE_COPY, why, run.key, run.code.names(source))

    def _is_kept_current(self, run: _Run, source: Source) -> bool:
        """By the triggers of its online steps."""
        copied = copied_back(self._inference.graph.nodes[run.key])
        return any(table in source.tables and column in source.columns for table, column in copied)

    def _dropped_by(self, app: str, operation: Any) -> Iterator[Source]:
        """What old code may write, and the operation drops."""
        if isinstance(operation, migrations.RunSQL):
            yield from self._dropped_by_sql(operation)
        elif isinstance(operation, (migrations.RemoveField, migrations.DeleteModel)):
            model = self._state.models.get((app, model_of(operation)))
            if model is not None and has_table(model.options):
                yield from self._source(model, operation.name if isinstance(operation, migrations.RemoveField) else "")

    def _source(self, model: Any, name: str) -> Iterator[Source]:
        """`name` is that of a field, or empty for the whole model."""
        own, field = (model.app_label, model.name_lower), model.fields.get(name)
        if own in self._new or (*own, name.lower()) in self._new or getattr(field, "generated", False):
            return
        label = f"field {model.name_lower}.{name}" if name else f"model {model.name_lower}"
        yield Source(label, frozenset([model.name_lower, _table_of(model)]), _names_of(name, field))

    def _dropped_by_sql(self, operation: Any) -> Iterator[Source]:
        models: Dict[str, Any] = {_table_of(one): one for one in self._state.models.values() if has_table(one.options)}
        for table, name in _drops(one for sql in scripts(operation.sql) for one in statements(sql)):
            model = models.get(table)
            fields = [one for one, field in model.fields.items() if name in _names_of(one, field)] if model else []
            if model and (fields or not name):
                yield from self._source(model, fields[0] if fields else "")
            else:  # it has left the state earlier, or was never in it
                tables = frozenset([table, table.rpartition("_")[2]])
                yield Source(f"column {table}.{name}" if name else f"table {table}", tables, frozenset([name] if name else []))


def _is_stale(run: _Run, app: str, source: Source) -> bool:
    """A data migration of another app counts only if it names the source. A second copy does not help: it cannot tell which release wrote last."""
    reads = run.code.may_read(source) if run.key[0] == app else run.code.names(source, with_table=True)
    return run.is_early and reads


def _table_of(model: Any) -> str:
    return _plain(str(model.options.get("db_table") or f"{model.app_label}_{model.name_lower}").rpartition(".")[2])


def _names_of(name: str, field: Any) -> FrozenSet[str]:
    """The names of a field and its column. `field` may be None."""
    names = (name, getattr(field, "db_column", None), f"{name}_id" if getattr(field, "is_relation", False) else None)
    return frozenset(one.lower() for one in names if one)


def _drops(parts: Iterable[str]) -> Iterator[Tuple[str, str]]:
    """The tables and columns that these statements drop, apart from tables that they create. The column is empty for a whole table."""
    created: Set[str] = set()
    for statement in parts:
        if found := re.match(rf"(?i)CREATE (?:\w+ )?TABLE (?:IF NOT EXISTS )?{_NAME}", statement):
            created.add(_plain(found[1]))
        elif found := re.match(r"(?i)DROP TABLE (?:IF EXISTS )?(.*)", statement):
            tables = map(_plain, re.findall(rf"(?:^|, ?){_NAME}", found[1]))
            yield from ((table, "") for table in tables if table not in created)
        elif found := re.match(rf"(?i)ALTER TABLE (?:IF EXISTS |ONLY )*{_NAME} (.*)", statement):
            yield from ((_plain(found[1]), _plain(name)) for name in _DROPPED_COLUMN.findall(found[2]))


def _plain(name: str) -> str:
    return name.strip('"').lower()
