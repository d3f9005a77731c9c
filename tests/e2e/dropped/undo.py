"""A project whose second migration is a mistake."""

import json
import re

from .case import POST, VacuumedTest

HOUR = 3600
DAY = 24 * HOUR
RETENTION = 7 * DAY
# Leaves the reads that version 0.7.0 recorded.
AS_RELEASED = """UPDATE pg_description SET description = 'syzygy:copy 1 ' || jsonb_set(substr(description, 15)::jsonb, '{reads}', (
  SELECT jsonb_agg(statement - '{is_code, has_from, inputs, target}'::text[]) FROM jsonb_array_elements(substr(description, 15)::jsonb -> 'reads') statement))::text
WHERE starts_with(description, 'syzygy:copy 1 ')"""
AGE = """UPDATE pg_description SET description = 'syzygy:copy 1 ' || jsonb_set(substr(description, 15)::jsonb, '{expires_at}',
  to_jsonb((substr(description, 15)::jsonb -> 'expires_at')::bigint - %d))::text WHERE starts_with(description, 'syzygy:copy 1 ')"""


class UndoTest(VacuumedTest):
    def release(self, setup, mistake, *flags):
        self.configure()
        self.migrate(setup)
        self.migrate(POST + mistake, *flags)

    def outcomes(self, *flags, code=0):
        report = json.loads(self.restore("0002_m", *flags, "--output", "json", code=code).out)
        return {f"{count['table']} {count['outcome']} {count['cause']}".strip(): count["rows"] for count in report["outcomes"]}

    def age_copies(self, seconds):
        self.admin(AGE % seconds)

    def rows(self, table):
        return self.sql(f"SELECT * FROM {table} t ORDER BY t")

    def take_advice(self, ended, start):
        """Runs each command or SQL statement of the output that begins with these words."""
        advice = re.findall(f"{start}.*", ended.out + ended.err)
        self.assertTrue(advice, ended.out + ended.err)
        for line in advice:
            if line.startswith("syzygy"):
                self.ends(0, self.app.shell(line))
            else:
                self.sql(line)
