"""The charts on a real API server, in states that test_kubelet.py cannot produce or hold still. Run by ./dev check kubernetes-api."""

import json
import os
import re
import shlex
import sqlite3
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any

from tests.e2e.kubernetes import argo
from tests.e2e.kubernetes.cluster import Cluster, Namespace
from tests.e2e.support.charts import ROOT, Charts, Manifest, of_kind, pod_of
from tests.e2e.support.daemon import Daemon, get_json
from tests.e2e.support.pod import Pod
from tests.e2e.support.processes import BOUND, ScratchDirectory, wait_until
from tests.e2e.support.site import nobody, syzygy

APPLICATION = "app.kubernetes.io/name=orders"
MIGRATE = "app.kubernetes.io/name=syzygy-migrate"
DAEMON = "app.kubernetes.io/name=syzygyd"
DIGEST = "sha256:" + "ab" * 32
OTHER_DIGEST = "sha256:" + "cd" * 32
V1 = {"migrations/0001_users.sql": "CREATE TABLE users (id int, email text);"}
V2 = {**V1, "migrations/0002_email.sql": "ALTER TABLE users DROP COLUMN email;"}

cluster: Cluster
charts: Charts


def setUpModule() -> None:
    global cluster, charts
    cluster = Cluster()
    unittest.addModuleCleanup(cluster.close)
    charts = cluster.charts()
    unittest.addModuleCleanup(charts.scratch.close)


class ClusterTest(unittest.TestCase):
    def new_namespace(self) -> Namespace:
        return Namespace(cluster, self._testMethodName.replace("_", "-")[:60].strip("-")).create()

    def new_database(self) -> str:
        scratch = ScratchDirectory("database")
        self.addCleanup(scratch.close)
        return f"{scratch.path}/orders.db"


class ManifestTest(ClusterTest):
    def test_the_plain_manifests_apply_to_any_namespace(self) -> None:
        namespace = self.new_namespace()
        namespace.kubectl("apply", "--filename", os.path.join(ROOT, "deploy", "kubernetes"))
        for selector in (DAEMON, APPLICATION, MIGRATE):
            namespace.new_pod(selector)
        self.assertEqual(len(namespace.items("cronjobs")), 1)


class DaemonTest(ClusterTest):
    def setUp(self) -> None:
        self.namespace = self.new_namespace()

    def upgrade(self, **values: Any) -> None:
        charts.helm("--namespace", self.namespace.name, "upgrade", "--install", "syzygyd", "syzygyd", values=values)

    def upgrade_after_following_the_hint(self, **values: Any) -> None:
        with self.assertRaisesRegex(ValueError, "rerun the upgrade") as refused:
            self.upgrade(**values)
        cluster.shell(charts, "\n".join(re.findall(r"(?m)^  (kubectl .*)$", str(refused.exception))))
        self.upgrade(**values)

    def replace(self, pod: Manifest) -> Manifest:
        self.namespace.mark_ready(pod)
        self.namespace.wait_until_terminating(pod)
        self.namespace.remove(pod)
        return self.namespace.new_pod(DAEMON)

    def test_upgrade_and_roll_back_the_daemon(self) -> None:
        self.upgrade()
        first = self.namespace.new_pod(DAEMON)
        self.upgrade(image={"tag": f"0.1.0@{DIGEST}"}, config={"text": 'linger = "30m"'}, serviceAccount={"create": True})
        second = self.replace(first)
        self.assertTrue(second["spec"]["containers"][0]["image"].endswith(f":0.1.0@{DIGEST}"))
        self.assertEqual(second["spec"]["serviceAccountName"], "syzygyd")
        charts.helm("--namespace", self.namespace.name, "rollback", "syzygyd")
        self.assertEqual(self.replace(second)["spec"]["containers"], first["spec"]["containers"])

    def test_the_claim_template_is_stored_as_it_is_written(self) -> None:
        """Argo CD reports any difference. Earlier charts omitted the two fields, and the template is immutable."""
        current, earlier = (of_kind(charts.render("syzygyd", "syzygyd"), "StatefulSet") for _ in range(2))
        written = {key: earlier["spec"]["volumeClaimTemplates"][0].pop(key) for key in ("apiVersion", "kind")}
        for manifest in (earlier, current):
            del manifest["metadata"]["namespace"]
            self.namespace.kubectl("apply", "--server-side", "--filename=-", stdin=manifest)
        (stored,) = self.namespace.get("statefulset", "syzygyd")["spec"]["volumeClaimTemplates"]
        self.assertEqual({key: stored[key] for key in written}, written)

    def test_grow_the_volume(self) -> None:
        cluster.kubectl(
            "create",
            "--filename=-",
            stdin={
                "apiVersion": "storage.k8s.io/v1",
                "kind": "StorageClass",
                "metadata": {"name": "expandable"},
                "provisioner": "example.com/none",
                "allowVolumeExpansion": True,
            },
        )
        self.upgrade(store={"storageClass": "expandable", "size": "1024Mi"})
        pod = self.namespace.new_pod(DAEMON)
        self.namespace.set_status("pvc", "state-syzygyd-0", {"phase": "Bound"})
        self.upgrade(store={"storageClass": "expandable", "size": "1024Mi"})  # the API server stores this as 1Gi
        self.upgrade_after_following_the_hint(store={"storageClass": "expandable", "size": "2Gi"})
        self.assertEqual(self.namespace.get("pvc", "state-syzygyd-0")["spec"]["resources"]["requests"]["storage"], "2Gi")
        self.assertEqual([one["metadata"]["uid"] for one in self.namespace.items("pods")], [pod["metadata"]["uid"]])

    def test_change_to_a_shared_store(self) -> None:
        self.upgrade()
        self.upgrade_after_following_the_hint(store={"kind": "shared", "address": "postgresql://db.example.com/syzygy"}, replicas=2)
        for _ in range(2):
            self.assertNotIn("state", [volume["name"] for volume in self.namespace.new_pod(DAEMON)["spec"]["volumes"]])


class CronJobTest(ClusterTest):
    """Installs the example chart, and runs its CronJob against a real daemon."""

    def setUp(self) -> None:
        self.namespace = self.new_namespace()
        self.daemon = self.enterContext(closing(Daemon()))
        self.database = self.new_database()
        self.fields = {"metadata.namespace": self.namespace.name, "metadata.name": "voter"}  # the downward API of the CronJob's pod
        self.secrets = {"orders-database": {"url": f"sqlite://{self.database}"}}

    def values(self, image: str, **settings: Any) -> Manifest:
        post_deploy = {"hold": 0, "timeout": "2s", "schedule": "0 0 29 2 *", **settings.pop("postDeploy", {})}
        syzygy = {"regions": 1, "daemon": {"address": self.daemon.grpc, "secret": ""}, "postDeploy": post_deploy, **settings}
        return {"image": image, "replicas": 1, "syzygy": syzygy}

    def upgrade(self, image: str, **settings: Any) -> None:
        charts.helm("--namespace", self.namespace.name, "upgrade", "--install", "orders", "example", values=self.values(image, **settings))

    def install_v1_and_upgrade(self, **settings: Any) -> None:
        """Leaves a complete rollout of orders:2 with its post-deploy migration pending."""
        self.migrate_to_v1()
        self.upgrade("orders:2", **settings)
        self.namespace.mark_ready(self.namespace.new_pod(APPLICATION))
        self.namespace.kubectl("rollout", "status", "deployment/orders")

    def migrate_to_v1(self) -> None:
        job = of_kind(charts.render("orders", "example", values=self.values("orders:1")), "Job")
        with closing(Pod(pod_of(job), V1, self.secrets)) as pod:
            self.assertEqual(pod.start().wait(BOUND), 0)

    def run_cron_job(self, code: int = 0, **variables: str) -> str:
        """Runs the CronJob's containers once, with the permissions of its service account. Returns the log."""
        (cron_job,) = self.namespace.items("cronjobs")
        spec = pod_of(cron_job)
        token = self.namespace.kubectl("create", "token", spec.get("serviceAccountName", "default")).strip()
        env = {"KUBECONFIG": cluster.kubeconfig_for(token), "PATH": f"{cluster.bin}:{os.environ['PATH']}", **variables}
        for variable in spec["containers"][0]["env"]:
            if field := variable.get("valueFrom", {}).get("fieldRef"):
                env[variable["name"]] = self.fields[field["fieldPath"]]
        with closing(Pod(spec, V2, self.secrets, env)) as pod:
            process = pod.start()
            self.assertEqual(process.wait(), code, process.output())
            return process.output()

    def has_email(self) -> bool:
        with closing(sqlite3.connect(self.database)) as database:
            return "email" in [row[1] for row in database.execute("PRAGMA table_info(users)")]

    def assert_no_vote(self, reason: str, code: int = 0) -> None:
        """Runs the CronJob until it gives this reason, because the controllers update the status asynchronously."""
        logs: list[str] = []

        def gives_the_reason() -> bool:
            logs.append(self.run_cron_job(code))
            self.assertTrue(self.has_email(), logs[-1])
            return bool(re.search(reason, logs[-1]))

        try:
            wait_until(f"the log has {reason!r}", gives_the_reason)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{logs[-1:]}") from None

    def assert_applies(self) -> None:
        """No instance reports in these tests, so the gate needs the operator's confirmation."""
        wait_until("the CronJob votes", lambda: "confirm-gone --unreported" in self.run_cron_job())
        self.assertTrue(self.has_email())
        where = ("--target", "orders-prod", "--daemon", self.daemon.grpc)
        self.assertEqual(syzygy("presence", "confirm-gone", "--unreported", *where, "--reason", "checked").code, 0)
        self.assertIn("applied 0002_email", self.run_cron_job())
        self.assertFalse(self.has_email())

    def create(self, kind: str, name: str, image: str) -> None:
        """Creates a pod or a workload without Syzygy's containers."""
        deployment = of_kind(charts.render("orders", "example", values=self.values("orders:1")), "Deployment")
        spec = {key: pod_of(deployment)[key] for key in ("containers", "securityContext")}
        spec["containers"][0]["image"] = image
        labels = {"app": name}
        if kind != "Pod":
            spec = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": spec}}
        manifest = {"apiVersion": "v1" if kind == "Pod" else "apps/v1", "kind": kind, "metadata": {"name": name, "labels": labels}}
        self.namespace.kubectl("create", "--filename=-", stdin={**manifest, "spec": spec})

    def voters(self) -> list[str]:
        status = syzygy("status", "--target", "orders-prod", "--daemon", self.daemon.grpc, "--output", "json")
        return [
            member["party"] for one in json.loads(status.out).get("rounds", []) for member in one.get("members", []) if member.get("absent")
        ]

    def install_idle(self, image: str, *flags: str, **settings: Any) -> None:
        values = {**self.values(image, regions=2, **settings), "replicas": 0}
        charts.helm("--namespace", self.namespace.name, "upgrade", "--install", "orders", "example", *flags, values=values)


class ApplicationTest(CronJobTest):
    def job(self) -> Manifest:
        (job,) = self.namespace.items("jobs")
        return job

    def fail_the_job(self) -> None:
        pod = self.namespace.new_pod(f"job-name={self.job()['metadata']['name']}")
        state = {"terminated": {"exitCode": 65}}
        container = {"name": "syzygy-migrate", "image": "syzygy", "imageID": "", "ready": False, "restartCount": 0, "state": state}
        self.namespace.set_status("pod", pod["metadata"]["name"], {"phase": "Failed", "containerStatuses": [container]})
        self.namespace.kubectl("wait", "--for=condition=failed", "job", "--all")

    def test_the_same_upgrade_retries_only_a_failed_job(self) -> None:
        jobs = set()
        for attempt in range(1, 4):
            for _ in range(2):
                self.upgrade("orders:1")
                jobs.add(self.job()["metadata"]["uid"])
                self.assertEqual(len(jobs), attempt)
            self.fail_the_job()

    def test_the_first_release_votes_after_the_last_old_pod(self) -> None:
        """The old pod has no sidecar and another image repository, so only its Deployment identifies it."""
        self.migrate_to_v1()
        disabled = {"enabled": False}
        self.upgrade("legacy:1", wait=disabled, sidecar=disabled, preDeploy=disabled, postDeploy=disabled)
        old = self.namespace.new_pod(APPLICATION)
        self.namespace.mark_ready(old)

        self.upgrade("orders:2")
        new = self.namespace.new_pod(APPLICATION)
        self.assert_no_vote(r"Deployment/orders needs 1 replicas and has 2 \(1 updated, 1 available\)")
        self.namespace.mark_ready(new)
        self.namespace.wait_until_terminating(old)
        self.namespace.kubectl("rollout", "status", "deployment/orders")
        self.assert_no_vote(f"pod {old['metadata']['name']} is still terminating")
        self.namespace.remove(old)
        self.assert_applies()

    def test_the_check_covers_every_workload_of_the_image(self) -> None:
        self.install_v1_and_upgrade()
        self.create("Deployment", "unrelated", "orders-docs:1")
        self.create("StatefulSet", "worker", "orders:1")
        self.assert_no_vote("StatefulSet/worker is configured for another release")
        self.namespace.kubectl("delete", "statefulset", "worker", "--cascade=foreground")
        self.create("StatefulSet", "worker", "orders:2")
        worker = self.namespace.new_pod("app=worker")
        self.assert_no_vote(r"StatefulSet/worker needs 1 replicas and has 1 \(1 updated, 0 available\)")
        self.create("Pod", "console", "orders:1")
        self.create("DaemonSet", "agent", "orders:2")
        self.namespace.mark_ready(worker)
        self.assert_no_vote("pod console runs another release")
        self.namespace.set_status("pod", "console", {"phase": "Succeeded"})
        self.assert_applies()

    def test_a_cron_job_ahead_of_its_deployment_does_not_vote(self) -> None:
        self.install_v1_and_upgrade()
        (cron_job,) = self.namespace.items("cronjobs")
        self.namespace.kubectl("set", "env", f"cronjob/{cron_job['metadata']['name']}", "SYZYGY_RELEASE=3")
        self.assert_no_vote("Deployment/orders is configured for another release")

    def votes(self) -> bool:
        """Runs the CronJob once. The release needs two regions, so that the vote stays."""
        self.namespace.kubectl("rollout", "status", "deployment/orders")
        return "not voting" not in self.run_cron_job()

    def test_the_images_must_confirm_the_release(self) -> None:
        self.migrate_to_v1()
        self.install_idle("orders:2", postDeploy={"rollout": {"images": ["worker:{{ .Release.Name }}-7"]}})
        for images, expected in {
            "orders:2 proxy:9": True,
            f"orders:2@{DIGEST}": True,
            "mirror.example.com:5000/orders:2": True,
            "worker:orders-7": True,
            "orders:1": False,
            "orders": False,
            f"orders@{DIGEST}": False,
            "legacy:1 proxy:9": False,
            "orders:1 proxy:2": False,
            "orders:2 orders:1": False,
            "orders:2 worker:orders-6": False,
        }.items():
            with self.subTest(images):
                deployment = self.namespace.get("deployment", "orders")
                first = pod_of(deployment)["containers"][0]
                containers = [{**first, "name": f"c{index}", "image": image} for index, image in enumerate(images.split())]
                patch = {"spec": {"template": {"spec": {"containers": containers}}}}
                self.namespace.kubectl("patch", "deployment", "orders", "--type=merge", "--patch", json.dumps(patch))
                self.assertEqual(self.votes(), expected)

    def test_a_tag_cannot_stand_for_the_releases_digest(self) -> None:
        self.migrate_to_v1()
        self.install_idle(f"orders:2@{DIGEST}")
        for image, expected in {f"orders@{DIGEST}": True, "orders:2": False, f"orders:2@{OTHER_DIGEST}": False}.items():
            with self.subTest(image):
                self.namespace.kubectl("set", "image", "deployment/orders", f"orders={image}")
                self.assertEqual(self.votes(), expected)

    def test_a_tag_may_be_resolved_to_its_digest(self) -> None:
        self.migrate_to_v1()
        self.install_idle("orders:2")
        voter = self.namespace.new_pod(MIGRATE)
        self.fields["metadata.name"] = voter["metadata"]["name"]
        self.set_pulled(voter, DIGEST)
        for digest, expected in {DIGEST: True, OTHER_DIGEST: False}.items():
            self.namespace.kubectl("set", "image", "deployment/orders", f"orders=orders@{digest}")
            self.assertEqual(self.votes(), expected)

    def test_old_code_that_the_gate_cannot_see_ends_the_vote(self) -> None:
        self.migrate_to_v1()
        self.install_idle("orders:2")
        self.assertTrue(self.votes())
        (region,) = get_json(f"{self.daemon.url}/v1/targets/orders-prod")["target"]["regions"]
        self.assertTrue(region.get("needsDeployed"), "the check counts as --deployed")
        self.create("Deployment", "starting", "orders:2")
        self.assert_no_vote("Deployment/starting needs 1 replicas")
        self.assertEqual(self.voters(), ["eu-west"], "an unfinished rollout keeps the vote")

        self.namespace.kubectl("set", "image", "deployment/orders", "orders=orders:1")
        self.assertIn("Deployment/orders is labelled as release 2, but runs orders:1 instead of orders:2", self.run_cron_job())
        self.assertEqual(self.voters(), [])
        self.assertNotIn("withdrew", self.run_cron_job())

        self.namespace.kubectl("delete", "deployment", "starting", "--cascade=foreground")
        self.namespace.kubectl("set", "image", "deployment/orders", "orders=orders:2")
        self.assertTrue(self.votes())
        self.create("Pod", "console", "orders:1")
        self.assertIn("withdrew", self.run_cron_job())
        self.assertEqual(self.voters(), [])

    def test_a_rollback_without_a_ready_pod_ends_the_vote(self) -> None:
        self.migrate_to_v1()
        for image in ("orders:1", "orders:2"):
            self.install_idle(image)
            self.namespace.kubectl("rollout", "status", "deployment/orders")
        for replicas, is_ready, voters in ((0, False, []), (1, False, []), (1, True, ["eu-west"])):
            with self.subTest(replicas=replicas, is_ready=is_ready):
                self.assertTrue(self.votes())
                self.assertEqual(self.voters(), ["eu-west"])
                self.namespace.kubectl("rollout", "undo", "deployment/orders")
                self.namespace.kubectl("scale", "deployment/orders", f"--replicas={replicas}")
                if is_ready:  # its sidecar closes the gate
                    self.namespace.mark_ready(pod := self.namespace.new_pod(APPLICATION))
                self.assertIn("Deployment/orders is configured for another release", self.run_cron_job())
                self.assertEqual(self.voters(), voters)
                self.namespace.kubectl("scale", "deployment/orders", "--replicas=0")
                if is_ready:
                    self.namespace.wait_until_terminating(pod)
                    self.assertIn("withdrew", self.run_cron_job())
                else:
                    wait_until("the pods are gone", lambda: not self.namespace.items("pods", APPLICATION))
                    self.namespace.kubectl("rollout", "undo", "deployment/orders")

        with self.assertRaisesRegex(ValueError, "conflict"):
            self.install_idle("orders:3")
        self.install_idle("orders:3", "--force-conflicts")
        self.assertEqual(pod_of(self.namespace.get("deployment", "orders"))["containers"][0]["image"], "orders:3")

    def test_an_upgrade_during_a_waiting_run_keeps_the_vote(self) -> None:
        self.install_v1_and_upgrade()
        with ThreadPoolExecutor() as pool:
            run = pool.submit(self.run_cron_job, WAIT_SECONDS="3600")
            wait_until("the CronJob votes", lambda: run.done() or self.voters())
            self.upgrade("orders:3")
            self.assertIn("Deployment/orders is configured for another release", run.result())
        self.assertEqual(self.voters(), ["eu-west"])

    def test_the_check_reads_all_of_2000_pods(self) -> None:
        self.migrate_to_v1()
        self.install_idle("orders:2")
        self.namespace.kubectl("delete", "quota", "requests")
        spec = pod_of(self.namespace.get("deployment", "orders"))
        # They have no controller, which would need minutes to create them.
        cluster.create_pods(self.namespace.name, ({"metadata": {"name": f"orders-{index:04}"}, "spec": spec} for index in range(2000)))
        self.assertTrue(self.votes())
        self.assertEqual(self.voters(), ["eu-west"])
        self.namespace.kubectl("set", "image", "pod/orders-1999", "orders=orders:1")
        self.assertIn("pod orders-1999 is labelled as release 2, but runs orders:1", self.run_cron_job())
        self.assertEqual(self.voters(), [])

    def test_a_vote_that_cannot_be_withdrawn_fails_the_run(self) -> None:
        self.install_idle(
            "orders:2", daemon={"address": nobody(), "secret": ""}, extraEnv=[{"name": "SYZYGY_CONNECT_TIMEOUT", "value": "1s"}]
        )
        self.namespace.kubectl("set", "image", "deployment/orders", "orders=orders:1")
        self.assertIn("could not withdraw this region's vote", self.run_cron_job(code=1))

    def set_pulled(self, pod: Manifest, digest: str, name: str = "syzygy-migrations", statuses: str = "initContainerStatuses") -> None:
        status = {"name": name, "image": "orders:latest", "imageID": f"orders@{digest}"}
        self.namespace.set_status("pod", pod["metadata"]["name"], {statuses: [status]})

    def test_a_push_to_latest_is_not_a_rollout(self) -> None:
        self.migrate_to_v1()
        self.upgrade("orders:latest", release="v2")
        application, voter = self.namespace.new_pod(APPLICATION), self.namespace.new_pod(MIGRATE)
        self.fields["metadata.name"] = voter["metadata"]["name"]
        self.namespace.mark_ready(application)
        self.set_pulled(application, DIGEST)
        self.assert_no_vote("digest of orders:latest is not known yet")
        outdated = f"pod {application['metadata']['name']} does not run the image that orders:latest now names"
        self.set_pulled(voter, OTHER_DIGEST)
        self.assert_no_vote(outdated)
        self.set_pulled(voter, DIGEST)
        self.set_pulled(application, OTHER_DIGEST, "orders", "containerStatuses")  # from the node's cache
        self.assert_no_vote(outdated)
        self.set_pulled(application, DIGEST, "orders", "containerStatuses")
        self.assert_applies()

    def test_a_check_that_sees_nothing_fails(self) -> None:
        self.install_v1_and_upgrade(postDeploy={"rollout": {"selector": "app=typo"}})
        self.assert_no_vote("cannot check the rollout", code=1)
        self.create("Pod", "typo", "orders:2")
        self.namespace.mark_ready(self.namespace.new_pod("app=typo"))
        self.assert_no_vote("cannot check the rollout", code=1)
        self.upgrade("orders:2", postDeploy={"rollout": {"createRole": False}})
        wait_until("the role is gone", lambda: not self.namespace.items("roles"))
        self.assert_no_vote("forbidden", code=1)
        self.upgrade("orders:2", postDeploy={"rollout": {"enabled": False}})
        self.assert_applies()

    def test_an_upgrade_and_a_rollback_leave_a_scheduled_run_alone(self) -> None:
        every_minute = {"schedule": "* * * * *"}
        self.upgrade("orders:1", postDeploy=every_minute)
        (active,) = wait_until("the CronJob starts a Job", lambda: self.namespace.items("cronjobs")[0]["status"].get("active"), 3 * BOUND)
        voting = self.namespace.new_pod(f"job-name={active['name']}")

        self.upgrade("orders:2", postDeploy=every_minute)
        charts.helm("--namespace", self.namespace.name, "rollback", "orders")
        (cron_job,) = self.namespace.items("cronjobs")
        self.assertEqual(pod_of(cron_job)["initContainers"][0]["image"], "orders:1")
        self.assertEqual([one["uid"] for one in cron_job["status"]["active"]], [active["uid"]])
        self.assertNotIn("deletionTimestamp", self.namespace.get("pod", voting["metadata"]["name"])["metadata"])


class ControllerTest(CronJobTest):
    """In a cluster that has Argo Rollouts. The tests write the status that its controller would."""

    @classmethod
    def setUpClass(cls) -> None:
        cluster.kubectl("create", "--filename=-", stdin=argo.DEFINITION)
        cls.addClassCleanup(cluster.kubectl, "delete", "crd", "rollouts.argoproj.io")
        cluster.kubectl("wait", "--for=condition=established", "crd/rollouts.argoproj.io")

    def setUp(self) -> None:
        super().setUp()
        self.migrate_to_v1()

    def install(self, **rollout: Any) -> Manifest:
        """Installs orders:2 without replicas, and returns its pod template."""
        self.install_idle("orders:2", postDeploy={"rollout": rollout})
        self.namespace.kubectl("rollout", "status", "deployment/orders")
        template: Manifest = self.namespace.get("deployment", "orders")["spec"]["template"]
        return template

    def create_pod(self, template: Manifest, kind: str, owner: str, labels: Manifest | None = None, **spec: Any) -> None:
        """A ready pod. The garbage collector leaves it alone, because it does not know its owner's API group."""
        reference = {"apiVersion": "example.com/v1", "kind": kind, "name": owner, "uid": owner, "controller": True}
        pod = {"metadata": {"name": f"{owner}-0", "labels": labels, "ownerReferences": [reference]}, "spec": template["spec"] | spec}
        cluster.create_pods(self.namespace.name, [pod])
        self.namespace.mark_ready(pod)

    def assert_refuses(self, reason: str, code: int = 0) -> str:
        log = self.run_cron_job(code)
        self.assertIn(reason, log)
        self.assertNotIn("rollout.enabled", log)
        self.assertEqual(self.voters(), [], log)
        return log

    def assert_votes(self) -> None:
        log = self.run_cron_job()
        self.assertEqual(self.voters(), ["eu-west"], log)

    def test_only_a_promoted_and_healthy_rollout_votes(self) -> None:
        template = self.install()
        self.namespace.kubectl("delete", "deployment", "orders")
        rollout = argo.Rollout(self.namespace, "orders", template=template)  # one replica by default
        self.create_pod(template, "ReplicaSet", "orders-new", argo.POD_LABELS)
        self.assert_refuses("has not processed the change to Rollout/orders")
        for state, status, reason in (
            ("canary paused at weight 100", {"phase": "Paused", "stableRS": "old"}, "is not promoted"),
            ("blue-green in its post-promotion analysis", {"phase": "Progressing", "stableRS": "old"}, "is not promoted"),
            ("first deployment", {"phase": "Progressing", "stableRS": None}, "is not promoted"),
            ("aborted", {"phase": "Degraded", "stableRS": "old", "abort": True}, "was aborted"),
            ("abort not yet processed", {"abort": True}, "was aborted"),
            ("invalid or timed out", {"phase": "Degraded"}, "is Degraded"),
            ("paused after the promotion", {"phase": "Paused"}, "is Paused"),
            ("restarting", {"phase": "Progressing"}, "is Progressing"),
            ("no phase", {"phase": None}, "is not Healthy"),
            ("scale-down delay", {"replicas": 2}, "needs 1 replicas and has 2"),
        ):
            with self.subTest(state):
                rollout.report(**status)
                self.assert_refuses(f"Rollout/orders {reason}")
        rollout.report()
        rollout.change(minReadySeconds=1)
        self.assert_refuses("has not processed the change to Rollout/orders")
        rollout.report()
        self.assert_votes()

    def test_a_rollout_without_replicas_votes_until_it_is_undone(self) -> None:
        template = self.install()
        self.namespace.kubectl("delete", "deployment", "orders")
        argo.Rollout(self.namespace, "unrelated", template={"spec": {"containers": [{"name": "docs", "image": "docs:1"}]}})
        argo.Rollout(self.namespace, "dangling", workloadRef=argo.reference("missing"), template={"spec": {"containers": None}})
        rollout = argo.Rollout(self.namespace, "orders", template=template, replicas=0)
        rollout.report(phase="Paused", stableRS="old")
        self.assert_refuses("Rollout/orders is not promoted")
        rollout.report()
        self.assert_votes()
        earlier = of_kind(charts.render("orders", "example", values=self.values("orders:1")), "Deployment")
        rollout.change(template=earlier["spec"]["template"])
        self.assert_refuses("Rollout/orders is configured for another release")

    def test_a_referenced_deployment_proves_nothing(self) -> None:
        rollout = argo.Rollout(self.namespace, "web", workloadRef=argo.reference("orders"), replicas=0)
        for selector in ("", APPLICATION, "app=web"):  # both, only the Deployment, and only the Rollout
            with self.subTest(selector):
                self.install(selector=selector)
                rollout.report(phase="Paused", stableRS="old")
                self.assert_refuses("Rollout/web is not promoted")
        rollout.report()
        self.namespace.kubectl("set", "env", "deployment/orders", "--containers=orders", "CHANGED=1")
        self.assert_refuses("Rollout/web has not processed the change to Deployment/orders")
        rollout.report()
        self.assert_votes()

    def test_a_deployment_votes_with_a_role_that_lacks_rollouts(self) -> None:
        template = self.install()
        (role,) = self.namespace.items("roles")
        self.namespace.kubectl("replace", "--filename=-", stdin={**role, "rules": role["rules"][:2]})
        self.assert_refuses("may not list Argo Rollouts", code=1)  # without replicas, it could be a workloadRef
        self.namespace.kubectl("scale", "deployment/orders", "--replicas=1")
        self.namespace.mark_ready(self.namespace.new_pod(APPLICATION))
        self.namespace.kubectl("rollout", "status", "deployment/orders")
        self.create_pod(template, "ReplicaSet", "orders-new", argo.POD_LABELS)
        self.assert_refuses("may not read Rollout/orders", code=1)
        self.namespace.kubectl("delete", "pod", "orders-new-0")
        self.assert_votes()

    def test_an_application_can_declare_that_it_has_no_rollout(self) -> None:
        self.install(argo=False)
        self.assert_votes()

    def test_another_controller_votes_from_the_pipeline(self) -> None:
        self.create_pod(self.install(), "CloneSet", "web")
        self.assert_refuses("pods of CloneSet/web", code=1)
        self.namespace.kubectl("delete", "deployment", "orders")
        (command,) = re.findall(r"(?m)^  syzygy (.*)", self.assert_refuses("pods of CloneSet/web", code=1))
        checkout = Path(self.database).parent
        (checkout / "migrations").mkdir()
        for name, text in V2.items():
            (checkout / name).write_text(text)
        env = {"SYZYGY_DAEMON": self.daemon.grpc, "SYZYGY_DIR": "migrations", "SYZYGY_DATABASE": f"sqlite://{self.database}"}
        subprocess.run([os.path.abspath(os.environ["SYZYGY"]), *shlex.split(command)], cwd=checkout, env=env, check=True, timeout=BOUND)
        self.assertEqual(self.voters(), ["eu-west"])

    def test_a_batch_pod_does_not_prevent_the_vote(self) -> None:
        self.create_pod(self.install(), "Workflow", "report", restartPolicy="Never")
        self.assert_votes()


if __name__ == "__main__":
    unittest.main()
