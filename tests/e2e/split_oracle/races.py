"""Races two upserts of one new key at every commit of a release.

PostgreSQL resolves such a race only in the index that ON CONFLICT names, so a second unique index can make one of them fail. The race is
deterministic: the table's first index calls a function that waits, after the session has found no conflict and before it writes its key.
"""

import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import psycopg

from ..support.processes import BOUND
from .cases import Migrator
from .migrations import File, run_statements, steps_in
from .pipeline import stages_of
from .servers import Servers
from .snapshot import query
from .tables import OWNER
from .workspace import CHANGE_FILE, SETUP_FILE, STEPS_FILE

_MIGRATOR = Migrator(OWNER, "UTC", "ISO, MDY")
_SETUP = """
CREATE FUNCTION pause(id int) RETURNS int LANGUAGE plpgsql IMMUTABLE
  AS $$ BEGIN PERFORM pg_advisory_xact_lock_shared(1) WHERE current_setting('race.pauses', true) = 'on'; RETURN id; END $$;
CREATE TABLE items (id int, code int, hits int NOT NULL DEFAULT 1, size int);
CREATE INDEX pauses ON items (pause(id));
CREATE UNIQUE INDEX one_code ON items (code);
CREATE INDEX by_size ON items (size);
"""
_UPSERT = "INSERT INTO items (id, {key}) VALUES (1, {value}) ON CONFLICT ({key}) DO UPDATE SET hits = items.hits + 1"
_IS_WAITING = "SELECT FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"


@dataclass(frozen=True)
class RaceOutcome:
    question: str  # what `split` asks without --stage; empty if nothing
    failures: int  # upserts that got a unique violation
    races: int


def race_release(servers: Servers, change: str, stage: str) -> RaceOutcome:
    """`stage` is the answer, if `split` asks."""
    original = {SETUP_FILE: _SETUP, CHANGE_FILE: change}
    ended, files = servers.workspace.split(original, "--bridge-renames")
    question = ended.err if ended.code else ""
    if question:
        ended, files = servers.workspace.split(original, "--bridge-renames", "--stage", stage)
    stages = stages_of(servers.workspace.check(files))
    assert ended.code == 0 and isinstance(stages, list), (ended.err, stages)
    servers.subject.clear()
    assert run_statements(servers.subject, _MIGRATOR, File(SETUP_FILE, _SETUP)) is None
    outcomes: list[bool] = []
    for step in (*steps_in(STEPS_FILE, files[STEPS_FILE], "pre_deploy"), *steps_in(STEPS_FILE, files[STEPS_FILE], "post_deploy")):
        failure = run_statements(servers.subject, _MIGRATOR, step)
        assert failure is None, failure
        outcomes.append(_race(servers, len(outcomes)))
    return RaceOutcome(question, outcomes.count(False), len(outcomes))


def _race(servers: Servers, value: int) -> bool:
    """Whether both upserts succeed."""
    winner = servers.subject.client
    (column,) = query(winner, "SELECT pg_get_indexdef('one_code'::regclass, 1, true) AS name")
    upsert = _UPSERT.format(key=column["name"], value=value)
    with psycopg.connect(servers.subject.url(OWNER), autocommit=True) as loser, ThreadPoolExecutor(1) as pool:
        query(winner, "SELECT pg_advisory_lock(1)")
        try:
            paused = pool.submit(loser.execute, f"SET race.pauses = on; {upsert}")
            deadline = time.monotonic() + BOUND
            while not query(winner, _IS_WAITING):
                assert time.monotonic() < deadline and not paused.done(), "the first upsert did not pause"
            query(winner, upsert)
        finally:
            query(winner, "SELECT pg_advisory_unlock(1)")
        try:
            paused.result(BOUND)
        except psycopg.errors.UniqueViolation:
            return False
    assert query(winner, f"SELECT hits FROM items WHERE {column['name']} = {value}") == [{"hits": "2"}]
    return True
