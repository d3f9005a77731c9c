"""Runs a command until it succeeds, and in between does only what its refusal says."""

import re

from ..support.diagnostics import unwrapped
from .project import Project

ATTEMPTS = 6
EXIT_REFUSED = 65
# The first that matches counts. The team knows that what it withdraws or corrects is not finished anywhere.
_COMMANDS = (
    r"syzygy withdraw .*",
    r"syzygy abandon (?!.*--by-hand).*",
    r"syzygy history adopt[^\n]*?(?=\.?$|\. | \()",
    r"(?:again, run|again|^  fix): (syzygy split\b.*)",
    r"[Rr]un (syzygy split [\w/.]+(?: --bridge-renames)?)",
    r"rm migrations/\S+",
)
_ANSWERS = (r": (syzygy split .*--stage (?:\d+=)?post_deploy.*)", r": (syzygy split \S+ --.*)")


class DeadEnd(AssertionError):
    """The refusal prints no command, or its commands do not help."""

    def __init__(self, command: str, said: str) -> None:
        super().__init__(f"no way on from: {command}")
        self.said = said


def follow(project: Project, command: str) -> list[str]:
    """Returns the commands that it has run on advice."""
    followed: list[str] = []
    for _ in range(ATTEMPTS):
        done = project.run(command)
        if done.code == 0:
            return followed
        assert done.code == EXIT_REFUSED, f"{command} exits {done.code}"
        said = unwrapped(done.out + done.err)
        if command.startswith("syzygy split"):
            command = _first(_ANSWERS, command, said)
            continue
        if command.startswith("syzygy history adopt") and "pass --at ID" in said:
            command += f" --at {project.last_migration()}"
            continue
        advised = _first(_COMMANDS, command, said).replace('"..."', "advised")
        if "Copy its SQL to a new migration" in said or advised == command:
            break
        followed += [advised, *follow(project, advised)]
    raise DeadEnd(command, said)


def _first(patterns: tuple[str, ...], command: str, said: str) -> str:
    for pattern in patterns:
        if found := re.search(pattern, said, re.MULTILINE):
            return found[found.lastindex or 0]
    raise DeadEnd(command, said)
