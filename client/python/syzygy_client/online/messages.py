"""Rewords the messages of ``syzygy split`` for a Django user, who sees neither its temporary files nor its command line."""

import re
import shlex
import textwrap
from typing import List, Sequence

from ..daemon.plan import POST_DEPLOY, PRE_DEPLOY

_FILE = r"(?:\./)?\d{4}_\w+\.sql"
_PLACE = rf"{_FILE}(?::\d+)*"
_ANSWER = re.compile(r"(?m)^(  (?:fix|or): ).*(?:\n {4}.*)*")
_EXCERPT_WIDTH = 100
_FLAG = re.compile(r"(?<![\w=-])(--(?:allow-[a-z]+|bridge-renames|organize))|(?<![\w=-])(--stage (?=\d+=)|--fill |--default )")
_OTHER_STAGE = {
    PRE_DEPLOY: re.compile(r"post-deploy|after the deployment|again afterwards|--stage"),
    POST_DEPLOY: re.compile(r"pre-deploy|before the deployment|what old code inserts|--stage"),
}
# Django cascades in Python, so on_delete=CASCADE does not give split the foreign key that it asks for.
_MOVE_OVER_RELEASES = (
    "to keep every write, take three releases: write both places, and copy the rows in a post-deploy migration; "
    "then read the new place; then remove the old field"
)


def reworded(text: str, sql: str, command: Sequence[str] = ()) -> str:
    """`sql` is the text of the file that was split. `command` is the ``syzygysplit`` command, with the user's answers so far."""
    text = re.sub(r"(?m)^ +\d* \| .*\n?", "", text.strip())
    text = re.sub(rf"syzygy split {_FILE}(.*)", lambda fix: shlex.join([*command, *_new_flags(shlex.split(fix[1]))]), text)
    text = _with_own_flags(_ANSWER.sub(_for_django, _without_both_stages(text)))
    text = re.sub(rf"(?m)({_FILE}:(\d+)\S* )(.*)", lambda one: one[1] + _with_statements(one[3], int(one[2]), sql), text)
    return re.sub(rf"(?m)^syzygy: | \({_PLACE}\)|{_PLACE}:? (?:error: )?", "", text).strip()


def reworded_guards(sql: str) -> str:
    """The guards in generated SQL name flags in their error messages."""
    return re.sub(r"\bsplit (?:with )?(--allow-(?:triggers|published))\b", r"syzygysplit --flag=\1", sql)


def notes_within(stage: str, notes: Sequence[str]) -> List[str]:
    """The notes that stay true if all steps run in one stage, whichever stages the program has chosen for them."""
    return [note for note in notes if not _OTHER_STAGE[stage or PRE_DEPLOY].search(note)]


def _without_both_stages(text: str) -> str:
    """Django has no such answer, because it cannot run its batches."""
    text = re.sub(
        r"(?m)^  (?:fix|or): .*(?:\n {4}.*)*\n?", lambda one: "" if re.search(r"--stage[ =](\d+=)?both", one[0]) else one[0], text
    )
    return re.sub(r"(?m)^((?! {4}|  fix: |  or: ).*\n)  or: ", r"\1  fix: ", text)


def _with_own_flags(text: str) -> str:
    """For the flags that the prose names. Commands and quoted statements stay as they are."""

    def in_prose(line: str) -> str:
        line = re.sub(r"(?<=pass )--database\b", "--inspect", line).replace(
            "syzygy check --rows counts such rows; correct them", "Correct such rows"
        )
        return _FLAG.sub(lambda flag: f"--flag={flag[1] or flag[2].replace(' ', '=')}", line)

    return "\n".join(line if "manage.py " in line else in_prose(line) for line in text.split("\n"))


def _for_django(answer: "re.Match[str]") -> str:
    if re.search(r"for split to keep both current.*: ON DELETE CASCADE$", " ".join(answer[0].split())):
        return answer[1] + _MOVE_OVER_RELEASES
    return re.sub(r"(:\s+)-- syzygy:stage (\w+)$", r'\1stage = "\2"', answer[0])


def _with_statements(problem: str, line: int, sql: str) -> str:
    """Quotes the statements that it refers to by their position."""
    lines = sql.split("\n")

    def quoted(reference: "re.Match[str]") -> str:
        number = int(reference[1] or line)
        if not 0 < number <= len(lines):
            return reference[0]
        return f'"{textwrap.shorten(lines[number - 1].rstrip(";"), _EXCERPT_WIDTH, placeholder=" ...")}"'

    return re.sub(r"\bthis statement\b|\bline (\d+)\b", quoted, problem)


def _new_flags(words: List[str]) -> List[str]:
    """What a fix adds to the command, as ``syzygysplit`` takes it. That is the last flag; the others repeat earlier answers."""
    if not words:
        return []
    name, value = (words[-1], "") if words[-1].startswith("--") else words[-2:]
    if name == "--database":
        return ["--inspect"]
    if name == "--reverse":
        return [name, value]
    # Even --stage is passed through, because the command's own flag may give the whole migration that stage and write no steps.
    return [f"--flag={name}={value}" if value else f"--flag={name}"]
