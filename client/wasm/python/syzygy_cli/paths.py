"""Converts between the system's paths and the program's, which has POSIX rules. client/wasm/README.md describes the mapping.

paths.mjs is the same for Node, and tests/wasm/paths.json has the examples of both.
"""

import re
import unicodedata
from collections.abc import Callable


def from_windows(path: str) -> str:
    """A path that a user typed on Windows, with slashes."""
    slashed = re.sub(r"(?i)^//\?/UNC/", "//", path.replace("\\", "/")).removeprefix("//?/")
    return re.sub(r"^//(?=[^/])", "/UNC:/", slashed)


def absolute_from_windows(path: str) -> str:
    """A resolved path of Windows, as one that the program takes for absolute."""
    slashed = from_windows(path).removesuffix("/")
    return slashed if slashed.startswith("/") else f"/{slashed}"


def to_windows(path: str) -> str:
    """The program may have appended a path with a drive to another path. No name on Windows contains a colon, so the last drive starts the path."""
    names = path.split("/")
    drives = [index for index, name in enumerate(names) if re.fullmatch(r"([A-Za-z]|UNC):", name)]
    if not drives:
        return path
    drive, *rest = names[drives[-1] :]
    return f"{'/' if drive == 'UNC:' else drive}/{'/'.join(rest)}"


def _folded(name: str) -> str:
    return unicodedata.normalize("NFC", name).lower()


def as_stored(path: str, exists: Callable[[str], bool], names_in: Callable[[str], list[str]]) -> str:
    """The path with its names as they are stored, where the file system has accepted another spelling. `names_in` returns [] after an error."""
    names = path.split("/")
    for index, name in enumerate(names):
        if name in ("", ".", "..") or name.endswith(":"):
            continue
        directory = "".join(f"{parent}/" for parent in names[:index])
        stored = names_in(directory or ".")
        if name not in stored and exists(directory + name):
            names[index] = next((other for other in stored if _folded(other) == _folded(name)), name)
    return "/".join(names)
