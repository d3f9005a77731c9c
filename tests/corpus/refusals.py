"""The known refusals (refusals.toml): the reason, by project and then by file or command. Only the names are compared, not the wording."""

import json
import re
import tomllib
from pathlib import Path

from .trial import Report

PATH = Path(__file__).parent / "refusals.toml"
HEADER = """\
# What Syzygy is known to refuse in the corpus: migrations that cannot ship without an edit, and commands that refuse a directory.
# Any other refusal fails ./dev check corpus. SYZYGY_REWRITE=1 updates this file; review the difference.
"""

Refusals = dict[str, dict[str, str]]


def load() -> Refusals:
    return tomllib.loads(PATH.read_text())


def updated(known: Refusals, report: Report) -> dict[str, str]:
    """The project's entries after this run. One that was not tried stays."""
    before = known.get(report.project, {})
    untried = {name: reason for name, reason in before.items() if name not in report.tried}
    return untried | {name: before.get(name) or _summary(message) for name, message in report.refusals.items()}


def save(refusals: Refusals) -> None:
    text = HEADER
    for project, entries in sorted(refusals.items()):
        if entries:
            text += f"\n[{project}]\n" + "".join(f"{json.dumps(name)} = {json.dumps(entries[name])}\n" for name in sorted(entries))
    PATH.write_text(text)


def _summary(message: str) -> str:
    """The first sentence, without the severity and the fixes."""
    return re.split(r"\. (?=[A-Z(])| fix: ", message.replace(": error: ", ": ", 1), maxsplit=1)[0]
