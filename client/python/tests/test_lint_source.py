"""Where operations stand in a migration's file, and what is ignored there. No Django: a class in a module is enough."""

import sys
import tempfile
import unittest
from types import ModuleType, SimpleNamespace
from typing import Any, Dict

from syzygy_client.analysis.migration_source import Source
from syzygy_client.authoring.lint.report import Finding, Report

TEXT = """# syzygy:ignore-file drop-index because none is used
class Migration:
    operations = [
        # syzygy:ignore create-index, DROP_TABLE because the table has 40 rows
        # which is few
        AddIndex(
            "x",
        ),
        RunPython(f),  # syzygy:ignore imported-model
    ]
"""


class SourceTest(unittest.TestCase):
    def source(self, text: str, operations: int) -> Source:
        with tempfile.NamedTemporaryFile("w", suffix=".py") as file:
            file.write(text)
            file.flush()
            module = ModuleType("a_migration")
            module.__file__ = file.name
            sys.modules["a_migration"] = module
            self.addCleanup(sys.modules.pop, "a_migration", None)
            members: Dict[str, Any] = {"__module__": "a_migration", "operations": [SimpleNamespace()] * operations}
            return Source(type("Migration", (), members)())

    def test_each_operation_has_its_place(self) -> None:
        source = self.source(TEXT, 2)
        self.assertEqual([source.place(n)[0] for n in (0, 1, -1)], [6, 9, 3])
        self.assertEqual(source.place(0).end, 8)
        put_together = self.source("class Migration:\n    operations = [a] + more()\n", 3)
        self.assertEqual(put_together.place(2).line, 2)
        self.assertEqual(self.source("", 1).place(0).line, 1)

    def test_an_ignore_is_about_the_code_below_it_or_before_it(self) -> None:
        told = [(one.line, one.about, one.whole, one.rules, one.because) for one in self.source(TEXT, 2).ignores]
        self.assertEqual(
            told,
            [
                (1, 2, True, ["drop-index"], "none is used"),
                (4, 6, False, ["create-index", "DROP_TABLE"], "the table has 40 rows"),
                (9, 9, False, ["imported-model"], ""),
            ],
        )


class ReportTest(unittest.TestCase):
    def test_a_fingerprint_outlives_lines_that_move_and_tells_two_alike_apart(self) -> None:
        def prints(line: int) -> Any:
            report = Report([Finding("r", "g", "error", "shop.0001", "f.py", line + n, 1, "m", "", "", "DROP x") for n in range(2)])
            report.put_in_order({})
            return [one.fingerprint for one in report.findings]

        self.assertEqual(prints(3), prints(30))
        self.assertEqual(len(set(prints(3))), 2)


if __name__ == "__main__":
    unittest.main()
