"""make.py BUILD DIST [tarball] [deb] [wheel] [image]: packs the programs of a build tree (preset `package`) into DIST, with checksums.

    syzygy-X.Y.Z-linux-x86_64.tar.gz    both programs with the libraries that they need, the C library among them: any Linux
    syzygy_X.Y.Z_amd64.deb              the client, for Debian 12 and later and what is made from it
    syzygyd_X.Y.Z_amd64.deb             the daemon, with a systemd unit, a user and a configuration file
    syzygy_cli-X.Y.Z-py3-none-….whl     the client for `pip install`
    SHA256SUMS
    image/both, image/client            only where `image` is asked for: the folders that the Dockerfile copies

Every package holds the same bundle: a program, its libraries and a launcher (launcher.c).
The same commit on the same system gives the same bytes. $DEBFULLNAME and $DEBEMAIL name who packs, as for Debian's own tools.
"""

import base64
import gzip
import hashlib
import os
import platform
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
import zipfile
from typing import Dict, List, Tuple

from licences import maintainer, shared_libraries, write_licences

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
HERE = os.path.join(ROOT, "packaging")
PROGRAMS = {"syzygy": "client", "syzygyd": "daemon"}
SUMMARY = "zero-downtime schema migrations across regions"


def run(*command: str, **options: object) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, **options).stdout  # type: ignore[call-overload,no-any-return]


def read(*path: str) -> str:
    with open(os.path.join(ROOT, *path)) as file:
        return file.read()


def write(text: str, *path: str, mode: int = 0o644) -> None:
    os.makedirs(os.path.dirname(os.path.join(*path)), exist_ok=True)
    with open(os.path.join(*path), "w") as file:
        file.write(text)
    os.chmod(os.path.join(*path), mode)


def copy(source: str, *path: str, mode: int = 0o644) -> None:
    os.makedirs(os.path.dirname(os.path.join(*path)), exist_ok=True)
    shutil.copyfile(source, os.path.join(*path))
    os.chmod(os.path.join(*path), mode)


def files_below(directory: str) -> List[str]:
    return sorted(os.path.relpath(os.path.join(folder, name), directory) for folder, _, names in os.walk(directory) for name in names)


VERSION = re.search(r"^project\(syzygy VERSION ([0-9.]+)", read("CMakeLists.txt"), re.MULTILINE).group(1)  # type: ignore[union-attr]
MACHINE = platform.machine()  # x86_64 or aarch64
MADE = int(os.environ.get("SOURCE_DATE_EPOCH") or run("git", "-C", ROOT, "log", "-1", "--format=%ct"))


def install(build: str, program: str, root: str) -> None:
    """What `cmake --install` would put below /usr, into root/usr."""
    command = ["cmake", "--install", build, "--component", PROGRAMS[program], "--prefix", "/usr", "--strip"]
    run(*command, env={**os.environ, "DESTDIR": os.path.abspath(root)})


def launcher(program: str, folder: str, loader: str, *path: str) -> None:
    abi = re.search(r"ABI: (\d+)\.(\d+)", run("readelf", "-n", loader))
    major, minor = abi.groups() if abi else ("3", "2")
    os.makedirs(os.path.dirname(os.path.join(*path)), exist_ok=True)
    run("cc", "-static", "-nostdlib", "-nostartfiles", "-ffreestanding", "-fno-stack-protector", "-fno-pie", "-no-pie", "-Os", "-s",
        "-Wl,--build-id=none", f'-DPROGRAM="{program}"', f'-DFOLDER="{folder}"', f"-DKERNEL_MAJOR={major}", f"-DKERNEL_MINOR={minor}",
        f'-DKERNEL="{major}.{minor}"', "-o", os.path.join(*path), os.path.join(HERE, "launcher.c"))  # fmt: skip


def bundle(build: str, programs: List[str], root: str, folder: str = "syzygy") -> None:
    """Writes the launchers to root/bin, the programs and their libraries to root/libexec/FOLDER, and their documents to root/share."""
    inside = os.path.join(root, "libexec", folder)
    loaded: Dict[str, str] = {}
    for program in programs:
        with tempfile.TemporaryDirectory() as staged:
            install(build, program, staged)
            binary = os.path.join(staged, "usr", "bin", program)
            mine = shared_libraries(binary)
            copy(binary, inside, program, mode=0o755)
            shutil.copytree(os.path.join(staged, "usr", "share"), os.path.join(root, "share"), dirs_exist_ok=True)
        loaded.update(mine)
        (loader,) = (path for name, path in mine.items() if name.startswith("ld-linux"))
        copy(loader, inside, "start", program, mode=0o755)
        launcher(program, folder, loader, root, "bin", program)
    for name, path in loaded.items():
        copy(path, inside, name, mode=0o755 if name.startswith("ld-linux") else 0o644)
    write_licences(build, programs, loaded.values(), os.path.join(root, "share", "doc", folder, "licences"))
    copy(os.path.join(ROOT, "LICENSE"), root, "share", "doc", folder, "LICENSE")


def write_tarball(root: str, name: str, archive: str) -> None:
    """Packs the files below `root` as the folder `name`."""
    with open(archive, "wb") as out, gzip.GzipFile("", "wb", 6, out, mtime=MADE) as packed:
        with tarfile.open(fileobj=packed, mode="w", format=tarfile.GNU_FORMAT) as tar:
            for path in files_below(root):
                entry = tar.gettarinfo(os.path.join(root, path), f"{name}/{path}")
                entry.uid = entry.gid = 0
                entry.uname = entry.gname = "root"
                entry.mtime = MADE
                with open(os.path.join(root, path), "rb") as file:
                    tar.addfile(entry, file)


def tarball(build: str, dist: str) -> None:
    name = f"syzygy-{VERSION}-linux-{MACHINE}"
    with tempfile.TemporaryDirectory() as root:
        bundle(build, list(PROGRAMS), root)
        write_tarball(root, name, os.path.join(dist, name + ".tar.gz"))


def image(build: str, dist: str) -> None:
    for name, programs in (("both", list(PROGRAMS)), ("client", ["syzygy"])):
        root = os.path.join(dist, "image", name)
        bundle(build, programs, root)
        for folder, _, files in os.walk(root):
            for path in [folder, *(os.path.join(folder, file) for file in files)]:
                os.utime(path, (MADE, MADE))


# Debian.

CONTROL = """\
Package: {package}
Version: {version}
Architecture: {architecture}
Maintainer: {maintainer}
Installed-Size: {size}
{relations}Section: database
Priority: optional
Description: {summary}
{description}
"""
COPYRIGHT = """\
Syzygy is distributed under the Apache License, version 2.0, which is in
/usr/share/common-licenses/Apache-2.0 on Debian systems.

Copyright {year} the authors of Syzygy

The folder "licences" beside this file has the notices and versions of the
libraries that are linked into the program or installed with it.
"""
DESCRIPTIONS = {
    "syzygy": ("client for " + SUMMARY, "Recommends: ca-certificates, git\nSuggests: syzygyd\n", """\
 Syzygy coordinates schema migrations for applications that run in several
 clusters and share one database. Run "syzygy migrate" in each cluster's
 pipeline: when a quorum has joined with the same plan, one region applies it
 and all receive the same outcome. The client also lints migration files and
 splits them into pre-deploy (expand) and post-deploy (contract) stages.
 .
 The daemon is in the package syzygyd."""),
    "syzygyd": ("daemon for " + SUMMARY, "Depends: passwd\nRecommends: ca-certificates\nSuggests: syzygy\n", """\
 The Syzygy daemon waits for a quorum of regions, elects one to apply the
 migrations, elects another if that one is lost, and reports the outcome to
 all of them.
 .
 It stores its state in a local directory, PostgreSQL or Redis. By default it
 listens only on the loopback interface; see /etc/syzygy/syzygyd.toml."""),
}  # fmt: skip


def deb(build: str, dist: str) -> None:
    for program in PROGRAMS:
        with tempfile.TemporaryDirectory() as root:
            os.chmod(root, 0o755)
            one_deb(build, program, root, dist)


def one_deb(build: str, program: str, root: str, dist: str) -> None:
    usr = os.path.join(root, "usr")
    bundle(build, [program], usr, folder=program)  # a folder for each package, so that either is installed or upgraded alone
    copy(os.path.join(HERE, "deb", "lintian-overrides"), usr, "share", "lintian", "overrides", program)
    shutil.move(os.path.join(usr, "share", "zsh", "site-functions"), os.path.join(usr, "share", "zsh", "vendor-completions"))
    for path in files_below(os.path.join(usr, "share", "man")):
        pack(os.path.join(usr, "share", "man", path))
    documents = os.path.join(usr, "share", "doc", program)
    write(COPYRIGHT.format(year=time.gmtime(MADE).tm_year), documents, "copyright")
    os.remove(os.path.join(documents, "LICENSE"))  # Debian has its text in common-licenses
    made = time.strftime("%a, %d %b %Y %H:%M:%S +0000", time.gmtime(MADE))
    write(f"{program} ({VERSION}) stable; urgency=medium\n\n  * Version {VERSION}; CHANGELOG.md says what is new.\n\n -- {maintainer()}  {made}\n",
          documents, "changelog")  # fmt: skip
    pack(os.path.join(documents, "changelog"))
    if program == "syzygyd":
        text = read("deploy", "systemd", "syzygyd.service")
        # The package has a user, who may read certificates, and a file, in which a store can be named.
        for before, after in (("DynamicUser=yes\n", "User=syzygy\nGroup=syzygy\n"), ("/syzygyd --store sqlite:%S/syzygy\n", "/syzygyd\n")):
            assert before in text, f"{before!r} is not in the unit any more"
            text = text.replace(before, after)
        write(text, usr, "lib", "systemd", "system", "syzygyd.service")
        copy(os.path.join(ROOT, "deploy", "systemd", "syzygyd.toml"), root, "etc", "syzygy", "syzygyd.toml")
        write("/etc/syzygy/syzygyd.toml\n", root, "DEBIAN", "conffiles")
        for script in ("postinst", "prerm", "postrm"):
            copy(os.path.join(HERE, "deb", script), root, "DEBIAN", script, mode=0o755)
    summary, relations, description = DESCRIPTIONS[program]
    architecture = run("dpkg", "--print-architecture").strip()
    size = sum(os.path.getsize(os.path.join(root, path)) for path in files_below(root)) // 1024
    control = CONTROL.format(package=program, version=VERSION, architecture=architecture, maintainer=maintainer(), size=size,
                             relations=relations, summary=summary, description=description)  # fmt: skip
    sums = [
        (path, hashlib.md5(open(os.path.join(root, path), "rb").read()).hexdigest())
        for path in files_below(root)
        if not path.startswith("DEBIAN")
    ]
    write("".join(f"{digest}  {path}\n" for path, digest in sums), root, "DEBIAN", "md5sums")
    write(control, root, "DEBIAN", "control")
    for folder, _, _ in os.walk(root):
        os.chmod(folder, 0o755)
    run("dpkg-deb", "--root-owner-group", "-Zxz", "--build", root, os.path.join(dist, f"{program}_{VERSION}_{architecture}.deb"),
        env={**os.environ, "SOURCE_DATE_EPOCH": str(MADE)})  # fmt: skip


def pack(path: str) -> None:
    with open(path, "rb") as file, open(path + ".gz", "wb") as out, gzip.GzipFile("", "wb", 9, out, mtime=0) as packed:
        packed.write(file.read())
    os.chmod(path + ".gz", 0o644)
    os.remove(path)


# Python.

WHEEL_BASE = f"syzygy_cli-{VERSION}"


def wheel(build: str, dist: str) -> None:
    """The client as `pip install` puts it: bin/syzygy of the environment, and libexec/syzygy beside that."""
    tag = f"py3-none-manylinux_2_17_{MACHINE}.manylinux2014_{MACHINE}.musllinux_1_1_{MACHINE}"
    with tempfile.TemporaryDirectory() as root:
        bundle(build, ["syzygy"], root)
        content = {}
        for path in files_below(root):
            with open(os.path.join(root, path), "rb") as file:
                place = f"{WHEEL_BASE}.data/scripts/syzygy" if path == "bin/syzygy" else f"{WHEEL_BASE}.data/data/{path}"
                content[place] = (file.read(), os.stat(file.name).st_mode)
    write_wheel(dist, tag, content, "Requires-Python: >=3.8", read("packaging", "wheel.md"))


def write_wheel(dist: str, tag: str, content: Dict[str, Tuple[bytes, int]], requirements: str, description: str) -> None:
    """`content`: the bytes and the mode of each file. `requirements`: lines of the metadata."""
    tags = "".join(f"Tag: py3-none-{each}\n" for each in tag.split("-")[2].split("."))
    pure = "true" if tag.endswith("-any") else "false"
    about = f"""\
Metadata-Version: 2.1
Name: syzygy-cli
Version: {VERSION}
Summary: Command-line client for {SUMMARY}
License: Apache-2.0
{requirements}
Description-Content-Type: text/markdown

{description}"""
    for name, text in (("METADATA", about), ("WHEEL", f"Wheel-Version: 1.0\nGenerator: syzygy\nRoot-Is-Purelib: {pure}\n{tags}"),
                       ("LICENSE", read("LICENSE"))):  # fmt: skip
        content[f"{WHEEL_BASE}.dist-info/{name}"] = (text.encode(), 0o100644)
    record = "".join(f"{path},sha256={base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b'=').decode()},{len(data)}\n"
                     for path, (data, _) in content.items())  # fmt: skip
    content[f"{WHEEL_BASE}.dist-info/RECORD"] = ((record + f"{WHEEL_BASE}.dist-info/RECORD,,\n").encode(), 0o100644)
    with zipfile.ZipFile(os.path.join(dist, f"{WHEEL_BASE}-{tag}.whl"), "w", zipfile.ZIP_DEFLATED, compresslevel=6) as out:
        for path, (data, mode) in content.items():
            entry = zipfile.ZipInfo(path, time.gmtime(MADE)[:6])
            entry.external_attr = mode << 16
            entry.compress_type = zipfile.ZIP_DEFLATED
            out.writestr(entry, data)


def write_checksums(dist: str) -> None:
    """Also prints the size of each package."""
    made = [(name, open(os.path.join(dist, name), "rb").read()) for name in sorted(os.listdir(dist)) if name not in ("image", "SHA256SUMS")]
    write("".join(f"{hashlib.sha256(data).hexdigest()}  {name}\n" for name, data in made), dist, "SHA256SUMS")
    for name, data in made:
        print(f"{len(data) / 1e6:6.1f} MB  {os.path.join(os.path.relpath(dist), name)}")


def main() -> int:
    kinds = {"tarball": tarball, "deb": deb, "wheel": wheel, "image": image}
    if len(sys.argv) < 3 or not set(sys.argv[3:]) <= set(kinds):
        print(__doc__, file=sys.stderr)
        return 2
    build, dist = os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2])
    os.umask(0o022)
    os.makedirs(dist, exist_ok=True)
    shutil.rmtree(os.path.join(dist, "image"), ignore_errors=True)
    for name in os.listdir(dist):  # of another version, or of a run before
        if re.fullmatch(r"syzygy.*\.(tar\.gz|deb|whl|tgz)|SHA256SUMS", name):
            os.remove(os.path.join(dist, name))
    for kind in sys.argv[3:] or ["tarball", "deb", "wheel"]:
        kinds[kind](build, dist)
    write_checksums(dist)
    return 0


if __name__ == "__main__":
    sys.exit(main())
