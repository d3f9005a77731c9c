"""``syzygy split`` and ``syzygy lint``, run on SQL in a temporary directory. Both raise :class:`Failed` if the program cannot be run."""

import json
import os
import re
import tempfile
from contextlib import contextmanager
from typing import Any, Iterator, List, Mapping, NamedTuple, Optional, Sequence

from ..base.program import Failed, run, start, without_settings
from ..daemon.round_rules import EXIT_PLAN
from .messages import reworded, reworded_guards

LOCK_GROUPS = ("blocks", "rewrites")  # of lint rules
_FORMAT = ["--format", "plain", "--dialect", "postgresql"]
_FIRST = "0002_change.sql"
_STEPS = "0002_change.steps"


class Refused(Exception):
    """There are no steps for this SQL."""

    def __init__(self, message: str, is_about_copy: bool = False) -> None:
        super().__init__(message)
        self.is_about_copy = is_about_copy  # that would lose writes


class SqlFile(NamedTuple):
    text: str
    stage: str
    atomic: bool
    work: Optional[Mapping[str, Any]] = None  # as ``syzygy plan`` reports it: the kind, and the fields of that kind


class Split(NamedTuple):
    files: List[SqlFile]
    notes: List[str]


class Lock(NamedTuple):
    rule: str
    message: str  # continues "it ..."
    is_error: bool


class Engine:
    """`flags` are for ``syzygy split``. `command` is the ``syzygysplit`` command to which a refusal's fixes add their flags."""

    def __init__(self, program: str = "", flags: Sequence[str] = (), command: Sequence[str] = ()) -> None:
        self._program, self._flags = program or os.environ.get("SYZYGY") or "syzygy", flags
        self._command = command

    def is_available(self) -> bool:
        try:
            return start(self._program, ["--version"], tempfile.gettempdir(), without_settings()).returncode == 0
        except Failed:
            return False

    def locks(self, schema: str, files: Sequence[str]) -> List[Lock]:
        """How these files would block the application, on the tables that `schema` creates."""
        with _directory(schema, files) as directory:
            names = sorted(os.listdir(directory))[1:]
            findings = self._json(["lint", *names], directory, (0, 1))["findings"]
        return [Lock(one["rule"], one["message"], one["severity"] == "error") for one in findings if one["group"] in LOCK_GROUPS]

    def split(self, schema: str, up: str, down: Optional[str], stage: str, bridges: bool, answers_all: bool) -> Split:
        """`stage` is the answer to the program's first questions, if there is one. `answers_all`: also to those that it then asks by line."""
        flags = [*(["--stage", stage] if stage else []), *(["--bridge-renames"] if bridges else []), *self._flags]
        sql = up if down is None else f"{up}\n-- syzygy:down\n{down}"
        with _directory(schema, [sql]) as directory:
            while True:
                done = start(self._program, ["split", _FIRST, *_FORMAT, *flags], directory, without_settings())
                offered = re.findall(r"--stage (\d+)=(\w+)", done.stderr)
                asked = {f"--stage={line}={stage}" for line, answer in offered if answer == stage} - set(flags)
                if not (done.returncode == EXIT_PLAN and answers_all and asked):
                    break
                flags += sorted(asked)
            if done.returncode == EXIT_PLAN:
                raise Refused(reworded(done.stderr, sql, self._command), "[copy-loses-writes]" in done.stderr)
            if done.returncode:
                raise Failed(done.stderr.strip() or f"{self._program} exited with code {done.returncode}")
            plan = self._json(["plan", "."], directory, (0, EXIT_PLAN))
            if "error" in plan:
                raise Refused(reworded(plan["error"]["message"], "", self._command))
            if any("work" not in step for step in plan["steps"]):
                raise Failed(f"the program {self._program} is older than syzygy-client; install the same version of both")
            files = [SqlFile(_read(directory, step["file"]), step["stage"], step["atomic"], step["work"]) for step in plan["steps"][1:]]
        return Split(files, [reworded(note, sql, self._command) for note in re.findall(r"(?m)^syzygy: note: (.*)", done.stderr)])

    def fold(self, steps: str) -> str:
        """The text of a steps file of format 2, with its guards moved to the end."""
        with _directory("", []) as directory:
            with open(os.path.join(directory, _STEPS), "w", encoding="utf-8", newline="\n") as file:
                file.write(steps)
            return run(self._program, ["split", _STEPS, "--fold"], directory, (0,), without_settings())

    def _json(self, words: List[str], directory: str, codes: Sequence[int]) -> Any:
        return json.loads(run(self._program, [*words, *_FORMAT, "--output", "json"], directory, codes, without_settings()))


@contextmanager
def _directory(schema: str, files: Sequence[str]) -> Iterator[str]:
    with tempfile.TemporaryDirectory() as directory:
        for number, text in enumerate([f"-- syzygy:stage pre_deploy\n{schema}", *files], 1):
            with open(os.path.join(directory, f"{number:04}_change.sql"), "w", encoding="utf-8", newline="\n") as file:
                file.write(text + "\n")
        yield directory


def _read(directory: str, name: str) -> str:
    with open(os.path.join(directory, name), encoding="utf-8") as file:
        return reworded_guards(file.read())
