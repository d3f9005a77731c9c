"""Prints the questions as a quiz for a reader who knows SQL but not Syzygy, or scores that reader's answers."""

import argparse
import re
from pathlib import Path
from random import Random

from ..e2e.support.diagnostics import Diagnostic, diagnostics_in
from .examples import HERE, Example, examples


def choices() -> list[tuple[Example, Diagnostic, list[str]]]:
    """The questions with several answers. Those are shuffled, because the program prints the safest first."""
    printed = [one for one in diagnostics_in((HERE / "questions.txt").read_text()) if one.fixes]
    return [
        (example, one, Random(example.name).sample(one.fixes, len(one.fixes)))
        for example, one in zip(examples(), printed, strict=True)
        if len(one.fixes) > 1
    ]


def print_quiz() -> None:
    for number, (example, one, fixes) in enumerate(choices(), 1):
        print(f"## {number}\nYour situation: {example.situation}")
        for title, sql in (("Released", example.merged), ("Your earlier migration", example.earlier), ("Your migration", example.sql)):
            if sql:
                print(f"{title}:\n{sql}")
        print(f"The program says: {one.file}: {one.problem}")
        if one.statement:
            print(f"  {one.line} | {one.statement}")
        print(one.question, *(f"  {choice}) {fix}" for choice, fix in enumerate(fixes, 1)), *one.notes, "", sep="\n")


def score(answers: str) -> None:
    given, asked = dict(re.findall(r"(?m)^(\d+) (\d+)", answers)), choices()
    wrong = [
        f"{number} {example.name}"
        for number, (example, one, fixes) in enumerate(asked, 1)
        if given.get(str(number)) != str(fixes.index(one.fixes[example.answer - 1]) + 1)
    ]
    print(f"{len(asked) - len(wrong)} of {len(asked)} are right", *(f"wrong: {name}" for name in wrong), sep="\n")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--score", type=Path, metavar="FILE", help="each of its lines begins with the numbers of a question and its answer")
    if path := parser.parse_args().score:
        score(path.read_text())
    else:
        print_quiz()
