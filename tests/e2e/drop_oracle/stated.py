"""Whose writes an author has agreed to lose, going only by the words that Syzygy has printed."""

import re

from ..support.diagnostics import unwrapped
from .branch import Answer, Verdict
from .changes import PRE, Change, Schedule
from .ledger import Writers

_PHRASES = {
    r"every row may be lost|values may be lost|lose every row": Writers.ALL,
    r"\bwrites?\b[^.?]* (be|is|are) lost": Writers.RUNNING,
    r"miss\w+ (what )?old code|old code inserts afterwards": Writers.OLD,
    r"new code has written|overwrite new code's values": Writers.NEW,
}
_IN_USE = r"new code has written|whose rows old or new code may depend on"
_OTHER_COLUMN = "nothing copies column pinned"  # which no code writes
_UNNAMED = "that it does not name"


def stated_losses(change: Change, verdict: Verdict, is_together: bool) -> Writers:
    answers = [one for one in verdict.draft.answers if _is_about(one, change, verdict) and _OTHER_COLUMN not in one.problem.text]
    if change.is_in_place:
        return _of_data_change(change, answers, verdict)
    if change.schedule is Schedule.IN_PARTS and any(re.search(_IN_USE, unwrapped(one.problem.text)) for one in answers):
        return Writers.ALL  # Syzygy has asked as for values in use, and the author means to change them
    # No stage accepts the loss of what is dropped, and only one comment accepts a copy that is deployed with its drop.
    comment = r"syzygy:ignore\S* " + "copy-loses-writes" * is_together
    stated = _named_in(*(_words_of(one) for one in answers if re.search(comment, one.fix)))
    return Writers.ALL if stated and change.is_incomplete else stated


def _is_about(answer: Answer, change: Change, verdict: Verdict) -> bool:
    """A question about dynamic SQL names no table, and the statement that it quotes may be shortened."""
    if _UNNAMED in answer.problem.problem:
        return bool(re.search(rf"EXECUTE .*{change.owner}", verdict.draft.files.get(answer.problem.file, "")))
    return change.owner in answer.problem.text


def _of_data_change(change: Change, answers: list[Answer], verdict: Verdict) -> Writers:
    """The verdict's note counts for the author's own marker. A fix must say for itself what it does to new code's rows."""
    marked = {part.stage for part in change.parts if part.is_marked}
    noted = _named_in(verdict.draft.notes, verdict.summary)
    stated = _named_in(*map(_words_of, answers)) | (noted if marked and not change.needs_comment else noted & Writers.OLD)
    # What old code writes after a pre-deploy change stays as it was written, which is the meaning of that stage.
    return stated | Writers.OLD if PRE in marked or any(PRE in one.fix for one in answers) else stated


def _words_of(answer: Answer) -> str:
    """Only a comment or a setting accepts the problem itself."""
    accepts = re.search(r"syzygy:ignore|lint\.severity", answer.fix)
    return f"{answer.problem.problem} {answer.problem.question} {answer.fix}" if accepts else answer.fix


def _named_in(*texts: str) -> Writers:
    named = Writers.NONE
    for phrase, writers in _PHRASES.items():
        if any(re.search(phrase, text) for text in texts):
            named |= writers
    return named
