"""Which post-deploy removals do not block new code's deletes, because ``migrate --pre-deploy`` adds a temporary foreign key for them."""

from functools import cached_property
from typing import AbstractSet, Any, Iterable, Set

from django.db import migrations

from ..analysis.loop_form import is_resumable
from ..analysis.on_delete import Deletes, Relation
from ..analysis.stage.config import Key
from ..analysis.stage.operations import model_of, replay
from .inference import Inference


class TemporaryKeys:
    """For the migrations of one release, of which `early` are pre-deploy. `existing`: the keys that an earlier run has added."""

    def __init__(self, inference: Inference, release: AbstractSet[Key], early: Iterable[Key], existing: Iterable[Relation] = ()) -> None:
        self._inference, self._release, self._existing = inference, release, set(existing)
        # The keys are added within a migration, so a release without a pre-deploy one gets none.
        self._are_added = any(not is_resumable(inference.graph.nodes[key]) for key in early)

    def cover(self, key: Key, number: int) -> bool:
        """Whether that operation is a removal, and new code can delete every row that it refers to."""
        operation = self._inference.graph.nodes[key].operations[number] if number >= 0 else None
        if self._inference.connection.vendor != "postgresql" or not isinstance(operation, (migrations.DeleteModel, migrations.RemoveField)):
            return False
        label = (key[0], model_of(operation))
        name = operation.name if isinstance(operation, migrations.RemoveField) else None
        own = {relation for relation in self._deletes.noticed() if _belongs_to(self._deletes.fields[relation], label, name)}
        return bool(own) and own <= self._acting

    @cached_property
    def _acting(self) -> Set[Relation]:
        return self._existing | (self._deletes.actions().keys() if self._are_added else set())

    @cached_property
    def _deletes(self) -> Deletes:
        old, new = self._inference.empty_state(), self._inference.empty_state()
        for migration in self._inference.ordered:
            for state in [new] if (migration.app_label, migration.name) in self._release else [old, new]:
                for operation in migration.operations:
                    replay(state, migration.app_label, operation)
        return Deletes(old.apps, new.apps, self._existing)


def _belongs_to(key_field: Any, label: Any, name: Any) -> bool:
    """To that model's field, or to any of its fields if `name` is None. The keys of a join table belong to its many-to-many field."""
    owner = key_field.model._meta.auto_created or key_field.model
    if (owner._meta.app_label, owner._meta.model_name) != label:
        return False
    joining = (field.name for field in owner._meta.local_many_to_many if field.remote_field.through is key_field.model)
    return name in (None, next(joining, key_field.name))
