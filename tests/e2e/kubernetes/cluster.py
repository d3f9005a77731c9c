"""A Kubernetes control plane on the loopback interface: etcd, kube-apiserver and the controller manager, from $SYZYGY_TEST_KUBERNETES.

It enforces Pod Security `restricted` and RBAC. There is no scheduler or kubelet, so a test changes a pod's state with the methods of Namespace.
node.py adds both.
"""

import base64
import http.client
import json
import os
import secrets
import signal
import ssl
import subprocess
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import closing
from pathlib import Path
from typing import Any

from tests.e2e.support.charts import Charts, Manifest
from tests.e2e.support.processes import BOUND, Process, ScratchDirectory, free_port, wait_until

SERVICES = "10.96.0.0/16"
PATIENCE = 5 * BOUND
_POLL_SECONDS = 1.5  # each kubectl takes a tenth of a second of processor time
_CONTROLLERS = (
    "deployment,replicaset,statefulset,daemonset,job,cronjob,garbagecollector,resourcequota,serviceaccount,root-ca-cert-publisher"
)
_POD_SECURITY = {
    "apiVersion": "pod-security.admission.config.k8s.io/v1",
    "kind": "PodSecurityConfiguration",
    "defaults": {"enforce": "restricted"},
}
_ADMISSION = {
    "apiVersion": "apiserver.config.k8s.io/v1",
    "kind": "AdmissionConfiguration",
    "plugins": [{"name": "PodSecurity", "configuration": _POD_SECURITY}],
}


def eventually(what: str, condition: Callable[[], Any]) -> Any:
    """Like wait_until(), but for a condition that is slow to come and expensive to test."""
    until = time.monotonic() + PATIENCE
    while not (value := condition()):
        assert time.monotonic() < until, f"not within {PATIENCE:g} s: {what}"
        time.sleep(_POLL_SECONDS)
    return value


class Cluster:
    """Starts at construction. close() stops it and deletes its data. `connect` is the prefix of a command that needs to reach it."""

    address = "127.0.0.1"

    def __init__(self, connect: Sequence[str] = ()) -> None:
        self.bin = Path(os.environ["SYZYGY_TEST_KUBERNETES"]).resolve()
        self._connect = connect
        self._scratch = ScratchDirectory("kubernetes")
        self.path = Path(self._scratch.path)
        self._processes: list[Process] = []
        self._port = free_port()
        self._token = secrets.token_hex(16)
        self.kubeconfig = self.kubeconfig_for(self._token)
        try:
            subprocess.run(["openssl", "genrsa", "-out", self.path / "accounts.key", "2048"], check=True, capture_output=True)
            (self.path / "tokens.csv").write_text(f"{self._token},admin,admin,system:masters\n")
            (self.path / "admission.json").write_text(json.dumps(_ADMISSION))
            self._start()
        except BaseException:
            self.close()
            raise

    def _start(self) -> None:
        self._start_api_server("--endpoint-reconciler-type=none")  # an endpoint cannot have a loopback address
        self._start_controllers(f"--controllers={_CONTROLLERS}")

    def _start_api_server(self, *flags: str) -> None:
        etcd, peer = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        self.run(
            "etcd",
            f"--data-dir={self.path}/etcd",
            f"--listen-client-urls={etcd}",
            f"--advertise-client-urls={etcd}",
            f"--listen-peer-urls={peer}",
            f"--initial-advertise-peer-urls={peer}",
            f"--initial-cluster=default={peer}",
        )
        self.run(
            "kube-apiserver",
            f"--etcd-servers={etcd}",
            f"--bind-address={self.address}",
            f"--advertise-address={self.address}",
            f"--secure-port={self._port}",
            "--permit-address-sharing",  # free_port() keeps the port bound
            f"--cert-dir={self.path}",
            f"--service-cluster-ip-range={SERVICES}",
            "--kubelet-preferred-address-types=InternalIP",
            "--authorization-mode=RBAC",
            f"--token-auth-file={self.path}/tokens.csv",
            f"--admission-control-config-file={self.path}/admission.json",
            "--service-account-issuer=test",
            f"--service-account-key-file={self.path}/accounts.key",
            f"--service-account-signing-key-file={self.path}/accounts.key",
            *flags,
        )
        self._wait_for("get", "--raw=/readyz")

    def _start_controllers(self, *flags: str) -> None:
        self.run("kube-controller-manager", f"--kubeconfig={self.kubeconfig}", "--secure-port=0", "--leader-elect=false", *flags)
        self._wait_for("get", "serviceaccount", "default")

    def run(self, program: str, *flags: str) -> None:
        self._processes.append(Process([str(self.bin / program), *flags], f"{self.path}/{program}.log", env={"PATH": os.environ["PATH"]}))

    def _wait_for(self, *arguments: str) -> None:
        def succeeds() -> bool:
            for process in self._processes:
                assert process.running(), process.output()
            try:
                return bool(self.kubectl(*arguments))
            except ValueError:
                return False

        eventually(f"kubectl {' '.join(arguments)} succeeds", succeeds)

    def kubeconfig_for(self, token: str) -> str:
        """Writes a kubeconfig for this cluster and returns its path."""
        server = {"server": f"https://{self.address}:{self._port}", "certificate-authority": f"{self.path}/apiserver.crt"}
        config = {
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": "test", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        file = self.path / f"kubeconfig-{secrets.token_hex(4)}"
        file.touch(0o600)
        file.write_text(json.dumps({"apiVersion": "v1", "kind": "Config", **config}))
        return str(file)

    def charts(self) -> Charts:
        """The caller closes their scratch directory."""
        return Charts(self.kubeconfig, [*self._connect, str(self.bin / "helm")])

    def shell(self, charts: Charts, script: str) -> str:
        """Runs commands from the documentation or from an error message, beside a copy of deploy/helm. Returns their output."""
        env = {**charts.env, "PATH": f"{self.bin}:{Path(os.environ['SYZYGYD']).absolute().parent}:{os.environ['PATH']}"}
        command = [*self._connect, "bash", "-ec", script]
        done = subprocess.run(command, cwd=charts.scratch.path, env=env, capture_output=True, text=True, timeout=PATIENCE)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout

    def kubectl_command(self, *arguments: str) -> list[str]:
        return [*self._connect, str(self.bin / "kubectl"), f"--kubeconfig={self.kubeconfig}", *arguments]

    def kubectl(self, *arguments: str, stdin: Manifest | None = None) -> str:
        """Raises ValueError if kubectl fails."""
        command = self.kubectl_command(*arguments)
        env = {"HOME": str(self.path), "PATH": os.environ["PATH"], "GOGC": "800"}
        done = subprocess.run(command, input=json.dumps(stdin), capture_output=True, text=True, timeout=BOUND, env=env)
        if done.returncode:
            raise ValueError(done.stderr)
        return done.stdout

    def create_pods(self, namespace: str, pods: Iterable[Manifest]) -> None:
        """Much faster than kubectl or a controller, which limit their rate of requests."""
        context = ssl.create_default_context(cafile=f"{self.path}/apiserver.crt")
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": "application/json"}
        with closing(http.client.HTTPSConnection("127.0.0.1", self._port, timeout=BOUND, context=context)) as server:
            for pod in pods:
                server.request("POST", f"/api/v1/namespaces/{namespace}/pods", json.dumps(pod).encode(), headers)
                response = server.getresponse()
                answer = response.read()
                assert response.status == 201, answer

    def close(self) -> None:
        for process in reversed(self._processes):
            process.stop(signal.SIGKILL)
        self._scratch.close()


class Namespace:
    def __init__(self, cluster: Cluster, name: str) -> None:
        self.cluster, self.name = cluster, name

    def create(self) -> "Namespace":
        """Creates the namespace with a quota, which rejects containers without resource requests."""
        self.kubectl("create", "namespace", self.name)
        self.kubectl("create", "quota", "requests", "--hard=requests.cpu=100,requests.memory=100Gi")
        wait_until("the quota is active", lambda: self.get("quota", "requests")["status"] and self.items("serviceaccounts"))
        return self

    def kubectl(self, *arguments: str, stdin: Manifest | None = None) -> str:
        return self.cluster.kubectl("--namespace", self.name, *arguments, stdin=stdin)

    def get(self, *arguments: str) -> Manifest:
        found: Manifest = json.loads(self.kubectl("get", *arguments, "--output=json"))
        return found

    def items(self, kind: str, selector: str = "") -> list[Manifest]:
        return list(self.get(kind, f"--selector={selector}")["items"])

    def secrets(self) -> dict[str, dict[str, str]]:
        return {
            secret["metadata"]["name"]: {key: base64.b64decode(value).decode() for key, value in secret["data"].items()}
            for secret in self.items("secrets")
        }

    def new_pod(self, selector: str) -> Manifest:
        """Waits for an unscheduled pod that matches `selector`, and assigns it to a node."""
        try:
            pod: Manifest = wait_until(
                f"a pod with {selector} is created",
                lambda: [pod for pod in self.items("pods", selector) if "nodeName" not in pod["spec"]],
            )[0]
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.kubectl('get', 'events')}") from None
        binding = {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": pod["metadata"]["name"]}, "target": {"name": "node"}}
        self.kubectl("create", "--filename=-", stdin=binding)
        return pod

    def set_status(self, kind: str, name: str, status: Manifest) -> None:
        self.kubectl("patch", kind, name, "--subresource=status", "--type=merge", "--patch", json.dumps({"status": status}))

    def mark_ready(self, pod: Manifest) -> None:
        self.set_status("pod", pod["metadata"]["name"], {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]})

    def wait_until_terminating(self, pod: Manifest) -> int:
        """Returns the grace period in seconds."""
        name = pod["metadata"]["name"]
        return int(wait_until(f"{name} is terminating", lambda: self.get("pod", name)["metadata"].get("deletionGracePeriodSeconds")))

    def remove(self, pod: Manifest) -> None:
        """Deletes the pod as a kubelet does once its containers have stopped."""
        self.kubectl("delete", "pod", pod["metadata"]["name"], "--force", "--grace-period=0")
