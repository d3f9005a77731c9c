"""The length of the questions and refusals that check and split print for the corpus."""

from statistics import median

from tests.e2e.support.diagnostics import Diagnostic

WORDS_MAX = 150


def words_in(diagnostic: Diagnostic) -> int:
    return len(diagnostic.text.split())


def judge_lengths(diagnostics: list[Diagnostic]) -> tuple[list[str], list[str]]:
    """The figures and the faults. Questions are also counted alone, because the many short refusals lower the median."""
    figures = []
    for name, group in (("questions", [one for one in diagnostics if one.question]), ("questions and refusals", diagnostics)):
        if counts := [words_in(one) for one in group]:
            figures.append(f"words in {len(counts)} {name}: median {median(counts):g}, maximum {max(counts)}")
    return figures, [f"{words_in(one)} words exceed {WORDS_MAX}:\n{one.text}" for one in diagnostics if words_in(one) > WORDS_MAX]
