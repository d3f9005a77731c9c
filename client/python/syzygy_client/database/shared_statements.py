"""Composes the statements of shared_sql that count and keep data. copies.sql describes their conventions."""

import json
import re
from functools import lru_cache

from .sql_files import read_statements

RESULT = "select pg_catalog.current_setting('syzygy.result')"

_FILES = (
    "copies",
    "copy_readers",
    "plan_copies",
    "take_copy",
    "description",
    "counts",
    "change_log",
    "change_triggers",
    "watch_changes",
    "change_reads",
    "locks",
)
_PATHS = (*(f"shared_sql/{file}.sql" for file in _FILES), "database/lock_wait.sql")
_SQL = {name: sql for path in _PATHS for name, sql in read_statements(path).items()}


def statement(name: str, *arguments: object) -> str:
    """With the statements that it names, and with the arguments as JSON for $1, $2 and so on."""
    sql = _expanded(name)
    return re.sub(r"\$([1-9])", lambda found: _json(arguments[int(found[1]) - 1]), sql) if arguments else sql


def requesting(request: object) -> str:
    return f"select pg_catalog.set_config('syzygy.request', {_json(request)}, true)"


def do(body: str) -> str:
    return f"do {literal(body)}"


def block(name: str, request: object) -> str:
    return f"{requesting(request)}; {do(statement(name))}"


def query(name: str, request: object) -> str:
    """For a statement with one value, whose estimated cost would make the server compile it for seconds. It leaves that setting as it was."""
    return (
        "select pg_catalog.set_config('syzygy.jit', pg_catalog.current_setting('jit'), true); set local jit = off; "
        f"select pg_catalog.set_config('syzygy.result', ({statement(name, request)}), true) is null; "
        f"select pg_catalog.set_config('jit', pg_catalog.current_setting('syzygy.jit'), true); {RESULT}"
    )


def literal(text: str) -> str:
    return "E'" + text.replace("\\", "\\\\").replace("'", "''") + "'"


def _json(value: object) -> str:
    return literal(json.dumps(value, ensure_ascii=False))


@lru_cache(maxsize=None)
def _expanded(name: str) -> str:
    return re.sub(r"\{([a-z ]+)\}", lambda found: _expanded(found[1]) if found[1] in _SQL else found[0], _SQL[name])
