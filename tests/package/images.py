"""Builds and runs container images with Buildah, which needs no engine. Nothing is pulled: the base images are those of system.py.

Containers share the host's network unless they are given a Network.
"""

import json
import subprocess
import tempfile
from contextlib import closing
from pathlib import Path
from typing import Any, Sequence

from tests.e2e.support.processes import Process, wait_until
from tests.package.system import BUILD_SECONDS, ROOT, System

ISOLATION = ("--isolation", "chroot")


class Network:
    """A network namespace with only a loopback interface, so that containers can use their default ports."""

    def __init__(self, log: Path) -> None:
        self._holder = Process(["unshare", "--net", "sh", "-c", "busybox ip link set lo up && echo up && exec sleep infinity"], str(log))
        said = wait_until("the network namespace exists", self._holder.output)
        assert said == "up\n", said
        self.enter = ["nsenter", f"--net=/proc/{self._holder.popen.pid}/ns/net"]

    def close(self) -> None:
        self._holder.popen.kill()
        self._holder.wait()


def main_process(run: Process, program: str) -> int:
    """The ID of the program that a Container.command started. Buildah would turn a signal to itself into SIGKILL."""
    pid = run.popen.pid
    while Path(f"/proc/{pid}/comm").read_text().strip() != program:
        (pid,) = (int(child) for thread in Path(f"/proc/{pid}/task").iterdir() for child in (thread / "children").read_text().split())
    return pid


class Images:
    """A private store of images and containers, which close() deletes."""

    def __init__(self) -> None:
        self._directory = tempfile.TemporaryDirectory(prefix="syzygy-images-")
        self._buildah = ["buildah", "--storage-driver=vfs", f"--root={self._directory.name}/root", f"--runroot={self._directory.name}/run"]

    def buildah(self, *arguments: str) -> str:
        done = subprocess.run([*self._buildah, *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=BUILD_SECONDS)
        assert done.returncode == 0, f"buildah {' '.join(arguments)}\n{done.stdout[-4000:]}\n{done.stderr[-4000:]}"
        return done.stdout.strip()

    def base(self, release: str) -> str:
        """Makes an image of System(release), and returns its name."""
        name = f"localhost/{release or 'busybox'}"
        container = self.buildah("from", "scratch")
        with closing(System(release)) as system:
            self.buildah("add", container, system.root, "/")
        self.buildah("config", "--env", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", container)
        self.buildah("commit", "--rm", container, name)
        return name

    def build(self, name: str, *options: str, context: str = ROOT, **arguments: str) -> "Container":
        """Builds the context's Dockerfile with these build arguments, and returns a container of the image."""
        settings = [f"--build-arg={argument}={value}" for argument, value in arguments.items()]
        # The OCI format has no health check.
        self.buildah("bud", *ISOLATION, "--pull-never", "--format=docker", f"--tag={name}", *settings, *options, context)
        container = self.buildah("from", "--pull-never", "--format=docker", name)
        config = json.loads(self.buildah("inspect", container))["Docker"]["config"]
        return Container([*self._buildah, "run", *ISOLATION], container, Path(self.buildah("mount", container)), config)

    def close(self) -> None:
        self._directory.cleanup()


class Container:
    """`root` is its file system, and `config` its image's configuration in Docker's format. Several commands can run in it at once."""

    def __init__(self, run: list[str], name: str, root: Path, config: dict[str, Any]) -> None:
        self._run, self._name, self.root, self.config = run, name, root, config

    def command(self, *arguments: str, options: Sequence[str] = ()) -> list[str]:
        """The command line that does what `docker run OPTIONS IMAGE ARGUMENTS` does."""
        return [*self._run, *options, self._name, "--", *(self.config.get("Entrypoint") or ()), *(arguments or self.config["Cmd"])]
