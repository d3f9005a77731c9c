"""What one program answers about one subject. No command needs a database."""

import hashlib
import json
import os
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any

from tests.corpus.program import REFUSED, Program
from tests.corpus.projects import CACHE

from .subjects import Subject

# By command, the exit code and the output. The key "steps" has the files that split wrote, by path.
Record = dict[str, Any]

CHECK = ("check", "--base", "HEAD", "--output", "json")
PLAN = ("plan", "--target", "answers", "--output", "json")


@cache
def _digest(path: Path) -> bytes:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").digest()


@cache
def _identity(program: Path) -> bytes:
    """The file alone is not enough, because every tarball has the same launcher."""
    return _digest(program) + subprocess.run([program, "--version"], stdout=subprocess.PIPE, check=True).stdout


@dataclass(frozen=True)
class Recorder:
    program: Path

    def record(self, subject: Subject) -> Record:
        return self._cached(subject, "", lambda syzygy: _release(syzygy, subject) if subject.is_release else _history(syzygy))

    def record_with(self, subject: Subject, steps: dict[str, str]) -> Record:
        """What the program says about the steps files of the other."""

        def run(syzygy: Program) -> Record:
            for name, text in steps.items():
                (syzygy.directory / name).write_bytes(text.encode())
            return _after_split(syzygy)

        return self._cached(subject, json.dumps(steps), run)

    def _cached(self, subject: Subject, variant: str, run: Callable[[Program], Record]) -> Record:
        parts = (_identity(self.program), _digest(Path(__file__)), subject.name.encode(), subject.inputs, variant.encode())
        path = CACHE.with_name("answers") / hashlib.sha256(b"\0".join(parts)).hexdigest()
        if not path.exists():
            root = subject.prepare()
            record = run(Program(self.program, root))
            for steps in _steps_files(root):
                steps.unlink()
            path.parent.mkdir(parents=True, exist_ok=True)
            unfinished = path.with_suffix(f".{os.getpid()}")
            unfinished.write_text(json.dumps(record))
            unfinished.replace(path)
        return json.loads(path.read_text())


def _steps_files(root: Path) -> list[Path]:
    return [path for folder in root.iterdir() if folder.name != ".git" for path in folder.rglob("*.steps")]


def _run(syzygy: Program, *arguments: str) -> dict[str, Any]:
    answer = syzygy.run(*arguments, codes=(0, 1, REFUSED))
    return {"code": answer.code, "output": answer.json() if "json" in arguments else answer.err}


def _history(syzygy: Program) -> Record:
    return {"plan": _run(syzygy, *PLAN), "lint": _run(syzygy, "lint", "--output", "json")}


def _release(syzygy: Program, subject: Subject) -> Record:
    """Like a user, it runs split only after check has failed, unless the subject names the file."""
    record: Record = {"check": _run(syzygy, *CHECK)}
    if record["check"]["code"] == 0 and "--since" in subject.split_arguments:
        return record
    record["split"] = _run(syzygy, "split", *subject.split_arguments)
    record["steps"] = {str(path.relative_to(syzygy.directory)): path.read_bytes().decode() for path in _steps_files(syzygy.directory)}
    return record | (_after_split(syzygy) if record["steps"] else {})


def _after_split(syzygy: Program) -> Record:
    return {"check of the steps": _run(syzygy, *CHECK), "plan of the steps": _run(syzygy, *PLAN, "--since", "HEAD")}
