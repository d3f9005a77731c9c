"""Keeps the results of one whole run in results/. A file's first line describes the run, and each other line is a cell."""

import json
import subprocess
from pathlib import Path
from typing import Any

from .projects import PROJECTS

MODES = ("syzygy", "planted", "control")
_DIRECTORY = Path(__file__).with_name("results")

Result = dict[str, Any]


def clean_commit() -> str:
    """Empty if a file differs from the commit."""

    def git(*arguments: str) -> str:
        return subprocess.check_output(["git", *arguments], cwd=_DIRECTORY, text=True).strip()

    return "" if git("status", "--porcelain") else git("rev-parse", "--short=8", "HEAD")


def record(framework: str, mode: str, result: Result) -> None:
    heading = {key: value for key, value in result.items() if key != "cells"}
    lines = [heading, *({"name": name, **cell} for name, cell in result["cells"].items())]
    (_DIRECTORY / f"{framework}.{mode}.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))


def recorded(mode: str) -> dict[str, Result]:
    """By framework."""
    results = {}
    for framework in PROJECTS:
        if (path := _DIRECTORY / f"{framework}.{mode}.jsonl").exists():
            heading, *cells = map(json.loads, path.read_text().splitlines())
            results[framework] = {**heading, "cells": {cell["name"]: cell for cell in cells}}
    return results
