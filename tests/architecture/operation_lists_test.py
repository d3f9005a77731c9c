"""Code asks the predicates of migration/effects/operation_traits.h whether an operation runs unknown code, or may change or read rows.

A list of kinds that includes unknown code needs a comment above it, which names the predicate and says why the list differs.
"""

import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DEFINING_FOLDERS = ("src/migration/sql/", "src/migration/effects/")
COMMENT_LINES_MAX = 3  # above the list

KIND_LIST = re.compile(r"\b(?:is|has_action)<([\w:\s]+,[\w:,\s]+)>")
UNKNOWN_CODE = re.compile(r"\bop::(Call|HiddenCode|Unknown|Opaque)\b")
EXPLANATION = re.compile(r"//.*\b(runs_unknown_code|may_change_rows|may_read_rows|has_unknown_effects)\(\)")


def unexplained_lines(source: str) -> list[int]:
    lines = source.splitlines()
    numbers = (source.count("\n", 0, found.start()) for found in KIND_LIST.finditer(source) if UNKNOWN_CODE.search(found[1]))
    return [number + 1 for number in numbers if not EXPLANATION.search("\n".join(lines[max(number - COMMENT_LINES_MAX, 0) : number]))]


class OperationLists(unittest.TestCase):
    def test_each_list_with_unknown_code_has_a_reason(self) -> None:
        paths = (path for top in ("src", "client") for path in (ROOT / top).rglob("*") if path.suffix in (".h", ".cpp"))
        names = [name for path in paths if not (name := path.relative_to(ROOT).as_posix()).startswith(DEFINING_FOLDERS)]
        places = [f"{name}:{line}" for name in names for line in unexplained_lines((ROOT / name).read_text())]
        self.assertEqual([], places, "call a predicate of migration/effects/operation_traits.h, or say in a comment why it does not fit")

    def test_it_finds_a_list_unless_a_comment_names_a_predicate(self) -> None:
        listed = "return action.is<op::Write,\n    migration::op::Opaque>();"
        self.assertEqual(unexplained_lines(f"// A write.\n{listed}"), [2])
        self.assertEqual(unexplained_lines(f"// Unlike may_change_rows(), it omits TRUNCATE.\n{listed}"), [])
        self.assertEqual(unexplained_lines("return action.is<op::Call>() || action.is<op::Drop, op::Rename>();"), [])


if __name__ == "__main__":
    unittest.main()
