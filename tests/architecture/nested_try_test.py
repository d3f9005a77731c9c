"""No SYZYGY_TRY is in the argument of another. Within a lambda, only the complete g++ build reports the shadowed variable."""

import re
import unittest
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TRY = "SYZYGY_TRY("
LITERAL_OR_COMMENT = r'''R"(\w*)\([\s\S]*?\)\1"|//.*|/\*[\s\S]*?\*/|'(?:[^'\\]|\\.)'|"(?:[^"\\\n]|\\.)*"'''
TOKEN = re.compile(rf"{LITERAL_OR_COMMENT}|{re.escape(TRY)}|[()]")


def nested_lines(source: str) -> Iterator[int]:
    unclosed: list[str] = []
    for token in TOKEN.finditer(source):
        if token[0] == TRY and TRY in unclosed:
            yield source.count("\n", 0, token.start()) + 1
        if token[0] in (TRY, "("):
            unclosed.append(token[0])
        elif token[0] == ")":
            unclosed.pop()


class NestedTry(unittest.TestCase):
    def test_no_source_has_one(self) -> None:
        paths = [path for folder in ("client", "daemon", "src") for name in ("*.cpp", "*.h") for path in (ROOT / folder).rglob(name)]
        sources = {path.relative_to(ROOT): source for path in paths if TRY in (source := path.read_text())}
        nested = [f"{path}:{line}" for path, source in sources.items() for line in nested_lines(source)]
        self.assertEqual(nested, [], "assign the lambda to a variable first")

    def test_it_would_notice(self) -> None:
        source = 'SYZYGY_TRY(write("))", [&] {\n  SYZYGY_TRY(inner());\n}));\nSYZYGY_TRY(next());'
        self.assertEqual(list(nested_lines(source)), [2])


if __name__ == "__main__":
    unittest.main()
