"""Where code keeps a text value for each row of its owner, a table with the columns id, label and pinned."""

from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import ClassVar


@dataclass(frozen=True)
class Place(ABC):
    owner: str
    name: str  # of the column
    keeps_nulls: ClassVar[bool] = True

    @property
    def table(self) -> str:
        return self.owner

    @abstractmethod
    def create(self) -> str: ...

    def read(self, row: str = "") -> str:
        """`row` qualifies the column, and ends with a dot."""
        return f"{row}{self.name}"

    def stored(self, value: str, row: str = "") -> str:
        """What the column of that row holds once it has this value."""
        return value

    def inserted(self, value: str) -> str:
        return self.stored(value)

    def assign(self, value: str, row: str = "") -> str:
        return f"{self.name} = {self.stored(value, row)}"

    def write(self, value: str, ids: str) -> str:
        """`ids` is a list for IN."""
        return f"UPDATE {self.table} SET {self.assign(value)} WHERE id IN ({ids}) AND {self.read()} IS DISTINCT FROM {value};"

    def drops(self) -> list[str]:
        return [f"ALTER TABLE {self.table} DROP COLUMN {form.format(self.name)};" for form in ("{}", "IF EXISTS {}", "{} CASCADE")]

    def wipes(self) -> list[str]:
        return [f"UPDATE {self.table} SET {self.assign('NULL')} WHERE {self.read()} IS NOT NULL;"]


@dataclass(frozen=True)
class Column(Place):
    def create(self) -> str:
        return f"ALTER TABLE {self.table} ADD COLUMN {self.name} text;"


@dataclass(frozen=True)
class ConvertedColumn(Column):
    """Its values are spelled backwards, so `split` cannot infer the reverse."""

    def read(self, row: str = "") -> str:
        return f"reverse({row}{self.name})"

    def stored(self, value: str, row: str = "") -> str:
        return f"reverse({value})"


@dataclass(frozen=True)
class DomainColumn(Place):
    """Dropped with its type."""

    def create(self) -> str:
        return f"CREATE DOMAIN {self.owner}_text AS text;\nALTER TABLE {self.table} ADD COLUMN {self.name} {self.owner}_text;"

    def drops(self) -> list[str]:
        return [f"DROP DOMAIN {self.owner}_text CASCADE;"]


@dataclass(frozen=True)
class JsonKey(Place):
    def create(self) -> str:
        return f"ALTER TABLE {self.table} ADD COLUMN {self.name} jsonb NOT NULL DEFAULT '{{}}';"

    def read(self, row: str = "") -> str:
        return f"({row}{self.name} ->> 'text')"

    def stored(self, value: str, row: str = "") -> str:
        return f"{row}{self.name} || {self.inserted(value)}"

    def inserted(self, value: str) -> str:
        return f"jsonb_build_object('text', {value})"

    def wipes(self) -> list[str]:
        return [f"UPDATE {self.table} SET {self.name} = {self.name} - 'text';"]


@dataclass(frozen=True)
class SideTable(Place):
    """Has a row for each value that is not NULL."""

    suffix: str
    has_foreign_key: bool = True

    @property
    def table(self) -> str:
        return f"{self.owner}_{self.suffix}"

    def create(self) -> str:
        key = f" REFERENCES {self.owner} ON DELETE CASCADE" if self.has_foreign_key else ""
        return f"CREATE TABLE {self.table} (id integer PRIMARY KEY{key}, {self.name} text, pinned boolean);"

    def write(self, value: str, ids: str) -> str:
        return (
            f"DELETE FROM {self.table} WHERE id IN ({ids}) AND {value} IS NULL; "
            f"INSERT INTO {self.table} AS kept (id, {self.name}) SELECT id, {value} FROM {self.owner} WHERE id IN ({ids}) AND {value} IS NOT NULL "
            f"ON CONFLICT (id) DO UPDATE SET {self.assign(f'excluded.{self.name}')} WHERE kept.{self.name} <> excluded.{self.name};"
        )

    def drops(self) -> list[str]:
        return [f"DROP TABLE {self.table};", f"DROP TABLE IF EXISTS {self.table} CASCADE;", super().drops()[0]]

    def wipes(self) -> list[str]:
        return [f"TRUNCATE {self.table};", f"DELETE FROM {self.table};", f"DELETE FROM {self.table} WHERE {self.name} IS NOT NULL;"]


@dataclass(frozen=True)
class SchemaTable(SideTable):
    """Dropped with its schema."""

    @property
    def table(self) -> str:
        return f"{self.owner}_extras.{self.suffix}"

    def create(self) -> str:
        return f"CREATE SCHEMA {self.owner}_extras;\n{super().create()}"

    def drops(self) -> list[str]:
        return [f"DROP SCHEMA {self.owner}_extras CASCADE;"]


@dataclass(frozen=True)
class Entrance(SideTable):
    """A view or table that passes its writes on to the owner's notes. A write counts only while those exist."""

    def write(self, value: str, ids: str) -> str:
        return f"SELECT note FROM {self.owner}_notes LIMIT 0; {super().write(value, ids)}"


@dataclass(frozen=True)
class TableAndArchive(SideTable):
    """For reading a value that is either still in the table, or archived. Deleting it does not reach the archive."""

    keeps_nulls = False

    @property
    def table(self) -> str:
        return f"{super().table} FULL JOIN {self.owner}_archive USING (id)"

    def read(self, row: str = "") -> str:
        return f"coalesce({self.name}, remark)"


def copy(source: Place, target: Place, condition: str = "", keeps_target: bool = False, through: str = "", locks: bool = False) -> str:
    """`condition` has {} where a column needs its qualifier. `through` is a relation with the source's columns.

    Without `locks`, a trigger cannot remove a value that the copy has written to another table and not yet committed.
    """
    row = "origin." if through or source.table != target.table else ""
    conditions = [condition.format(row)] if condition else []
    origin = f"{through or source.table} AS origin"
    if isinstance(target, SideTable):
        where = " AND ".join([f"{source.read(row)} IS NOT NULL", *conditions])
        action = "NOTHING" if keeps_target else f"UPDATE SET {target.assign(f'excluded.{target.name}')}"
        rows = f"SELECT origin.id, {source.read(row)} FROM {origin} WHERE {where}{' FOR SHARE' * locks}"
        return f"INSERT INTO {target.table} (id, {target.name}) {rows} ON CONFLICT (id) DO {action};"
    origin = f"(SELECT id, {source.name} FROM {source.table} FOR SHARE) AS origin" if locks else origin
    conditions += [f"origin.id = {target.table}.id"] if row else []
    own = f"{target.table}." if through else ""  # that relation may have the target's column too
    conditions += [f"{target.read(own)} IS NULL"] if keeps_target else []
    where = f" WHERE {' AND '.join(conditions)}" if conditions else ""
    return f"UPDATE {target.table} SET {target.assign(source.read(row), own)}{f' FROM {origin}' if row else ''}{where};"


@dataclass(frozen=True)
class Trigger:
    """Passes each write of the source on to the target."""

    source: Place
    target: Place
    events: tuple[str, ...] = ("INSERT", "UPDATE", "DELETE")
    when: str = ""  # about NEW

    @property
    def name(self) -> str:
        return f"{self.source.owner}_from_{self.source.name}"

    def create(self) -> str:
        source, target = self.source, self.target
        value, in_row = source.read("NEW."), source.table == target.table
        body = f"NEW.{target.name} := {target.stored(value, 'NEW.')};" if in_row else target.write(value, "coalesce(NEW.id, OLD.id)")
        deletes = isinstance(source, SideTable) and not self.when
        events = " OR ".join(event for event in self.events if event != "DELETE" or deletes).replace("UPDATE", f"UPDATE OF {source.name}")
        return (
            f"CREATE FUNCTION {self.name}() RETURNS trigger LANGUAGE plpgsql AS $$\nBEGIN\n"
            f"  IF TG_OP <> 'INSERT' OR {value} IS NOT NULL THEN\n    {body}\n  END IF;\n  RETURN NEW;\nEND $$;\n"
            f"CREATE TRIGGER {self.name} {'BEFORE' if in_row else 'AFTER'} {events} ON {source.table} FOR EACH ROW "
            f"{f'WHEN ({self.when}) ' if self.when else ''}EXECUTE FUNCTION {self.name}();"
        )

    def drop(self) -> str:
        return f"DROP TRIGGER {self.name} ON {self.source.table};\nDROP FUNCTION {self.name}();"
