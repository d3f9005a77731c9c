"""Installs the npm package and the pure wheel of dist/ as a user would. Also runs on macOS and Windows."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

DIST = Path(__file__).resolve().parents[2] / "dist"
TARBALL, WHEEL = "syzygy-cli-*.tgz", "syzygy_cli-*-any.whl"


def built(pattern: str) -> Path:
    found = list(DIST.glob(pattern))
    if len(found) != 1:
        sys.exit(f"error: dist/ has {len(found)} files named {pattern} instead of one\nhint: run ./dev package wasm")
    return found[0]


def scripts_of(directory: Path) -> Path:
    return directory / "venv" / ("Scripts" if os.name == "nt" else "bin")


def programs_in(directory: Path) -> dict[str, str]:
    """The command `syzygy` of each package that `install` has put there."""
    folders = {"npm": directory / "node_modules" / ".bin", "wheel": scripts_of(directory)}
    return {name: shutil.which("syzygy.cmd" if (os.name, name) == ("nt", "npm") else "syzygy", path=path) for name, path in folders.items()}


def type_npm_command(directory: Path, arguments: str) -> dict[str, str]:
    """The output of the manual's command for npm with these arguments, in each of this system's shells."""
    (command,) = re.findall(r"^\| Node .* \| `(.*) check` \|$", (DIST.parent / "docs/install.md").read_text("utf-8"), re.MULTILINE)
    return {
        shell: subprocess.run([shell, "-c", f"{command} {arguments}"], cwd=directory, stdout=subprocess.PIPE, text=True, check=True).stdout
        for shell in (("powershell", "pwsh") if os.name == "nt" else ("sh",))
    }


def install(directory: Path) -> dict[str, str]:
    directory.mkdir()
    (directory / "package.json").write_text("{}")
    subprocess.run([shutil.which("npm"), "install", "--silent", "--offline", "--no-audit", built(TARBALL)], cwd=directory, check=True)
    subprocess.run([os.environ.get("SYZYGY_WHEEL_PYTHON") or sys.executable, "-m", "venv", directory / "venv"], check=True)
    pip = [scripts_of(directory) / "python", "-m", "pip", "--disable-pip-version-check"]
    subprocess.run([*pip, "install", "--quiet", built(WHEEL)], check=True)
    programs = programs_in(directory)
    for program in programs.values():  # the wheel compiles its module once
        subprocess.run([program, "--version"], stdout=subprocess.DEVNULL, check=True)
    return programs
