"""A daemon's token file, changed as an administrator would."""

import os
import subprocess
from pathlib import Path

from .processes import BOUND, ScratchDirectory


class TokenFile:
    def __init__(self) -> None:
        self._directory = ScratchDirectory("tokens")
        self.path = os.path.join(self._directory.path, "tokens")

    def _run(self, *arguments: str) -> str:
        command = [os.environ["SYZYGYD"], "token", *arguments, "--token-file", self.path]
        return subprocess.run(command, capture_output=True, text=True, check=True, timeout=BOUND).stdout

    def add(self, name: str, role: str) -> str:
        """Returns the new token, which covers all targets. A client finds it in client_file()."""
        token = self._run("add", name, "--role", role, "--targets", "*").strip()
        Path(self.client_file(name)).write_text(token)
        return token

    def client_file(self, name: str) -> str:
        return os.path.join(self._directory.path, f"{name}.token")

    def remove(self, name: str) -> None:
        self._run("remove", name)

    def set_targets(self, name: str, targets: str) -> None:
        lines = Path(self.path).read_text().splitlines(keepends=True)
        edited = Path(f"{self.path}.new")
        edited.write_text("".join(line.replace(" * ", f" {targets} ") if line.startswith(f"{name} ") else line for line in lines))
        edited.chmod(0o600)
        edited.replace(self.path)

    def close(self) -> None:
        self._directory.close()
