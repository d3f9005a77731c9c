"""Keeps the latest result of each cell in results/, and generates the tables of docs/frameworks.md from them."""

import json
from pathlib import Path
from typing import Any

from .changes import CHANGES, Change
from .projects import PROJECTS

MODES = ("syzygy", "control")
PAGE = Path(__file__).parents[2] / "docs" / "frameworks.md"
_RESULTS = Path(__file__).with_name("results")
_GENERATED = "<!-- tests/frameworks generates the rest of this page. -->\n"

Result = dict[str, Any]


def record(framework: str, mode: str, versions: Result, cells: dict[str, Result]) -> None:
    """Writes the versions on the first line, and then one line for each cell."""
    cells = recorded(mode).get(framework, {}).get("cells", {}) | cells
    lines = [versions, *({"change": one.name, **cells[one.name]} for one in CHANGES if one.name in cells)]
    (_RESULTS / f"{framework}.{mode}.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    PAGE.write_text(page())


def recorded(mode: str) -> dict[str, Result]:
    results = {}
    for framework in PROJECTS:
        if (path := _RESULTS / f"{framework}.{mode}.jsonl").exists():
            versions, *cells = map(json.loads, path.read_text().splitlines())
            results[framework] = {**versions, "cells": {cell["change"]: cell for cell in cells}}
    return results


def page() -> str:
    staged, control = map(recorded, MODES)
    sections = [
        "## With Syzygy",
        _totals(staged),
        "Each change has the usual result in every framework, with these exceptions:",
        _table(["Change", "Usual result", "Exceptions"], [_summary(change, staged) for change in CHANGES]),
        "## With the framework's own command",
        _totals(control),
    ]
    return PAGE.read_text().partition(_GENERATED)[0] + _GENERATED + "".join(f"\n{section}\n" for section in sections)


def _summary(change: Change, results: dict[str, Result]) -> list[str]:
    """The change's title, its most common outcome, and the frameworks that have another."""
    frameworks: dict[str, list[str]] = {}
    for name, result in results.items():
        if change.only in ("", name):
            frameworks.setdefault(_outcome(result["cells"].get(change.name)), []).append(PROJECTS[name].title)
    usual = max(frameworks, key=lambda outcome: len(frameworks[outcome]), default=_outcome(None))
    exceptions = [f"{', '.join(titles)}: {outcome}." for outcome, titles in frameworks.items() if outcome != usual]
    title = f"{change.title} ({PROJECTS[change.only].title} only)" if change.only else change.title
    return [title, usual, " ".join(exceptions)]


def _outcome(cell: Result | None) -> str:
    if cell is None:
        return "Not run"
    if not cell["finished"]:
        return "**Stops**"
    if not cell["passed"]:
        return "**" + ", ".join(f"{cell[count]} {count}" for count in ("failed", "lost", "wrong") if cell[count]) + "**"
    detour = cell["detour"]
    notes = [detour[:1].lower() + detour[1:], "asks" if cell["answers"] else "", f"{cell['failed']} announced" if cell["failed"] else ""]
    return ", ".join(filter(None, ["Passes", *notes]))


def _totals(results: dict[str, Result]) -> str:
    rows = []
    for result in results.values():
        cells = result["cells"].values()
        passed, *counts = (
            f"{sum(cell[count] for cell in cells):,}" for count in ("passed", "requests", "failed", "writes", "lost", "wrong")
        )
        rows.append([result["version"], str(result["postgresql"]), f"{passed} of {len(cells)}", *counts])
    return _table(
        ["Framework", "PostgreSQL", "Changes that pass", "Requests", "Failed", "Acknowledged writes", "Lost", "Wrong reads"], rows
    )


def _table(header: list[str], rows: list[list[str]]) -> str:
    lines = [f"| {' | '.join(row)} |" for row in (header, *rows)]
    return "\n".join([lines[0], "|---" * len(header) + "|", *lines[1:]])
