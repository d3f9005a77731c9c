"""Runs syzygy split as an author who answers only what is asked. A question is recognised by the flag or rule in its fixes."""

from collections.abc import Sequence

from tests.e2e.support.diagnostics import Diagnostic, diagnostics_in

from .checkout import Checkout, Failed

_EXIT_REFUSED = 65


class Refused(Failed):
    """Syzygy does not accept the branch, and the author has no answer. The message is what Syzygy printed."""


def subject_of(answer: str) -> str:
    """The first flag without its value, or "ignore RULE"."""
    return answer.split()[0] if answer.startswith("--") else answer


def split(checkout: Checkout, answers: Sequence[str]) -> list[str]:
    """Returns the subjects of the answers that were needed."""
    given: list[str] = []
    while True:
        code, output = checkout.run(" ".join(["syzygy split", *(one for one in given if one.startswith("--"))]))
        if code == 0:
            return [subject_of(one) for one in given]
        if code != _EXIT_REFUSED:
            raise Failed(f"syzygy split exited {code}:\n{output}")
        problems = [one for one in diagnostics_in(output) if one.severity == "error"]
        answer = next((one for one in answers if one not in given and any(_offers(problem, one) for problem in problems)), None)
        if not answer:
            raise Refused(output)
        given.append(answer)
        if not answer.startswith("--"):
            for file, line in sorted({(one.file, one.line) for one in problems if _offers(one, answer)}, reverse=True):
                checkout.insert(file, f"-- syzygy:{answer} because the application allows for it", line)


def _offers(problem: Diagnostic, answer: str) -> bool:
    return any(subject_of(answer) in fix for fix in problem.fixes)
