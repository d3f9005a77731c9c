"""The names of the indexes and constraints that a model does not name.

They depend on a database's history: a rename keeps them, and a squashed migration chooses others. Django looks them up when it migrates.
Steps are written with the names that a new table would have, and those are replaced before each step.
"""

import re
from typing import Any, Dict, Iterable, List, NamedTuple

_PLAIN = r"[a-z_][a-z0-9_]*"


class AssumedName(NamedTuple):
    name: str
    table: str
    columns: List[str]
    kind: str  # as _kind() returns it
    declared: List[str]  # the names in the model's Meta


def mentions(sql: str, name: str) -> bool:
    return bool(_word(name).search(sql))


def with_live_names(sql: str, names: Iterable[AssumedName], connection: Any, all_steps: str) -> str:
    """A name stays if it exists, or if no single object can be meant. What `all_steps` names is not such an object."""
    for assumed in names:
        if not mentions(sql, assumed.name):
            continue
        with connection.cursor() as cursor:
            live = connection.introspection.get_constraints(cursor, assumed.table)
        if assumed.name in live:
            continue
        similar = [name for name, about in live.items() if could_be(assumed, name, about)]
        candidates = [name for name in similar if not mentions(all_steps, name)]
        if not similar:  # Django drops only what it finds
            sql = sql.replace(f'DROP CONSTRAINT "{assumed.name}"', f'DROP CONSTRAINT IF EXISTS "{assumed.name}"')
        elif len(candidates) == 1 and _fits(candidates[0], assumed.name):
            sql = _word(assumed.name).sub(candidates[0], sql)
    return sql


def could_be(assumed: AssumedName, name: str, about: Dict[str, Any]) -> bool:
    """`about` is from Django's introspection."""
    is_other = name in assumed.declared or name.startswith("syzygy_")
    return not is_other and (_kind(name, about), about["columns"]) == (assumed.kind, assumed.columns)


def _kind(name: str, about: Dict[str, Any]) -> str:
    if about["index"]:
        return "" if about["unique"] else "like" if name.endswith("_like") else "index"
    return next((kind for kind in ("primary_key", "unique", "foreign_key", "check") if about[kind]), "")


def _fits(live: str, assumed: str) -> bool:
    """Whether it can stand wherever the assumed name does: in either kind of quotes, or in none."""
    return bool(re.fullmatch(_PLAIN if re.fullmatch(_PLAIN, assumed) else r"[\w-]+", live))


def _word(name: str) -> "re.Pattern[str]":
    return re.compile(rf"(?<![\w$]){re.escape(name)}(?![\w$])")
