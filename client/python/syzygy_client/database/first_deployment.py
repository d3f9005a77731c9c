"""Which post-deploy migrations ``--pre-deploy`` leaves out on an empty database, because old code may use it after all."""

from typing import Any, Iterable, Iterator, Optional, Sequence, Set, Tuple

from ..daemon import round_rules
from ..daemon.http_client import Daemon, Message, Trouble, printable, segment
from ..daemon.plan import Plan, Step
from ..daemon.region_vote import other_releases
from ..daemon.regions import visit
from ..errors import SyzygyError
from ..settings import Settings

Key = Tuple[str, str]

ASK_SECONDS = 2.0
SCHEMAS_PER_QUERY = 100

_OTHER_HISTORIES = """
SELECT c.oid::regclass::text FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
WHERE c.relname = 'django_migrations' AND c.relkind = 'r' AND NOT pg_catalog.pg_table_is_visible(c.oid)
  AND pg_catalog.has_schema_privilege(n.oid, 'USAGE') AND pg_catalog.has_table_privilege(c.oid, 'SELECT')
"""


def application_tables(connection: Any) -> Set[str]:
    """The tables other than Django's history and Syzygy's own."""
    return {name for name in connection.introspection.table_names() if name != "django_migrations" and not name.startswith("syzygy_")}


def applied_by_siblings(connection: Any, first: Any) -> Optional[Set[Key]]:
    """What the other schemas that have applied the migration `first`, such as tenants, have applied. None if there is no such schema."""
    if connection.vendor != "postgresql":
        return None
    app, name = first.replaces[0] if first.replaces else (first.app_label, first.name)
    applied: Set[Key] = set()
    with connection.cursor() as cursor:
        cursor.execute(_OTHER_HISTORIES)
        tables = [table.replace("%", "%%") for (table,) in cursor.fetchall()]
        for start in range(0, len(tables), SCHEMAS_PER_QUERY):
            queries = (
                f"SELECT app, name FROM {table} WHERE EXISTS (SELECT FROM {table} WHERE (app, name) = (%(app)s, %(name)s))"
                for table in tables[start : start + SCHEMAS_PER_QUERY]
            )
            cursor.execute(" UNION ".join(queries), {"app": app, "name": name})
            applied.update(cursor.fetchall())
    return applied or None


def lacked_by_running(link: Settings, target: str, release: str, steps: Iterable[Step]) -> Iterator[Tuple[str, str]]:
    """The IDs of the gated `steps` that a running release lacks, each with that release. None if no daemon answers: --pre-deploy needs none."""
    daemon, path = Daemon(link), f"/v1/targets/{segment(target)}"
    try:
        if not other_releases(daemon.ask(path, patience=ASK_SECONDS)[1].get("target") or {}, release):
            return
        rest = list(steps)
        while rest:
            gate = _gate_for(daemon, path, release, rest)
            ids = [step.id for step in rest]
            if not gate.get("shut") or not gate.get("holds") or gate.get("step") not in ids:
                return
            yield gate["step"], printable(str(gate["holds"][0].get("release")))
            rest = rest[ids.index(gate["step"]) + 1 :]
    except (Trouble, SyzygyError):
        return


def _gate_for(daemon: Daemon, path: str, release: str, steps: Sequence[Step]) -> Message:
    """The daemon evaluates the gate only for a round, so this joins one in which it cannot be elected, and leaves at once."""
    join = {**visit(daemon.settings), "release": release, "quorum": {"parties": 1}, "plan": Plan(tuple(steps)).to_json()}
    _, answer = daemon.ask(f"{path}/join", join, patience=ASK_SECONDS)
    leave = {"request": {**join["request"], "sequence": "2"}, "reason": "a first deployment has checked the running releases"}
    daemon.ask(f"{path}/leave", leave, patience=ASK_SECONDS)
    return (round_rules.find_round(answer.get("target") or {}, str(answer.get("roundId", ""))) or {}).get("gate") or {}
