"""Routes the commands and sign-ups of django-tenants through this package.

Its classes are changed in place. A command of ours could be hidden by the order of INSTALLED_APPS, or bypassed by a project's subclass.
"""

from functools import wraps
from typing import Any, Callable

from django.apps import apps
from django.db.models.signals import pre_save
from django_tenants.clone import CloneSchema
from django_tenants.management.commands.migrate_schemas import MigrateSchemasCommand
from django_tenants.models import TenantMixin


def install() -> None:
    if hasattr(MigrateSchemasCommand.handle, "__wrapped__"):  # a test may set up the apps again
        return
    for owner, name in (
        (MigrateSchemasCommand, "create_parser"),
        (MigrateSchemasCommand, "check"),
        (MigrateSchemasCommand, "handle"),
        (TenantMixin, "create_schema"),
        (CloneSchema, "clone_schema"),
    ):
        setattr(owner, name, _routed(getattr(owner, name)))
    for model in apps.get_models():
        if issubclass(model, TenantMixin):
            pre_save.connect(_before_saving, sender=model)


def _routed(original: Callable[..., Any]) -> Callable[..., Any]:
    """The function of the same name in :mod:`.routes` gets the original method first. A server imports it only for a sign-up."""

    @wraps(original)
    def method(*args: Any, **named: Any) -> Any:
        from . import routes

        return getattr(routes, original.__name__)(original, *args, **named)

    return method


def _before_saving(instance: Any, raw: bool, **_: Any) -> None:
    if instance._state.adding and instance.auto_create_schema and not raw:
        from .routes import require_release

        require_release(instance)
