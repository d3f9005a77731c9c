"""Generates what the application writes between the files of a split."""

from dataclasses import dataclass
from random import Random

from .changes import Change
from .tables import APPLICATION, Column, quote

_REPLICA = "session_replication_role = replica"
_SETTINGS = (
    "TimeZone = 'Asia/Tokyo'",
    "TimeZone = 'America/Los_Angeles'",
    "DateStyle = 'German, DMY'",
    "IntervalStyle = 'sql_standard'",
    "extra_float_digits = -3",
    "bytea_output = 'escape'",
    "search_path = ''",
)


@dataclass(frozen=True)
class Write:
    subject: str
    reference: str  # the same statement with the old names
    settings: tuple[str, ...] = ()
    row: int = 0  # the id that an INSERT creates

    @property
    def session(self) -> str:
        return "".join(f"SET LOCAL {setting}; " for setting in (*self.settings, f"ROLE {APPLICATION}"))

    def __str__(self) -> str:
        return self.subject + (f"  -- with {', '.join(self.settings)}" if self.settings else "")


class Application:
    """`explicit_nulls`: whether new code may insert NULL into a renamed column that has a default. A bridge may document that it
    cannot tell this from an omitted column."""

    def __init__(self, rng: Random, change: Change, explicit_nulls: bool) -> None:
        self._rng = rng
        self._change = change
        self._table = change.table
        self._explicit_nulls = explicit_nulls
        self._ids = list(range(1, self._table.row_count + 1))
        self._next_id = 101
        # A replica session skips foreign keys and ordinary triggers. Its rows would fail only the reference's validation, or be
        # recomputed by a backfill that the user has allowed to fire triggers.
        self._replica = "REFERENCES" not in change.sql and "computing_trigger" not in self._table.features

    def writes(self, deployed: bool, post_deploy: bool) -> list[Write]:
        """`deployed`: the pre-deploy half is complete, so new names work. `post_deploy`: a post-deploy file has run."""
        count = self._rng.randint(3, 5) if deployed and not post_deploy else self._rng.randint(1, 2)
        return [self._write(deployed and self._rng.random() < 0.5, post_deploy) for _ in range(count)]

    def insert(self) -> Write:
        """An INSERT of old code in a default session."""
        return self._render(*self._insert(False), new_names=False)

    def update_all(self) -> Write:
        statement = f"UPDATE {self._table.qualified()} SET qty = qty"
        return Write(statement, statement)

    def _write(self, new_names: bool, post_deploy: bool) -> Write:
        rng, table = self._rng, self._table
        frozen = [column.name for edit in self._change.edits if post_deploy and edit.needs_new_code for column in edit.columns]
        columns = [column for column in table.writable if column.name not in frozen]
        changed = [column for edit in self._change.edits for column in edit.columns if column in columns]
        settings = [rng.choice(_SETTINGS)] if rng.random() < 0.35 else []
        if self._replica and rng.random() < 0.08:
            settings.append(_REPLICA)
        action = rng.choices(("insert", "upsert", "changed", "other", "move", "delete"), (6, 1, 6, 4, 3 * table.partitioned, 1))[0]
        may_insert = not (post_deploy and self._change.needs_new_code)
        row = rng.choice(self._ids[:8] + self._ids[-2:] or [1])
        if may_insert and (action == "insert" or not self._ids):
            return self._render(*self._insert(new_names), new_names=new_names, settings=settings)
        if may_insert and action == "upsert" and table.key:
            parts, _ = self._insert(False, row)
            column = rng.choice(changed or columns)
            parts += [f" ON CONFLICT ({table.key}) DO UPDATE SET ", column, " = excluded.", column]
            return self._render(parts, self._take_id(), new_names=False, settings=settings)
        if action == "delete":
            return self._render(["DELETE FROM ", None, f" WHERE id = {row}"], 0, new_names, settings)
        if action == "move" and "region" not in frozen:
            region = table.column("region")
            parts = ["UPDATE ", None, " SET ", region, " = CASE ", region, f" WHEN 'eu' THEN 'us' ELSE 'eu' END WHERE id = {row}"]
            return self._render(parts, 0, new_names, settings)
        others = [column for column in columns if column.name == "qty"] * 3 + columns
        column = rng.choice(changed if changed and action == "changed" else others)
        where = f"id = {row}" if column.name == "code" or rng.random() < 0.8 else f"id % 2 = {row % 2}"
        return self._render(["UPDATE ", None, " SET ", column, f" = {column.value(rng, row)} WHERE {where}"], 0, new_names, settings)

    def _take_id(self) -> int:
        self._next_id += 1
        return self._next_id

    def _insert(self, new_names: bool, row: int = 0) -> tuple[list[str | Column | None], int]:
        if not row:
            row = self._take_id()
            self._ids.append(row)
        always = [edit.new_default for edit in self._change.edits]
        parts: list[str | Column | None] = ["INSERT INTO ", None, " (id"]
        values = [str(row)]
        for column in self._table.writable:
            if (column.default or column.has_nulls) and column.name not in always and self._rng.random() < 0.3:
                continue
            value = column.value(self._rng, row)
            if value == "NULL" and column.default and new_names and column.name in self._change.renamed and not self._explicit_nulls:
                value = column.type.values[0]
            parts += [", ", column]
            values.append(value)
        return [*parts, f") VALUES ({', '.join(values)})"], row

    def _render(self, parts: list[str | Column | None], row: int, new_names: bool, settings: list[str] | None = None) -> Write:
        """In `parts`, None stands for the table."""

        def text(table: str, renamed: dict[str, str]) -> str:
            return "".join(
                self._table.qualified(table)
                if part is None
                else part
                if isinstance(part, str)
                else quote(renamed.get(part.name, part.name))
                for part in parts
            )

        old = text("", {})
        return Write(text(self._change.new_table_name, self._change.renamed) if new_names else old, old, tuple(settings or ()), row)
