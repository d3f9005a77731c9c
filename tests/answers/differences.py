"""Names the differences between two records. Pure."""

import difflib
import json
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from tests.corpus.trial import plan_differences
from tests.e2e.support.diagnostics import diagnostics_in

from .recording import Record

# Regions with the two programs would disagree, so no reason excuses a difference of this kind.
OTHER_PLAN = "plan: other stages or hashes"
LISTS = ("problems", "findings")
# lint repeats the rule's documentation in each finding, and its totals follow from the findings.
DERIVED = ("why", "errors", "warnings", "notes", "ignored", "strict_failures")


@dataclass(frozen=True)
class Difference:
    kind: str
    detail: str


def differences(released: Record, new: Record) -> Iterator[Difference]:
    """A command that only one program has reached follows from an earlier difference."""
    has_other_steps = released.get("steps") != new.get("steps")
    for command in (command for command in released if command in new):
        before, after = released[command], new[command]
        if before == after or (has_other_steps and command.endswith("of the steps")):
            continue
        if command == "steps":
            yield Difference("split: other steps", _diff("".join(before.values()), "".join(after.values())))
        elif command.startswith("plan"):
            yield from _plan_differences(before, after)
        else:
            yield from _answer_differences(command.split()[0], before, after)


def question_count(record: Record) -> int:
    """The errors that remain after split has had its turn."""
    if "split" in record and not record["steps"] and record["split"]["code"] != 0:
        return max(1, sum(diagnostic.severity == "error" for diagnostic in diagnostics_in(record["split"]["output"])))
    verdict = record.get("check of the steps") or record.get("check") or {"output": {}}
    return len(verdict["output"].get("problems", ())) + ("error" in verdict["output"])


def _plan_differences(before: dict[str, Any], after: dict[str, Any]) -> Iterator[Difference]:
    if before["code"] != after["code"]:
        yield Difference(OTHER_PLAN, _diff(before, after))
    elif before["code"] == 0 and (found := plan_differences(before["output"], after["output"])):
        yield Difference(OTHER_PLAN, "\n".join(found))
    elif before != (comparable := _without_new_fields(before, after)):
        yield Difference("plan: other details", _diff(before, comparable))


def _without_new_fields(before: dict[str, Any], after: dict[str, Any]) -> dict[str, Any]:
    """A field that only the new program gives its steps is no difference."""
    if before["code"] != 0:
        return after
    known = {field for step in before["output"]["steps"] for field in step}
    steps = [{field: value for field, value in step.items() if field in known} if known else step for step in after["output"]["steps"]]
    return {**after, "output": {**after["output"], "steps": steps}}


def _answer_differences(command: str, before: dict[str, Any], after: dict[str, Any]) -> Iterator[Difference]:
    old, new = before["output"], after["output"]
    if before["code"] != after["code"]:
        yield Difference(f"{command}: exits {after['code']} instead of {before['code']}", _diff(old, new))
    elif isinstance(old, str):
        yield Difference(f"{command}: other message", _diff(old, new))
    else:
        for key in sorted((old.keys() | new.keys()) - {*LISTS, *DERIVED}):
            if old.get(key) != new.get(key):
                yield Difference(f"{command}: other {key}", _diff(old.get(key), new.get(key)))
    for key in LISTS if isinstance(old, dict) else ():
        yield from _list_differences(f"{command}: {key}", old.get(key, []), new.get(key, []))


def _list_differences(prefix: str, old: list[dict[str, Any]], new: list[dict[str, Any]]) -> Iterator[Difference]:
    before, after = _by_rule_and_file(old), _by_rule_and_file(new)
    for rule, file in sorted(before.keys() | after.keys()):
        was, now = before.get((rule, file), []), after.get((rule, file), [])
        if was != now:
            change = "more" if len(now) > len(was) else "fewer" if len(now) < len(was) else "other"
            yield Difference(f"{prefix}: {change} of {rule}", f"{file}\n{_diff(was, now)}")


def _by_rule_and_file(entries: list[dict[str, Any]]) -> dict[tuple[str, str], list[dict[str, Any]]]:
    grouped: dict[tuple[str, str], list[dict[str, Any]]] = {}
    for entry in entries:
        own = {key: value for key, value in entry.items() if key not in DERIVED}
        grouped.setdefault((entry.get("rule") or entry.get("reason", ""), entry.get("file", "")), []).append(own)
    return grouped


def _diff(before: object, after: object) -> str:
    old, new = ((text if isinstance(text, str) else json.dumps(text, indent=1)).splitlines() for text in (before, after))
    return "\n".join(list(difflib.unified_diff(old, new, n=1, lineterm=""))[2:])
