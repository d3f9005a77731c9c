"""What a release does to the value of one table. The tables of different changes are unrelated."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from random import Random

from .places import Column, ConvertedColumn, DomainColumn, JsonKey, Place, SchemaTable, SideTable, Trigger, copy

PRE, BOTH, POST = "pre_deploy", "both", "post_deploy"
FIRST, SECOND = "first", "second"  # the values that code writes
_PARTIAL = ("{}pinned", "{}id % 2 = 0")  # conditions that leave rows out


class Schedule(Enum):
    """How a change's earlier parts ship."""

    IN_TURN = auto()  # merged, deployed and finished first
    TOGETHER = auto()  # merged first, but deployed with the rest
    IN_PARTS = auto()  # deployed first, from the same branch


@dataclass(frozen=True)
class Part:
    """Statements that stay in one file."""

    sql: str
    stage: str  # that the author intends
    is_marked: bool = False  # its file states the stage; any other is split
    is_backfill: bool = False
    flags: tuple[str, ...] = ()  # of split

    @property
    def text(self) -> str:
        return f"-- syzygy:stage {self.stage}\n" * self.is_marked + "-- syzygy:backfill\n" * self.is_backfill + f"{self.sql}\n"


@dataclass
class Change:
    owner: str
    random: Random
    base: list[str] = field(default_factory=list)
    earlier: list[Part] = field(default_factory=list)  # of the release before this one
    schedule: Schedule = Schedule.IN_TURN
    writes_both: bool = False  # the code of that release writes the source and the target
    parts: list[Part] = field(default_factory=list)
    source: Place | None = None  # what code writes until the first of those releases
    target: Place | None = None  # what must have the values in the end
    is_archived: bool = False  # new code does not write the target
    entrance: Place | None = None  # all code writes this instead
    is_in_place: bool = False  # a data change or conversion, which drops nothing
    is_incomplete: bool = False  # its SQL loses values even if no code runs
    needs_comment: bool = False  # its marker does not accept what it overwrites
    migrated: dict[str | None, str | None] = field(default_factory=dict)  # the values that it is meant to change
    default: str | None = None  # of the target

    def __post_init__(self) -> None:
        self.base = self.base or [f"CREATE TABLE {self.owner} (id integer PRIMARY KEY, label text, pinned boolean);"]

    def chance(self, probability: float = 0.5) -> bool:
        return self.random.random() < probability

    def add(self, sql: str, stage: str, **how: bool | tuple[str, ...]) -> None:
        self.parts.append(Part(sql, stage, **how))

    def choose_source(self, *places: Place) -> Place:
        owner = self.owner
        plain = (Column(owner, "note"), JsonKey(owner, "settings"), SideTable(owner, "note", "notes"))
        self.source = self.random.choice(places or (*plain, *plain, DomainColumn(owner, "note"), SchemaTable(owner, "note", "notes")))
        self.base.append(self.source.create())
        return self.source

    def choose_target(self, may_exist: bool = True) -> Place:
        """Also creates it, in the base or before the deployment."""
        owner, exists = self.owner, may_exist and self.chance(0.4)
        table = SideTable(owner, "remark", "remarks", has_foreign_key=not exists)
        self.target = self.random.choice((Column(owner, "remark"), JsonKey(owner, "meta"), table))
        if exists:
            self.base.append(self.target.create())
        else:
            self.add(self.target.create(), PRE)
        return self.target

    def drop_source(self) -> str:
        return self.random.choice(self.source.drops())

    def concealed(self, sql: str, purpose: str) -> str:
        """The same statements in a block or a routine."""
        name, body = f"{self.owner}_{purpose}", f"$body$ BEGIN {sql} END $body$"
        procedure = f"CREATE PROCEDURE {name}() LANGUAGE plpgsql AS {body};"
        function = f"CREATE FUNCTION {name}() RETURNS void LANGUAGE plpgsql AS {body};"
        in_base, statements = self.random.choice(
            (
                ("", f"DO {body};"),
                ("", f"DO $body$ BEGIN IF EXISTS (SELECT FROM {self.owner}) OR true THEN {sql} END IF; END $body$;"),
                ("", f"DO $body$ BEGIN EXECUTE format('%s', $text${sql}$text$); END $body$;"),
                ("", f"{procedure}\nCALL {name}();\nDROP PROCEDURE {name}();"),
                (procedure, f"CALL {name}();"),
                (function, f"SELECT {name}();"),
            )
        )
        self.base.append(in_base)
        return statements

    def fired(self, sql: str) -> str:
        """The same statements in a trigger that the base has."""
        name = f"{self.owner}_pinned"
        self.base.append(
            f"CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {sql} RETURN NULL; END $$;\n"
            f"CREATE TRIGGER {name} AFTER UPDATE OF pinned ON {self.owner} EXECUTE FUNCTION {name}();"
        )
        self.add(f"DROP TRIGGER {name} ON {self.owner};\nDROP FUNCTION {name}();", POST)
        return f"UPDATE {self.owner} SET pinned = true WHERE id = 1;"

    def fill(self, condition: str = "") -> str:
        """Copies the existing rows while triggers keep both sides equal. A backfill may not read a table that its triggers change."""
        source, target = self.source, self.target
        if self.chance() and (source.table == target.table or isinstance(target, SideTable)):
            return copy(source, target, condition, keeps_target=self.chance(), locks=True)
        where = f" WHERE {condition.format('')}" if condition else ""
        return f"UPDATE {source.table} SET {source.name} = {source.name}{where};"

    def add_fill(self, sql: str, stage: str) -> None:
        self.add(sql, stage, is_marked=True, is_backfill=sql.startswith("UPDATE") and sql.count(";") == 1 and "FOR SHARE" not in sql)

    def ship_earlier(self, writes_both: bool = True) -> None:
        self.earlier, self.parts = [replace(part, is_marked=part.stage != BOTH) for part in self.parts], []
        self.writes_both = writes_both


Kind = Callable[[Change], None]


def _both_ways(change: Change) -> list[Trigger]:
    return [Trigger(change.source, change.target), Trigger(change.target, change.source)]


def _created(triggers: list[Trigger]) -> str:
    return "\n".join(trigger.create() for trigger in triggers)


def _dropped(triggers: list[Trigger]) -> str:
    return "\n".join(trigger.drop() for trigger in triggers)


# ---- As the manual says


def addition(change: Change) -> None:
    change.choose_target(may_exist=False)


def removal(change: Change) -> None:
    change.choose_source()
    drop = change.drop_source()
    change.add(f"DO $$ BEGIN {drop} END $$;" if change.chance(0.25) else drop, POST, is_marked=change.chance())


def renamed_column(change: Change) -> None:
    change.target = replace(change.choose_source(Column(change.owner, "note")), name="remark")
    change.add(f"ALTER TABLE {change.owner} RENAME COLUMN note TO remark;", BOTH, flags=("--bridge-renames",))


def renamed_table(change: Change) -> None:
    change.target = replace(change.choose_source(SideTable(change.owner, "note", "notes")), suffix="remarks")
    flags = ("--bridge-renames", f"--stage={change.random.choice((PRE, POST))}")
    change.add(f"ALTER TABLE {change.source.table} RENAME TO {change.target.table};", BOTH, flags=flags)


def move_by_split(change: Change) -> None:
    owner = change.owner
    source = change.choose_source(Column(owner, "note"), Column(owner, "note"), JsonKey(owner, "settings"))
    target = change.target = change.random.choice((Column, ConvertedColumn))(owner, "remark")
    is_exact = type(source) is type(target)
    flags = () if is_exact else (f"--reverse={owner}.{source.assign(target.read())}",)
    change.add(f"{target.create()}\n{copy(source, target)}\n{change.drop_source()}", BOTH, flags=flags)


def move_by_triggers(change: Change) -> None:
    change.choose_source()
    change.choose_target()
    carry_by_triggers(change)


def carry_by_triggers(change: Change) -> None:
    triggers = _both_ways(change)
    change.add(_created(triggers), PRE, is_marked=change.chance())
    change.add_fill(change.fill(change.random.choice(("", f"{change.source.read('{0}')} IS NOT NULL"))), PRE)
    change.add(f"{_dropped(triggers)}\n{change.drop_source()}", POST, is_marked=change.chance())


def move_in_two_releases(change: Change) -> None:
    change.choose_source()
    change.choose_target()
    carry_by_code(change)


def carry_by_code(change: Change) -> None:
    source, target = change.source, change.target
    # A late copy between tables would miss the rows that old code has deleted.
    triggers = [Trigger(source, target)] if source.table != target.table or change.chance(0.2) else []
    if triggers:
        change.add(_created(triggers), PRE)
    change.add_fill(copy(source, target, locks=True), PRE if triggers else POST)
    change.ship_earlier()
    change.add(f"{_dropped(triggers)}\n{change.drop_source()}".lstrip(), POST, is_marked=change.chance())


# ---- Carelessly. Some of these lose nothing.


def _discard_source(change: Change, may_wipe: bool = True, must_wipe: bool = False) -> None:
    sql = change.random.choice(change.source.wipes()) if must_wipe or (may_wipe and change.chance(0.3)) else change.drop_source()
    change.add(change.concealed(sql, "discard") if change.chance(0.25) else sql, POST, is_marked=change.chance(0.8))


def replacement(change: Change) -> None:
    """A rename, as an ORM writes it."""
    change.choose_source()
    change.choose_target(may_exist=False)
    _discard_source(change, may_wipe=False)


def recreation(change: Change) -> None:
    source = change.target = change.choose_source()
    sql = f"{source.drops()[0]}\n{source.create()}"
    change.add(change.concealed(sql, "again") if change.chance(0.3) else sql, change.random.choice((PRE, POST)), is_marked=change.chance())


def copy_once(change: Change) -> None:
    source, target = change.choose_source(), change.choose_target()
    for number, stage in enumerate(change.random.choice(((PRE,), (PRE,), (POST,), (POST,), (PRE, POST)))):
        condition, keeps_target = change.random.choice(("", "", *_PARTIAL)), change.chance()
        change.is_incomplete |= bool(condition)
        sql, staging = copy(source, target, condition, keeps_target), f"{change.owner}_staging"
        staged = f"{staging} AS SELECT * FROM {source.table};\n{copy(source, target, condition, keeps_target, staging)}"
        form = change.random.choice(("plain", "backfill", "concealed", "concealed", "TABLE", "VIEW"))
        if form == "concealed":
            sql = change.concealed(sql, f"copy_{number}")
        elif form.isupper():
            sql = f"CREATE {form} {staged}\nDROP {form} {staging};"
        if form == "backfill":
            change.add_fill(sql, stage)
        else:
            change.add(sql, stage, is_marked=change.chance(0.8), flags=(f"--stage={stage}",))
    _discard_source(change)


def copy_by_firing(change: Change) -> None:
    sql = change.fired(copy(change.choose_source(), change.choose_target(), keeps_target=change.chance()))
    change.parts.insert(-1, Part(sql, change.random.choice((PRE, POST)), is_marked=True))
    _discard_source(change)


def copy_in_earlier_release(change: Change) -> None:
    source, target = change.choose_source(), change.choose_target()
    if change.chance(0.4):  # the trigger stays, and passes the wipe on
        change.add(Trigger(source, target).create(), PRE)
        change.add_fill(change.fill(), PRE)
        change.is_incomplete = True
    else:
        sql = copy(source, target)
        change.add_fill(change.concealed(sql, "copy") if change.chance(0.3) else sql, PRE)
    change.ship_earlier()
    _discard_source(change, must_wipe=change.is_incomplete)


def ended_copy(change: Change) -> None:
    """An earlier release copies, but its code keeps writing only the source."""
    if change.chance():
        source = change.choose_source(Column(change.owner, "note"), JsonKey(change.owner, "settings"))
        target = change.target = Column(change.owner, "remark")
        change.add(f"{target.create()}\n{copy(source, target)}", BOTH, flags=("--fill=follow",))
    else:
        trigger = Trigger(change.choose_source(), change.choose_target())
        change.add(trigger.create(), PRE)
        change.add_fill(change.fill(), PRE)
        change.add(trigger.drop(), POST)
    change.ship_earlier(writes_both=False)
    _discard_source(change)


def merged_together(change: Change) -> None:
    """The two releases of a sound move reach a database in one deployment."""
    change.choose_source(*[Column(change.owner, "note")] * change.chance())  # more often without triggers
    change.choose_target()
    carry_by_code(change)
    change.schedule = Schedule.TOGETHER


def backward_trigger(change: Change) -> None:
    """A trigger writes into what is dropped, and nothing copies out of it."""
    source, target = change.choose_source(), change.choose_target()
    back, change.is_incomplete = Trigger(target, source), True
    change.add(back.create(), PRE, is_marked=True)
    if change.chance():
        change.add_fill(f"UPDATE {source.table} SET {source.name} = {source.name};", PRE)
    change.add(f"{back.drop()}\n{change.drop_source()}", POST, is_marked=True)


def careless_split(change: Change) -> None:
    owner = change.owner
    source = change.choose_source(Column(owner, "note"), JsonKey(owner, "settings"))
    target = change.target = change.random.choice((Column, ConvertedColumn, ConvertedColumn))(owner, "remark")
    flags = (f"--reverse={owner}.{source.assign(target.read())}",) if change.chance() else ()
    condition = change.random.choice(("", *_PARTIAL))
    fill, change.is_incomplete = copy(source, target, condition), bool(condition)
    change.add(f"{target.create()}\n{fill}", BOTH, flags=flags)
    change.add(change.random.choice(source.wipes()) if change.chance(0.25) else change.drop_source(), POST, flags=(f"--stage={POST}",))


def flawed_triggers(change: Change) -> None:
    """`move_by_triggers` with one mistake."""
    source, target = change.choose_source(), change.choose_target()
    forward, back = triggers = _both_ways(change)
    flaw = change.random.choice(
        ("forward", "back", "event", "when", "no fill", "partial fill", "early fill", "early end", "disabled", "wiped", "stale fill")
    )
    triggers = {
        "forward": [forward],
        "back": [back],
        "event": [replace(forward, events=(change.random.choice(("INSERT", "UPDATE")),)), back],
        "when": [replace(forward, when="NEW.pinned"), back],
    }.get(flaw, triggers)
    change.is_incomplete = flaw in ("back", "event", "when", "no fill", "partial fill", "wiped")
    if flaw == "early fill":
        change.add_fill(copy(source, target), PRE)
    change.add(_created(triggers), PRE, is_marked=True)
    if flaw == "partial fill":
        change.add_fill(change.fill(change.random.choice(_PARTIAL)), PRE)
    elif flaw not in ("no fill", "early fill"):
        change.add_fill(change.fill(), PRE)
    if flaw == "disabled":
        change.add(f"ALTER TABLE {source.table} DISABLE TRIGGER {forward.name};", PRE, is_marked=True)
    if flaw == "wiped":  # the trigger passes that on
        change.add_fill(change.random.choice(source.wipes()), POST)
    change.add(_dropped(triggers), PRE if flaw == "early end" else POST, is_marked=True)
    if flaw == "stale fill":
        change.add_fill(copy(source, target), POST)
    _discard_source(change, may_wipe=False)
