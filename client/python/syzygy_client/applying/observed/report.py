"""What migrations have done to each table, in the formats of ``syzygy migrate``. Nothing here is a value of a row."""

import enum
import json
import re
from dataclasses import asdict, dataclass, field
from typing import Any, Dict, Iterator, List, Optional, Sequence, Set, Tuple

from ...daemon.http_client import printable
from ...daemon.plan import POST_DEPLOY, PRE_DEPLOY

TABLES_SHOWN_MAX = 20  # of one migration outside a rehearsal; JSON has all

_COUNTS = ("inserted", "updated", "deleted")
_HEADINGS = ("Step", "Stage", "Time", "Table", "Blocked", "Rows")
_STAGES = {PRE_DEPLOY: "pre", POST_DEPLOY: "post"}


class Caveat(enum.Enum):
    INCOMPLETE = "some or all of its row counts are unknown"
    ROLLED_BACK = "the counts may include work that was rolled back"
    OTHER_SESSIONS = "the counts include the writes of other sessions"
    RESUMED = "the counts omit the work of an earlier run"
    TRUNCATED = "the counts omit the rows that TRUNCATE removed"
    SAMPLED_LOCKS = "locks were sampled, so brief ones may be missing"


@dataclass
class TableReport:
    name: str
    inserted: int = 0
    updated: int = 0
    deleted: int = 0
    # Only a rehearsal sets the rest.
    rewritten: bool = False
    emptied: bool = False
    dropped: bool = False
    estimated_rows: Optional[int] = None  # that were emptied or dropped
    lock: Optional[str] = None  # the strongest mode that blocks the application
    lock_ms: Optional[int] = None

    def counts(self) -> List[Tuple[str, int]]:
        return [(verb, getattr(self, verb)) for verb in _COUNTS if getattr(self, verb)]


@dataclass
class StepReport:
    id: str
    stage: str  # as in syzygy_client.daemon.plan
    backward: bool
    applied: bool = False
    ms: int = 0
    wal_bytes: Optional[int] = None
    caveats: Set[Caveat] = field(default_factory=set)
    tenant: str = ""
    _tables: Dict[str, TableReport] = field(default_factory=dict)

    def table(self, qualified: str) -> TableReport:
        """Adds it if it is new. What is noted about Django's history is discarded."""
        table = TableReport(re.sub(r"^public\.", "", qualified))
        return table if qualified.endswith(".django_migrations") else self._tables.setdefault(table.name, table)

    @property
    def tables(self) -> List[TableReport]:
        return [self._tables[name] for name in sorted(self._tables)]


def rows_in_words(count: int) -> str:
    return f"{count:,} row{'s' * (count != 1)}"


def count_lines(step: StepReport) -> Iterator[str]:
    changed = sorted((table for table in step.tables if table.counts()), key=lambda table: -table.updated - table.deleted)
    # Outside a transaction, the server cannot tell the migration's rows from those of the application.
    subject = f"{step.id}: meanwhile, all sessions together" if Caveat.OTHER_SESSIONS in step.caveats else f"{step.id}:"
    for table in changed[:TABLES_SHOWN_MAX]:
        *others, last = (f"{verb} {rows_in_words(count)}" for verb, count in table.counts())
        yield f"{subject} {', '.join(others)}{' and ' * bool(others)}{last} of {printable(table.name)}"
    if more := len(changed[TABLES_SHOWN_MAX:]):
        yield f"{subject} changed rows of {more} more table{'s' * (more != 1)}"
    yield from _caveat_lines([step])


def formatted(
    steps: Sequence[StepReport], output: str, is_rehearsal: bool, has_failed: bool, tenants: Optional[Dict[str, Any]] = None
) -> str:
    """`output` is the value of --output."""
    if output == "json":
        return json.dumps(
            {"steps": [_step_json(step, is_rehearsal) for step in steps], **({"tenants": tenants} if tenants else {})}, indent=2
        )
    nothing = "No migration was applied." if has_failed else "No migration is pending."
    if output == "markdown":
        return f"### {'The rehearsal failed' if has_failed else 'Rehearsal'}\n\n{_as_markdown(steps) if steps else nothing}"
    return _as_text(steps) if steps else nothing


def _as_text(steps: Sequence[StepReport]) -> str:
    rows = [tuple(map(str.upper, _HEADINGS)), *_rows(steps)]
    widths = [max(map(len, column)) for column in zip(*rows)]
    return "\n".join([*("  ".join(map(str.ljust, row, widths)).rstrip() for row in rows), *_caveat_lines(steps)])


def _as_markdown(steps: Sequence[StepReport]) -> str:
    rows = [_HEADINGS, ("---",) * len(_HEADINGS), *_rows(steps)]
    table = "\n".join(f"| {' | '.join(map(_escaped, row))} |" for row in rows)
    caveats = "\n".join(f"- {_escaped(line)}" for line in _caveat_lines(steps))
    return f"{table}\n\n{caveats}".rstrip()


def _step_json(step: StepReport, is_rehearsal: bool) -> Dict[str, Any]:
    return {
        "id": step.id,
        "name": step.id.partition(".")[2],
        **({"tenant": step.tenant} if step.tenant else {}),
        "stage": step.stage,
        "direction": "down" if step.backward else "up",
        "applied": step.applied,
        "ms": step.ms,
        **({"wal_bytes": step.wal_bytes} if is_rehearsal else {}),
        "caveats": [caveat.name.lower() for caveat in Caveat if caveat in step.caveats],
        "tables": [asdict(table) if is_rehearsal else {name: getattr(table, name) for name in ("name", *_COUNTS)} for table in step.tables],
    }


def _caveat_lines(steps: Sequence[StepReport]) -> List[str]:
    return [f"{step.id}: {caveat.value}" for step in steps for caveat in Caveat if caveat in step.caveats]


def _rows(steps: Sequence[StepReport]) -> Iterator[Tuple[str, ...]]:
    blank = ("", "", "")
    for step in steps:
        label = f"{step.id} in {step.tenant}" if step.tenant else step.id
        about = (printable(label), "revert" if step.backward else _STAGES.get(step.stage, ""), _duration(step.ms))
        effects = [(printable(table.name), _blocked(table), _effects(table)) for table in step.tables]
        if not step.applied:
            effects.append(("", "", "failed"))
        for index, effect in enumerate(effects or [blank]):
            yield (*(blank if index else about), *effect)


def _blocked(table: TableReport) -> str:
    if table.lock_ms is None:
        return ""
    return f"{'reads, writes' if table.lock == 'AccessExclusiveLock' else 'writes'} ({_duration(table.lock_ms)})"


def _effects(table: TableReport) -> str:
    effects = [f"{count:,} {verb}" for verb, count in table.counts()]
    if table.rewritten:
        effects.append("rewritten")
    if table.emptied or table.dropped:
        estimate = f" (about {rows_in_words(table.estimated_rows)})" if table.estimated_rows else ""
        effects.append(("dropped" if table.dropped else "emptied") + estimate)
    return ", ".join(effects)


def _duration(ms: int) -> str:
    return f"{ms} ms" if ms < 1000 else f"{ms / 1000:,.1f} s"


def _escaped(text: str) -> str:
    """An underscore between two letters or digits has no meaning in Markdown."""
    return re.sub(r"[][\\`*<>|&~!@#$]|(?<![^\W_])_|_(?![^\W_])", r"\\\g<0>", text)
