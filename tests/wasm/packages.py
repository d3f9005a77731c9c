"""Installs the npm package and the pure wheel of dist/ as a user would. Also runs on macOS and Windows."""

import os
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


def install(directory: Path) -> dict[str, str]:
    directory.mkdir()
    (directory / "package.json").write_text("{}")
    subprocess.run([shutil.which("npm"), "install", "--silent", "--offline", "--no-audit", built(TARBALL)], cwd=directory, check=True)
    subprocess.run([sys.executable, "-m", "venv", directory / "venv"], check=True)
    pip = [scripts_of(directory) / "python", "-m", "pip", "--disable-pip-version-check"]
    subprocess.run([*pip, "install", "--quiet", built(WHEEL)], check=True)
    programs = programs_in(directory)
    for program in programs.values():  # the wheel compiles its module once
        subprocess.run([program, "--version"], stdout=subprocess.DEVNULL, check=True)
    return programs
