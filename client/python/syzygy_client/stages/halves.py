"""Rewrites one generated operation as a pre-deploy and a post-deploy half. Both are plain Django operations."""

from typing import Any, List

import django
from django.db import migrations, models
from django.db.models.functions import Now
from django.utils import timezone

from .fields import is_required

HAS_DB_DEFAULT = django.VERSION >= (5, 0)
CONSTANT_CALLABLES = (dict, list)


def split_addition(operation: Any) -> List[Any]:
    """Old code omits a new NOT NULL column, so the column has a db_default, or is nullable, until the post-deploy half."""
    field = operation.field
    if not is_required(field) or field.primary_key:
        return [operation]
    model, name, optional = operation.model_name, operation.name, _optional(field)
    if not optional.null:
        final = field if operation.preserve_default else _changed(field, default=models.NOT_PROVIDED)
        return [migrations.AddField(model, name, optional, operation.preserve_default), migrations.AlterField(model, name, final)]
    # The first half fills the existing rows, and the second those that old code wrote since. Both need an explicit default for that.
    filled = _changed(field, default=_implicit_default(field))
    preserve = operation.preserve_default and field.has_default()
    return [migrations.AddField(model, name, _changed(filled, null=True), preserve), migrations.AlterField(model, name, filled, preserve)]


def split_removal(operation: Any, field: Any) -> List[Any]:
    """New code omits a removed NOT NULL column, so the column first gets a db_default, or becomes nullable."""
    if not is_required(field) or field.primary_key:
        return [operation]
    return [migrations.AlterField(operation.model_name, operation.name, _optional(field)), operation]


def _optional(field: Any) -> Any:
    """The field, changed so that an INSERT may omit it. A db_default is preferred, because the code that has the field expects no NULL."""
    default = _implicit_default(field)
    if not HAS_DB_DEFAULT or field.unique or field.is_relation or default is None or default is models.NOT_PROVIDED:
        return _changed(field, null=True)
    if default is timezone.now and isinstance(field, models.DateTimeField):
        return _changed(field, db_default=Now())
    if any(default is one for one in CONSTANT_CALLABLES):
        default = default()
    if callable(default):  # its value may differ between rows or environments, and must not be frozen into a migration
        return _changed(field, null=True)
    return _changed(field, db_default=default)


def _implicit_default(field: Any) -> Any:
    """What Django writes into existing rows when it adds the field."""
    if field.has_default():
        return field.default
    if getattr(field, "auto_now", False) or getattr(field, "auto_now_add", False):
        return timezone.now
    if field.blank and field.empty_strings_allowed:
        return b"" if field.get_internal_type() == "BinaryField" else ""
    return models.NOT_PROVIDED


def _changed(field: Any, **attributes: Any) -> Any:
    changed = field.clone()
    vars(changed).update(attributes)
    return changed
