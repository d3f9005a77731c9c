"""A Git repository whose author does what the messages of syzygy check say."""

import os
import re
import subprocess
from pathlib import Path

from .manual import GIT_SETTINGS
from .processes import BOUND
from .site import Ended


def advice(run: Ended, command: str) -> str:
    """The first suggested command that begins with these words."""
    found = re.search(rf"{command}[^\n)]*", run.out + run.err)
    assert found, f"{command} is not suggested in:\n{run.out}{run.err}"
    return found[0]


class Repository:
    def __init__(self, root: Path, **env: str) -> None:
        self.root = root
        self.env = {**os.environ, **GIT_SETTINGS, **env}

    def run(self, script: str, **env: str) -> Ended:
        """Runs shell commands, with a reason in place of the placeholder."""
        script = 'syzygy() { "$SYZYGY" "$@"; }\n' + script.replace('"..."', '"we need it"')
        done = subprocess.run(["sh", "-ec", script], cwd=self.root, env={**self.env, **env}, capture_output=True, text=True, timeout=BOUND)
        return Ended(done.returncode, done.stdout, done.stderr)

    def must(self, script: str) -> str:
        done = self.run(script)
        assert done.code == 0, f"{script}\n{done.out}{done.err}"
        return done.out

    def commit(self, directory: str = "migrations") -> None:
        self.must(f"test -d .git || git init -qb main; git add -A {directory}; git commit -qm change")

    def follow_check(self, command: str = "syzygy withdraw") -> Ended:
        """Takes that advice of a check that fails, and checks again."""
        refused = self.run("syzygy check")
        assert refused.code == 65, refused.out + refused.err
        self.must(advice(refused, command))
        return self.run("syzygy check")
