"""Serves the requests that tests/frameworks/README.md describes."""

import json
import os
import sys
from importlib.metadata import version
from typing import Any

import models
from sqlalchemy import create_engine, select
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.orm import Session

engine = create_engine(os.environ["DATABASE_URL"])
loaded: dict[tuple[type, int], Any] = {}


def upsert(session: Session, model: Any, key: str, values: dict[str, Any]) -> int:
    statement = insert(model).values(values)
    dates = [column.name for column in model.__table__.columns if column.onupdate]
    changes = {name: statement.excluded[name] for name in (*values, *dates)}
    return session.scalar(statement.on_conflict_do_update(index_elements=[key], set_=changes).returning(model.id))


def perform(session: Session, step: dict[str, Any], row_id: int | None) -> Any:
    model = getattr(models, step["model"])
    if step["action"] == "upsert":
        return upsert(session, model, step["key"], step["values"])
    key = {step["key"]: row_id}
    row = None if step["action"] == "insert" else loaded.pop((model, row_id), None) or session.scalar(select(model).filter_by(**key))
    if step["action"] == "load":
        loaded[model, row_id] = row
        return session.expunge(row)
    if step["action"] == "read":
        return row and {column.name: getattr(row, column.name) for column in model.__table__.columns}
    if step["action"] == "delete":
        return session.delete(row)
    row = row or model(**key)
    for name, value in step["values"].items():
        setattr(row, name, value)
    session.add(row)
    session.flush()
    return row.id


def serve(steps: list[dict[str, Any]]) -> dict[str, Any]:
    results: list[Any] = []
    try:
        with Session(engine) as session, session.begin():
            for step in steps:
                results.append(perform(session, step, step["id"] or next(iter(results), None)))
    except Exception as error:
        return {"error": repr(error)}
    return {"results": results}


print(json.dumps({"version": ", ".join(f"{name} {version(name)}" for name in ("SQLAlchemy", "Alembic", "psycopg"))}), flush=True)
for line in sys.stdin:
    print(json.dumps(serve(json.loads(line)), default=str), flush=True)
