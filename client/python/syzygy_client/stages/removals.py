"""How to ship a package's migration that removes a NOT NULL field: new code cannot insert while the column waits for the post-deploy stage."""

import itertools
from typing import Any, Iterator, List

from django.db import migrations

from .config import OVERRIDE, Key, is_third_party
from .fields import column, is_required
from .findings import Finding
from .inference import Inference


def removal_recipes(inference: Inference, loader: Any, findings: List[Finding]) -> Iterator[str]:
    """A hint for each refused migration of that kind. The user writes the migration, because it lets old code read NULL."""
    if inference.connection.vendor != "postgresql":
        return
    refused = [
        one for one in findings if one.refuses and one.rule in ("drop-column", "drop-not-null-column") and is_third_party(one.key[0])
    ]
    for key, _ in itertools.groupby(refused, lambda one: one.key):
        applied = [one for one in loader.graph.forwards_plan(key) if one[0] == key[0] and one in loader.applied_migrations]
        statements = list(_loosening(loader, key, applied[-1], inference.connection.ops.quote_name)) if applied else []
        if statements:
            yield (
                f'hint: To ship {".".join(key)} without downtime, give it "post_deploy" in {OVERRIDE}, and add a migration with these lines to '
                "one of your apps. Old code then reads None from the rows that new code inserts.\n"
                '    stage = "pre_deploy"\n'
                f"    run_before = [{key!r}]\n"
                f"    dependencies = [{applied[-1]!r}]  # and the last migration of your app\n"
                f"    operations = [migrations.RunSQL({statements!r}, migrations.RunSQL.noop)]"
            )


def _loosening(loader: Any, key: Key, last_applied: Key, quote: Any) -> Iterator[str]:
    state = loader.project_state(last_applied)
    for operation in loader.graph.nodes[key].operations:
        model = state.models.get((key[0], operation.model_name_lower)) if isinstance(operation, migrations.RemoveField) else None
        field = model.fields.get(operation.name) if model else None
        if model and field and not field.primary_key and is_required(field):
            table = model.options.get("db_table") or f"{key[0]}_{model.name_lower}"
            yield f"ALTER TABLE {quote(table)} ALTER COLUMN {quote(column(field, operation.name))} DROP NOT NULL"
