"""Generates the results in docs/frameworks.md from the recorded run."""

import textwrap
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path

from . import planted
from .changes import CHANGES, Change
from .limits import LIMITS
from .projects import PROJECTS
from .results import MODES, Result, recorded

PAGE = Path(__file__).parents[2] / "docs" / "frameworks.md"
_BEGIN = "<!-- tests/frameworks generates the results. -->\n"
_END = "\n<!-- End of the results. -->\n"
_WIDTH = 160
_CONTROL = (
    "As a control, the framework's own command applies the same changes, without the races, before its only instance is replaced. "
    "The control omits precautions that a careful team would take, such as Rails's `ignored_columns`."
)
_HARMS = {"failed": "failed request", "lost": "lost value", "wrong": "wrong read", "mistyped": "wrong type"}
_ACCEPTED = {
    "failed": "Prepared statements fail until they are prepared again. The author [accepted that](recipes.md#change-a-type).",
    "mistyped": "New code reads numbers until the swap, and strings afterwards. The author [chose that](clients.md#a-wider-integer).",
}


def page() -> str:
    staged, faults, control = map(recorded, MODES)
    sections = [
        textwrap.fill(_headline(staged), _WIDTH, break_on_hyphens=False),
        _totals(staged),
        "## Exceptions",
        _table(["Change", "Frameworks", "What happens"], [row for change in CHANGES for row in _exceptions(change, staged)]),
        "## Each change",
        '"Asks" means that the author had to answer a question. Any other remark is what Syzygy advised when it refused the change as written.',
        _table(["Change", "Usual result", "Other results"], [_summary(change, staged) for change in CHANGES]),
        "## Planted faults",
        "To show that the suite can fail, the run also spoils Syzygy's work in the Rails application.",
        _table(["Fault", "Noticed as"], [_fault(fault, faults[planted.FRAMEWORK]["cells"][fault.name]) for fault in planted.FAULTS]),
        "## With the framework's own command",
        textwrap.fill(_CONTROL, _WIDTH),
        _totals(control),
    ]
    text = PAGE.read_text()
    return text.partition(_BEGIN)[0] + _BEGIN + "".join(f"\n{section}\n" for section in sections) + _END + text.partition(_END)[2]


def _headline(staged: dict[str, Result]) -> str:
    cells = [cell for result in staged.values() for cell in result["cells"].values()]
    run = next(iter(staged.values()))
    return (
        f"With running applications of {len(staged)} frameworks, **{sum(map(_is_clean, cells))} of {len(cells)} changes shipped cleanly**. "
        f"The others are listed as [exceptions](#exceptions). In {_sum(cells, 'requests')} requests, the suite counted {_harm(cells) or 'no failure'}. "
        f"All figures are from one run of the suite (`./dev check frameworks`), at commit {run['commit']} with seed {run['seed']}, "
        f"on PostgreSQL {run['postgresql']} and {run['cores']} cores. See also [what the suite omits](#what-the-suite-does-not-exercise)."
    )


def _is_clean(cell: Result) -> bool:
    """Stricter than to pass, which allows what the author has accepted."""
    return cell["passed"] and not _harm([cell])


def _harm(cells: list[Result]) -> str:
    counts = {noun: sum(cell[count] for cell in cells) for count, noun in _HARMS.items()}
    return ", ".join(f"{count:,} {noun}{'' if count == 1 else 's'}" for noun, count in counts.items() if count)


def _cells_of(change: Change, results: dict[str, Result]) -> dict[str, Result]:
    """By the framework's title."""
    return {PROJECTS[name].title: result["cells"][change.name] for name, result in results.items() if change.name in result["cells"]}


def _exceptions(change: Change, results: dict[str, Result]) -> list[list[str]]:
    frameworks = defaultdict(list)
    for title, cell in _cells_of(change, results).items():
        for explanation in _explanations(cell):
            frameworks[explanation].append(title)
    return [[change.title, ", ".join(titles), explanation] for explanation, titles in frameworks.items()]


def _explanations(cell: Result) -> list[str]:
    if not cell["passed"] and not cell["limit"]:
        return [f"**Failed:** {_symptoms(cell)}."]
    return [*(_ACCEPTED[count] for count in cell["accepted"]), *([LIMITS[cell["limit"]].explanation] if cell["limit"] else [])]


def _symptoms(cell: Result) -> str:
    return ", ".join(filter(None, [_harm([cell]), "a different schema" if cell["schema"] else "", "" if cell["finished"] else "a stop"]))


def _fault(fault: planted.Fault, cell: Result) -> list[str]:
    return [fault.title, _symptoms(cell).capitalize() if cell["noticed"] else "**Not noticed**"]


def _summary(change: Change, results: dict[str, Result]) -> list[str]:
    """The change's title, its most common outcome, and the frameworks that have another."""
    frameworks = defaultdict(list)
    for title, cell in _cells_of(change, results).items():
        frameworks[_outcome(cell)].append(title)
    usual = max(frameworks, key=lambda outcome: len(frameworks[outcome]), default="Not run")
    others = [f"{', '.join(titles)}: {outcome}." for outcome, titles in frameworks.items() if outcome != usual]
    return [f"{change.title} ({PROJECTS[change.only].title} only)" if change.only else change.title, usual, " ".join(others)]


def _outcome(cell: Result) -> str:
    detours = [title[0].lower() + title[1:] for title in cell["detours"]]
    return ", ".join(["Clean" if _is_clean(cell) else "**Exception**", *detours, *(["asks"] if cell["answers"] else [])])


def _totals(results: dict[str, Result]) -> str:
    rows = []
    for result in results.values():
        cells = result["cells"].values()
        counts = [_sum(cells, count) for count in ("requests", "failed", "writes", "lost", "wrong", "mistyped")]
        rows.append([result["version"], f"{sum(map(_is_clean, cells))} of {len(cells)}", *counts])
    return _table(["Framework", "Clean changes", "Requests", "Failed", "Writes", "Lost values", "Wrong reads", "Wrong types"], rows)


def _sum(cells: Iterable[Result], count: str) -> str:
    return f"{sum(cell[count] for cell in cells):,}"


def _table(header: list[str], rows: list[list[str]]) -> str:
    lines = [f"| {' | '.join(row)} |" for row in (header, *rows)]
    return "\n".join([lines[0], "|---" * len(header) + "|", *lines[1:]])
