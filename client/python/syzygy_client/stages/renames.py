"""Corrects the order in which Django's autodetector puts the renaming of a model."""

import copy
from typing import Any, Dict, List, Set, Tuple

from django.db import migrations

Changes = Dict[str, List[Any]]  # new migrations by app, in order


def renames_first(changes: Changes) -> Changes:
    """Puts each app's renamed models into its first migration, which depends on no new one: all other operations use the new names.

    `changes` is not modified.
    """
    new = {(app, migration.name) for app in changes for migration in changes[app]}
    return {app: _of_app([copy.copy(migration) for migration in detected], new) for app, detected in changes.items()}


def _of_app(detected: List[Any], new: Set[Tuple[str, str]]) -> List[Any]:
    operations = [operation for migration in detected for operation in migration.operations]
    moved: List[Any] = []
    renaming: List[Any] = []
    for rename in (one for one in operations if type(one) is migrations.RenameModel):
        # Django renames the table with the model, and then applies db_table. In the other order, a table that keeps its name is not touched.
        namings = [
            one for one in operations if type(one) is migrations.AlterModelTable and one.name_lower == rename.new_name_lower and one.table
        ]
        moved += [*namings, rename]
        renaming += [*(migrations.AlterModelTable(rename.old_name_lower, one.table) for one in namings), rename]
    if not moved:
        return detected
    for migration in detected:
        migration.operations = [one for one in migration.operations if one not in moved]
    first = detected[0]
    existing = [one for one in first.dependencies if tuple(one) not in new]
    if existing == first.dependencies:
        first.operations = [*renaming, *first.operations]
        return detected
    own = migrations.Migration(f"{first.name}_renames", first.app_label)
    own.operations, own.dependencies = renaming, existing
    first.dependencies = [*first.dependencies, (own.app_label, own.name)]
    return [own, *detected]
