"""Applies a printed fix to a draft. It knows the syntax of commands, markers and settings, and no rule."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace

from ..support.diagnostics import Diagnostic, split_arguments

_STAGES = ("pre_deploy", "post_deploy")
_STAGE = "(?:pre|post)_deploy"
_HAS_CODE = re.compile(r"(?:^|: |:\n +(?=-- syzygy:stage))(?:syzygy (?!explain )|-- syzygy:|[\w-]+ = \")|: ALTER TABLE .*;$")
_ANSWERS_BY_STAGE = ("--stage", "--fill")


class Unreadable(Exception):
    """A fix has code that cannot be applied as printed."""


@dataclass(frozen=True)
class Draft:
    """What the author has written, and the command that comes next."""

    sql: str
    settings: str = ""  # syzygy.toml
    split: tuple[str, ...] | None = None  # the flags; None for `check`
    prelude: str = ""  # a migration that the advice puts before it
    names_file: bool = True  # otherwise split prepares the whole branch

    @property
    def migrations(self) -> list[str]:
        return [self.prelude, self.sql] if self.prelude else [self.sql]

    @property
    def command(self) -> str:
        return "check" if self.split is None else " ".join(["split", *self.split])

    def statement_of(self, message: Diagnostic) -> slice:
        """Without the comments above it."""
        position = sum(len(text) for text in self.sql.splitlines(keepends=True)[: max(message.line - 1, 0)]) + message.column - 1
        begin = self.sql.rfind(";", 0, position) + 1
        return slice(begin + re.match(r"(?:\s|--.*\n)*", self.sql[begin:]).end(), self.sql.find(";", position) + 1 or len(self.sql))


@dataclass(frozen=True)
class Advice:
    drafts: tuple[Draft, ...]  # one of them must work; several if the fix leaves a choice
    waives: bool = False
    answers: bool = False  # it claims to settle the matter, so no problem may follow that was not announced
    rewrites: bool = False  # it replaces statements, so earlier answers no longer apply


def advice_of(fix: str, message: Diagnostic, draft: Draft) -> Advice | None:
    """None if only the author can write the change. Raises Unreadable."""
    if "write ADD COLUMN and UPDATE" in fix:  # its command follows that change
        return None
    for read in (_command, _prelude, _batches, _marker, _ignore_comment, _setting, _replacement):
        for advice in read(fix, message, draft):
            return advice
    if _HAS_CODE.search(fix):
        raise Unreadable
    return None


def _command(fix: str, message: Diagnostic, draft: Draft) -> Iterator[Advice]:
    """Uses only the printed flags, so the command must repeat the earlier answers."""
    if (words := split_arguments(fix)) is None:
        return
    names_file = bool(words) and not words[0].startswith("-")
    flags = tuple(_with_expression(word, message, draft.sql) for word in words[names_file:])
    waives = any(flag in flags for flag in _ANSWERS_BY_STAGE)
    answers = draft.split is not None and "--reverse" not in flags
    yield Advice((replace(draft, split=flags, names_file=names_file),), waives, answers)


def _with_expression(word: str, message: Diagnostic, sql: str) -> str:
    """A constant for --default, and the new column itself for --reverse."""
    if word.endswith(" = EXPRESSION"):
        return word.replace("EXPRESSION", re.search(r"computes column (\S+)", message.problem)[1])
    name = re.escape(word.partition("=")[0].split(".")[-1].strip('"'))
    return word.replace("=EXPRESSION", "='2000-01-01'" if re.search(rf'(?i){name}"? (timestamp|date)', sql) else "='1'")


def _prelude(fix: str, message: Diagnostic, draft: Draft) -> Iterator[Advice]:
    if found := re.search(rf"in an earlier migration with (-- syzygy:stage {_STAGE}): (.*;)", fix):
        yield Advice((replace(draft, prelude=f"{found[1]}\n{found[2]}\n"),), answers=True)


def _batches(fix: str, message: Diagnostic, draft: Draft) -> Iterator[Advice]:
    """Only if the statement has its stage and a migration of its own already. A fix for a lock waives nothing."""
    if fix.startswith("write instead:") and "-- syzygy:backfill\n" in fix and draft.sql.count(";") <= 1:
        lines = [line.strip() for line in fix.splitlines()[1:] if not re.match(r" +-- (?!syzygy:)", line)]
        yield Advice((replace(draft, sql="\n".join(lines) + "\n", split=None),), answers=True)


def _marker(fix: str, message: Diagnostic, draft: Draft) -> Iterator[Advice]:
    unmarked = re.sub(r"(?m)^-- syzygy:stage .*\n", "", draft.sql)
    found = re.search(rf":\s+-- syzygy:stage ({_STAGE})(?:\n +(-- syzygy:ignore-file .*)REASON)?$", fix)
    if found and found[2]:
        unmarked = f"{found[2]}we accept it\n{unmarked}"
    if not found and unmarked.count(";") <= 1:  # so its migration is the separate one that some fixes ask for
        found = re.search(rf"(?:in a migration with -- syzygy:stage|the statement to a) ({_STAGE})", fix)
    if found:
        yield Advice((replace(draft, sql=f"-- syzygy:stage {found[1]}\n{unmarked}", split=None),), waives=True, answers=True)


def _ignore_comment(fix: str, message: Diagnostic, draft: Draft) -> Iterator[Advice]:
    """The comment moves the statements below it, and so the answers that name their lines."""
    if found := re.search(r": (-- syzygy:ignore(-file)? .*)REASON$", fix):
        start = 0 if found[2] else draft.statement_of(message).start
        line = draft.sql.count("\n", 0, start) + 1
        flags = draft.split and tuple(
            re.sub(r"^\d+(?==)", lambda old: str(int(old[0]) + (int(old[0]) >= line)), one) for one in draft.split
        )
        yield Advice((replace(draft, sql=f"{draft.sql[:start]}{found[1]}we accept it\n{draft.sql[start:]}", split=flags),), waives=True)


def _setting(fix: str, message: Diagnostic, draft: Draft) -> Iterator[Advice]:
    if found := re.search(r"\[([\w.]+)\] in syzygy.toml: (.*)", fix):
        lines = [found[2]]
    elif found := re.search(r"\[([\w.]+)\] (\S+) to a stage", fix):
        lines = [f'{found[2]} = "{stage}"' for stage in _STAGES]
    else:
        return
    heading = f"[{found[1]}]\n"
    earlier = draft.settings if heading in draft.settings else draft.settings + heading
    yield Advice(tuple(replace(draft, settings=earlier.replace(heading, f"{heading}{line}\n")) for line in lines), waives=True)


def _replacement(fix: str, message: Diagnostic, draft: Draft) -> Iterator[Advice]:
    """The subjects that replace a column do nothing else."""
    if found := re.search(r"(the drop and the addition with|use a new name[^:]*): (ALTER TABLE .*;)$", fix):
        sql, statement = found[2].replace("; ", ";\n"), draft.statement_of(message)
        if found[1].startswith("the drop"):
            yield Advice((Draft(sql + "\n", draft.settings),), rewrites=True)
        else:
            yield Advice((Draft(draft.sql[: statement.start] + sql + draft.sql[statement.stop :], draft.settings, ()),), rewrites=True)
