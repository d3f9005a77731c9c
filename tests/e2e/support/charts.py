"""Renders the charts in deploy/helm with the pinned helm."""

import os
import shutil
import subprocess
from typing import Any

import yaml

from .processes import BOUND, ScratchDirectory
from .tools import helm

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
Manifest = dict[str, Any]


class Charts:
    """A copy of deploy/helm with the example's dependency in place. helm sees only the cluster in `kubeconfig`; by default, none.
    `command` replaces the pinned helm."""

    def __init__(self, kubeconfig: str = os.devnull, command: list[str] | None = None) -> None:
        self._command = command or [helm()]
        self.scratch = ScratchDirectory("charts")
        self.path = os.path.join(self.scratch.path, "deploy", "helm")
        # By default, helm spends much of its short life collecting garbage.
        self.env = {"PATH": os.environ["PATH"], "HOME": self.scratch.path, "KUBECONFIG": kubeconfig, "GOGC": "800"}
        shutil.copytree(os.path.join(ROOT, "deploy", "helm"), self.path)
        self.helm("dependency", "update", "example")

    def helm(self, *arguments: str, values: Manifest | None = None) -> str:
        """Runs helm in the charts' directory, with `values` as a values file. Raises ValueError if it fails."""
        command = [*self._command, *arguments, *(["--values", "-"] if values else [])]
        done = subprocess.run(command, input=yaml.dump(values), capture_output=True, text=True, timeout=BOUND, cwd=self.path, env=self.env)
        if done.returncode:
            raise ValueError(done.stdout + done.stderr)
        return done.stdout

    def text(self, name: str, chart: str, settings: str = "", values: Manifest | None = None) -> str:
        return self.helm("template", name, chart, *(["--set", settings] if settings else []), values=values)

    def render(self, name: str, chart: str, settings: str = "", values: Manifest | None = None) -> list[Manifest]:
        return [document for document in yaml.load_all(self.text(name, chart, settings, values), yaml.CSafeLoader) if document]


def of_kind(manifests: list[Manifest], kind: str) -> Manifest:
    (found,) = [manifest for manifest in manifests if manifest["kind"] == kind]
    return found


def pod_of(manifest: Manifest) -> Manifest:
    spec = manifest["spec"]
    spec = spec.get("jobTemplate", {}).get("spec", spec)
    pod: Manifest = spec["template"]["spec"]
    return pod
