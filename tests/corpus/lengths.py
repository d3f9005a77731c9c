"""The length of the questions and refusals that check and split print for the corpus."""

import re
from statistics import median

from tests.e2e.support.diagnostics import Diagnostic

WORDS_MAX = 150

_CODE_TO_COPY = re.compile(r":\s+((?:syzygy split|-- syzygy:|ALTER TABLE).*)", re.DOTALL)
_LISTED_QUESTION = re.compile(r"With (?:pre|post)_deploy, line \d+: .*\?")


def words_in(diagnostic: Diagnostic) -> int:
    return len(diagnostic.text.split())


def limited_words_in(diagnostic: Diagnostic) -> int:
    """Leaves out two parts that grow with the user's migration, and that cannot be cut safely.

    The code that a fix gives to copy counts as one word. The questions that a stage marker would answer are each measured alone.
    """
    code = [len(found[1].split()) - 1 for fix in diagnostic.fixes if (found := _CODE_TO_COPY.search(fix))]
    listed = [len(note.split()) for note in diagnostic.notes if _LISTED_QUESTION.match(note)]
    return max([words_in(diagnostic) - sum(code) - sum(listed), *listed])


def judge_lengths(diagnostics: list[Diagnostic]) -> tuple[list[str], list[str]]:
    """The figures, which count every word, and the faults. Questions are also counted alone, because short refusals lower the median."""
    figures = []
    for name, group in (("questions", [one for one in diagnostics if one.question]), ("questions and refusals", diagnostics)):
        if counts := [words_in(one) for one in group]:
            figures.append(f"words in {len(counts)} {name}: median {median(counts):g}, maximum {max(counts)}")
    faults = [f"{words} words exceed {WORDS_MAX}:\n{one.text}" for one in diagnostics if (words := limited_words_in(one)) > WORDS_MAX]
    return figures, faults
