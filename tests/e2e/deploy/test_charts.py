"""deploy/helm: what the real helm makes of the charts, held against the Kubernetes versions that they are for, and played.

Run by ctest (e2e_deploy_charts) through in_venv.py. $SYZYGYD and $SYZYGY name the binaries.
"""

import base64
import os
import re
import signal
import socket
import sqlite3
import unittest
from contextlib import closing
from pathlib import Path
from typing import Dict, List, Optional

import kubernetes_validate
import yaml

from tests.e2e.support.charts import ROOT, Charts, Manifest, of_kind, pod_of
from tests.e2e.support.cli import flags_in, help_of
from tests.e2e.support.daemon import Daemon
from tests.e2e.support.pod import Pod
from tests.e2e.support.postgres import Postgres
from tests.e2e.support.processes import BOUND, Process, ScratchDirectory, wait_until
from tests.e2e.support.site import nobody, syzygy

OLDEST = "1.29.0"  # the first with sidecars
REGIONS = ("eu-west", "us-east", "ap-south")
DIGEST = "sha256:" + "ab" * 32

SHARED = "store.kind=shared,store.address=postgresql://db/syzygy,replicas=3"
ONLY_BACKFILL = "syzygy.backfill.enabled=true,syzygy.preDeploy.enabled=false,syzygy.postDeploy.enabled=false"
DAEMONS = {
    "embedded": "",
    "shared": SHARED,
    "secret address": "store.kind=shared,store.addressFrom.name=store,store.files=store-files",
    "everything": SHARED
    + ",serviceMonitor.enabled=true,service.type=LoadBalancer,service.loadBalancerSourceRanges={10.0.0.0/8},priorityClassName=high"
    ",networkPolicy.metricsFrom[0].namespaceSelector.matchLabels.name=monitoring,extraArgs={--linger=30m},store.storageClass=fast",
    "configured": "config.text=linger = '30m',serviceAccount.create=true,extraVolumes[0].name=ca,extraVolumes[0].secret.secretName=ca"
    ",extraVolumeMounts[0].name=ca,extraVolumeMounts[0].mountPath=/ca,extraInitContainers[0].name=proxy,annotations.a=b",
    "reused values of 0.1.0": "config=null,serviceAccount=null,image.digest=null,expireAfter=null",
    "insecure": "insecure=true,networkPolicy.enabled=false",
}


charts: Charts


def setUpModule() -> None:
    global charts
    charts = Charts()
    unittest.addModuleCleanup(charts.scratch.close)


def command_of(manifests: List[Manifest], kind: str) -> List[str]:
    """The syzygy command of a Job or CronJob, without the script that starts it."""
    command: List[str] = pod_of(of_kind(manifests, kind))["containers"][0]["command"]
    return command[command.index("syzygy") :]


def backfill_of(manifests: List[Manifest]) -> Manifest:
    (found,) = [manifest for manifest in manifests if "-backfill-" in manifest["metadata"]["name"]]
    return found


def release_of(manifests: List[Manifest]) -> str:
    env = pod_of(of_kind(manifests, "Job"))["containers"][0]["env"]
    return next(str(variable["value"]) for variable in env if variable["name"] == "SYZYGY_RELEASE")


def loopback_hosts() -> List[str]:
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return ["127.0.0.1"]
    return ["127.0.0.1", "::1"]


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
            self.assertIn("0 chart(s) failed", charts.helm("lint", "--strict", chart))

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
            "expireAfter=soon": "expireAfter",
            "extraArgs={linger}": "extraArgs",
            "config.text=a,config.secret=b": "Use one of them",
        }.items():
            with self.subTest(values), self.assertRaisesRegex(ValueError, re.escape(words)):
                charts.text("syzygyd", "syzygyd", values)
        for values, words in {
            "syzygy.region=": "syzygy.region is missing",
            "syzygy.party=us-east": "set syzygy.region to us-east",
            "syzygy.party=us-east,syzygy.region=": "set syzygy.region to us-east",
            "syzygy.database.secret=": "syzygy.database.secret",
            "syzygy.migrations.image=": "syzygy.migrations.image",
            "syzygy.postDeploy.hold=2 hours": "hold",
            "syzygy.jobs.toleration=a": "toleration",
            "syzygy.backfill.enabled=true,syzygy.backfill.runFor=0": "syzygy.backfill.runFor",
            "syzygy.backfill.duration=1h": "duration",
            "syzygy.regions={us-east,ap-south}": "eu-west is not one of syzygy.regions",
            f"{ONLY_BACKFILL},syzygy.database.secret=": "syzygy.database.secret",
        }.items():
            with self.subTest(values), self.assertRaisesRegex(ValueError, re.escape(words)):
                charts.text("orders", "example", values)

    def test_kubernetes_accepts_the_application(self) -> None:
        for values in (
            "",
            "syzygy.expect={eu-west,us-east}",
            "syzygy.region=us-east,syzygy.regions={eu-west,us-east}",
            "syzygy.reader.secret=",
            "syzygy.daemon.secret=",
            "syzygy.sidecar.enabled=false,syzygy.wait.enabled=false",
            "syzygy.migrations.copyConfig=false,syzygy.postDeploy.rollout.enabled=false,syzygy.sidecar.stateVolume=state",
            "syzygy.enabled=true,syzygy.resources=null,syzygy.preDeploy.args=null",
        ):
            manifests = charts.render("orders", "example", values)
            self.valid(manifests)
            commands = [container["command"] for container in pod_of(of_kind(manifests, "Deployment")).get("initContainers") or []]
            for command in (*commands, command_of(manifests, "Job"), command_of(manifests, "CronJob")):
                if command[0] == "syzygy":
                    self.assertLessEqual(flags_in(" ".join(command)), flags_in(help_of(os.environ["SYZYGY"], command[1])))

    def test_the_setting_names_the_examples_region(self) -> None:
        env = pod_of(of_kind(charts.render("orders", "example", "syzygy.party=,syzygy.region=us-east"), "Job"))["containers"][0]["env"]
        self.assertIn({"name": "SYZYGY_PARTY", "value": "us-east"}, env)

    def test_a_release_has_its_own_job_and_shares_the_cron_job(self) -> None:
        def names(settings: str) -> List[str]:
            manifests = charts.render("o" * 53, "example", settings)
            return [of_kind(manifests, kind)["metadata"]["name"] for kind in ("Job", "CronJob")]

        first, other = names("image=orders:1"), names("image=orders:2")
        self.assertEqual(first, names("image=orders:1"))
        self.assertNotEqual(first[0], other[0])
        self.assertEqual(first[1], other[1])
        self.assertNotEqual(first[1], names("image=orders:1,syzygy.target=billing")[1])
        for name in first:
            self.assertLessEqual(len(name), 52, "of a CronJob")

    def test_the_platform_can_assign_the_user(self) -> None:
        for chart, settings in {
            "syzygyd": "platformAssignsUser={}",
            "example": "syzygy.backfill.enabled=true,syzygy.platformAssignsUser={}",
        }.items():
            with self.subTest(chart):
                fixed, assigned = (charts.text("orders", chart, settings.format(value)) for value in ("null", "true"))
                self.assertIn("runAsUser: 7410", fixed, "as with the reused values of an earlier version")
                self.assertNotRegex(assigned, "runAsUser|runAsGroup|fsGroup")
                self.assertEqual(assigned.count("runAsNonRoot: true"), fixed.count("runAsNonRoot: true"))
                self.valid(charts.render("orders", chart, settings.format("true")))

    def test_native_sidecars_are_refused_on_an_old_kubernetes(self) -> None:
        def render(version: str, settings: str) -> str:
            return charts.helm("template", "orders", "example", "--kube-version", version, "--set", settings)

        for setting, values in {
            "syzygy.sidecar.enabled": "syzygy.sidecar.enabled=true",
            "syzygy.jobs.extraContainers": "syzygy.sidecar.enabled=false,syzygy.jobs.extraContainers[0].name=proxy",
        }.items():
            with self.subTest(setting):
                self.assertRaisesRegex(ValueError, f"{setting} needs .* 1.29 or later; on v1.28.9", render, "1.28.9", values)
                self.assertIn("restartPolicy: Always", render("v1.29.0-eks-5e0fdde", values))
        self.assertNotIn("restartPolicy: Always", render("1.28.9", "syzygy.sidecar.enabled=false"))

    def test_only_the_applications_pods_get_the_reporters_secret(self) -> None:
        for settings, expected in {
            "syzygy.daemon.reporterSecret=pods": [["pods"], ["syzygy-client"], ["syzygy-client"]],
            "syzygy.daemon.reporterSecret=null": [["syzygy-client"]] * 3,
            "syzygy.daemon.reporterSecret=pods,syzygy.daemon.secret=": [[]] * 3,
        }.items():
            manifests = charts.render("orders", "example", settings)
            volumes = [pod_of(of_kind(manifests, kind))["volumes"] for kind in ("Deployment", "Job", "CronJob")]
            self.assertEqual([[one["secret"]["secretName"] for one in pod if "secret" in one] for pod in volumes], expected, settings)

    def test_the_applications_pods_never_get_the_migrating_roles_secret(self) -> None:
        for settings, has_reader in {"": True, "syzygy.reader.secret=": False}.items():
            deployment = yaml.dump(of_kind(charts.render("orders", "example", settings), "Deployment"))
            self.assertNotIn("orders-database", deployment)
            self.assertEqual("orders-reader" in deployment, has_reader)

    def test_only_the_jobs_get_the_urls_of_shards(self) -> None:
        manifests = charts.render("orders", "example", "syzygy.shardsSecret=orders-shards")
        self.valid(manifests)
        for manifest in manifests:
            self.assertEqual("orders-shards" in str(manifest), manifest["kind"] in ("Job", "CronJob"), manifest["metadata"]["name"])

    def test_the_role_covers_rollouts_only_where_they_exist(self) -> None:
        for argo, kind, covered in (
            ("auto", "Application", False),
            ("auto", "Rollout", True),
            ("null", "Rollout", True),
            ("true", "Application", True),
            ("false", "Rollout", False),
        ):
            flags = (f"--api-versions=argoproj.io/v1alpha1/{kind}", f"--set=syzygy.postDeploy.rollout.argo={argo}")
            self.assertEqual("resources: [rollouts]" in charts.helm("template", "orders", "example", *flags), covered, flags)

    def test_autoscalers_do_not_evict_a_migration(self) -> None:
        def annotations(**jobs: Manifest) -> List[Optional[Manifest]]:
            """Of the pods that run the pre-deploy stage, the post-deploy stage and the backfills."""
            manifests = charts.render("orders", "example", "syzygy.backfill.enabled=true", {"syzygy": {"jobs": jobs}})
            specs = [one["spec"].get("jobTemplate", one)["spec"] for one in manifests if one["kind"].endswith("Job")]
            return [spec["template"]["metadata"].get("annotations") for spec in specs]

        kept = {"cluster-autoscaler.kubernetes.io/safe-to-evict": "false", "karpenter.sh/do-not-disrupt": "true"}
        self.assertEqual(annotations(), [kept, kept, None])
        own = {"cluster-autoscaler.kubernetes.io/safe-to-evict": "true"}
        self.assertEqual(annotations(podAnnotations=own), [kept | own, kept | own, own])

    def test_the_daemons_flags_follow_the_values(self) -> None:
        for settings, expected in {
            "": {"--http=:7410", "--grpc=:7411"},
            "extraArgs={--http=0.0.0.0:7410}": {"--http=0.0.0.0:7410", "--grpc=:7411"},
            "expireAfter=30m,extraArgs={--expire-after=1h}": {"--http=:7410", "--grpc=:7411", "--expire-after=1h"},
            "expireAfter=30m": {"--http=:7410", "--grpc=:7411", "--expire-after=30m"},
        }.items():
            (container,) = pod_of(of_kind(charts.render("syzygyd", "syzygyd", settings), "StatefulSet"))["containers"]
            self.assertCountEqual([word for word in container["command"] if re.match("--(http|grpc|expire)", word)], expected)

    def test_the_daemon_listens_on_ipv4_and_ipv6(self) -> None:
        manifests = charts.render("syzygyd", "syzygyd", "insecure=true,expireAfter=30m")
        spec = {**pod_of(of_kind(manifests, "StatefulSet")), "volumes": [{"name": "state"}]}  # the controller adds the claim
        with closing(Pod(spec, {}, {}, replace={":7410": ":0", ":7411": ":0"})) as pod:
            daemon = pod.start()
            wait_until("the daemon serves or exits", lambda: "serving" in daemon.output() or not daemon.running())
            ports = re.search(r"http=:([1-9]\d*) grpc=:(\d+)", daemon.output())
            assert ports, daemon.output()
            for host in loopback_hosts():
                for port in ports.groups():
                    socket.create_connection((host, int(port)), BOUND).close()

    def test_the_rollout_check_has_one_writable_tmp(self) -> None:
        own = {"extraVolumes": [{"name": "own", "emptyDir": {}}], "extraVolumeMounts": [{"name": "own", "mountPath": "/tmp"}]}
        for name, values in {"syzygy-tmp": {}, "own": own}.items():
            pod = pod_of(of_kind(charts.render("orders", "example", values={"syzygy": values}), "CronJob"))
            mounts = [mount for mount in pod["containers"][0]["volumeMounts"] if mount["mountPath"] == "/tmp"]
            self.assertEqual(mounts, [{"name": name, "mountPath": "/tmp"}])
            self.assertIn({"name": name, "emptyDir": {}}, pod["volumes"])

    def test_unused_for_extends_the_timeout(self) -> None:
        command = command_of(charts.render("orders", "example", "syzygy.postDeploy.unusedFor=10m"), "CronJob")
        self.assertLessEqual({"--unused-for=10m", "--timeout=660s"}, set(command))

    def test_the_users_arguments_replace_the_charts_flags(self) -> None:
        def render(stage: str, *args: object, **values: object) -> Manifest:
            enabled = {name: {"enabled": False} for name in ("preDeploy", "postDeploy", "backfill")}
            syzygy = {**enabled, stage: {"enabled": True, "args": list(args)}, **values}
            (job,) = [one for one in charts.render("orders", "example", values={"syzygy": syzygy}) if one["kind"].endswith("Job")]
            return job

        def words(job: Manifest) -> str:
            return " ".join(command_of([job], job["kind"])[2:]).replace("--dir=/syzygy/image/app/migrations ", "")

        self.assertEqual(words(render("preDeploy", "--quorum", 3, "--dir=sql")), "--pre-deploy --quorum 3 --dir=sql")
        self.assertEqual(words(render("preDeploy", "--expect=a,b")), "--pre-deploy --expect=a,b")
        self.assertEqual(
            words(render("postDeploy", "--quorum=2", "--vote-for=1h", "--unattended=false", "--hold=0", expect=REGIONS[0])),
            "--post-deploy --vote --timeout=60s --quorum=2 --vote-for=1h --unattended=false --hold=0",
        )
        self.assertEqual(
            words(render("postDeploy", "--regions=a,b", "--unused-for=10m")),
            "--post-deploy --vote --unattended --hold=2h --timeout=660s --regions=a,b --unused-for=10m",
        )
        for stage, flag in {"postDeploy": "--timeout", "backfill": "--for"}.items():
            job = render(stage, flag, "5h")
            self.assertEqual(words(job).count(flag), 1)
            self.assertGreater(job["spec"]["jobTemplate"]["spec"]["activeDeadlineSeconds"], 5 * 3600)

    def test_a_daemon_without_its_store_stays_reachable_unless_another_can_answer(self) -> None:
        for settings, expected in {f"{SHARED},replicas=1": [True, True], SHARED: [None, True]}.items():
            services = [one["spec"] for one in charts.render("syzygyd", "syzygyd", settings) if one["kind"] == "Service"]
            self.assertEqual([service.get("publishNotReadyAddresses") for service in services], expected)

    def test_the_backfill_cron_job_is_optional(self) -> None:
        default = charts.render("o" * 53, "example")
        self.assertEqual(charts.render("o" * 53, "example", "syzygy.backfill=null"), default, "as with the reused values of 0.1.0")
        settings = "syzygy.backfill.enabled=true,syzygy.backfill.runFor=1h30m,syzygy.backfill.args={--max-lag=10s}"
        manifests = charts.render("o" * 53, "example", settings)
        cron_job = backfill_of(manifests)
        self.assertEqual([manifest for manifest in manifests if manifest != cron_job], default)
        self.valid([cron_job])
        command = command_of([cron_job], "CronJob")
        self.assertEqual(command[:3] + command[-2:], ["syzygy", "backfill", "run", "--for=5400s", "--max-lag=10s"])
        self.assertLessEqual(flags_in(" ".join(command)), flags_in(help_of(os.environ["SYZYGY"], "backfill", "run")))
        self.assertGreater(cron_job["spec"]["jobTemplate"]["spec"]["activeDeadlineSeconds"], 5400)
        name = cron_job["metadata"]["name"]
        self.assertLessEqual(len(name), 52)
        self.assertEqual(backfill_of(charts.render("o" * 53, "example", f"{settings},image=orders:2"))["metadata"]["name"], name)

    def test_a_moving_tag_is_refused_unless_the_release_is_named(self) -> None:
        for image in ("orders", "orders:latest", "registry.example.com:5000/orders"):
            with self.subTest(image):
                with self.assertRaisesRegex(ValueError, "set syzygy.release"):
                    charts.text("orders", "example", f"image={image}")
                self.assertEqual(release_of(charts.render("orders", "example", f"image={image},syzygy.release=v7")), "v7")
        for image, release in {"registry.example.com:5000/orders:7": "7", f"orders:latest@{DIGEST}": "ab" * 32}.items():
            self.assertEqual(release_of(charts.render("orders", "example", f"image={image}")), release)

    def test_numbers_are_rendered_as_written(self) -> None:
        manifests = charts.render("orders", "example", "syzygy.release=1042,syzygy.postDeploy.hold=0")
        self.assertEqual(release_of(manifests), "1042")
        self.assertIn("--hold=0", command_of(manifests, "CronJob"))
        manifests = charts.render("orders", "example", values={"syzygy": {"release": 20250102030405, "postDeploy": {"timeout": "1d2h"}}})
        self.assertEqual(release_of(manifests), "20250102030405")
        self.assertIn("--timeout=60s", command_of(manifests, "CronJob"))
        self.assertIn({"name": "WAIT_SECONDS", "value": "93600"}, pod_of(of_kind(manifests, "CronJob"))["containers"][0]["env"])

    def test_the_jobs_take_the_usual_pod_settings(self) -> None:
        scheduling = {"tolerations": [{"operator": "Exists"}], "nodeSelector": {"pool": "jobs"}, "priorityClassName": "high"}
        variable, mount = {"name": "PGSSLROOTCERT", "value": "/ca/rds.pem"}, {"name": "ca", "mountPath": "/ca"}
        volume, proxy = {"name": "ca", "configMap": {"name": "rds"}}, {"name": "proxy", "image": "proxy:1"}
        jobs = {"serviceAccountName": "migrator", "extraContainers": [proxy], "podLabels": {"a": "1"}, "podAnnotations": {"b": "2"}}
        values = {
            "image": {"digest": DIGEST},
            "imagePullSecrets": [{"name": "registry"}],
            "extraEnv": [variable],
            "extraVolumes": [volume],
            "extraVolumeMounts": [mount],
            "jobs": {**jobs, **scheduling},
        }
        manifests = charts.render("orders", "example", values={"syzygy": values})
        self.valid(manifests)
        self.assertNotIn("ServiceAccount", [manifest["kind"] for manifest in manifests])
        self.assertEqual(of_kind(manifests, "RoleBinding")["subjects"], [{"kind": "ServiceAccount", "name": "migrator"}])
        metadata = of_kind(manifests, "Job")["spec"]["template"]["metadata"]
        self.assertEqual((metadata["labels"]["a"], metadata["annotations"]["b"]), ("1", "2"))
        for kind in ("Job", "CronJob"):
            pod = pod_of(of_kind(manifests, kind))
            self.assertEqual({key: pod[key] for key in scheduling}, scheduling)
            self.assertEqual((pod["serviceAccountName"], pod["imagePullSecrets"]), ("migrator", [{"name": "registry"}]))
            self.assertIn({**proxy, "restartPolicy": "Always"}, pod["initContainers"])
        for kind, name in {"Job": "syzygy-migrate", "CronJob": "syzygy-migrate", "Deployment": "syzygy-wait"}.items():
            pod = pod_of(of_kind(manifests, kind))
            (container,) = [one for one in pod["initContainers"] + pod["containers"] if one["name"] == name]
            self.assertTrue(container["image"].endswith(f"@{DIGEST}"))
            self.assertIn(variable, container["env"])
            self.assertIn(mount, container["volumeMounts"])
            self.assertIn(volume, pod["volumes"])

    def test_the_network_policy_admits_the_clients_that_the_service_is_for(self) -> None:
        for settings, peers in {
            "": [{"namespaceSelector": {}}],
            "service.type=LoadBalancer,service.loadBalancerSourceRanges={10.0.0.0/8}": None,
            "insecure=true,service.type=LoadBalancer": [{"podSelector": {}}],
            "networkPolicy.from[0].ipBlock.cidr=10.0.0.0/8": [{"ipBlock": {"cidr": "10.0.0.0/8"}}],
        }.items():
            (rule,) = of_kind(charts.render("syzygyd", "syzygyd", settings), "NetworkPolicy")["spec"]["ingress"]
            self.assertEqual(rule.get("from"), peers, settings)

    def test_the_services_name_their_protocols(self) -> None:
        for settings, protocols in {"": ["https", "tls"], "insecure=true": ["http", "grpc"]}.items():
            services = [one["spec"] for one in charts.render("syzygyd", "syzygyd", settings) if one["kind"] == "Service"]
            self.assertEqual([[port["appProtocol"] for port in service["ports"]] for service in services], [protocols] * 2)

    def test_the_daemon_reads_its_configuration_file(self) -> None:
        manifests = charts.render("syzygyd", "syzygyd", values={"insecure": True, "config": {"text": "no-such-key = 1"}})
        secret = of_kind(manifests, "Secret")
        secrets = {secret["metadata"]["name"]: {key: base64.b64decode(value).decode() for key, value in secret["data"].items()}}
        loopback = {":7410": nobody(), ":7411": nobody()}
        with closing(Pod(pod_of(of_kind(manifests, "StatefulSet")), {}, secrets, replace=loopback)) as pod:
            daemon = pod.start()
            self.assertEqual(daemon.wait(BOUND), 2)
            self.assertIn("no-such-key", daemon.output())

    def test_the_manifests_without_helm_are_the_same(self) -> None:
        file = Path(ROOT, "deploy", "kubernetes", "application.yaml")
        rendered = re.sub(r"(?m)^(  namespace: .*|# Source: .*|)\n", "", charts.text("orders", "example"))
        if os.environ.get("SYZYGY_REWRITE"):
            file.write_text(file.read_text().partition("---\n")[0] + rendered)

        def parsed(text: str) -> List[Manifest]:
            """Helm versions differ in white space, and the hash in a Job's name changes with every release."""
            text = re.sub(r"(orders-migrate)-[0-9a-f]{10}", r"\1", text)
            return [document for document in yaml.safe_load_all(text) if document]

        self.maxDiff = None
        self.assertEqual(parsed(file.read_text()), parsed(rendered), "run this test with SYZYGY_REWRITE=1")


class Region:
    """One cluster: what helm would have applied there, and what runs. tests/e2e/kubernetes covers the rollout check."""

    def __init__(self, party: str, daemon: str, database: str) -> None:
        self.party, self.daemon = party, daemon
        self.secrets = {"orders-database": {"url": database}, "orders-reader": {"url": database}}
        self.pods: List[Pod] = []
        self.running: Optional[Pod] = None
        self.manifests: List[Manifest] = []
        self.files: Dict[str, str] = {}

    def render(self, version: str, files: Dict[str, str], settings: str = "") -> None:
        values = {
            "region": self.party,
            "daemon": {"address": self.daemon, "secret": ""},
            "postDeploy": {"hold": "2s", "rollout": {"enabled": False}},
        }
        self.manifests = charts.render("orders", "example", settings, {"image": f"orders:{version}", "syzygy": values})
        self.files = files

    def upgrade(self, version: str, files: Dict[str, str], settings: str = "") -> None:
        """`helm upgrade`: the new pod and the Job begin together, and nobody orders them; then the old pod goes."""
        self.render(version, files, settings)
        before = self.running
        job = self.job("Job")
        self.running = self.pod("Deployment")
        self.running.start()
        assert job.wait(BOUND) == 0, job.output()
        if before is not None:
            before.stop()

    def pod(self, kind: str) -> Pod:
        self.pods.append(Pod(pod_of(of_kind(self.manifests, kind)), self.files, self.secrets))
        return self.pods[-1]

    def job(self, kind: str) -> Process:
        """Of the Job, or of the CronJob when its time has come."""
        return self.pod(kind).start()

    def close(self) -> None:
        for pod in self.pods:
            pod.close()


USERS = {"migrations/0001_users.sql": "CREATE TABLE users (id int, email text);"}
PHONE = {**USERS, "migrations/0002_phone.sql": "ALTER TABLE users ADD COLUMN phone text;"}
NO_EMAIL = {**PHONE, "migrations/0003_email.sql": "ALTER TABLE users DROP COLUMN email;"}


class PlayedTest(unittest.TestCase):
    """Runs the rendered containers against a real daemon and database."""

    def setUp(self) -> None:
        self.scratch = ScratchDirectory("regions")
        self.addCleanup(self.scratch.close)
        self.daemon = Daemon("--kill-after", "500ms", "--lock-delay", "1s")
        self.addCleanup(self.daemon.close)
        self.database = f"sqlite://{self.scratch.path}/orders.db"
        self.regions = [Region(party, self.daemon.grpc, self.database) for party in REGIONS]
        for region in self.regions:
            self.addCleanup(region.close)

    def columns(self) -> str:
        with sqlite3.connect(f"{self.scratch.path}/orders.db") as connection:
            return " ".join(name for _, name, *_ in connection.execute("PRAGMA table_info(users)"))

    def test_one_region_after_another(self) -> None:
        eu, us, ap = self.regions
        v1, v2 = USERS, NO_EMAIL
        for region in self.regions:
            region.upgrade("v1", v1)
        self.assertEqual(self.columns(), "id email")

        eu.upgrade("v2", v2)
        self.assertEqual(self.columns(), "id email phone")
        after = eu.job("CronJob")
        self.assertEqual(after.wait(BOUND), 0, after.output())
        self.assertIn("voted, 1 of 3: eu-west has voted", after.output())

        us.upgrade("v2", v2)
        self.assertEqual(us.job("CronJob").wait(BOUND), 0)
        us.upgrade("v1", v1)  # the way back needs no migration
        assert us.running is not None
        self.assertIn("newer than this image: it has 0002", us.running.processes["syzygy-wait"].output())

        ap.upgrade("v2", v2)
        last = ap.job("CronJob")
        self.assertEqual(last.wait(BOUND), 0, last.output())
        self.assertIn("us-east is missing", last.output())  # the rollback's Job has ended its vote
        self.assertEqual(self.columns(), "id email phone")

        us.upgrade("v2", v2)
        last = us.job("CronJob")
        self.assertEqual(last.wait(BOUND), 0, last.output())
        self.assertEqual(self.columns(), "id phone")

    def test_a_rollback_past_a_drop_does_not_start(self) -> None:
        eu = self.regions[0]
        alone = "syzygy.regions=1,syzygy.postDeploy.hold=0"
        eu.upgrade("v1", USERS, alone)
        eu.upgrade("v2", NO_EMAIL, alone)
        self.assertEqual(eu.job("CronJob").wait(BOUND), 0)
        self.assertEqual(self.columns(), "id phone")
        for settings in ("syzygy.regions=1", "syzygy.reader.secret=", "syzygy.sidecar.enabled=false"):
            with self.subTest(settings):
                eu.render("v1", USERS, settings)
                pod = eu.pod("Deployment")
                self.assertRaisesRegex(AssertionError, "it lacks post-deploy migration 0003", pod.start)
                self.assertEqual(pod.processes["syzygy-check"].wait(), 65)
                with closing(Pod(pod.spec, USERS, eu.secrets, {"SYZYGY_ALLOW_INCOMPATIBLE": "true"})) as allowed:
                    self.assertTrue(allowed.start().running())
                    self.assertNotIn("may start", "".join(process.output() for process in allowed.processes.values()))

    def test_a_pod_without_a_sidecar_reports_nothing(self) -> None:
        """Otherwise the release gate would assume that the first release has stopped."""
        eu = self.regions[0]
        settings = "syzygy.regions=1,syzygy.postDeploy.hold=0,syzygy.postDeploy.timeout=1s,syzygy.sidecar.enabled=false"
        eu.upgrade("v1", USERS, settings)
        eu.upgrade("v2", NO_EMAIL, settings)
        after = eu.job("CronJob")
        self.assertEqual(after.wait(BOUND), 0, after.output())
        self.assertIn("confirm-gone --unreported", after.output())

    def test_the_init_containers_run_again_on_read_only_files(self) -> None:
        eu = self.regions[0]
        eu.upgrade("v1", USERS)
        without_privileges = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] if os.getuid() == 0 else []
        for settings in ("syzygy.migrations.copyConfig=true", "syzygy.migrations.copyConfig=false"):
            with self.subTest(settings):
                eu.render("v1", {**USERS, "syzygy.toml": ""}, settings)
                pod = eu.pod("Deployment")
                pod.spec["initContainers"][0]["command"][:0] = without_privileges
                for _ in range(2):
                    self.assertTrue(pod.start().running())
                    pod.stop()

    def test_the_regions_come_from_the_values_or_from_syzygy_toml(self) -> None:
        eu = self.regions[0]
        eu.upgrade("v1", USERS)
        eu.upgrade("v2", NO_EMAIL)
        listed = {**NO_EMAIL, "syzygy.toml": 'regions = ["eu-west", "us-east"]'}
        for files, settings, said in (
            (listed, "syzygy.regions=null", "us-east is missing"),
            (listed, "syzygy.regions={eu-west,ap-south}", "ap-south is missing"),
            (NO_EMAIL, r"syzygy.regions=null,syzygy.postDeploy.args={--regions=eu-west\,us-east}", "us-east is missing"),
            (NO_EMAIL, "syzygy.regions=null", "1 applied"),
        ):
            eu.render("v2", files, settings)
            after = eu.job("CronJob")
            self.assertEqual(after.wait(BOUND), 0, after.output())
            self.assertIn(said, after.output())

    def test_a_closed_gate_does_not_fail_the_cron_job(self) -> None:
        eu = self.regions[0]
        eu.upgrade("v1", USERS)
        eu.render("v2", NO_EMAIL, "syzygy.expect={eu-west},syzygy.postDeploy.timeout=1s")
        self.assertEqual(eu.job("Job").wait(BOUND), 0)
        after = eu.job("CronJob")
        self.assertEqual(after.wait(BOUND), 0, after.output())
        self.assertIn("The next scheduled run tries again", after.output())
        self.assertNotIn("longer than --timeout", after.output())
        self.assertEqual(self.columns(), "id email phone")

        eu.secrets["orders-database"]["url"] = "not a URL"
        self.assertEqual(eu.job("CronJob").wait(BOUND), 66, "other failures keep their exit code")

    def test_syzygy_toml_travels_with_the_migrations(self) -> None:
        eu = self.regions[0]
        eu.upgrade("v1", USERS)
        configuration = f"""
            database = "sqlite://{self.scratch.path}/development.db"
            quorum = 3
            exclude = ["db/changes/*_draft.sql"]
            [stages.override]
            0002 = "pre_deploy"
        """
        sqlite3.connect(f"{self.scratch.path}/development.db").close()
        files = {
            "syzygy.toml": configuration,
            "db/changes/0001_users.sql": USERS["migrations/0001_users.sql"],
            "db/changes/0002_rename.sql": "ALTER TABLE users RENAME COLUMN email TO mail;",
            "db/changes/0003_draft.sql": "ALTER TABLE users ADD COLUMN draft text;",
        }
        eu.upgrade("v2", files, "syzygy.migrations.path=/app/db/changes,syzygy.reader.secret=")
        self.assertEqual(self.columns(), "id mail")

    def test_pods_start_without_the_daemon_if_they_have_a_reader(self) -> None:
        eu = self.regions[0]
        eu.upgrade("v1", USERS)
        del eu.secrets["orders-database"]
        settings = "syzygy.sidecar.startWithin=1s,syzygy.wait.timeout=2s"
        for outage in (self.daemon.empty_store, self.daemon.start):
            outage()
            eu.render("v1", USERS, settings)
            self.assertTrue(eu.pod("Deployment").start().running())
            eu.render("v2", PHONE, settings)
            self.assertRaisesRegex(AssertionError, "timed out", eu.pod("Deployment").start)
            eu.render("v1", USERS, f"{settings},syzygy.reader.secret=")
            self.assertRaisesRegex(AssertionError, "set syzygy.reader.secret", eu.pod("Deployment").start)

    def on_postgres(self) -> Postgres:
        postgres = Postgres()
        self.addCleanup(postgres.close)
        for secret in self.regions[0].secrets.values():
            secret["url"] = postgres.url
        return postgres

    def test_flyway_conf_travels_with_the_migrations(self) -> None:
        postgres = self.on_postgres()
        files = {"db/flyway.conf": "flyway.defaultSchema=shop", "db/sql/V1__t.sql": "CREATE TABLE t (id int);"}
        self.regions[0].upgrade("v1", files, "syzygy.migrations.path=/app/db/sql")
        with postgres.connect("postgres") as database:
            self.assertEqual(database.execute("SELECT schemaname FROM pg_tables WHERE tablename = 't'").fetchall(), [("shop",)])

    def test_a_hotfix_ships_while_the_cron_job_backfills(self) -> None:
        eu, postgres = self.regions[0], self.on_postgres()
        files = {"migrations/0001_users.sql": "CREATE TABLE users (id int PRIMARY KEY, n int DEFAULT 0);"}
        eu.render("v1", files)
        self.assertEqual(eu.job("Job").wait(BOUND), 0)
        with postgres.connect("postgres") as database:

            def counts() -> List[object]:
                return [n for (n,) in database.execute("SELECT DISTINCT n FROM users ORDER BY n")]

            database.execute("INSERT INTO users SELECT generate_series(1, 100)")
            files["migrations/0002_count.sql"] = "-- syzygy:stage pre_deploy\n-- syzygy:backfill background\nUPDATE users SET n = n + 1;"
            eu.render("v2", files)
            self.assertEqual(eu.job("Job").wait(BOUND), 0)
            self.assertEqual(counts(), [0])

            with postgres.connect("postgres") as application, application.transaction():
                application.execute("SELECT FROM users WHERE id = 100 FOR UPDATE")  # keeps the backfill from finishing
                eu.render("v2", files, ONLY_BACKFILL)
                pod = eu.pod("CronJob")
                worker = pod.start()
                wait_until("the backfill is under way", lambda: counts() == [0, 1] or not worker.running())
                files["migrations/0003_hotfix.sql"] = "CREATE TABLE hotfix (id int);"
                eu.render("v3", files)
                hotfix = eu.job("Job")
                self.assertEqual(hotfix.wait(BOUND), 0, hotfix.output())
                self.assertIn("applied 0003_hotfix", hotfix.output())
                self.assertTrue(worker.running(), worker.output())
                pod.begin_deletion()
                self.assertEqual(worker.wait(BOUND), 128 + signal.SIGTERM, worker.output())
                self.assertEqual(counts(), [0, 1])

            eu.render("v3", files, ONLY_BACKFILL)
            for _ in range(2):  # the second run finds nothing queued
                worker = eu.job("CronJob")
                self.assertEqual(worker.wait(BOUND), 0, worker.output())
                self.assertEqual(counts(), [1])

    def test_a_deleted_pod_finishes_its_migration(self) -> None:
        eu, postgres = self.regions[0], self.on_postgres()
        settings = "syzygy.regions=1,syzygy.postDeploy.hold=0"
        files = dict(USERS)
        eu.render("v1", files, settings)
        self.assertEqual(eu.job("Job").wait(BOUND), 0)
        where = ("--target", "orders-prod", "--daemon", self.daemon.grpc)
        self.assertEqual(syzygy("presence", "gate", "--mode", "off", *where, "--reason", "no instances run").code, 0)
        for number, (kind, stage) in enumerate({"Job": "pre_deploy", "CronJob": "post_deploy"}.items(), 2):
            with self.subTest(kind), postgres.connect("postgres") as database:
                files[f"migrations/00{number}0_slow.sql"] = f"""-- syzygy:stage {stage}
                    DO $$ BEGIN
                      WHILE NOT EXISTS (SELECT FROM pg_class WHERE relname = 'go_{number}') LOOP PERFORM pg_sleep(0.05); END LOOP;
                    END $$;"""
                eu.render("v1", files, settings)
                pod = eu.pod(kind)
                applier = pod.start()
                sleeping = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
                wait_until("the migration runs", lambda: database.execute(sleeping).fetchall())
                pod.begin_deletion()
                files[f"migrations/00{number}1_next.sql"] = f"-- syzygy:stage {stage}\nCREATE TABLE next_{number} (id int);"
                eu.render("v2", files, settings)
                successor = eu.job(kind)
                wait_until("the next release's Job has started", successor.output)
                self.assertEqual(pod.hook_is_running(), kind == "Job")
                database.execute(f"CREATE TABLE go_{number} ()")
                self.assertEqual(applier.wait(BOUND), 0, applier.output())
                self.assertIn(f"applied 00{number}0_slow", applier.output())
                self.assertEqual(successor.wait(BOUND), 0, successor.output())
                self.assertIn(f"applied 00{number}1_next", successor.output())


if __name__ == "__main__":
    unittest.main()
