"""How to ship a package's migration that removes a NOT NULL field: new code cannot insert while the column waits for the post-deploy stage."""

import itertools
from typing import Any, Iterator, List

from django.db import migrations

from ..analysis.forecast import scripts
from ..analysis.stage.config import OVERRIDE, Key, is_third_party
from ..analysis.stage.fields import column, is_required
from ..analysis.stage.verdict import Kind
from ..judging.findings import Finding
from ..judging.inference import Inference
from .old_code.removed_columns import can_keep, is_made_pre_deploy


def removal_recipes(inference: Inference, loader: Any, findings: List[Finding]) -> Iterator[str]:
    """A hint for each refused migration of that kind. The user writes the migration, because it lets old code read NULL."""
    if inference.connection.vendor != "postgresql":
        return
    refused = [
        one for one in findings if one.refuses and one.rule in ("drop-column", "drop-not-null-column") and is_third_party(one.key[0])
    ]
    for key, _ in itertools.groupby(refused, lambda one: one.key):
        applied = _applied_before(loader, key)
        statements = list(_loosening(loader, key, applied[-1], inference.connection.ops.quote_name)) if applied else []
        if any(inference.verdict(one).kind is Kind.PRE_DEPLOY for one in loader.graph.backwards_plan(key)[:-1]):  # it cannot wait
            if all(_can_keep(loader, one) for one in refused if one.key == key):
                yield (
                    f'hint: To ship {".".join(key)} without downtime, give it "pre_deploy" in {OVERRIDE}. The columns that it removes then '
                    "stay until the post-deploy stage, and old code reads None from the rows that new code inserts."
                )
        elif statements:
            yield (
                f'hint: To ship {".".join(key)} without downtime, give it "post_deploy" in {OVERRIDE}, and add a migration with these lines to '
                "one of your apps. Old code then reads None from the rows that new code inserts.\n"
                '    stage = "pre_deploy"\n'
                f"    run_before = [{key!r}]\n"
                f"    dependencies = [{applied[-1]!r}]  # and the last migration of your app\n"
                f"    operations = [migrations.RunSQL({statements!r}, migrations.RunSQL.noop)]"
            )


def is_kept(inference: Inference, loader: Any, finding: Finding) -> bool:
    """Whether the finding is about a removal that ``migrate`` postpones."""
    return is_made_pre_deploy(inference.connection, finding.key) and can_be_kept(inference, loader, finding)


def can_be_kept(inference: Inference, loader: Any, finding: Finding) -> bool:
    """Whether it would postpone that removal if the settings made its migration pre-deploy."""
    return finding.rule in ("drop-column", "drop-table") and inference.connection.vendor == "postgresql" and _can_keep(loader, finding)


def is_loosened(inference: Inference, loader: Any, finding: Finding) -> bool:
    """Whether the finding is about a required column, and the project has the migration that :func:`removal_recipes` prints for it."""
    applied = _applied_before(loader, finding.key) if finding.rule == "drop-not-null-column" else []
    if not applied:
        return False
    earlier = (operation for key in loader.graph.forwards_plan(finding.key) for operation in loader.graph.nodes[key].operations)
    written = {sql for operation in earlier if isinstance(operation, migrations.RunSQL) for sql in scripts(operation.sql)}
    needed = set(_loosening(loader, finding.key, applied[-1], inference.connection.ops.quote_name))
    return bool(needed) and needed <= written


def _can_keep(loader: Any, finding: Finding) -> bool:
    applied = _applied_before(loader, finding.key)
    if not applied or finding.operation < 0:
        return False
    operation = loader.graph.nodes[finding.key].operations[finding.operation]
    return can_keep(loader.graph, finding.key, operation, loader.project_state(applied[-1]))


def _applied_before(loader: Any, key: Key) -> List[Key]:
    return [one for one in loader.graph.forwards_plan(key) if one[0] == key[0] and one in loader.applied_migrations]


def _loosening(loader: Any, key: Key, last_applied: Key, quote: Any) -> Iterator[str]:
    state = loader.project_state(last_applied)
    for operation in loader.graph.nodes[key].operations:
        model = state.models.get((key[0], operation.model_name_lower)) if isinstance(operation, migrations.RemoveField) else None
        field = model.fields.get(operation.name) if model else None
        if model and field and not field.primary_key and is_required(field):
            table = model.options.get("db_table") or f"{key[0]}_{model.name_lower}"
            yield f"ALTER TABLE {quote(table)} ALTER COLUMN {quote(column(field, operation.name))} DROP NOT NULL"
