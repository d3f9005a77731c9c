"""Empty systems in which the packages of dist/ are installed and run, and the base class of the tests that use them.

A system is a temporary directory, unpacked from an image that is made once in build/systems. Each command enters it, as root, in its own mount and
process namespaces, so no mount or process outlives the command. The network is the host's.
"""

import glob
import os
import shutil
import subprocess
import tempfile
import unittest

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", ".."))
DIST = os.path.join(ROOT, "dist")
SYSTEMS = os.path.join(ROOT, "build", "systems")
BUILD_SECONDS = 7200  # for an optimised build on a slow machine, without a compiler cache
ENTER = """root=$1; shift
mkdir -p "$root/proc" "$root/dev" "$root/tmp"
mount -t proc proc "$root/proc" && mount --rbind /dev "$root/dev" && exec chroot "$root" "$@"
"""


def built(pattern: str) -> str:
    found = glob.glob(os.path.join(DIST, pattern))
    assert len(found) == 1, f"dist/{pattern}: {found}; ./dev package makes it"
    return found[0]


class System:
    """A minimal Debian of the named release, or without a name, busybox and nothing else."""

    def __init__(self, release: str = "") -> None:
        self.directory = tempfile.TemporaryDirectory(prefix="syzygy-system-")
        self.root = self.directory.name
        os.chmod(self.root, 0o755)
        if release:
            subprocess.run(["tar", "-xf", self.debian(release), "-C", self.root], check=True)
            # The host's settings for reaching Debian's packages.
            for path in ["/etc/resolv.conf", "/etc/ssl/certs/ca-certificates.crt", *glob.glob("/etc/apt/apt.conf.d/99*")]:
                if os.path.exists(path):
                    shutil.copyfile(path, self.root + path)
            if os.path.isdir("/etc/apt/mirrors"):
                shutil.copytree("/etc/apt/mirrors", self.root + "/etc/apt/mirrors")
        else:
            os.makedirs(os.path.join(self.root, "bin"))
            shutil.copy("/bin/busybox", os.path.join(self.root, "bin"))
            subprocess.run(["chroot", self.root, "/bin/busybox", "--install", "-s", "/bin"], check=True)

    @staticmethod
    def debian(release: str) -> str:
        image = os.path.join(SYSTEMS, release + ".tar")
        if not os.path.exists(image):
            os.makedirs(SYSTEMS, exist_ok=True)
            bootstrap = 'source packaging/debian.sh; bootstrap "$@" --variant=minbase'
            subprocess.run(["bash", "-ec", bootstrap, "bash", release, image + ".new.tar"], cwd=ROOT, check=True)
            os.rename(image + ".new.tar", image)
        return image

    def put(self, path: str) -> str:
        name = "/tmp/" + os.path.basename(path)
        os.makedirs(self.root + "/tmp", exist_ok=True)
        shutil.copyfile(path, self.root + name)
        return name

    def run(self, *command: str, seconds: int = 600) -> "subprocess.CompletedProcess[str]":
        clean = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LANG": "C.UTF-8"}
        clean.update(
            {name: value for name, value in os.environ.items() if name.lower().endswith("_proxy")}, DEBIAN_FRONTEND="noninteractive"
        )
        return subprocess.run(["unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", ENTER, "-", self.root, *command], env=clean,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=seconds)  # fmt: skip

    def close(self) -> None:
        self.directory.cleanup()


class PackageTest(unittest.TestCase):
    def system(self, release: str = "") -> System:
        system = System(release)
        self.addCleanup(system.close)
        return system

    def must(self, system: System, *command: str) -> str:
        done = system.run(*command)
        self.assertEqual(done.returncode, 0, f"{command}: {done.stdout[-4000:]}")
        return done.stdout
