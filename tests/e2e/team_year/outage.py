"""Stops the daemon or empties its store, and meanwhile starts the deployed releases: with `syzygy run`, and as the chart's pod."""

import random
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Callable

import yaml

from ..support.charts import of_kind, pod_of
from ..support.manual import ROOT
from ..support.pod import Pod
from .environment import Environment, Region
from .repository import Release

STOPPED_SHARE = 0.005  # of the moments before and after a rollout; each stop closes the release gate for about half a minute


class Outages:
    def __init__(self, seed: int) -> None:
        self.count = 0
        self._random = random.Random(seed)
        manifests = list(yaml.safe_load_all((ROOT / "deploy/kubernetes/application.yaml").read_text()))
        self._pod = pod_of(of_kind(manifests, "Deployment"))

    def maybe_stop_daemon(self, environment: Environment) -> None:
        if self._random.random() < STOPPED_SHARE:
            self.stop_daemon(environment)

    def stop_daemon(
        self, environment: Environment, loses_store: bool = False, meanwhile: Callable[[Environment], None] = lambda _: None
    ) -> None:
        world = environment.world
        self.count += 1
        world.log("  the daemon stops")
        world.daemon.kill()
        self._start_instances(environment)
        meanwhile(environment)
        if loses_store:
            world.log("  its store is emptied")
            world.daemon.empty_store()
        world.daemon.start()
        if loses_store:
            self._start_instances(environment)
        environment.check_promises()

    def _start_instances(self, environment: Environment) -> None:
        reader = environment.grant_reader()
        regions = [region for region in environment.regions if region.deployed]
        for region in regions:
            environment.world.repository.checkout(region.deployed)  # Git cannot add worktrees concurrently
        with ThreadPoolExecutor(2 * len(environment.regions)) as pool:
            starts = [pool.submit(environment.run_cron_job, region, region.deployed, DATABASE_URL=reader) for region in regions]
            starts += [pool.submit(self._run_pod, environment, region, region.deployed, reader) for region in regions]
            for start in starts:
                start.result()

    def _run_pod(self, environment: Environment, region: Region, release: Release, reader: str) -> None:
        world = environment.world
        world.log(f"  a pod of {release} starts in {environment.name}/{region.name}")
        checkout = world.repository.checkout(release)
        image = {str(file.relative_to(checkout)): file.read_text() for file in (checkout / "syzygy.toml", *checkout.glob("migrations/*"))}
        env = {"SYZYGY_TARGET": environment.name, "SYZYGY_PARTY": region.name, "SYZYGY_RELEASE": release.commit}
        env |= {**world.env, "SYZYGY_CA_FILE": "", "SYZYGY_TOKEN_FILE": ""}
        secrets = {"syzygy-client": {}, "orders-reader": {"url": reader}}
        with closing(Pod(self._pod, image, secrets, env, replace={"--start-within=30s": "--start-within=200ms"})) as pod:
            pod.start()
            if world.daemon.process.running():
                pod.stop()
