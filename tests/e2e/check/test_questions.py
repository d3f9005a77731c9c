"""tests/questions/questions.txt has every question as it is printed, and each answer stands on its own. SYZYGY_REWRITE=1 updates it."""

import os
import re
import unittest

from tests.corpus.lengths import WORDS_MAX, words_in
from tests.questions.examples import HERE, examples

from ..support.diagnostics import unwrapped
from ..support.manual import ROOT

GOLDEN = HERE / "questions.txt"
LITERAL = r'"((?:[^"\\\n]|\\.)*)"'
CONCATENATION = re.compile(rf'{LITERAL}(?:\s*\+[^";,]*{LITERAL})*')


def questions_in_sources():
    """Each as a pattern, with a wildcard for the names that it is given."""
    for path in (path for folder in ("migration", "workflow/edit", "workflow/check") for path in (ROOT / "src" / folder).rglob("*")):
        if path.suffix in (".cpp", ".h"):
            code = re.sub(r'"\s*\n\s*"|(?<= )// .*|^// .*', "", path.read_text(), flags=re.MULTILINE)
            for found in CONCATENATION.finditer(code):
                text = "{}".join(re.findall(LITERAL, found[0])).replace('\\"', '"')
                if re.fullmatch(r"[A-Z][a-z]+ .*\?", text):
                    yield ".*".join(map(re.escape, re.split(r"\{\w*\}", text)))


class Questions(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.printed = {example.name: example.diagnostic() for example in examples()}
        cls.text = "\n".join(f"# {name}\n{one.text.removeprefix('syzygy: ')}\n" for name, one in cls.printed.items())

    def test_the_file_is_current(self):
        if os.environ.get("SYZYGY_REWRITE"):
            GOLDEN.write_text(self.text)
        self.assertEqual(GOLDEN.read_text(), self.text, "if the change is intended, rerun with SYZYGY_REWRITE=1")

    def test_every_question_in_the_sources_has_an_example(self):
        patterns = set(questions_in_sources())
        self.assertGreater(len(patterns), 50)
        self.assertEqual([pattern for pattern in patterns if not re.search(pattern, unwrapped(self.text))], [])

    def test_each_answer_begins_with_its_condition_and_names_its_subject(self):
        answers = [fix for one in self.printed.values() if one.question for fix in one.fixes]
        self.assertEqual([fix for fix in answers if not re.match(r"(if|to) ", fix) or re.search(r"\b(it|if so|if not)\b", fix)], [])

    def test_prose_is_wrapped_and_code_has_its_own_line(self):
        prose = re.findall(r"(?m)^(?:  (?:fix|or): (?:if|to) |    \S).*", self.text)
        self.assertEqual([line for line in prose if len(line) > 120 or re.search(r": (syzygy |-- syzygy:|ALTER )", line)], [])

    def test_no_question_exceeds_the_ceiling(self):
        self.assertEqual([one.text for one in self.printed.values() if words_in(one) > WORDS_MAX], [])

    def test_a_statement_that_fails_on_any_row_is_offered_no_comment(self):
        for name in ("required-column-in-check", "unfilled-column-in-check"):
            self.assertEqual(self.printed[name].fixes, ("syzygy split",))


if __name__ == "__main__":
    unittest.main()
