"""Corrects how Django's autodetector orders the renaming of a model, and where it still uses the old name."""

import copy
from typing import Any, Dict, List, Tuple

from django.db import migrations

Changes = Dict[str, List[Any]]  # new migrations by app, in order


def use_new_model_names(changes: Changes) -> None:
    """The AlterField that Django writes for a relation to a renamed model has the old name, and could not be applied."""
    operations = [(app, one) for app, detected in changes.items() for migration in detected for one in migration.operations]
    renamed = {
        f"{app}.{one.old_name_lower}": f"{app}.{one.new_name_lower}" for app, one in operations if type(one) is migrations.RenameModel
    }
    for _, one in operations:
        if type(one) is migrations.AlterField and (relation := one.field.remote_field):
            relation.model = renamed.get(str(relation.model).lower(), relation.model)


def renames_first(changes: Changes) -> Changes:
    """Puts each app's renamed models into its first migration, which depends on no new one: all other operations use the new names.

    `changes` is not modified.
    """
    new = {(app, migration.name): migration for app in changes for migration in changes[app]}
    return {app: _of_app([copy.copy(migration) for migration in detected], new) for app, detected in changes.items()}


def _existing_behind(migration: Any, new: Dict[Tuple[str, str], Any]) -> List[Any]:
    """The existing migrations that it depends on, also through new ones. Those of other apps may refer to a model's old name."""
    existing: List[Any] = []
    for one in migration.dependencies:
        existing += _existing_behind(new[one[0], one[1]], new) if tuple(one) in new else [one]
    return list(dict.fromkeys(existing))


def _of_app(detected: List[Any], new: Dict[Tuple[str, str], Any]) -> List[Any]:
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
    if not any(tuple(one) in new for one in first.dependencies):
        first.operations = [*renaming, *first.operations]
        return detected
    own = migrations.Migration(f"{first.name}_renames", first.app_label)
    own.operations, own.dependencies = renaming, _existing_behind(first, new)
    first.dependencies = [*first.dependencies, (own.app_label, own.name)]
    return [own, *detected]
