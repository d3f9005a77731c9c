"""Finds the advice in what `check` or `split` has printed. It knows the syntax of commands, flags and markers, and no rule."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace

_STAGES = ("pre_deploy", "post_deploy")
_STAGE = "(?:pre|post)_deploy"
_LATER = re.compile(r"(?:After that|Also|With \w+|With either stage): |Without a line|If the file stays")  # what an answer leads to
_START = re.compile(rf"^(?=\S+:\d+(?::\d+)?: |{_LATER.pattern})", re.MULTILINE)
_FINDING = re.compile(r"\S+: (?:error|warning|note): ")
_PRELUDE = re.compile(rf"in an earlier migration with (-- syzygy:stage {_STAGE}): (.*?;)")
_NEEDS_SERVER = "--database"


@dataclass(frozen=True)
class Draft:
    """What the author has written, and the command that comes next."""

    sql: str
    settings: str = ""  # syzygy.toml
    split: tuple[str, ...] | None = None  # the flags; None for `check`
    prelude: str = ""  # a migration that the advice puts before it

    @property
    def migrations(self) -> list[str]:
        return [self.prelude, self.sql] if self.prelude else [self.sql]

    @property
    def command(self) -> str:
        return "check" if self.split is None else " ".join(["split", *self.split])


@dataclass(frozen=True)
class Message:
    text: str
    is_announced: bool = False  # it does not apply yet

    @property
    def problem(self) -> str:
        """Its first sentence, without what an edit of the file would change."""
        return re.sub(r"\S+:\d+(:\d+)?:? ?|\bline \d+", "", re.split(r"\. |\n", self.text)[0])

    def statement_in(self, sql: str) -> slice:
        """The statement that it is about, without the comments above it."""
        place = re.search(r"\.sql:(\d+)(?::(\d+))?", self.text)
        line, column = (int(place[1]), int(place[2] or 1)) if place else (1, 1)
        position = sum(len(text) for text in sql.splitlines(keepends=True)[: line - 1]) + column - 1
        begin = sql.rfind(";", 0, position) + 1
        return slice(begin + re.match(r"(?:\s|--.*\n)*", sql[begin:]).end(), sql.find(";", position) + 1 or len(sql))


@dataclass(frozen=True)
class Advice:
    words: str  # as printed
    drafts: tuple[Draft, ...]  # one of them must work; several if the words leave a choice
    waives: bool = False
    answers: bool = False  # it claims to settle the matter, so no problem may follow that was not announced


def messages_in(output: str) -> list[Message]:
    """The problems and refusals. Lint findings do not stop a release, and what they suggest is tested with the rules."""
    found = []
    announced = False
    for paragraph in re.sub(r"(?m)^syzygy: ", "\n", output).split("\n\n"):
        for text in filter(None, (piece.strip() for piece in _START.split(paragraph))):
            announced = announced or bool(_LATER.match(text))
            if not _FINDING.match(text) and not re.match(r"assumed: |note: |warning: |\d+ migrations?\b|this branch can", text):
                found.append(Message(_LATER.sub("", text, 1), announced))
    return found


def advice_in(message: Message, draft: Draft) -> Iterator[Advice]:
    text = message.text.split("\nThe statement: ")[0]
    for read in (_commands, _flags, _reverses, _markers, _preludes, _ignore_comments, _settings, _replacements):
        yield from {advice.words: advice for advice in read(text, message.statement_in(draft.sql), draft)}.values()


def _commands(text: str, statement: slice, draft: Draft) -> Iterator[Advice]:
    for found in re.finditer(r"syzygy split \S+\.sql((?: --[a-z-]+)*)", text):
        yield Advice(found[0], (replace(draft, split=tuple(found[1].split())),))


def _flags(text: str, statement: slice, draft: Draft) -> Iterator[Advice]:
    if draft.split is None:
        return
    found = re.findall(rf"""(?<![\w-])(--[a-z][a-z-]+)(?: ((?:\d+=)?{_STAGE}|'?\S+=(?:EXPRESSION|follow|once|existing)'?))?""", text)
    for flag, value in found:
        if flag in (_NEEDS_SERVER, "--reverse") or (flag == "--stage" and not value):
            continue
        argument = value.strip("'").replace("EXPRESSION", _value_for(value.strip("'").split("=")[0], draft.sql))
        flags = (*draft.split, flag, *filter(None, [argument]))
        yield Advice(f"{flag} {value}".strip(), (replace(draft, split=flags),), waives=flag in ("--stage", "--fill"), answers=True)


def _reverses(text: str, statement: slice, draft: Draft) -> Iterator[Advice]:
    """The author takes the new column itself for the expression."""
    found = re.search(r"computes column (\w+) .* --reverse '(\w+) = EXPRESSION'", text)
    if found and draft.split is not None:
        yield Advice("--reverse", (replace(draft, split=(*draft.split, "--reverse", f"{found[2]} = {found[1]}")),))


def _value_for(column: str, sql: str) -> str:
    name = re.escape(column.split(".")[-1].strip('"'))
    return "'2000-01-01'" if re.search(rf'{name}"? (timestamp|date)', sql, re.IGNORECASE) else "'1'"


def _markers(text: str, statement: slice, draft: Draft) -> Iterator[Advice]:
    unmarked = re.sub(r"(?m)^-- syzygy:stage .*\n", "", draft.sql)
    is_alone = unmarked.count(";") <= 1  # so its migration is the separate one that some advice asks for
    for found in re.finditer(
        rf"(?P<apart>migration with )?-- syzygy:stage(?: (?P<stage>{_STAGE}))?|to a (?P<moved>{_STAGE}) migration", text
    ):
        if (is_alone and not _PRELUDE.search(text)) or not (found["apart"] or found["moved"]):
            stage = found["stage"] or found["moved"]
            marked = tuple(replace(draft, sql=f"-- syzygy:stage {one}\n{unmarked}", split=None) for one in ([stage] if stage else _STAGES))
            yield Advice(found[0], marked, waives=True, answers=True)
    if "-- syzygy:no-transaction" in text:
        yield Advice("-- syzygy:no-transaction", (replace(draft, sql="-- syzygy:no-transaction\n" + draft.sql),))


def _preludes(text: str, statement: slice, draft: Draft) -> Iterator[Advice]:
    for found in _PRELUDE.finditer(text):
        yield Advice(found[0], (replace(draft, prelude=f"{found[1]}\n{found[2]}\n"),), answers=True)


def _ignore_comments(text: str, statement: slice, draft: Draft) -> Iterator[Advice]:
    """The comment moves the statements below it, and so the answers that name their lines."""
    line = draft.sql.count("\n", 0, statement.start) + 1
    flags = draft.split and tuple(re.sub(r"^\d+(?==)", lambda old: str(int(old[0]) + (int(old[0]) >= line)), one) for one in draft.split)
    for words in re.findall(r"-- syzygy:ignore \S+ because(?: [\w, ]+:)?", text):
        sql = f"{draft.sql[: statement.start]}{words} we accept it\n{draft.sql[statement.start :]}"
        yield Advice(words, (replace(draft, sql=sql, split=flags),), waives=True)


def _settings(text: str, statement: slice, draft: Draft) -> Iterator[Advice]:
    def adding(words: str, table: str, *lines: str) -> Advice:
        heading = f"[{table}]\n"
        earlier = draft.settings if heading in draft.settings else draft.settings + heading
        drafts = tuple(replace(draft, settings=earlier.replace(heading, f"{heading}{one}\n")) for one in lines)
        return Advice(words, drafts, waives=True, answers=table == "stages.override")

    for found in re.finditer(r'\[(stages\.\w+)\] ("\w+" = "\w+")', text):
        yield adding(found[0], found[1], found[2])
    for found in re.finditer(r'(\w+ = "\w+") under \[(\w+)\]', text):
        yield adding(found[0], found[2], found[1])
    for found in re.finditer(r"\[([\w.]+)\] (\S+) to a stage", text):
        yield adding(found[0], found[1], *(f'{found[2]} = "{stage}"' for stage in _STAGES))


def _replacements(text: str, statement: slice, draft: Draft) -> Iterator[Advice]:
    """The subjects that replace a column do nothing else."""
    for found in re.finditer(r"(?:the drop and the addition|; or) with: (.*?;)(?= or with| If so)", text):
        yield Advice(found[1], (Draft(found[1].replace("; ", ";\n") + "\n", draft.settings),))
    if found := re.search(r"write this instead, and split it: (.*;)", text):
        sql = draft.sql[: statement.start] + found[1].replace("; ", ";\n") + draft.sql[statement.stop :]
        yield Advice(found[1], (Draft(sql, draft.settings, ()),))
