"""Only src/migration/sql and the readers of formats scan SQL tokens. Other code asks the analysis, the schema or the dependency graph.

token_scans_exempt.txt lists the older files that still do, and can only shrink. A file that moves takes its line with it.

token_scans_test.py           runs the tests
token_scans_test.py --list    prints token_scans_exempt.txt for the present tree
"""

import re
import subprocess
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
EXEMPT = "tests/architecture/token_scans_exempt.txt"
HEADING = "# Files that still scan SQL tokens themselves (token_scans_test.py). Lines may be removed, but not added."
READERS = ("src/migration/sql/", "src/migration/source/")

TOKEN_TYPE = re.compile(r"\b(Lexer|Lexeme|LexemeKind|TokenList|visible_tokens)\b")
# Comments, raw strings, strings and characters. The ' in 1'000 begins nothing.
NOT_CODE = re.compile(r"""//[^\n]*|/\*.*?\*/|\bR"(\w*)\(.*?\)\1"|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)'""", re.DOTALL)


def scans_tokens(source: str) -> bool:
    return TOKEN_TYPE.search(NOT_CODE.sub(" ", source)) is not None


def scanning_files() -> set[str]:
    paths = (path for top in ("src", "daemon", "client") for path in (ROOT / top).rglob("*") if path.suffix in (".h", ".cpp"))
    names = (path.relative_to(ROOT).as_posix() for path in paths)
    return {name for name in names if not name.startswith(READERS) and scans_tokens((ROOT / name).read_text())}


def entries(text: str) -> set[str]:
    return {line for line in text.splitlines() if line and not line.startswith("#")}


def committed_lists() -> list[set[str]]:
    """Every committed version of the list; none outside a git checkout."""

    def git(*arguments: str) -> str:
        return subprocess.run(["git", "-C", str(ROOT), *arguments], capture_output=True, text=True, check=False).stdout

    return [entries(git("show", f"{commit}:./{EXEMPT}")) for commit in git("log", "--format=%H", "--diff-filter=AM", "--", EXEMPT).split()]


class TokenScans(unittest.TestCase):
    def setUp(self) -> None:
        self.exempt = entries((ROOT / EXEMPT).read_text())

    def test_no_other_file_scans_tokens(self) -> None:
        self.assertEqual([], sorted(scanning_files() - self.exempt), "move the code that reads tokens to src/migration/sql")

    def test_every_listed_file_still_scans_tokens(self) -> None:
        self.assertEqual([], sorted(self.exempt - scanning_files()), f"remove these lines from {EXEMPT}")

    def test_the_list_only_shrinks(self) -> None:
        for earlier in committed_lists():
            self.assertLessEqual(len(self.exempt), len(earlier), f"{EXEMPT} has gained {sorted(self.exempt - earlier)}")

    def test_only_code_counts(self) -> None:
        for source in (
            "migration::Lexer(dialect, text).next();",
            "bool is_name(const Lexeme& token);",
            'if (c == \'"\' && kind == LexemeKind::kWord) return "";',
            "f(1'000, \"//\", TokenList(dialect, text), 2'000);",
        ):
            self.assertTrue(scans_tokens(source), source)
        for source in (
            '#include "migration/sql/text/lexer.h"',
            "// a Lexer",
            "/* a\nLexeme */",
            'f("Lexer");',
            'R"x(")\nLexer)x"',
            "Token t;",
        ):
            self.assertFalse(scans_tokens(source), source)


if __name__ == "__main__":
    if sys.argv[1:] == ["--list"]:
        print(HEADING, *sorted(scanning_files()), sep="\n")
    else:
        unittest.main()
