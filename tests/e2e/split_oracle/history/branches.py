"""A project's migrations, each on a branch of its own on top of the original earlier ones."""

import json
import os
import re
from pathlib import Path

from ...support.site import Ended
from ..migrations import File
from ..pipeline import Refusal, Release, accepted, answer, refusal_of_split, stages_of
from .project import Project

_DOWN_SECTION = re.compile(r"^-- *(?:\+goose |\+migrate |migrate:)down", re.IGNORECASE | re.MULTILINE)


def _read(root: Path, name: str, atomic: bool) -> File:
    return File(name, _DOWN_SECTION.split((root / name).read_text(encoding="utf-8"))[0], atomic)


class Branches:
    def __init__(self, directory: Path, scratch: Path) -> None:
        self._project = project = Project(Path(os.environ["SYZYGY"]), directory, scratch)
        self.originals = [_read(project.source, str(migration.up), migration.atomic) for migration in project.migrations]
        self._merged = 0

    def release(self, index: int) -> Release | Refusal:
        """`index` must grow from call to call."""
        self._merge(index)
        self._project.add(index, index + 1)
        report = self._check()
        if not isinstance(report, Refusal):
            return Release(*([self.originals[index]] * len(names) for names in report), flags=None)
        flags = ["--bridge-renames"]
        while more := answer(split := self._syzygy("split", "m", "--since", "HEAD", *flags), flags, [], "post_deploy"):
            flags += more
        return refusal_of_split(split) or accepted(self._release_of_split(flags))

    def _merge(self, end: int) -> None:
        self._project.git("clean", "--force", "-d")
        (self._project.root / "m").mkdir(exist_ok=True)
        self._project.add(self._merged, end)
        self._project.git("add", "--all")
        self._project.git("commit", "--message", "merge")
        self._merged = end

    def _release_of_split(self, flags: list[str]) -> Release | Refusal:
        report = self._check()
        if isinstance(report, Refusal):
            return report
        steps = json.loads(self._syzygy("plan", "m", "--since", "HEAD", "--output", "json").out)["steps"]
        files = {step["file"]: _read(self._project.root, step["file"], step["atomic"]) for step in steps}
        return Release(*([files[name] for name in names] for names in report), flags=flags)

    def _check(self) -> list[list[str]] | Refusal:
        return stages_of(self._syzygy("check", "m", "--base", "HEAD", "--output", "json"))

    def _syzygy(self, *arguments: str) -> Ended:
        done = self._project.syzygy(*arguments)
        return Ended(done.returncode, done.stdout, done.stderr)
