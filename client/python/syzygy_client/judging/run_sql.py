"""The stage of RunSQL operations, as ``syzygy plan`` infers it.

The program gets the RunSQL of every migration, in order, so that it knows the views and functions that earlier migrations defined and
its answer does not depend on what is pending. It does not get the SQL of other operations: generating that can query the database.
"""

import json
import os
import re
import tempfile
from typing import Any, Dict, Iterable, List, Mapping

from django.db.migrations import RunSQL

from ..analysis.migration_sql import flat
from ..analysis.stage.config import Key
from ..analysis.stage.verdict import EITHER, Verdict, ambiguous, post, pre
from ..base.program import Failed, run, without_settings
from ..online.migration import is_written_atomic

DIALECTS = ("postgresql", "sqlite")
EXIT_NO_PLAN = 65


def sql_of(migration: Any) -> str:
    """Empty if the migration has no RunSQL, or only RunSQL.noop."""
    statements: List[str] = []
    for _, operation in flat(migration.operations):
        if isinstance(operation, RunSQL) and getattr(operation, "stage", None) is None:
            statements += map(_with_placeholders, operation.sql if isinstance(operation.sql, (list, tuple)) else [operation.sql])
    text = "".join(f"{statement}\n;\n" for statement in statements if statement.strip())
    return re.sub(r"(--\s*)syzygy:", r"\1", text)  # the directives of SQL files do not apply here


def _with_placeholders(statement: Any) -> str:
    if not isinstance(statement, (list, tuple)):
        return str(statement)
    if len(statement) < 2 or statement[1] is None:
        return str(statement[0])
    return re.sub(r"%%|%(?:\(\w+\))?s", lambda match: "%" if match.group() == "%%" else "'?'", str(statement[0]))


def judge_sql(ordered: Iterable[Any], vendor: str, program: str) -> Dict[Key, Verdict]:
    """A verdict for each of these migrations that has SQL. Raises :class:`Failed` if the program cannot be run."""
    with_sql = [(migration, text) for migration in ordered for text in [sql_of(migration)] if text]
    files = {f"{number:05}_step.sql": migration for number, (migration, _) in enumerate(with_sql, 1)}
    verdicts: Dict[str, Verdict] = {}
    with tempfile.TemporaryDirectory() as directory:
        for name, (migration, text) in zip(files, with_sql):
            with open(os.path.join(directory, name), "w", encoding="utf-8", newline="\n") as file:
                file.write(("" if is_written_atomic(migration) else "-- syzygy:no-transaction\n") + text)
        while vendor in DIALECTS and len(verdicts) < len(files):
            answer = _plan(program, directory, vendor)
            if "error" not in answer:
                verdicts.update({os.path.basename(step["file"]): _verdict(step) for step in answer["steps"]})
                break
            rejected = os.path.basename(answer["error"].get("file", ""))
            if rejected not in files or rejected in verdicts:
                raise Failed(answer["error"]["message"])
            verdicts[rejected] = ambiguous(f"runs SQL that cannot be analysed: {_without_places(answer['error']['message'])}")
            os.remove(os.path.join(directory, rejected))
    unknown = ambiguous(f"runs SQL that cannot be analysed for {vendor}")
    return {(migration.app_label, migration.name): verdicts.get(name, unknown) for name, migration in files.items()}


def _plan(program: str, directory: str, dialect: str) -> Any:
    words = ["plan", ".", "--format", "plain", "--dialect", dialect, "--output", "json"]
    answer = json.loads(run(program, words, directory, (0, EXIT_NO_PLAN), without_settings()))
    require_current_plan(program, answer)
    return answer


def require_current_plan(program: str, answer: Mapping[str, Any]) -> None:
    """Raises :class:`Failed` if the JSON of ``syzygy plan`` lacks a field that this package reads."""
    if any("either_stage" not in step for step in answer.get("steps", ())):
        raise Failed(f"the program {program} is older than syzygy-client; install the same version of both")


def _verdict(step: Mapping[str, Any]) -> Verdict:
    detail = _without_places(re.sub(r"^inferred: ", "", step["why"]))
    if step["stage"] == "post_deploy":
        return post(f"runs SQL that {detail}")
    if step["stage"] == "pre_deploy":
        return EITHER if step["either_stage"] else pre(f"runs SQL that {detail}")
    return ambiguous(f"runs SQL whose stage cannot be inferred ({detail.partition(': ')[2] or detail})")


def _without_places(text: str) -> str:
    """The temporary files mean nothing to the reader."""
    place = r"(?:\./)?\d+_step\.sql(?::\d+)*"
    return re.sub(rf" \({place}\)|{place}:? ", "", text)
