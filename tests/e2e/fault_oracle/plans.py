"""The migrations of a case. The step under test runs between two transactional steps, so that a gap or a wrong order shows."""

import enum
import functools
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path

from ..support.processes import ScratchDirectory
from ..support.site import syzygy
from . import accounts

LARGE_FILE_BYTES = 10_000_000
PAUSE_SECONDS = 0.5
# These occur in a request when the first or the last step is sent.
FIRST_COUNTER, LAST_COUNTER = "first_step_ran", "last_step_ran"

_TABLES = f"""
CREATE TABLE counters (name text PRIMARY KEY, runs int NOT NULL DEFAULT 0);
INSERT INTO counters VALUES ('{FIRST_COUNTER}'), ('begin'), ('end'), ('{LAST_COUNTER}');
CREATE TABLE documents (body text);
CREATE TABLE items (id int PRIMARY KEY, qty int, visits int) WITH (fillfactor = 10);
INSERT INTO items SELECT n, n, 0 FROM generate_series(1, 400) n;  -- enough pages for several batches of a backfill
"""
_PAUSE_IN_DDL = f"""
CREATE FUNCTION pause() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
  PERFORM pg_sleep({PAUSE_SECONDS}) FROM pg_event_trigger_ddl_commands() WHERE object_identity LIKE 'public.items%' LIMIT 1;
END $$;
CREATE EVENT TRIGGER pause ON ddl_command_end EXECUTE FUNCTION pause();
"""
_PAUSE_FUNCTION = f"CREATE FUNCTION pause() RETURNS bool LANGUAGE sql AS 'SELECT true FROM pg_sleep({PAUSE_SECONDS})';"
_PAUSE_IN_BACKFILL = _PAUSE_FUNCTION + "ALTER TABLE items ADD CHECK (id <> 300 OR pause()) NOT VALID;"
_NO_TRANSACTION = "-- syzygy:no-transaction\n"
_ADD_COLUMN = "ALTER TABLE items ADD COLUMN IF NOT EXISTS note text;\n"  # a second run must be counted, not fail


class Phase(enum.StrEnum):
    """The run of a `-- syzygy:backfill` step that meets the fault."""

    INLINE = "inline"  # `migrate` runs the backfill inside the round
    QUEUE = "queue"  # `migrate` queues a background backfill
    WORKER = "worker"  # `backfill run` works on it


@dataclass(frozen=True)
class Step:
    id: str
    text: str
    effects: tuple[str, ...]  # queries that return how often each part of the step has taken effect
    transactional: bool = True


@dataclass(frozen=True)
class Plan:
    steps: tuple[Step, Step, Step]  # in the order in which they run
    setup: dict[str, str] = field(default_factory=lambda: {"0001": _TABLES})  # applied before the case starts
    reverts: bool = False
    resumable: bool = True  # whether the next run continues without an operator, given a direct connection
    pause: str = _PAUSE_IN_DDL  # makes the step under test sleep while it holds its locks
    phase: Phase | None = None  # only for a backfill of the table `accounts`

    @property
    def promised(self) -> int:
        """How many steps must be finished when the run under test exits 0."""
        return {Phase.QUEUE: 1, Phase.WORKER: 2}.get(self.phase, len(self.steps))


def _count(name: str) -> str:
    return f"UPDATE counters SET runs = runs + 1 WHERE name = '{name}';\n"


def _runs(*names: str) -> tuple[str, ...]:
    return tuple(f"SELECT runs FROM counters WHERE name = '{name}'" for name in names)


def _steps(text: str, effects: tuple[str, ...], transactional: bool = True) -> tuple[Step, Step, Step]:
    return (
        Step("0011", _count(FIRST_COUNTER), _runs(FIRST_COUNTER)),
        Step("0012", text, effects, transactional),
        Step("0013", _count(LAST_COUNTER), _runs(LAST_COUNTER)),
    )


def _transactional() -> Plan:
    return Plan(_steps(_count("begin") + _ADD_COLUMN + _count("end"), _runs("begin", "end")))


def _large() -> Plan:
    rows = f"INSERT INTO documents VALUES ('{'x' * (LARGE_FILE_BYTES // 100)}');\n" * 100
    return Plan(_steps(_ADD_COLUMN + _count("begin") + rows + _count("end"), _runs("begin", "end")))


def _down() -> Plan:
    forward = _steps(_count("begin") + "ALTER TABLE items DROP COLUMN IF EXISTS note;\n" + _count("end"), _runs("begin", "end"))
    first, second, third = (Step(id, step.text, step.effects) for id, step in zip(("0013", "0012", "0011"), forward, strict=True))
    setup = {"0001": _TABLES} | {step.id: f"{_ADD_COLUMN}-- syzygy:down\n{step.text}" for step in (first, second, third)}
    return Plan((first, second, third), setup, reverts=True)


def _index() -> Plan:
    text = _NO_TRANSACTION + _count("begin") + "CREATE INDEX CONCURRENTLY items_by_qty ON items (qty);\n" + _count("end")
    built = "SELECT count(*) FROM pg_index JOIN pg_class ON oid = indexrelid WHERE relname = 'items_by_qty' AND indisvalid"
    return Plan(_steps(text, (*_runs("begin", "end"), built), transactional=False), resumable=False)


def _committing_block() -> Plan:
    text = f"{_NO_TRANSACTION}DO $$ BEGIN\n{_count('begin')}COMMIT;\n{_ADD_COLUMN}{_count('end')}END $$;\n"
    return Plan(_steps(text, _runs("begin", "end"), transactional=False), resumable=False)


def _backfill() -> Plan:
    add_column, backfill, _, _ = _split_type_change()
    filled = "SELECT bool_and(qty_syzygy_new IS NOT DISTINCT FROM qty)::int FROM items"
    return Plan(_steps(backfill, (filled,), transactional=False), {"0001": _TABLES, "0002": add_column}, pause=_PAUSE_IN_BACKFILL)


def _validation() -> Plan:
    add_column, backfill, validation, _ = _split_type_change()
    validated = "SELECT count(*) FROM pg_constraint WHERE conname = 'syzygy_items_qty_verify' AND convalidated"
    return Plan(_steps(validation, (validated,), transactional=False), {"0001": _TABLES, "0002": add_column, "0003": backfill})


def _directive(phase: Phase) -> Plan:
    directive = "-- syzygy:backfill\n" if phase is Phase.INLINE else "-- syzygy:backfill background\n"
    first, backfill, last = _steps(directive + accounts.BACKFILL, accounts.EFFECTS, transactional=False)
    dependent = Step(last.id, f"-- syzygy:depends {backfill.id}\n{last.text}", last.effects)
    return Plan((first, backfill, dependent), {"0001": _TABLES + accounts.SETUP}, pause=_PAUSE_FUNCTION + accounts.PAUSE, phase=phase)


@functools.cache
def _split_type_change() -> list[str]:
    with closing(ScratchDirectory("split")) as scratch:
        directory = Path(scratch.path)
        (directory / "0001_tables.sql").write_text(_TABLES)
        (directory / "0002_widen.sql").write_text("ALTER TABLE items ALTER COLUMN qty TYPE bigint;\n")
        ended = syzygy("split", str(directory / "0002_widen.sql"))
        assert ended.code == 0, ended.err
        return [file.read_text() for file in sorted(directory.glob("*.sql"))[1:]]


PLANS = {
    "transactional": _transactional,
    "down": _down,
    "index": _index,
    "block": _committing_block,
    "backfill": _backfill,
    "validation": _validation,
    "large": _large,
    **{phase.value: functools.partial(_directive, phase) for phase in Phase},
}
DIRECTIVE_KINDS = tuple(phase.value for phase in Phase)
