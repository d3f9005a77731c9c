"""A cluster with one real node in a sandbox: a kubelet, containerd, kube-proxy and CoreDNS. It pulls no image.

$SYZYGY_TEST_RUNTIME is the directory in which the section [runtime] of packages.txt is unpacked. Pods reach the node as NAME.example.com.
"""

import json
import os
import shutil
import subprocess
from pathlib import Path

from tests.e2e.kubernetes import images
from tests.e2e.kubernetes.cluster import SERVICES, Cluster
from tests.e2e.kubernetes.sandbox import SYSTEM_PATH, Sandbox
from tests.e2e.support.charts import Manifest
from tests.e2e.support.processes import Process

_ADDRESS = "10.99.0.1"
_PODS = "10.88.0.0/16"
_PAUSE = "localhost/pause:1"
_SERVERS = ("etcd", "coredns", "kubelet", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy")
_CONTAINERD = """
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.monitor.v1.cgroups"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{pause}"
disable_cgroup = true
disable_apparmor = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true
cni = {{ bin_dir = "{path}/runtime/usr/lib/cni", conf_dir = "{path}/cni" }}
"""
_NETWORK = {
    "cniVersion": "1.0.0",
    "name": "pods",
    "plugins": [{"type": "ptp", "ipam": {"type": "host-local", "subnet": _PODS, "routes": [{"dst": "0.0.0.0/0"}]}}],
}
_KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    "featureGates": {"KubeletInUserNamespace": True},
    "address": _ADDRESS,
    # Only the sandbox can reach it.
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"},
    # It manages none of the host's resources.
    "cgroupsPerQOS": False,
    "enforceNodeAllocatable": [],
    "failSwapOn": False,
    "localStorageCapacityIsolation": False,
    "evictionHard": {"memory.available": "0%"},
    "imageGCHighThresholdPercent": 100,
    "makeIPTablesUtilChains": False,
    "volumePluginDir": "/run/flex",
    "resolvConf": "/run/resolv.conf",
    "clusterDNS": [_ADDRESS],
    "clusterDomain": "cluster.local",
}
_COREFILE = """. {{
  bind {address}
  kubernetes cluster.local {{
    kubeconfig {kubeconfig} test
  }}
  hosts /dev/null example.com {{
    {address} db.example.com ledger.example.com
  }}
}}
"""
# For the daemon's claim. Unlike hostPath, a local volume honours fsGroup.
_VOLUME = {
    "apiVersion": "v1",
    "kind": "PersistentVolume",
    "metadata": {"name": "state"},
    "spec": {
        "capacity": {"storage": "1Gi"},
        "accessModes": ["ReadWriteOnce"],
        "local": {"path": "/var/lib/volume"},
        "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/os", "operator": "Exists"}]}]}},
    },
}


class Node(Cluster):
    """Starts at construction. close() ends every process in the sandbox, and deletes the data."""

    address = _ADDRESS

    def __init__(self) -> None:
        self.runtime = Path(os.environ["SYZYGY_TEST_RUNTIME"]).resolve()
        self.sandbox = Sandbox()
        super().__init__(self.sandbox.connect)

    def _start(self) -> None:
        self._write_files()
        self.sandbox.run(Path(__file__).with_name("node.sh").read_text(), str(self.path), _ADDRESS, SERVICES)
        self.run("containerd", f"--config={self.path}/containerd.toml")
        self._start_api_server()
        self._start_controllers(
            f"--root-ca-file={self.path}/apiserver.crt",
            f"--service-account-private-key-file={self.path}/accounts.key",
            "--flex-volume-plugin-dir=/run/flex",
            "--node-monitor-grace-period=10m",  # for a busy machine
        )
        self.load(images.Image(_PAUSE, [images.layer({"/usr/bin/sleep": self.busybox})], Entrypoint=["sleep", "2147483647"]))
        kubeconfig = f"--kubeconfig={self.kubeconfig}"
        self.run("kube-scheduler", kubeconfig, "--leader-elect=false", "--secure-port=0")
        self.run("kubelet", kubeconfig, f"--config={self.path}/kubelet.json", f"--node-ip={_ADDRESS}")
        self.run(
            "kube-proxy",
            kubeconfig,
            f"--cluster-cidr={_PODS}",
            # The defaults of these need privileges on the host.
            f"--oom-score-adj={Path('/proc/self/oom_score_adj').read_text().strip()}",
            "--conntrack-max-per-core=0",
            "--conntrack-tcp-timeout-established=0",
            "--conntrack-tcp-timeout-close-wait=0",
        )
        self.run("coredns", "-conf", f"{self.path}/Corefile")
        self.kubectl("create", "--filename=-", stdin=_VOLUME)
        self._wait_for("wait", "--for=condition=Ready", "node/node")

    def _write_files(self) -> None:
        """The programs are copied, because the sandbox's root may not be allowed into the checkout."""
        shutil.copytree(self.runtime, self.path / "runtime", symlinks=True)
        for directory in ("bin", "cni"):
            (self.path / directory).mkdir()
        for program in _SERVERS:
            shutil.copy(self.bin / program, self.path / "bin")
        (self.path / "bin" / "busybox").symlink_to(self.path / "runtime" / self.busybox.relative_to(self.runtime))
        (self.path / "containerd.toml").write_text(_CONTAINERD.format(pause=_PAUSE, path=self.path))
        (self.path / "cni" / "pods.conflist").write_text(json.dumps(_NETWORK))
        (self.path / "kubelet.json").write_text(json.dumps(_KUBELET))
        (self.path / "Corefile").write_text(_COREFILE.format(address=_ADDRESS, kubeconfig=self.kubeconfig))
        self.sandbox.share(self.path)

    @property
    def busybox(self) -> Path:
        return next(self.runtime.glob("**/bin/busybox"))

    def _inside(self, *command: str) -> list[str]:
        (extensions,) = self.path.glob("runtime/usr/lib/*/xtables")
        path = f"{self.path}/bin:{self.path}/runtime/usr/bin:{self.path}/runtime/usr/sbin:{SYSTEM_PATH}"
        return [*self.sandbox.enter, "env", "--ignore-environment", f"PATH={path}", f"XTABLES_LIBDIR={extensions}", *command]

    def run(self, program: str, *flags: str) -> None:
        """Starts a server as the sandbox's root."""
        self._processes.append(Process(self._inside(program, *flags), f"{self.path}/{program}.log"))

    def _ctr(self, *arguments: str, stdin: bytes = b"") -> None:
        done = subprocess.run(self._inside("ctr", "--namespace=k8s.io", *arguments), input=stdin, capture_output=True)
        assert done.returncode == 0, done.stderr.decode()

    def load(self, image: images.Image) -> None:
        self._ctr("images", "import", "-", stdin=image.archive())

    def kill_sandbox(self, pod: Manifest) -> None:
        """Kills the pod's containers and its sandbox, but keeps its volumes, as a restart of the node does."""
        selector = f'labels."io.kubernetes.pod.uid"=={pod["metadata"]["uid"]}'
        # The sandbox goes first, so that the kubelet does not merely restart a container. Those that have ended have no task.
        script = """for kind in sandbox container; do
          for id in $(ctr -n k8s.io containers list --quiet "$0,labels.\\"io.cri-containerd.kind\\"==$kind"); do
            ctr -n k8s.io tasks kill --signal KILL "$id" || [ $kind = container ] || exit
          done
        done"""
        subprocess.run(self._inside("sh", "-c", script, selector), check=True, capture_output=True)

    def close(self) -> None:
        self.sandbox.close()
        super().close()
