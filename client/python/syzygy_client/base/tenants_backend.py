"""Recognises django-tenants, without importing it."""

from typing import Any, ContextManager

from django.apps import apps
from django.db import router

from .patching import replaced

APP = "django_tenants"


def has_tenants(connection: Any) -> bool:
    return apps.is_installed(APP) and hasattr(connection, "set_tenant")


def is_of_django_tenants(class_: type) -> bool:
    return any(base.__module__.startswith(f"{APP}.") for base in class_.__mro__)


def add_schema_option(parser: Any, text: str) -> None:
    if apps.is_installed(APP):
        parser.add_argument("--schema", dest="schema_name", help=text)


def for_all_schemas() -> ContextManager[None]:
    """Meanwhile, shared and tenant apps both have SQL. The router would allow only those of the current schema."""
    return replaced(router, "routers", [other for other in router.routers if not is_of_django_tenants(type(other))])
