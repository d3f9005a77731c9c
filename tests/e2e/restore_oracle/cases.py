"""Generates a case from a seed and its number."""

from dataclasses import dataclass
from random import Random

from .changes import VISIBLE_FORMS, Change, Form, generate_change
from .tables import Table, generate_table

_ODD_SETTINGS = {
    "DateStyle": ("SQL, DMY", "Postgres, MDY", "German"),
    "TimeZone": ("Asia/Kolkata", "Europe/Dublin", "America/St_Johns"),
    "extra_float_digits": ("-10", "0"),
    "IntervalStyle": ("sql_standard", "iso_8601"),
    "bytea_output": ("escape",),
    "array_nulls": ("off",),
    "quote_all_identifiers": ("on",),
    "default_transaction_isolation": ("repeatable read",),
}
_COPY_POINTS = tuple(f"target_copy_{when}_commit:{count}" for when in ("before", "after") for count in (1, 2, 2, 3, 4))
_STEP_POINTS = ("target_step_before_commit", "target_step_after_commit")
_MARK_POINTS = ("target_begun_before_commit", "target_mark_after_commit")  # between these, only an operator can say what was applied
_FAILS_ONCE = "SELECT 1 / (nextval('attempts') - 1)"
BEFORE_COPIES = "applier.before_step"
_FIXTURES = (
    "CREATE TABLE audit (at timestamptz)",
    "CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO public.audit VALUES (now()); RETURN NULL; END $$",
    "CREATE TABLE heartbeats (number int)",
    "CREATE SEQUENCE attempts",
)


def _script(statements: list[str]) -> str:
    return "".join(f"{statement};\n" for statement in statements)


@dataclass(frozen=True)
class Case:
    seed: int
    number: int
    changes: tuple[tuple[Table, Change], ...]
    in_transaction: bool
    is_published: bool
    uses_daemon: bool
    overrides_stage: bool  # in syzygy.toml, instead of by a marker
    fails_before: int | None  # the statement before which the first run fails
    kills: tuple[str, ...]  # one run of the applier for each
    pause: str  # where the last run waits for the application's writes
    restore_kills: tuple[str, ...]
    fills_existing: bool  # where restore offers the choice
    migrate_settings: dict[str, str]
    restore_settings: dict[str, str]

    @property
    def setup(self) -> str:
        return _script([*_FIXTURES, *(statement for table, change in self.changes for statement in (*table.setup, *change.setup))])

    @property
    def statements(self) -> list[str]:
        return [statement for _, change in self.changes for statement in change.statements]

    @property
    def migration(self) -> str:
        stage = "" if self.overrides_stage else "-- syzygy:stage pre_deploy\n"
        statements = self.statements
        if self.fails_before is not None:
            statements.insert(self.fails_before, _FAILS_ONCE)
        return stage + ("" if self.in_transaction else "-- syzygy:no-transaction\n") + _script(statements)

    @property
    def features(self) -> set[str]:
        found = {"subscriber": self.is_published, "daemon": self.uses_daemon, "no transaction": not self.in_transaction}
        features = {name for name, is_present in found.items() if is_present}
        for table, change in self.changes:
            lost = (datatype for name, datatype in table.columns.items() if name in (change.columns or table.columns))
            features |= {change.kind, change.form, table.key, table.layout, table.security, *(datatype.family for datatype in lost)}
        return features

    def __str__(self) -> str:
        return f"case {self.number} ({', '.join(sorted(self.features))})\n{self.migration}"


def _settings(random: Random) -> dict[str, str]:
    return {name: random.choice(values) for name, values in _ODD_SETTINGS.items() if random.random() < 0.5}


def generate_case(seed: int, number: int) -> Case:
    random = Random(f"{seed} {number}")
    in_transaction, is_published = random.random() < 0.75, random.random() < 0.2
    # A rename stops any subscriber.
    forms = [form for form in (Form if in_transaction else VISIBLE_FORMS) if not (is_published and form is Form.RENAMED)]
    tables = [generate_table(random, prefix, is_published) for prefix in "ab"[: random.randint(1, 2)]]
    points = _COPY_POINTS + (_STEP_POINTS * 4 if in_transaction else _MARK_POINTS * 4)
    return Case(
        seed=seed,
        number=number,
        changes=tuple((table, generate_change(random, table, random.choice(forms), is_published)) for table in tables),
        in_transaction=in_transaction,
        is_published=is_published,
        uses_daemon=random.random() < 0.15,
        overrides_stage=random.random() < 0.5,
        fails_before=random.randint(1, 3) if random.random() < (0.1 if in_transaction else 0.7) else None,
        kills=tuple(random.choices(points, k=random.choice((0, 1, 1, 2)))),
        pause=random.choice((BEFORE_COPIES, BEFORE_COPIES, *_COPY_POINTS)),
        restore_kills=tuple(f"restore.advanced:{random.randint(1, 2)}" for _ in range(random.choice((0, 1, 2)))),
        fills_existing=random.random() < 0.7,
        migrate_settings=_settings(random),
        restore_settings=_settings(random),
    )
