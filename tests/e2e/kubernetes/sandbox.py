"""User, mount, PID and network namespaces in which a Kubernetes node can run without privileges on the host, and without a route out.

    python -m tests.e2e.kubernetes.sandbox      prints what this machine lacks, and fails; or prints nothing

The sandbox's root is never the host's, so it cannot change a cgroup, a sysctl or a firewall rule of the host.
"""

import getpass
import os
import subprocess
import sys
from pathlib import Path

SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
_IDS = 65536  # containers run as users up to nobody
_UNUSED_ID = 2_000_000_000  # root takes its range from here, above those of useradd and systemd
# Each holder announces itself, and lives until its input ends. As process 1, the shell also reaps the orphans of containerd.
_HOLD = ("sh", "-c", "echo; cat; exit")
# What the node needs of the kernel. Each command leaves nothing outside the namespaces.
_PROBES = {
    "mount sysfs": "mount -t sysfs sysfs /sys",
    "create a bridge": "ip link add bridge0 type bridge",
    "create a veth pair": "ip link add veth0 type veth peer name veth1",
    "mount an overlay": "mount -t tmpfs tmpfs /run && cd /run && mkdir lower upper work && "
    "mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay lower",
}


class Unavailable(Exception):
    """The machine lacks something, which the message names."""


class Sandbox:
    """Starts at construction. Its processes and mounts end at close(), or with this process."""

    def __init__(self) -> None:
        self._holders: list[subprocess.Popen[str]] = []
        self._is_root = os.getuid() == 0
        try:
            owner = self._hold("unshare", "--user")
            self._map_ids(owner)
            namespaces = ("--mount", "--net", "--uts", "--ipc", "--pid")
            parent = self._hold("nsenter", f"--target={owner}", "--user", "unshare", *namespaces, "--fork", "--kill-child", "--mount-proc")
        except BaseException:
            self.close()
            raise
        pid = subprocess.run(["pgrep", "--parent", str(parent)], capture_output=True, text=True, check=True).stdout.strip()
        self.root = Path(f"/proc/{pid}/root")
        # Prefixes of commands. The first runs one as the sandbox's root. The second gives one only its network.
        self.enter = ["nsenter", f"--target={pid}", "--user", *namespaces]
        self.connect = ["nsenter", f"--target={pid}", "--net", *([] if self._is_root else ["--user", "--preserve-credentials"])]

    def _hold(self, *command: str) -> int:
        pipe = subprocess.PIPE
        holder = subprocess.Popen([*command, *_HOLD], stdin=pipe, stdout=pipe, stderr=pipe, text=True, cwd="/", start_new_session=True)
        assert holder.stdout is not None
        if not holder.stdout.readline():
            raise Unavailable(f"the cluster needs namespaces ({holder.communicate()[1].strip()}); in a container, add --privileged")
        self._holders.append(holder)
        return holder.pid

    def _map_ids(self, pid: int) -> None:
        for kind, own in {"uid": os.getuid(), "gid": os.getgid()}.items():
            if self._is_root:
                try:
                    Path(f"/proc/{pid}/{kind}_map").write_text(f"0 {_UNUSED_ID} {_IDS}\n")
                except OSError as error:
                    raise Unavailable(
                        f"root may not map the IDs of a user namespace ({error}); use a container that is not rootless"
                    ) from None
                continue
            ranges = (pid, 0, own, 1, 1, _subordinate_ids(kind), _IDS - 1)
            done = subprocess.run([f"new{kind}map", *map(str, ranges)], capture_output=True, text=True)
            if done.returncode:
                raise Unavailable(f"the cluster needs subordinate IDs ({done.stderr.strip()}); rerun the command as root")

    def share(self, path: Path) -> None:
        """Gives a file or a tree of this process to the sandbox's root."""
        if self._is_root:
            subprocess.run(["chown", "--recursive", "--no-dereference", f"{_UNUSED_ID}:{_UNUSED_ID}", path], check=True)

    def run(self, script: str, *arguments: str) -> str:
        """Runs Bash as the sandbox's root. Raises ValueError if it fails."""
        command = [*self.enter, "bash", "-euo", "pipefail", "-c", script, "sandbox", *arguments]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, env={"PATH": SYSTEM_PATH})
        if done.returncode:
            raise ValueError(done.stderr.strip())
        return done.stdout

    def close(self) -> None:
        """The kernel kills every process of a PID namespace before its first process has ended."""
        while self._holders:
            self._holders.pop().communicate()


def _subordinate_ids(kind: str) -> int:
    file, user = Path(f"/etc/sub{kind}"), getpass.getuser()
    for line in file.read_text().splitlines() if file.exists() else []:
        match line.split(":"):
            case [owner, first, count] if owner in (user, str(os.getuid())) and int(count) >= _IDS:
                return int(first)
    raise Unavailable(f"{user} needs {_IDS} IDs in {file}; add them with usermod --add-sub{kind}s, or rerun the command as root")


def _probe() -> None:
    sandbox = Sandbox()
    try:
        for what, script in _PROBES.items():
            try:
                sandbox.run(script)
            except ValueError as error:
                raise Unavailable(
                    f"the cluster must {what} in a user namespace, which this system refuses: {' '.join(str(error).split())}"
                ) from None
    finally:
        sandbox.close()


if __name__ == "__main__":
    try:
        _probe()
    except Unavailable as missing:
        print(missing)
        sys.exit(1)
