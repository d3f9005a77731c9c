"""What a release that needs no decision may still do to running code: the exceptions in docs/stages.md, and what check has printed."""

import re
from dataclasses import dataclass
from typing import Any

from .catalogue import Catalogue, ForeignKey, Table, without_comments, words_of
from .sessions import Failure
from .workload import NEW, OLD, SHORT, Family, Request

CONSTANT = r"(?:'(?:[^']|'')*'|-?[\d.]+|true|false|null|now\(\)|current_timestamp)(?:::[\w\".\[\]]+)?\s*(?:,|where\b|$)"


@dataclass(frozen=True)
class Difference:
    table: Table
    family: Family | None
    column: str | None  # None if the number of rows differs
    expected: object
    found: object

    def __str__(self) -> str:
        rows = f"row {self.family.name}" if self.family is not None else "rows that no code has written"
        what = f"column {self.column} of the {rows} is" if self.column else f"the count of the {rows} is"
        return f"in {self.table.name}, {what} {str(self.found)[:100]} instead of {str(self.expected)[:100]}"


@dataclass
class Contract:
    sql: str
    before: Catalogue
    after: Catalogue
    findings: list[dict[str, Any]]  # of the check that passed

    def allows_failure(self, request: Request, failure: Failure) -> bool:
        if failure.context and self._changed_triggers() and "syzygy" not in failure.context:
            return True  # "A changed trigger applies from its stage on."
        if request.code is NEW:
            return self._is_constraint_of_dropped_column(failure)
        keys = self._violated_keys(self.after, failure) if request.verb == "DELETE" else []
        return any(self._warns_of_deletes(key.parent) or self._was_cascade(table, key) for table, key in keys)

    def allows_difference(self, difference: Difference) -> bool:
        table, family, column = difference.table, difference.family, difference.column
        if any(one.sql_name == table.sql_name or table.name.lower() in words_of(one.triggers) for one in self._changed_triggers()):
            return True  # "A changed trigger applies from its stage on."
        by_new_code = family in (NEW.insert, NEW.short_insert, NEW.update)
        if column is None:
            return by_new_code and self._cleans_up(table, rf"\bdelete\s+from\s+{_name(table.name)}")
        is_omitted = family in SHORT or (family is OLD.insert and self._is_new(table, column))
        if is_omitted and self._has_changed_default(table, column):
            return True
        if family in (OLD.insert, OLD.short_insert, OLD.update):
            return self._matches(_assignment(table, column) + CONSTANT)  # "covers only the rows that exist when it runs"
        if family is NEW.short_insert and self._is_new(table, column):
            return self._matches(_assignment(table, column))  # "If a write omits a new computed column, it counts as old code's."
        return by_new_code and not self._is_new(table, column) and self._cleans_up(table, _assignment(table, column))

    def _matches(self, pattern: str) -> bool:
        return any(re.search(pattern, statement.strip(), re.I | re.S) for statement in without_comments(self.sql).split(";"))

    def _warns_of_deletes(self, table: str) -> bool:
        name = self.after[table].name.lower() if table in self.after else ""
        return any(finding["rule"].endswith("-blocks-deletes") and name in words_of(finding["message"]) for finding in self.findings)

    def _is_new(self, table: Table, column: str) -> bool:
        return table.sql_name not in self.before or column not in self.before[table.sql_name].columns

    def _changed_triggers(self) -> list[Table]:
        """Both versions of each such table."""
        pairs = ((table, self.after[name]) for name, table in self.before.items() if name in self.after)
        return [table for old, new in pairs if old.triggers != new.triggers for table in (old, new)]

    def _has_changed_default(self, table: Table, column: str) -> bool:
        """ "A changed default applies from its stage on." A dropped one is not changed: new code's rows would keep it."""
        if self._is_new(table, column):
            return self._matches(rf"\balter\s+(?:column\s+)?{_name(column)}\s+set\s+default\b")
        return table.columns[column].default not in (None, self.before[table.sql_name].columns[column].default)

    def _cleans_up(self, table: Table, statement: str) -> bool:
        """ "An UPDATE or DELETE that cleans up before a new constraint also changes matching rows that new code wrote." """
        old = self.before.get(table.sql_name, table)
        tightened = any(column.required > old.columns.get(name, column).required for name, column in table.columns.items())
        return (tightened or table.constraints != old.constraints or self._matches(r"\badd\s+constraint\b")) and self._matches(statement)

    def _violated_keys(self, tables: Catalogue, failure: Failure) -> list[tuple[Table, ForeignKey]]:
        keys = ((table, key) for table in tables.values() for key in table.foreign_keys)
        return [(table, key) for table, key in keys if failure.is_foreign_key and key.name == failure.constraint]

    def _was_cascade(self, table: Table, key: ForeignKey) -> bool:
        """ "So does a RESTRICT that replaces ON DELETE CASCADE." """
        old = self.before[table.sql_name].foreign_keys if table.sql_name in self.before else []
        return key.on_delete == "block" and any(one == key and one.on_delete == "cascade" for one in old)

    def _is_constraint_of_dropped_column(self, failure: Failure) -> bool:
        """ "The constraints of a dropped column apply until the drop." """
        violated = [(table, key.columns) for table, key in self._violated_keys(self.before, failure)]
        violated += [(table, table.constraints.get(failure.constraint, ())) for table in self.before.values()]
        return any(table.sql_name in self.after and set(names) - self.after[table.sql_name].columns.keys() for table, names in violated)


def _name(name: str) -> str:
    return rf'(?:only\s+)?(?:\S+\.)?"?{re.escape(name)}"?(?!\w)'


def _assignment(table: Table, column: str) -> str:
    return rf'\bupdate\s+{_name(table.name)}.*?\bset\b(?:.*?,)?\s*"?{re.escape(column)}"?\s*=\s*'
