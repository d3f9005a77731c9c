"""licences.py BUILD PROGRAM DIRECTORY: writes the licence texts, versions and source offer for the third-party code in a program.

The list is derived from the build: the archives on the program's link line, the system headers that its objects include, and the shared
libraries that are shipped beside it. A file that no Debian package owns, or a package without a copyright file, is an error. A library that
the build compiles itself has its notice in the build tree (cmake/pg_query.cmake).
"""

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path

_COMMON_LICENCES = Path("/usr/share/common-licenses")
_INTRODUCTION = """\
Syzygy contains or is shipped with code from the Debian packages below, unmodified. The file
named after each package has its copyright notices. Where a notice refers to
/usr/share/common-licenses, that text is in the folder "common". The client also contains
libpg_query, which is not from Debian; its notices are in the file of that name.

Some of this code is under the GNU LGPL or GPL. Its complete source is the Debian source
package listed here; fetch it with "apt-get source SOURCE=VERSION", or from Debian's snapshot
archive. For three years after this release, {contact}
will send anyone a copy on request, for no more than the cost of doing so. You may replace the
shared libraries with your own builds.

PACKAGE VERSION SOURCE=VERSION
"""


def _output(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def maintainer() -> str:
    return f"{os.environ.get('DEBFULLNAME', 'Syzygy')} <{os.environ.get('DEBEMAIL', 'syzygy@localhost')}>"


def shared_libraries(program: str) -> dict[str, str]:
    """The path of every shared object that the program loads, including the loader, by the name that it asks for."""
    found = {}
    for line in _output("ldd", program).splitlines():
        if match := re.match(r"\s*(?:(\S+) => )?(/\S+) \(0x", line):
            found[match[1] or os.path.basename(match[2])] = match[2]
        elif "not found" in line:
            sys.exit(f"error: {program} needs a missing library: {line.strip()}")
    return found


def owners(files: Iterable[str]) -> set[str]:
    """The Debian packages of these files. dpkg may know a file below /lib, which is a link to /usr/lib."""
    paths = {os.path.realpath(file) for file in files}
    if not paths:
        return set()
    spellings = sorted(paths | {path.removeprefix("/usr") for path in paths})
    search = subprocess.run(["dpkg-query", "--search", *spellings], capture_output=True, text=True)
    rows = [line.split(": ", 1) for line in search.stdout.splitlines() if not line.startswith("diversion ")]
    if unowned := paths - {os.path.realpath(path) for _, path in rows}:
        sys.exit(
            f"error: the licence of {min(unowned)} is unknown, because no Debian package owns it\nhint: build with Debian's libraries."
        )
    return {names.split(",")[0].split(":")[0] for names, _ in rows}


def _compiled_in(build: str, program: str) -> set[str]:
    ninja = ("ninja", "-C", build, "-t")
    link_line = _output(*ninja, "commands", program).splitlines()[-1].split()
    objects = [name for name in _output(*ninja, "inputs", program).splitlines() if name.endswith(".o")]
    headers = {line.strip() for line in _output(*ninja, "deps", *objects).splitlines() if line.startswith(" ")}
    files = {os.path.realpath(os.path.join(build, name)) for name in (*headers, *(word for word in link_line if word.endswith(".a")))}
    ours = (Path(__file__).resolve().parents[1], Path(build).resolve())
    return {file for file in files if not any(map(Path(file).is_relative_to, ours))}


def copy_notices(build: str, packages: Iterable[str], directory: str) -> None:
    """Those of these Debian packages, and of the libraries that the build compiles itself."""
    common = Path(directory, "common")
    common.mkdir(parents=True, exist_ok=True)
    for package in packages:
        notice = Path("/usr/share/doc", package, "copyright")
        if not notice.exists():
            sys.exit(f"error: {notice} is missing\nhint: run: apt-get install --reinstall {package}")
        shutil.copyfile(notice, Path(directory, package))
        for name in re.findall(r"common-licenses/([\w.+-]*\w)", notice.read_text(errors="replace")):
            if (_COMMON_LICENCES / name).exists():
                shutil.copyfile(_COMMON_LICENCES / name, common / name)
    for notice in Path(build).glob("*/*.notice"):
        shutil.copyfile(notice, Path(directory, notice.stem))


def write_licences(build: str, programs: Iterable[str], shipped: Iterable[str], directory: str) -> None:
    """`shipped`: the shared libraries that are packed with the programs."""
    packages = sorted(owners({*shipped, *(file for program in programs for file in _compiled_in(build, program))}))
    copy_notices(build, packages, directory)
    versions = _output("dpkg-query", "--show", "--showformat=${Package} ${Version} ${source:Package}=${source:Version}\n", *packages)
    Path(directory, "README").write_text(_INTRODUCTION.format(contact=maintainer()) + versions)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    _, build_tree, binary, destination = sys.argv
    write_licences(build_tree, [os.path.basename(binary)], shared_libraries(binary).values(), destination)
