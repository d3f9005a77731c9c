"""The contract's exceptions, for a migration that is known only by its text and by the catalog before and after it."""

import re

import psycopg

from ..application import INSERTS, Action, Statement
from ..exemptions import KEY_MISSING
from ..snapshot import Catalog
from .contents import Relation

_FOREIGN_KEY_VIOLATION, _UNIQUE_VIOLATION = "23503", "23505"
_ASSIGNMENT = re.compile(r"""(?:\bSET|,)\s+"?(\w+)"?\s*=\s*('[^']*'|-?[\d.]+|true|false|now\(\)|current_timestamp)?""", re.IGNORECASE)


class Exemptions:
    def __init__(self, migration: str, before: Catalog, after: Catalog) -> None:
        changed = {key for key in before.keys() | after.keys() if before.get(key) != after.get(key)}
        self._old_columns = {(aspect, name) for aspect, name in changed if ("column", name) in before}
        self._new_columns = {name for aspect, name in changed if aspect == "column" and (aspect, name) not in before}
        self._dropped_columns = {name for aspect, name in changed if aspect == "column" and (aspect, name) not in after}
        self._before, self._after = before, after
        self._foreign_keys_differ = any("FOREIGN KEY" in before.get(key, "") + after.get(key, "") for key in changed)
        self._triggers_differ = any(
            (aspect == "trigger" and ("relation", name.rpartition(".")[0]) in before) or (aspect == "function" and (aspect, name) in before)
            for aspect, name in changed
        )
        self._fills = {column: bool(constant) for column, constant in _ASSIGNMENT.findall(migration)}  # whether with a constant

    def has_changed_default(self, table: Relation, column: str) -> bool:
        """It applies to both releases from its stage on, so they name the column."""
        return ("default", f"{table.sql}.{column}") in self._old_columns

    def awaits_not_null(self, table: Relation, column: str) -> bool:
        """Until the constraint is enforced, new code may read a NULL that its cleanup has yet to replace."""
        return ("not null", f"{table.sql}.{column}") in self._old_columns

    def is_newly_numbered(self, table: Relation, column: str) -> bool:
        """A row's number depends on whether old code inserted it before or after the column was added."""
        name = f"{table.sql}.{column}"
        return name in self._new_columns and self._after.get(("generation", name)) in ("a", "d")

    def may_reject(self, table: Relation, statement: Statement, error: psycopg.Error) -> bool:
        """A foreign key is enforced until it is dropped, and a key until its column is. A new key is not yet enforced."""
        if error.sqlstate == _UNIQUE_VIOLATION:
            index = self._before.get(("index", error.diag.constraint_name or ""), "")
            return any(f"{table.sql}.{word}" in self._dropped_columns for word in re.findall(r"\w+", index.partition("(")[2]))
        if error.sqlstate in KEY_MISSING and statement.key:
            return ("index", statement.key.index) not in self._before
        return self._foreign_keys_differ and error.sqlstate == _FOREIGN_KEY_VIOLATION

    def effect_may_differ(self, table: Relation, statement: Statement, is_old_code: bool) -> bool:
        """The statement must still work, but is then rolled back."""
        # A changed trigger, function or ON DELETE action applies to both releases from its stage on.
        if self._triggers_differ or (statement.action is Action.DELETE and self._foreign_keys_differ):
            return True
        fills = {column: constant for column, constant in self._fills.items() if f"{table.sql}.{column}" in self._new_columns}
        if is_old_code:  # a fill with a constant covers only the rows that exist
            return any(fills.values()) and statement.action in (*INSERTS, Action.UPSERT, Action.UPSERT_ON_KEY)
        # A computed column may follow its inputs, unless the statement chooses its value.
        chosen = statement.written if statement.action in (*INSERTS, Action.UPDATE) else frozenset()
        return any(not constant and column not in chosen for column, constant in fills.items())
