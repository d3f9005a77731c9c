"""Defaults of foreign keys that return a model instance."""

from typing import Any

from django.db.models import Model


def with_keys_as_defaults(editor_class: Any) -> Any:
    """Derives a schema editor for which a foreign key's default may return an instance.

    The field would take that instance's key itself, but in a migration it knows only the historical model.
    """

    class Editor(editor_class):
        @staticmethod
        def _effective_default(field: Any) -> Any:
            value = editor_class._effective_default(field)
            return getattr(value, field.target_field.attname) if field.is_relation and isinstance(value, Model) else value

    return Editor
