"""A project directory and a server for the tests of syzygy verify."""

import json
import os
import subprocess
import unittest
from pathlib import Path

from tests.e2e.support.postgres import Postgres
from tests.e2e.support.processes import BOUND, ScratchDirectory

PRE = "-- syzygy:stage pre_deploy\n"
POST = "-- syzygy:stage post_deploy\n"


class VerifyCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = Postgres()
        cls.addClassCleanup(cls.server.close)

    @classmethod
    def sql(cls, statement, database="postgres"):
        """As the superuser, which `verify` requires on its scratch server."""
        return cls.server.administer(statement, database)

    def setUp(self):
        directory = ScratchDirectory("verify")
        self.addCleanup(directory.close)
        self.root = Path(directory.path)
        (self.root / "migrations").mkdir()

    def migrations(self, *texts):
        """Replaces the directory's files with 0001_m.sql, 0002_m.sql and so on."""
        for file in (self.root / "migrations").iterdir():
            file.unlink()
        for number, text in enumerate(texts, 1):
            (self.root / "migrations" / f"{number:04}_m.sql").write_text(text + "\n")

    def queries(self, *texts):
        """Writes a workload with one query per line, and returns the flags for it."""
        (self.root / "queries.sql").write_text("".join(text + ";\n" for text in texts))
        return "--workload", "queries.sql", "--from", "0001"

    def exported(self, *statements):
        """The same for an exported workload, from (text, role, calls)."""
        entries = [{"text": text, "role": role, "calls": calls} for text, role, calls in statements]
        (self.root / "workload.json").write_text(json.dumps({"syzygy_workload": 1, "applied": ["0001"], "statements": entries}))
        return "--workload", "workload.json"

    def command(self, *flags, scratch=None):
        return [os.environ["SYZYGY"], "verify", "--dir", "migrations", "--scratch", scratch or self.server.scratch_url, *flags]

    def verify(self, *flags, code=0, scratch=None):
        done = subprocess.run(self.command(*flags, scratch=scratch), cwd=self.root, capture_output=True, text=True, timeout=BOUND)
        if code is not None:
            self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def report(self, *flags, code=0, scratch=None):
        return json.loads(self.verify(*flags, "--output", "json", code=code, scratch=scratch).stdout)

    def found(self, *flags, code=0, scratch=None):
        """(rule, migration, line) of each finding."""
        return [(one["rule"], one["migration"], one["line"]) for one in self.report(*flags, code=code, scratch=scratch)["findings"]]
