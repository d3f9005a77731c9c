"""Container images, assembled from this machine's programs, because the cluster has no registry."""

import hashlib
import io
import json
import os
import re
import shutil
import subprocess
import tarfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

# A path in the image, and the file to copy there or its content.
Files = Mapping[str, Path | str | bytes]


class Image:
    """`config` has the fields of an OCI image's configuration, such as WorkingDir."""

    def __init__(self, name: str, layers: list[bytes], **config: Any) -> None:
        self._name, self._layers = name, layers
        self._config = {"Env": ["PATH=/usr/local/bin:/usr/bin"], **config}

    def archive(self) -> bytes:
        """In the format of `docker save`."""
        layers = {hashlib.sha256(content).hexdigest(): content for content in self._layers}
        architecture = subprocess.run(["dpkg", "--print-architecture"], capture_output=True, text=True, check=True).stdout.strip()
        rootfs = {"type": "layers", "diff_ids": [f"sha256:{digest}" for digest in layers]}
        config = {"architecture": architecture, "os": "linux", "config": self._config, "rootfs": rootfs}
        manifest = [{"Config": "config.json", "RepoTags": [self._name], "Layers": list(layers)}]
        return layer({"manifest.json": json.dumps(manifest), "config.json": json.dumps(config), **layers})


def layer(files: Files) -> bytes:
    """Files and directories are read-only, as in an image from Nix or Bazel. Copied files are executable."""
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        for directory in sorted({parent for name in files for parent in Path(name.lstrip("/")).parents[:-1]}):
            entry = tarfile.TarInfo(str(directory))
            entry.type, entry.mode = tarfile.DIRTYPE, 0o555
            tar.addfile(entry)
        for name, source in files.items():
            content = source.read_bytes() if isinstance(source, Path) else source.encode() if isinstance(source, str) else source
            entry = tarfile.TarInfo(name.lstrip("/"))
            entry.size, entry.mode = len(content), 0o555 if isinstance(source, Path) else 0o444
            tar.addfile(entry, io.BytesIO(content))
    return archive.getvalue()


def programs(*names: str | Path) -> Files:
    """These programs in /usr/bin, with their libraries. A name without a directory is searched on PATH."""
    files = {}
    for name in names:
        program = shutil.which(name)
        assert program, f"{name} is not installed"
        files[f"/usr/bin/{os.path.basename(name)}"] = Path(program)
        libraries = subprocess.run(["ldd", program], capture_output=True, text=True).stdout  # fails for a static program
        files |= {os.path.normpath(library): Path(library) for library in re.findall(r"(/\S+) \(0x", libraries)}
    return files


def syzygy(name: str, kubectl: Path) -> Image:
    """Like the Dockerfile's image, but with only those programs of its base that the charts call."""
    files = programs(os.environ["SYZYGY"], os.environ["SYZYGYD"], kubectl, "bash", "sh", "grep", "sleep", "test", "timeout")
    users = {"/etc/passwd": "syzygy:x:7410:7410::/var/lib/syzygy:/usr/sbin/nologin\n"}
    return Image(name, [layer({**files, **users})], User="7410:7410")
