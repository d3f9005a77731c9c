"""deploy/helm: what the real helm makes of the charts, held against the Kubernetes versions that they are for, and played.

Run by ctest (e2e_charts) through in_venv.py. $SYZYGYD and $SYZYGY name the binaries.
"""

import os
import re
import shutil
import signal
import subprocess
import unittest
from typing import Any, Dict, List, Optional

import kubernetes_validate
import yaml

from tests.e2e.support.cli import flags_in, help_of
from tests.e2e.support.daemon import Daemon
from tests.e2e.support.processes import BOUND, Process, ScratchDirectory, wait_until
from tests.e2e.support.site import syzygy
from tests.e2e.support.tools import helm

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", ".."))
OLDEST = "1.29.0"  # the first with sidecars
REGIONS = ("eu-west", "us-east", "ap-south")
Manifest = Dict[str, Any]

SHARED = "store.kind=shared,store.address=postgresql://db/syzygy,replicas=3"
DAEMONS = {
    "embedded": "",
    "shared": SHARED,
    "secret address": "store.kind=shared,store.addressFrom.name=store,store.files=store-files",
    "everything": SHARED
    + ",serviceMonitor.enabled=true,service.type=LoadBalancer,service.loadBalancerSourceRanges={10.0.0.0/8},priorityClassName=high"
    ",networkPolicy.metricsFrom[0].namespaceSelector.matchLabels.name=monitoring,extraArgs={--linger=30m},store.storageClass=fast",
    "insecure": "insecure=true,networkPolicy.enabled=false",
}


class Charts:
    """A copy of deploy/helm with the example's dependency in its place."""

    def __init__(self) -> None:
        self.scratch = ScratchDirectory("charts")
        self.path = os.path.join(self.scratch.path, "helm")
        shutil.copytree(os.path.join(ROOT, "deploy", "helm"), self.path)
        self._run("dependency", "update", os.path.join(self.path, "example"))

    def _run(self, *arguments: str) -> "subprocess.CompletedProcess[str]":
        home = {f"HELM_{kind}_HOME": os.path.join(self.scratch.path, kind.lower()) for kind in ("CACHE", "CONFIG", "DATA")}
        return subprocess.run([helm(), *arguments], capture_output=True, text=True, timeout=BOUND, env={**os.environ, **home})

    def text(self, name: str, chart: str, values: str = "") -> str:
        said = self._run("template", name, os.path.join(self.path, chart), *(["--set", values] if values else []))
        if said.returncode:
            raise ValueError(said.stderr)
        return said.stdout

    def render(self, name: str, chart: str, values: str = "") -> List[Manifest]:
        return [document for document in yaml.safe_load_all(self.text(name, chart, values)) if document]

    def lint(self, chart: str) -> "subprocess.CompletedProcess[str]":
        return self._run("lint", "--strict", os.path.join(self.path, chart))


charts: Charts


def setUpModule() -> None:
    global charts
    charts = Charts()
    unittest.addModuleCleanup(charts.scratch.close)


def of_kind(manifests: List[Manifest], kind: str) -> Manifest:
    (found,) = [manifest for manifest in manifests if manifest["kind"] == kind]
    return found


def pod_of(manifest: Manifest) -> Manifest:
    spec = manifest["spec"]
    spec = spec.get("jobTemplate", {}).get("spec", spec)
    pod: Manifest = spec["template"]["spec"]
    return pod


class RenderedTest(unittest.TestCase):
    def valid(self, manifests: List[Manifest]) -> None:
        for manifest in manifests:
            if manifest["kind"] == "ServiceMonitor":  # the operator's own
                continue
            for version in (OLDEST, kubernetes_validate.latest_version()):
                with self.subTest(kind=manifest["kind"], kubernetes=version):
                    kubernetes_validate.validate(manifest, version, strict=True)

    def test_every_chart_is_sound(self) -> None:
        for chart in ("syzygyd", "syzygy", "example"):
            said = charts.lint(chart)
            self.assertEqual(said.returncode, 0, said.stdout + said.stderr)

    def test_kubernetes_accepts_the_daemon(self) -> None:
        for name, values in DAEMONS.items():
            with self.subTest(name):
                manifests = charts.render("syzygyd", "syzygyd", values)
                self.valid(manifests)
                (container,) = pod_of(of_kind(manifests, "StatefulSet"))["containers"]
                self.assertLessEqual(
                    set(re.findall(r"--[a-z-]+", " ".join(container["command"]))), flags_in(help_of(os.environ["SYZYGYD"]))
                )
                kinds = {manifest["kind"] for manifest in manifests}
                self.assertEqual("PodDisruptionBudget" in kinds, "replicas=3" in values)
                self.assertEqual("NetworkPolicy" in kinds, name != "insecure")

    def test_the_monitor_finds_the_service(self) -> None:
        manifests = charts.render("syzygyd", "syzygyd", DAEMONS["everything"])
        monitor = of_kind(manifests, "ServiceMonitor")["spec"]
        wanted = monitor["selector"]["matchLabels"].items()
        (service,) = [m for m in manifests if m["kind"] == "Service" and wanted <= m["metadata"]["labels"].items()]
        (endpoint,) = monitor["endpoints"]
        self.assertIn(endpoint["port"], [port["name"] for port in service["spec"]["ports"]])
        self.assertEqual(endpoint["tlsConfig"]["serverName"], service["metadata"]["name"] + ".default.svc")
        self.assertEqual(endpoint["relabelings"], [{"targetLabel": "job", "replacement": "syzygy"}], "as the alerts name it")

    def test_what_cannot_work_is_refused_with_the_way_out(self) -> None:
        for values, words in {
            "replicas=2": "store.kind=shared",
            "store.kind=shared": "store.address",
            "store.address=redis://x": "store.kind=shared",
            "tls.secret=": "insecure=true",
            "replica=2": "replica",
            "extraArgs={linger}": "extraArgs",
        }.items():
            with self.subTest(values), self.assertRaisesRegex(ValueError, re.escape(words)):
                charts.text("syzygyd", "syzygyd", values)
        for values, words in {
            "syzygy.party=": "syzygy.party is missing",
            "syzygy.database.secret=": "syzygy.database.secret",
            "syzygy.migrations.image=": "syzygy.migrations.image",
        }.items():
            with self.subTest(values), self.assertRaisesRegex(ValueError, re.escape(words)):
                charts.text("orders", "example", values)

    def test_kubernetes_accepts_the_application(self) -> None:
        for values in (
            "",
            "syzygy.expect={eu-west,us-east}",
            "syzygy.reader.secret=reader",
            "syzygy.daemon.secret=",
            "syzygy.sidecar.enabled=false,syzygy.wait.enabled=false",
        ):
            manifests = charts.render("orders", "example", values)
            self.valid(manifests)
            for manifest in manifests:
                for container in [*(pod_of(manifest).get("initContainers") or []), *pod_of(manifest)["containers"]]:
                    command = container.get("command", [""])
                    if command[0] == "syzygy":
                        self.assertLessEqual(
                            {word.split("=")[0] for word in command[2:]}, flags_in(help_of(os.environ["SYZYGY"], command[1]))
                        )

    def test_another_release_is_another_job(self) -> None:
        def names(image: str) -> List[str]:
            manifests = charts.render("orders", "example", f"image={image}")
            return [manifest["metadata"]["name"] for manifest in manifests if "Job" in manifest["kind"]]

        first, again, other = names("orders:1"), names("orders:1"), names("orders:2")
        self.assertEqual(first, again)
        self.assertFalse(set(first) & set(other))
        for name in first:
            self.assertLessEqual(len(name), 52, "of a CronJob")

    def test_the_manifests_without_helm_are_the_same(self) -> None:
        with open(os.path.join(ROOT, "deploy", "kubernetes", "application.yaml")) as file:
            written = file.read()

        def parsed(text: str) -> List[Manifest]:
            """Helm versions differ in white space, and the hash in a Job's name changes with every release."""
            text = re.sub(r"(orders-(?:migrate|after))-[0-9a-f]{10}", r"\1", text)
            return [document for document in yaml.safe_load_all(text) if document]

        self.maxDiff = None
        self.assertEqual(
            parsed(written), parsed(charts.text("orders", "example")), "replace the manifests in that file with the output of helm template"
        )


class Pod:
    """Runs the containers of a pod as processes here: their commands, with what is mounted in a directory of its own."""

    def __init__(self, region: "Region", spec: Manifest, files: str) -> None:
        self.region, self.spec = region, spec
        self.path = os.path.join(region.path, f"pod-{len(region.pods)}")
        self.mounts = {"/app/migrations": files}  # in the image
        for volume in spec.get("volumes", []):
            os.makedirs(os.path.join(self.path, volume["name"]))
        self.said: Dict[str, Process] = {}
        self.sidecars: List[Process] = []
        self.application: Optional[Process] = None
        region.pods.append(self)

    def start(self, container: Manifest) -> Process:
        command = container.get("command", ["sleep", "1000000"])  # what the image runs by itself
        mounts = {
            **self.mounts,
            **{mount["mountPath"]: os.path.join(self.path, mount["name"]) for mount in container.get("volumeMounts", [])},
        }

        def here(word: str) -> str:
            for inside, outside in mounts.items():
                word = word.replace(inside, outside)
            return word

        env = {"PATH": os.environ["PATH"]}
        for variable in container.get("env", []):
            secret = variable.get("valueFrom", {}).get("secretKeyRef")
            env[variable["name"]] = self.region.secrets[secret["name"]][secret["key"]] if secret else variable["value"]
        program = os.environ["SYZYGY"] if command[0] == "syzygy" else command[0]
        process = Process([program, *map(here, command[1:])], os.path.join(self.path, container["name"] + ".log"), env=env)
        self.said[container["name"]] = process
        return process

    def probe(self, container: Manifest) -> bool:
        mounts = {mount["mountPath"]: os.path.join(self.path, mount["name"]) for mount in container["volumeMounts"]}
        command = container["startupProbe"]["exec"]["command"]
        for inside, outside in mounts.items():
            command = [word.replace(inside, outside) for word in command]
        return subprocess.run(command).returncode == 0

    def init(self) -> None:
        """As the kubelet does: one after another; of a sidecar until its probe succeeds."""
        for container in self.spec.get("initContainers", []):
            process = self.start(container)
            if container.get("restartPolicy") == "Always":
                self.sidecars.append(process)
                wait_until(f"{container['name']} is ready: {process.output()}", lambda c=container: self.probe(c))
            else:
                assert process.wait(BOUND) == 0, process.output()

    def up(self) -> "Pod":
        self.init()
        (container,) = self.spec["containers"]
        self.application = self.start(container)
        return self

    def down(self) -> None:
        """The application first, then its sidecars, each by SIGTERM."""
        if self.application is not None:
            self.application.stop(signal.SIGTERM)
        for sidecar in self.sidecars:
            sidecar.stop(signal.SIGTERM)


class Region:
    """One cluster: what helm would have applied there, and what runs."""

    def __init__(self, scratch: str, party: str, daemon: str, database: str) -> None:
        self.path = os.path.join(scratch, party)
        self.party, self.daemon = party, daemon
        self.secrets = {"orders-database": {"url": database}}
        self.pods: List[Pod] = []
        self.running: Optional[Pod] = None
        self.manifests: List[Manifest] = []
        self.files = ""

    def upgrade(self, version: str, files: str) -> None:
        """`helm upgrade`: the new pod and the Job begin together, and nobody orders them; then the old pod goes."""
        values = f"image=orders:{version},syzygy.party={self.party},syzygy.daemon.address={self.daemon},syzygy.daemon.secret=,syzygy.postDeploy.hold=2s"
        self.manifests, self.files = charts.render("orders", "example", values), files
        before = self.running
        job = self.job("Job")
        self.running = Pod(self, pod_of(of_kind(self.manifests, "Deployment")), files).up()
        assert job.wait(BOUND) == 0, job.output()
        if before is not None:
            before.down()

    def job(self, kind: str) -> Process:
        """Of the Job, or of the CronJob when its time has come."""
        pod = Pod(self, pod_of(of_kind(self.manifests, kind)), self.files)
        pod.init()
        return pod.start(pod.spec["containers"][0])

    def close(self) -> None:
        for pod in self.pods:
            for process in pod.said.values():
                process.stop(signal.SIGKILL)


class PlayedTest(unittest.TestCase):
    """Three regions, one after another, with a rollback in the middle."""

    def setUp(self) -> None:
        self.scratch = ScratchDirectory("regions")
        self.addCleanup(self.scratch.close)
        self.daemon = Daemon("--kill-after", "500ms", "--lock-delay", "1s")
        self.addCleanup(self.daemon.close)
        self.database = f"sqlite://{self.scratch.path}/orders.db"
        self.regions = [Region(self.scratch.path, party, self.daemon.grpc, self.database) for party in REGIONS]
        for region in self.regions:
            self.addCleanup(region.close)

    def files(self, version: str, **files: str) -> str:
        path = os.path.join(self.scratch.path, "images", version)
        os.makedirs(path)
        for name, text in files.items():
            with open(os.path.join(path, f"{name[1:]}.sql"), "w") as file:
                file.write(text)
        return path

    def columns(self) -> str:
        import sqlite3

        with sqlite3.connect(f"{self.scratch.path}/orders.db") as connection:
            return " ".join(name for _, name, *_ in connection.execute("PRAGMA table_info(users)"))

    def test_one_region_after_another(self) -> None:
        eu, us, ap = self.regions
        first = {"m0001_users": "CREATE TABLE users (id int, email text);"}
        v1 = self.files("v1", **first)
        v2 = self.files(
            "v2", **first, m0002_phone="ALTER TABLE users ADD COLUMN phone text;", m0003_email="ALTER TABLE users DROP COLUMN email;"
        )
        for region in self.regions:
            region.upgrade("v1", v1)
        self.assertEqual(self.columns(), "id email")

        eu.upgrade("v2", v2)
        self.assertEqual(self.columns(), "id email phone")
        after = eu.job("CronJob")
        self.assertEqual(after.wait(BOUND), 0, after.output())
        self.assertIn("voted, 1 of 3: eu-west is through", after.output())

        us.upgrade("v2", v2)
        self.assertEqual(us.job("CronJob").wait(BOUND), 0)
        us.upgrade("v1", v1)  # the way back needs no migration
        assert us.running is not None
        self.assertIn("newer than this image: it has 0002", us.running.said["syzygy-wait"].output())

        ap.upgrade("v2", v2)
        last = ap.job("CronJob")
        wait_until(
            "the last one waits for the gate",
            lambda: "v1 in us-east" in syzygy("presence", "--target", "orders-prod", "--daemon", self.daemon.grpc).out,
        )
        wait_until(f"it says so: {last.output()}", lambda: "gate" in last.output())
        self.assertTrue(last.running())
        self.assertEqual(self.columns(), "id email phone")

        us.upgrade("v2", v2)
        self.assertEqual(last.wait(BOUND), 0, last.output())
        self.assertEqual(self.columns(), "id phone")
        waited = syzygy(
            "wait", "--target", "orders-prod", "--daemon", self.daemon.grpc, "--dir", v2, "--post-deploy", "--dialect", "sqlite"
        )
        self.assertEqual(waited.code, 0, waited.err)


if __name__ == "__main__":
    unittest.main()
