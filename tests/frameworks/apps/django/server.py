"""Serves the requests that tests/frameworks/README.md describes."""

import json
import sys
from typing import Any

import django
from django.apps import apps
from django.core.wsgi import get_wsgi_application
from django.db import transaction

loaded: dict[tuple[type, int], Any] = {}


def upsert(model: Any, key: str, values: dict[str, Any]) -> int:
    dates = [field.name for field in model._meta.fields if getattr(field, "auto_now", False)]
    (row,) = model.objects.bulk_create([model(**values)], update_conflicts=True, unique_fields=[key], update_fields=[*values, *dates])
    return row.pk


def perform(step: dict[str, Any], row_id: int | None) -> Any:
    model = apps.get_model("shop", step["model"])
    attributes = {field.column: field.attname for field in model._meta.fields}
    key = {attributes[step["key"]]: row_id}
    rows = model.objects.filter(**key)
    if step["action"] == "read":
        row = rows.first()
        return row and {column: getattr(row, name) for column, name in attributes.items()}
    if step["action"] == "delete":
        return rows.get().delete()
    if step["action"] == "load":
        return loaded.setdefault((model, row_id), rows.get()).pk
    values = {attributes[column]: value for column, value in step["values"].items()}
    if step["action"] == "upsert":
        return upsert(model, step["key"], values)
    row = model(**key)
    if step["action"] == "update":
        row = loaded.pop((model, row_id), None) or (rows.select_for_update() if step["locks"] else rows).first() or row
    for name, value in values.items():
        setattr(row, name, value)
    if row.pk and "lock_version" in attributes:
        row.lock_version += 1
    row.save()
    return row.pk


def serve(steps: list[dict[str, Any]]) -> dict[str, Any]:
    results: list[Any] = []
    try:
        with transaction.atomic():
            for step in steps:
                results.append(perform(step, step["id"] or next(iter(results), None)))
    except Exception as error:
        return {"error": repr(error)}
    return {"results": results}


get_wsgi_application()
print(json.dumps({"version": f"Django {django.__version__}"}), flush=True)
for line in sys.stdin:
    print(json.dumps(serve(json.loads(line)), default=str), flush=True)
