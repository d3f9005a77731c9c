"""A project with keep_changed, whose second migration is a mistake."""

import json
import re

from .case import POST, VacuumedTest


class UndoTest(VacuumedTest):
    def release(self, setup, mistake, *flags):
        self.configure('keep_dropped = "7d"', 'keep_changed = "try"')
        self.migrate(setup)
        self.migrate(POST + mistake, *flags)

    def outcomes(self, *flags, code=0):
        report = json.loads(self.restore("0002_m", *flags, "--output", "json", code=code).out)
        return {f"{count['table']} {count['outcome']} {count['cause']}".strip(): count["rows"] for count in report["outcomes"]}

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
