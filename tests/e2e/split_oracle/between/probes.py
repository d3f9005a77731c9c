"""Runs a case's probes inside the server, so that they also work in the transaction that commits a step."""

from collections.abc import Iterator
from dataclasses import dataclass

import psycopg
from psycopg.types.json import Jsonb

from ...support.postgres import OWNER, Postgres
from .author import Case, Probe, script

RESULTS = "probes.results()"  # an array with a text for each probe

State = list[str]

_ROLES = f"CREATE ROLE readers; CREATE ROLE app IN ROLE readers; GRANT app TO {OWNER}"
# RESET ALL removes the applier's settings, such as row_security. The exception undoes that, and the probe's writes.
_FUNCTIONS = """
CREATE SCHEMA probes;
CREATE TABLE probes.current (probes jsonb);
INSERT INTO probes.current VALUES ('[]');
CREATE FUNCTION probes.result(spellings jsonb) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
  statement text;
  result text := 'accepted';
BEGIN
  RESET ALL;
  FOR statement IN SELECT jsonb_array_elements_text(spellings -> 0) LOOP
    IF statement LIKE 'SELECT %' THEN
      EXECUTE format('SELECT coalesce(string_agg(r::text, '' '' ORDER BY r::text), ''no rows'') FROM (%s) r', statement) INTO result;
    ELSE
      EXECUTE statement;
    END IF;
  END LOOP;
  RAISE SQLSTATE 'UNDO0';
EXCEPTION
  WHEN SQLSTATE 'UNDO0' THEN RETURN result;
  WHEN undefined_column THEN RETURN CASE WHEN spellings -> 1 IS NULL THEN 'rejected' ELSE probes.result(spellings - 0) END;
  WHEN OTHERS THEN RETURN 'rejected';
END $$;
CREATE FUNCTION probes.results() RETURNS jsonb LANGUAGE sql
  RETURN (SELECT jsonb_agg(probes.result(probe)) FROM probes.current, jsonb_array_elements(probes) AS probe)"""


@dataclass(frozen=True)
class Gap:
    probe: Probe
    expected: str
    found: str
    steps: list[int]  # after which the probe has another result

    def __str__(self) -> str:
        probe = "; ".join(self.probe.spellings[0])
        return f"{self.probe.kind}: {self.found} instead of {self.expected} after steps {self.steps}: {probe}"


@dataclass(frozen=True)
class Ends:
    """The results of a case's probes before and after the plain migration."""

    probes: list[Probe]
    before: State
    after: State

    def gaps(self, states: list[State]) -> Iterator[Gap]:
        for index, (probe, before, after) in enumerate(zip(self.probes, self.before, self.after, strict=True)):
            wrong = {step: state[index] for step, state in enumerate(states, 1) if state[index] != before}
            if wrong and before == after:
                yield Gap(probe, before, wrong[min(wrong)], list(wrong))


def install_probes(server: Postgres) -> None:
    server.administer(_ROLES)
    with server.connect("postgres") as client:
        client.execute(_FUNCTIONS)


def probe_ends(client: psycopg.Connection, case: Case) -> Ends | None:
    """Makes the case's probes the current ones, and runs it in the empty database. None if the server rejects it."""
    client.execute("UPDATE probes.current SET probes = %s", [Jsonb([probe.spellings for probe in case.probes])])
    states = []
    with client.transaction(force_rollback=True):
        for statements in (case.base, case.migration):
            try:
                client.execute(script(statements))
            except psycopg.DatabaseError:
                return None
            states += client.execute(f"SELECT {RESULTS}").fetchall()[0]
    return Ends(case.probes, *states)
