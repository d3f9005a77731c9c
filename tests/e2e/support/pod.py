"""Runs a pod's containers as local processes, in the order in which a kubelet starts and stops them."""

import os
import re
import signal
import subprocess
from collections.abc import Mapping
from pathlib import Path

from .charts import Manifest
from .processes import BOUND, Process, ScratchDirectory, wait_until

Secrets = Mapping[str, Mapping[str, str]]
_CONTAINER_PATH = re.compile(r"(?<![\w/.-])(?=/(?:app|syzygy|run|var/lib/syzygy)\b)")


class Pod:
    """`image` maps paths below /app, the application image's working directory, to file contents. `env` overrides the containers'
    variables, and `replace` replaces text in their commands. Each container gets a directory that stands in for its root."""

    def __init__(
        self,
        spec: Manifest,
        image: Mapping[str, str],
        secrets: Secrets,
        env: Mapping[str, str] | None = None,
        replace: Mapping[str, str] | None = None,
    ) -> None:
        self.spec, self._secrets, self._env, self._replace = spec, secrets, env or {}, replace or {}
        self._scratch = ScratchDirectory("pod")
        self._path = Path(self._scratch.path)
        self.processes: dict[str, Process] = {}
        self._hook: Process | None = None
        self._write("image", image)
        for volume in spec.get("volumes", []):
            self._write(f"volumes/{volume['name']}", secrets[volume["secret"]["secretName"]] if "secret" in volume else {})
        (self._path / "bin").mkdir()
        for name in ("SYZYGY", "SYZYGYD"):
            (self._path / "bin" / name.lower()).symlink_to(os.path.abspath(os.environ[name]))

    def _write(self, directory: str, files: Mapping[str, str]) -> None:
        (self._path / directory).mkdir(parents=True)
        for name, text in files.items():
            file = self._path / directory / name
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)
            file.chmod(0o440)

    def _local(self, container: Manifest, text: str) -> str:
        for old, new in self._replace.items():
            text = text.replace(old, new)
        return _CONTAINER_PATH.sub(str(self._path / container["name"]), text)

    def _start(self, container: Manifest) -> Process:
        mounts = {mount["mountPath"]: f"volumes/{mount['name']}" for mount in container.get("volumeMounts", [])}
        for inside, outside in {"/app": "image", **mounts}.items():
            link = self._path / container["name"] / inside.lstrip("/")
            link.parent.mkdir(parents=True, exist_ok=True)
            link.unlink(missing_ok=True)
            link.symlink_to(self._path / outside)
        env = {}
        for variable in container.get("env", []):
            if "value" in variable:
                env[variable["name"]] = self._local(container, variable["value"])
            elif secret := variable.get("valueFrom", {}).get("secretKeyRef"):
                env[variable["name"]] = self._secrets[secret["name"]][secret["key"]]
            elif "valueFrom" not in variable:  # the API server omits an empty value
                env[variable["name"]] = ""
        env = {"PATH": os.environ["PATH"], "HOME": str(self._path), "KUBECONFIG": os.devnull, **env, **self._env}
        env["PATH"] = f"{self._path / 'bin'}:{env['PATH']}"
        command = ["env", "-C", container.get("workingDir", "/app"), *container.get("command", ["sleep", "infinity"])]
        process = Process([self._local(container, word) for word in command], str(self._path / f"{container['name']}.log"), env=env)
        self.processes[container["name"]] = process
        return process

    def start(self) -> Process:
        """Runs the init containers, a sidecar until its startup probe succeeds. Returns the main container's process.
        After stop(), they run again on the same volumes, as after a restart of the node."""
        for container in self.spec.get("initContainers", []):
            process = self._start(container)
            if container.get("restartPolicy") == "Always":
                probe = [self._local(container, word) for word in container["startupProbe"]["exec"]["command"]]
                wait_until(f"{container['name']} is ready", lambda: subprocess.run(probe).returncode == 0)
            else:
                assert process.wait(BOUND) == 0, process.output()
        (container,) = self.spec["containers"]
        return self._start(container)

    def begin_deletion(self) -> None:
        """Starts the main container's preStop hook. Sends SIGTERM if it has none."""
        (container,) = self.spec["containers"]
        if hook := container.get("lifecycle", {}).get("preStop"):
            self._hook = Process(hook["exec"]["command"], str(self._path / "preStop.log"))
        else:
            self.processes[container["name"]].popen.terminate()

    def hook_is_running(self) -> bool:
        return self._hook is not None and self._hook.running()

    def stop(self) -> None:
        """Stops the main container, then the sidecars."""
        for process in reversed(self.processes.values()):
            process.stop(signal.SIGTERM)

    def close(self) -> None:
        for process in [*self.processes.values(), *([self._hook] if self._hook else [])]:
            process.stop(signal.SIGKILL)
        self._scratch.close()
