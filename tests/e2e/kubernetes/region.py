"""The example chart in one namespace of a cluster with a node, and what an operator does with it."""

import itertools
from collections.abc import Sequence
from typing import Any

from tests.e2e.kubernetes.cluster import Cluster, Namespace, eventually
from tests.e2e.support.charts import Charts, Manifest

APPLICATION = "app.kubernetes.io/name=orders"
IMAGE = "registry.example.com/orders"
NEVER = "0 0 29 2 *"  # the tests start the CronJob themselves


def name_of(manifest: Manifest) -> str:
    return str(manifest["metadata"]["name"])


def _runs(pod: Manifest, release: str) -> bool:
    return bool(pod["spec"]["containers"][0]["image"] == f"{IMAGE}:{release}")


def _is_ready(pod: Manifest) -> bool:
    return any(one["type"] == "Ready" and one["status"] == "True" for one in pod["status"].get("conditions", []))


class Region(Namespace):
    """`values` are this region's own, below the key `syzygy`."""

    def __init__(self, cluster: Cluster, charts: Charts, namespace: str, region: str, **values: Any) -> None:
        super().__init__(cluster, namespace)
        self.region, self._charts, self._values = region, charts, values
        self._runs = itertools.count(1)

    def helm(self, *arguments: str, values: Manifest | None = None) -> None:
        self._charts.helm("--namespace", self.name, *arguments, values=values)

    def upgrade(self, release: str, pre_deploy: Sequence[str] = (), **post_deploy: Any) -> None:
        """Does not wait. By default, a run of the CronJob does not wait for the release gate either."""
        syzygy = {
            "region": self.region,
            "daemon": {"reporterSecret": "syzygy-reporter"},
            "preDeploy": {"args": list(pre_deploy)},
            "postDeploy": {"schedule": NEVER, "hold": 0, "timeout": "1s", **post_deploy},
            **self._values,
        }
        self.helm("upgrade", "orders", "example", values={"image": f"{IMAGE}:{release}", "replicas": 1, "syzygy": syzygy})

    def pods(self, release: str) -> list[Manifest]:
        return [pod for pod in self.items("pods", APPLICATION) if _runs(pod, release)]

    def serving(self, release: str) -> Manifest:
        """Waits until the application's only pod is a ready one of this release, and returns it."""

        def only_pod() -> Manifest | None:
            match self.items("pods", APPLICATION):
                case [pod] if _runs(pod, release) and _is_ready(pod):
                    return None if "deletionTimestamp" in pod["metadata"] else pod
            return None

        return dict(eventually(f"only {release} serves in {self.region}", only_pod))

    def pre_deploy_job(self) -> str:
        (job,) = self.items("jobs", "app.kubernetes.io/managed-by=Helm")
        return name_of(job)

    def log(self, what: str, container: str = "syzygy-migrate") -> str:
        """Empty until the container has started."""
        try:
            return self.kubectl("logs", what, f"--container={container}")
        except ValueError:
            return ""

    def await_job(self, job: str) -> str:
        """Requires that it succeeds, and returns its log."""
        conditions = eventually(f"{job} ends in {self.region}", lambda: self.get("job", job)["status"].get("conditions"))
        log = self.log(f"job/{job}")
        assert conditions[0]["type"] in ("SuccessCriteriaMet", "Complete"), log
        return log

    def run_cron_job(self) -> str:
        """Returns its log."""
        (cron_job,) = self.items("cronjobs")
        job = f"run-{next(self._runs)}"
        self.kubectl("create", "job", job, f"--from=cronjob/{name_of(cron_job)}")
        return self.await_job(job)

    def describe(self) -> str:
        """For the report of a failure."""
        parts = [f"== {self.region}", self.kubectl("get", "pods"), self.kubectl("get", "events", "--field-selector=type=Warning")]
        for pod in self.items("pods"):
            for container in pod["spec"]["initContainers"] + pod["spec"]["containers"]:
                if log := self.log(name_of(pod), container["name"]):
                    parts.append(f"-- {name_of(pod)}, {container['name']}\n{log[-2000:]}")
        return "\n".join(parts)
