"""Argo Rollouts without its controller: the kind, and the status fields that the chart reads."""

import json
from typing import Any

from tests.e2e.kubernetes.cluster import Namespace
from tests.e2e.support.charts import Manifest

POD_LABELS = {"rollouts-pod-template-hash": "new"}
_SCHEMA = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
DEFINITION = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "rollouts.argoproj.io"},
    "spec": {
        "group": "argoproj.io",
        "names": {"kind": "Rollout", "plural": "rollouts"},
        "scope": "Namespaced",
        "versions": [{"name": "v1alpha1", "served": True, "storage": True, "schema": _SCHEMA, "subresources": {"status": {}}}],
    },
}


def reference(deployment: str) -> Manifest:
    return {"apiVersion": "apps/v1", "kind": "Deployment", "name": deployment}


class Rollout:
    """Created without a status, and with the label app=NAME."""

    def __init__(self, namespace: Namespace, name: str, **spec: Any) -> None:
        self._namespace, self._name = namespace, name
        manifest = {"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "metadata": {"name": name, "labels": {"app": name}}}
        namespace.kubectl("create", "--filename=-", stdin={**manifest, "spec": spec})

    def change(self, **spec: Any) -> None:
        self._namespace.kubectl("patch", "rollout", self._name, "--type=merge", "--patch", json.dumps({"spec": spec}))

    def report(self, **differences: Any) -> None:
        """Writes the status of a promoted and healthy Rollout, with these differences. Argo omits zeros, and its generations are strings."""
        rollout = self._namespace.get("rollout", self._name)
        status = dict.fromkeys(("replicas", "updatedReplicas", "availableReplicas"), rollout["spec"].get("replicas", 1) or None)
        status |= {"phase": "Healthy", "abort": None, "currentPodHash": "new", "stableRS": "new"}
        status["observedGeneration"] = str(rollout["metadata"]["generation"])
        if source := rollout["spec"].get("workloadRef"):
            status["workloadObservedGeneration"] = str(self._namespace.get(source["kind"], source["name"])["metadata"]["generation"])
        self._namespace.set_status("rollout", self._name, status | differences)
