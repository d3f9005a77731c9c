"""Types the comments, flags, settings and SQL that a fix prints."""

import re
from collections.abc import Callable
from dataclasses import replace
from textwrap import dedent

from ..support.diagnostics import split_arguments
from .branch import SETTINGS, Answer, Draft
from .changes import POST, PRE, Change

_COMMENT = re.compile(r"-- syzygy:.*")
_STAGES = {r"to a pre_deploy migration|run the UPDATE before the deployment": PRE, r"(to|in) a post_deploy migration": POST}
_FLAGS_WITH_VALUE = ("--stage", "--reverse", "--fill", "--default")


def typed(answer: Answer, draft: Draft, change: Change) -> Draft | None:
    """None if the fix has nothing to type."""
    draft = replace(draft, answers=(*draft.answers, answer))
    ways: tuple[Callable[[Answer, Draft, Change], Draft | None], ...] = (
        _split,
        _backfill,
        _new_migration,
        _comments,
        _setting,
        _other_stage,
    )
    return next(filter(None, (way(answer, draft, change) for way in ways)), None)


def _split(answer: Answer, draft: Draft, change: Change) -> Draft | None:
    if (arguments := split_arguments(answer.fix)) is None:
        return None
    path, flags, words = answer.problem.file, [], iter(arguments)
    for word in words:
        if word.endswith(".sql"):
            path = word
        else:
            flags.append(f"{word}={next(words)}" if word in _FLAGS_WITH_VALUE else word)
    if change.source and change.target:
        flags = [flag.replace("EXPRESSION", change.source.stored(change.target.read())) for flag in flags]
    return replace(draft, unsplit=draft.unsplit | {path: tuple(flags)})


def _backfill(answer: Answer, draft: Draft, change: Change) -> Draft | None:
    """Moves the statement, which is on one line, into a file of its own."""
    block, path = dedent(answer.fix.partition("\n")[2]), answer.problem.file
    if "-- syzygy:backfill\n" not in block:
        return None
    lines = draft.files[path].splitlines(keepends=True)
    start = answer.problem.line - 1
    while start and lines[start - 1].startswith("-- syzygy:ignore "):
        start -= 1
    before, own, after = map("".join, (lines[:start], lines[start : answer.problem.line - 1], lines[answer.problem.line :]))
    marker = "".join(re.findall(r"-- syzygy:stage.*\n", before))
    texts = list(filter(_has_statement, (before, f"{own}{block}\n", marker + after)))
    paths, flags = [_later(path, 10 * index) for index in range(len(texts))], draft.unsplit.get(path, ())
    if any(_later(path, 1)[: path.index("_")] < other < paths[-1] for other in draft.files):  # split has left no number free
        return None
    for own_path, text in zip(paths, texts, strict=True):
        draft = _edited(draft, own_path, text, flags)
    return draft


def _new_migration(answer: Answer, draft: Draft, change: Change) -> Draft | None:
    words, _, block = answer.fix.partition("\n")
    if "in a new migration before this one" not in words:
        return None
    draft = _other_stage(answer, draft, change) or draft
    number = _later(answer.problem.file, -1).partition("_")[0]
    return None if any(path.startswith(number) for path in draft.files) else _edited(draft, f"{number}_new.sql", f"{dedent(block)}\n")


def _has_statement(text: str) -> bool:
    return bool(re.search(r"^\w", text, re.MULTILINE))


def _comments(answer: Answer, draft: Draft, change: Change) -> Draft | None:
    if not re.search(r":\s+-- syzygy:(stage|ignore)", answer.fix) or "of their own" in answer.fix:
        return None
    named = re.search(r"add to (\S+\.sql)", answer.fix)
    path = named[1] if named else answer.problem.file
    lines = draft.files[path].splitlines(keepends=True)
    for comment in reversed(_COMMENT.findall(answer.fix)):
        if comment.startswith("-- syzygy:stage"):
            lines = [line for line in lines if not line.startswith("-- syzygy:stage")]
        index = answer.problem.line - 1 if comment.startswith("-- syzygy:ignore ") else 0
        lines.insert(index, comment.replace("REASON", "the author accepts it") + "\n")
    return _edited(draft, path, "".join(lines))


def _setting(answer: Answer, draft: Draft, change: Change) -> Draft | None:
    if not (found := re.search(r"under \[lint.severity\] in syzygy.toml: (.*)", answer.fix)):
        return None
    return replace(draft, files=draft.files | {SETTINGS: f"{draft.files[SETTINGS]}{found[1]}\n"})


def _other_stage(answer: Answer, draft: Draft, change: Change) -> Draft | None:
    """Marks the whole file."""
    if not (stage := next((stage for words, stage in _STAGES.items() if re.search(words, answer.fix)), None)):
        return None
    path = answer.problem.file
    return _edited(draft, path, f"-- syzygy:stage {stage}\n" + re.sub(r"-- syzygy:stage.*\n", "", draft.files[path]))


def _later(path: str, distance: int) -> str:
    return re.sub(r"\d+", lambda number: f"{int(number[0]) + distance:04}", path, count=1)


def _edited(draft: Draft, path: str, text: str, flags: tuple[str, ...] = ()) -> Draft:
    """An unmarked file is split again. Its lines have moved, so split must ask again about those that a flag names."""
    files, unsplit = draft.files | {path: text}, dict(draft.unsplit)
    flags = tuple(flag for flag in unsplit.pop(path, flags) if not re.match(r"--stage=\d+=", flag))
    if re.search("-- syzygy:(stage|backfill)", text):
        files.pop(path.removesuffix("sql") + "steps", None)
    else:
        unsplit[path] = flags
    return replace(draft, files=files, unsplit=unsplit)
