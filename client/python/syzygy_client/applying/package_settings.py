"""The settings with which ``migrate --pre-deploy`` accepts an upgrade of installed packages, so that one refusal can name them all.

A package's migrations cannot be reordered. So whatever new code needs is pre-deploy, and so is all that it depends on. Any other migration
that raises a question is post-deploy, where old code cannot notice it.
"""

import copy
import json
from typing import AbstractSet, Any, Dict, Iterable, List, Mapping, Set

from django.db import migrations

from ..analysis.stage.config import ACCEPTED, OVERRIDE, Key, is_third_party
from ..analysis.stage.verdict import Kind, Verdict
from ..judging.findings import Finding, review_in, review_release
from ..judging.inference import Inference, Origin
from ..judging.losses import losses
from ..judging.order import divide
from ..stages import Stage
from .package_removals import can_be_kept

_ALSO_FOR_OLD_CODE = ("drop-unique", "new-unique")  # such a question gives new code no claim to the change


def package_settings(inference: Inference, loader: Any, verdicts: Mapping[Key, Verdict], new_apps: AbstractSet[str]) -> str:
    """The hint, or "" if no setting for a package helps. `verdicts` has the pending migrations, in order."""
    own_choice = [key for key in verdicts if is_third_party(key[0]) and not hasattr(inference.graph.nodes[key], "stage")]
    if not own_choice:
        return ""
    applied = set(loader.applied_migrations)
    refused = {one.key for one in review_release(inference, applied, set(verdicts)) if one.refuses and one.key[0] not in new_apps}
    refused |= {key for key in own_choice if verdicts[key].kind is Kind.AMBIGUOUS or _is_guess(inference, key, verdicts[key])}
    stages = _stages(inference, verdicts, own_choice, refused)
    after = _with_overrides(inference, stages)
    division = divide(after, ((key, False, after.verdict(key) if key in stages else verdict) for key, verdict in verdicts.items()))
    lost = [loss for loss in losses(after, set(verdicts)) if is_third_party(loss.key[0])]
    has_question = any(key in refused or verdicts[key].kind is not Kind[stage.name] for key, stage in stages.items())
    if any(is_third_party(key[0]) for key in division.blocked.values()) or not (has_question or any(loss.refuses for loss in lost)):
        return ""
    findings = [one for one in review_release(after, applied, set(verdicts)) if one.key in own_choice and one.key[0] not in new_apps]
    dangers = [one for one in findings if not (one.key in division.early and can_be_kept(after, loader, one))]
    is_safe = not any(one.breaks for one in dangers) and not any(loss.refuses for loss in lost)
    lines = [
        "hint: These settings answer all questions about packages. Compare each comment with the package's release notes, and then add them:"
        if is_safe
        else "hint: No settings keep both releases working. To accept the failures and losses in these comments, add these settings:"
    ]
    lines += _override_lines(inference, stages, dangers) if stages else ()
    if lost:
        lines += [f"{ACCEPTED} = [", *(f"  {json.dumps(name)}," for name in inference.config.accepted)]
        for key in dict.fromkeys(loss.key for loss in lost):
            lines += [*(f"  # It {loss.why}." for loss in lost if loss.key == key), f"  {json.dumps('.'.join(key))},"]
        lines.append("]")
    return "\n".join(lines)


def _is_guess(inference: Inference, key: Key, verdict: Verdict) -> bool:
    return inference.is_guess(key) and verdict == inference.verdict(key)  # otherwise it runs as part of a new app


def _stages(inference: Inference, verdicts: Mapping[Key, Verdict], own_choice: List[Key], refused: Set[Key]) -> Dict[Key, Stage]:
    """The entries to add or change."""
    early = _needed_early(inference, verdicts, own_choice)
    late: Set[Key] = set()
    stages: Dict[Key, Stage] = {}
    for key, verdict in verdicts.items():
        follows_late = any(parent.key in late for parent in inference.graph.node_map[key].parents)
        if key not in early and (follows_late or key in refused or verdict.kind is Kind.POST_DEPLOY):
            late.add(key)
        stage = Stage.POST_DEPLOY if key in late else Stage.PRE_DEPLOY
        is_from_fallback = inference.origin(key) is Origin.THIRD_PARTY_FALLBACK and verdict == inference.verdict(key)
        if key in own_choice and (key in refused or is_from_fallback or verdict.kind not in (Kind[stage.name], Kind.EITHER)):
            stages[key] = stage
    return stages


def _needed_early(inference: Inference, verdicts: Mapping[Key, Verdict], own_choice: List[Key]) -> Set[Key]:
    objections = review_in(inference, dict.fromkeys(own_choice, Kind.POST_DEPLOY))
    needed = {one.key for one in objections if _concerns_new_code(inference, one) and inference.origin(one.key) is not Origin.AUTHOR}
    for key, verdict in verdicts.items():
        is_settled = key not in own_choice or inference.origin(key) is Origin.AUTHOR or verdict != inference.verdict(key)
        if verdict.kind is Kind.PRE_DEPLOY and is_settled:
            needed.add(key)
    return {earlier for key in needed for earlier in inference.graph.forwards_plan(key)}


def _concerns_new_code(inference: Inference, objection: Finding) -> bool:
    """A waiting removal of a relation does not, because a temporary key lets new code delete."""
    operation = inference.graph.nodes[objection.key].operations[objection.operation]
    is_removal = isinstance(operation, (migrations.DeleteModel, migrations.RemoveField))
    return objection.rule not in _ALSO_FOR_OLD_CODE and not (is_removal and objection.rule == "loosen-constraint")


def _with_overrides(inference: Inference, stages: Mapping[Key, Stage]) -> Inference:
    changed = copy.copy(inference)  # what it has cached does not depend on the settings
    changed.config = copy.deepcopy(inference.config)
    changed.config.stages[OVERRIDE].update({".".join(key): stage for key, stage in stages.items()})
    return changed


def _override_lines(inference: Inference, stages: Mapping[Key, Stage], dangers: List[Finding]) -> Iterable[str]:
    """The whole setting, with the entries that it already has."""
    names = set(map(".".join, stages))
    yield f"{OVERRIDE} = {{"
    yield from (f'  {json.dumps(name)}: "{stage.value}",' for name, stage in inference.config.stages[OVERRIDE].items() if name not in names)
    for key, stage in stages.items():
        is_early = stage is Stage.PRE_DEPLOY
        if unknown := inference.unknown_effect(key):
            yield f"  # It {unknown}. {'Old code must be able to read the result' if is_early else 'New code must work without it'}."
        yield from (f"  # It {one.why}." for one in dangers if one.key == key)
        yield f'  {json.dumps(".".join(key))}: "{stage.value}",'
    yield "}"
