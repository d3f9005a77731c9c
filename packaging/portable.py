"""portable.py BUILD DIST: packs the modules of a build tree (preset `wasm`) into DIST, beside the packages of make.py.

    syzygy-cli-X.Y.Z.tgz                 for `npm install`
    syzygy_cli-X.Y.Z-py3-none-any.whl    for `pip install`, which prefers make.py's wheel of the same project where that runs

Each holds a module and its host (client/wasm/README.md).
"""

import json
import os
import sys
import tempfile
from pathlib import Path

from licences import copy_notices, owners
from make import ROOT, VERSION, WHEEL_BASE, copy, files_below, read, write, write_checksums, write_tarball, write_wheel

HOSTS = Path(ROOT, "client", "wasm")
# One major version, because the host calls a function that wasmtime's Python classes do not offer.
WHEEL_REQUIREMENTS = "Requires-Python: >=3.9\nRequires-Dist: wasmtime>=51,<52"


def write_notices(build: str, directory: str) -> None:
    headers = [str(next(folder.glob("*.h*"))) for folder in Path(build, "include").iterdir()]
    copy_notices(build, {*owners(headers), "libsqlite3-0", "libpq5"}, directory)  # libpq5 has PostgreSQL's licence


def npm_package(build: str, dist: str) -> None:
    manifest = {**json.loads((HOSTS / "node" / "package.json").read_text()), "version": VERSION}
    if repository := os.environ.get("GITHUB_REPOSITORY"):  # npm accepts a workflow's package only if it names the repository
        manifest["repository"] = f"github:{repository}"
    with tempfile.TemporaryDirectory() as root:
        for source in (HOSTS / "node").glob("*.mjs"):
            copy(str(source), root, source.name, mode=0o755 if source.name in manifest["bin"].values() else 0o644)
        copy(os.path.join(build, "syzygy.wasm"), root, "syzygy.wasm")
        write(json.dumps(manifest, indent=2) + "\n", root, "package.json")
        write(read("packaging", "portable.md"), root, "README.md")
        write(read("LICENSE"), root, "LICENSE")
        write_notices(build, os.path.join(root, "licences"))
        write_tarball(root, "package", os.path.join(dist, f"syzygy-cli-{VERSION}.tgz"))


def pure_wheel(build: str, dist: str) -> None:
    with tempfile.TemporaryDirectory() as root:
        for source in (HOSTS / "python" / "syzygy_cli").glob("*.py"):
            copy(str(source), root, "syzygy_cli", source.name)
        copy(os.path.join(build, "syzygy-exnref.wasm"), root, "syzygy_cli", "syzygy.wasm")
        write("[console_scripts]\nsyzygy = syzygy_cli.__main__:main\n", root, f"{WHEEL_BASE}.dist-info", "entry_points.txt")
        write_notices(build, os.path.join(root, f"{WHEEL_BASE}.dist-info", "licences"))
        content = {path: (Path(root, path).read_bytes(), 0o100644) for path in files_below(root)}
    write_wheel(dist, "py3-none-any", content, WHEEL_REQUIREMENTS, read("packaging", "portable.md"))


def main(build: str, dist: str) -> None:
    os.umask(0o022)
    os.makedirs(dist, exist_ok=True)
    for pattern in ("syzygy-cli-*.tgz", "syzygy_cli-*-any.whl"):  # of another version
        for old in Path(dist).glob(pattern):
            old.unlink()
    npm_package(build, dist)
    pure_wheel(build, dist)
    write_checksums(dist)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*map(os.path.abspath, sys.argv[1:]))
