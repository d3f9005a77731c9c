"""The tables that a migration seems to change, from its SQL and the names in its functions. None of it is run.

Arming a table is easiest before the migration has locked anything for which the application waits. A false match costs two brief locks.
"""

from contextlib import suppress
from types import CodeType, FunctionType
from typing import Any, Dict, Iterator, List, NamedTuple, Set

from django.db import migrations, models, router
from django.db.migrations.state import ProjectState
from django.db.models.deletion import get_candidate_relations_to_delete

from ..forecast import is_built_in, scripts
from ..functions import unwrapped, variables_around
from ..lint.sql import flat
from ..rows.form import is_loop
from ..writes import Intent, Write, intent_of

_WRITING_METHODS = {"save", "update", "bulk_update", "update_or_create", "delete"}


class Forecast(NamedTuple):
    intent: Intent
    scripts: List[str]
    runs_code: bool  # of the project
    has_loose_code: bool  # that has no transaction unless the migration has one


def forecast(migration: Any, backward: bool, state: ProjectState, connection: Any) -> Forecast:
    texts: List[str] = []
    writes: List[Write] = []
    method = getattr(type(migration), "unapply" if backward else "apply")
    runs_code = has_loose_code = not method.__module__.startswith(("django.", "syzygy_client."))
    for _, operation in flat(migration.operations):
        if not is_built_in(type(operation)):
            runs_code = has_loose_code = True
        elif isinstance(operation, migrations.RunSQL) and router.allow_migrate(connection.alias, migration.app_label, **operation.hints):
            texts += scripts(operation.reverse_sql if backward else operation.sql)
        elif isinstance(operation, migrations.RunPython):
            code = operation.reverse_code if backward else operation.code
            if code in (None, migrations.RunPython.noop) or _is_of_django(code):
                continue
            runs_code = True
            has_loose_code |= not (operation.atomic or is_loop(operation))
            words = _words_in(code, set()) | ({operation.model_label(migration.app_label)} if is_loop(operation) else set())
            writes += _writes(words, state, connection)
    intents = [intent_of(text) for text in texts]
    writes += (write for intent in intents for write in intent.writes)
    return Forecast(Intent(tuple(writes), tuple(code for intent in intents for code in intent.code)), texts, runs_code, has_loose_code)


def added_columns(operations: List[Any], app: str, state: ProjectState, connection: Any) -> Iterator[Dict[str, str]]:
    """As "fresh" of the statement "arm table". `state` follows the operations."""
    for operation in operations:
        with suppress(LookupError):
            if isinstance(operation, migrations.AddField):
                meta = state.apps.get_model(app, operation.model_name)._meta
                columns = {field.name: field.column for field in meta.local_concrete_fields}
                yield {"table": connection.ops.quote_name(meta.db_table), "column": columns[operation.name]}


def _is_of_django(code: Any) -> bool:
    """Django adds a RunPython to each RenameModel, which renames the content type in a transaction."""
    return str(getattr(code, "__module__", "")).startswith("django.contrib.contenttypes.management")


def _words_in(function: Any, seen: Set[CodeType]) -> Set[str]:
    """Its names and strings in lower case, and those of the functions of its module that it names."""
    function = unwrapped(function)
    code = getattr(function, "__code__", None)
    if code is None or code in seen:
        return set()
    seen.add(code)
    words, around = set(_words_in_code(code)), variables_around(function)
    for named in [around[word] for word in words if word in around]:
        if type(named) is FunctionType and named.__module__ == function.__module__:
            words |= _words_in(named, seen)
    return {word.lower() for word in words}


def _words_in_code(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _words_in_code(constant)
        elif isinstance(constant, str):
            yield constant


def _writes(words: Set[str], state: ProjectState, connection: Any) -> Iterator[Write]:
    if not words & _WRITING_METHODS:
        return
    named = [state.apps.get_model(*key) for key in state.models if words.issuperset(key) or ".".join(key) in words]
    deletes = "delete" in words
    for model in _reached_by_delete(named) if deletes else named:
        yield Write(connection.ops.quote_name(model._meta.db_table), "delete" if deletes else "update")


def _reached_by_delete(named: List[Any]) -> Set[Any]:
    """Django follows on_delete itself, so the server does not know these tables."""
    deleted, updated = list(named), set()
    for model in deleted:
        for relation in get_candidate_relations_to_delete(model._meta):
            if relation.on_delete is models.CASCADE and relation.related_model not in deleted:
                deleted.append(relation.related_model)
            elif relation.on_delete not in (models.DO_NOTHING, models.PROTECT, models.RESTRICT):
                updated.add(relation.related_model)
    return {*deleted, *updated}
