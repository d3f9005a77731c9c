"""What the author and CI do with a migration: `syzygy split` and `syzygy check`."""

import json
import re
from dataclasses import dataclass, field, replace

from ..support.diagnostics import diagnostics_in
from ..support.site import Ended
from .cases import Case
from .migrations import File, steps_in
from .results import Trace, Violation
from .workspace import CHANGE_FILE, NEXT_FILE, SETUP_FILE, STEPS_FILE, Files, Workspace

REFUSED = 65
_STAGES = ("post_deploy", "pre_deploy")
_RACE_ONLY = "Can the application accept a rare unique violation"


@dataclass(frozen=True)
class Refusal:
    message: str


@dataclass(frozen=True)
class Release:
    """Files that `check` accepts."""

    pre_deploy: list[File]
    post_deploy: list[File]
    flags: list[str] | None  # of `split`; None if the migration ships without it
    accepts_race: bool = False  # --stage answers only the question about simultaneous upserts, which races.py tests
    directory: Files = field(default_factory=dict)

    def has_flag(self, word: str) -> bool:
        return word in (self.flags or [])

    @property
    def waived(self) -> bool:
        return self.has_flag("--stage") and not self.accepts_race


def prepare_release(workspace: Workspace, case: Case, database: str, trace: Trace) -> Release | Refusal:
    """`database` is the URL for `split --database`, or empty."""
    original = {SETUP_FILE: case.setup, CHANGE_FILE: case.change.sql}
    if case.tries_unsplit and isinstance(release := _check(workspace, case, original, None, trace), Release):
        return release
    flags = ["--bridge-renames"] if case.change.renamed or case.change.new_table_name else []
    flags += ["--stage", "post_deploy"] if case.volunteers_stage else []
    defaults = [edit.default_flag for edit in case.change.edits if edit.default_flag]
    offers = [["--default", f"{definition.split()[0]}={value}"] for definition, value in defaults]
    accepts_race = False
    while True:
        ended, files = workspace.split(original, *(["--database", database] if database else []), *flags)
        trace(f"==== {' '.join(['syzygy split', *flags])}: exit {ended.code}\n{ended.err.strip()}")
        if (declared := with_declared_drop(original[CHANGE_FILE], ended)) is not None:
            original = {**original, CHANGE_FILE: declared}
            continue
        if not (more := answer(ended, flags, offers, case.stage) or _heed_note(ended, flags, case)):
            break
        flags += more
        accepts_race |= more[0] == "--stage" and case.change.kind in ("type_key", "type_widen") and _RACE_ONLY in ended.err
    if refusal := refusal_of_split(ended):
        if files != original:
            raise Violation("split fails", "it refused, but changed the files")
        return refusal
    if {name: text for name, text in files.items() if name != STEPS_FILE} != original:
        raise Violation("split fails", "it changed the author's files")
    return replace(accepted(_check(workspace, case, files, flags, trace, ended.err)), accepts_race=accepts_race)


def answer(split: Ended, flags: list[str], offers: list[list[str]], preferred_stage: str) -> list[str]:
    """The next flag that a refusal asks for, if any. The waiver comes last."""
    stage = next((stage for stage in (preferred_stage, *_STAGES) if f"--stage {stage}" in split.err), preferred_stage)
    known = (["--allow-triggers"], ["--fill", "follow"], *offers, ["--stage", stage])
    asked = (flag for flag in known if flag[0] in split.err and flag[0] not in flags)
    return next(asked, []) if split.code == REFUSED else []


def with_declared_drop(sql: str, split: Ended) -> str | None:
    """With the comment that the refusal asks for, if the values are not copied once. The oracle for drops tests that question."""
    for asked in diagnostics_in(split.err) if split.code == REFUSED else []:
        comment = re.search(r"-- syzygy:ignore (?:dropped-data|one-way-copy) because .*REASON", asked.text)
        if not comment or not asked.problem.startswith("drops "):
            continue
        if "only in some rows" in asked.problem:
            return None
        lines = sql.splitlines(keepends=True)
        above = asked.line - 1
        if above > 0 and lines[above - 1] == comment[0] + "\n":
            raise Violation("split fails", f"it asks again: {split.err.strip()}")
        return "".join([*lines[:above], comment[0] + "\n", *lines[above:]])
    return None


def _heed_note(split: Ended, flags: list[str], case: Case) -> list[str]:
    """`split` notes that a role which cannot skip triggers needs this flag."""
    flag = "--allow-triggers"
    return [flag] if flag in split.err and flag not in flags and not case.migrator.skips_triggers else []


def refusal_of_split(split: Ended) -> Refusal | None:
    if split.code not in (0, REFUSED):
        raise Violation("split fails", f"exit {split.code}: {split.err.strip()}")
    return Refusal(split.err.strip()) if split.code == REFUSED else None


def accepted(result_of_split: Release | Refusal) -> Release:
    if isinstance(result_of_split, Refusal):
        raise Violation("check rejects what split accepts", result_of_split.message)
    return result_of_split


def stages_of(check: Ended, warnings: str = "") -> list[list[str]] | Refusal:
    """The files of each stage. The author accepts the objections that `split` has announced in its `warnings`."""
    if check.code not in (0, REFUSED):
        raise Violation("check fails", f"exit {check.code}: {check.err}")
    report = json.loads(check.out)
    if problems := [one for one in report["problems"] if f"-- syzygy:ignore {one['rule']} because" not in warnings]:
        return Refusal("; ".join(problem["message"] for problem in problems))
    return [report["pre_deploy"], report["post_deploy"]]


def _check(workspace: Workspace, case: Case, files: Files, flags: list[str] | None, trace: Trace, warnings: str = "") -> Release | Refusal:
    """The next release's migration is checked together with this release, which saves a run unless there is a problem."""
    report = stages_of(workspace.check({**files, NEXT_FILE: case.next_release} if case.next_release else files), warnings)
    if case.next_release and isinstance(report, Refusal):
        # As one release they may raise a question that neither has, such as whether an added column replaces a dropped one.
        report = stages_of(workspace.check(files), warnings)
        if not isinstance(report, Refusal):
            following = stages_of(workspace.check({**files, NEXT_FILE: case.next_release}, merged=files))
            if isinstance(following, Refusal):
                raise Violation("the next release is blocked", following.message)
    trace(f"==== syzygy check: {report}")
    if isinstance(report, Refusal):
        return report
    if STEPS_FILE in files:
        pre_deploy, post_deploy = (steps_in(STEPS_FILE, files[STEPS_FILE], stage) for stage in ("pre_deploy", "post_deploy"))
    else:
        pre_deploy, post_deploy = ([File(name, files[name]) for name in names if name != NEXT_FILE] for names in report)
    return Release(pre_deploy, post_deploy, flags, directory=files)
