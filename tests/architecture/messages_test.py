"""Clients report codes that the daemon knows, with the arguments that it expects, and the phrase tables in the request digest of 0.8.0 stay as they are."""

import ast
import hashlib
import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
API = ROOT / "src/coordinator/api"
DATABASE_ERRORS = ROOT / "src/shared/base/database_errors.cpp"

STRING = r'"(?:[^"\\]|\\.)*"'
ON_ANY_MESSAGE = {"error", "sql_state", "file", "line", "leftover"}

Use = tuple[str, set[str]]  # a code and the names of its arguments


def table(file: str | Path, name: str) -> str:
    """The body of a C++ array."""
    return re.search(rf"\b{name}\[\] = \{{\n(.*?)\n\}};", (API / file).read_text(), re.DOTALL)[1]


def sentences() -> dict[str, str]:
    rows = re.findall(rf'\{{"(\w+)",((?:\s*{STRING})+)\}}', table("message_codes.cpp", "kSentences"))
    return {code: "".join(ast.literal_eval(part) for part in re.findall(STRING, text)) for code, text in rows}


def placeholders(sentence: str) -> set[str]:
    return set(re.findall(r"\{(\w+)\}", sentence))


def uses_in_cpp(text: str) -> list[Use]:
    uses = []
    for found in re.finditer(r'CodedMessage\{\s*"(\w+)"', text):
        depth, end = 1, found.end()
        while depth > 0:
            depth += {"{": 1, "}": -1}.get(text[end], 0)
            end += 1
        uses.append((found[1], set(re.findall(r'\{"(\w+)",', text[found.end() : end]))))
    return uses


def uses_in_python(text: str) -> list[Use]:
    calls = [node for node in ast.walk(ast.parse(text)) if isinstance(node, ast.Call) and getattr(node.func, "id", "") == "coded"]
    return [(call.args[0].value, {keyword.arg for keyword in call.keywords}) for call in calls]


def all_uses() -> list[Use]:
    cpp = [file for folder in ("src/database", "src/workflow", "client/cli") for file in (ROOT / folder).rglob("*.cpp")]
    python = (ROOT / "client/python/syzygy_client").rglob("*.py")
    return [use for file in cpp for use in uses_in_cpp(file.read_text())] + [
        use for file in python for use in uses_in_python(file.read_text())
    ]


class Codes(unittest.TestCase):
    def test_the_clients_send_codes_and_arguments_that_the_daemon_shows(self) -> None:
        known = sentences()
        uses = all_uses()
        self.assertEqual({code for code, _ in uses}, set(known))
        self.assertEqual([(code, unused) for code, names in uses if (unused := names - placeholders(known[code]) - ON_ANY_MESSAGE)], [])

    def test_every_argument_has_a_rule(self) -> None:
        rules = set(re.findall(r'\{"(\w+)",', table("message_codes.cpp", "kRules")))
        self.assertEqual(rules, placeholders(" ".join(sentences().values())) - ON_ANY_MESSAGE)

    def test_brackets_are_closed_and_not_nested(self) -> None:
        for sentence in sentences().values():
            self.assertNotRegex(re.sub(r"\[[^\[\]]*\]", "", re.sub(r"\{\w+\}", "", sentence)), r"[\[\]{}]")


class Phrases(unittest.TestCase):
    def test_the_tables_in_the_request_digest_are_frozen(self) -> None:
        released = int(re.search(r"kReleasedErrors = (\d+)", DATABASE_ERRORS.read_text())[1])
        phrases = re.findall(r"^ *(\{\".*\},)$", table(DATABASE_ERRORS, "kDatabaseErrors"), re.MULTILINE)[:released]
        for file in ("redact_error.cpp", "redact_note.cpp"):
            for name in re.findall(r"std::string_view (\w+)\[\]", (API / file).read_text()):
                phrases += re.findall(STRING, re.sub(r"//.*", "", table(file, name)))
        self.assertEqual(
            (len(phrases), hashlib.sha256("\n".join(phrases).encode()).hexdigest()[:16]),
            (235, "86b0b0e9cc5605d2"),
            "redaction.h says why these must not change. Give a new message a code in message_codes.cpp instead.",
        )


if __name__ == "__main__":
    unittest.main()
